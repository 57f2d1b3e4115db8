"""What this node's journal and its server's log say of the cluster's outages."""

from __future__ import annotations

import json
import re
import time
from typing import TypeAlias

from hadb_core import files, notices
from hadb_core.database import db_log
from hadb_core.host import Host, remote
from hadb_core.past import outages, signs

# Seconds since 1970, the program, its message. The wire makes a list of it.
LogLine: TypeAlias = tuple[float, str, str]

_MICROSECONDS = 1e6
# Seconds for a journal of some gigabytes on a busy disk.
_TIMEOUT = 120
# A path that comes and goes says the same all day: the newest lines, and the end of the server's log.
_MOST_LINES = 5000
_MOST_LOG_BYTES = 1 << 20
# Of one file of the journal; an empty one has 0.
_FIRST_ENTRY = re.compile(r"^Head realtime timestamp: .*\(([1-9a-f][0-9a-f]*)\)$", re.MULTILINE)


@remote("hadb.said")
def log_lines(host: Host, days: float = 30) -> list[LogLine]:
    """Return the lines that tell of outages and their causes. The first says from when on nothing is missing."""
    seconds = float(days) * 86400
    journal = _journal(host, seconds)
    begins = _journal_start(host) if len(journal) < _MOST_LINES else min(at for at, _, _ in journal)
    log = files.end(host.document()["database"]["error_log"], _MOST_LOG_BYTES)
    return [(begins, *signs.BEGINS), *journal, *db_log.errors(log, time.time() - seconds)]


def _journal(host: Host, seconds: float) -> list[LogLine]:
    lines = host.run(
        "journalctl",
        f"--since=-{int(seconds)}s",
        f"--lines={_MOST_LINES}",
        "--output=json",
        "--output-fields=MESSAGE,SYSLOG_IDENTIFIER",
        *(f"--identifier={program}" for program in signs.SPEAKERS),
        f"--grep={signs.WORDS}|{outages.WORDS}|{notices.WAITED}",
        answers=(0, 1),  # 1: nothing matches
        timeout=_TIMEOUT,
    ).out.splitlines()
    return [
        (
            int(entry["__REALTIME_TIMESTAMP"]) / _MICROSECONDS,
            str(entry.get("SYSLOG_IDENTIFIER")),
            str(entry.get("MESSAGE")),
        )
        for entry in (json.loads(line) for line in lines if line.startswith("{"))
    ]


def _journal_start(host: Host) -> float:
    """Return the time of the journal's first entry; it may have been rotated, or kept in memory only."""
    headers = host.run("journalctl", "--system", "--header", answers=(0, 1), timeout=_TIMEOUT).out
    return min(
        (int(first, 16) / _MICROSECONDS for first in _FIRST_ENTRY.findall(headers)), default=time.time()
    )
