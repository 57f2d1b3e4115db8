"""fence_hadb over Redfish, and hadb's own questions, at an emulated BMC with two machines."""

from __future__ import annotations

import json
import os
import shutil
import socket
import ssl
import tempfile
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Any

import pytest
from bmc_simulator import Simulator
from fence_agent import Agent, result
from redfish_bmc import MACHINE, OTHER, UUID, Scripted, emulator, running, scripted

from documents import document
from hadb_core.effects import known_bmcs, redfish
from hadb_core.errors import NotStarted
from hadb_core.fencing.ipmi_refusal import ERROR, FORBIDDEN, NO_CONNECTION, PASSWORD, PRIVILEGE, SYSTEM
from hadb_core.host import Host
from hadb_core.pacemaker import cib_fencing
from hadblab import redfish_bmc
from support import ROOT, load

pytestmark = [pytest.mark.timed, pytest.mark.skipif(os.geteuid() != 0, reason="needs root")]

ADDRESS, USER, SECRET = "127.0.6.44", "hadb", "tool-test-redfish"


@pytest.fixture(autouse=True)
def _client(tmp_path_factory: pytest.TempPathFactory, monkeypatch: pytest.MonkeyPatch) -> None:
    installed = Path(shutil.copy(ROOT / "hadb/files/redfish", tmp_path_factory.mktemp("client")))
    installed.chmod(0o755)
    monkeypatch.setattr(redfish, "CLIENT", str(installed))
    monkeypatch.setattr(known_bmcs, "DIRECTORY", installed.with_name("known"))


@pytest.fixture
def bmc(tmp_path: Path) -> Iterator[dict[str, str]]:
    """What logs in to the machine that is meant."""
    with emulator(ADDRESS, tmp_path, USER, SECRET) as system:
        login = {"address": ADDRESS, "username": USER, "password": SECRET}
        yield {**login, "node": "db1", "system": system, "trust": redfish.key("db1", ADDRESS, "")}


def site(bmc: dict[str, str]) -> dict[str, Any]:
    """Return the settings of a site whose BMCs speak Redfish."""
    found = document()
    found["fencing"] = {**found["fencing"], "protocol": "redfish"}
    found["nodes"]["db1"]["bmc"] = {key: bmc[key] for key in ("address", "username", "system")}
    return found


def ipmitool(login: dict[str, str]) -> Any:
    """Return the execution module of a site with this BMC."""
    pillar = {"hadb": {"nodes": {"db1": {"bmc": {"password": login["password"]}}}}}
    return load("_modules/ipmitool.py", host=Host(document=lambda: site(login), pillar=pillar))


def fence(settings: dict[str, Any], action: str, scratch: Path) -> tuple[int, str]:
    """Run the agent as Pacemaker does, with the parameters of the device in the CIB."""
    device = cib_fencing.devices(settings, "db1")[0]
    options = {
        pair.attrib["name"]: pair.attrib["value"] for pair in device.iterfind("instance_attributes/nvpair")
    }
    del options["ipmitool_path"]
    agent = Agent(Simulator(ADDRESS, Path(tempfile.mkdtemp(dir=scratch))))
    agent.program("sleep", "#!/bin/sh\nexec /bin/sleep 0.3\n")
    (agent.home / "passwords" / ADDRESS).write_text(f"{SECRET}\n")
    return result(agent.run(action, **options))


def test_the_agent_switches_the_machine_that_the_pillar_names_and_no_other(
    bmc: dict[str, str], tmp_path: Path
) -> None:
    settings, other = site(bmc), {**bmc, "system": f"/redfish/v1/Systems/{OTHER}"}
    assert fence(settings, "monitor", tmp_path) == (0, "")
    done = fence(settings, "off", tmp_path)
    assert (done, redfish.power(bmc), redfish.power(other)) == ((0, ""), "off", "on")
    assert fence(settings, "status", tmp_path) == (2, "")  # fence agents: 2 is off


def test_a_login_that_fails_names_what_is_wrong(bmc: dict[str, str]) -> None:
    def module(**wrong: str) -> Any:
        return ipmitool({**bmc, **wrong})

    assert module().login(ADDRESS) == {"power": "on", "cause": "", "reason": "", "remedy": ""}
    assert module().identity(ADDRESS)["guid"] == UUID.replace("-", "")
    assert module().cipher_zero_refused(ADDRESS) is True
    assert module(password="not-the-password").login(ADDRESS)["cause"] == PASSWORD
    lost = module(system="/redfish/v1/Systems/7").login(ADDRESS)
    assert lost["cause"] == SYSTEM and "the BMC has no machine at /redfish/v1/Systems/7" in lost["reason"]
    assert module(address="127.0.6.45").login("127.0.6.45")["cause"] == NO_CONNECTION


