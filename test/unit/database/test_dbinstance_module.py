"""An instance is whole or not there; one server at a time; what a server says is told, what it hides is an error."""

from __future__ import annotations

import os
import pwd
import signal
import subprocess
import sys
from pathlib import Path
from typing import Any

import pytest
from captured import FIXTURES, FLAVOURS

from hadb_core.database import db_datadir, db_server
from hadb_core.effects import db_client, processes
from hadb_core.effects.private_server import PrivateServer
from hadb_core.errors import CommandFailed, Refused, Unreadable
from hadb_core.host import Host
from hadb_core.ops import server, server_instance
from refusal import refused
from support import load

ME = pwd.getpwuid(os.geteuid()).pw_name
NOBODY_THERE = "ERROR 2002 (HY000): Can't connect to local server through socket\n"


class Node:
    """The module with commands that answer from ``answers`` (a text in the command or its SQL -> code, out, err)."""

    def __init__(self, monkeypatch: pytest.MonkeyPatch, tmp_path: Path) -> None:
        self.ran: list[list[str]] = []
        self.answers: dict[str, Any] = {}
        monkeypatch.setattr(db_client, "which", lambda names: f"/usr/sbin/{names[0]}")
        monkeypatch.setattr(db_server, "DIRECTORY", str(tmp_path / "run"))
        monkeypatch.setattr(db_server, "SOCKET", str(tmp_path / "run/mysqld.sock"))
        self.host = Host(run_all=self.run_all, pillar={"a": {"b": "secret-1"}})
        self.module = load("_modules/dbinstance.py", host=self.host)

    def run_all(self, argv: list[str], stdin: str | None = None, **_: Any) -> dict[str, Any]:
        self.ran.append(argv)
        text = " ".join(argv) + (stdin or "")
        answer = next((value for key, value in self.answers.items() if key in text), (0, "", ""))
        code, out, err = answer(argv) if callable(answer) else answer
        return {"retcode": code, "stdout": out, "stderr": err}


@pytest.fixture
def node(monkeypatch, tmp_path):
    return Node(monkeypatch, tmp_path)


def test_what_is_at_a_data_directory_is_told(node, tmp_path):
    datadir = tmp_path / "mysql"
    assert server_instance.place(str(datadir), "/") == db_datadir.Place(mounted=True, entries=None, signs=[])
    (datadir / "mysql").mkdir(parents=True)
    (datadir / "mysql/global_priv.frm").touch()
    Path(db_datadir.partial_of(str(datadir))).mkdir()
    assert server_instance.place(str(datadir), "/no/such/mount") == db_datadir.Place(
        mounted=False, entries=["mysql"], signs=["mysql/global_priv.frm"], owner=os.geteuid(), partial=True
    )


def test_a_user_that_does_not_exist_has_no_id(node):
    assert (server_instance.user_id("root"), server_instance.user_id("no-such-user")) == (0, None)


def made(flavour: str, whole: bool = True) -> Any:
    def install(argv: list[str]) -> tuple[int, str, str]:
        draft = Path(next(word for word in argv if word.startswith("--datadir=")).removeprefix("--datadir="))
        assert (draft / db_datadir.PARTIAL).exists()
        (draft / "mysql").mkdir()
        for sign in (db_datadir.SIGNS[flavour], "ibdata1") if whole else ():
            (draft / sign).touch()
        return 0, "", ""

    return install


def test_an_instance_gets_its_name_when_it_is_complete(node, tmp_path):
    node.answers["mariadb-install-db"] = made("mariadb")
    datadir = tmp_path / "mysql"
    server_instance.initialise(node.host, str(datadir), "mariadb", ME)
    assert (datadir / db_datadir.MARKER).exists() and not (datadir / db_datadir.PARTIAL).exists()
    assert [argv[0] for argv in node.ran] == ["mariadb-install-db", "sync", "sync"]


