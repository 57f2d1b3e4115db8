"""Backups of the running database and its binlog archive: made, verified, listed, and expired.

A backup is a directory that a server can start from. It gets its name when it is verified, and is never
written to afterwards.
"""

from typing import Any

import hadb_lasting
from hadb_core import arguments
from hadb_core.backup.restore.results import Restored, Undone
from hadb_core.backup.store.settings import CONFIG, DATADIR, SOCKET
from hadb_core.ops import backup_copies, backup_jobs, backup_offsite, backups, database_restores, restores
from hadb_minion import host

__virtualname__ = "dbbackup"


def __virtual__() -> str:
    return __virtualname__


@arguments.checked
def make(
    directory: str,
    keep: int = 7,
    config: str = CONFIG,
    socket: str = SOCKET,
    test: bool = False,
    progress: bool = False,
) -> backups.MakeResult:
    """Back up the database that runs on this node, verify the copy, and apply retention.

    directory
        Where backups are kept: a share of the site that both nodes have, or a disk of each node's own.
    keep
        How many of this database stay at least. It does not shorten ``hadb:backup:keep_days``.
    config, socket
        The server's option file and its local socket.
    test
        Dry run: only say what would be done.
    progress
        Tell the master how far it is.

    Returns ``{"name": "2026-12-20T023000Z", "bytes": ..., "seconds": ..., "removed": [...], "damaged": [...]}``,
    or ``{"skipped": why}`` where the database does not run on this node. Clients work on meanwhile.
    ``damaged`` has a line ``db.table: why`` for each table that the backup does not have whole.
    ``rehearsal`` says what came of replaying the archived binlogs on a copy of the backup before.

    CLI Example:

    .. code-block:: bash

        salt db1 dbbackup.make /backup
    """
    return backups.make(hadb_lasting.host(globals()), directory, keep, config, socket, test, progress)


def available(directory: str) -> dict[str, dict[str, Any]]:
    """Return the readable backups in a directory: ``{name: {"cluster", "node", "bytes", "server", ...}}``.

    directory
        As for :func:`make`.

    CLI Example:

    .. code-block:: bash

        salt 'db*' dbbackup.available /backup
    """
    return backups.available(directory)


def catalog(directory: str, datadir: str = DATADIR) -> backups.Catalog:
    """Return what this node could restore.

    directory, datadir
        Where backups are kept, and the server's data directory.

    ``backups``: a line for each, and ``rows`` the same in cells; ``skipped``: why others cannot be read; ``windows``:
    by volume, the times that a point-in-time recovery can reach, as ``[start, end, why not later]`` in seconds since
    1970; ``origin``: the volume that a restore on this node means, ``""`` where a backup has to be named; ``kept``: a
    line for each piece of old data that a restore has left on this node's volume.

    CLI Example:

    .. code-block:: bash

        salt db1 dbbackup.catalog /backup
    """
    return backups.catalog(host(globals()), directory, datadir)


def last() -> dict[str, str]:
    """Return how this node's last backup ended: ``{"at": ISO time, "error": text}``, nothing if it made none.

    CLI Example:

    .. code-block:: bash

        salt 'db*' dbbackup.last
    """
    return backups.last()


def prove(path: str, config: str = CONFIG) -> bool:
    """Verify a backup's checksums and start a server from a copy of it. Raises with what is wrong.

    path
        The backup's directory. The copy lies beside it for that time.
    config
        The option file.

    CLI Example:

    .. code-block:: bash

        salt db1 dbbackup.prove /backup/2026-12-20T023000Z
    """
    return backups.prove(hadb_lasting.host(globals()), path, config)


@arguments.checked
def copy(
    directory: str,
    name: str = "",
    until: str = "",
    remove: bool = False,
    datadir: str = DATADIR,
    config: str = CONFIG,
    test: bool = False,
    progress: bool = False,
) -> backup_copies.Copied:
    """Start a read-only server without network from a backup, beside the live one. It ends after a day.

    directory, name, until, datadir, config, test, progress
        As for ``dbbackup.restore``.
    remove
        Instead end that server and remove its files.

    Returns what ``dbbackup.restore`` does, and ``place`` and ``client``: where the files are, and the command
    that logs in. With ``remove``, ``{"removed": whether there was a copy}``.

    CLI Example:

    .. code-block:: bash

        salt db1 dbbackup.copy /backup until=now
    """
    return backup_copies.copy(
        hadb_lasting.host(globals()), directory, name, until, remove, datadir, config, test, progress
    )


@arguments.checked
def offsite(test: bool = False, new_repository: bool = False) -> backup_offsite.Sent:
    """Copy this cluster's backups and binlogs to its restic repository. Call it on the node that has the volume.

    test
        Only list the snapshots.
    new_repository
        If the earlier copies are not in the repository, go on without them. Where there is none, initialise one.

    Returns ``snapshots``, a line for each by its id, and the id of the new one as ``saved``, or with ``test``
    ``warnings``.

    CLI Example:

    .. code-block:: bash

        salt db1 dbbackup.offsite
    """
    return backup_offsite.offsite(hadb_lasting.host(globals()), test, new_repository)


