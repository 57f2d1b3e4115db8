"""What this node's journal says of the cluster's failures."""

from __future__ import annotations

import json
import re
import time
from collections.abc import Iterator
from typing import Any

from hadb_core import files
from hadb_core.database import db_log
from hadb_core.host import Host, remote
from hadb_core.past import outages, signs
from hadb_core.process import run

_MICROSECONDS = 1e6
# A journal of some gigabytes on a busy disk.
_SECONDS = 120
# A path that comes and goes says the same all day: the newest lines, and the end of the server's log.
_LINES = 5000
_LOG = 1 << 20  # bytes
# Of one file of the journal; an empty one has 0.
_FIRST_ENTRY = re.compile(r"^Head realtime timestamp: .*\(([1-9a-f][0-9a-f]*)\)$", re.MULTILINE)


@remote("hadb.said")
def said(host: Host, days: float = 30) -> list[list[Any]]:
    """Return the lines of this node's journal, and of its server's log, that tell of outages and of their causes.

    days
        How far to look back; the journal may not reach so far.

    ``[[seconds since 1970, "corosync", "[KNET  ] link: host: 2 link: 0 is down"], ...]``. ``salt-run hadb.history`` and ``hadb.why``
    join both nodes'. The first line, ``journal begins``, says from when on nothing is missing.
    """
    seconds = float(days) * 86400
    journal = list(_journal(host, seconds))
    begins = _oldest(host) if len(journal) < _LINES else min(line[0] for line in journal)
    return [[begins, *signs.BEGINS], *journal, *_server(host, seconds)]


def _oldest(host: Host) -> float:
    """Return the time of the journal's first entry; it may have been rotated, or kept in memory only."""
    headers = run(host.run_all, ["journalctl", "--system", "--header"], answers=(0, 1), timeout=_SECONDS).out
    return min(
        (int(first, 16) / _MICROSECONDS for first in _FIRST_ENTRY.findall(headers)), default=time.time()
    )


def _journal(host: Host, seconds: float) -> Iterator[list[Any]]:
    ask = [
        "journalctl",
        f"--since=-{int(seconds)}s",
        f"--lines={_LINES}",
        "--output=json",
        "--output-fields=MESSAGE,SYSLOG_IDENTIFIER",
        *(f"--identifier={speaker}" for speaker in signs.SPEAKERS),
        f"--grep={signs.WORDS}|{outages.WORDS}",
    ]
    # 1: nothing matches.
    lines = run(host.run_all, ask, answers=(0, 1), timeout=_SECONDS).out.splitlines()
    for entry in (json.loads(line) for line in lines if line.startswith("{")):
        at = int(entry["__REALTIME_TIMESTAMP"]) / _MICROSECONDS
        yield [at, str(entry.get("SYSLOG_IDENTIFIER")), str(entry.get("MESSAGE"))]


def _server(host: Host, seconds: float) -> Iterator[list[Any]]:
    log = files.end(host.document()["database"]["error_log"], _LOG)
    yield from (list(one) for one in db_log.errors(log, time.time() - seconds))
