"""What a BMC says beforehand about cutting the power. The resources have the form of each vendor's."""

from typing import Any

import pytest

from hadb_core.fencing.redfish_rights import objection

ACCOUNTS, ROLE = "/redfish/v1/AccountService/Accounts", "/redfish/v1/AccountService/Roles/1"
SYSTEM, INFO = "/redfish/v1/Systems/1", "/redfish/v1/Systems/1/ResetActionInfo"
RESET, ALLOWED = "#ComputerSystem.Reset", "ResetType@Redfish.AllowableValues"


def reason(resources: dict[str, Any]) -> str:
    found = objection(
        lambda path: resources.get(path, {}), {"node": "db1", "username": "hadb", "system": SYSTEM}
    )
    return found.reason if found else ""


def ilo(vendor: str, has_privilege: bool) -> dict[str, Any]:
    return {"Oem": {vendor: {"Privileges": {"LoginPriv": True, "VirtualPowerAndResetPriv": has_privilege}}}}


def role(*of_vendor: str) -> dict[str, Any]:
    return {"AssignedPrivileges": ["Login"], "OemPrivileges": list(of_vendor)}


@pytest.mark.parametrize(
    ("entry", "its_role", "named"),
    [
        ({"RoleId": "Operator"}, {"AssignedPrivileges": ["Login", "ConfigureComponents"]}, ""),
        ({"RoleId": "ReadOnly"}, {}, "the role ReadOnly"),
        ({"RoleId": "Custom"}, {}, ""),
        ({"RoleId": "Monitor"}, role(), "the role Monitor"),
        ({"RoleId": "Dell"}, role("AccessVirtualConsole", "ClearLogs"), "the role Dell"),
        ({"RoleId": "Lenovo"}, role("RemoteConsoleAccess"), "the role Lenovo"),
        ({"RoleId": "Lenovo"}, role("RemoteConsoleAccess", "RemoteServerPowerRestartAccess"), ""),
        ({"RoleId": "Lenovo"}, role("Supervisor"), ""),
        ({"RoleId": "Other"}, {"AssignedPrivileges": ["Login"], "OEMPrivileges": ["OemPowerControl"]}, ""),
        ({"RoleId": "Operator", **ilo("Hpe", False)}, {}, "lacks VirtualPowerAndResetPriv"),
        (ilo("Hp", False), {}, "lacks VirtualPowerAndResetPriv"),
        ({"RoleId": "ReadOnly", **ilo("Hpe", True)}, role(), ""),
        ({"RoleId": None, "Oem": None, "Links": None}, role(), ""),
    ],
)
def test_only_an_account_that_is_known_to_lack_the_right_is_refused(entry, its_role, named):
    found = reason(
        {
            ACCOUNTS: {"Members": [{"@odata.id": f"{ACCOUNTS}/{number}"} for number in (1, 2, 3)]},
            f"{ACCOUNTS}/2": {"UserName": "viewer", "RoleId": "ReadOnly"},
            f"{ACCOUNTS}/3": {"UserName": "hadb", "Links": {"Role": {"@odata.id": ROLE}}, **entry},
            ROLE: its_role,
        }
    )
    assert named in found if named else not found


@pytest.mark.parametrize(
    ("power", "actions", "named"),
    [
        ("On", {RESET: {ALLOWED: ["On", "ForceOff"]}}, ""),
        ("On", {RESET: {ALLOWED: ["On", "GracefulShutdown"]}}, "only On, GracefulShutdown"),
        ("Off", {RESET: {ALLOWED: ["On"]}}, ""),
        ("On", {RESET: {ALLOWED: []}}, ""),
        ("On", {RESET: {"@Redfish.ActionInfo": INFO}}, "only Nmi"),
        ("On", {RESET: {"@Redfish.ActionInfo": "/redfish/v1/hidden"}}, ""),
        ("On", {"Oem": {}}, "no action ComputerSystem.Reset"),
        ("On", None, ""),
    ],
)
def test_only_a_machine_that_is_known_to_lack_force_off_is_refused(power, actions, named):
    found = reason(
        {
            SYSTEM: {"PowerState": power, "Actions": actions},
            INFO: {"Parameters": [{"Name": "ResetType", "AllowableValues": ["Nmi"]}]},
        }
    )
    assert named in found if named else not found
