"""Units of systemd, looked at with one question where Salt's ``service`` asks three to seven."""

from __future__ import annotations

from typing import Any

from hadb_core.errors import CommandFailed
from hadb_core.host import Host
from hadb_core.process import run

_WELL = {"LoadState": "loaded", "UnitFileState": "enabled", "NeedDaemonReload": "no"}


def well(host: Host, name: str, running: bool = False) -> bool:
    """Return whether a unit starts at boot, as its files say today.

    name
        The unit; without a suffix a service.
    running
        It also has to run. False is no verdict: systemd may not have answered.
    """
    wanted: dict[str, Any] = {**_WELL, "ActiveState": "active"} if running else _WELL
    argv = ["systemctl", "show", f"--property={','.join(wanted)}", "--", name]
    try:
        said = run(host.run_all, argv).out
    except CommandFailed:
        return False
    return dict(line.split("=", 1) for line in said.splitlines() if "=" in line) == wanted
