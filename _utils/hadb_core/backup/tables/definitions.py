"""What does not follow a table into another database, as the statements that remove it and make it again.

Views, routines and events belong to a database. Triggers, defaults that name a sequence, and foreign keys to a table
that stays behind belong to a table, and are called its attachments here.
"""

from __future__ import annotations

import re
from collections.abc import Collection, Iterable, Iterator, Sequence
from typing import NamedTuple

from hadb_core.backup.servers.connection import DEFAULTS, Connection, Table, qualified
from hadb_core.database.db_sql import identifier, text

ROUTINES = ("FUNCTION", "PROCEDURE", "PACKAGE", "PACKAGE BODY")
_NAMES_A_SEQUENCE = re.compile(r"\b(nextval|lastval|setval)\(`")
_DELIMITER = "$hadb$end$"


class Definition(NamedTuple):
    """One of them. ``context`` sets what its author's session had, ``collation`` was its database's then."""

    kind: str
    name: str
    create: str
    drop: str
    context: str = "DO 0"
    collation: str = ""


class ForeignKey(NamedTuple):
    """A constraint of the table ``child``."""

    name: str
    child: Table
    columns: Sequence[str]
    parent: Table
    referenced: Sequence[str]
    rules: str

    @property
    def cascades(self) -> bool:
        """Whether a change of the parent can change the child."""
        return "CASCADE" in self.rules or "SET" in self.rules


def of_key(server: Connection, key: ForeignKey) -> Definition:
    """Return a foreign key as statements."""
    alter, name = f"ALTER TABLE {key.child.sql}", identifier(key.name)
    own, other = (", ".join(map(identifier, names)) for names in (key.columns, key.referenced))
    add = f"{alter} ADD CONSTRAINT {name} FOREIGN KEY ({own}) REFERENCES {key.parent.sql} ({other})"
    indexes: dict[str, list[str]] = {}
    for _, non_unique, index, _, column, *_ in server.rows(f"SHOW INDEX FROM {key.child.sql}"):
        if non_unique == "1":
            indexes.setdefault(identifier(index), []).append(column)
    # An index that the server has made for the key would be built again under another name, unless it was renamed.
    keep = "".join(f", RENAME INDEX {one} TO {one}" for one in indexes if indexes[one] == list(key.columns))
    return Definition("FOREIGN KEY", key.name, f"{add} {key.rules}", f"{alter} DROP FOREIGN KEY {name}{keep}")


def of_database(server: Connection, database: str) -> list[Definition]:
    """Return the routines, views and events of a database that exists."""
    routines = _listed(server, database, "ROUTINES", "ROUTINE_SCHEMA", "ROUTINE_TYPE, ROUTINE_NAME")
    views = [["VIEW", name] for name, kind in server.tables(database).items() if kind == "VIEW"]
    events = _listed(server, database, "EVENTS", "EVENT_SCHEMA", "'EVENT', EVENT_NAME")
    return [_shown(server, database, kind, name) for kind, name in (*sorted(routines), *views, *events)]


def options(server: Connection, database: str) -> str:
    """Return what follows the name in a database's CREATE."""
    name = identifier(database)
    return server.rows(f"SHOW CREATE DATABASE {name}")[0][1].partition(name)[2].strip()


def foreign_keys(server: Connection, database: str = "") -> list[ForeignKey]:
    """Return those of a database's tables, or of all."""
    which = f"CONSTRAINT_SCHEMA = {text(database)}" if database else "TRUE"
    # Joined here: MariaDB would open every table once for each row.
    rules = {
        (schema, table, name): f"{_rule('DELETE', on_delete)} {_rule('UPDATE', on_update)}"
        for schema, table, name, on_delete, on_update in server.rows(
            "SELECT CONSTRAINT_SCHEMA, TABLE_NAME, CONSTRAINT_NAME, DELETE_RULE, UPDATE_RULE"
            f" FROM information_schema.REFERENTIAL_CONSTRAINTS WHERE {which}"
        )
    }
    keys: dict[tuple[str, str, str], ForeignKey] = {}
    for schema, table, name, column, *parent, referenced in server.rows(
        "SELECT TABLE_SCHEMA, TABLE_NAME, CONSTRAINT_NAME, COLUMN_NAME, REFERENCED_TABLE_SCHEMA,"
        " REFERENCED_TABLE_NAME, REFERENCED_COLUMN_NAME FROM information_schema.KEY_COLUMN_USAGE"
        f" WHERE {which.replace('CONSTRAINT_', 'TABLE_', 1)} AND REFERENCED_TABLE_NAME IS NOT NULL"
        " ORDER BY ORDINAL_POSITION"
    ):
        place = schema, table, name
        if database in ("", schema) and place in rules:
            key = keys.get(
                place, ForeignKey(name, Table(schema, table), (), Table(*parent), (), rules[place])
            )
            keys[place] = key._replace(
                columns=(*key.columns, column), referenced=(*key.referenced, referenced)
            )
    return list(keys.values())


