"""A second fence device for each node: a chassis, over Redfish, that answers where the BMC does not (docs/decisions/0069)."""

from __future__ import annotations

import json
import subprocess
import sys
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import Any

import pytest

from hadblab import bmc, redfish_bmc
from hadblab.addresses import bridge
from hadblab.up import running
from scenario import budgets
from scenario.budgets import Budget, Timer
from scenario.faults.faults import CALM, DEVICES
from scenario.faults.faults_fencing import SECOND_LEVEL, bmc_is_back, lose_both
from scenario.lab import Lab
from scenario.scenario import Scenario, play
from scenario.session import Session
from scenario.stage import Stage
from scenario.wait import until

pytestmark = pytest.mark.faults

_ADDRESSES = {"db1": "10.20.0.121", "db2": "10.20.0.122"}
_LOGIN = {"username": "chassis", "password": "lab-only-chassis"}
_READY_SECONDS = 60.0


def freeze_without_bmc(stage: Stage) -> None:
    """The active node is frozen and its BMC cannot be reached: the chassis switches it off."""
    stage.lab.verb("cut", "bmc", stage.active)
    stage.lab.verb("freeze", stage.active)
    stage.wait_home(stage.passive, SECOND_LEVEL)
    bmc_is_back(stage)


def _device(node: str) -> dict[str, Any]:
    options = {
        "ip": _ADDRESSES[node],
        "username": _LOGIN["username"],
        "systems_uri": f"/redfish/v1/Systems/{bmc.machine(node)}",
        "ssl_insecure": True,
    }
    return {
        "chassis": {"agent": "fence_redfish", "options": options, "secrets": {"password": _LOGIN["password"]}}
    }


_PILLAR = {f"hadb:nodes:{node}:fencing": _device(node) for node in _ADDRESSES}


@pytest.mark.parametrize("act", [freeze_without_bmc, lose_both])
def test_the_second_device_fences_where_the_bmc_is_silent(
    converged: Lab, session: Session, tmp_path: Path, act: Any
) -> None:
    session.touched()
    fault = Scenario(
        f"second device, {act.__name__.replace('_', ' ')}", act, fenced=("active",), fencing_fails=("active",),
        budget=Budget(timers=(Timer.SILENT_BMC,)) + budgets.FAILOVER, explained=DEVICES, pillar=_PILLAR, cases=("F7",),
    )  # fmt: skip
    with _chassis(converged, tmp_path):
        result = play(converged, fault)
    assert not result.findings, "\n".join(result.findings)
    session.settled()


def split_without_bmcs(stage: Stage) -> None:
    """Both cables are cut and no BMC answers, while the second node by name is active: it fences the first one."""
    for link in ("bmc", "hb1", "hb2"):
        stage.lab.verb("cut", link)
    stage.wait_fenced(stage.passive)
    stage.watch(CALM)
    stage.lab.verb("heal", "bmc")


def test_the_active_node_wins_by_the_second_device(converged: Lab, session: Session, tmp_path: Path) -> None:
    session.touched()
    if converged.status("db1").home("db-server") == "db1":
        converged.runner("switchover")
    fault = Scenario("second device, split", split_without_bmcs, fenced=("passive",), fencing_fails=("passive",),
                     explained=DEVICES, pillar=_PILLAR, cases=("F5",))  # fmt: skip
    with _chassis(converged, tmp_path):
        result = play(converged, fault)
    assert not result.findings, "\n".join(result.findings)
    session.settled()


@contextmanager
def _chassis(lab: Lab, place: Path) -> Iterator[None]:
    """Give each node a second controller, which answers in the management network."""
    card = bridge(running(lab.run)[1].management.name)
    started = []
    try:
        for node, address in _ADDRESSES.items():
            subprocess.run(lab.run.inside("ip", "address", "add", f"{address}/32", "dev", card), check=True)
            settings = place / node / bmc.SETTINGS
            settings.parent.mkdir()
            switch = [str(bmc.CHASSIS), str(lab.run.root), node]
            settings.write_text(
                json.dumps(
                    {"address": address, **_LOGIN, "machines": [str(bmc.machine(node))], "switch": switch}
                )
            )
            command = lab.run.inside(sys.executable, "-P", redfish_bmc.__file__, str(settings))
            with (settings.parent / "log").open("wb") as log:
                started.append(subprocess.Popen(command, stdout=log, stderr=log))
            ask = ["curl", "-ks", "--max-time", "5", f"https://{address}/redfish/v1/"]
            until(
                lambda ask=ask: not lab.verb("run", "--", *ask, check=False).returncode,
                _READY_SECONDS,
                f"{address} is silent",
            )  # type: ignore[misc]
        yield
    finally:
        for process in started:
            process.kill()
            process.wait()
        for address in _ADDRESSES.values():
            subprocess.run(
                lab.run.inside("ip", "address", "delete", f"{address}/32", "dev", card), check=False
            )
