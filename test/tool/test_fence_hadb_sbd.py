"""Whose poison pill goes first, and when one counts. sbd is a stand-in here; the lab has the real one."""

import fcntl
import os
import signal
import subprocess

import pytest
from fence_agent import MAPS
from scenario.wait import until

from support import ROOT

FILES = ROOT / "hadb/files"
PROGRAMS = {
    # As the real one, it writes in a child process, and does not report a write that has failed. With HANGS=read that
    # child waits for the array before it writes. With HANGS=write the write is queued, and no signal ends it.
    "sbd": r"""case $5 in
        dump) printf 'Timeout (watchdog) : 20\nTimeout (msgwait)  : 40\n' ;;
        list) printf '0\t%s\t%s\t\n1\tdb2\t%s\t\n' "$(uname -n)" "$OWN" "$(cat mailbox)" ;;
        message) case $HANGS in
                write) setsid write-slot "$7" & ;;
                *) write-slot "$7" & ;;
            esac
            wait ;;
    esac""",
    "write-slot": """: >writing
        flock array true
        case $PROTECTED in all | "$1") ;; *) echo "$1" | tee -a written >new; mv new mailbox ;; esac""",
    "sleep": 'case $1 in *.*) /bin/sleep "$1" ;; *) echo "$1" >>waits ;; esac',
    "corosync-cmapctl": f'cat "{MAPS}/$MEMBERS.icmap"',
    "python3": 'if grep -q clear mailbox; then echo "$VIEW"; else echo "$AFTER"; fi',
    "ping": 'exit "$PING"',
    "uname": "echo db1",
    "logger": 'echo "$*" >>syslog',
}
USUAL = {"OWN": "clear", "PROTECTED": "", "MEMBERS": "alone", "VIEW": "ok silent", "PING": "1"}
USUAL |= {"AFTER": "ok silent", "HANGS": ""}
ACTIVE = {"database_mount": "/proc"}
MSGWAIT = [37, 3]


class Site:
    """A node with the stand-ins, and the files in which they keep the LUN and the log."""

    def __init__(self, home):
        self.home = home
        for name, text in PROGRAMS.items():
            (home / name).write_text(f"#!/bin/sh\n{text}\n")
            (home / name).chmod(0o755)
        (home / "mailbox").write_text("clear\n")
        for name in ("waits", "written", "syslog"):
            (home / name).touch()

    def start(self, options, world):
        """Start the agent in a process group of its own, as Pacemaker does."""
        given = {"action": "reboot", "nodename": "db2", "devices": "lun", "head_start": "20"}
        given |= {"database_mount": "/nowhere"} | options
        places = {"PATH": f"{self.home}:{os.defpath}", "HADB_LIB": FILES / "agents"}
        places |= {"HADB_CODE": self.home, "HADB_AGENT_STATE": self.home}
        (self.home / "input").write_text("".join(f"{key}={value}\n" for key, value in given.items()))
        with (self.home / "input").open() as stdin:
            return subprocess.Popen(
                ["sh", FILES / "fence_hadb_sbd"], stdin=stdin, stderr=subprocess.PIPE, text=True,
                env=places | USUAL | world, cwd=self.home, start_new_session=True,
            )  # fmt: skip

    def end(self, agent):
        """Return the agent's exit code and message, once nothing that it has started can write."""
        _, message = agent.communicate(timeout=60)
        subprocess.run(["flock", self.home / "sbd-mailbox.lock", "true"], check=True, timeout=60)
        return agent.returncode, message

    def kill_while_writing(self, hangs):
        """Kill an agent whose sbd waits for the array, as Pacemaker does at its timeout."""
        agent = self.start(ACTIVE, {"HANGS": hangs})
        until((self.home / "writing").exists, 60, "sbd is not started")
        os.killpg(agent.pid, signal.SIGKILL)
        return agent

    def words(self, name):
        return (self.home / name).read_text().split()

    def await_log(self, words):
        until(lambda: words in (self.home / "syslog").read_text(), 60, f"not logged: {words}")


