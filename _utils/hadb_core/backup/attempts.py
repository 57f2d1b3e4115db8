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
from hadb_core.errors import reason

OF_NODE = Path("/var/lib/hadb/backup.json")
# In the data directory, so that it follows a failover.
_OF_DATABASE = ".hadb-backup"


def last(datadir: Path | None = None) -> dict[str, str]:
    """Return ``{"at": ISO time, "error": text}`` of a database, or of this node; nothing if there was none."""
    said = untrusted.strings(datadir / _OF_DATABASE if datadir else OF_NODE)
    if "process" in said and said["process"] != _process(said["process"].partition(" ")[0]):
        return {"at": said.get("at", ""), "error": "it was interrupted"}
    return said


@contextlib.contextmanager
def recorded(datadir: Path) -> Iterator[None]:
    """Record how a block ends, also where its process is killed."""
    at = datetime.datetime.now(datetime.timezone.utc).isoformat()

    def note(**said: str) -> None:
        # The volume may have moved to the other node.
        for path in (OF_NODE, datadir / _OF_DATABASE) if datadir.is_dir() else (OF_NODE,):
            files.replace(path, json.dumps({"at": at, **said}) + "\n")

    note(error=last(datadir).get("error", ""), process=_process(str(os.getpid())))
    try:
        yield
    except Exception as error:
        note(error=reason(error) or repr(error))
        raise
    note(error="")


def _process(pid: str) -> str:
    """Return a process's id and start time: ids are used again."""
    if not re.fullmatch(r"[0-9]{1,10}", pid):
        return ""
    stat = (files.read(f"/proc/{pid}/stat") or "").rpartition(")")[2].split()
    return f"{pid} {stat[19]}" if stat and stat[0] != "Z" else ""
