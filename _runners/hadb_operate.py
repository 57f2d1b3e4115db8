"""The operator's commands that change something: switchover, standby and rolling upgrade, applying settings."""

from typing import Any

import hadb_salt
import hadb_upgrade
from hadb_core.errors import HadbError, Refused
from hadb_pair import Pair

__virtualname__ = "hadb"

_CONSENT = "add major=True"


def __virtual__() -> str:
    return __virtualname__


_told = hadb_salt.told(lambda: __context__)


@_told
def switchover(
    to: str | None = None,
    force: bool = False,
    test: bool = False,
    cluster: str | None = None,
    major: bool = False,
) -> dict[str, Any]:
    """
    Move the database to the other node, and report the downtime.

    to
        The node that is to have it; default: the one that does not.
    force
        Move it also where that node could not run it, as far as hadb knows, or a long transaction runs.
    test
        Only say what would be done.
    cluster
        Which one, where the master looks after several and no node was named: its ``cluster_name``, or one of its minions.
    major
        Consent to a move to a later series of the database server, from which there is no way back. A backup is made
        first where the pillar has backups, and ``mariadb-upgrade`` runs at the end.

    Refuses before anything stops when the node could not run the database, a long transaction would have to be rolled back,
    or ``hadb.orch`` is under way. Dirty pages are flushed while clients still work. No ban and no preference is left behind. The exit code is 1 when the database is not there afterwards.

    CLI Example:

    .. code-block:: bash

        salt-run hadb.switchover
    """
    pair = Pair(__opts__, cluster, to)
    to = pair.known(to or pair.passive)
    if to == pair.active:
        return {"result": f"{to} has the database already"}
    if not force:
        pair.refuse_unable(to)
    if not major:
        pair.refuse_newer_server(to, _CONSENT)
    if test:
        if not force:
            pair.drain(test=True)
        return {
            "result": f"{to} can take over; the database would move there from {pair.active or 'no node'}"
        }
    moved = _move(pair, to, "hadb.switchover", force)
    return moved if "retcode" in moved else {**moved, "result": f"{to} has the database"}


@_told
def maintain(
    node: str | None = None,
    done: bool = False,
    test: bool = False,
    cluster: str | None = None,
    upgrade: bool = False,
    major: bool = False,
) -> dict[str, Any]:
    """
    Put a node in standby for patches and a reboot, and bring it online afterwards.

    node
        Which one; default: the one without the database, or with ``done`` the one that is in standby.
    done
        Take it back: it joins, and has to be able to take over.
    test
        Only say what would be done.
    cluster
        Which one, where the master looks after several and no node was named: its ``cluster_name``, or one of its minions.
    upgrade
        Do all of it: empty the node, give it its distribution's new packages, reboot it and take it back. Without a node for both, one
        after the other, with one switchover in all; what has nothing to wait for is left alone. Interrupted, it can be started again.
    major
        Consent to a new series of the database server, from which there is no way back. A backup
        is made first where the pillar has backups, and ``mariadb-upgrade`` runs at the end.

    CLI Example:

    .. code-block:: bash

        salt-run hadb.maintain db2
        salt-run hadb.maintain db2 done=True
        salt-run hadb.maintain upgrade=True
    """
    pair = Pair(__opts__, cluster, node)
    if upgrade:
        return _upgrade(
            pair, [pair.known(node)] if node else [pair.known(pair.passive), pair.active], test, major
        )
    if done:
        return _take_back(pair, pair.known(node or pair.emptied), test)
    node = pair.known(node or pair.passive)
    other = pair.other(node)
    moves = node == pair.active
    pair.refuse_without_vote()
    if moves:
        pair.refuse_unable(other)
    if moves and not major:
        pair.refuse_newer_server(other, _CONSENT)
    if test:
        return {"result": f"{node} would be in standby{f', and {other} have the database' if moves else ''}"}
    moved = _move(pair, other, "hadb.maintain") if moves else {}
    if "retcode" in moved:
        return moved
    pair.do("pacemaker.standby", node)
    back = f"`salt-run hadb.maintain {node} done=True`"
    return {**moved, "result": f"{node} is in standby: patch it, reboot it, then {back}"}


