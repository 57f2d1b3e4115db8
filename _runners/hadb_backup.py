"""The operator's commands for backups: make one, list them, restore one, copy them."""

import contextlib
from collections.abc import Iterator, Mapping
from typing import Any

import hadb_salt
from hadb_core.backup.restore import side_copy
from hadb_core.backup.restore.results import Exchanged
from hadb_core.backup.routes import recovery
from hadb_core.backup.servers import trial
from hadb_core.backup.store import timelines
from hadb_core.backup.tables import census, kept, selection
from hadb_core.errors import HadbError, Refused
from hadb_core.ops import (
    backup_copies,
    backup_offsite,
    backups,
    database_restores,
    restores,
    server_online,
    sites,
)
from hadb_core.orch import tables
from hadb_pair import Pair, Silent, say

__virtualname__ = "hadb"


def __virtual__() -> str:
    return __virtualname__


_command = hadb_salt.runner_command(lambda: __context__)
_OLD_OR_NEW = "the databases are all old or all new; `salt-run hadb.backup test=True` lists replaced tables"
_INTACT = (
    "the data is intact, either old or restored. The same command finishes it; "
    "`crm resource start db-server` starts a stopped database as it is"
)


@_command
def backup(cluster: str | None = None, test: bool = False) -> dict[str, Any]:
    """
    Back up the running database, and list the backups, the restorable times, and the old data that restores keep.

    cluster
        If the master manages several clusters: the ``cluster_name`` of one, or one of its minions.
    test
        Only list the backups.

    Clients keep working during the backup. It is listed only after a server has started from it and checked
    its tables. If one is damaged, the backup is kept and the exit code is 1. Then the archived binlogs are replayed
    on a copy of the backup before, as a rehearsal. The status reports its failure, and the exit code does not.
    The cluster also makes one every night, at ``hadb:backup:at``.

    CLI Example:

    .. code-block:: bash

        salt-run hadb.backup
        salt-run hadb.backup test=True
    """
    pair = Pair(__opts__, cluster, alone=False)
    directory, database = _directory(pair), pair.settings["database"]
    done: dict[str, Any] = {}
    if not test:
        pair.require_database()
        how = (directory, pair.settings["backup"]["keep"], database["config_file"], database["socket"])
        made = pair.watch(backups.make, pair.active)(*how)
        if "skipped" in made:
            raise HadbError(f"{made['skipped']}: `salt-run hadb.status`")
        done = {
            "result": f"Backup {made['name']} verified: {made['bytes'] >> 20} MiB in {made['seconds']:.0f} s"
        }
        if made.get("damaged"):
            done = {
                "result": f"Backup {made['name']} has damaged tables, and expires no other",
                "damaged": made["damaged"],
            }
        if made.get("rehearsal"):
            done["rehearsal"] = made["rehearsal"]
    own, other = _catalogs(pair, pair.with_volume or pair.members[0])
    skipped = {**other["skipped"], **own["skipped"]}
    found = {
        **done,
        "backups": {**other["backups"], **own["backups"]},
        "restorable": [
            recovery.Window(*window).line + ("" if own["origin"] else f" (volume {volume[:8]})")
            for volume, windows in own["windows"].items()
            for window in windows
            if own["origin"] in ("", volume)
        ],
        **({"kept": own["kept"]} if own.get("kept") else {}),
        **({"skipped": skipped} if skipped else {}),
    }
    if done.get("damaged"):
        return hadb_salt.failed(__context__, found)
    return hadb_salt.shown(
        __opts__,
        "hadb.backup",
        found,
        lambda: tables.backups(found, {**other["rows"], **own["rows"]}),
    )


