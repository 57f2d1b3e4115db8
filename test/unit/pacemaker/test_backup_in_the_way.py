"""No verb takes the database from a backup or restore in silence, and none can begin during the verb."""

from __future__ import annotations

import concurrent.futures
import errno
import os
from collections.abc import Callable, Iterator
from pathlib import Path
from types import SimpleNamespace
from typing import Any

import pytest

from hadb_core import files
from hadb_core.backup.store import holder, settings
from hadb_core.effects import turn
from hadb_core.errors import Refused
from hadb_core.host import Host
from hadb_core.ops import cib, moves, readiness
from hadb_core.resources import FILESYSTEM, GROUP
from support import load

VERBS = [("move", ["db2"]), ("standby", ["db1"]), ("stop", []), ("ban", [GROUP, "db1"])]


class Node:
    """db1 with the real lock; Pacemaker does at once whatever it is told."""

    def __init__(self, beside: concurrent.futures.Executor, monkeypatch: pytest.MonkeyPatch) -> None:
        self._beside, self.volume_on = beside, "db1"
        self.jobs = [{"pid": os.getpid(), "fun": "dbbackup.make", "jid": "42"}]
        self.orders: list[object] = []
        self.at_order: Callable[[], object] = lambda: None
        host = Host(run_all=self._run, minion_id="rack1", jobs=lambda: self.jobs)
        self.module = load("_modules/pacemaker.py", host=host)
        self.running = load("_modules/dbbackup.py", host=host).running
        settled = {"settled": True, "lacking": []}
        monkeypatch.setattr(cib, "status", self._status)
        monkeypatch.setattr(
            readiness, "takeover", lambda *_: {"ready": True, "obstacles": [], "findings": []}
        )
        for name, value in {
            "socket": SimpleNamespace(gethostname=lambda: "db1"),
            "preference": SimpleNamespace(move=self._order),
            "cluster_control": SimpleNamespace(
                settled=lambda *_: settled, stop=lambda *order: self._order(*order) or settled
            ),
            "fresh": SimpleNamespace(against_a_move=lambda _: []),
            "_require_resource": lambda *_: {},
            "_parts_elsewhere": lambda *_: ["elsewhere"],
            "_is_at_rest": lambda *_: True,
        }.items():
            monkeypatch.setattr(moves, name, value)
        monkeypatch.setattr(holder, "_MOMENT", 0)

    def _status(self, _host: Host) -> dict[str, Any]:
        resources = {FILESYSTEM: {"node": self.volume_on}}
        return {"running": True, "nodes": ["db1", "db2"], "resources": resources}

    def _run(self, argv: list[str], **_how: object) -> dict[str, Any]:
        self._order(*argv)
        return {"retcode": 0}

    def _order(self, *order: object) -> list[str]:
        self.orders.append(order)
        self.at_order()
        return []

    def back_up(self) -> None:
        """Begin a backup that never ends."""
        self._beside.submit(turn.take, Path(settings.LOCK), 0).result()


@pytest.fixture
def node(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Iterator[Node]:
    monkeypatch.setattr(settings, "LOCK", str(tmp_path / "lock"))
    with concurrent.futures.ThreadPoolExecutor(1) as beside:
        yield Node(beside, monkeypatch)
        beside.submit(turn.give_back, tmp_path / "lock")


@pytest.mark.parametrize("test", [False, True])
@pytest.mark.parametrize(("verb", "words"), VERBS)
def test_a_backup_refuses_the_verb(node: Node, verb: str, words: list[str], test: bool) -> None:
    node.back_up()
    with pytest.raises(Refused, match=f"would end a backup on rack1 .process {os.getpid()} since") as refusal:
        getattr(node.module, verb)(*words, test=test)
    assert refusal.value.remedy == (
        "`salt rack1 dbbackup.running wait=3600` waits for it, `salt rack1 saltutil.kill_job 42` ends it; "
        "or add force=True"
    )
    assert node.orders == []


@pytest.mark.parametrize(("verb", "words"), VERBS)
def test_force_does_not_wait_for_a_backup_and_names_it(node: Node, verb: str, words: list[str]) -> None:
    node.back_up()
    assert getattr(node.module, verb)(*words, force=True)["ended"].startswith("a backup on rack1")
    assert node.orders


@pytest.mark.parametrize(("verb", "words"), VERBS)
def test_a_backup_cannot_begin_until_the_verb_has_ended(node: Node, verb: str, words: list[str]) -> None:
    def too_late() -> None:
        with pytest.raises(Refused, match=r"process \d+ since .*, which (moves|puts|stops|bans) "):
            node.back_up()

    node.at_order = too_late
    assert "ended" not in getattr(node.module, verb)(*words)
    assert node.orders
    node.back_up()


@pytest.mark.parametrize(
    ("verb", "words"), [("standby", ["db2"]), ("ban", [GROUP, "db2"]), ("move", ["db2", "vip-nova"])]
)
def test_what_leaves_the_server_alone_is_not_refused(node: Node, verb: str, words: list[str]) -> None:
    node.back_up()
    assert "ended" not in getattr(node.module, verb)(*words)


def test_work_on_the_passive_node_refuses_nothing(node: Node) -> None:
    node.volume_on = "db2"
    node.back_up()
    assert "ended" not in node.module.standby("db1")


def test_a_restore_may_stop_the_server_and_keeps_its_turn(node: Node) -> None:
    with turn.scope():
        turn.take(Path(settings.LOCK), 0)
        assert "ended" not in node.module.stop("db-server")
        assert turn.is_mine(Path(settings.LOCK))


def test_a_full_run_directory_keeps_no_database_from_moving(
    node: Node, monkeypatch: pytest.MonkeyPatch
) -> None:
    def full(*_: object) -> int:
        raise OSError(errno.ENOSPC, "No space left on device")

    monkeypatch.setattr(os, "pwrite", full)
    assert node.module.move("db2")["settled"]


def test_the_holder_is_named_by_its_job_or_its_service(node: Node, monkeypatch: pytest.MonkeyPatch) -> None:
    assert node.running() == {}
    node.back_up()
    node.jobs[0]["fun"] = "dbbackup.restore_database"
    assert node.running()["found"].startswith("a restore on rack1")
    node.jobs = []
    assert node.running()["remedy"] == "`salt rack1 dbbackup.running wait=3600` waits for it"
    monkeypatch.setattr(files, "read", lambda _: "0::/system.slice/hadb-backup.service\n")
    assert node.running()["found"].startswith("the scheduled backup on rack1")
    assert "`systemctl stop hadb-backup.service` there ends it" in node.running()["remedy"]
