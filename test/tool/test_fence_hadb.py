"""hadb's fence agent switches a real IPMI simulator, and applies the fencing delay only if the peer is alive."""

from __future__ import annotations

import os
import shutil
import subprocess
import time
import xml.etree.ElementTree as ET
from collections.abc import Iterator
from pathlib import Path

import chroots
import cib_chroot
import pytest
from bmc_simulator import PASSWORD, USER, Guard, simulator
from fence_agent import ADDRESS, Agent, result
from scenario.wait import until

from hadb_core import files
from support import ROOT

pytestmark = [
    pytest.mark.timed,
    pytest.mark.skipif(
        not shutil.which("ipmi_sim") or not shutil.which("ipmitool"), reason="needs openipmi and ipmitool"
    ),
    pytest.mark.skipif(os.geteuid() != 0, reason="needs root"),
]


@pytest.fixture
def agent(tmp_path: Path) -> Iterator[Agent]:
    with simulator(ADDRESS, tmp_path) as bmc:
        running = Agent(bmc)
        yield running
        running.let_it_return()


def test_it_switches_and_tells_the_power(agent: Agent) -> None:
    assert result(agent.run("status")) == (0, "")
    assert (result(agent.run("off")), agent.bmc.power) == ((0, ""), "off")
    assert result(agent.run("status")) == (2, "")  # fence agents: 2 is off
    assert result(agent.run("monitor")) == (0, "")
    assert (result(agent.run("on")), agent.bmc.power) == ((0, ""), "on")


def test_what_is_so_already_is_not_commanded_and_proves_nothing(agent: Agent) -> None:
    assert agent.run("on").returncode == 0
    (agent.home / "power").write_text("0\n")
    assert agent.run("off").returncode == 0
    assert agent.noted("switch.log") == []
    assert not (agent.home / "memory").exists()


def test_it_remembers_when_fencing_has_worked(agent: Agent) -> None:
    assert agent.run("off").returncode == 0
    end = time.monotonic() + 60
    while not (agent.home / f"memory/fenced-{ADDRESS}").exists():
        assert time.monotonic() < end, "nothing is remembered"
        time.sleep(0.05)


def test_reboot_succeeds_while_the_node_is_off_and_switches_it_on_later(agent: Agent) -> None:
    # run() returns at the end of both outputs: the background holds neither.
    assert (result(agent.run("reboot")), agent.bmc.power) == ((0, ""), "off")
    agent.let_it_return()
    agent.await_log("db2 was switched off and is on again")
    assert agent.bmc.power == "on"


def test_a_node_that_is_on_already_is_not_switched_on(agent: Agent) -> None:
    assert agent.run("reboot").returncode == 0
    (agent.home / "power").write_text("1\n")
    agent.let_it_return()
    agent.await_log("db2 was switched off and is on again")
    assert agent.noted("switch.log") == ["0"]


def test_a_bmc_that_does_not_switch_on_at_once_is_asked_again(agent: Agent) -> None:
    assert agent.run("reboot", power_timeout="0").returncode == 0
    agent.switch('[ -e "$0.warm" ] && echo "$4" >"$1"; : >"$0.warm"')
    agent.let_it_return()
    agent.await_log("db2 was switched off and is on again")
    assert (agent.noted("switch.log"), agent.bmc.power) == (["0", "1", "1"], "on")
    assert any("after 0 s it says: off" in line for line in agent.noted("syslog"))


def test_a_node_that_stays_off_is_reported(agent: Agent) -> None:
    assert agent.run("reboot", power_timeout="0").returncode == 0
    agent.switch(":")
    agent.let_it_return()
    agent.await_log("-p daemon.err -t fence_hadb -- db2 stays off, switch it on by hand")


def test_off_after_reboot_keeps_the_node_off(agent: Agent) -> None:
    assert agent.run("reboot").returncode == 0
    assert agent.run("off").returncode == 0
    assert agent.switching_on
    agent.let_it_return()
    end = time.monotonic() + 60
    while agent.switching_on:
        assert time.monotonic() < end, "the background still runs"
        time.sleep(0.05)
    assert (agent.bmc.power, agent.noted("switch.log")) == ("off", ["0"])


