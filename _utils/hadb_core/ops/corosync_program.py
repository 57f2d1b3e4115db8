"""The program ``corosync`` on this node: whether it is installed, whether it runs, and in which version."""

from __future__ import annotations

from collections.abc import Collection

from hadb_core.host import Host
from hadb_core.process import Result

# A hanging Corosync hangs its tools; 30 s is ten token times at the default of 3 s.
_TIMEOUT = 30


def installed(host: Host) -> bool:
    """Return whether the program is there."""
    return bool(host.find("corosync"))


def running(host: Host) -> bool:
    """Return whether Corosync runs, whoever started it.

    The process table is asked and not Corosync, because one that hangs is running too. A blank node has no
    Corosync, and perhaps not even pgrep.
    """
    return installed(host) and _pgrep(host).code == 0


def version(host: Host) -> str:
    """Return the version of the Corosync that runs; an upgrade leaves the old one running."""
    pids = _pgrep(host).out.split()
    program = f"/proc/{pids[0]}/exe" if pids else "corosync"
    # "Corosync Cluster Engine, version '3.1.9'", and a copyright.
    banner = host.run(program, "-v", timeout=_TIMEOUT).out
    return banner.partition("version ")[2].partition("\n")[0].strip("' ")


def run_tool(host: Host, *argv: str, answers: Collection[int] = (0,)) -> Result:
    """Run a program that asks or tells the running Corosync something."""
    host.require(*argv)
    return host.run(*argv, answers=answers, timeout=_TIMEOUT)


def _pgrep(host: Host) -> Result:
    return run_tool(host, "pgrep", "-x", "corosync", answers=(0, 1))
