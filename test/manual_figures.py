"""Writes the manual's figures from the results in test/results, and the runbook's index from the table of checks."""

from __future__ import annotations

import json
from collections.abc import Iterator, Sequence
from pathlib import Path
from typing import Any

from bench import results
from bench.against.report import TODAY
from bench.cases import OURS
from bench.native import report as native
from bench.peer.cases import FAST, FROZEN, KILLED, POWER, SWITCHOVER, TENFOLD
from pages import filled, spread, table
from scenario.gate import tries
from scenario.verdict.invariants import OVER_BUDGET

from hadb_core.checks.table import CHECKS, By

ROOT = Path(__file__).resolve().parent.parent
KEPT = ROOT / "test/results"

# The event, and what clients see.
UNDER_LOAD = {
    SWITCHOVER: ("planned switchover", "Requests wait."),
    KILLED: ("server crash", "Open transactions fail. New requests wait."),
    POWER: ("power cut on the active node", "Open connections are reset. New ones wait."),
    FROZEN: ("frozen active node", "The same."),
    TENFOLD: ("power cut, with ten times the data and clients", "The same."),
}
# The same for scenarios of `make faults`, by their names.
ONE_WRITER = {
    "server hung": ("hung server", "Open transactions fail."),
    "sbd, plug pulled": ("node and BMC lose power, with SBD", "As in a power cut."),
    "sbd, plug pulled, short timers": ("the same, with short iSCSI timers", "The same."),
    "bmc and power of the active lost together": ("node and BMC lose power, with reservations", "As in a power cut."),
    "all storage paths of the active lost": ("the active node loses its LUNs", "Commits stall, then a failover."),
    "clients of the active lost": ("the active node loses the client network", "No answer, then a switchover."),
    "one storage path of the active lost": ("one storage path fails", "Commits stall."),
    "array pauses for two minutes": ("the array pauses for two minutes", "Commits stall."),
    "both heartbeat cables cut": ("split brain", "Nothing. The passive node is fenced."),
}  # fmt: skip
_OF_CLOUD = ("event", "times", "clients", "pause", "boots", "failed requests", "stuck servers", "measured in")
_OF_DOWNTIME = ("event", "what clients see", "downtime", "Galera", "measured in")


def blocks() -> dict[tuple[str, str], str]:
    """Return the text of each generated block, by page and mark."""
    downtimes = list(_downtimes())
    excerpt = [(event, ours, galera, where) for event, _, ours, galera, where in downtimes if galera]
    return {
        ("docs/performance.md", "downtime"): table(_OF_DOWNTIME, downtimes),
        ("docs/performance.md", "cloud"): table(_OF_CLOUD, map(_of_cloud, cloud().values())),
        ("README.md", "peer"): table(("event", "hadb", *_OF_DOWNTIME[3:]), excerpt),
        ("docs/runbook.md", "codes"): table(("code", "severity", "node", "checked"), _codes()),
    }


def cloud() -> dict[str, dict[str, Any]]:
    """Return the results of test_cloud.py, by event and clients."""
    return dict(sorted(json.loads((KEPT / "cloud.json").read_text(encoding="utf-8")).items()))


def _of_cloud(row: dict[str, Any]) -> Sequence[object]:
    pauses = row["pauses"]
    failed = f"{row['failed']} of {row['requests']:,}" if "failed" in row else ""
    return (
        row["event"],
        len(pauses),
        row["clients"],
        _seconds(pauses),
        row.get("boots", ""),
        failed,
        row.get("stuck", ""),
        row.get("where", "lab"),
    )


def _codes() -> Iterator[Sequence[str]]:
    """Yield the runbook's index: the first row of each code in the table of checks."""
    for code, row in sorted({row.code: row for row in reversed(CHECKS)}.items()):
        when = row.every.value if isinstance(row.every, By) else f"every {row.every} s"
        yield f"[{code}](#{code})", row.severity, row.role, when


def _downtimes() -> Iterator[Sequence[str]]:
    """Yield each event once: from the containers if they have measured it, else from the lab."""
    in_containers = json.loads(results.KEPT_NATIVE.read_text(encoding="utf-8"))["found"]
    in_lab = results.read(results.KEPT).peer
    for fault, words in UNDER_LOAD.items():
        if native.values(in_containers, fault.id, TODAY):
            sides = (native.values(in_containers, fault.id, side) for side in (TODAY, native.GALERA))
            yield *words, *map(_seconds, sides), "containers"
        else:
            yield *words, *(_seconds(native.values(in_lab, fault.id, side)) for side in (OURS, FAST)), "lab"
        if of_mysql := _seconds(native.values(in_containers, fault.id, native.MYSQL)):
            yield "the same with MySQL 8.4", "The same.", of_mysql, "", "containers"
    for fault in native.EVENTS:
        case = f"{native.LARGE} {fault.id}"
        ours, galera = (_seconds(native.values(in_containers, case, side)) for side in (TODAY, native.GALERA))
        if ours:
            yield f"{UNDER_LOAD[fault][0]}, at 8 GiB", "As when small.", ours, galera, "containers"
    # A run that was only too slow counts: without it the manual would show the quick ones alone.
    measured = [
        (one.release, played)
        for one in tries.read()
        for played in one.scenarios
        if all(OVER_BUDGET in found for found in played.findings)
    ]
    for name, words in ONE_WRITER.items():
        if runs := [(release, played.outage) for release, played in measured if played.name == name]:
            of_the_newest = [outage for release, outage in runs if release == runs[-1][0]]
            yield *words, _seconds(of_the_newest), "", "fault test"


def _seconds(some: Sequence[float]) -> str:
    return spread(some, 1, " s")


def main() -> None:
    """Update the pages."""
    for (name, mark), block in blocks().items():
        page = ROOT / name
        page.write_text(filled(page.read_text(encoding="utf-8"), mark, block), encoding="utf-8")


if __name__ == "__main__":
    main()
