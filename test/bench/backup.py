"""How long a backup takes, what it costs clients and memory, and the downtime of a restore."""

from __future__ import annotations

import json
import re
import time
from collections.abc import Callable
from pathlib import Path
from typing import Any

from scenario.client.writer import Writer
from scenario.formula.pillars import saying
from scenario.lab import Lab, document
from scenario.stage import home_of

from bench.results import Keep

# What the lab's volume and a node's own disk have room for.
_SMALL, _MEGABYTES = 100, 1000
_BEFORE_SECONDS = 60.0
_FILL_SECONDS = 600.0
_BACKUP_SECONDS = 900.0
_PILLAR = {"hadb:backup": {"directory": "/backup", "keep": 1}}
_UNIT = "hadb-backup.service"
_FILL = (
    "SET sql_log_bin = 0; CREATE OR REPLACE DATABASE hadb_bench; USE hadb_bench; "
    "CREATE TABLE fill (id INT AUTO_INCREMENT PRIMARY KEY, data LONGBLOB); "
    "INSERT INTO fill (data) SELECT REPEAT(CHAR(65 + seq % 26), 1000000) FROM seq_1_to_{}"
)
_PLAIN = (
    "mariadb-backup --defaults-file=/etc/hadb/my.cnf --user=root --backup --target-dir=/backup/plain && "
    "mariadb-backup --prepare --target-dir=/backup/plain"
)
_EMPTY = "rm -rf /backup/2* /backup/plain /dbmnt/mysql.before-*; sync"
# Of all its processes together, pages of files that the kernel can drop left out.
_MEMORY = f"cat /sys/fs/cgroup/system.slice/{_UNIT}/memory.stat 2>/dev/null || true"


def measure(lab: Lab, rounds: int, directory: Path, keep: Keep, tell: Callable[[str], None]) -> None:
    """Measure backups beside the plain tool, restores beside switchovers, and writes during a backup.

    keep
        Takes what :mod:`bench.backup_verdict` reads.

    Raises LabError or AssertionError when it cannot be measured.
    """
    with saying(lab, _PILLAR):
        _apply(lab)
        home, found = home_of(lab), {"idle": {}}
        try:
            for size in (_SMALL, _MEGABYTES):
                tell(f"backup: {size} MB")
                lab.ask(home, f'mariadb -e "{_FILL.format(size)}"', timeout=_FILL_SECONDS)
                found["idle"][size] = [_idle(lab, home) for _ in range(rounds)]
                if size == _SMALL:
                    found["downtime"] = [_downtimes(lab, directory) for _ in range(rounds)]
            lab.ask(home, _EMPTY, timeout=_FILL_SECONDS)
            keep(found | _measured(lab, home, directory, tell))
        finally:
            lab.ask(
                home_of(lab),
                f"mariadb -e 'DROP DATABASE IF EXISTS hadb_bench'; {_EMPTY}",
                timeout=_FILL_SECONDS,
            )
    _apply(lab)


def _apply(lab: Lab) -> None:
    lab.repair()
    assert "result" in lab.runner("pending", "apply=True")


def _idle(lab: Lab, home: str) -> dict[str, float]:
    """Return the seconds of the plain tool, of hadb's backup, and of the trial start within that."""
    lab.ask(home, _EMPTY, timeout=_FILL_SECONDS)
    began = time.monotonic()
    lab.ask(home, _PLAIN, timeout=_BACKUP_SECONDS)
    plain = time.monotonic() - began
    lab.ask(home, _EMPTY, timeout=_FILL_SECONDS)
    made = document(
        lab.ask(home, "salt-call --local --out=json dbbackup.make /backup", timeout=_BACKUP_SECONDS)
    )["local"]
    about = json.loads(lab.ask(home, f"cat /backup/{made['name']}/hadb-backup.json").stdout)
    return {"plain": round(plain, 1), "ours": made["seconds"], "trial": about["trial_seconds"]}


def _downtimes(lab: Lab, directory: Path) -> dict[str, float]:
    """Return what a writing client loses by a restore to the last commit, and by a switchover there and back."""
    directory.mkdir(parents=True, exist_ok=True)
    gaps = []
    for command in (("restore", "until=now", "replace=True"), ("switchover",), ("switchover",)):
        writer = Writer(lab, "bench restore", directory)
        writer.start()
        try:
            done = lab.runner(*command)
            assert "result" in done, done
            writer.wait_writing(time.monotonic(), _BEFORE_SECONDS)
        finally:
            end = writer.stop()
        assert set(writer.read().acked) <= set(writer.read_back()["ids"]), f"{command[0]} has lost writes"
        gaps.append(writer.read().longest_gap(end).seconds)
    lab.ask(home_of(lab), "rm -r /dbmnt/mysql.before-*")
    return {"restore": round(gaps[0], 1), "switchover": round(sum(gaps[1:]) / 2, 1)}


def _measured(lab: Lab, home: str, directory: Path, tell: Callable[[str], None]) -> dict[str, Any]:
    directory.mkdir(parents=True, exist_ok=True)
    writer = Writer(lab, "bench backup", directory)
    writer.start()
    began = time.monotonic()
    try:
        time.sleep(_BEFORE_SECONDS)
        tell("backup: under way")
        start = time.monotonic()
        lab.ask(home, f"systemctl start --no-block {_UNIT}")
        memory = 0
        while _under_way(lab, home):
            memory = max(memory, _memory(lab.ask(home, _MEMORY).stdout))
            assert time.monotonic() < start + _BACKUP_SECONDS, "the backup does not end"
            time.sleep(1)
        end = time.monotonic()
    finally:
        writer.stop()
    acked = writer.read().acked.values()
    return {
        "megabytes": _MEGABYTES,
        "seconds": round(end - start, 1),
        "before": round(sum(began <= at < start for at in acked) / (start - began), 1),
        "during": round(sum(start <= at < end for at in acked) / (end - start), 1),
        "memory": memory,
    }


def _under_way(lab: Lab, home: str) -> bool:
    state = lab.ask(home, f"systemctl is-active {_UNIT}", check=False).stdout.strip()
    assert state != "failed", "the backup has failed"
    return state == "activating"


def _memory(stat: str) -> int:
    """Return the bytes that processes have for themselves."""
    found = re.search(r"^anon (\d+)$", stat, re.MULTILINE)
    return int(found[1]) if found else 0
