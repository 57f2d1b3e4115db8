"""The contents of a server, read from captured answers of real ones."""

from __future__ import annotations

import pytest
from captured import FIXTURES, FLAVOURS, rows

from hadb_core.database import db_accounts, db_password
from hadb_core.effects import db_client
from hadb_core.errors import CommandFailed
from hadb_core.host import Host
from support import load


@pytest.fixture(params=sorted(FLAVOURS))
def suite(request, monkeypatch):
    monkeypatch.setattr(db_client, "which", lambda names: f"/usr/bin/{names[0]}")
    return request.param


def module(suite):
    def run_all(argv, stdin, **_):
        name = "columns" if db_accounts.COLUMNS in stdin else "content"
        return {"retcode": 0, "stdout": (FIXTURES / suite / f"{name}.jsonl").read_text(), "stderr": ""}

    return load("_modules/dbcontent.py", host=Host(run_all=run_all))


def test_databases_with_odd_names_are_read(suite):
    databases = module(suite).databases(FLAVOURS[suite])
    assert databases["nova_api"] == {"charset": "utf8mb3", "collation": "utf8mb3_general_ci"}
    assert databases['odd "name"\\']["charset"] == "utf8mb4"


def test_grants_are_read_with_and_without_escapes(suite):
    grants = module(suite).grants(FLAVOURS[suite])
    monitor = "BINLOG MONITOR" if FLAVOURS[suite] == "mariadb" else "REPLICATION CLIENT"
    assert grants["nova@%"] == {"nova_api": ["ALL PRIVILEGES"], "*": sorted(["PROCESS", monitor])}
    assert grants["o'dd \"\\@10.%"] == {"odd_db": ["CREATE TEMPORARY TABLES", "SELECT"]}
    assert grants["root@localhost"]["*"] == ["ALL PRIVILEGES", "GRANT OPTION"]


def test_only_an_account_without_any_password_is_open(suite):
    accounts = module(suite).accounts(FLAVOURS[suite])
    assert [who for who, there in accounts.items() if there["open"]] == ["bare@localhost"]
    assert set(accounts["root@localhost"]) == {"plugin", "open"}


def test_a_password_is_recognised_and_its_stored_form_is_never_shown(suite):
    accounts = db_accounts.parse(FLAVOURS[suite], rows(suite, "content"))
    (nova,) = (one for one in accounts if one.name == "nova")
    assert nova.accepts("test") and not nova.accepts("Test")
    assert repr(nova.methods[0].stored)[10:30] not in repr([accounts, db_accounts.summary(nova)])


def test_an_error_names_neither_statement_nor_stored_form(suite):
    said = f"CREATE USER x IDENTIFIED VIA y USING '{db_password.native('p')}'\nERROR 1396 (HY000) at line 2: no\n"
    with pytest.raises(CommandFailed, match="ERROR 1396") as failure:
        db_client.execute(lambda *_, **__: {"retcode": 1, "stdout": "", "stderr": said}, "", "/socket")
    assert "*" not in str(failure.value) and "CREATE" not in str(failure.value)