@_command
def restore(
    name: str = "",
    database: str | list[str] = "*",
    replace: bool = False,
    test: bool = False,
    cluster: str | None = None,
    until: str | None = None,
    undo: bool = False,
    allow_damaged: bool = False,
    remove: bool = False,
    standby: bool = False,
) -> dict[str, Any]:
    """
    Restore all or some databases from a backup, to any point in time.

    name
        The backup; ``hadb.backup test=True`` lists them. With ``until``, the default is the newest that leads there.
        Without both, hadb takes the newest, and refuses if the binlogs have later commits.
    database
        Restore only these, such as ``glance`` or ``nova,nova_api,nova_cell0``. Default: everything; the pillar's
        accounts stay as the pillar says.
    replace
        Replace existing tables. hadb keeps the old data and reports where it is.
    test
        Dry run: verify the backup and the binlogs, and show the plan.
    cluster
        If the master manages several clusters: the ``cluster_name`` of one, or one of its minions.
    until
        The point in time, such as ``'2026-12-20 14:05:00'`` in the master's time zone. ``now`` includes the
        last commit. You can also give a time as ``mariadb-binlog`` prints it on the node
        (``'261220 14:05:00'``), or the GTID of the last commit to keep (``0-1-4711``).
    undo
        Bring back the data that the last whole restore replaced. To undo the restore of single databases, set
        ``name`` to what it reported.
    allow_damaged
        Go on although the result will not be exact. The refusal says what would be lost.
    remove
        Drop the old tables that a restore of single databases has kept under ``name``.
    standby
        Seed this site, a standby, from its source's newest backup. It takes only ``replace`` and ``test``.

    A restore is prepared and tested beside the live data. The downtime is one restart of the server, or for single
    databases one ``RENAME TABLE``. The result shows the tables and rows of each database, before and after.
    If one is left half restored, the exit code is 1.

    CLI Example:

    .. code-block:: bash

        salt-run hadb.restore database=glance until=now replace=True
        salt-run hadb.restore database=nova,nova_api,nova_cell0 until=0-1-4711 replace=True
        salt-run hadb.restore 2026-12-20T023000Z replace=True
        salt-run hadb.restore until='2026-12-20 14:05:00' replace=True
    """
    goal = timelines.goal(until)
    if undo and (timelines.STAMP.fullmatch(str(name)) or goal or database != "*"):
        raise Refused("`undo` takes no backup, `until` or database", "`salt-run hadb.restore undo=True`")
    if remove and (not name or undo or goal or database != "*"):
        raise Refused(
            "`remove` takes only the name of kept databases", "`salt-run hadb.backup test=True` lists them"
        )
    if standby and (name or undo or remove or goal or database != "*"):
        raise Refused("`standby` takes no backup, time or database", "`salt-run hadb.restore standby=True`")
    pair = Pair(__opts__, cluster)
    directory, node, server = _directory(pair), pair.with_volume, pair.settings["database"]
    if not node:
        raise HadbError("no node has the volume: `salt-run hadb.status` says why")
    socket, config, datadir = server["socket"], server["config_file"], server["datadir"]
    mount_point = pair.settings["storage"]["filesystem"]["mount_point"]
    verb = "Would restore" if test else "Restored"
    if standby:
        with _if_interrupted(_INTACT):
            seeded = pair.watch(sites.seed, node)(replace=replace, test=test)
        told = {key: value for key, value in seeded.items() if key != "name" and value}
        return {"result": f"{verb} backup {seeded['name']} of the source on {node}", **told}
    if goal and not isinstance(goal, str):
        _refuse_lesser(pair, node, goal)
    if remove:
        size = pair.do(restores.undo, node)(directory, socket=socket, test=test, dump=name, remove=True)[
            "bytes"
        ]
        return {"result": f"{'Would remove' if test else 'Removed'} {name} on {node}: {size >> 20} MiB"}
    if database != "*":
        with _if_interrupted(_OLD_OR_NEW):
            done = pair.watch(database_restores.restore_database, node)(
                directory,
                database,
                name=name,
                replace=replace,
                config=config,
                socket=socket,
                test=test,
                until=_until(until),
                allow_damaged=allow_damaged,
            )
        named = ", ".join(selection.names(database, ()))
        result = f"{verb} database {named} from {_source(done)} on {node}{_replayed(done, until)}"
        return _answer(result, done, _saved(done))
    # All data gets the pillar's passwords, of which the pillar's fingerprint says nothing.
    if not (undo and name) and pair.refresh_pillar(node):
        say(
            f"Warning: `salt-run hadb.check` shows faults of the pillar, so {node} goes by the one that it has"
        )
    if undo:
        with _if_interrupted(_OLD_OR_NEW if name else _INTACT):
            undone = pair.do(restores.undo, node)(
                directory,
                datadir=datadir,
                mount_point=mount_point,
                socket=socket,
                test=test,
                dump=name,
                allow_damaged=allow_damaged,
            )
        what, before = ("databases", _saved(undone)) if name else ("data", _kept(node, undone))
        return _answer(f"{verb} the {what} of {undone['name']} on {node}", undone, before)
    with _if_interrupted(_INTACT):
        done = pair.watch(restores.restore, node)(
            directory,
            name=name,
            replace=replace,
            datadir=datadir,
            mount_point=mount_point,
            user=server["user"]["name"],
            config=config,
            socket=socket,
            until=_until(until),
            test=test,
            allow_damaged=allow_damaged,
        )
    answer = _answer(f"{verb} {_source(done)} on {node}{_replayed(done, until)}", done, _kept(node, done))
    if test:
        return answer
    # Of an older series' backup. Should it fail, `hadb.status` names it with the command.
    with contextlib.suppress(HadbError):
        pair.do(server_online.upgrade, node)(server["socket"])
    return {
        **answer,
        "next": "`salt-run hadb.deploy` creates the databases that were added to the pillar since",
    }