def test_a_bmc_that_says_yes_and_does_nothing_is_no_success(agent: Agent) -> None:
    agent.switch(":")
    for action in ("off", "reboot"):
        done = agent.run(action, power_timeout="1")
        assert done.returncode == 1
        assert (
            done.stderr
            == f"fence_hadb: BMC {ADDRESS} took the command 'power off', but after 1 s it says: on\n"
        )
    assert agent.noted("switch.log") == ["0", "0"]
    assert not agent.switching_on  # nobody means to switch on what was never off


def test_a_refused_command_is_no_success(tmp_path: Path) -> None:
    with simulator(ADDRESS, tmp_path, "user") as bmc:
        done = Agent(bmc).run("off", privlvl="user", power_timeout="0")
        assert (done.returncode, bmc.power) == (1, "on")
        assert f"BMC {ADDRESS} does not take the command 'power off': " in done.stderr
        assert "Insufficient privilege level" in done.stderr


def test_a_node_that_goes_down_by_itself_is_off_whatever_became_of_the_command(tmp_path: Path) -> None:
    with simulator(ADDRESS, tmp_path, "user") as bmc:
        agent = Agent(bmc)
        # On for the first question, off from the second on.
        answer = 'if [ -e "$0.asked" ]; then echo power:0; else : >"$0.asked"; echo power:1; fi'
        (tmp_path / "switch").write_text(f"#!/bin/sh\n{answer}\n")
        assert agent.run("off", privlvl="user", power_timeout="5").returncode == 0


@pytest.mark.parametrize("action", ["off", "reboot", "on", "status", "monitor"])
def test_a_wrong_password_is_an_error_that_names_the_bmc(agent: Agent, action: str) -> None:
    (agent.home / "passwords" / ADDRESS).write_text("not-the-password\n")
    done = agent.run(action)
    assert (done.returncode, agent.bmc.power) == (1, "on")
    assert done.stderr.splitlines() == [
        f"fence_hadb: BMC {ADDRESS} does not report the power state of db2: "
        "the BMC has a different password (RAKP 2 HMAC is invalid)"
    ]


def test_a_refusal_is_told_in_the_words_of_the_bmc(agent: Agent) -> None:
    done = agent.run("status", cipher="17")
    assert done.returncode == 1 and "open session response message : invalid" in done.stderr


def test_options_are_read_as_the_api_of_fence_agents_has_them(agent: Agent) -> None:
    (agent.home / "passwords" / ADDRESS).write_text("not-the-password\n")
    assert "does not report the power state of db2=: " in agent.run("STATUS", nodename="db2=").stderr


def test_an_account_that_the_bmc_does_not_know_is_named(agent: Agent) -> None:
    done = agent.run("off", username="nobody")
    assert (done.returncode, "the BMC does not know the account 'nobody'" in done.stderr) == (1, True)


def test_the_short_registry_is_one_that_ipmitool_reads(agent: Agent) -> None:
    registry = agent.home / ".local/usr/share/misc/enterprise-numbers.txt"
    registry.parent.mkdir(parents=True)
    shutil.copy(ROOT / "hadb/files/enterprise-numbers.txt", registry)
    ask = ["ipmitool", "-v", "-f", str(agent.home / "passwords" / ADDRESS), "-I", "lanplus", "-H", ADDRESS, "-U", USER,
           "-C", "3", "-L", "operator", "chassis", "power", "status"]  # fmt: skip
    done = subprocess.run(ask, env={"HOME": str(agent.home)}, capture_output=True, text=True, timeout=60)
    assert "Chassis Power is on" in done.stdout
    assert "OEM info dictionary" not in done.stderr  # its complaint about a file without an entry


def test_a_silent_bmc_is_an_error_in_bounded_time(agent: Agent) -> None:
    (agent.home / "passwords" / "127.0.6.34").write_text(f"{PASSWORD}\n")
    done = agent.run("off", ip="127.0.6.34")
    assert done.returncode == 1
    assert "BMC 127.0.6.34 does not report the power state of db2: Error: Unable to establish" in done.stderr


