"""Virtual addresses that disappear, come and go, and a switchover that cannot succeed: the database goes on."""

from __future__ import annotations

from scenario import budgets
from scenario.faults.faults import POLL, SEEN_SECONDS
from scenario.formula.pillars import GONE, saying
from scenario.formula.salt_result import changed, failed
from scenario.scenario import Scenario
from scenario.stage import Stage
from scenario.wait import until

_CIB = "hadb.cluster.cib"
# The address that the client of the scenarios does not use.
_VIP = "glance"
_ARRAY = ("san1", "san2")
# Seconds until a node has told that it reads no LUN: it looks every 30 s and waits 10 s for an answer.
_TOLD = 90.0


def lose_address(stage: Stage) -> None:
    """An address disappears from its interface, as with `netplan apply`: it is set again, and the server is not restarted.

    Oftener than a resource may fail on a node: the database does not move either.
    """
    lab, vip, server = stage.lab, stage.lab.pillar["vips"][_VIP], stage.server(stage.active)
    for _ in range(4):
        lab.ask(
            stage.active, f"ip address del {vip['address']}/{vip['prefix_length']} dev {vip['interface']}"
        )
        until(lambda: _there(stage), SEEN_SECONDS, "the address does not come back", POLL)
    _undisturbed(stage, server)


def take_vip_away(stage: Stage) -> None:
    """An address leaves the pillar and is stopped, comes back and is started; nothing needs leave, and the server goes on."""
    lab, server = stage.lab, stage.server(stage.active)
    # As after a cleanup or a restart of Pacemaker: it has found the address there, and does not know with what it was started.
    lab.ask(
        stage.active,
        f"crm_resource --refresh --resource vip-{_VIP} && crm_resource --wait",
        timeout=SEEN_SECONDS,
    )
    with saying(lab, {f"hadb:vips:{_VIP}": GONE}):
        _applied(stage)
        gone = f"vip-{_VIP}"
        until(
            lambda: not _there(stage) and gone not in lab.status(stage.active).resources,
            SEEN_SECONDS,
            "the address stays",
            POLL,
        )
    _applied(stage)
    until(lambda: _there(stage), SEEN_SECONDS, "the address does not come back", POLL)
    _undisturbed(stage, server)


def move_to_a_blind_node(stage: Stage) -> None:
    """The passive node loses the array, and somebody plans a switchover: refused before the database stops."""
    lab, server = stage.lab, stage.server(stage.active)
    for network in _ARRAY:
        lab.verb("cut", network, stage.passive)
    ask = f"attrd_updater --query --name hadb-fitness --node {stage.passive}"
    until(
        lambda: "LUN" in lab.ask(stage.active, ask, check=False).stdout,
        _TOLD,
        "nobody tells that the LUNs are gone",
        POLL,
    )
    refused = lab.ask(stage.active, f"salt-call --local pacemaker.move {stage.passive}", check=False)
    assert "nothing was moved" in refused.stdout + refused.stderr, refused
    _undisturbed(stage, server)


def _applied(stage: Stage) -> None:
    states = stage.lab.sls(stage.active, _CIB)
    assert not failed(states) and changed(states), states


def _there(stage: Stage) -> bool:
    address = stage.lab.pillar["vips"][_VIP]["address"]
    return f" {address}/" in stage.lab.ask(stage.active, "ip -o -4 address show").stdout


def _undisturbed(stage: Stage, server: str) -> None:
    assert stage.server(stage.active) == server, "the server was restarted"
    gap = stage.writer.read().longest_gap(0.0).seconds
    assert gap < stage.pace.seconds(budgets.NO_OUTAGE), f"the client of the other address waited {gap:.1f} s"


SCENARIOS = (
    Scenario("virtual address disappears", lose_address, explained=(f"vip-{_VIP}",)),
    Scenario("virtual address leaves the pillar", take_vip_away, cases=("M6",)),
    Scenario("switchover to a node without the array", move_to_a_blind_node),
)
