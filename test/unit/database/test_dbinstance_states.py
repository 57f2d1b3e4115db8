"""The database's conditions: a test run shows what the real one reports, starts nothing, and changes nothing."""

from __future__ import annotations

from typing import Any

import pytest
from inline_snapshot import snapshot

from hadb_core.database import db_datadir
from hadb_core.effects import db_client
from hadb_core.errors import HadbError
from hadb_core.host import Host
from hadb_core.ops import server, server_instance
from support import load

DATADIR, MOUNT = "/dbmnt/mysql", "/dbmnt"
CONTENT = {
    "presets": ["openstack_nova"],
    "databases": {"glance": {"charset": "utf8mb3"}},
    "accounts": {"nova": {}},
}


class World:
    """A node with a volume; effects act on it, ``did`` holds those that change or start something."""

    def __init__(
        self,
        monkeypatch: pytest.MonkeyPatch,
        *,
        mounted: bool = True,
        instance: bool = False,
        running: bool = False,
        **changed: Any,
    ) -> None:
        self.place = {
            "mounted": mounted,
            "entries": None,
            "signs": [],
            "owner": None,
            "partial": False,
            **changed,
        }
        if instance:
            self._make()
        self.running, self.temporary, self.did = running, False, []
        self.release_fails = False
        monkeypatch.setattr(server, "ping", lambda _host, socket, datadir: self.running)
        monkeypatch.setattr(
            server_instance, "place", lambda datadir, mount_point: db_datadir.Place(**self.place)
        )
        monkeypatch.setattr(server_instance, "user_id", lambda user: 3306)
        for operation in (self.initialise, self.discard_partial, self.serve, self.release):
            monkeypatch.setattr(server_instance, operation.__name__, operation)

    def _make(self) -> None:
        self.place |= {
            "entries": ["ibdata1", db_datadir.MARKER],
            "signs": [db_datadir.SIGNS["mariadb"]],
            "owner": 3306,
        }

    def initialise(self, _host: Host, **args: Any) -> None:
        self.did.append("initialise")
        self._make()

    def discard_partial(self, _host: Host, datadir: str) -> None:
        self.did.append("discard_partial")
        self.place["partial"] = False

    def serve(self, _host: Host, *args: str) -> str:
        self.did.append("serve")
        self.temporary = not self.running
        return "/run/mysqld/mysqld.sock" if self.running else "/run/hadb/database/mysqld.sock"

    def release(self) -> None:
        self.did.append("release")
        self.temporary = False
        if self.release_fails:
            raise HadbError("the temporary server did not stop")

    def run_all(self, *_: Any, **__: Any) -> dict[str, Any]:
        return {"retcode": 1, "stdout": "", "stderr": "ERROR 1044 (42000): no"}

    def states(self, test: bool, passwords: bool = True) -> Any:
        pillar = {"hadb": {"database": {"accounts": {"nova": {"password": "x"} if passwords else {}}}}}
        return load(
            "_states/dbinstance.py", opts={"test": test}, host=Host(run_all=self.run_all, pillar=pillar)
        )

    def content(self, test: bool, **how: Any) -> dict[str, Any]:
        return self.states(test, **how).content_present(DATADIR, MOUNT, "mariadb", **CONTENT)


@pytest.mark.parametrize("partial", [False, True])
def test_an_instance_is_made_once_and_predicted_exactly(partial, monkeypatch):
    world = World(monkeypatch, partial=partial)
    predicted = world.states(True).initialised(DATADIR, MOUNT, "mariadb")
    assert predicted["result"] is None and world.did == []
    real = world.states(False).initialised(DATADIR, MOUNT, "mariadb")
    assert (real["result"], real["changes"]) == (True, predicted["changes"])
    assert world.did == ["discard_partial"] * partial + ["initialise"]
    assert world.states(False).initialised(DATADIR, MOUNT, "mariadb")["changes"] == {}


def test_an_instance_is_made_only_on_the_mounted_volume(monkeypatch):
    world = World(monkeypatch, mounted=False)
    assert world.states(True).initialised(DATADIR, MOUNT, "mariadb")["result"] is None
    assert world.states(False).initialised(DATADIR, MOUNT, "mariadb")["result"] is False
    assert world.did == []


def test_a_test_run_before_there_is_an_instance_predicts_all_of_it(monkeypatch):
    world = World(monkeypatch, mounted=False)
    predicted = world.content(True)
    assert world.did == []
    assert {"database nova", "database glance", "account nova@%", "grant of nova@% on nova"} <= set(
        predicted["changes"]
    )


def test_a_test_run_starts_no_server_and_says_that_nothing_is_known(monkeypatch):
    world = World(monkeypatch, instance=True)
    predicted = world.content(True)
    assert (world.did, predicted["changes"]["contents"]["old"]) == snapshot(([], "unknown, no server runs"))


def test_an_account_without_a_password_fails_before_anything_is_started(monkeypatch):
    world = World(monkeypatch, instance=True)
    ret = world.content(False, passwords=False)
    assert (
        ret["result"] is False
        and "hadb:database:accounts:nova:password" in ret["comment"]
        and world.did == []
    )


def test_a_temporary_server_that_stays_fails_the_state(monkeypatch):
    world = World(monkeypatch, instance=True)
    world.release_fails = True
    ret = world.content(False)
    assert ret["result"] is False and "did not stop" in ret["comment"]


@pytest.mark.parametrize("running", [True, False])
def test_only_a_temporary_server_is_ended_also_when_a_step_fails(running, monkeypatch):
    monkeypatch.setattr(db_client, "which", lambda names: f"/usr/bin/{names[0]}")
    world = World(monkeypatch, instance=True, running=running)
    ret = world.content(False)
    assert ret["result"] is False and "ERROR 1044" in ret["comment"]
    assert world.did == ["serve"] + ["release"] * (not running)