@pytest.mark.parametrize(("front", "late"), [("127.0.6.35", 1.3), ("127.0.6.36", 4)])
def test_a_bmc_that_answers_a_login_late_fences_all_the_same(agent: Agent, front: str, late: float) -> None:
    slow = Guard(front, ADDRESS)
    slow.late = late
    slow.start()
    (agent.home / "passwords" / front).write_text(f"{PASSWORD}\n")
    assert (result(agent.run("off", ip=front, fail_fast="1")), agent.bmc.power) == ((0, ""), "off")


def test_a_node_that_dies_in_a_reboot_of_its_peer_knows_after_its_boot_how_to_switch_that_on(agent: Agent) -> None:
    debt = agent.home / f"memory/power-on-{ADDRESS}"
    assert agent.run("reboot").returncode == 0
    until(lambda: "power-timeout" in (files.read(debt) or ""), 60, "nothing is noted")
    noted = [f"--{line}" for line in debt.read_text().splitlines()]
    agent.let_it_return()
    until(lambda: not debt.exists(), 60, "the note stays")
    (agent.home / "power").write_text("0\n")
    assert (result(agent.by_hand("--action=on", *noted)), agent.bmc.power) == ((0, ""), "on")


def test_the_tie_break_comes_on_top_of_the_head_start(agent: Agent) -> None:
    assert agent.run("off", head_start="7", tie_break="5", database_mount="/nowhere").returncode == 0
    assert agent.waits == ["12"]


def test_a_session_without_end_is_ended(agent: Agent) -> None:
    agent.program("hangs", "#!/bin/sh\nexec /bin/sleep 600\n")
    # The agent's own bound, only shorter.
    agent.program("timeout", '#!/bin/sh\ncase "$1 $2 $3 $4" in "--foreground -k 1 "15 | *" 30") ;; *) exit 99 ;; esac\nshift 4\n' +
                  'exec /usr/bin/timeout --foreground -k 1 0.5 "$@"\n')  # fmt: skip
    done = agent.run("off", ipmitool_path=str(agent.bin / "hangs"))
    assert (done.returncode, "no end of the session within 30 s" in done.stderr) == (1, True)


def test_the_missing_password_file_is_named(agent: Agent) -> None:
    (agent.home / "passwords" / ADDRESS).unlink()
    done = agent.run("off")
    assert (done.returncode, "cannot be read; apply hadb.fencing on this node" in done.stderr) == (1, True)


ALONE, TOGETHER, DEAF = "alone", "healthy", ""
ANSWERS, SILENT, NO_ROUTE, MISSING = 0, 1, 2, 127


@pytest.mark.parametrize(
    ("corosync", "ping", "mounted", "waits"),
    [
        (ALONE, ANSWERS, False, ["7"]),
        (DEAF, ANSWERS, False, ["7"]),
        (ALONE, NO_ROUTE, False, ["7"]),
        (ALONE, MISSING, False, ["7"]),
        (ALONE, SILENT, False, []),
        (ALONE, ANSWERS, True, []),
        (TOGETHER, ANSWERS, False, []),
    ],
)
def test_only_a_living_rival_of_a_node_without_the_database_gets_a_head_start(
    agent: Agent, corosync: str, ping: int, mounted: bool, waits: list[str]
) -> None:
    if corosync:
        agent.corosync(corosync)
    database = str(agent.home / "database")
    Path(database).mkdir()
    head = {"head_start": "7", "database_mount": database, "target_address": "10.20.0.12"}
    agent.program("ping", "#!/bin/sh\nexit 0\n")
    assert result(agent.run("monitor", **head)) == (0, "")
    agent.program("ping", f'#!/bin/sh\necho "$*" >>"$0.log"\nexit {ping}\n')
    done = agent.run("off", database if mounted else "", **head)
    assert (result(done), agent.bmc.power, agent.waits) == ((0, ""), "off", waits)
    assert agent.noted("bin/ping.log")[0] == "-n -q -c 5 -i 0.1 -W 0.4 10.20.0.12"
    if waits:
        agent.await_log("the node with the database has 7 s")
    if told := {ANSWERS: "db2 was on and answered a ping", SILENT: "db2 was on and did not answer a ping"}.get(ping):
        agent.await_log(told)


