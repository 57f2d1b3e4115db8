"""A node with the modules of the release before, beside a master of today: by sync, in memory, and as a package."""

from __future__ import annotations

import itertools
import shutil
from pathlib import Path

import packaged
import pytest

from hadb_core import VERSION
from hadblab import ssh
from hadblab.image_salt import PREFIX
from scenario.formula import pillars, released
from scenario.lab import CHECKOUT, ORCHESTRATION_SECONDS, VERB_SECONDS, Lab, document
from scenario.session import Session
from scenario.stage import home_of, wait_whole
from scenario.wait import until

pytestmark = pytest.mark.faults

_MASTER = "salt"
_SYNCED = "/var/cache/salt/*/extmods"
_TOLD = 120  # s
_RESTART = "`systemctl restart salt-minion`"


@pytest.fixture
def lab(converged: Lab, session: Session) -> Lab:
    session.touched()
    return converged


@pytest.fixture
def before(tmp_path: Path) -> Path:
    """The release before, with what its wheel is built from."""
    return released.unpack(
        tmp_path / "before", released.COMMITS[-1], trees=["hadb", "_*", "pyproject.toml", "README.md"]
    )


def test_a_node_that_was_synced_with_another_release_gets_the_masters(lab: Lab, before: Path) -> None:
    active = home_of(lab)
    with released.in_place(before):
        lab.verb("salt-run", "test.arg")
        lab.job("saltutil.sync_all", on=[active])
    assert document(lab.job("hadb.release", on=[active])) != {active: VERSION}

    assert _status(lab) == (active, {active})
    assert "can take over" in lab.runner("switchover", "test=True")["result"]
    assert document(lab.job("hadb.release")) == dict.fromkeys(lab.nodes, VERSION)
    assert _status(lab) == (active, set())


def test_minions_whose_beacon_holds_another_release_give_a_status_and_an_emergency_move(
    lab: Lab, before: Path, tmp_path: Path
) -> None:
    first = home_of(lab)
    second = lab.peer(first)
    with pillars.saying(lab, {"beacons": {"hadb": [{"interval": 10}]}}):
        with released.in_place(before):
            lab.verb("salt-run", "test.arg")
            lab.job("saltutil.sync_all")
            for node in lab.nodes:
                _restart_with_beacon(lab, node)

        assert _status(lab) == (first, {first, second})
        for words in ((), ("force=True",)):
            refusal = lab.runner("switchover", *words)["error"]
            assert _RESTART in refusal and "`salt-call --local pacemaker.move NODE`" in refusal, refusal
        # Since that sync the minions can load none of hadb's functions.
        assert _status(lab) == (first, {first, second})
        assert list(lab.runner("history")) == ["history"]
        assert sorted(lab.runner("report", "/tmp/other-code", "hours=1")) == ["archive", "files"]
        lab.ask(first, f"salt-call --local pacemaker.move {second}", timeout=ORCHESTRATION_SECONDS)
        assert wait_whole(lab).home("db-server") == second
        assert f"database on {second}" in _next_event(lab, first, tmp_path / "event")

        _restart_with_beacon(lab, first)
        assert _status(lab) == (second, {second})
        assert _RESTART in lab.runner("switchover")["error"]
        assert lab.runner("switchover", "force=True")["result"] == f"{first} has the database"

        _restart_with_beacon(lab, second)
        assert _status(lab) == (first, set())
    pillars.refresh(lab)


def test_a_node_with_the_package_of_another_release_is_named_and_its_remedy_works(
    lab: Lab, before: Path, tmp_path: Path
) -> None:
    active = home_of(lab)
    passive = lab.peer(active)
    wheel = packaged.build_wheel(tmp_path / "today")
    older = packaged.build_wheel(tmp_path / "older", root=before)
    shutil.copytree(CHECKOUT / "hadb", tmp_path / "formula/hadb")
    with released.in_place(tmp_path / "formula"):
        lab.verb("salt-run", "test.arg")
        for machine, package in ((_MASTER, wheel), (passive, wheel), (active, older)):
            _install(lab, machine, package)

        assert _status(lab) == (active, {active})
        refusal = lab.runner("switchover")["error"]
        assert f"install the master's package of hadb on {active}, then {_RESTART}" in refusal, refusal
        assert "error" not in lab.runner("history")
        lab.ask(active, f"salt-call --local pacemaker.move {passive}", timeout=ORCHESTRATION_SECONDS)
        assert wait_whole(lab).home("db-server") == passive

        _install(lab, active, wheel)
        assert _status(lab) == (passive, set())


def _status(lab: Lab) -> tuple[str, set[str]]:
    """Return where the status has the database once the other node can take over, and who it says has other code."""
    seen = []

    def is_ready() -> bool:
        seen.append(lab.runner("status"))
        return " can take over" in seen[-1]["cluster"]

    until(is_ready, VERB_SECONDS, lambda: str(seen[-1]))
    with_other_code = {one["node"] for one in seen[-1]["findings"] if one["code"] == "modules"}
    state, _, home = seen[-1]["cluster"].partition(",")[0].partition(": database on ")
    assert state == ("WARNING" if with_other_code else "OK"), seen[-1]
    return home, with_other_code


def _next_event(lab: Lab, passive: str, log: Path) -> str:
    """Return an event of a beacon. The passive node goes into standby and out of it until the master listens."""
    listener = lab.background("salt-run", "state.event", "salt/beacon/*/hadb/", "count=1", log=log)
    states = itertools.cycle(("on", "off"))

    def has_heard() -> bool:
        lab.ask(passive, f"crm_standby --node {passive} --update {next(states)}")
        return listener.poll() is not None

    try:
        until(has_heard, _TOLD, "the beacons have fallen silent", poll=25)
    finally:
        listener.kill()
        lab.ask(passive, f"crm_standby --node {passive} --delete")
    wait_whole(lab)
    return log.read_text()


def _restart_with_beacon(lab: Lab, node: str) -> None:
    """Restart a minion, and wait until it has imported the core: nothing but its beacon would compile that now."""
    compiled = f"{_SYNCED}/utils/hadb_core/status/__pycache__"
    lab.ask(node, f"rm -rf {compiled}; systemctl restart salt-minion", timeout=VERB_SECONDS)
    until(
        lambda: lab.ask(node, f"ls {compiled}/headline.*", check=False).returncode == 0,
        VERB_SECONDS,
        f"the beacon of {node} has not looked",
    )
    lab.wait_minions([node])


def _install(lab: Lab, machine: str, wheel: Path) -> None:
    """Give a machine hadb as a package, and nothing else of it."""
    ssh.send(lab.run, machine, wheel.read_bytes(), "install", "/dev/stdin", f"/root/{wheel.name}")
    install = f"{PREFIX}/bin/pip install --quiet --no-index /root/{wheel.name}"
    lab.ask(machine, f"rm -rf {_SYNCED}; {install}", timeout=VERB_SECONDS)
    if machine != _MASTER:
        lab.ask(machine, "systemctl restart salt-minion", timeout=VERB_SECONDS)
        lab.wait_minions([machine])
