"""This node's processes, from ``/proc``."""

from __future__ import annotations

import contextlib
import os
from pathlib import Path

from hadb_core import untrusted


def pid_in(path: str) -> int:
    """Return the number in a pid file; 0 where there is none."""
    try:
        return int(untrusted.text(path).strip() or 0)
    except ValueError:
        return 0


def name(pid: int) -> str:
    """Return a process's name; ``""`` if there is no such process or it has ended."""
    status = _file(pid, "status")
    return "" if "\nState:\tZ" in status else status.partition("\n")[0].removeprefix("Name:\t")


def io_counters(thread: Path) -> dict[str, int]:
    """Return what a thread has read and written, given its directory in /proc. Raises OSError if it has ended."""
    lines = (thread / "io").read_text(encoding="ascii").splitlines()
    return {name: int(value) for name, value in (line.split(": ") for line in lines)}


def naming(path: str) -> list[int]:
    """Return the other processes of this system, not of a container on it, with a path in their arguments."""
    pids = [int(entry.name) for entry in Path("/proc").iterdir() if entry.name.isdigit()]
    return [pid for pid in pids if path in _file(pid, "cmdline") and _is_here(pid) and pid != os.getpid()]


def _file(pid: int, file: str) -> str:
    try:
        return Path(f"/proc/{pid}/{file}").read_bytes().replace(b"\0", b" ").decode("utf-8", "replace")
    except (FileNotFoundError, ProcessLookupError):
        return ""


def _is_here(pid: int) -> bool:
    with contextlib.suppress(OSError):
        return Path(f"/proc/{pid}/root/run").samefile("/run")
    return False
