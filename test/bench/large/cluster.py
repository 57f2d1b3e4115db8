"""The bench's faults with a full buffer pool of 4 GiB, more data than that, and an array that takes a millisecond."""

from __future__ import annotations

from contextlib import closing
from typing import Any

from pages import table
from scenario import long_run
from scenario.formula.pillars import saying
from scenario.lab import Lab
from scenario.session import build
from scenario.stage import home_of
from scenario.wait import until

from bench import results, stand
from bench.against import run
from bench.against.steps import STEPS
from bench.document import MANUAL, put
from bench.peer import data
from bench.peer.cases import KILLED, POWER, SWITCHOVER
from bench.peer.crowd import Size
from bench.peer.ours import Ours

_SIZE = Size(rows=21_000_000)  # 4.5 GiB
_POOL, _NODE_MIB, _LUN_MIB = "4G", 5632, 8192
_DELAY = (
    "set -e; for card in vec1 vec2; do tc qdisc replace dev $card root netem delay 1ms limit 100000; done"
)
_LOAD_STATUS = "mariadb --execute \"SHOW STATUS LIKE 'Innodb_buffer_pool_load_status'\""
_DIRECTORY = results.BUILD / "large"


def _topology() -> dict[str, Any]:
    machines = stand.topology()
    machines["luns"][0]["size_mib"] = _LUN_MIB
    for node in machines["nodes"].values():
        if node["role"] == "node":
            node["memory_mib"] = _NODE_MIB
    return machines


def _wait_loaded(lab: Lab) -> None:
    active = home_of(lab)
    until(
        lambda: "completed" in lab.ask(active, _LOAD_STATUS).stdout,
        data.FILL_SECONDS,
        "the pool is not loaded",
        5.0,
    )


def main() -> None:
    """Measure each fault once, and write the table."""
    long_run.prepare("large")
    tell, rows = long_run.progress(), []
    with closing(stand.Stand(_DIRECTORY, _topology())) as built:
        lab = built.lab
        with saying(lab, {"hadb:database:settings": {"innodb_buffer_pool_size": _POOL}}):
            build(lab)
            tell(f"{_SIZE.rows:,} rows")
            Ours(lab).sql(data.ACCOUNTS + data.TABLE + data.grown(0, _SIZE.rows), data.FILL_SECONDS)
            lab.ask(lab.array, _DELAY)
            for fault in (SWITCHOVER, KILLED, POWER):
                _wait_loaded(lab)
                found = run.of_fault(lab, fault, _SIZE, _DIRECTORY / f"{fault.id}.jsonl")
                tell(f"{fault.title}: {found}")
                assert not found.lost, f"{found.lost} commits were lost"
                rows.append(
                    (fault.title, f"{found.outage:.1f} s", *(f"{found.steps[step]:.1f}" for step in STEPS))
                )
            put("large", table(("", "slowest client's wait", *STEPS), rows), MANUAL)


if __name__ == "__main__":
    main()