def test_the_labs_bmc_turns_the_power_switch_that_it_was_given(tmp_path: Path) -> None:
    switch, state = tmp_path / "switch", tmp_path / "power"
    switch.write_text(f'#!/bin/sh\n[ "$1" = get ] && exec cat {state}\necho "$2:$3" >{state}\n')
    switch.chmod(0o755)
    state.write_text("power:1\n")
    login = {"address": ADDRESS, "username": USER, "password": SECRET}
    (tmp_path / "lan.conf").write_text(json.dumps({**login, "machines": [UUID], "switch": [str(switch)]}))
    with running([redfish_bmc.__file__, str(tmp_path / "lan.conf")], ADDRESS, tmp_path):
        account = {**login, "node": "db1", "system": f"/redfish/v1/Systems/{UUID}", "trust": ""}
        assert redfish.power(account) == "on"
        assert fence(site(account), "off", tmp_path) == (0, "")
        assert redfish.power(account) == "off" and state.read_text() == "power:0\n"
        account["trust"] = redfish.key("db1", ADDRESS, "")
    with running([redfish_bmc.__file__, str(tmp_path / "lan.conf")], ADDRESS, tmp_path):
        assert redfish.power(account) == "off", "it has the same key after a restart"


def test_fence_hadb_switches_over_redfish_and_ends_at_off(bmc: dict[str, str], tmp_path: Path) -> None:
    (tmp_path / "agent").mkdir()
    agent, other = (
        Agent(Simulator(ADDRESS, tmp_path / "agent")),
        {**bmc, "system": f"/redfish/v1/Systems/{OTHER}"},
    )
    agent.program(
        "sleep",
        '#!/bin/sh\n[ "$1" != 0 ] || while [ -d "${0%/*}" -a ! -e "$0.go" ]; do /bin/sleep 0.1; done\n/bin/sleep 0.3\n',
    )
    password = agent.home / "passwords" / ADDRESS
    where = {"ip": ADDRESS, "system": bmc["system"], "power_timeout": "60"}
    password.write_text("another\n")
    assert "knows another account or password (HTTP 401" in agent.run("off", **where).stderr
    password.write_text(f"{SECRET}\n")
    assert result(agent.run("status", **where)) == (0, "")
    assert (result(agent.run("reboot", **where)), redfish.power(bmc), redfish.power(other)) == (
        (0, ""),
        "off",
        "on",
    )
    agent.let_it_return()
    agent.await_log("db2 was switched off and is on again")
    assert redfish.power(bmc) == "on"


def test_a_redfish_bmc_that_listens_and_says_nothing_is_given_up(tmp_path: Path) -> None:
    agent = Agent(Simulator(ADDRESS, tmp_path))
    (agent.home / "passwords" / "127.0.6.46").write_text(f"{SECRET}\n")
    with socket.create_server(("127.0.6.46", redfish_bmc.PORT)):
        done = agent.run("off", ip="127.0.6.46", system="/redfish/v1/Systems/1")
    assert (done.returncode, "does not report the power state of db2: curl: (28)" in done.stderr) == (1, True)


ACCOUNTS = "/redfish/v1/AccountService/Accounts"
# Salt's cmd.run_all would break the line at the backslash.
ODD_SECRET = r' a\n"b:$c '


class Clients:
    """The check and the agent, at one scripted BMC."""

    def __init__(self, bmc: Scripted, scratch: Path) -> None:
        self.bmc = bmc
        login = {"address": ADDRESS, "username": USER, "password": ODD_SECRET, "system": MACHINE}
        self.check = ipmitool(login)
        self._agent = Agent(Simulator(ADDRESS, scratch))
        (scratch / "passwords" / ADDRESS).write_text(f"{ODD_SECRET}\n")

    def agent(self, action: str) -> tuple[int, str]:
        return result(self._agent.run(action, ip=ADDRESS, system=MACHINE, power_timeout="0"))

    def assert_both_work(self) -> None:
        assert self.check.login(ADDRESS) == {"power": "on", "cause": "", "reason": "", "remedy": ""}
        assert self.agent("off") == (0, "")
        assert (self.bmc.machine["PowerState"], self.check.power_status(ADDRESS)) == ("Off", "off")


@pytest.fixture
def clients(tmp_path: Path) -> Iterator[Clients]:
    with scripted(ADDRESS, tmp_path, USER, ODD_SECRET) as bmc:
        yield Clients(bmc, tmp_path)


def error(**extended: str) -> dict[str, Any]:
    return {"error": {"message": "See ExtendedInfo.", "@Message.ExtendedInfo": [extended]}}


def test_both_get_in_with_an_old_cipher_suite(clients: Clients) -> None:
    clients.bmc.tls.maximum_version = ssl.TLSVersion.TLSv1_2
    clients.bmc.tls.set_ciphers("AES256-SHA")
    clients.assert_both_work()


