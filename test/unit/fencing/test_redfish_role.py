"""Whether a Redfish account may switch the power.

The documents have the form of DSP0268; the lab's emulator has no accounts.
"""

import pytest

from hadb_core.effects import redfish
from hadb_core.fencing.ipmi_refusal import PASSWORD

ACCOUNTS, ROLE = "/redfish/v1/AccountService/Accounts", "/redfish/v1/AccountService/Roles/1"
ACCOUNT = {"node": "db1", "address": "192.0.2.1", "username": "hadb", "cipher": "3", "privlvl": "OPERATOR"}


@pytest.mark.parametrize(
    ("name", "role", "lesser"),
    [
        ("Operator", {"AssignedPrivileges": ["Login", "ConfigureSelf", "ConfigureComponents"]}, ""),
        ("Monitor", {"AssignedPrivileges": ["Login"]}, "Monitor"),
        ("Power", {"AssignedPrivileges": ["Login"], "OemPrivileges": ["ServerPower"]}, ""),
        ("ReadOnly", None, "ReadOnly"),
        ("Custom", None, ""),
    ],
)
def test_only_a_role_that_is_known_to_lack_the_right_is_named(monkeypatch, name, role, lesser):
    pages = {
        ACCOUNTS: {"Members": [{"@odata.id": f"{ACCOUNTS}/{number}"} for number in (1, 2)]},
        f"{ACCOUNTS}/2": {"UserName": "hadb", "RoleId": name, "Links": {"Role": {"@odata.id": ROLE}}},
        ROLE: role,
    }

    def get(account, path):
        if not pages.get(path):
            raise redfish._failed(path, account, "HTTP Error 403: Forbidden", PASSWORD)
        return pages[path]

    monkeypatch.setattr(redfish, "_get", get)
    assert redfish.lesser_role(ACCOUNT) == lesser
