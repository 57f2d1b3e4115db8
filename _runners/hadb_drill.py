"""Failures rehearsed: the fencing of each node, or all faults that a site is to survive."""

from __future__ import annotations

import sys
from collections.abc import Sequence
from typing import Any

import hadb_salt
from hadb_core.drill import steps as drill_steps
from hadb_core.drill import verdict
from hadb_core.drill.steps import Step
from hadb_core.drill.verdict import FAIL, NOT_TRIED, Result
from hadb_core.errors import HadbError
from hadb_core.ops import facts
from hadb_core.orch import rehearsal
from hadb_pair import Pair, say
from hadb_rehearsal import Rehearsal

__virtualname__ = "hadb"


def __virtual__() -> str:
    return __virtualname__


@hadb_salt.runner_command(lambda: __context__)
def drill(
    yes: bool = False,
    cluster: str | None = None,
    test: bool = False,
    force: bool = False,
    all: bool = False,
    steps: str | list[str] | None = None,
) -> dict[str, Any]:
    """
    Fence each node as a real failure would, or with ``all`` qualify the site: inject each fault that it is to survive.

    yes
        Run the drill. Without it, hadb only shows the plan.
    cluster
        If the master manages several clusters: the ``cluster_name`` of one, or one of its minions.
    test
        Dry run, even with ``yes``.
    force
        Hit the active node even if a backup or restore runs there. ``warnings`` names it.
    all
        Try each fencing level, heartbeat cable and SAN path, the client link, a killed and a hung server, and a crash.
        On a terminal, hadb also asks you to fail over the array's controller and to pull a node's plug.
    steps
        Only these steps of ``all``, with commas between them. ``path-db1`` stands for all that begin so.

    Without ``all`` and ``steps``, hadb fences the passive node, and then the active one. With SBD, each node is also
    reset by its watchdog while it is passive. The database does not move back.

    A client commits numbered rows to the database ``hadb_drill``, which exists only during a step. ``steps`` has for
    each: the seconds until it was ``noticed``, the ``downtime``, the commits that were ``lost``, who was ``fenced``,
    and the ``verdict``. Each step begins on a healthy pair, and the first that fails ends the drill. A fault ends by
    itself, also if you interrupt the drill. ``warnings`` reports a BMC that is too slow for ``hadb:fencing:delay``.

    CLI Example:

    .. code-block:: bash

        salt-run hadb.drill yes=True
        salt-run hadb.drill all=True
        salt-run hadb.drill steps=crash,path-db1 yes=True
    """
    pair = Pair(__opts__, cluster)
    pair.require_database()
    is_plain = not all and steps is None
    pair.refuse_unable(pair.passive)
    pair.refuse_newer_server(pair.passive, "finish the upgrade first, see docs/howto/upgrade-debian.md")
    pair.refuse_to_end(
        (pair.passive, pair.active), "fence each node by itself, {} last: docs/howto/test-fencing.md"
    )
    pair.refuse_during_backup(force)
    site = Rehearsal(pair, is_strict=not is_plain, force=force)
    plan = drill_steps.fencing_only(pair.settings, pair.active) if is_plain else _plan(site, steps)
    if test or not yes:
        chosen = [] if steps is None else [f"steps={','.join(step.name for step in plan)}"]
        command = pair.command("drill", *chosen, all=all and not chosen, yes=True)
        return {
            "result": f"{len(plan)} steps would run, and clients would wait: in a maintenance window, {command}",
            "plan": [verdict.planned(step) for step in plan],
        }
    results: list[Result] = []
    for step in plan:
        try:
            results.append(verdict.untried(step, step.why_not) if step.why_not else site.run(step))
        except HadbError as error:
            return _stopped(site, plan[len(results) :], results, f"Drill stopped before {step.name}: {error}")
        say(verdict.line(results[-1]))
        if results[-1]["verdict"] == FAIL:
            why = f"Drill failed at {step.name}: {results[-1]['why']}. What to do: {verdict.remedy(step)}"
            return _stopped(site, plan[len(results) - 1 :], results, why)
    proofs: dict[str, Any] = __salt__["hadb.verify"](pair.name)
    if "retcode" in proofs:
        return {**proofs, "steps": results}
    return _shown(
        site, {**(_of_plain(plan, results) if is_plain else {}), "result": _passed(pair, results)}, results
    )


def _plan(site: Rehearsal, names: str | list[str] | None) -> list[Step]:
    """Whoever names a step that needs an operator is there for it."""
    surveys = {node: seen["survey"] for node, seen in site.inspections.items()}
    table = drill_steps.table(site.pair.settings, surveys, site.pair.active)
    if names is not None:
        return drill_steps.chosen(table, names)
    if sys.stderr.isatty():
        return table

    def unattended(step: Step) -> Step:
        by_name = site.pair.command("drill", f"steps={step.name}", yes=True)
        return step._replace(why_not=step.why_not or f"it needs an operator: {by_name}")

    return [unattended(step) if step.needs_operator else step for step in table]


def _passed(pair: Pair, results: Sequence[Result]) -> str:
    untried = [one["step"] for one in results if one["verdict"] == NOT_TRIED]
    if len(untried) == len(results):
        return "No step was tried"
    rest = f"; not tried: {', '.join(untried)}" if untried else ""
    return f"Drill passed: {len(results) - len(untried)} steps, no commit lost{rest}; {pair.active} has the database"


def _of_plain(plan: Sequence[Step], results: Sequence[Result]) -> dict[str, Any]:
    """Return the figures of a plain drill by node."""
    both = list(zip(plan, results, strict=True))
    resets = {
        step.node: f"reset by its watchdog within {one['noticed']:.0f} s"
        for step, one in both
        if step.fault != "fence"
    }
    outages = {step.node: f"{one['downtime']:.1f} s" for step, one in both if step.fault == "fence"}
    return {"outage": outages, **({"sbd": resets} if resets else {})}


def _stopped(site: Rehearsal, left: Sequence[Step], results: list[Result], why: str) -> dict[str, Any]:
    again = site.pair.command(
        "drill", f"steps={','.join(step.name for step in left if not step.why_not)}", yes=True
    )
    error = f"{why}. When {site.pair.command('status')} is OK, go on with {again}"
    return hadb_salt.failed(__context__, _shown(site, {"error": error}, results))


def _shown(site: Rehearsal, found: dict[str, Any], results: list[Result]) -> dict[str, Any]:
    pair, warnings = site.pair, site.warnings
    if "result" in found and any(one["fenced"] for one in results):
        measured = {node: pair.do(facts.facts, node)(["fenced"]) for node in pair.settings["nodes"]}
        warnings += rehearsal.too_slow(measured, pair.settings["fencing"]["delay"])
    lines = [
        *map(verdict.line, results),
        "",
        *(f"Warning: {one}" for one in warnings),
        found.get("error") or found["result"],
    ]
    found |= {"steps": results, **({"warnings": warnings} if warnings else {})}
    return hadb_salt.shown(__opts__, "hadb.drill", found, lambda: "\n".join(lines))
