"""A real signal in each job of each command: no further job is sent, and the result is true to those that were."""

from __future__ import annotations

import concurrent.futures
import contextlib
import os
import signal
import subprocess
import sys
from collections.abc import Callable, Iterator
from pathlib import Path
from types import SimpleNamespace
from typing import Any

import pytest
from drilled_site import DrilledSite
from fake_master import both, healthy

import hadb_interrupts
from support import ROOT, load

SETTLED = {"settled": True, "lacking": []}
ANSWERS = {
    **dict.fromkeys(
        ("pacemaker_move", "pacemaker_standby", "pacemaker_online", "pacemaker_settled"), SETTLED
    ),
    **dict.fromkeys(("dbinstance_drain", "file_remove", "corosync_reload"), None),
    **dict.fromkeys(("hadb_half_installed", "file_file_exists"), {"ret": False}),
    **dict.fromkeys(("dbbackup_running", "dbinstance_pending"), {}),
    **dict.fromkeys(("corosync_minion_public_key", "corosync_authkey_import", "test_ping"), "key"),
    "corosync_pending": {"changes": {}, "version": "3.1.9"},
    "corosync_authkey_new": both("sealed"),
    "pacemaker_takeover": {"ready": True, "node": "db2", "active": "db1"},
    "dbinstance_settle": {"left": ["port"], "done": []},
    "dbbackup_offsite": {"saved": "a1", "snapshots": {}},
}
CHANGES = {
    *("pacemaker.move", "pacemaker.standby", "pacemaker.online", "file.remove"),
    *("corosync.authkey_import", "corosync.reload", "dbinstance.settle", "dbbackup.offsite"),
}
# File, runner, arguments, and the command that an interruption names.
COMMANDS = [
    ("operate", "switchover", {}, "hadb.switchover db2`"),
    (
        "operate",
        "switchover",
        {"force": True, "cluster": "north"},
        "switchover db2 force=True cluster=north`",
    ),
    ("operate", "maintain", {"node": "db1"}, "hadb.maintain db1`"),
    ("operate", "maintain", {"node": "db2", "done": True}, "hadb.maintain db2 done=True`"),
    ("operate", "pending", {"apply": True}, "hadb.pending apply=True`"),
    ("rotate", "rotate", {"key": True}, "hadb.rotate key=True`"),
    ("backup", "offsite", {}, "hadb.status db1`"),
]


class Master:
    """Salt's client. The signal comes with the job whose number is ``signal_at``, which ends only if ``is_quick``."""

    def __init__(self, scratch: Path, monkeypatch: pytest.MonkeyPatch) -> None:
        self.nodes = healthy(monkeypatch, **{name: both(said) for name, said in ANSWERS.items()})
        self.nodes.settings["backup"] |= {"directory": "/backup", "offsite": {}}
        del self.nodes.jobs._in_time, self.nodes.jobs._patiently
        self.nodes.own.opts["conf_file"] = ""
        monkeypatch.setattr("salt.client.get_local_client", lambda _: self)
        monkeypatch.setattr("hadb_pair.Outage", lambda *_: contextlib.nullcontext(SimpleNamespace(seconds=1)))
        monkeypatch.setattr("hadb_watch.shown", lambda *_: contextlib.nullcontext())
        self._scratch, self.signal_at, self.is_quick = scratch, 0, False
        self._results: dict[str, Any] = {}

    def run_job(self, minions: list[str], function: str, arg: list[Any], **how: Any) -> dict[str, Any]:
        self._results = self.nodes.cmd(minions, function, arg=arg, kwarg=how["kwarg"])
        if len(self.nodes.asked) == self.signal_at:
            os.kill(os.getpid(), signal.SIGINT)
        return {"jid": str(len(self.nodes.asked)), "minions": minions}

    def get_iter_returns(self, jid: str, *_: Any, **__: Any) -> Iterator[Any]:
        if int(jid) == self.signal_at and not self.is_quick:
            yield None
        yield self._results

    def runner(self, file: str, name: str, typed: str = "") -> Callable[..., dict[str, Any]]:
        """Return a runner, as ``salt-run`` loads it for the one that was typed."""
        self.nodes.asked.clear()
        signal.signal(signal.SIGINT, signal.default_int_handler)
        opts = {"cachedir": str(self._scratch), "fun": f"hadb.{typed or name}"}
        module = load(f"_runners/hadb_{file}.py", opts=opts, salt={"hadb.verify": lambda _: {}})
        verb: Callable[..., dict[str, Any]] = getattr(module, name)
        return verb


