"""What a site's server says of its terms, its commits and its replication, and how two of them compare. Pure."""

from __future__ import annotations

import re
from collections.abc import Iterator, Mapping
from typing import NamedTuple

from hadb_core.database import db_server
from hadb_core.database.db_roles import Term
from hadb_core.database.db_sites import DATABASE

REQUEST_LIFE = 20
"""Seconds for which a request to hand over holds. Nothing may happen long after a command has given up."""

NEWS = f"SELECT (SELECT MAX(id) FROM {DATABASE}.requests), (SELECT MAX(number) FROM {DATABASE}.terms)"
"""A question whose answer changes with each request and each term."""

_OF_FLAVOUR = {
    "mariadb": "@@gtid_binlog_state AS commits, @@log_slave_updates AS passes_on, @@GLOBAL.tx_read_only AS closed",
    "mysql": "@@GLOBAL.gtid_executed AS commits, @@log_replica_updates AS passes_on, "
    "@@GLOBAL.transaction_read_only OR @@super_read_only AS closed",
}
# A line of the client's --vertical output; a value may go on in further lines.
_FIELD = re.compile(r"^ *(\w+): ?(.*(?:\n(?! *\w+: ?$| *\w+: |\*{9}).+)*)", re.MULTILINE)


class Channel(NamedTuple):
    """The replication from the other site.

    lag
        Seconds; None unless both threads run.
    needs
        The other site's binlog that it has applied up to.
    address, is_refused
        Where it connects to, with the port; whether its password is refused there.
    has_failed
        A commit did not apply.
    """

    is_receiving: bool
    is_trying: bool
    is_applying: bool
    has_applied_all: bool
    lag: int | None
    error: str
    needs: str
    address: tuple[str, int]
    is_refused: bool
    has_failed: bool


class State(NamedTuple):
    """One answer of a server.

    commits
        Its GTIDs, as it prints them.
    passes_on
        Whether its binlog has what it applies. Its own backups need that, and whoever is to follow it.
    is_closed
        Whether hadb has made it read-only, or has begun to.
    asker
        The ``server_id`` of the site that has just asked it to hand over; 0 if none has.
    """

    server_id: int
    term: Term
    commits: str
    passes_on: bool
    is_closed: bool
    channel: Channel | None
    asker: int
    is_read_only: bool
    runs_events: bool

    @property
    def is_shut(self) -> bool:
        """Whether the closing has come to its end. Before that, sessions that were there can still commit."""
        return self.is_closed and self.is_read_only

    @property
    def position(self) -> str:
        """Its commits as a replica waits for them: of MariaDB the last of each domain, which it lists last."""
        if ":" in self.commits:
            return self.commits
        return ",".join({one.partition("-")[0]: one for one in self.commits.split(",")}.values())


def question(flavour: str, has_terms: bool = True) -> str:
    """Return the statements for :func:`parse`. The last ones fail on a server that has had no term."""
    of_any = f"""SELECT @@server_id AS server_id, @@read_only AS read_only, @@event_scheduler AS events,
  {_OF_FLAVOUR[flavour]};
SHOW REPLICA STATUS;
"""
    if not has_terms:
        return of_any
    return f"""{of_any}SELECT number, writer FROM {DATABASE}.terms ORDER BY number DESC, writer DESC LIMIT 1;
SELECT asker FROM {DATABASE}.requests WHERE at > UNIX_TIMESTAMP() - {REQUEST_LIFE}
  AND term = (SELECT MAX(number) FROM {DATABASE}.terms) LIMIT 1;
"""


def parse(answer: str) -> State:
    """Return the state from the client's ``--vertical`` output."""
    # MySQL has renamed the columns.
    said = {
        name.replace("Replica_", "Slave_").replace("Source", "Master"): value
        for name, value in _FIELD.findall(answer)
    }
    return State(
        server_id=int(said["server_id"]),
        term=Term(int(said.get("number", 0)), int(said.get("writer", 0))),
        commits="".join(said["commits"].split()),
        passes_on=said["passes_on"] in ("1", "ON"),
        is_closed=said["closed"] in ("1", "ON"),
        channel=_channel(said) if "Slave_IO_Running" in said else None,
        asker=int(said.get("asker", 0)),
        is_read_only=said["read_only"] not in ("0", "OFF"),
        runs_events=said["events"] == "ON",
    )


def _channel(said: Mapping[str, str]) -> Channel:
    lag, applied = said["Seconds_Behind_Master"], (said["Relay_Master_Log_File"], said["Exec_Master_Log_Pos"])
    is_at_the_end = "has read all relay log" in said["Slave_SQL_Running_State"]
    return Channel(
        is_receiving=said["Slave_IO_Running"] == "Yes",
        is_trying=said["Slave_IO_Running"] != "No",
        is_applying=said["Slave_SQL_Running"] == "Yes",
        has_applied_all=is_at_the_end or applied == (said["Master_Log_File"], said["Read_Master_Log_Pos"]),
        lag=int(lag) if lag.isdecimal() and said["Slave_IO_Running"] == "Yes" else None,
        error=db_server.without_values(said["Last_SQL_Error"] or said["Last_IO_Error"]),
        needs=applied[0],
        address=(said["Master_Host"], int(said["Master_Port"])),
        is_refused=said["Last_IO_Errno"] == "1045",
        has_failed=said["Last_SQL_Errno"] != "0",
    )


def beyond(own: str, other: str) -> list[str]:
    """Return the GTIDs of one site that the other lacks, as ranges such as ``0-7-41..45`` or ``UUID:41-45``.

    MariaDB tells the last number of each server in each domain. A site that has a server's later commit has its earlier
    ones too, because none follows from where it has commits of its own.

    >>> beyond("0-7-45,0-9-12", "0-7-40,0-9-52")
    ['0-7-41..45']
    >>> beyond("aa:1-45,bb:1-3", "aa:1-40:43,bb:1-9")
    ['aa:41-42', 'aa:44-45']
    """
    theirs = list(_ranges(other))
    found = []
    for source, first, last in _ranges(own):
        for _, begins, ends in sorted(one for one in theirs if one[0] == source):
            if first < begins and first <= last:
                found.append((source, first, min(begins - 1, last)))
            first = max(first, ends + 1)
        found += [(source, first, last)] if first <= last else []
    return [f"{source}{first}{'..' if source[-1] == '-' else '-'}{last}" for source, first, last in found]


def _ranges(commits: str) -> Iterator[tuple[str, int, int]]:
    for one in filter(None, commits.split(",")):
        if ":" not in one:
            source, _, last = one.rpartition("-")
            yield f"{source}-", 1, int(last)
            continue
        uuid, *parts = one.split(":")
        source = f"{uuid}:"
        for part in parts:
            if not part[0].isdecimal():
                source = f"{uuid}:{part}:"
                continue
            first, _, last = part.partition("-")
            yield source, int(first), int(last or first)
