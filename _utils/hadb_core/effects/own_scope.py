"""A systemd scope for work that has to outlive the minion, at whose stop systemd kills all that it has started."""

from __future__ import annotations

import contextlib
import os
import select
from pathlib import Path

from hadb_core import files, process

_SYSTEMD, _CGROUPS = Path("/run/systemd/system"), "/sys/fs/cgroup"
_PATIENCE = 3  # s; systemd may hang on its disk


def prefix(description: str) -> list[str]:
    """Return the words that make a command, and all that it leaves behind, run in a new scope; none without systemd."""
    if not _SYSTEMD.is_dir():
        return []
    return ["systemd-run", "--scope", "--quiet", "--collect", f"--description={description}"]


def enter(description: str) -> None:
    """Move this process out of its service into a new scope. Where that fails it stays, and is as safe as before."""
    if not _SYSTEMD.is_dir() or not _cgroup(files.read("/proc/self/cgroup") or "").endswith(".service"):
        return
    # systemd-run can only start a program, and the call that takes a running one needs D-Bus, which a node may lack.
    # So `cat` names the scope, and keeps it open until this process has joined.
    with (
        contextlib.suppress(OSError),
        process.start([*prefix(description), "cat", "/proc/self/cgroup", "-"]) as cat,
    ):
        assert cat.stdout
        try:
            has_answered = select.select([cat.stdout], [], [], _PATIENCE)[0]
            if has_answered and (scope := _cgroup(os.read(cat.stdout.fileno(), 4096).decode())):
                Path(f"{_CGROUPS}{scope}/cgroup.procs").write_text(str(os.getpid()), encoding="ascii")
        finally:
            cat.kill()


def _cgroup(listed: str) -> str:
    """Return the path in the unified hierarchy, from the text of ``/proc/PID/cgroup``."""
    return next((line.removeprefix("0::") for line in listed.splitlines() if line.startswith("0::")), "")
