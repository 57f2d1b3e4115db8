"""Units of systemd, looked at with one command where Salt's ``service`` runs three to seven."""

from __future__ import annotations

from hadb_core.errors import CommandFailed
from hadb_core.host import Host

_ENABLED = {"LoadState": "loaded", "UnitFileState": "enabled", "NeedDaemonReload": "no"}


def is_enabled(host: Host, name: str, running: bool = False) -> bool:
    """Return whether a unit starts at boot as its files say now, and with ``running`` whether it also runs.

    False is no verdict: systemd may not have answered.
    """
    wanted = {**_ENABLED, "ActiveState": "active"} if running else _ENABLED
    try:
        shown = host.run("systemctl", "show", f"--property={','.join(wanted)}", "--", name).out
    except CommandFailed:
        return False
    return dict(line.split("=", 1) for line in shown.splitlines() if "=" in line) == wanted


def active_state(host: Host, name: str) -> str:
    """Return a unit's ``ActiveState``; ``inactive`` also for one that does not exist."""
    return host.run("systemctl", "show", "--property=ActiveState", "--value", name).out


def send_sighup(host: Host, name: str) -> None:
    """Have a unit read its configuration again. One that does not run is no failure: it reads it at its start."""
    host.run("systemctl", "kill", "--signal=HUP", name, answers=range(256))
