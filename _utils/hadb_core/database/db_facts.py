"""Reading a server: queries that answer in JSON, one object a line, and what they mean.

The server makes the JSON, so names with blanks, quotes or line ends need no parser of ours.
"""

from __future__ import annotations

import datetime
import json
import re
from collections.abc import Iterable, Mapping
from typing import Any, TypedDict

from hadb_core.database import db_log, db_settings, db_sql
from hadb_core.errors import Unreadable

DATABASES = """SELECT JSON_OBJECT('kind', 'database', 'name', SCHEMA_NAME,
 'charset', DEFAULT_CHARACTER_SET_NAME, 'collation', DEFAULT_COLLATION_NAME) FROM information_schema.SCHEMATA;
"""
# A table of each of Nova's databases. For a table's name the server opens that one alone; for a collation it opens all that there
# are, which takes seconds with 20,000 of them and empties its cache.
_OF_NOVA = ("instances", "cell_mappings")
# MariaDB 11.5 and newer give tables another collation than older ones did, whatever the server's own is.
COLLATIONS: Mapping[str, str] = {
    "mariadb": """SELECT JSON_OBJECT('kind', 'new tables', 'value', VARIABLE_VALUE) FROM information_schema.GLOBAL_VARIABLES
 WHERE VARIABLE_NAME = 'CHARACTER_SET_COLLATIONS';
"""
    + "".join(
        f"""SELECT JSON_OBJECT('kind', 'tables', 'name', TABLE_SCHEMA) FROM information_schema.TABLES
 WHERE TABLE_NAME = '{table}' AND TABLE_COLLATION = 'utf8mb3_general_ci';
"""
        for table in _OF_NOVA
    ),
    "mysql": "",
}
HEALTH = """SELECT JSON_OBJECT('version', VERSION(), 'log', @@log_error, 'read_only', @@read_only + 0, 'datadir', @@datadir,
 'max_connections', @@max_connections, 'connections', (SELECT COUNT(*) FROM information_schema.PROCESSLIST));
"""
UPGRADE_FILES = ("mariadb_upgrade_info", "mysql_upgrade_info")  # the name since 11.0, and before
DATADIR = "SELECT JSON_OBJECT('datadir', @@datadir);\n"
# `given`: the server has it from an option file. MariaDB does not say so of log_bin, which is off without one.
VARIABLES: Mapping[str, str] = {
    "mariadb": """SELECT JSON_OBJECT('name', VARIABLE_NAME, 'value', VARIABLE_VALUE, 'given',
 (GLOBAL_VALUE_ORIGIN = 'CONFIG' AND GLOBAL_VALUE_PATH IS NOT NULL AND NOT GLOBAL_VALUE <=> DEFAULT_VALUE)
 OR (VARIABLE_NAME = 'LOG_BIN' AND VARIABLE_VALUE = 'ON'))
 FROM information_schema.GLOBAL_VARIABLES JOIN information_schema.SYSTEM_VARIABLES USING (VARIABLE_NAME);
""",
    "mysql": """SELECT JSON_OBJECT('name', VARIABLE_NAME, 'value', VARIABLE_VALUE, 'given', VARIABLE_SOURCE = 'EXPLICIT')
 FROM performance_schema.global_variables LEFT JOIN performance_schema.variables_info USING (VARIABLE_NAME);
""",
}
# MariaDB: "2026-12-19 18:31:17 12 [ERROR] mariadbd: The table 't' is full"; MySQL: "2026-12-19T18:31:17.123456Z 12 [ERROR] ..."
_FULL = re.compile(
    rf"{db_log.WRITTEN} .*?\] (?:\w+: )?"
    r"(.*(?:is full|Disk is full|No space left on device|Errcode: 28|errno: 28).*)"
)
_RECENT = datetime.timedelta(minutes=10)
_DURABILITY = (*db_settings.DURABLE, "log_bin", "datadir", "default_storage_engine")
# As text: MariaDB puts a switch into JSON as a bare OFF, which is not JSON.
DURABILITY = (
    "SELECT JSON_OBJECT(" + ", ".join(f"'{name}', CONCAT('', @@{name})" for name in _DURABILITY) + ");\n"
)


# What a client by TCP learns: the zone in force, and how far its clock is from UTC.
CLIENT = """SELECT JSON_OBJECT('version', VERSION(), 'zone', @@global.time_zone,
 'offset', TIMESTAMPDIFF(SECOND, UTC_TIMESTAMP(), NOW()){more});
"""


class _Answer(TypedDict):
    ok: bool
    error: str


