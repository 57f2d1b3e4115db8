"""The trial of an option file: what is asked, in which order, and what is left behind."""

from __future__ import annotations

import getpass
import socket
from collections.abc import Callable
from dataclasses import replace
from pathlib import Path
from typing import Any

import pytest
from inline_snapshot import snapshot

from hadb_core.database import db_server, db_trial
from hadb_core.effects import db_client, option_trial
from hadb_core.errors import CommandFailed, Refused, Unreadable
from hadb_core.host import Host
from hadb_core.ops import server as server_ops
from hadb_core.ops import server_trial

CONFIG = """[mysqld]
user = {user}
datadir = {data}
socket = {data}/socket
innodb_buffer_pool_size = 32M
max_conections = 500
sql_mode = FOO
log_bin = /no/such/bin
"""
PILLAR = {
    "innodb_buffer_pool_size": "32M",
    "max-conections": 500,
    "sql_mode": "FOO",
    "log_bin": "/no/such/bin",
}
NO_PROGRAMS = Host(run_all=lambda argv, **_: pytest.fail(f"ran {argv}"))
NO_ACCOUNTS = replace(NO_PROGRAMS, document=lambda: {"database": {"accounts": {}}})


class Server:
    """A server that ends at the first line that it does not like, as real ones do."""

    def __init__(self, **dislikes: str) -> None:
        self.dislikes, self.asked = dislikes, []  # type: dict[str, str], list[str]

    def run_all(self, argv: list[str], **_: Any) -> dict[str, Any]:
        if argv[0] == "setpriv":
            return {"retcode": int(argv[-1] == "/no/such"), "stdout": "", "stderr": ""}
        act = "ask" if "--help" in argv else "start"
        self.asked.append(act)
        file = next(word.partition("=")[2] for word in argv if word.startswith("--defaults-file="))
        for name, words in self.dislikes.items():
            if f"{name} =" in Path(file).read_text() and (act == "ask") == words.startswith("unknown"):
                return {"retcode": 7, "stdout": "", "stderr": f"0 [ERROR] mariadbd: {words} '{name}'\n"}
        return {"retcode": 0, "stdout": "", "stderr": ""}


@pytest.fixture
def judged(monkeypatch: pytest.MonkeyPatch, tmp_path: Path) -> Callable[..., list[str]]:
    """Return a function that judges the option file by a server that is given."""
    monkeypatch.setattr(db_server, "DIRECTORY", str(tmp_path / "run"))
    monkeypatch.setattr(db_client, "which", lambda names: names[0])

    def judge(
        run_all: Any, memory: str = "MemTotal:  1048576 kB\n", config: str = CONFIG, **how: Any
    ) -> list[str]:
        (tmp_path / "meminfo").write_text(memory)
        monkeypatch.setattr(option_trial, "MEMORY", str(tmp_path / "meminfo"))
        monkeypatch.setattr(option_trial, "_ACCEPTED", str(tmp_path / "accepted"))
        monkeypatch.setattr(option_trial, "PACKAGES", str(tmp_path / "packages"))
        text = config.format(user=getpass.getuser(), data=tmp_path)
        found: list[str] = server_trial.faults(Host(run_all=run_all), text, settings=PILLAR, **how)
        assert not (tmp_path / "run").exists()
        return found

    return judge


def test_what_the_server_accepted_is_asked_again_only_after_a_change_of_packages(
    judged: Callable[..., list[str]], tmp_path: Path
) -> None:
    def asked(server: Server, **how: Any) -> list[str]:
        judged(server.run_all, **how)
        return server.asked

    refuses = Server(sql_mode="unknown value")
    assert asked(refuses, start=False) == asked(Server(sql_mode="unknown value"), start=False) != []
    assert asked(Server(), start=False) == ["ask"]
    assert asked(Server(), start=False) == []
    assert asked(Server()) == ["ask", "start"]
    (tmp_path / "packages").write_text("a newer server")
    assert asked(Server(), start=False) == ["ask"]


def test_every_fault_is_told_at_once_with_its_line_of_the_pillar(judged: Callable[..., list[str]]) -> None:
    server = Server(max_conections="unknown variable", sql_mode="unknown value")
    faults = [fault.replace(f"user {getpass.getuser()} ", "user root ") for fault in judged(server.run_all)]
    assert faults == snapshot(
        [
            "hadb:database:settings:log_bin: the server would not start with '/no/such/bin': user root cannot write to directory /no/such. Correct or remove this line",
            "hadb:database:settings:max-conections: the server would not start with '500': unknown variable 'max_conections'. Correct or remove this line",
            "hadb:database:settings:sql_mode: the server would not start with 'FOO': unknown value 'sql_mode'. Correct or remove this line",
        ]
    )
    assert server.asked == ["ask", "ask", "ask"]


def test_what_only_a_start_refuses_is_found_by_a_start(judged: Callable[..., list[str]]) -> None:
    server = Server(sql_mode="cannot start with")
    assert len(judged(server.run_all)) == 2 and server.asked == ["ask", "start", "start"]
    server.asked.clear()
    assert len(judged(server.run_all, start=False)) == 1 and server.asked == ["ask"]


def test_a_value_in_force_that_the_server_replaces_is_refused_but_makes_no_node_unfit(judged) -> None:
    def run_all(_argv: list[str], **_: Any) -> dict[str, Any]:
        return {
            "retcode": 0,
            "stdout": "Variables\n---------- -----\ninnodb-buffer-pool-size 5242880\n",
            "stderr": "",
        }

    assert judged(run_all, start=False, strict=False) == []
    (fault,) = judged(run_all, start=False)
    assert fault.endswith("the server takes 5242880 instead of 32M; write `innodb_buffer_pool_size: 5242880`")


