"""Whether a BMC says beforehand, over Redfish, that it would not cut the power. What is unclear passes."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from typing import Any, NamedTuple

Read = Callable[[str], Mapping[str, Any]]
"""Returns the resource at a path, or an empty one where the BMC does not show it."""

# Vendors' own privileges that are known not to include the power. Any other one might.
_UNRELATED_PRIVILEGES = (
    # Dell
    *("AccessVirtualConsole", "AccessVirtualMedia", "ClearLogs", "ExecuteDebugCommands", "TestAlerts"),
    # Lenovo, which has released both spellings
    *("RemoteConsoleAndVirtualMediaAccess", "RemoteConsoleAndVirtualMediaAcccess"),
    *("ReadOnly", "RemoteConsoleAccess", "UserAccountManagement", "AbilityClearEventLogs"),
)


class Objection(NamedTuple):
    """Why a BMC would not cut the power, and what to do about it."""

    reason: str
    remedy: str


def objection(read: Read, account: Mapping[str, str]) -> Objection | None:
    """Return what the BMC says against ``ForceOff`` by this account (``node``, ``username``, ``system``)."""
    return _of_machine(read, account) or _of_account(read, account["username"])


def _of_machine(read: Read, account: Mapping[str, str]) -> Objection | None:
    system = read(account["system"])
    actions = system.get("Actions")
    # A BMC may list only what applies at the moment, and ForceOff does not apply to a machine that is off.
    if system.get("PowerState") != "On" or not isinstance(actions, dict):
        return None
    remedy = (
        f"correct `hadb:nodes:{account['node']}:bmc:system`, update the BMC's firmware, or fence over IPMI"
    )
    reset = next((action for name, action in actions.items() if name.endswith("ComputerSystem.Reset")), None)
    if reset is None:
        return Objection(f"the BMC offers no action ComputerSystem.Reset at {account['system']}", remedy)
    types = _reset_types(read, reset)
    if types and "ForceOff" not in types:
        offered = ", ".join(map(str, types))
        return Objection(f"the BMC offers no ForceOff at {account['system']}, only {offered}", remedy)
    return None


def _reset_types(read: Read, reset: object) -> list[Any]:
    if listed := _list(reset, "ResetType@Redfish.AllowableValues"):
        return listed
    for parameter in _list(read(str(_at(reset, "@Redfish.ActionInfo"))), "Parameters"):
        if _at(parameter, "Name") == "ResetType":
            return _list(parameter, "AllowableValues")
    return []


def _of_account(read: Read, username: str) -> Objection | None:
    # Every account may read its own entry (DSP0266, "Privilege model").
    members = _list(read("/redfish/v1/AccountService/Accounts"), "Members")
    entries = (read(str(_at(member, "@odata.id"))) for member in members)
    entry = next((one for one in entries if one.get("UserName") == username), {})
    # An iLO derives the role from the privileges, and calls almost any mix of them Operator. iLO 4 says Hp.
    for vendor in ("Hpe", "Hp"):
        has_privilege = _at(entry, "Oem", vendor, "Privileges", "VirtualPowerAndResetPriv")
        if has_privilege is True:
            return None
        if has_privilege is False:
            return Objection(
                f"the account '{username}' lacks VirtualPowerAndResetPriv, so it may not switch the power",
                "give it the privilege Virtual Power and Reset in the iLO",
            )
    name = entry.get("RoleId")
    if name == "ReadOnly" or _lacks_power(read(str(_at(entry, "Links", "Role", "@odata.id")))):
        return Objection(
            f"the account '{username}' has the role {name}, which may not switch the power",
            "give it the role Operator in the BMC",
        )
    return None


def _lacks_power(role: Mapping[str, Any]) -> bool:
    assigned = role.get("AssignedPrivileges")
    if not isinstance(assigned, list) or "ConfigureComponents" in assigned:
        return False
    of_vendor = _list(role, "OemPrivileges") + _list(role, "OEMPrivileges")
    return all(privilege in _UNRELATED_PRIVILEGES for privilege in of_vendor)


def _at(resource: object, *keys: str) -> object:
    """Return a nested value, or None: BMCs write null for any part."""
    for key in keys:
        resource = resource.get(key) if isinstance(resource, dict) else None
    return resource


def _list(resource: object, key: str) -> list[Any]:
    found = _at(resource, key)
    return found if isinstance(found, list) else []
