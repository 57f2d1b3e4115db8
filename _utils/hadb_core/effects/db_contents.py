"""Reading a server's databases and accounts, and giving it the pillar's. It gets only the stored form of a password."""

from __future__ import annotations

import secrets
from collections.abc import Collection, Iterator, Sequence
from dataclasses import dataclass, replace
from typing import Any

from hadb_core import outcome
from hadb_core.database import (
    db_access,
    db_accounts,
    db_audit,
    db_cells,
    db_content,
    db_facts,
    db_password,
    db_server,
    db_sql,
)
from hadb_core.database.db_access import Change, Facts
from hadb_core.database.db_accounts import Held
from hadb_core.effects import db_client
from hadb_core.errors import CommandFailed, Refused
from hadb_core.findings import Finding
from hadb_core.plan import Plan
from hadb_core.process import ANY_ANSWER, RunAll, run

UNLOGGED = "SET SESSION sql_log_bin = 0;\n"
# Statements on accounts go by the server's memory, and the plan by its tables, which an imported dump may have changed.
_READ_TABLES_AGAIN = "FLUSH LOCAL PRIVILEGES;\n"
_NO_SUCH_SESSION, _NO_SUCH_TABLE = "ERROR 1094 ", "ERROR 1146 "
_REHEARSAL = "hadb_rehearsal"


def accounts(run_all: RunAll, socket: str, flavour: str) -> list[Held]:
    """Return a server's accounts."""
    columns = db_client.query(run_all, db_accounts.COLUMNS, socket)
    return db_accounts.parse(flavour, db_client.query(run_all, db_accounts.query(flavour, columns), socket))


@dataclass(frozen=True)
class Survey:
    """A server at one moment, and what the pillar would change there."""

    databases: dict[str, Any]
    facts: Facts
    target: db_content.Wanted
    access: db_access.Access

    @property
    def plan(self) -> Plan:
        """The steps for databases and accounts."""
        steps = (
            *db_content.database_steps(self.databases, self.target),
            *(one.step for one in self.access.changes),
        )
        return Plan(steps, tuple(db_content.collations(self.databases)))

    @property
    def unexplained(self) -> list[Finding]:
        """The access that is neither the pillar's nor closed by the plan."""
        return list(db_audit.unexplained(self.facts.accounts, self.target))


