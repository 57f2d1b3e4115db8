"""Exchanging the tables of some databases for a set that stands beside them. The old ones become a set that is kept.

One RENAME TABLE is the exchange. Before it nothing has changed, and after it there is only the way forward. A table
with attachments cannot change its database. It is parked under another name in its own until they are taken off, and
its successor until they are put on, so no client writes to a table that lacks its triggers.

The plan is a table of the server. Each RENAME gives it the name of the next stage, so whoever has the data can finish
what was interrupted: the other node, or a later restore to that very moment.
"""

from __future__ import annotations

import hashlib
from collections.abc import Collection, Iterator, Mapping, Sequence
from typing import NamedTuple

from hadb_core.backup.servers.connection import Connection, Table, qualified
from hadb_core.backup.tables import definitions, hold, kept
from hadb_core.backup.tables.definitions import ForeignKey
from hadb_core.backup.tables.kept import Record
from hadb_core.database.db_sql import identifier
from hadb_core.effects.unfinished import STAGES, WORK

_PREPARED, _EXCHANGED, _DETACHED, _ATTACHED = STAGES
_PARKED = "hadb_parked_"


class Plan(NamedTuple):
    """An exchange.

    old, new
        The records of the set that goes, still without its attachments, and of the one that comes.
    parked
        The old tables that have attachments.
    entering
        The foreign keys of other databases to these.
    grants
        What accounts are to have on the routines of these databases.
    """

    old: Sequence[Record]
    new: Sequence[Record]
    parked: Sequence[Table]
    entering: Sequence[ForeignKey]
    grants: Sequence[str]

    def arriving_late(self) -> Iterator[tuple[Record, str]]:
        """Yield the new tables that get attachments, or that other databases' foreign keys are turned to.

        Also the successors of parked tables, which still have the names of their constraints.
        """
        waiting = {*self.parked, *(key.parent for key in self.entering)}
        for record in self.new:
            for table in record.tables:
                if table in record.attachments or (record.database, table) in waiting:
                    yield record, table


def planned(
    server: Connection,
    name: str,
    schemas: Mapping[str, str],
    new: Sequence[Record] = (),
    half_loaded: Collection[str] = (),
) -> Plan:
    """Return the plan that sets databases aside under a ``name``, each in its schema, and puts ``new`` in place."""
    existing, keys = server.databases(), definitions.foreign_keys(server)
    tables = {one: [name for name, kind in server.tables(one).items() if kind != "VIEW"] for one in schemas}
    moving = {(database, table) for database in schemas for table in tables[database]}
    leaving = [key for key in keys if key.child in moving and key.parent not in moving]
    grants = {database: definitions.routine_grants(server, database) for database in schemas}
    staying = {(record.database, one.kind, one.name.lower()) for record in new for one in record.objects}
    old = [
        Record(
            name,
            schemas,
            database,
            definitions.options(server, database) if database in existing else None,
            tables[database],
            definitions.of_database(server, database) if database in existing else [],
            {},
            [key for key in leaving if key.child.database == database],
            # Those of a backup may have been revoked since.
            [
                one.create
                for one in grants[database]
                if new and (database, one.kind, one.name.lower()) not in staying
            ],
            database in half_loaded,
        )
        for database in schemas
    ]
    return Plan(
        old,
        new,
        [Table(one, table) for one in schemas for table in definitions.attachments(server, one, leaving)],
        [key for key in keys if key.child.database not in schemas and key.parent.database in schemas],
        [
            *(one.create for some in grants.values() for one in some),
            *(grant for one in new for grant in one.grants),
        ],
    )


def begin(server: Connection) -> None:
    """Make the database of the plan. While it is there, :func:`finish` has something to clear away."""
    server.rows(f"CREATE DATABASE IF NOT EXISTS {WORK}")