@_command
def copy(
    name: str = "",
    until: str | None = None,
    node: str = "",
    remove: bool = False,
    test: bool = False,
    cluster: str | None = None,
) -> dict[str, Any]:
    """
    Start a read-only copy of any earlier state beside the live database, without network access.

    name, until, test, cluster
        As for ``hadb.restore``.
    node
        The node that runs the copy. Default: the one that has the volume.
    remove
        Remove the copies on both nodes.

    Use a copy to recover rows or to rehearse a restore. hadb refuses if the live server would run short of
    memory or disk space. A copy does not delay a failover, and stops after a day.

    CLI Example:

    .. code-block:: bash

        salt-run hadb.copy until='2026-12-20 14:02:00'
        salt-run hadb.copy remove=True
    """
    goal = _until(until)
    pair = Pair(__opts__, cluster, node or None, alone=False)
    directory, server = _directory(pair), pair.settings["database"]
    if remove:
        nodes = [pair.known(node)] if node else pair.members
        had = [
            one
            for one in nodes
            if pair.do(backup_copies.copy, one)(directory, remove=True, test=test)["removed"]
        ]
        verb = "Would remove" if test else "Removed"
        return {
            "result": f"{verb} the copy on {' and '.join(had)}" if had else f"No copy on {' or '.join(nodes)}"
        }
    node = pair.known(node or pair.with_volume or pair.members[0])
    done = pair.watch(backup_copies.copy, node)(
        directory, name=name, until=goal, datadir=server["datadir"], config=server["config_file"], test=test
    )
    result = f"{'Would copy' if test else 'Copied'} {_source(done)} to {node}:{done['place']}{_replayed(done, until)}"
    use = {
        "use": f"`{done['client']}` as root on {node}; it is read-only",
        "remove": f"{side_copy.REMOVE}; its server stops by itself after {trial.LIFETIME // 3600} hours",
    }
    return _answer(result, done, None) | ({} if test else use)


@_command
def offsite(
    fetch: bool = False,
    snapshot: str = "",
    test: bool = False,
    cluster: str | None = None,
    new_repository: bool = False,
) -> dict[str, Any]:
    """
    Copy the backups to the restic repository of ``hadb:backup:offsite``, or fetch them from there.

    fetch
        Fetch the files that the backup directory lacks, so that ``hadb.restore`` can use them. The newest backup
        comes first. If any is left out, the exit code is 1.
    snapshot
        The snapshot to fetch. Default: the newest.
    test
        Only list the snapshots. With ``fetch``, show which one would be fetched.
    cluster
        If the master manages several clusters: the ``cluster_name`` of one, or one of its minions.
    new_repository
        Go on without the earlier copies, if the repository has vanished or is another. Where there is none, one is
        initialised. Nothing is removed.

    The active node also makes this copy on the schedule ``hadb:backup:offsite:every``. A copy by this
    command is followed by ``restic check``.

    CLI Example:

    .. code-block:: bash

        salt-run hadb.offsite
        salt-run hadb.offsite fetch=True
    """
    pair = Pair(__opts__, cluster, alone=False)
    if "offsite" not in pair.settings["backup"]:
        raise Refused(
            "the pillar has no restic repository", "set hadb:backup:offsite, then `salt-run hadb.deploy`"
        )
    if snapshot and not fetch:
        raise Refused("`snapshot` is only for a fetch", "add fetch=True, or leave it out")
    if new_repository and fetch:
        raise Refused("`new_repository` is only for a copy", "leave it out: a fetch reads any repository")
    node = pair.with_volume or pair.members[0]
    if not fetch:
        sent = pair.do(backup_offsite.offsite, node)(test=test, new_repository=new_repository)
        return {
            **({} if test else {"result": f"Saved snapshot {sent['saved']}"}),
            "snapshots": sent["snapshots"],
            **({"warnings": sent["warnings"]} if sent.get("warnings") else {}),
        }
    done = pair.watch(backup_offsite.fetch, node)(snapshot=str(snapshot), test=test)
    result = (
        f"{'Would fetch' if test else 'Fetched'} snapshot {done['snapshot']} to {node}:{_directory(pair)}"
    )
    following = {
        "backups": done["backups"] or "none that was not there",
        "next": "`salt-run hadb.restore until=now test=True`",
    }
    notes = {"size": "bytes" in done and f"{done['bytes'] >> 20} MiB", "warnings": done.get("warnings")}
    return {
        "result": result,
        **{key: value for key, value in notes.items() if value},
        **({} if test else following),
    }


