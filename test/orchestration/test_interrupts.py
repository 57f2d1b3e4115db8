"""Ctrl-C for a real salt-run, and a backup in the way of a move. Each command that is printed then is run."""

from __future__ import annotations

import contextlib
import json
import os
import re
import shlex
import signal
import socket
import subprocess
import sys
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import psutil
import pytest
from conftest import Site
from scenario.wait import until

from documents import load
from hadb_core.backup.store import settings

_SECONDS = 300
_LASTING = ("dbbackup", "dbinstance", "pacemaker")


@pytest.fixture(scope="module")
def lasting(running: Site) -> Iterator[Site]:
    """The site with functions that last, and with a lock and a VIP of the test's own."""
    roots = running.scratch / "roots"
    held = (Path(__file__).parent / "lasting/held.py").read_text()
    modules = [roots / f"_modules/{name}.py" for name in _LASTING]
    new = {module: module.read_text() + held for module in modules}
    new[roots / "hadb/orch/adopt.sls"] = "the pair is adopted: test.nop\n"
    with_lock = roots / "_utils/hadb_core/backup/store/settings.py"
    new[with_lock] = with_lock.read_text().replace(settings.LOCK, str(running.scratch / "backup.lock"))
    with_vip = roots / "_utils/hadb_core/effects/outage.py"
    with socket.socket() as refusing:
        refusing.bind(("127.0.0.1", 0))
        new[with_vip] = with_vip.read_text().replace("= (address, port)", f"= {refusing.getsockname()}")
        old = {path: path.read_text() for path in new}
        assert all(new[path] != old[path] for path in new)
        _install(running, new)
        yield running
    _install(running, old)


def _install(site: Site, texts: dict[Path, str]) -> None:
    for path, text in texts.items():
        path.write_text(text)
    assert site.run("saltutil.sync_all").returncode == 0
    _typed(site, "salt -L db1,db2 saltutil.sync_all")
    # A minion keeps what it has imported of hadb_core.
    for minion in site.minions.values():
        with minion.stopped():
            pass


@pytest.fixture
def blank(lasting: Site) -> Iterator[Site]:
    """Two blank nodes, on which each job lasts until `_release`."""
    lasting.reset()
    (lasting.pretend / "hold").touch()
    yield lasting
    _release(lasting)


@pytest.fixture
def built(blank: Site) -> Iterator[Site]:
    """The same with the database on db1, and with backups."""
    (blank.pretend / "done/db1 hadb.cluster").touch()
    known = {node: blank.facts(node, True) for node in blank.nodes}
    blank.tell("built", {node: {**one, "switchover": one} for node, one in known.items()})
    pillar = load("test/lab/pillar.sls")
    pillar["hadb"]["backup"] = {"directory": "/backup"}
    blank.pillar(pillar)
    yield blank
    blank.pillar(load("test/lab/pillar.sls"))


def _release(site: Site) -> None:
    (site.pretend / "hold").unlink(missing_ok=True)


def _await(site: Site, mark: str) -> None:
    until((site.pretend / mark).exists, _SECONDS, f"never {mark}")


def _argv(site: Site, line: str) -> list[str]:
    program, *words = shlex.split(line)
    cli = site.master.salt_run_cli() if program == "salt-run" else site.master.salt_cli()
    return [sys.executable, cli.script_name, f"--config-dir={cli.config_dir}", "--out=json", *words]


def _typed(site: Site, line: str) -> Any:
    """Run a command line and return what it prints."""
    static = ["--static"] if line.startswith("salt ") else []
    done = subprocess.run([*_argv(site, line), *static], capture_output=True, text=True, timeout=_SECONDS)
    return json.loads(done.stdout or "{}")


def _commands(text: str) -> list[str]:
    return re.findall("`(.*?)`", text)


class _Terminal:
    """A command in a process group of its own, as a shell starts it."""

    def __init__(self, process: subprocess.Popen[str], log: Path) -> None:
        self.process, self._log = process, log

    def wait_for(self, text: str) -> None:
        until(lambda: text in self._log.read_text(), _SECONDS, self._log.read_text)

    def interrupt(self, number: int = signal.SIGINT) -> Any:
        """Send a signal as a terminal does, and return the result."""
        os.killpg(self.process.pid, number)
        printed = self.process.communicate(timeout=_SECONDS)[0]
        assert not re.search("Traceback|gracefully", printed + self._log.read_text()), self._log.read_text()
        assert self.process.returncode == 128 + number
        return json.loads(printed)


@contextlib.contextmanager
def _started(site: Site, line: str) -> Iterator[_Terminal]:
    log = site.pretend / f"{line.split()[1]}.log"
    # A pytest in the background would hand down that it ignores SIGINT.
    argv = ["env", "--default-signal=INT", *_argv(site, line)]
    with (
        log.open("w") as errors,
        subprocess.Popen(
            argv, stdout=subprocess.PIPE, stderr=errors, text=True, start_new_session=True
        ) as run,
    ):
        try:
            yield _Terminal(run, log)
        finally:
            run.kill()


@pytest.mark.old_salt
def test_a_restore_goes_on_and_can_be_followed_to_its_result(built: Site) -> None:
    with _started(built, "salt-run hadb.restore replace=True") as restore:
        restore.wait_for("still at the restore")
        said = restore.interrupt()
    assert "but the work goes on: dbbackup.restore on db1, job 2" in said["error"]
    listed, watch, result = _commands(said["follow"])
    assert _typed(built, listed)["db1"]["fun"] == "dbbackup.restore"
    with _started(built, watch) as watching:
        watching.wait_for("db1: still at the restore")
        assert watching.interrupt()["error"] == "hadb.watch was interrupted, and has changed nothing"
    _release(built)
    until(lambda: not _typed(built, listed)["db1"], _SECONDS, "the job does not end")
    assert _typed(built, result) == {"db1": {"name": "2027-01-01T000000Z"}}
    assert _typed(built, *_commands(said["then"]))["database"] == "db1"


