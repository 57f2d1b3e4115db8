"""Asking both sites' servers, and changing this site's."""

from __future__ import annotations

import re
from collections.abc import Sequence
from typing import Literal

from hadb_core.database import db_processes, db_server, db_sql
from hadb_core.database.db_roles import Term
from hadb_core.database.db_sites import DATABASE
from hadb_core.effects import db_client
from hadb_core.effects.db_contents import UNLOGGED
from hadb_core.errors import CommandFailed, HadbError
from hadb_core.process import RunAll, run
from hadb_core.sites import state
from hadb_core.sites.link import Link
from hadb_core.sites.state import State
from hadb_core.waiting import polls

_OWN, _OTHER = 30, 5  # s for an answer
_ENDING = 60  # s for the clients' sessions to end; one may roll back
# How the process list shows a login that is under way: by the socket, or before the server knows from where.
_LOCAL_LOGINS = ("unauthenticated user@localhost", "unauthenticated user@connecting host")
# No such database, or table.
_NO_TERM = re.compile(r"ERROR (1049|1146) ")
_WRITING = "SET SESSION TRANSACTION READ WRITE;\n"
_TABLES = f"""CREATE DATABASE IF NOT EXISTS {DATABASE};
CREATE TABLE IF NOT EXISTS {DATABASE}.requests
  (id SERIAL, term BIGINT NOT NULL, asker BIGINT NOT NULL, at BIGINT NOT NULL, PRIMARY KEY (id)) ENGINE = InnoDB;
CREATE TABLE IF NOT EXISTS {DATABASE}.terms
  (number BIGINT, writer BIGINT, at TIMESTAMP DEFAULT CURRENT_TIMESTAMP, PRIMARY KEY (number, writer)) ENGINE = InnoDB;
"""
_DISABLED_EVENTS = """SELECT CONCAT(EVENT_SCHEMA, '.', EVENT_NAME) FROM information_schema.EVENTS
WHERE STATUS LIKE '%SIDE_DISABLED';
"""
_FOLLOW = {
    # After a time as the writer, the position as a replica is that of long ago.
    "mariadb": "SET GLOBAL gtid_slave_pos = @@gtid_binlog_pos;\n"
    "CHANGE MASTER TO MASTER_USE_GTID = slave_pos, {options};\n",
    # Its applier does not start while transactions are read-only. It would give up after ten tries.
    "mysql": "SET GLOBAL super_read_only = ON;\nSET GLOBAL TRANSACTION READ WRITE;\n"
    "CHANGE REPLICATION SOURCE TO SOURCE_AUTO_POSITION = 1, SOURCE_RETRY_COUNT = 2000000000, {options};\n",
}


def _row(term: Term) -> str:
    return f"INSERT INTO {DATABASE}.terms (number, writer) VALUES ({term.number}, {term.writer});\n"