def _until(until: object) -> str:
    """Return the argument for a node. A time is in the master's zone, unless it is copied from a node's binlog."""
    goal = timelines.goal(until)
    if not goal:
        return ""
    if isinstance(goal, str) or timelines.AS_IN_BINLOGS.fullmatch(str(until).strip()):
        return str(until).strip()
    return "now" if goal == recovery.LATEST else timelines.format_time(goal)


@contextlib.contextmanager
def _if_interrupted(advice: str) -> Iterator[None]:
    try:
        yield
    except Silent as error:
        raise HadbError(f"{error}; {advice}") from None


def _answer(result: str, done: Mapping[str, Any], before: str | None) -> dict[str, Any]:
    half = ", ".join(done.get("half_restored", ()))
    answer = {
        "result": f"{result}, but {half} is half restored" if half else result,
        "databases": {name: census.line(change) for name, change in done.get("contents", {}).items()},
        "before": "old" in done and (before or "nothing"),
        "downtime": "downtime" in done and f"{done['downtime']} s",
        "warnings": done["warnings"],
    }
    answer = {key: value for key, value in answer.items() if value}
    return hadb_salt.failed(__context__, answer) if half else answer


def _source(done: recovery.Report) -> str:
    return f"backup {done['name']} ({done['origin']})"


def _saved(done: Exchanged) -> str:
    return kept.described(done["old"], done["old_bytes"]) if done.get("old") else ""


def _kept(node: str, done: Exchanged) -> str:
    return f"{node}:{done.get('old')}; `salt-run hadb.restore undo=True` brings it back, remove it when all is well"


def _replayed(done: recovery.Report, until: object) -> str:
    goal = timelines.goal(until)
    if not goal:
        return ""
    replaying = f", replaying {'incomplete ' if done.get('incomplete') else ''}binlogs"
    if done.get("stops_early"):
        return (
            f"{replaying} up to {timelines.format_time(done['through'])}, where the unfinished restore began"
        )
    if isinstance(goal, str):
        return f"{replaying} through commit {goal} of {timelines.format_time(done['through'])}"
    moment = done["through"] if timelines.AS_IN_BINLOGS.fullmatch(str(until).strip()) else goal
    end = ", the last commit" if done["latest"] else ", where the archive ends"
    reached = timelines.format_time(min(moment, done["through"]))
    return f"{replaying} up to {reached}{end if done['through'] < moment else ''}"


def _catalogs(pair: Pair, node: str) -> tuple[backups.Catalog, backups.Catalog]:
    """Return what a node could restore, and what the other one could as far as it tells."""
    where, peer = (_directory(pair), pair.settings["database"]["datadir"]), pair.other(node)
    # The other one first: on a share that grows it must not seem to have more.
    other = backups.Catalog(backups={}, rows={}, skipped={}, origin="", windows={}, kept=[])
    try:
        if peer in pair.members:
            other = pair.do(backups.catalog, peer)(*where)
    except HadbError as error:
        other["skipped"][peer] = str(error)
    return pair.do(backups.catalog, node)(*where), other


def _refuse_lesser(pair: Pair, node: str, moment: float) -> None:
    """Raise Refused where each node archives to its own disk, and the other one gets closer to a moment."""
    own, other = _catalogs(pair, node)
    origin, peer = own["origin"] or other["origin"], pair.other(node)
    here, there = (
        max(
            (min(end, moment) for start, end, _ in one["windows"].get(origin, ()) if start <= moment),
            default=0,
        )
        for one in (own, other)
    )
    if there > here:
        raise Refused(
            f"the archive on {peer} reaches {timelines.format_time(there)}; "
            f"that on {node}, which has the volume, does not",
            f"`crm node standby {node}` gives {peer} the volume; restore then, and end with `crm node online {node}`",
        )


def _directory(pair: Pair) -> str:
    directory = pair.settings["backup"].get("directory")
    if not directory:
        raise Refused(
            "the pillar has no backup directory",
            "`hadb:backup:directory: /backup` on a share that both nodes have, then `salt '*' state.apply hadb`",
        )
    return str(directory)