@pytest.fixture
def site(tmp_path):
    return Site(tmp_path)


@pytest.fixture
def paused_array(tmp_path):
    """A file that holds up all writes until it is closed."""
    with (tmp_path / "array").open("w") as array:
        fcntl.flock(array, fcntl.LOCK_EX)
        yield array


@pytest.mark.parametrize(
    ("options", "world", "mailbox", "waits", "error"),
    [
        (ACTIVE, {"PING": "0"}, "reset", MSGWAIT, ""),
        ({}, {}, "reset", [1, *MSGWAIT], ""),
        ({"action": "off"}, {}, "off", [1, *MSGWAIT], ""),
        ({}, {"VIEW": "ok serves"}, "reset", [20, *MSGWAIT], ""),
        ({}, {"VIEW": "unknown silent"}, "reset", [20, *MSGWAIT], ""),
        ({"tie_break": "20"}, {"PING": "0"}, "reset", [40, *MSGWAIT], ""),
        ({}, {"MEMBERS": "healthy", "VIEW": "lost serves"}, "reset", MSGWAIT, ""),
        (ACTIVE, {"AFTER": "ok answers"}, "reset", MSGWAIT, ""),
        (ACTIVE, {"AFTER": "unknown unknown"}, "reset", MSGWAIT, ""),
        ({}, {"VIEW": "lost silent"}, "clear", [], "has lost the client network"),
        (ACTIVE, {"VIEW": "lost silent"}, "clear", [], "has lost the client network"),
        (ACTIVE, {"OWN": "reset"}, "clear", [], "has a poison pill itself"),
        (ACTIVE, {"PROTECTED": "all"}, "clear", [], "cannot be read back"),
        ({**ACTIVE, "nodename": "db3"}, {"PROTECTED": "all"}, "clear", [], "db3 has no slot"),
        ({"action": "monitor", "devices": "mailbox"}, {}, "clear", [], ""),
        ({"action": "monitor"}, {}, "clear", [], "lun is missing"),
    ],
)
def test_a_pill(site, options, world, mailbox, waits, error):
    code, message = site.end(site.start(options, world))
    assert code == bool(error) and error in message, message
    assert site.words("mailbox") == [mailbox]
    assert list(map(int, site.words("waits"))) == waits


def test_a_target_that_still_serves_is_not_fenced_and_its_pill_is_taken_back(site):
    code, message = site.end(site.start(ACTIVE, {"AFTER": "ok serves"}))
    assert code == 1 and "db2 is not fenced" in message and "its sbd does not run" in message
    assert site.words("written") == ["reset", "clear"]
    site.await_log("the poison pill for db2 is taken back")


def test_a_pill_that_cannot_be_taken_back_is_reported(site):
    assert site.end(site.start(ACTIVE, {"AFTER": "ok serves", "PROTECTED": "clear"}))[0] == 1
    site.await_log("run: sbd -d lun message db2 clear")


def test_a_killed_agent_s_pill_that_is_not_queued_yet_is_never_written(site, paused_array):
    site.end(site.kill_while_writing("read"))
    site.await_log("will not arrive")
    paused_array.close()
    # A writer that had survived would come before this attempt's.
    assert site.end(site.start(ACTIVE | {"action": "off"}, {}))[0] == 0
    assert site.words("written") == ["off"]


def test_a_killed_agent_s_queued_pill_is_announced_and_taken_back(site, paused_array):
    agent = site.kill_while_writing("write")
    paused_array.close()
    site.end(agent)
    assert site.words("written") == ["reset", "clear"]
    site.await_log("that was given up is on lun")


def test_the_pill_of_the_next_attempt_is_not_taken_back(site, paused_array):
    site.kill_while_writing("write").communicate(timeout=60)
    second = site.start(ACTIVE | {"action": "off"}, {})
    paused_array.close()
    assert site.end(second)[0] == 0
    assert site.words("written") == ["reset", "clear", "off"]