@pytest.mark.old_salt
def test_no_step_follows_a_sigterm_and_the_printed_command_does_the_rest(built: Site) -> None:
    with _started(built, "salt-run hadb.maintain db1") as maintain:
        _await(built, "begun move")
        said = maintain.interrupt(signal.SIGTERM)
    assert "pacemaker.move on db1" in said["error"]
    _release(built)
    _await(built, "ended move")
    assert not (built.pretend / "begun standby").exists()
    assert "db1 is in standby" in _typed(built, *_commands(said["then"]))["result"]


@pytest.mark.old_salt
def test_a_restore_goes_on_through_the_restart_of_its_minion(built: Site) -> None:
    with _started(built, "salt-run hadb.restore replace=True") as restore:
        restore.wait_for("still at the restore")
        minion = psutil.Process(built.minions["db1"].pid)
        running = "salt db1 saltutil.is_running dbbackup.restore"
        (job,) = _typed(built, running)["db1"]
        # The factory kills all that descends from a minion, as systemd does with its cgroup.
        until(
            lambda: minion not in psutil.Process(job["pid"]).parents(), _SECONDS, "the job stays the minion's"
        )
        with built.minions["db1"].stopped():
            pass
        assert [one["jid"] for one in _typed(built, running)["db1"]] == [job["jid"]]
        _release(built)
        _await(built, "ended restore")
        ended = f"salt-run jobs.lookup_jid {job['jid']}"
        assert until(lambda: _typed(built, ended), _SECONDS, "no result")["db1"]["name"]


@pytest.mark.old_salt
def test_a_run_holds_the_nodes_against_another_master_and_its_job_outlives_its_death(built: Site) -> None:
    claim = {
        "who": "another master",
        "lock": "its own",
        "number": 1.5,
        "has_begun": False,
        "is_urgent": False,
    }
    of_another = f"salt -L db1,db2 hadb_lease.turn '{json.dumps(claim)}'"
    with _started(built, "salt-run hadb.maintain db1"):
        _await(built, "begun move")
        until(lambda: _has_renewed(built), _SECONDS, "the lease is not renewed")
        for answer in _typed(built, of_another).values():
            assert not answer["is_granted"] and "hadb.maintain on the master" in answer["rival"]["who"]
    refusal = _typed(built, "salt-run hadb.switchover test=True")["error"]
    assert "pacemaker.move still runs on db1" in refusal
    _typed(built, _commands(refusal)[1])
    assert "would move" in _typed(built, "salt-run hadb.switchover test=True")["result"]
    assert all(answer["is_granted"] for answer in _typed(built, of_another).values())
    assert "is under way: another master" in _typed(built, "salt-run hadb.switchover")["error"]


def _has_renewed(site: Site) -> bool:
    return all('"has_begun": true' in (site.pretend / f"turn of {node}").read_text() for node in site.nodes)


def test_a_switchover_that_still_asks_changes_nothing(built: Site) -> None:
    (built.pretend / "slow drain").touch()
    with _started(built, "salt-run hadb.switchover") as switchover:
        _await(built, "begun drain")
        said = switchover.interrupt()
    assert said["error"] == "hadb.switchover was interrupted, and has changed nothing"
    assert not (built.pretend / "begun move").exists()


@pytest.mark.old_salt
def test_a_deploy_goes_on_to_its_end_on_the_master(blank: Site) -> None:
    with _started(blank, "salt-run hadb.deploy") as deploy:
        deploy.wait_for(f"apply {blank.steps[0]}:")
        said = deploy.interrupt()
    assert "hadb.orch goes on in the background on the master" in said["error"]
    watch, result = _commands(said["follow"])
    with _started(blank, watch) as watching:
        _release(blank)
        watching.wait_for("db1")
    ended = until(lambda: _typed(blank, result), _SECONDS, "the run does not end", poll=3)
    assert "hadb nodes are prepared" in json.dumps(ended)
    assert blank.ran() == list(blank.steps)


@pytest.mark.old_salt
def test_an_adoption_stops_in_its_orchestration_and_is_resumed(blank: Site) -> None:
    with _started(blank, "salt-run hadb.adopt db1 db2 yes=True") as adopt:
        for node in blank.nodes:
            _await(blank, f"begun {node} {blank.steps[0]}")
        said = adopt.interrupt()
    assert "the work goes on: state.sls on db1 and db2" in said["error"]
    assert [job["fun"] for job in _typed(blank, _commands(said["follow"])[0]).values()] == ["state.sls"] * 2
    _release(blank)
    assert _typed(blank, *_commands(said["then"]))["result"] == "ok"


@pytest.mark.old_salt
@pytest.mark.parametrize("is_ended", [False, True], ids=["waited for", "ended"])
def test_a_backup_in_the_way_is_named_and_both_remedies_work(built: Site, is_ended: bool) -> None:
    with _started(built, "salt-run hadb.backup") as backup:
        _await(built, "begun backup")
        backup.interrupt()
    refusal = _typed(built, "salt-run hadb.switchover test=True")["error"]
    assert "this would end a backup on db1 (process " in refusal
    wait, end = _commands(refusal)
    with _started(built, wait) as waiting:
        if is_ended:
            _typed(built, end)
        else:
            _release(built)
        assert json.loads(waiting.process.communicate(timeout=_SECONDS)[0]) == {"db1": {}}
    assert (built.pretend / "ended backup").exists() != is_ended
    assert "would move" in _typed(built, "salt-run hadb.switchover test=True")["result"]
