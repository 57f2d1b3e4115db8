"""A master and two minions that have hadb from the wheel alone build a working database."""

from __future__ import annotations

import json
from collections.abc import Iterator
from pathlib import Path

import packaged
import pytest

from hadblab import ssh
from hadblab.image_salt import PREFIX
from scenario.formula import released
from scenario.lab import VERB_SECONDS, Lab, document
from scenario.session import Session, build
from scenario.stage import wait_whole

pytestmark = pytest.mark.faults

_MASTER = "salt"
_PIP = f"{PREFIX}/bin/pip"
_LAB_CONFIG = "/etc/salt/master.d/lab.conf"


@pytest.fixture
def without_checkout(blank: Lab, session: Session, tmp_path: Path) -> Iterator[Lab]:
    """A blank lab whose master has no file root and nothing of hadb. A snapshot undoes that afterwards."""
    session.touched()
    empty = tmp_path / "empty"
    empty.mkdir()
    with released.in_place(empty):
        # The front end pushes the empty folder in the checkout's place before it runs Salt.
        blank.verb("salt-run", "test.arg")
        # The manual's step is for Salt's default file root.
        settings = json.loads(blank.ask(_MASTER, f"cat {_LAB_CONFIG}").stdout)
        del settings["file_roots"]
        ssh.send(blank.run, _MASTER, json.dumps(settings).encode(), "tee", _LAB_CONFIG)
        blank.ask(_MASTER, "rm -rf /var/cache/salt/master/extmods")
        yield blank


def test_the_wheel_alone_builds_a_database(without_checkout: Lab, session: Session, tmp_path: Path) -> None:
    lab = without_checkout
    wheel = packaged.build_wheel(tmp_path)
    for machine in (_MASTER, *lab.nodes):
        ssh.send(lab.run, machine, wheel.read_bytes(), "install", "/dev/stdin", f"/root/{wheel.name}")
        lab.ask(machine, f"{_PIP} install --quiet --no-index /root/{wheel.name}", timeout=VERB_SECONDS)
    for node in lab.nodes:
        lab.ask(node, "systemctl restart salt-minion", timeout=VERB_SECONDS)
    lab.ask(_MASTER, packaged.master_step(_PIP), timeout=VERB_SECONDS)
    lab.wait_minions()
    served = document(lab.verb("salt-run", "--out=json", "fileserver.file_list"))
    assert set(served) == packaged.formula_files()

    build(lab)

    wait_whole(lab)
    active = lab.status(lab.nodes[0]).home("db-server")
    assert active, "the database runs on no node"
    assert "glance" in lab.ask(active, "mariadb --execute 'SHOW DATABASES'").stdout.split()
    versions = document(lab.job("hadb.version"))
    for node in lab.nodes:
        assert "/site-packages/saltext/hadb/" in versions[node]["module_path"], versions
        assert versions[node]["core_path"].endswith("/site-packages/hadb_core"), versions
    # A later run with HADB_SCENARIO_KEEP=1 would take a healthy cluster for one built from the checkout.
    session.blank()
