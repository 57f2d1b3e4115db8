"""The client program: which one is taken, what it is given, and what is told when it fails."""

from __future__ import annotations

from collections.abc import Callable
from pathlib import Path
from typing import Any

import pytest

from hadb_core.database import db_server, db_sql
from hadb_core.effects import db_client
from hadb_core.errors import CommandFailed, NotReady, Refused, Unreadable
from refusal import refused


@pytest.fixture
def install(monkeypatch: pytest.MonkeyPatch, tmp_path: Path) -> Callable[[str], str]:
    """Return a function that installs a program in the only directory that is looked into."""
    monkeypatch.setattr("hadb_core.process._SYSTEM_FOLDERS", (str(tmp_path),))

    def make(name: str) -> str:
        (tmp_path / name).write_text("")
        (tmp_path / name).chmod(0o755)
        return str(tmp_path / name)

    return make


def answering(out: str = "", code: int = 0, err: str = "") -> tuple[list[Any], Callable[..., dict[str, Any]]]:
    asked: list[Any] = []

    def run_all(argv: list[str], **given: Any) -> dict[str, Any]:
        asked.append((argv, given["stdin"]))
        return {"retcode": code, "stdout": out, "stderr": err}

    return asked, run_all


def test_mariadbs_own_client_is_preferred_and_mysqls_taken_where_it_is_alone(
    install: Callable[[str], str],
) -> None:
    mysql = install("mysql")
    assert db_client.program() == mysql
    mariadb = install("mariadb")
    assert db_client.program() == mariadb
    assert db_client.which(("nothing", "mysql")) == mysql and db_client.which(("nothing",)) == ""


def test_a_node_without_a_client_is_refused_with_what_to_do(install: Callable[[str], str]) -> None:
    with refused(
        Refused,
        "no database client is installed on this node. What to do: run `state.apply hadb.package` first",
    ):
        db_client.program()


def test_the_server_is_found_under_the_name_that_its_packages_give_it(install: Callable[[str], str]) -> None:
    with refused(
        NotReady,
        "no mariadb server is installed on this node. What to do: run `state.apply hadb.package` first",
    ):
        db_client.server("mariadb", "/nonexistent/mysqld")
    mariadbd = install("mariadbd")
    assert db_client.server("mariadb", "/nonexistent/mysqld") == mariadbd
    mysqld = install("mysqld")
    assert db_client.server("mariadb", mysqld) == db_client.server("mysql", "/nonexistent/mysqld") == mysqld


def test_a_query_goes_in_by_stdin_behind_the_preamble_and_comes_out_as_rows(
    install: Callable[[str], str],
) -> None:
    asked, run_all = answering('{"a": 1}\n{"a": 2}\n')
    client = install("mariadb")
    assert db_client.query(run_all, "SELECT 1;", "/run/s") == [{"a": 1}, {"a": 2}]
    assert asked == [(db_server.local_client(client, "/run/s"), db_sql.PREAMBLE + "SELECT 1;")]


def test_an_answer_that_is_no_row_names_the_client(install: Callable[[str], str]) -> None:
    client = install("mysql")
    with refused(
        Unreadable, "cannot read the output of {client}: a line is not JSON (line: 'oops')", client=client
    ):
        db_client.query(answering("oops")[1], "SELECT 1;", "/run/s")


def test_statements_are_executed_and_their_answer_is_not_read(install: Callable[[str], str]) -> None:
    asked, run_all = answering("no row")
    client = install("mariadb")
    db_client.execute(run_all, "FLUSH PRIVILEGES;", "/run/s")
    assert asked == [(db_server.local_client(client, "/run/s"), db_sql.PREAMBLE + "FLUSH PRIVILEGES;")]


@pytest.mark.parametrize("call", [db_client.query, db_client.execute])
def test_a_failure_tells_the_error_line_and_nothing_of_the_statement(
    install: Callable[[str], str], call: Any
) -> None:
    client = install("mariadb")
    _, run_all = answering(
        "secret out", 3, "--------------\nCREATE USER canary\n--------------\nERROR 1 (x): no"
    )
    with pytest.raises(CommandFailed) as error:
        call(run_all, "CREATE USER canary", "/run/s")
    argv = db_server.local_client(client, "/run/s")
    assert (error.value.argv, error.value.code, error.value.out, error.value.err) == (
        tuple(argv),
        3,
        "",
        "ERROR 1 (x): no",
    )
    with refused(
        CommandFailed,
        "`{client} --no-defaults --protocol=socket --socket=/run/s --user=root --batch --raw --skip-column-names --binary-mode --default-character-set=utf8mb4 --skip-ssl` exited with code 3: ERROR 1 (x): no",
        client=client,
    ):
        raise error.value
    assert error.value.__cause__ is None and error.value.__suppress_context__


def test_a_root_that_needs_a_password_is_told_with_the_way_back(install: Callable[[str], str]) -> None:
    install("mariadb")
    denied = "ERROR 1045 (28000): Access denied for user 'root'@'localhost' (using password: NO)"
    with refused(
        db_client.RootRefused,
        f"hadb cannot log in to the database as root: {denied}. What to do: log in on this node with root's password, and run: ALTER USER 'root'@'localhost' IDENTIFIED VIA unix_socket; (MySQL: IDENTIFIED WITH auth_socket). Without one: docs/runbook.md#root-unusable",
    ):
        db_client.query(answering(code=1, err=denied)[1], "SELECT 1;", "/run/s")
