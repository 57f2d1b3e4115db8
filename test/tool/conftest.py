"""What the tests of the database's modules and of its resource agent share."""

from __future__ import annotations

import functools
import signal
import subprocess
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any

import pytest
from chroots import EVERYWHERE
from database_agent import Database
from database_chroot import Node, small

# Corosync, BMCs and agents give up within seconds, and a server is to be caught in the middle of a start.
_TIMED = (
    "test_agent_", "test_cib_cluster", "test_corosync_membership", "test_database_instance", "test_drain",
    "test_fence_hadb", "test_ipmi_fencing", "test_quorum_device", "test_redfish", "test_reservation_agents",
    "test_resource_agents", "test_tickle",
)  # fmt: skip
_LATER = pytest.mark.skipif(
    not EVERYWHERE, reason="MySQL and Debian unstable: `make faults`, or HADB_FAULTS=all"
)


def pytest_itemcollected(item: pytest.Item) -> None:
    if item.path.name.startswith(_TIMED):
        item.add_marker("timed")
    if hasattr(item, "callspec") and "sid" in item.callspec.params.values():
        item.add_marker(_LATER)


@pytest.fixture(scope="session")
def templates(tmp_path_factory: pytest.TempPathFactory) -> Callable[[str], Path]:
    """Return where an instance of a suite is that was made by hadb, to be copied: making one takes seconds."""

    @functools.cache
    def template(suite: str) -> Path:
        made = Node(suite, tmp_path_factory.mktemp(suite))
        made.made(small(made.flavour))
        return made.work / "dbmnt/mysql"

    return template


def _settings(flavour: str) -> dict[str, Any]:
    return small(flavour, max_connections=10)


@pytest.fixture
def db(
    request: pytest.FixtureRequest, tmp_path: Path, templates: Callable[[str], Path]
) -> Iterator[Database]:
    node = Node(getattr(request, "param", "trixie"), tmp_path)
    node.configure(_settings(node.flavour))
    subprocess.run(["cp", "-a", templates(node.suite), node.work / "dbmnt"], check=True)
    yield Database(node)
    node.stop(signal.SIGKILL)