def attachments(
    server: Connection, database: str, leaving: Iterable[ForeignKey]
) -> dict[str, list[Definition]]:
    """Return the attachments of a database's tables by table; ``leaving`` has the foreign keys among them."""
    found: dict[str, list[Definition]] = {}
    for key in leaving:
        if key.child.database == database:
            found.setdefault(key.child.name, []).append(of_key(server, key))
    # Only MariaDB has sequences. It shows a default that is a string with its quotes.
    columns = "TABLE_NAME, COLUMN_NAME, COLUMN_DEFAULT"
    calls = "COLUMN_DEFAULT LIKE '%val(`%' AND COLUMN_DEFAULT NOT LIKE '''%'"
    for table, column, default in _listed(server, database, "COLUMNS", "TABLE_SCHEMA", columns, calls):
        if _NAMES_A_SEQUENCE.search(default):
            alter = f"ALTER TABLE {qualified(database, table)} ALTER {identifier(column)}"
            found.setdefault(table, []).append(
                Definition("DEFAULT of", column, f"{alter} SET DEFAULT ({default})", f"{alter} DROP DEFAULT")
            )
    in_order = "TRUE ORDER BY ACTION_ORDER"
    for table, name in _listed(
        server, database, "TRIGGERS", "EVENT_OBJECT_SCHEMA", "EVENT_OBJECT_TABLE, TRIGGER_NAME", in_order
    ):
        found.setdefault(table, []).append(_shown(server, database, "TRIGGER", name))
    return found


def routine_grants(server: Connection, database: str) -> list[Definition]:
    """Return the statements that give accounts their rights on a database's routines, which a DROP takes away."""
    grants = []
    for user, host, kind, name, listed in server.rows(
        f"SELECT User, Host, Routine_type, Routine_name, Proc_priv FROM mysql.procs_priv WHERE Db = {text(database)}"
    ):
        rights = [right for right in listed.split(",") if right not in ("", "Grant")] or ["USAGE"]
        account = text(user) + (f"@{text(host)}" if host else "")
        option = " WITH GRANT OPTION" if "Grant" in listed else ""
        grant = f"GRANT {', '.join(rights)} ON {kind} {qualified(database, name)} TO {account}{option}"
        grants.append(Definition(kind, name, grant, drop=""))
    return grants


def drop(server: Connection, definitions: Iterable[Definition]) -> None:
    """Remove some. Raises CommandFailed."""
    for one in definitions:
        server.rows(f"{one.drop};\n{DEFAULTS}")


def create(server: Connection, database: str, definitions: Sequence[Definition]) -> list[str]:
    """Make some in a database, and return a warning for each that the server rejects, as it does a stale view."""
    waiting, errors = list(definitions), []
    # A view may need one that comes later.
    while waiting:
        errors = [server.rejection("".join(_script(server, database, one))) for one in waiting]
        if all(errors):
            break
        waiting = [one for one, error in zip(waiting, errors, strict=True) if error]
    return [
        f"{one.kind} {qualified(database, one.name)} is left out: {error}"
        for one, error in zip(waiting, errors, strict=False)
    ]


def replace(
    server: Connection, database: str, wanted: Sequence[Definition], kinds: Collection[str]
) -> list[str]:
    """Give a database exactly the ``wanted`` of some kinds, and touch none that it has. Returns as :func:`create`."""

    def present() -> list[Definition]:
        return [one for one in of_database(server, database) if one.kind in kinds]

    there = present()
    if unwanted := [one for one in reversed(there) if one not in wanted]:
        drop(server, unwanted)
        # The body of a package goes with the package.
        there = present()
    return create(server, database, [one for one in wanted if one.kind in kinds and one not in there])


def _rule(event: str, action: str) -> str:
    # RESTRICT is MariaDB's default, and becomes NO ACTION there if an ALTER spells it out.
    return f"/*!80000 ON {event} {action} */" if action == "RESTRICT" else f"ON {event} {action}"


def _script(server: Connection, database: str, one: Definition) -> Iterator[str]:
    yield f"USE {identifier(database)};\n"
    # Its parameters and variables get the collation that the database has at that moment.
    if one.collation and server.column(f"USE {identifier(database)};\nSELECT @@collation_database") != [
        one.collation
    ]:
        yield f"ALTER DATABASE {identifier(database)} COLLATE {text(one.collation)};\n"
    yield f"{one.context};\nDELIMITER {_DELIMITER}\n{one.create}\n{_DELIMITER}\nDELIMITER ;\n{DEFAULTS}"


def _listed(
    server: Connection, database: str, table: str, schema: str, columns: str, condition: str = "TRUE"
) -> list[list[str]]:
    """Return a database's rows of information_schema, which may take one in other capitals for the same."""
    rows = server.rows(
        f"SELECT {schema}, {columns} FROM information_schema.{table} WHERE {schema} = {text(database)} AND {condition}"
    )
    return [row[1:] for row in rows if row[0] == database]


def _shown(server: Connection, database: str, kind: str, name: str) -> Definition:
    # Before 11.4 MariaDB knows packages only in this mode.
    mode = "SET sql_mode = ORACLE;\n" if kind.startswith("PACKAGE") else ""
    what = f"{kind} {qualified(database, name)}"
    # The text of a view depends on the session's database.
    (row,) = server.rows(f"USE {identifier(database)};\n{mode}SHOW CREATE {what};\n{DEFAULTS}")
    session = {}
    if kind != "VIEW":
        session["sql_mode"] = row.pop(1)
    if kind == "EVENT":
        session["time_zone"] = row.pop(1)
    _, statement, session["character_set_client"], session["collation_connection"], *rest = row
    context = "SET " + ", ".join(f"{variable} = {text(value)}" for variable, value in session.items())
    return Definition(kind, name, statement, f"{mode}DROP {what}", context, "".join(rest[:1]))
