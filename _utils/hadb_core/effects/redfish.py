"""Ask a BMC over Redfish, through the fence agent's own client (``hadb/files/redfish``).

An ``account`` is as for a login over IPMI, with ``system``, the machine's path in the BMC.
"""

from __future__ import annotations

import json
import shutil
import time
from collections.abc import Mapping
from typing import Any

from hadb_core.errors import CommandFailed, NotStarted
from hadb_core.fencing import redfish_rights
from hadb_core.fencing.ipmi_refusal import ERROR, FORBIDDEN, PASSWORD, SILENT, SYSTEM, LoginFailed
from hadb_core.process import directly, run

CLIENT = "/usr/lib/hadb/redfish"
# By the client's exit code.
_CAUSES = {3: SILENT, 4: PASSWORD, 5: FORBIDDEN, 6: SYSTEM, 7: SILENT}
# A slow BMC with sixteen accounts would take minutes to show them all.
_SEARCH_SECONDS = 60


def is_installed() -> bool:
    """Return whether this node has the client and curl."""
    return bool(shutil.which(CLIENT) and shutil.which("curl"))


def power(account: Mapping[str, str]) -> str:
    """Return ``on`` or ``off``, or raise :class:`~hadb_core.fencing.ipmi_refusal.LoginFailed`."""
    try:
        return _ask(account, "power", account["system"])
    except LoginFailed as error:
        # The agent gives a slow or busy BMC a second try too. A wrong password twice could lock the account.
        if error.cause not in (SILENT, ERROR):
            raise
    return _ask(account, "power", account["system"], "--patient")


def guid(account: Mapping[str, str]) -> str:
    """Return the machine's UUID as 32 hexadecimal digits, all zeros where the BMC knows none."""
    told = str(_get(account, account["system"]).get("UUID") or "").replace("-", "").lower()
    return told if len(told) == 32 else "0" * 32


def objection(account: Mapping[str, str]) -> redfish_rights.Objection | None:
    """Return why the BMC would refuse to cut the power; None where it would not, or does not say so."""
    deadline = time.monotonic() + _SEARCH_SECONDS

    def read(path: str) -> dict[str, Any]:
        nonlocal deadline
        if not path.startswith("/") or time.monotonic() >= deadline:
            return {}
        try:
            return _get(account, path)
        except LoginFailed as error:
            # A BMC may count each 401 as a failed login, and then lock the fence agent out.
            if error.cause == PASSWORD:
                deadline = 0
            return {}

    return redfish_rights.objection(read, account)


def _get(account: Mapping[str, str], path: str) -> dict[str, Any]:
    """Return a resource; an empty one where the answer is not a JSON object."""
    try:
        found = json.loads(_ask(account, "get", path))
    except json.JSONDecodeError:
        return {}
    return found if isinstance(found, dict) else {}


def _ask(account: Mapping[str, str], verb: str, path: str, *options: str) -> str:
    argv = [CLIENT, *options, account["address"], account["username"], verb, path]
    if not is_installed():
        raise NotStarted(argv, "it or curl is not installed; apply hadb.package.bmc on this node")
    try:
        # Not Salt's cmd.run_all, which turns a backslash and an n in a password into a new line.
        return run(directly, argv, stdin=f"{account['password']}\n").out
    except CommandFailed as error:
        said = (error.out or error.err).strip()
        raise LoginFailed(error, account, _CAUSES.get(error.code, ERROR), said) from None