class Servers:
    """This site's server by its socket, and the other's by its VIP. Each method raises CommandFailed."""

    def __init__(self, run_all: RunAll, link: Link) -> None:
        self.run_all, self.link = run_all, link
        self._is_mysql = link.flavour == "mysql"

    def own(self) -> State:
        """Return the state of this site's server."""
        argv = db_server.local_client(db_client.program(), self.link.socket)
        return self._state(argv, state.question(self.link.flavour), _OWN)

    def other(self, seconds: int = _OTHER) -> State:
        """Return that of the other site's."""
        asked = state.question(self.link.flavour, has_terms=not self.link.is_plain)
        found = self._state(self._remote(asked, seconds), self._login(), seconds)
        if self.link.is_plain:
            return found._replace(term=Term(1, found.server_id), is_closed=found.is_read_only)
        return found

    def gtids_of_other_at(self, binlog: str, offset: int) -> list[str]:
        """Return the GTIDs at a place in the binlog of the other site's MariaDB; none if it has no such place."""
        asked = f"SELECT IFNULL(BINLOG_GTID_POS({db_sql.text(binlog)}, {offset}), '')"
        # It reads the binlog up to that place.
        done = run(self.run_all, self._remote(asked, _OTHER), stdin=self._login(), timeout=None)
        return done.out.replace(",", " ").split()

    def to_both(self, sql: str) -> list[tuple[list[str], str]]:
        """Return the command line and the input that ask this site's server, and the same for the other's."""
        local = db_server.local_client(db_client.program(), self.link.socket)
        return [
            (local, sql),
            ([*self._remote(sql, _OTHER), "--default-character-set=utf8mb4"], self._login()),
        ]

    def has_applied(self, position: str, within: int) -> bool:
        """Wait until the replication has come to some GTIDs, and return whether it has."""
        waiting = "WAIT_FOR_EXECUTED_GTID_SET" if self._is_mysql else "MASTER_GTID_WAIT"
        asked = f"SELECT {waiting}({db_sql.text(position)}, {within});\n"
        return run(self.run_all, self._local(), stdin=asked, timeout=None).out.strip() == "0"

    def forget_terms(self) -> None:
        """Have the data count as not seeded."""
        self._execute(f"{_WRITING}{UNLOGGED}DROP DATABASE IF EXISTS {DATABASE};\n")

    def begin_at(self, commits: str, term: Term) -> None:
        """Begin the binlog anew, as if it had had a plain source's commits, and have the data count as seeded."""
        if self._is_mysql:
            anew = f"RESET BINARY LOGS AND GTIDS;\nSET GLOBAL gtid_purged = {db_sql.text(commits)};\n"
        else:
            anew = f"RESET MASTER;\nSET GLOBAL gtid_binlog_state = {db_sql.text(commits)};\n"
        self._execute(_WRITING + UNLOGGED + anew + _TABLES + _row(term))

    def ask_to_hand_over(self, term: Term, own_id: int) -> None:
        """Leave a request with the other site, which its monitor finds."""
        row = f"{term.number}, {own_id}, UNIX_TIMESTAMP()"
        argv = self._remote(f"INSERT INTO {DATABASE}.requests (term, asker, at) VALUES ({row})", _OTHER)
        run(self.run_all, argv, stdin=self._login(), timeout=_OTHER)

    def close(self) -> None:
        """Return when no client can commit any more, but root can. A session that has locked a table is ended first."""
        # It holds only for new sessions.
        self._execute("SET GLOBAL TRANSACTION READ ONLY;\n")
        self._end_clients()
        self._execute("SET GLOBAL read_only = ON;\n" + "SET GLOBAL super_read_only = OFF;\n" * self._is_mysql)

    def open(self) -> None:
        """Let clients write. Those that have come meanwhile have read-only sessions, which are ended."""
        self._execute("SET GLOBAL read_only = OFF;\nSET GLOBAL TRANSACTION READ WRITE;\n")
        self._end_clients()

    def run_events(self, are_wanted: bool) -> None:
        """Start or stop the scheduler. On a standby an event would repeat what the source's has done."""
        self._execute(f"{_WRITING}SET GLOBAL event_scheduler = {'ON' if are_wanted else 'OFF'};\n")

    def disabled_events(self) -> list[str]:
        """Return the events that the server has disabled because they came by replication."""
        return run(self.run_all, self._local(), stdin=_DISABLED_EVENTS, timeout=_OWN).out.splitlines()

    def announce(self, term: Term, own: State) -> None:
        """Commit a term's row, and no more than that where it is the last commit before a hand-over."""
        self._execute(_WRITING + ("" if own.term.number else _TABLES) + _row(term))

    def follow(self) -> None:
        """Replicate from the other site, from where this one's commits end."""
        link = self.link
        options = {
            "HOST": db_sql.text(link.address),
            "PORT": link.port,
            "USER": db_sql.text(link.account),
            "PASSWORD": db_sql.text(link.password),
            "SSL": 1,
            "SSL_CA": db_sql.text(link.ca),
            "SSL_VERIFY_SERVER_CERT": 1,
            "CONNECT_RETRY": 1,
            "HEARTBEAT_PERIOD": 1,
        }
        prefix = "SOURCE" if self._is_mysql else "MASTER"
        listed = ", ".join(f"{prefix}_{name} = {value}" for name, value in options.items())
        change = _FOLLOW[link.flavour].replace("{options}", listed)
        self._execute(f"{_WRITING}STOP REPLICA;\n{change}START REPLICA;\n", hide=[link.password])

    def replica(
        self, verb: Literal["START", "STOP"], thread: Literal["IO_THREAD", "SQL_THREAD", ""] = ""
    ) -> None:
        """Start or stop one thread of the replication, or both."""
        self._execute(f"{_WRITING}{verb} REPLICA {thread};\n")

    def stop_following(self) -> None:
        """Forget the other site as a source."""
        self._execute(f"{_WRITING}STOP REPLICA;\nRESET REPLICA ALL;\n")

    def _end_clients(self) -> None:
        """End the sessions that clients have now. A local login may be root's, so it is waited for."""
        left = self._clients()
        for _ in polls(_ENDING, 0.02):
            kills = "".join(
                f"KILL CONNECTION {session};\n" for session, who in left.items() if who not in _LOCAL_LOGINS
            )
            if kills:
                # One may have ended by itself.
                run(self.run_all, [*self._local(), "--force"], stdin=kills, answers=(0, 1), timeout=_OWN)
            if left:
                left = {session: who for session, who in self._clients().items() if session in left}
            if not left:
                return
        raise HadbError(f"sessions of clients have not ended within {_ENDING} s; `salt-run hadb.activity`")

    def _clients(self) -> dict[int, str]:
        lines = run(self.run_all, self._local(), stdin="SHOW PROCESSLIST;\n", timeout=_OWN).out.splitlines()
        rows = (line.split("\t") for line in lines)
        # A client in a routine or trigger is listed as its definer, but with its own port: root@localhost:PORT.
        listed = (db_processes.of_row(row) for row in rows if row[1:3] != ["root", "localhost"])
        return {
            one.session: one.client
            for one in listed
            if one.is_client
            and one.account not in (self.link.account, "system user")
            and not one.command.startswith("Binlog Dump")
        }

    def _local(self) -> list[str]:
        return db_server.local_client(db_client.program(), self.link.socket, raw=False)

    def _execute(self, sql: str, hide: Sequence[str] = ()) -> None:
        db_client.execute(self.run_all, sql, self.link.socket, hide=hide)

    def _remote(self, sql: str, seconds: int) -> list[str]:
        link = self.link
        argv = db_server.remote_client(db_client.program(), link.address, link.port, seconds, sql)
        verified = "--ssl-mode=VERIFY_IDENTITY" if self._is_mysql else "--ssl-verify-server-cert"
        return [*argv, f"--ssl-ca={link.ca}", verified]

    def _login(self) -> str:
        return db_sql.option_file("client", {"user": self.link.account, "password": self.link.password})

    def _state(self, argv: Sequence[str], stdin: str, seconds: int) -> State:
        vertical = [*argv, "--vertical", "--column-names"]
        done = run(self.run_all, vertical, stdin=stdin, answers=(0, 1), timeout=seconds)
        if done.code and not _NO_TERM.search(done.err):
            raise CommandFailed(argv[:1], done.code, "", db_server.said(done.err))
        return state.parse(done.out)
