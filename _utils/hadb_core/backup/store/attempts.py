"""How the last backup ended. Never kept on the share: one that hangs must not hang who asks."""

from __future__ import annotations

import contextlib
import datetime
import json
import os
import re
from collections.abc import Iterator
from pathlib import Path

from hadb_core import files, untrusted
from hadb_core.backup.store.schedule import Attempt
from hadb_core.errors import reason

OF_NODE = Path("/var/lib/hadb/backup.json")
# In the data directory, so that it follows a failover.
_OF_DATABASE = ".hadb-backup"
_MOST_FAILURES = 999  # the server's account can write any number there


def last(datadir: Path | None = None) -> dict[str, str]:
    """Return ``{"at": ISO time, "error": text}`` of a database, or of this node; nothing if there was none."""
    said = untrusted.strings(datadir / _OF_DATABASE if datadir else OF_NODE)
    if "process" in said and said["process"] != _process(said["process"].partition(" ")[0]):
        return {"at": said.get("at", ""), "error": "it was interrupted"}
    return {key: value for key, value in said.items() if key in ("at", "error", "process")}


def counted(datadir: Path) -> Attempt:
    """Return a database's last attempt for the schedule. One that was interrupted has ended when it began."""
    said = untrusted.strings(datadir / _OF_DATABASE)
    try:
        ended = datetime.datetime.fromisoformat(said.get("ended") or said["at"]).timestamp()
        # Releases up to 1.2 did not count.
        failures = int(said.get("failures", bool(said.get("error") or "process" in said)))
    except (KeyError, ValueError, OverflowError):
        return Attempt()
    return Attempt(ended, max(0, min(failures, _MOST_FAILURES)))


@contextlib.contextmanager
def recorded(datadir: Path) -> Iterator[None]:
    """Record how a block ends, also where its process is killed."""
    at, failures = _now(), str(counted(datadir).failures + 1)

    def note(**said: str) -> None:
        # The volume may have moved to the other node.
        for path in (OF_NODE, datadir / _OF_DATABASE) if datadir.is_dir() else (OF_NODE,):
            files.replace(path, json.dumps({"at": at, **said}) + "\n")

    note(error=last(datadir).get("error", ""), failures=failures, process=_process(str(os.getpid())))
    try:
        yield
    except Exception as error:
        note(error=reason(error) or repr(error), failures=failures, ended=_now())
        raise
    note(error="", failures="0", ended=_now())


def _now() -> str:
    return datetime.datetime.now(datetime.timezone.utc).isoformat()


def _process(pid: str) -> str:
    """Return a process's id and start time: ids are used again."""
    if not re.fullmatch(r"[0-9]{1,10}", pid):
        return ""
    stat = (files.read(f"/proc/{pid}/stat") or "").rpartition(")")[2].split()
    return f"{pid} {stat[19]}" if stat and stat[0] != "Z" else ""