def test_an_installer_that_made_half_an_instance_leaves_no_data_directory(node, tmp_path):
    node.answers["mariadb-install-db"] = made("mariadb", whole=False)
    datadir = tmp_path / "mysql"
    with refused(
        Unreadable,
        "cannot read the output of mariadb's initialisation: {tmp}/mysql.hadb-partial holds no complete instance afterwards",
        tmp=tmp_path,
    ):
        server_instance.initialise(node.host, str(datadir), "mariadb", ME)
    assert not datadir.exists()
    server_instance.discard_partial(node.host, str(datadir))
    assert list(tmp_path.iterdir()) == []


def test_mysql_s_root_gets_in_by_the_socket_before_the_instance_has_its_name(node, tmp_path, monkeypatch):
    node.answers |= {
        "--initialize-insecure": made("mysql"),
        "start-stop-daemon": lambda argv: serving(tmp_path),
    }
    node.answers["'datadir'"] = (0, f'{{"datadir": "{tmp_path}/mysql.hadb-partial/"}}\n', "")
    server_instance.initialise(node.host, str(tmp_path / "mysql"), "mysql", ME)
    words = [argv[0] for argv in node.ran]
    assert words.index("start-stop-daemon") < words.index("sync") and (tmp_path / "mysql").exists()


def serving(tmp_path: Path) -> tuple[int, str, str]:
    (tmp_path / "run/mysqld.sock").touch()
    return 0, "", ""


def test_left_overs_that_a_process_still_uses_are_kept(node, tmp_path):
    draft = tmp_path / "mysql.hadb-partial"
    draft.mkdir()
    # Its first line says that the kernel shows its arguments: Popen returns a moment before.
    process = subprocess.Popen([sys.executable, "-c", "import time; print(flush=True); time.sleep(60)", str(draft)],
                               stdout=subprocess.PIPE)  # fmt: skip
    assert process.stdout
    process.stdout.readline()
    try:
        with pytest.raises(Refused, match=f"used by process.*{process.pid}"):
            server_instance.discard_partial(node.host, str(tmp_path / "mysql"))
    finally:
        process.kill()
        process.wait()
    assert draft.exists()


def test_a_server_answers_or_is_not_there_or_is_ill(node, tmp_path):
    socket = tmp_path / "sock"
    assert node.module.ping(str(socket)) is False
    socket.touch()
    node.answers["SELECT"] = (0, '{"datadir": "/dbmnt/mysql/"}\n', "")
    assert node.module.ping(str(socket), "/dbmnt/mysql") is True
    with refused(
        Refused,
        "the server on {tmp}/sock has its data in /dbmnt/mysql/, not in /srv. What to do: find out who started it; only the cluster may start a server here",
        tmp=tmp_path,
    ):
        node.module.ping(str(socket), "/srv")
    node.answers["SELECT"] = (1, "", NOBODY_THERE)
    assert node.module.ping(str(socket)) is False
    node.answers["SELECT"] = (1, "", "ERROR 1045 (28000): Access denied\n")
    with refused(
        db_client.RootRefused,
        "hadb cannot log in to the database as root: ERROR 1045 (28000): Access denied. What to do: log in on this node with root's password, and run: ALTER USER 'root'@'localhost' IDENTIFIED VIA unix_socket; (MySQL: IDENTIFIED WITH auth_socket). Without one: docs/runbook.md#root-unusable",
    ):
        node.module.ping(str(socket))
    assert node.module.health(str(socket))["ok"] is False


def test_a_server_that_runs_is_used(node, tmp_path):
    (tmp_path / "sock").touch()
    node.answers["SELECT"] = (0, '{"datadir": "/dbmnt/mysql/"}\n', "")
    assert server_instance.serve(node.host, "/dbmnt/mysql", "mariadb", str(tmp_path / "sock")) == str(
        tmp_path / "sock"
    )


def test_no_second_server_beside_one_that_does_not_answer(node, tmp_path, monkeypatch):
    (tmp_path / "pid").write_text(f"{os.getpid()}\n")
    monkeypatch.setattr(db_server, "NAMES", (processes.name(os.getpid()),))
    with refused(
        Refused,
        "process {pid} of {tmp}/pid does not answer on /no.sock. What to do: it is starting, recovering or hung: wait, or see the error log",
        tmp=tmp_path,
        pid=os.getpid(),
    ):
        server_instance.serve(node.host, str(tmp_path), "mariadb", "/no.sock", str(tmp_path / "pid"))