class Health(_Answer, total=False):
    """The result of ``dbinstance.health``. Only a server that is ``ok`` has more than that and ``error``."""

    version: str
    log: str | None
    read_only: int
    datadir: str
    max_connections: int
    connections: int
    upgrade_due: bool
    full: str


class _Login(_Answer):
    version: str


class Login(_Login, total=False):
    """The result of ``dbinstance.reachable``. ``known`` answers the question for a named time zone."""

    zone: str
    offset: int
    known: bool


class Durability(TypedDict):
    """The result of ``dbinstance.durability``."""

    safe: bool
    faults: list[str]
    settings: dict[str, str]


class Versions(TypedDict, total=False):
    """What the installed programs say of their version."""

    server: str
    client: str


class Encoding(TypedDict):
    """A database's defaults for new tables."""

    charset: str
    collation: str


def flavour(version: str) -> str:
    """Return which server says that this is its version."""
    return "mariadb" if "MariaDB" in version else "mysql"


def zone(name: str) -> str:
    """Return the query for whether a named time zone is in the instance's tables."""
    return f"SELECT JSON_OBJECT('known', {_known(name)});\n"


def client(zone: str = "") -> str:
    """Return the query of a client by TCP, which also asks for a named time zone if one is given."""
    return CLIENT.format(more=f", 'known', {_known(zone)}" if zone else "")


def _known(name: str) -> str:
    return f"CONVERT_TZ('2000-01-01 00:00:00', '+00:00', {db_sql.text(name)}) IS NOT NULL"


def rows(output: str, tool: str) -> list[dict[str, Any]]:
    """Return the objects of a client's output, one a line; anything else raises :class:`Unreadable`."""
    found = []
    # Not `splitlines`, which also cuts at characters that JSON leaves as they are, such as U+2028.
    for line in output.split("\n"):
        if not line.strip():
            continue
        try:
            row = json.loads(line)
        except ValueError as error:
            raise Unreadable(tool, "a line is not JSON", line[:200]) from error
        if not isinstance(row, dict):
            raise Unreadable(tool, "a line is not a JSON object", line[:200])
        found.append(row)
    return found


def databases(found: Iterable[Mapping[str, Any]]) -> dict[str, Any]:
    """Return ``{"databases": {name: {"charset", "collation"}}}`` of the rows of :data:`DATABASES` and :data:`COLLATIONS`.

    Of MariaDB also ``general``, those of Nova's databases with tables in ``utf8mb3_general_ci``, and ``new_tables``, the collations
    that new ones get, where there are any.
    """
    facts: dict[str, Any] = {"databases": {}}
    for row in found:
        if row["kind"] == "database":
            facts["databases"][row["name"]] = {"charset": row["charset"], "collation": row["collation"]}
        elif row["kind"] == "new tables":
            facts["new_tables"] = row["value"]
        elif row["kind"] == "tables":
            facts.setdefault("general", []).append(row["name"])
    return facts


def durability(row: Mapping[str, Any]) -> Durability:
    """Return ``{"safe": bool, "faults": [...], "settings": {...}}`` of the values in force."""
    faults = []
    for name, (wanted, why) in db_settings.DURABLE.items():
        if str(row[name]).upper() not in db_settings.spellings(wanted):
            faults.append(f"{name} is {row[name]}, not {wanted}: {why}")
    return {"safe": not faults, "faults": faults, "settings": dict(row)}


def series(version: str) -> tuple[int, ...]:
    """Return ``(11, 8)`` of what a server or its package says of its version; nothing where that is none."""
    found = re.search(r"(\d+)\.(\d+)\.\d+", version)
    return tuple(map(int, found.groups())) if found else ()


def upgrade_file(version: str) -> str:
    """Return the file in which a MariaDB notes the version of its system tables."""
    return UPGRADE_FILES[series(version) < (11,)]


def upgrade_due(made: str, version: str) -> bool:
    """Return whether MariaDB's system tables are of another series than the server.

    made
        What the installer or ``mariadb-upgrade`` left in the data directory (``11.8.6-MariaDB``), ``""`` if
        nothing. Debian runs the upgrade from the server's unit, which hadb masks; MySQL upgrades by itself.
    """
    return bool(made) and made.split(".")[:2] != version.split(".")[:2]


def full(log: str, now: datetime.datetime) -> str:
    """Return what a server's log says of a full disk in the last ten minutes, ``""`` if nothing.

    log
        The end of the error log. MySQL writes the time in UTC.
    now
        With a time zone.
    """
    for line in reversed(log.split("\n")):
        if (
            (found := _FULL.match(line))
            and (said := db_log.moment(found[1], now.tzinfo))
            and now - said < _RECENT
        ):
            return found[2].strip()
    return ""
