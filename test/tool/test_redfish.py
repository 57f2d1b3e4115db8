"""fence_redfish as hadb configures it, and hadb's own questions, at an emulated BMC with two machines."""

from __future__ import annotations

import json
import os
import socket
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import chroots
import pytest
from bmc_simulator import Simulator
from cib_chroot import run_all
from fence_agent import Agent, result
from redfish_bmc import OTHER, UUID, emulator, running

from documents import document
from hadb_core.effects import redfish
from hadb_core.fencing.ipmi_refusal import PASSWORD, SILENT, SYSTEM
from hadb_core.pacemaker import cib_fencing
from hadblab import redfish_bmc
from support import load

pytestmark = [pytest.mark.timed, pytest.mark.skipif(os.geteuid() != 0, reason="needs root")]

ADDRESS, USER, SECRET = "127.0.6.44", "hadb", "tool-test-redfish"


@pytest.fixture
def bmc(tmp_path: Path) -> Iterator[dict[str, str]]:
    """What logs in to the machine that is meant."""
    with emulator(ADDRESS, tmp_path, USER, SECRET) as system:
        yield {"node": "db1", "address": ADDRESS, "username": USER, "password": SECRET, "system": system}


def site(bmc: dict[str, str]) -> dict[str, Any]:
    """Return the settings of a site whose BMCs speak Redfish."""
    found = document()
    found["fencing"] = {**found["fencing"], "agent": "fence_redfish"}
    found["nodes"]["db1"]["bmc"] = {key: bmc[key] for key in ("address", "username", "system")}
    return found


def fence(settings: dict[str, Any], action: str, scratch: Path) -> dict[str, Any]:
    """Run the agent as Pacemaker does, with the parameters of the device in the CIB."""
    device = cib_fencing.devices(settings, "db1")[0]
    options = {pair.get("name"): pair.get("value") for pair in device.iterfind("instance_attributes/nvpair")}
    (scratch / ADDRESS).write_text(f"{SECRET}\n")
    options["password_script"] = str(options["password_script"]).replace("/etc/hadb/bmc", str(scratch))
    given = "".join(f"{key}={value}\n" for key, value in options.items() if not str(key).startswith("pcmk_"))
    return run_all(chroots.chroot("bookworm"))(
        ["fence_redfish"], stdin=f"action={action}\n{given}", timeout=120
    )


def test_the_agent_switches_the_machine_that_the_pillar_names_and_no_other(
    bmc: dict[str, str], tmp_path: Path
) -> None:
    settings, other = site(bmc), {**bmc, "system": f"/redfish/v1/Systems/{OTHER}"}
    assert fence(settings, "monitor", tmp_path)["retcode"] == 0
    done = fence(settings, "off", tmp_path)
    assert (done["retcode"], redfish.power(bmc), redfish.power(other)) == (0, "off", "on"), done["stderr"]
    assert "nknown option" not in done["stderr"] and SECRET not in done["stderr"] + done["stdout"]
    assert fence(settings, "status", tmp_path)["retcode"] == 2  # fence agents: 2 is off


def test_a_login_that_fails_names_what_is_wrong(bmc: dict[str, str]) -> None:
    def module(**wrong: str) -> Any:
        login = {**bmc, **wrong}
        settings = site(login)
        return load(
            "_modules/ipmitool.py", salt={"hadb.document": lambda: settings},
            pillar={"hadb": {"nodes": {"db1": {"bmc": {"password": login["password"]}}}}},
        )  # fmt: skip

    assert module().login(ADDRESS) == {"power": "on", "cause": "", "reason": "", "remedy": ""}
    assert module().identity(ADDRESS)["guid"] == UUID.replace("-", "")
    assert module().cipher_zero_refused(ADDRESS) is True
    assert module(password="not-the-password").login(ADDRESS)["cause"] == PASSWORD
    lost = module(system="/redfish/v1/Systems/7").login(ADDRESS)
    assert lost["cause"] == SYSTEM and "the BMC has no machine at /redfish/v1/Systems/7" in lost["reason"]
    assert module(address="127.0.6.45").login("127.0.6.45")["cause"] == SILENT


def test_the_labs_bmc_turns_the_power_switch_that_it_was_given(tmp_path: Path) -> None:
    switch, state = tmp_path / "switch", tmp_path / "power"
    switch.write_text(f'#!/bin/sh\n[ "$1" = get ] && exec cat {state}\necho "$2:$3" >{state}\n')
    switch.chmod(0o755)
    state.write_text("power:1\n")
    login = {"address": ADDRESS, "username": USER, "password": SECRET}
    (tmp_path / "lan.conf").write_text(json.dumps({**login, "machines": [UUID], "switch": [str(switch)]}))
    with running([redfish_bmc.__file__, str(tmp_path / "lan.conf")], ADDRESS, tmp_path):
        account = {**login, "node": "db1", "system": f"/redfish/v1/Systems/{UUID}"}
        assert redfish.power(account) == "on"
        assert fence(site(account), "off", tmp_path)["retcode"] == 0
        assert redfish.power(account) == "off" and state.read_text() == "power:0\n"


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
    assert "knows another account or password (HTTP 401)" in agent.run("off", **where).stderr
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
