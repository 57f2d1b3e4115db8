"""The failure rehearsed: each node loses its power once."""

from __future__ import annotations

import time
from typing import Any

import hadb_interrupts
import hadb_salt
from hadb_core import resources, waiting
from hadb_core.errors import HadbError
from hadb_core.ops import corosync, facts, moves, readiness, sbd
from hadb_core.orch import rehearsal
from hadb_pair import BOOTED, Pair, Silent, StillRunning, ended, say

__virtualname__ = "hadb"

# Seconds until the database runs again after its node lost its power, a long recovery included.
_SERVED = 900


def __virtual__() -> str:
    return __virtualname__


@hadb_salt.runner_command(lambda: __context__)
def drill(
    yes: bool = False, cluster: str | None = None, test: bool = False, force: bool = False
) -> dict[str, Any]:
    """
    Fence each node by its BMC, as a real failure would, and report the downtime.

    yes
        Run the drill. Without it, hadb only shows the plan.
    cluster
        If the master manages several clusters: the ``cluster_name`` of one, or one of its minions.
    test
        Dry run, even with ``yes``.
    force
        Fence the active node even if a backup or restore runs there. ``warnings`` names it.

    hadb fences the passive node first, which clients do not notice. When that node can take over again, hadb
    fences the active one. The database does not move back. With SBD, each node is also reset by its watchdog
    while it is passive.

    hadb refuses to begin if the passive node cannot take over, or a backup or restore runs. If you interrupt the
    drill, the cluster recovers by itself. ``warnings`` reports a BMC that is too slow for ``hadb:fencing:delay``.

    CLI Example:

    .. code-block:: bash

        salt-run hadb.drill yes=True
    """
    pair = Pair(__opts__, cluster)
    pair.require_database()
    first, second = pair.passive, pair.active
    pair.refuse_unable(first)
    pair.refuse_newer_server(first, "finish the upgrade first, see docs/howto/upgrade-debian.md")
    pair.refuse_to_end((first, second), "fence each node by itself, {} last: docs/howto/test-fencing.md")
    pair.refuse_during_backup(force)
    has_sbd = "sbd" in pair.settings["fencing"]
    if test or not yes:
        plan = f"{first} would be fenced, then {second}, from which the database would fail over to {first}"
        plan += "; while passive, each would also be reset by its watchdog" if has_sbd else ""
        return {"result": f"{plan}: in a maintenance window, `salt-run hadb.drill yes=True`"}
    outages, resets, warnings = {}, {}, []
    for node in (first, second):
        # The first half takes minutes, in which the night's backup may have begun.
        if node == second and (work := pair.refuse_during_backup(force)):
            warnings.append(ended(work))
        outages[node] = _lost(pair, node)
        if has_sbd:
            resets[node] = _reset_by_watchdog(pair, node)
    proofs: dict[str, Any] = __salt__["hadb.verify"](pair.name)
    if "retcode" in proofs:
        return proofs
    measured = {node: pair.do(facts.facts, node)(["fenced"]) for node in (first, second)}
    warnings += rehearsal.too_slow(measured, pair.settings["fencing"]["delay"])
    return {
        **({"warnings": warnings} if warnings else {}),
        "result": f"Drill passed: both nodes were fenced and rejoined; {first} has the database",
        "outage": outages,
        **({"sbd": resets} if resets else {}),
    }


def _unfinished(pair: Pair) -> str:
    return (
        f"the node that was fenced starts and rejoins by itself, as {pair.command('status')} shows; "
        f"{pair.command('drill', yes=True)} begins the drill anew"
    )


def _lost(pair: Pair, node: str) -> str:
    """Cut a node's power, wait until it could take over again, and return for how long clients were without the database."""
    survivor = pair.other(node)

    def fail() -> None:
        pair.do(moves.fence, survivor)(node, confirm=node, by="hadb.drill")
        pair.do(moves.settled, survivor)(_SERVED, [resources.SERVER])

    hadb_interrupts.leaves(_unfinished(pair))
    say(f"{survivor} fences {node} ...")
    try:
        outage = pair.outage(fail)
    except StillRunning:
        raise
    except Silent as error:
        raise HadbError(
            f"{survivor} was to fence {node}, and no result has come from it. What to do: check the machines. "
            f"Where {survivor} is off, its fence device is mistaken for that of {node}: exchange `hadb:nodes:{survivor}:bmc:address` "
            f"and `hadb:nodes:{node}:bmc:address`, or what their `fencing` says, power both machines on, then `salt-run hadb.deploy`",
        ) from error
    say(f"Downtime: {outage}")
    pair.wait_able(node, BOOTED)
    return outage


def _reset_by_watchdog(pair: Pair, node: str) -> str:
    """Prove both halves of SBD on the passive node: it reads its mailbox, and its watchdog fires within ``msgwait``."""
    survivor = pair.other(node)
    if pair.do(readiness.takeover, survivor)()["active"] != survivor:
        raise HadbError(
            f"the database is not on {survivor}, so the watchdog of {node} was not tried: `salt-run hadb.status`"
        )
    msgwait = pair.do(sbd.ping, survivor)(node)
    say(f"{node} reads its SBD mailbox. Suspending its sbd, so that the watchdog resets it ...")
    hadb_interrupts.leaves(
        f"if sbd.stall has run and {node} is not reset within {msgwait} s, its watchdog does not work: "
        f"`stonith_admin --reboot {node}` on {survivor}. Else {_unfinished(pair)}"
    )
    pair.do(sbd.stall, node)(confirm=node)
    began = time.monotonic()
    for _ in waiting.polls(msgwait, 1):
        if node not in pair.do(corosync.membership, survivor)()["members"]:
            break
    else:
        pair.do(moves.fence, survivor)(node, confirm=node, by="hadb.drill")
        raise HadbError(
            f"the watchdog of {node} has not reset it within {msgwait} s, so SBD cannot be trusted; it was fenced instead. "
            "What to do: name a watchdog that works under hadb:fencing:sbd:watchdog, or take SBD off (docs/howto/sbd.md)"
        )
    seconds = time.monotonic() - began
    hadb_interrupts.leaves(_unfinished(pair))
    pair.wait_able(node, BOOTED)
    return f"reset by its watchdog within {seconds:.0f} s"