@pytest.mark.parametrize(
    ("monitors", "waits"),
    [
        # A packet filter drops pings, or the node has never been well.
        ([SILENT], ["7"]),
        ([], ["7"]),
        # It began to drop them.
        ([ANSWERS, SILENT, SILENT], ["7"]),
        # The node was lost just before.
        ([ANSWERS, SILENT], []),
        ([ANSWERS, SILENT, ANSWERS, SILENT], []),
        ([ANSWERS, NO_ROUTE, NO_ROUTE], []),
    ],
)
def test_silence_tells_nothing_of_a_node_that_answers_no_ping_while_it_is_well(
    agent: Agent, monitors: list[int], waits: list[str]
) -> None:
    head = {"head_start": "7", "database_mount": "/nowhere", "target_address": "10.20.0.12"}
    agent.corosync(ALONE)
    for action, ping in [*(("monitor", ping) for ping in monitors), ("off", SILENT)]:
        agent.program("ping", f"#!/bin/sh\nexit {ping}\n")
        assert result(agent.run(action, **head)) == (0, "")
    assert (agent.bmc.power, agent.waits) == ("off", waits)


def test_a_node_that_is_off_is_not_expected_to_answer(agent: Agent) -> None:
    head = {"head_start": "7", "database_mount": "/nowhere", "target_address": "10.20.0.12"}
    agent.program("ping", "#!/bin/sh\nexit 0\n")
    agent.run("monitor", **head)
    agent.program("ping", "#!/bin/sh\nexit 1\n")
    (agent.home / "power").write_text("0\n")
    agent.run("monitor", **head)
    agent.run("monitor", **head)
    (agent.home / "power").write_text("1\n")
    assert (agent.run("off", **head).returncode, agent.waits) == (0, [])


def test_the_server_s_program_is_read_into_memory_where_the_database_is_not(agent: Agent) -> None:
    agent.program("nice", f'#!/bin/sh\necho "$*" >>{agent.home}/syslog\n')
    database = str(agent.home / "database")
    Path(database).mkdir()
    assert result(agent.run("off", database, database_mount=database, preload="tac")) == (0, "")
    assert result(agent.run("off", database_mount=database, preload="uname")) == (0, "")
    agent.await_log("-n 10 cat /usr/bin/uname")
    assert not [line for line in agent.noted("syslog") if line.endswith("/tac")]


def test_a_program_that_is_not_there_keeps_nobody_from_fencing(agent: Agent) -> None:
    assert result(agent.run("off", database_mount="/nowhere", preload="no-such-program")) == (0, "")


def test_a_node_that_is_off_costs_no_head_start(agent: Agent) -> None:
    (agent.home / "power").write_text("0\n")
    agent.program("ping", "#!/bin/sh\nexit 0\n")
    agent.corosync(ALONE)
    head = {"head_start": "7", "database_mount": "/nowhere", "target_address": "10.20.0.12"}
    assert (agent.run("off", **head).returncode, agent.waits) == (0, [])
    agent.await_log("db2 was off already")


@pytest.mark.parametrize("absent", ["head_start", "database_mount"])
def test_without_its_parameters_there_is_no_head_start(agent: Agent, absent: str) -> None:
    agent.program("ping", "#!/bin/sh\nexit 0\n")
    head = {"head_start": "7", "database_mount": "/nowhere", "target_address": "10.20.0.12", absent: ""}
    assert (agent.run("off", **head).returncode, agent.waits) == (0, [])


def test_without_an_address_every_node_counts_as_alive(agent: Agent) -> None:
    assert (agent.run("off", head_start="7", database_mount="/nowhere").returncode, agent.waits) == (0, ["7"])


def test_words_of_a_shell_are_only_words(agent: Agent) -> None:
    agent.program("ipmi", f'#!/bin/sh\nprintf "%s\\n" "$@" >{agent.home}/words\necho Chassis Power is off\n')
    trap = f"a b'\"$(touch {agent.home}/hurt);`touch {agent.home}/hurt` * \\n=x"
    done = agent.run(
        "off", username=trap, privlvl=trap, nodename=trap, database_mount=trap, head_start="1", extra=trap,
        ipmitool_path=str(agent.bin / "ipmi"), **{"; touch hurt": trap},
    )  # fmt: skip
    assert result(done) == (0, "")
    words = agent.noted("words")
    assert (words[words.index("-U") + 1], words[words.index("-L") + 1]) == (trap, trap)
    assert not (agent.home / "hurt").exists()


