"""Real output of Pacemaker 2.1.5, 3.0.0 and 3.0.3 (test/tool/capture_cluster.py): two nodes, live daemons, hadb's own configuration."""

from __future__ import annotations

import xml.etree.ElementTree as ET
from collections.abc import Callable, Iterator
from pathlib import Path
from types import ModuleType

import pytest
from cib_host import with_pacemaker
from command_queue import Commands

from hadb_core.backup.store import settings
from hadb_core.effects import cluster_control
from hadb_core.host import Host
from hadb_core.ops import cib
from hadb_core.pacemaker import cib_health, cib_merge
from support import load

VERSIONS = ("2.1.5", "3.0.0", "3.0.3")


@pytest.fixture(params=VERSIONS)
def version(request: pytest.FixtureRequest) -> str:
    return request.param


@pytest.fixture
def real(version: str) -> Callable[[str], str]:
    """Return a reader of fixtures of one Pacemaker version."""
    return lambda name: _with_health_rule(_captured(name, version))


@pytest.fixture
def of_1_0_0(version: str) -> ET.Element:
    """The live CIB of a cluster that hadb 1.0.0 configured."""
    return cib_merge.parse(_captured("cib-running", version))


def _captured(name: str, version: str) -> str:
    return (Path(__file__).parent / "fixtures" / f"{name}-{version}.xml").read_text(encoding="utf-8")


def _with_health_rule(output: str) -> str:
    """The captured CIBs are those of 1.0.0; test/tool/test_health_rule.py has the real tools judge this addition."""
    rule, tag = ET.tostring(cib_health.constraint(), encoding="unicode"), '<tag id="hadb">'
    if tag not in output:
        return output
    recorded = f'{tag}<obj_ref id="{cib_health.CONSTRAINT}"/>'
    return output.replace("</constraints>", f"{rule}</constraints>").replace(tag, recorded)


@pytest.fixture
def running(real: Callable[[str], str]) -> ET.Element:
    """The live CIB of a settled cluster that hadb configured."""
    return cib_merge.parse(real("cib-running"))


@pytest.fixture
def held(real: Callable[[str], str]) -> ET.Element:
    """The same with a standby, a maintenance, a ban, an unmanaged and a stopped resource."""
    return cib_merge.parse(real("cib-held"))


@pytest.fixture
def commands() -> Iterator[Commands]:
    queue = Commands()
    yield queue
    assert queue.expected == []


@pytest.fixture
def host(commands: Commands, monkeypatch: pytest.MonkeyPatch, tmp_path: Path) -> Host:
    """A node that has Pacemaker."""
    monkeypatch.setattr(cib, "CIB_FILE", str(tmp_path / "cib.xml"))
    monkeypatch.setattr(settings, "LOCK", str(tmp_path / "backup.lock"))
    monkeypatch.setattr(cluster_control, "_PAUSE", 0)
    return with_pacemaker(commands.run_all)


@pytest.fixture
def module(host: Host) -> ModuleType:
    """The execution module on that node."""
    return load("_modules/pacemaker.py", host=host)
