"""hadb's own logins find on a real server what the client program finds."""

from __future__ import annotations

import os
import signal
import socket
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import chroots
import pytest
from database_chroot import Node, small

from hadb_core import process
from hadb_core.effects import db_client, db_logins

pytestmark = pytest.mark.skipif(os.geteuid() != 0, reason="needs root")

HERE, PASSWORD = "127.0.0.1", "pass wörd\\n€"
_BY = "IDENTIFIED BY 'pass wörd\\\\n€'"
# What follows `CREATE USER name`. The first is the client program's in any case.
WORKING = {"first": _BY, "plain": _BY, "again": _BY}
BROKEN = {
    "other_password": "IDENTIFIED BY 'another'",
    "locked": f"{_BY} ACCOUNT LOCK",
    "expired": f"{_BY} PASSWORD EXPIRE",
    "certified": f"{_BY} REQUIRE X509",
    "elsewhere": f"@'192.0.2.1' {_BY}",
    # An account for this very address hides that for all.
    "hidden": f"{_BY}; CREATE USER hidden@'{HERE}' IDENTIFIED BY 'another'",
}


class Server:
    """A running server, and the client programs that were started against it."""

    def __init__(self, node: Node) -> None:
        self.node, self.clients = node, 0
        settings = small(node.flavour)
        self.port = settings["port"]
        node.made(settings)
        node.start()

    def create(self, accounts: dict[str, str]) -> dict[str, str]:
        made = (f"CREATE USER {name}{' ' * (how[0] != '@')}{how};" for name, how in accounts.items())
        self.node.sql("SET NAMES utf8mb4;" + "".join(made))
        return dict.fromkeys(accounts, PASSWORD)

    def run_all(self, argv: list[str], **how: Any) -> Any:
        self.clients += 1
        return process.bounded(self.node._argv(argv), **how)

    def errors(self, passwords: dict[str, str]) -> dict[str, str]:
        self.clients = 0
        return db_logins.errors(
            self.run_all, HERE, self.port, passwords, needs_tls=self.node.flavour == "mysql"
        )


@pytest.fixture(params=[*chroots.EACH_SERVER, *chroots.in_faults("mysql-8.4")])
def server(
    request: pytest.FixtureRequest, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> Iterator[Server]:
    node = Node(request.param, tmp_path)
    monkeypatch.setattr(db_client, "program", lambda: "mariadb" if node.flavour == "mariadb" else "mysql")
    try:
        yield Server(node)
    finally:
        node.stop(signal.SIGKILL)


def test_each_account_is_judged_as_by_the_client_and_with_one_client_for_all(server: Server) -> None:
    passwords = server.create(WORKING | {"secure": f"{_BY} REQUIRE SSL"} | BROKEN) | {"missing": PASSWORD}
    # The second time MySQL has the passwords in its cache.
    for _ in range(2):
        found = server.errors(passwords)
        # For an account that it lacks, MySQL pretends a plugin by chance.
        assert server.clients <= (3 if server.node.flavour == "mysql" else 1)
        assert {name for name, error in found.items() if error} - {"secure"} == {*BROKEN, "missing"}
    for name, error in found.items():
        told = db_client.reachable(server.run_all, HERE, server.port, name, PASSWORD)["error"]
        # The client repeats a statement that has failed, or refuses an expired password by itself.
        assert told == error or (name == "expired" and "password" in error.lower()), name
    assert "wörd" not in str(found)


def test_a_second_password_works_and_another_plugin_is_left_to_the_client(server: Server) -> None:
    passwords, secret = server.create(WORKING), _BY.removeprefix("IDENTIFIED BY ")
    if server.node.flavour == "mysql":
        passwords |= server.create(
            {"two": f"{_BY}; ALTER USER two IDENTIFIED BY 'new' RETAIN CURRENT PASSWORD"}
        )
    else:
        server.node.sql("INSTALL SONAME 'auth_ed25519'")
        native = "mysql_native_password USING PASSWORD({})"
        passwords |= server.create(
            {
                "two": f"IDENTIFIED VIA {native.format(repr('new'))} OR {native.format(secret)}",
                "edwards": f"IDENTIFIED VIA ed25519 USING PASSWORD({secret})",
            }
        )
    assert server.errors(passwords) == dict.fromkeys(passwords, "")
    assert server.clients == 1 + ("edwards" in passwords)


def test_an_address_that_refuses_or_never_greets_is_tried_once_for_all(server: Server) -> None:
    passwords = server.create(WORKING)
    with socket.socket() as silent:
        silent.bind((HERE, 0))
        server.port = silent.getsockname()[1]
        for prepare in (lambda: None, silent.listen):
            prepare()
            found = server.errors(passwords)
            assert found.keys() == passwords.keys() and all(found.values()) and server.clients == 1
