"""The operator's verbs for backups: make one, list them, give one back.

A part of the runner ``hadb``: Salt's loader joins files of one virtual name.
"""

import datetime
from typing import Any

import hadb_salt
from hadb_core.database import db_backup, db_binlog
from hadb_core.errors import HadbError, Refused
from hadb_pair import Pair, say

__virtualname__ = "hadb"


def __virtual__() -> str:
    return __virtualname__


_told = hadb_salt.told(lambda: __context__)


@_told
def backup(cluster: str | None = None, test: bool = False) -> dict[str, Any]:
    """
    Back up the running database now, and tell which backups there are.

    cluster
        Which one, where the master looks after several: one of its minions, or its ``cluster_name``.
    test
        Only tell which there are.

    Clients work on meanwhile. A server is started from the copy before it counts. Every night the nodes do the same by
    themselves, at ``hadb:backup:at``.

    CLI Example:

    .. code-block:: bash

        salt-run hadb.backup
        salt-run hadb.backup test=True
    """
    pair = Pair(__opts__, cluster, alone=False)
    directory = _directory(pair)
    done = {}
    if not test:
        if not pair.active:
            raise HadbError("the database runs nowhere: `salt-run hadb.status` says why")
        say(f"Backing up the database of {pair.active} to {directory} ...")
        database = pair.settings["database"]
        made = pair.do(
            "dbbackup.make",
            directory,
            pair.settings["backup"]["keep"],
            database["config_file"],
            database["socket"],
            through=pair.active,
        )
        if "skipped" in made:
            raise HadbError(f"{made['skipped']}: `salt-run hadb.status`")
        done = {"result": f"{made['name']} is whole: {made['bytes'] >> 20} MiB in {made['seconds']} s"}
    found = {
        name: f"{about['bytes'] >> 20} MiB of {about['node']}, {about['server']}"
        for node in pair.members
        for name, about in pair.do("dbbackup.available", directory, through=node).items()
    }
    return {**done, "backups": found}


@_told
def restore(
    name: str = "",
    database: str = "*",
    replace: bool = False,
    test: bool = False,
    cluster: str | None = None,
    until: str | None = None,
) -> dict[str, Any]:
    """
    Give the cluster's database, or one of its databases, back as a backup has it.

    name
        Which backup; default: the newest. ``salt-run hadb.backup test=True`` lists them.
    database
        Only this one, ``glance``; default: everything, accounts included.
    replace
        Also where there are tables already. They are kept, and the answer says where.
    test
        Only say what would be done.
    cluster
        Which one, where the master looks after several: one of its minions, or its ``cluster_name``.
    until
        Also give back what was written after the backup, up to this moment: ``'2026-12-20 14:05:00'`` by the master's clock and zone, or
        ``now``. Only for the whole database.

    The whole database is copied and tried first, and clients are without it only while old and new are exchanged.

    CLI Example:

    .. code-block:: bash

        salt-run hadb.restore database=glance
        salt-run hadb.restore 2026-12-20T023000Z replace=True
        salt-run hadb.restore until='2026-12-20 14:05:00' replace=True
    """
    pair = Pair(__opts__, cluster)
    directory, node = _directory(pair), pair.with_volume
    if not node:
        raise HadbError("no node has the volume: `salt-run hadb.status` says why")
    moment, database = _moment(until), "" if database == "*" else str(database)
    if moment and database:
        raise Refused("a moment is only for the whole database", "leave out `until` or `database`")
    known = pair.do("dbbackup.available", directory, through=node)
    name = db_backup.chosen(known, f"{node}:{directory}", name, moment)
    what = f"database {database}" if database else "the whole database"
    state = f"as {name} has it{_followed(pair, node, known[name], moment) if moment else ''}"
    if test:
        return {"result": f"{what} would be given back on {node} {state}"}
    say(f"Giving back {what} on {node} {state} ...")
    server = pair.settings["database"]
    files = {"config": server["config_file"], "socket": server["socket"], "replace": replace}
    if database:
        done = pair.do("dbbackup.restore_database", directory, database, name, through=node, **files)
        return {"result": f"{what} is {state}", "before": done["old"] or "nothing"}
    places = {
        "datadir": server["datadir"],
        "mount_point": pair.settings["storage"]["filesystem"]["mount_point"],
        "user": server["user"]["name"],
    }
    limit = moment.isoformat() if moment else ""
    done = pair.do("dbbackup.restore", directory, name, through=node, until=limit, **files, **places)
    return {
        "result": f"{what} is {state}",
        "next": "`salt-run state.orchestrate hadb.orch` gives accounts the pillar's passwords, `salt-run hadb.backup` begins anew",
        "before": f"{node}:{done['old']}; remove it when all is well",
    }


def _moment(until: str | None) -> datetime.datetime | None:
    """Return the moment that an operator has written; without a zone it is this machine's."""
    if not until:
        return None
    if until == "now":
        return datetime.datetime.now().astimezone()
    try:
        return datetime.datetime.fromisoformat(str(until).replace("Z", "+00:00")).astimezone()
    except ValueError:
        raise Refused(f"until: {until!r} is no moment", "write it as '2026-12-20 14:05:00'") from None


def _followed(pair: Pair, node: str, about: dict[str, Any], moment: datetime.datetime) -> str:
    """Return in words what the binary log adds to a backup. Raises Refused where the other node has more of it."""
    where = {"log": about["log"], "datadir": pair.settings["database"]["datadir"]}
    ends = {one: pair.do("dbbackup.logged", _directory(pair), through=one, **where) for one in pair.members}
    reached = db_binlog.reached(ends, node, moment).astimezone()
    told = f", and with what followed until {reached:%Y-%m-%d %H:%M:%S %Z}"
    return told if reached >= moment else f"{told}, where the saved log ends"


def _directory(pair: Pair) -> str:
    directory = pair.settings["backup"].get("directory")
    if not directory:
        raise Refused(
            "the pillar names no place for backups",
            "`hadb:backup:directory: /backup` on a share that both nodes have, then `salt '*' state.apply hadb`",
        )
    return str(directory)