def test_both_read_an_answer_that_is_not_utf_8(clients: Clients) -> None:
    clients.bmc.machine["SerialNumber"] = "\xff" * 8
    clients.assert_both_work()
    assert clients.check.identity(ADDRESS)["guid"] == UUID.replace("-", "")


def test_both_wait_for_a_slow_bmc(clients: Clients) -> None:
    clients.bmc.seconds_per_answer = 11
    with ThreadPoolExecutor() as pool:
        status = pool.submit(clients.agent, "status")
        assert (clients.check.power_status(ADDRESS), status.result()) == ("on", (0, ""))


def test_both_follow_the_redirect_of_an_ilo(clients: Clients) -> None:
    clients.bmc.errors[f"GET {MACHINE}"] = (308, f"{MACHINE}/")
    clients.bmc.resources[f"{MACHINE}/"] = clients.bmc.machine
    clients.assert_both_work()


def test_the_agent_finds_a_reset_action_at_another_path(clients: Clients) -> None:
    clients.bmc.reset["target"] = f"{MACHINE}/Actions/Reset"
    clients.assert_both_work()


@pytest.mark.parametrize("state", ["PoweringOn", "PoweringOff"])
def test_a_machine_is_off_only_when_its_bmc_says_so(clients: Clients, state: str) -> None:
    clients.bmc.machine["PowerState"] = state
    assert (clients.check.power_status(ADDRESS), clients.agent("status")) == ("on", (0, ""))


@pytest.mark.parametrize(
    ("status", "body", "cause", "shown"),
    [
        (
            403,
            error(MessageId="Base.1.8.PasswordChangeRequired", Message='Change the "password" first.'),
            FORBIDDEN,
            r"HTTP 403: Base.1.8.PasswordChangeRequired Change the \"password\" first.",
        ),
        (401, error(MessageID="Base.0.10.NoValidSession"), PASSWORD, "HTTP 401: Base.0.10.NoValidSession"),
        (503, {"error": {"message": "Starting."}}, ERROR, "HTTP 503: Starting."),
        (200, {"PowerState": None}, ERROR, f"no PowerState at {MACHINE}"),
    ],
)
def test_both_show_the_bmcs_own_message(
    clients: Clients, status: int, body: Any, cause: str, shown: str
) -> None:
    clients.bmc.errors[f"GET {MACHINE}"] = (status, body)
    login = clients.check.login(ADDRESS)
    assert (login["power"], login["cause"]) == (None, cause) and shown in login["reason"]
    assert len(clients.bmc.requests) == (2 if cause == ERROR else 1)
    code, said = clients.agent("status")
    assert code == 1 and shown in said


@pytest.mark.parametrize("has_privilege", [True, False])
def test_an_ilo_operator_without_the_power_privilege_is_found(clients: Clients, has_privilege: bool) -> None:
    privileges = {"LoginPriv": True, "VirtualPowerAndResetPriv": has_privilege}
    clients.bmc.resources |= {
        ACCOUNTS: {"Members": [{"@odata.id": f"{ACCOUNTS}/{number}"} for number in (1, 2)]},
        f"{ACCOUNTS}/2": {"UserName": USER, "RoleId": "Operator", "Oem": {"Hpe": {"Privileges": privileges}}},
    }
    clients.bmc.errors[f"GET {ACCOUNTS}/1"] = (403, {})
    if has_privilege:
        clients.assert_both_work()
        return
    login = clients.check.login(ADDRESS)
    assert (login["power"], login["cause"]) == (None, PRIVILEGE)
    assert "VirtualPowerAndResetPriv" in login["reason"]
    # The device stays started, in case the BMC obeys after all.
    assert clients.agent("monitor") == (0, "")
    refusal = error(MessageId="Base.1.4.InsufficientPrivilege")
    clients.bmc.errors[f"POST {clients.bmc.reset['target']}"] = (403, refusal)
    code, said = clients.agent("off")
    assert code == 1 and "HTTP 403: Base.1.4.InsufficientPrivilege" in said


def test_the_search_for_the_account_causes_one_failed_login_at_most(clients: Clients) -> None:
    members = [f"{ACCOUNTS}/{number}" for number in range(5)]
    clients.bmc.resources[ACCOUNTS] = {"Members": [{"@odata.id": path} for path in members]}
    clients.bmc.errors |= {f"GET {path}": (401, {}) for path in members}
    assert clients.check.login(ADDRESS)["power"] == "on"
    assert sum(request in clients.bmc.errors for request in clients.bmc.requests) == 1


def test_a_missing_client_is_not_blamed_on_the_bmc(clients: Clients) -> None:
    Path(redfish.CLIENT).unlink()
    with pytest.raises(NotStarted, match=r"apply hadb\.package\.bmc"):
        clients.check.login(ADDRESS)