@pytest.fixture
def master(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Iterator[Master]:
    before = {number: signal.getsignal(number) for number in (signal.SIGINT, signal.SIGTERM)}
    yield Master(tmp_path, monkeypatch)
    for number, handler in before.items():
        signal.signal(number, handler)


@pytest.mark.parametrize("is_quick", [False, True], ids=["the job lasts", "the job ends"])
@pytest.mark.parametrize(("file", "name", "words", "then"), COMMANDS)
def test_a_signal_in_any_job(
    master: Master, file: str, name: str, words: dict[str, Any], then: str, is_quick: bool
) -> None:
    whole = master.runner(file, name)(**words)
    assert "retcode" not in whole
    jobs, master.is_quick = master.nodes.questions, is_quick
    for master.signal_at in range(1, len(jobs) + 1):
        said, sent = master.runner(file, name)(**words), jobs[: master.signal_at]
        assert master.nodes.questions == sent
        if is_quick and sent == jobs:
            assert said == whole
            continue
        assert said["retcode"] == 130
        changes = [(jid, function) for jid, function in enumerate(sent, 1) if function in CHANGES]
        assert ("has changed nothing" in said["error"]) == (not changes), sent
        assert ("goes on" in said["error"]) == (sent[-1] in CHANGES and not is_quick)
        if changes:
            jid, function = changes[-1]
            assert function in said["error"] and f"jobs.lookup_jid {jid}`" in said["follow"]
            assert then in said["then"]


def test_an_interrupted_drill_says_that_its_fault_ends_by_itself(master: Master, monkeypatch) -> None:
    site = DrilledSite(master.nodes, monkeypatch)
    master.runner("drill", "drill")(steps="cable-db2-1", yes=True)
    master.signal_at = master.nodes.questions.index("hadrill.notice") + 1
    said = master.runner("drill", "drill")(steps="cable-db2-1", yes=True)
    assert "ends by itself within 30 s" in said["then"] and "`salt -L db1,db2 hadrill.stop`" in said["then"]
    assert (said["retcode"], site.faulty) == (130, {"db2"})


def test_a_dry_run_has_changed_nothing(master: Master) -> None:
    master.signal_at = 2
    assert "has changed nothing" in master.runner("backup", "offsite")(test=True)["error"]


def test_a_runner_that_was_not_typed_leaves_the_signal_to_its_process(master: Master) -> None:
    master.signal_at = 1
    with pytest.raises(KeyboardInterrupt):
        master.runner("operate", "switchover", typed="other")()


def test_a_runner_works_in_a_thread(master: Master) -> None:
    with concurrent.futures.ThreadPoolExecutor(1) as reactor:
        done = reactor.submit(master.runner("operate", "switchover")).result()
    assert done["result"] == "db2 has the database"


def test_handlers_are_put_back_and_an_ignored_signal_stays_so(master: Master) -> None:
    signal.signal(signal.SIGINT, signal.SIG_IGN)
    before = signal.getsignal(signal.SIGTERM)
    with hadb_interrupts.noted("hadb.drill"):
        os.kill(os.getpid(), signal.SIGINT)
        hadb_interrupts.check()
    assert signal.getsignal(signal.SIGTERM) == before


def test_a_second_signal_ends_a_runner_that_hangs_with_the_same_words() -> None:
    hanging = """
import signal, hadb_interrupts
from hadb_core.orch.interruption import Job
signal.signal(signal.SIGINT, signal.default_int_handler)
with hadb_interrupts.noted("hadb.restore"):
    hadb_interrupts.about_to_send(Job("dbbackup.restore", ["db1"], {}))
    signal.raise_signal(signal.SIGINT)
    signal.raise_signal(signal.SIGINT)
"""
    done = subprocess.run(
        [sys.executable, "-Bc", hanging], cwd=ROOT / "_utils", capture_output=True, text=True
    )
    assert done.returncode == 130 and "Traceback" not in done.stderr
    assert "while it sent dbbackup.restore on db1, which may go on" in done.stderr
    assert "`salt db1 saltutil.running`" in done.stderr
