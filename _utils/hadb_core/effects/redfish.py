"""What a BMC says over Redfish about its machine: power, identity and the account's role. The fence agent switches; this only asks, before and beside it."""

from __future__ import annotations

import base64
import json
import ssl
import urllib.error
import urllib.request
from collections.abc import Mapping
from http import HTTPStatus
from typing import Any

from hadb_core.errors import CommandFailed, Unreadable
from hadb_core.fencing.ipmi_refusal import PASSWORD, SILENT, SYSTEM, LoginFailed

_SECONDS = 10
_CAUSES = {401: PASSWORD, 403: PASSWORD, 404: SYSTEM}


class _Moved(urllib.request.HTTPRedirectHandler):
    """Follows a 308 as well, which is how an iLO answers a path without its last slash; Python does so since 3.11."""

    def http_error_308(self, req: urllib.request.Request, fp: Any, code: int, msg: str, headers: Any) -> Any:
        return self.http_error_302(req, fp, HTTPStatus.TEMPORARY_REDIRECT, msg, headers)


def power(account: Mapping[str, str]) -> str:
    """Return ``on`` or ``off``. Raises :class:`~hadb_core.fencing.ipmi_refusal.LoginFailed` as ipmitool's answers do.

    account
        As for a login over IPMI, and ``system``, the machine's path in the BMC.
    """
    state = str(_get(account, account["system"]).get("PowerState"))
    if state not in ("On", "Off", "PoweringOn", "PoweringOff"):
        raise Unreadable(f"Redfish of {account['address']}", "it does not report PowerState", state)
    return "off" if state == "Off" else "on"


def guid(account: Mapping[str, str]) -> str:
    """Return the machine's UUID as 32 hexadecimal digits, all zeros where the BMC knows none."""
    told = str(_get(account, account["system"]).get("UUID") or "").replace("-", "").lower()
    return told if len(told) == 32 else "0" * 32


def lesser_role(account: Mapping[str, str]) -> str:
    """Return the account's role where that may not switch the power; ``""`` where it may, or the BMC does not tell.

    An account that may only read can read its own entry (DSP0266, "Privilege model").
    """
    for member in _optional(account, "/redfish/v1/AccountService/Accounts").get("Members", ()):
        entry = _optional(account, member.get("@odata.id", ""))
        if entry.get("UserName") == account["username"]:
            role = _optional(account, entry.get("Links", {}).get("Role", {}).get("@odata.id", ""))
            name, privileges = str(entry.get("RoleId")), role.get("AssignedPrivileges")
            # A vendor's own privilege may allow it too.
            lacks = (
                privileges is not None
                and "ConfigureComponents" not in privileges
                and not role.get("OemPrivileges")
            )
            return name if lacks or name == "ReadOnly" else ""
    return ""


def _optional(account: Mapping[str, str], path: str) -> dict[str, Any]:
    try:
        return _get(account, path) if path.startswith("/redfish/") else {}
    except LoginFailed:
        return {}


def _get(account: Mapping[str, str], path: str) -> dict[str, Any]:
    host = f"[{account['address']}]" if ":" in account["address"] else account["address"]
    url = f"https://{host}{path}"
    login = base64.b64encode(f"{account['username']}:{account['password']}".encode()).decode("ascii")
    request = urllib.request.Request(
        url, headers={"Accept": "application/json", "Authorization": f"Basic {login}"}
    )
    # BMCs sign their certificates themselves. Nothing may lead around the network that fencing takes, as a proxy would.
    trusting = ssl.create_default_context()
    trusting.check_hostname, trusting.verify_mode = False, ssl.CERT_NONE
    client = urllib.request.build_opener(
        urllib.request.ProxyHandler({}), urllib.request.HTTPSHandler(context=trusting), _Moved
    )
    try:
        with client.open(request, timeout=_SECONDS) as answer:
            found = json.load(answer)
    except urllib.error.HTTPError as error:
        raise _failed(url, account, str(error), _CAUSES.get(error.code, SILENT)) from None
    except (OSError, ValueError) as error:
        raise _failed(url, account, str(error), SILENT) from None
    return found if isinstance(found, dict) else {}


def _failed(url: str, account: Mapping[str, str], said: str, cause: str) -> LoginFailed:
    return LoginFailed(CommandFailed(["GET", url], 1, err=said), account, cause)
