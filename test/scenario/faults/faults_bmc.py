"""Faults that a change of a BMC's password could bring (M7 in ``fault_cases.py``)."""

from __future__ import annotations

from scenario import budgets
from scenario.faults.faults import freeze_active
from scenario.formula.pillars import refresh, saying
from scenario.lab import document
from scenario.scenario import Scenario
from scenario.stage import Stage

_NEXT = "lab-only-next"


def apply_in_a_password_change(stage: Stage) -> None:
    """Between the BMC's new password and the pillar's the node states run, as a schedule would; then the node has to be fenced."""
    lab, bmc = stage.lab, f"hadb:nodes:{stage.active}:bmc"
    old = lab.pillar["nodes"][stage.active]["bmc"]["password"]
    change_bmc_password(stage, {f"{bmc}:new_password": _NEXT})
    try:
        with saying(lab, {f"{bmc}:new_password": _NEXT}):
            lab.repair()
            freeze_active(stage)
    finally:
        change_bmc_password(stage, {f"{bmc}:password": _NEXT, f"{bmc}:new_password": old})


def change_bmc_password(stage: Stage, more: dict[str, str]) -> None:
    """Let the passive node give the active one's BMC the pillar's new password."""
    address = stage.lab.pillar["nodes"][stage.active]["bmc"]["address"]
    with saying(stage.lab, {"hadb:fencing:privlvl": "administrator", **more}):
        refresh(stage.lab)
        done = stage.lab.job("ipmitool.change_password", address, on=[stage.passive])
    answer = document(done)[stage.passive]
    assert isinstance(answer, dict), answer
    assert answer["proven"] is True, answer


SCENARIOS = (
    Scenario(
        "formula applied in a BMC password change",
        apply_in_a_password_change,
        fenced=("active",),
        budget=budgets.FAILOVER,
        cases=("M7",),
    ),
)