def prepare(server: Connection, plan: Plan) -> list[str]:
    """Store a plan and make its databases, and return the parts of the RENAME TABLE that carries it out."""
    server.rows(f"USE {WORK};\nDROP TABLE IF EXISTS {_PREPARED}")
    records = {side: [one._asdict() for one in getattr(plan, side)] for side in ("old", "new")}
    kept.store(server, qualified(WORK, _PREPARED), {**plan._asdict(), **records})
    renames, late = [], {(record.database, table) for record, table in plan.arriving_late()}
    for record in plan.old:
        server.rows(f"CREATE DATABASE IF NOT EXISTS {identifier(record.schema)}")
        for table in record.tables:
            here, aside = Table(record.database, table), Table(record.schema, table)
            renames.append(_rename(here, _parked(here) if here in plan.parked else aside))
    for record in plan.new:
        database, there = record.database, server.tables(record.database)
        if record.options is not None:
            server.rows(f"CREATE DATABASE IF NOT EXISTS {identifier(database)} {record.options}")
        for table in record.tables:
            here = Table(database, table)
            if there.get(table) == "VIEW":
                renames.append(_rename(here, _parked(Table(database, f"view {table}"))))
            elif table not in there:
                # InnoDB may remember a table whose files were lost, and a replica or a replay still has it.
                server.rows(f"DROP TABLE IF EXISTS {here.sql}")
            if here not in late:
                renames.append(_rename(Table(record.schema, table), here))
    return [*renames, _next_stage(_PREPARED, _EXCHANGED)]


def set_aside(server: Connection, schemas: Mapping[str, str]) -> list[Record]:
    """Move databases that have no clients into a set, and return its records. Only for a working copy."""
    begin(server)
    plan = planned(server, "", schemas)
    server.rows(f"RENAME TABLE {', '.join(prepare(server, plan))}")
    _detach(server, plan)
    return [record for schema in schemas.values() if (record := kept.read(server, schema))]


def finish(socket: str) -> list[str]:
    """Complete an exchange that has taken place, or clear away one that has not; return warnings.

    Only for whoever has the turn of backups and restores. Raises CommandFailed, and can then be called again.
    """
    warnings: list[str] = []
    with Connection(socket) as server:
        if WORK not in server.databases():
            return []
        while stage := _stage(server):
            # This waits for the RENAME of a restore that has just been killed.
            plan = _stored(server, stage)
            if stage == _EXCHANGED:
                _detach(server, plan)
            elif stage == _DETACHED:
                warnings += _attach(server, plan)
            else:
                warnings += _complete(server, plan) if stage == _ATTACHED else []
                absent = plan.new if stage == _ATTACHED else plan.old
                _drop_empty(server, [one.database for one in absent if one.options is None])
                server.rows(f"DROP TABLE {qualified(WORK, stage)}")
        _drop_empty(server, [one for one in server.databases() if one.startswith(kept.PREFIX)])
        for database in (*filter(hold.is_sorting_last, server.databases()), WORK):
            server.rows(f"DROP DATABASE {identifier(database)}")
    return warnings


def _stage(server: Connection) -> str:
    """Return how far the exchange has come, ``""`` where there is no plan."""
    there = server.tables(WORK)
    return next((one for one in STAGES if one in there), "")


def _stored(server: Connection, stage: str) -> Plan:
    said = kept.stored(server, qualified(WORK, stage)) or dict.fromkeys(Plan._fields, ())
    return Plan(
        [*map(kept.loaded, said["old"])],
        [*map(kept.loaded, said["new"])],
        [Table(*one) for one in said["parked"]],
        kept.foreign_keys(said["entering"]),
        said["grants"],
    )


def _detach(server: Connection, plan: Plan) -> None:
    """Record the attachments of the parked old tables and take them off, and park the new tables instead."""
    moving = {*map(_parked, plan.parked)} | {
        Table(one.schema, table) for one in plan.old for table in one.tables
    }
    for record in plan.old:
        parked = [one for one in plan.parked if one.database == record.database]
        found = _attachments(server, parked, moving)
        kept.write(server, record._replace(attachments=found))
        definitions.drop(server, (one for some in found.values() for one in some))
    schemas = plan.old[0].schemas
    renames = [_rename(_parked(one), Table(schemas[one.database], one.name)) for one in plan.parked]
    renames += [
        _rename(Table(one.schema, table), _parked(Table(one.database, table)))
        for one, table in plan.arriving_late()
    ]
    _advance(server, renames, _EXCHANGED, _DETACHED)