def test_the_password_is_on_no_command_line(agent: Agent) -> None:
    agent.program("ipmitool", '#!/bin/sh\necho "$*" >>"$0.log"\nexec /usr/bin/ipmitool "$@"\n')
    (agent.home / "wrapper").write_text(
        f'#!/bin/sh\necho "$*" >>"$0.log"\nHADB_IPMITOOL={agent.bin}/ipmitool exec {agent.home}/ipmitool "$@"\n'
    )
    (agent.home / "wrapper").chmod(0o755)
    assert agent.run("off", ipmitool_path=str(agent.home / "wrapper")).returncode == 0
    words = agent.noted("wrapper.log") + agent.noted("bin/ipmitool.log")
    assert len(words) == 2  # one session for questions and command
    assert not any(PASSWORD in line or " -P" in line for line in words)


@pytest.mark.parametrize(
    ("wrong", "says"),
    [
        ({"ip": ""}, "ip must be the IP address of a BMC"),
        ({"ip": "../shadow"}, "ip must be the IP address of a BMC"),
        ({"username": ""}, "username is not given"),
        ({"head_start": "08"}, "head_start must be a whole number, not '08'"),
        ({"power_timeout": "1; reboot"}, "power_timeout must be a whole number"),
        ({"target_address": "-f"}, "target_address must be an IP address"),
        ({"ipmitool_path": "/nowhere"}, "/nowhere cannot be run"),
    ],
)
def test_wrong_options_are_named(agent: Agent, wrong: dict[str, str], says: str) -> None:
    for action in ("validate-all", "status", "off"):
        done = agent.run(action, **wrong)
        assert (done.returncode, done.stderr.count("\n"), says in done.stderr) == (1, 1, True), done.stderr
    assert agent.bmc.power == "on"
    assert agent.run("validate-all").returncode == 0


@pytest.mark.parametrize(
    ("action", "says"), [("", "no action is given"), ("explode", "unknown action 'explode'")]
)
def test_without_a_known_action_nothing_happens(agent: Agent, action: str, says: str) -> None:
    done = agent.run(action)
    assert (done.returncode, says in done.stderr, agent.bmc.power) == (1, True, "on")


@pytest.mark.parametrize("name", ["fence_hadb", "fence_hadb_reservation"])
def test_an_agent_that_lacks_its_common_part_does_not_say_off(name: str) -> None:
    agent = ["sh", ROOT / "hadb/files" / name, "--action=status"]
    done = subprocess.run(agent, env={"HADB_LIB": "/nowhere"}, check=False, capture_output=True, text=True)
    assert (done.returncode, "/nowhere/fence.sh" in done.stderr) == (1, True)


def test_by_hand_options_are_arguments_and_standard_input_is_not_read(agent: Agent) -> None:
    common = [f"--ip={ADDRESS}", f"--username={USER}", "--cipher=3", "--privlvl=operator", "--lanplus",
              f"--ipmitool-path={agent.home}/ipmitool"]  # fmt: skip
    assert result(agent.by_hand("-o", "status", *common)) == (0, "")
    assert (agent.by_hand("--action=off", *common).returncode, agent.bmc.power) == (0, "off")
    assert "unknown option --nonsense" in agent.by_hand("--action=on", *common, "--nonsense=1").stderr
    assert "unknown option --database-mount" in agent.by_hand("--action=on", *common, "--database-mount").stderr
    assert agent.by_hand("--help").stdout.startswith("usage: fence_hadb")
    assert agent.by_hand("-o").returncode == 1


def test_the_metadata_name_what_the_agent_takes(agent: Agent) -> None:
    tree = ET.fromstring(agent.run("metadata").stdout)
    names = [parameter.get("name") for parameter in tree.iter("parameter")]
    assert set(names) >= set(agent.options("off")) - {"nodename", "nodeid"}
    assert set(names) >= {"head_start", "database_mount", "target_address", "power_timeout"}
    for name in names:  # each can be given by hand
        assert "unknown option" not in agent.by_hand(f"--{name}=x").stderr