def test_a_temporary_server_is_started_where_no_cluster_manages_one(node, tmp_path):
    node.answers |= {
        "cibadmin": (105, "", ""),
        "start-stop-daemon": lambda argv: serving(tmp_path),
        "'datadir'": (0, f'{{"datadir": "{tmp_path}"}}\n', ""),
    }
    assert (
        server_instance.serve(node.host, str(tmp_path), "mariadb", "/no.sock", "/no.pid") == db_server.SOCKET
    )
    argv = next(argv for argv in node.ran if argv[0] == "start-stop-daemon")
    place = db_server.DIRECTORY
    assert argv == [
        "start-stop-daemon", "--start", "--background", "--make-pidfile", f"--pidfile={place}/guard.pid",
        "--exec", "/usr/bin/timeout", "--", "--kill-after=60", "1800",
        "/usr/sbin/mariadbd", "--defaults-file=/etc/hadb/my.cnf", f"--datadir={tmp_path}", f"--user={ME}",
        "--skip-networking", f"--socket={place}/mysqld.sock", f"--pid-file={place}/mysqld.pid",
        f"--log-error={place}/error.log",
    ]  # fmt: skip


@pytest.mark.parametrize("log", ["InnoDB: corrupted\n", None])
def test_a_temporary_server_that_ends_at_once_says_why(node, tmp_path, log):
    def dies(argv):
        if log:
            (tmp_path / "run/error.log").write_text(log)
        return 0, "", ""

    node.answers |= {"cibadmin": (102, "", ""), "start-stop-daemon": dies}
    with pytest.raises(Unreadable, match="InnoDB: corrupted" if log else "it wrote no log"):
        server_instance.serve(node.host, str(tmp_path), "mysql", "/no.sock", "/no.pid")


def test_a_temporary_server_that_never_answers_is_not_waited_for_for_ever(node, tmp_path, monkeypatch):
    def hangs(argv):
        (tmp_path / "run/guard.pid").write_text(str(os.getpid()))
        return 0, "", ""

    monkeypatch.setattr(server_instance, "_SECONDS_TO_START", 0.05)
    node.answers |= {"cibadmin": (102, "", ""), "start-stop-daemon": hangs}
    with refused(
        Unreadable,
        "cannot read the output of the database server: the temporary server did not start within 0 s",
    ):
        server_instance.serve(node.host, str(tmp_path), "mariadb", "/no.sock", "/no.pid")


def test_without_cibadmin_no_cluster_manages_anything(node, monkeypatch):
    monkeypatch.setattr(db_client, "which", lambda names: "")
    assert server_instance._cluster_manages(node.host, "/dbmnt/mysql") is False


def test_the_temporary_server_is_ended_by_name_and_place(node, tmp_path, monkeypatch):
    (tmp_path / "run").mkdir()
    process = subprocess.Popen(
        ["/usr/bin/timeout", "60", sys.executable, "-c", "import time; time.sleep(60)", db_server.SOCKET]
    )
    other = subprocess.Popen([sys.executable, "-c", "import time; time.sleep(60)"])
    try:
        while process.pid not in PrivateServer(db_server.DIRECTORY).pids():
            assert process.poll() is None
        server_instance.release()
        assert process.wait() in (-signal.SIGTERM, 124, 128 + signal.SIGTERM) and other.poll() is None
    finally:
        other.kill()
        other.wait()
    assert not (tmp_path / "run").exists()


def test_a_process_that_has_ended_has_no_name(node):
    process = subprocess.Popen(["true"])
    process_id = process.pid
    while b"\nState:\tZ" not in Path(f"/proc/{process_id}/status").read_bytes():
        pass
    assert processes.name(process_id) == ""  # a zombie
    process.wait()
    assert processes.name(process_id) == "" and processes._is_here(process_id) is False


@pytest.mark.parametrize("text", ["", "x", None])
def test_a_pid_file_without_a_number_names_nobody(node, tmp_path, text):
    if text is not None:
        (tmp_path / "pid").write_text(text)
    assert processes.pid_in(str(tmp_path / "pid")) == 0


