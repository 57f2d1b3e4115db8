"""Units of systemd, looked at with one question where Salt's ``service`` asks three to seven."""

from typing import Any

from hadb_core.errors import CommandFailed
from hadb_core.process import run

__virtualname__ = "hadb_unit"

_WELL = {"LoadState": "loaded", "UnitFileState": "enabled", "NeedDaemonReload": "no"}


def __virtual__() -> str:
    return __virtualname__


def well(name: str, running: bool = False) -> bool:
    """Internal. Return whether a unit starts at boot, as its files say today.

    name
        The unit; without a suffix a service.
    running
        It also has to run. False is no verdict: systemd may not have answered.

    CLI Example:

    .. code-block:: bash

        salt 'db*' hadb_unit.well corosync running=True
    """
    wanted: dict[str, Any] = {**_WELL, "ActiveState": "active"} if running else _WELL
    argv = ["systemctl", "show", f"--property={','.join(wanted)}", "--", name]
    try:
        said = run(__salt__["cmd.run_all"], argv).out
    except CommandFailed:
        return False
    return dict(line.split("=", 1) for line in said.splitlines() if "=" in line) == wanted