@pytest.mark.parametrize("suite", chroots.SUITES)
def test_pacemaker_reads_the_metadata(suite: str, tmp_path: Path) -> None:
    inside = cib_chroot.run_all(chroots.chroot(suite), layer=cib_chroot.agents_layer(tmp_path))
    done = inside(["stonith_admin", "-M", "-a", "fence_hadb"])
    assert done["retcode"] == 0, done["stderr"]
    tree = ET.fromstring(done["stdout"])
    assert {a.get("name") for a in tree.iter("action")} >= {"on", "off", "reboot", "status", "monitor"}


@pytest.mark.parametrize("mounted", [True, False])
@pytest.mark.parametrize(("corosync", "view", "power"), [
    (ALONE, "lost unknown", "on"), (ALONE, "unknown unknown", "off"), (TOGETHER, "lost unknown", "off"),
])  # fmt: skip
def test_a_node_without_its_network_leaves_a_lost_peer_alone(agent, mounted, corosync, view, power):
    agent.corosync(corosync)
    agent.sees(view)
    done = agent.run("off", "/mnt" if mounted else "", head_start="7", database_mount="/mnt")
    assert (agent.bmc.power, done.returncode) == (power, int(power == "on"))


@pytest.mark.parametrize(("mounted", "views", "waits"), [
    (True, ["ok unknown"], []), (False, ["ok unknown"], ["7"]), (True, ["lost unknown", "ok unknown"], ["5"]),
])  # fmt: skip
def test_a_bmc_that_fails_holds_the_next_level_back_for_the_node_that_is_to_lose(agent, mounted, views, waits):
    agent.corosync(ALONE)
    agent.sees(*views)
    race = {"head_start": "7", "database_mount": "/mnt", "hold_next": "1"}
    done = agent.run("off", "/mnt" if mounted else "", username="nobody", **race)
    assert (done.returncode, agent.waits) == (1, waits)


SERVES = "ok serves"
TARGET = {"target_address": "10.20.0.12"}


@pytest.mark.parametrize(("action", "before", "switched", "says"), [
    ("reboot", "1", ["0", "1"], "was switched off, and is on again"),
    ("off", "1", ["0"], "was switched off, and stays off"),
    ("reboot", "0", [], "Nothing was switched"),
])  # fmt: skip
def test_a_bmc_is_not_believed_while_the_target_serves(agent, action, before, switched, says):
    (agent.home / "power").write_text(f"{before}\n")
    agent.program("ping", "#!/bin/sh\nexit 0\n")
    agent.sees(SERVES)
    done = agent.run(action, **TARGET)
    assert (done.returncode, agent.noted("switch.log"), agent.switching_on) == (1, switched, False)
    assert "db2 is not fenced" in done.stderr and says in done.stderr and "hadb:nodes:db2:bmc" in done.stderr
    agent.await_log(says)
    assert not (agent.home / f"memory/fenced-{ADDRESS}").exists()


def test_another_machine_that_stays_off_after_a_reboot_is_reported(agent):
    agent.program("ping", "#!/bin/sh\nexit 0\n")
    agent.sees(SERVES)
    agent.switch('echo 0 >"$1"')
    done = agent.run("reboot", power_timeout="0", **TARGET)
    assert (done.returncode, "stays off, switch it on by hand" in done.stderr) == (1, True)


@pytest.mark.parametrize("before", ["0", "1"])
@pytest.mark.parametrize(("ping", "views"), [
    # The power goes a moment after the BMC's report.
    ("exit 0", [SERVES, SERVES, "ok silent"]),
    ("exit 0", ["ok answers"]),
    ("exit 0", ["unknown unknown"]),
    # A target that is silent, or falls silent with its power, costs no look, which would find another host here.
    ("exit 1", [SERVES]),
    ('grep -q 1 "${0%/*}/../power"', [SERVES]),
])  # fmt: skip
def test_a_bmc_is_believed_unless_the_target_lives_and_keeps_serving(agent, before, ping, views):
    (agent.home / "power").write_text(f"{before}\n")
    agent.program("ping", f"#!/bin/sh\n{ping}\n")
    agent.sees(*views)
    assert (result(agent.run("off", **TARGET)), agent.bmc.power) == ((0, ""), "off")
