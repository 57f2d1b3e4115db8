"""A node with the modules of the release before, beside a master of today: by sync, in memory, and as a package."""

from __future__ import annotations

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
_RESTART = "`systemctl restart salt-minion`"


@pytest.fixture
def lab(converged: Lab, session: Session) -> Lab:
    session.touched()
    return converged


@pytest.fixture
def before(tmp_path: Path) -> Path:
    """The release before, with what its wheel is built from."""
    return released.unpack(tmp_path / "before", released.COMMITS[-1], trees=["."])


def test_a_node_that_was_synced_with_another_release_gets_the_masters(lab: Lab, before: Path) -> None:
    active = home_of(lab)
    with released.in_place(before):
        lab.verb("salt-run", "test.arg")
        lab.job("saltutil.sync_all", on=[active])
    assert document(lab.job("hadb.release", on=[active])) != {active: VERSION}

    assert _status(lab) == (f"OK: database on {active}", set())
    assert document(lab.job("hadb.release")) == dict.fromkeys(lab.nodes, VERSION)


def test_minions_whose_beacon_holds_another_release_give_a_status_and_an_emergency_move(
    lab: Lab, before: Path
) -> None:
    first = home_of(lab)
    second = lab.peer(first)
    with pillars.saying(lab, {"beacons": {"hadb": [{"interval": 10}]}}):
        with released.in_place(before):
            lab.verb("salt-run", "test.arg")
            lab.job("saltutil.sync_all")
            for node in lab.nodes:
                _restart_with_beacon(lab, node)

        assert _status(lab) == (f"OK: database on {first}", {first, second})
        for words in ((), ("force=True",)):
            refusal = lab.runner("switchover", *words)["error"]
            assert _RESTART in refusal and "`salt-call --local pacemaker.move NODE`" in refusal, refusal
        assert home_of(lab) == first
        lab.ask(first, f"salt-call --local pacemaker.move {second}", timeout=ORCHESTRATION_SECONDS)
        assert wait_whole(lab).home("db-server") == second

        _restart_with_beacon(lab, first)
        assert _status(lab) == (f"OK: database on {second}", {second})
        assert _RESTART in lab.runner("switchover")["error"]
        assert lab.runner("switchover", "force=True")["result"] == f"{first} has the database"

        _restart_with_beacon(lab, second)
        assert _status(lab) == (f"OK: database on {first}", set())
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

        assert _status(lab) == (f"OK: database on {active}", {active})
        refusal = lab.runner("switchover")["error"]
        assert f"install the master's package of hadb on {active}, then {_RESTART}" in refusal, refusal
        assert "error" not in lab.runner("history")
        lab.ask(active, f"salt-call --local pacemaker.move {passive}", timeout=ORCHESTRATION_SECONDS)
        assert wait_whole(lab).home("db-server") == passive

        _install(lab, active, wheel)
        assert _status(lab) == (f"OK: database on {passive}", set())


def _status(lab: Lab) -> tuple[str, set[str]]:
    """Return how the status begins once all has settled, and the nodes that it finds with other code."""
    seen = []

    def is_ok() -> bool:
        seen.append(lab.runner("status"))
        return seen[-1]["cluster"].startswith("OK")

    until(is_ok, VERB_SECONDS, lambda: str(seen[-1]))
    with_other_code = {one["node"] for one in seen[-1]["findings"] if one["code"] == "modules"}
    return seen[-1]["cluster"].partition(",")[0], with_other_code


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