@_told
def pending(cluster: str | None = None, apply: bool = False, test: bool = False) -> dict[str, Any]:
    """
    Return the server settings that are not applied yet, and apply them.

    cluster
        Which one, where the master looks after several: one of its minions, or its ``cluster_name``.
    apply
        Give the running server what it takes while it runs, which costs nothing. What it reads at its start only comes into
        force by moving the database to the other node: one planned outage.
    test
        Dry run, also with ``apply``.

    Without ``apply`` nothing is changed: ``{"waiting": {name: {"file": "500", "in_force": "4096"}}}``.

    CLI Example:

    .. code-block:: bash

        salt-run hadb.pending
        salt-run hadb.pending apply=True
    """
    pair = Pair(__opts__, cluster)
    pair.require_database()
    if test or not apply:
        return {"waiting": _settings(pair, "dbinstance.pending")}
    settled = _settings(pair, "dbinstance.settle")
    if adjusted := settled.get("adjusted"):
        raise Refused(
            "; ".join(
                f"the server has made {one['in_force']} of {name} = {one['file']}"
                for name, one in adjusted.items()
            ),
            "write "
            + ", ".join(f"`{name}: {one['in_force']}`" for name, one in adjusted.items())
            + " under hadb:database:settings, `salt-run hadb.deploy`, then run this again",
        )
    if not settled["left"]:
        return {"result": "all settings are applied", "online": settled["done"]}
    to = pair.passive
    pair.refuse_unable(to)
    pair.refuse_newer_server(to, "`salt-run hadb.switchover major=True` applies the settings too")
    moved = pair.move(to, "hadb.pending")
    left = _settings(pair, "dbinstance.pending")
    if left:
        raise HadbError(
            f"{to} has started the server, but these settings are still pending: {', '.join(left)}: see its error log"
        )
    return {"result": f"all settings are applied; {to} has the database", "online": settled["done"], **moved}


def _move(pair: Pair, to: str, by: str, force: bool = False) -> dict[str, Any]:
    """Move the database; to a new series with a backup before, and the upgrade of the system tables after."""
    if not pair.newer_server(to):
        return pair.move(to, by, force)
    saved = _backup(pair)
    return saved if "retcode" in saved else {**saved, **pair.move(to, by, force), **hadb_upgrade.finish(pair)}


def _backup(pair: Pair) -> dict[str, Any]:
    """Make a backup where the pillar has backups; return its failure, or what to report."""
    if not pair.settings["backup"].get("directory"):
        return {}
    saved: dict[str, Any] = __salt__["hadb.backup"](pair.name)
    return saved if "retcode" in saved else {"backup": saved["result"]}


def _upgrade(pair: Pair, nodes: list[str], test: bool, major: bool) -> dict[str, Any]:
    """Upgrade and reboot nodes one after the other, each only where something waits for that."""
    cut_off = pair.emptied if pair.emptied and hadb_upgrade.is_under_way(pair, pair.emptied) else ""
    held = "" if cut_off else pair.emptied
    offered = {node: hadb_upgrade.waiting(pair, node) for node in nodes}
    waiting = {node: list(packages) for node, packages in offered.items()}
    due = [node for node in nodes if waiting[node] or node == cut_off]
    series = hadb_upgrade.new_series(pair, offered)
    warned = hadb_upgrade.warnings(pair, series) if series else {}
    if test:
        return {
            "result": "nothing was changed",
            "waiting": waiting,
            **({"needs major=True": series, **warned} if series else {}),
        }
    if not due:
        return {"result": "nothing was changed", "waiting": waiting, **hadb_upgrade.finish(pair)}
    if held and pair.other(held) in due:
        raise Refused(
            f"{held} is in standby, so the database cannot leave {pair.other(held)}",
            f"`salt-run hadb.maintain {held} done=True` first, or `salt-run hadb.maintain {held} upgrade=True`",
        )
    if series and not major:
        raise Refused(
            f"this is a major upgrade, {series}: the old server cannot open the data afterwards",
            _CONSENT,
        )
    pair.refuse_to_end(
        due, "`salt-run hadb.maintain {}`, patch and reboot it by hand; name the other node for upgrade=True"
    )
    if due[0] == pair.active:
        pair.refuse_unable(pair.passive)
    saved = _backup(pair) if series else {}
    if "retcode" in saved:
        return saved
    done: dict[str, Any] = {"upgraded": waiting, **saved, **warned}
    if held:
        hadb_upgrade.carry_out(pair, held)
        return {"result": f"{held} stays in standby until `salt-run hadb.maintain {held} done=True`", **done}
    for node in due:
        if waiting[node]:
            hadb_upgrade.mark(pair, node, under_way=True)
            done |= pair.move(pair.other(node), "hadb.maintain") if node == pair.active else {}
            pair.do("pacemaker.standby", node)
            hadb_upgrade.carry_out(pair, node)
        back = _take_back(pair, node, test=False)
        if "retcode" in back:
            return back
    return {**hadb_upgrade.finish(pair), "result": f"all checks pass; {pair.active} has the database", **done}


def _take_back(pair: Pair, node: str, test: bool) -> dict[str, Any]:
    """End a node's standby, and wait until it could take over. Raises HadbError with the reason when it cannot."""
    hadb_upgrade.refuse_unfinished(pair, node)
    if test:
        return {"result": f"{node} would be brought online"}
    pair.do("pacemaker.online", node)
    able = pair.wait_able(node)
    hadb_upgrade.mark(pair, node, under_way=False)
    proofs = __salt__["hadb.verify"](pair.name)
    if "retcode" in proofs:
        return proofs
    return {"result": f"{node} is online, all checks pass, and {able} can take over"}


def _settings(pair: Pair, function: str) -> dict[str, Any]:
    """Call a function about the server's settings on the node that has the database."""
    database = pair.settings["database"]
    told: dict[str, Any] = pair.do(
        function, database["config_file"], database["socket"], database["flavour"], through=pair.active
    )
    return told