def _attach(server: Connection, plan: Plan) -> list[str]:
    """Give the parked new tables their attachments and the routines that these call, and then their names."""
    warnings, late = [], [Table(record.database, table) for record, table in plan.arriving_late()]
    moving = {*map(_parked, late)} | {Table(one.database, table) for one in plan.new for table in one.tables}
    for record in (one for one in plan.new if one.database in server.databases()):
        # A function may be older than the server's binlog.
        with server.raised("log_bin_trust_function_creators", 1):
            warnings += definitions.replace(server, record.database, record.objects, definitions.ROUTINES)
        # An earlier call may have put some on.
        found = _attachments(server, [one for one in late if one.database == record.database], moving)
        definitions.drop(server, (one for some in found.values() for one in some))
        for table in record.tables:
            warnings += definitions.create(server, record.database, record.attachments.get(table, ()))
    granted = [grant.create for one in plan.new for grant in definitions.routine_grants(server, one.database)]
    for grant in set(plan.grants).difference(granted):
        # Its routine may be gone.
        server.rejection(grant)
    for key in plan.entering:
        parent = _parked(key.parent) if key.parent in late else key.parent
        if key.child.name in server.tables(key.child.database):
            turned = definitions.of_key(server, key._replace(parent=parent))
            # It has followed the old table, unless an earlier call has dropped it.
            server.rejection(turned.drop)
            warnings += definitions.create(server, key.child.database, [turned])
    renames, there = [], {one.database: server.tables(one.database) for one in plan.new}
    for arriving in late:
        if there[arriving.database].get(arriving.name, "VIEW") != "VIEW":
            aside = Table(plan.old[0].schemas[arriving.database], _parked(arriving).name)
            renames.append(_rename(arriving, aside))
            warnings.append(f"a client has created {arriving.sql} meanwhile; it is {aside.sql} now")
        renames.append(_rename(_parked(arriving), arriving))
    # With its record the new set ends, and is not offered for an undo any more.
    renames += [
        _rename(Table(one.schema, kept.RECORD), Table(WORK, str(at))) for at, one in enumerate(plan.new)
    ]
    _advance(server, renames, _DETACHED, _ATTACHED)
    return warnings


def _complete(server: Connection, plan: Plan) -> list[str]:
    """Bring views, events and the databases' options to the new state."""
    warnings = []
    present = [one for one in plan.new if one.database in server.databases()]
    # A view may need one of a database that comes later, and is then made in the next round.
    for _ in present:
        warnings = [
            warning
            for one in present
            for warning in definitions.replace(server, one.database, one.objects, ("VIEW", "EVENT"))
        ]
        if not warnings:
            break
    for one in present:
        if one.options and one.options != definitions.options(server, one.database):
            server.rows(f"ALTER DATABASE {identifier(one.database)} {one.options}")
    if all(one.options is None for one in plan.old):
        # There is nothing to go back to.
        server.rows(
            ";\n".join(f"DROP TABLE IF EXISTS {qualified(one.schema, kept.RECORD)}" for one in plan.old)
        )
    return warnings


def _attachments(
    server: Connection, tables: Sequence[Table], moving: Collection[Table]
) -> dict[str, list[definitions.Definition]]:
    """Return those of some parked tables of one database, by the tables' own names."""
    if not tables:
        return {}
    database = tables[0].database
    leaving = [key for key in definitions.foreign_keys(server, database) if key.parent not in moving]
    found = definitions.attachments(server, database, leaving)
    return {one.name: found[_parked(one).name] for one in tables if _parked(one).name in found}


def _drop_empty(server: Connection, databases: Sequence[str]) -> None:
    for database in databases:
        if not server.tables(database):
            # A stray file keeps its directory, and so the empty database.
            server.rejection(f"DROP DATABASE IF EXISTS {identifier(database)}")


def _advance(server: Connection, renames: Sequence[str], stage: str, following: str) -> None:
    server.rows(f"RENAME TABLE {', '.join([*renames, _next_stage(stage, following)])}")


def _next_stage(stage: str, following: str) -> str:
    return _rename(Table(WORK, stage), Table(WORK, following))


def _parked(table: Table) -> Table:
    """Return where a table is parked. That is the same on every server, since its triggers' text has this name."""
    return Table(table.database, _PARKED + hashlib.sha256(table.name.encode()).hexdigest()[:16])


def _rename(old: Table, new: Table) -> str:
    return f"{old.sql} TO {new.sql}"