def test_buffers_are_compared_with_the_memory_of_the_node(judged: Callable[..., list[str]]) -> None:
    (fault, _) = judged(Server().run_all, memory="MemFree: 1 kB\nMemTotal:   32768 kB\n")
    assert fault == snapshot(
        "hadb:database:settings:innodb_buffer_pool_size: the server would not start with '32M': the server's buffers need 0.1 GiB, this node has 0.0 GiB of memory. Correct or remove this line"
    )
    with pytest.raises(Unreadable, match="no line MemTotal"):
        judged(Server().run_all, memory="")


@pytest.mark.parametrize("said", ["Killed", ""])
def test_a_trial_that_ends_without_a_word_of_the_server_is_no_answer(
    judged: Callable[..., list[str]], said: str
) -> None:
    def run_all(argv: list[str], **_: Any) -> dict[str, Any]:
        return {"retcode": 0 if argv[0] == "setpriv" else 137, "stdout": "", "stderr": said}

    with pytest.raises(CommandFailed):
        judged(run_all)


def test_without_room_nothing_is_tried(
    judged: Callable[..., list[str]], monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(db_trial, "NEEDED", {"mariadb": 1 << 40})
    with pytest.raises(Refused, match="MiB of free space"):
        judged(Server().run_all)


def test_the_pillar_is_judged_before_its_file_is_there(
    monkeypatch: pytest.MonkeyPatch, tmp_path: Path
) -> None:
    database = {
        "flavour": "mariadb", "binary": "/b", "datadir": "/d/m", "socket": "/s", "pid_file": "/p", "error_log": "/l",
        "port": 3306, "bind_address": "::", "settings": {"x": 1}, "user": {"name": "mysql"}, "config_file": str(tmp_path / "c"),
    }  # fmt: skip
    asked: list[tuple[Any, ...]] = []
    monkeypatch.setattr(
        server_trial, "faults", lambda _host, *given, **how: asked.append((*given, how)) or ["no"]
    )
    document = {"database": database, "backup": {}, "storage": {"filesystem": {"mount_point": "/d"}}}
    assert server_trial.of_pillar(NO_PROGRAMS, document) == ["no"]
    (text, *rest, how) = asked[0]
    assert "x = 1" in text and rest == ["mariadb", "/b", {"x": 1}]
    assert how == {"start": True, "path": str(tmp_path / "c"), "mount_point": "/d"}
    (tmp_path / "c").write_text(text)
    server_trial.of_pillar(NO_PROGRAMS, document)
    assert asked[1][4]["start"] is False
    monkeypatch.undo()
    monkeypatch.setattr(db_client, "which", lambda names: "")
    assert server_trial.of_pillar(NO_PROGRAMS, document) == []


def test_a_named_time_zone_is_looked_up_where_the_database_runs(
    monkeypatch: pytest.MonkeyPatch, tmp_path: Path
) -> None:
    document = {"vips": {"a": {"address": "v"}}, "database": {"port": 1, "accounts": {"nova": {}}}}
    host = replace(NO_PROGRAMS, document=lambda: document)
    monkeypatch.setattr(
        server_ops, "reachable", lambda *_, zone: {"ok": True, "known": int(zone == "Europe/Berlin")}
    )
    chosen = {"socket": "/nonexistent"}
    for zone, known in {
        "": True,
        "SYSTEM": True,
        "+01:00": True,
        "Europe/Berlin": True,
        "Europe/Brelin": False,
    }.items():
        assert (
            server_trial._zone_is_known(host, {**chosen, "default_time_zone": zone}, str(tmp_path / "c"))
            is known
        )
    (tmp_path / "c").write_text("[mysqld]\ndefault_time_zone = Europe/Brelin\n")
    assert server_trial._zone_is_known(
        host, {**chosen, "default_time_zone": "Europe/Brelin"}, str(tmp_path / "c")
    )
    assert (
        server_trial._zone_is_known(NO_ACCOUNTS, {**chosen, "default_time_zone": "UTC"}, "/nonexistent")
        is False
    )


def test_what_the_instance_was_made_with_stays(judged: Callable[..., list[str]], tmp_path: Path) -> None:
    old = tmp_path / "old.cnf"
    old.write_text("[mysqld]\ninnodb_page_size = 32k\n")
    assert len(judged(Server().run_all, path=str(old))) == 1
    (tmp_path / "mysql").mkdir()
    assert "innodb_page_size" not in PILLAR and len(judged(Server().run_all, path=str(old))) == 2


def test_a_misplaced_path_may_change_only_while_the_server_in_force_is_stopped(judged, tmp_path):
    old = tmp_path / "old.cnf"
    old.write_text(f"[mysqld]\ndatadir = {tmp_path}\nsocket = {tmp_path}/old\ninnodb_undo_directory = /ssd\n")
    (tmp_path / "mysql").mkdir()

    def refused():
        return any("innodb_undo_directory was" in one for one in judged(Server().run_all, path=str(old)))

    assert not refused()
    with socket.socket(socket.AF_UNIX) as running:
        running.bind(str(tmp_path / "old"))
        assert refused()


def test_an_option_file_needs_no_socket(judged, tmp_path):
    old = tmp_path / "old.cnf"
    old.write_text(f"[mysqld]\ndatadir = {tmp_path}\n")
    (tmp_path / "mysql").mkdir()
    bare = "[mysqld]\nuser = {user}\ndatadir = {data}\n"
    assert judged(Server().run_all, config=bare, path=str(old)) == []
    assert server_trial._zone_is_known(NO_ACCOUNTS, {"default_time_zone": "UTC"}, str(old)) is False