@arguments.checked
def fetch(snapshot: str = "", test: bool = False, progress: bool = False) -> backup_offsite.Fetched:
    """Add to the backup directory what a snapshot in the restic repository has and it lacks.

    snapshot
        Its id; default: the cluster's newest.
    test, progress
        As for ``dbbackup.restore``.

    Returns the ``snapshot`` in words, ``warnings``, and ``backups``: those that were fetched.
    A dry run has ``bytes`` too.

    CLI Example:

    .. code-block:: bash

        salt db1 dbbackup.fetch
    """
    return backup_offsite.fetch(hadb_lasting.host(globals()), snapshot, test, progress)


@arguments.checked
def restore(
    directory: str,
    name: str = "",
    replace: bool = False,
    datadir: str = DATADIR,
    mount_point: str = "/dbmnt",
    user: str = "mysql",
    config: str = CONFIG,
    socket: str = SOCKET,
    until: str = "",
    test: bool = False,
    progress: bool = False,
    allow_damaged: bool = False,
) -> Restored:
    """Restore all that a backup holds, accounts included. Call it on the node that has the volume.

    directory, name
        Where backups are kept, and which one; default: the newest of this database's history.
    replace
        Also where the database holds tables already, or does not run, so that nobody knows.
    datadir, mount_point, user, config, socket
        Of the server.
    until
        Replay binlogs up to this moment, ``2026-12-20T14:05:00+00:00``, through the commit of this GTID,
        or with ``now`` all of them.
    test
        Dry run: verify backup and binlogs, and change nothing.
    progress
        Tell the master how far it is.
    allow_damaged
        Also from a backup with damaged tables, or through a statement that gives other values in a replay.

    The copy is made and tried, and gets the pillar's access, while the database runs. The downtime is one stop and one
    start. Returns
    ``name`` and ``origin`` of the backup, ``through`` (the moment that the data is of, in seconds since 1970),
    ``latest`` (no commit is left out), ``incomplete`` (a setting has kept commits out of the binlog), ``warnings``,
    ``downtime``, ``old``, where the old data is, and ``half_restored``: the databases that another restore was loading
    at that moment. ``contents`` has for each database its ``tables`` and ``rows``, ``before`` and ``after``, and the
    tables that are ``gone`` or ``emptied``.

    CLI Example:

    .. code-block:: bash

        salt db1 dbbackup.restore /backup
    """
    return restores.restore(
        hadb_lasting.host(globals()),
        directory,
        name,
        replace,
        datadir,
        mount_point,
        user,
        config,
        socket,
        until,
        test,
        progress,
        allow_damaged,
    )


@arguments.checked
def undo(
    directory: str,
    datadir: str = DATADIR,
    mount_point: str = "/dbmnt",
    socket: str = SOCKET,
    test: bool = False,
    dump: str = "",
    allow_damaged: bool = False,
    remove: bool = False,
) -> Undone:
    """Bring back the data that the last whole restore has put aside. Called again, it undoes that, or finishes it.

    directory, datadir, mount_point, socket, test
        As for :func:`restore`.
    dump
        Instead bring back the databases that :func:`restore_database` has kept under this name, or that a release up
        to 1.3 has saved in this file. If the file is incomplete, this loads what it has, and fails with what it lacks.
    allow_damaged
        As for :func:`restore_database`. Also where the old data cannot be given the pillar's access beforehand.
    remove
        Instead drop the databases that are kept under the name ``dump``.

    Returns ``name``, where that data was, ``old``, where the present data is kept, ``downtime``, ``warnings``
    and ``contents``.

    CLI Example:

    .. code-block:: bash

        salt db1 dbbackup.undo /backup
    """
    return restores.undo(
        hadb_lasting.host(globals()),
        directory,
        datadir,
        mount_point,
        socket,
        test,
        dump,
        allow_damaged,
        remove,
    )


@arguments.checked
def restore_database(
    directory: str,
    database: str | list[str],
    name: str = "",
    replace: bool = False,
    config: str = CONFIG,
    socket: str = SOCKET,
    test: bool = False,
    progress: bool = False,
    until: str = "",
    allow_damaged: bool = False,
) -> Restored:
    """Restore one database or several, on the node where the server runs; all others stay as they are.

    directory, name, config, socket, test, progress, until
        As for :func:`restore`.
    database
        Its name; several as a list, or with commas.
    replace
        Also where they have tables. Those are kept on the volume, in databases of another name.
    allow_damaged
        As for :func:`restore`. Also where an old table is too damaged to be kept, or rows would lose their parent in
        another database.

    The new tables are loaded beside the old ones, and exchanged for them in one statement. Returns what
    :func:`restore` does; ``old`` is the name for :func:`undo`, or ``""``, and ``old_bytes`` its size. With
    ``stops_early``, ``until=now`` has ended before an unfinished restore of release 1.3 or older.

    CLI Example:

    .. code-block:: bash

        salt db1 dbbackup.restore_database /backup glance
    """
    return database_restores.restore_database(
        hadb_lasting.host(globals()),
        directory,
        database,
        name,
        replace,
        config,
        socket,
        test,
        progress,
        until,
        allow_damaged,
    )


@arguments.checked
def running(wait: int = 0) -> backup_jobs.RunningWork:
    """Return the backup or restore that runs on this node as ``{"found": ..., "remedy": ...}``, nothing if none does.

    wait
        Seconds to wait at most for its end.

    CLI Example:

    .. code-block:: bash

        salt db1 dbbackup.running wait=3600
    """
    return backup_jobs.running(host(globals()), wait)