@dataclass(frozen=True)
class Server:
    """The server at a local socket."""

    run_all: RunAll
    socket: str
    flavour: str

    def survey(self, target: db_content.Wanted) -> Survey:
        """Read the server, and plan. Raises Refused where a change might lock hadb itself out."""
        databases, facts = self.read()
        for fault in db_audit.root(facts.accounts):
            raise Refused(fault.found, fault.remedy)
        for fault in db_audit.in_memory_only(facts, target):
            raise Refused(fault.found, fault.remedy)
        access = db_access.plan(facts, target)
        # That opens every view, so it is asked only where it matters.
        if any(one.does is db_access.Does.DROP for one in access.changes):
            facts = replace(facts, definers={row["who"] for row in self._query(db_accounts.DEFINERS)})
            access = db_access.plan(facts, target)
        return Survey(databases, facts, target, access)

    def read(self) -> tuple[dict[str, Any], Facts]:
        """Return what ``db_facts.databases`` does, and the facts about access."""
        columns = self._query(db_accounts.COLUMNS + db_cells.PLACES)
        asked = (
            db_facts.DATABASES + db_facts.COLLATIONS[self.flavour] + db_accounts.query(self.flavour, columns)
        )
        rows = self._query(asked + db_accounts.IN_FORCE + db_accounts.SESSIONS)
        has_tls = all(row["kind"] != "no tls" for row in rows)
        facts = Facts(
            self.flavour, db_accounts.parse(self.flavour, rows), db_accounts.sessions(rows), has_tls=has_tls
        )
        mark, unflushed = db_accounts.mark(self.flavour, rows), db_accounts.unflushed(facts.accounts, rows)
        facts = replace(facts, mark=mark, unflushed=unflushed)
        try:
            if places := [row["database"] for row in columns if row["kind"] == "cells"]:
                facts = replace(
                    facts, cells=list(db_cells.with_passwords(self._query(db_cells.query(places))))
                )
        except CommandFailed as error:
            facts = replace(facts, unread_cells=error.err)
        return db_facts.databases(rows), facts

    def converge(self, name: str, target: db_content.Wanted, test: bool) -> outcome.StateResult:
        """Give the server the pillar's databases and access, and return a state's result.

        It fails where a step is held back, also in test mode. The others are carried out.
        """
        seen: list[Survey] = []

        def plan() -> Plan:
            seen.append(self.survey(target))
            return seen[-1].plan

        done = f"Databases and accounts of {name} are as wanted"
        ret = outcome.converge(name, plan=plan, apply=lambda _: self._apply(seen[-1]), test=test, done=done)
        if seen and (held_back := seen[-1].access.held_back):
            said = [ret["comment"]] if ret["result"] is False else []
            ret["result"], ret["comment"] = False, "\n".join([*map(str, held_back), *said])
        if seen and (unexplained := seen[-1].unexplained):
            ret["warnings"] = list(map(str, unexplained))
        return ret

    def _apply(self, survey: Survey) -> None:
        if steps := db_content.database_steps(survey.databases, survey.target):
            db_client.execute(self.run_all, "".join(step.args["sql"] for step in steps), self.socket)
        self.change(survey.access.changes)
        if survey.target.close:
            # Also those that have begun since the survey: a session keeps the privileges of its login.
            now = replace(survey.facts, sessions=db_accounts.sessions(self._query(db_accounts.SESSIONS)))
            self._end(
                {
                    session.id
                    for one in db_access.plan(now, survey.target).changes
                    for session in one.cuts or ()
                }
            )

    def change(self, changes: Sequence[Change], first: str = "") -> None:
        """Run the statements of changes to accounts, after those of ``first``."""
        if changes:
            sql = first + _READ_TABLES_AGAIN + "".join(one.sql for one in changes)
            db_client.execute(self.run_all, sql, self.socket)

    def findings(self, survey: Survey, addresses: Collection[str]) -> list[Finding]:
        """Return what is wrong with access beside a survey's plan. ``addresses`` are the VIPs."""
        return [*survey.unexplained, *db_audit.stale_cells(survey.facts, survey.target, addresses)]

    def rehearsal(self) -> Iterator[Finding]:
        """Do what a deployment tool and its service do: make a database and its account, and as that one a trigger.

        Nothing of it may reach the binlog, which an ordinary account cannot avoid. So the trigger's table is missing,
        and the server says so only after it has allowed the trigger.
        """
        name, password = f"{_REHEARSAL}_{secrets.token_hex(4)}", secrets.token_urlsafe()
        who = db_sql.account(name, "localhost")
        making = db_sql.create_database(name) + db_sql.create_account(
            self.flavour, who, db_password.stored(self.flavour, password)
        )
        login = db_sql.option_file("client", {"user": name, "password": password})
        trigger = f"CREATE TRIGGER {name}.t BEFORE INSERT ON {name}.missing FOR EACH ROW DO 0"
        try:
            grant = db_sql.grant(who, db_sql.scope(name), [db_sql.ALL])
            db_client.execute(self.run_all, UNLOGGED + making + grant, self.socket)
            client = db_server.account_client(db_client.program(), self.socket, trigger)
            said = db_server.said(run(self.run_all, client, stdin=login, answers=ANY_ANSWER).err)
        except CommandFailed as error:
            said = error.err
        finally:
            removal = f"DROP USER IF EXISTS {who};\nDROP DATABASE IF EXISTS {name};\n"
            db_client.execute(self.run_all, UNLOGGED + removal, self.socket)
        if _NO_SUCH_TABLE not in said:
            yield db_access.fault(
                f"a new service could not get its database and account and create a trigger: {said}",
                "`salt-run hadb.pending apply=True` puts the pillar's settings in force; "
                "with a binlog those need `log_bin_trust_function_creators: true`",
            )

    def _end(self, sessions: Collection[int]) -> None:
        if sessions:
            client = [*db_server.local_client(db_client.program(), self.socket), "--force"]
            done = run(
                self.run_all, client, stdin="".join(f"KILL {one};\n" for one in sessions), answers=ANY_ANSWER
            )
            # One that has ended by itself is no failure.
            errors = [line for line in done.err.splitlines() if line.startswith("ERROR")]
            if failures := [line for line in errors if _NO_SUCH_SESSION not in line]:
                raise CommandFailed(client, 1, "", "\n".join(failures))

    def _query(self, sql: str) -> list[dict[str, Any]]:
        return db_client.query(self.run_all, sql, self.socket)