@pytest.mark.parametrize("suite", sorted(FLAVOURS))
def test_health_and_durability_of_a_real_server(node, suite):
    node.answers["'max_connections'"] = (0, (FIXTURES / suite / "health.jsonl").read_text(), "")
    node.answers["innodb_doublewrite"] = (0, (FIXTURES / suite / "durability.jsonl").read_text(), "")
    health = node.module.health()
    assert (health["ok"], health["error"], health["upgrade_due"]) == (True, "", False) and health["version"]
    assert set(node.module.durability()) == {"safe", "faults", "settings"}


def test_a_server_without_answer_is_not_healthy(node):
    node.answers["SELECT"] = (1, "", NOBODY_THERE)
    assert node.module.health() == {"ok": False, "error": NOBODY_THERE.strip()}


def test_system_tables_of_an_older_series_are_told(node, tmp_path):
    (tmp_path / "mariadb_upgrade_info").write_text("10.11.6-MariaDB")
    node.answers["SELECT"] = (0, f'{{"datadir": "{tmp_path}", "version": "11.8.6-MariaDB"}}\n', "")
    assert node.module.health()["upgrade_due"] is True


@pytest.mark.parametrize("flavour", ["mariadb", "mysql"])
def test_what_waits_for_the_next_start_is_told(node, tmp_path, flavour):
    (tmp_path / "my.cnf").write_text("[mysqld]\nmax_connections = 4096\nport = 3306\n")
    node.answers["VARIABLE_NAME"] = (
        0,
        '{"name": "MAX_CONNECTIONS", "value": "151"}\n{"name": "port", "value": "3306"}\n',
        "",
    )
    assert "does not run on this node" in node.module.pending(flavour=flavour, socket="/nonexistent")["error"]
    node.answers["@@datadir"] = (0, '{"datadir": "/d"}\n', "")
    assert node.module.pending(str(tmp_path / "my.cnf"), str(tmp_path), flavour) == {
        "max_connections": {"file": "4096", "in_force": "151"}
    }


def test_a_client_s_login_is_tried_without_a_password_on_the_command_line(node):
    def answer(argv):
        assert "secret-1" not in " ".join(argv)
        return 0, '{"version": "11.8.6"}\n', ""

    node.answers["--protocol=tcp"] = answer
    assert node.module.reachable("10.20.0.50", 3306, "nova", "a:b") == {
        "ok": True,
        "version": "11.8.6",
        "error": "",
    }
    node.answers["--protocol=tcp"] = (1, "", "ERROR 1045\n")
    assert node.module.reachable("10.20.0.50", 3306, "nova", "a:b") == {
        "ok": False,
        "version": "",
        "error": "ERROR 1045",
    }


def test_the_installed_programs_are_told(node, monkeypatch):
    node.answers["--version"] = lambda argv: (0, f"{argv[0]} Ver 1\n", "")
    assert node.module.versions() == {
        "server": "/usr/sbin/mariadbd Ver 1",
        "client": "/usr/sbin/mariadb Ver 1",
    }
    monkeypatch.setattr(db_client, "which", lambda names: "")
    assert node.module.versions() == {}


def test_a_running_server_takes_what_it_can_and_keeps_the_rest(node, monkeypatch):
    monkeypatch.setattr(db_client, "note_online", lambda socket, names: [waiting.pop(name) for name in names])
    waiting = {
        "max_connections": {"file": "500", "in_force": "151"},
        "performance_schema": {"file": "ON", "in_force": "OFF"},
    }
    monkeypatch.setattr(server, "pending", lambda *asked: dict(waiting))
    node.answers["`max_connections` = 500"] = (0, "", "")
    node.answers["`performance_schema`"] = (
        1,
        "",
        "ERROR 1238 (HY000) at line 2: Variable is a read only variable",
    )
    settled = node.module.settle()
    assert (list(settled["done"]), list(settled["left"])) == (["max_connections"], ["performance_schema"])
    node.answers["`performance_schema`"] = (1, "", NOBODY_THERE)
    with pytest.raises(CommandFailed):
        node.module.settle()
    waiting = {"error": "The database does not run on this node."}
    with pytest.raises(Refused, match="does not run on this node"):
        node.module.settle()
