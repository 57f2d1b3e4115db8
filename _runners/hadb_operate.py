"""The operator's commands that change something: switchover, standby and rolling upgrade, applying settings."""

from typing import Any

import hadb_interrupts
import hadb_salt
import hadb_upgrade
from hadb_core.database import db_pending
from hadb_core.errors import HadbError, Refused
from hadb_core.ops import moves as moves_ops
from hadb_core.ops import server, server_online
from hadb_pair import Pair

__virtualname__ = "hadb"

_CONSENT = "add major=True"


def __virtual__() -> str:
    return __virtualname__


_command = hadb_salt.runner_command(lambda: __context__)


@_command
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
        The target node. Default: the passive one.
    force
        Move even if the target is not ready, a backup or restore runs, or a transaction does not end. The result
        names what was cut off.
    test
        Dry run.
    cluster
        If the master manages several clusters: the ``cluster_name`` of one, or one of its minions. Not needed
        if you name a node.
    major
        Allow a newer server series, which cannot be undone. hadb makes a backup first, if backups are on, and
        runs ``mariadb-upgrade`` at the end.

    hadb refuses to begin if a step of the move is known to fail, a long transaction would be rolled back, or
    ``hadb.orch``, a backup or a restore is running. It flushes dirty pages while clients still work, waits for a moment without a transaction,
    and leaves no ban or preference behind. The exit code is 1 if the database is not on the target afterwards.

    CLI Example:

    .. code-block:: bash

        salt-run hadb.switchover
    """
    # With a new series, a backup lies between the checks and the move.
    pair = Pair(__opts__, cluster, to, moves=not (force or major), is_emergency=force)
    to = pair.known(to or pair.passive)
    if to == pair.active:
        return {"result": f"{to} has the database already"}
    if not force:
        pair.refuse_unable(to)
    if not major:
        pair.refuse_newer_server(to, _CONSENT)
    if test:
        if not force:
            pair.refuse_during_backup()
            pair.drain(test=True)
        return {
            "result": f"{to} can take over; the database would move there from {pair.active or 'no node'}"
        }
    again = (
        f"{pair.command('switchover', to, force=force, major=major)} moves the database, unless it is on {to}"
    )
    moved = _move(pair, to, "hadb.switchover", again, force)
    return moved if "retcode" in moved else {**moved, "result": f"{to} has the database"}


@_command
def maintain(
    node: str | None = None,
    done: bool = False,
    test: bool = False,
    cluster: str | None = None,
    upgrade: bool = False,
    major: bool = False,
    force: bool = False,
) -> dict[str, Any]:
    """
    Put a node in standby for patches and a reboot, and bring it online afterwards.

    node
        Default: the passive node, or with ``done`` the one in standby.
    done
        Bring the node online, and check that it can take over.
    test
        Dry run.
    cluster
        If the master manages several clusters: the ``cluster_name`` of one, or one of its minions. Not needed
        if you name a node.
    upgrade
        Put the node in standby, upgrade its packages, reboot it and bring it online. Without ``node``, hadb
        upgrades both in turn, with one switchover. It skips a node that is up to date. If it is interrupted,
        run it again. The upgrade is simulated first, also in a dry run: hadb refuses one that would remove a package
        that it needs, or install a newer Salt than the master's.
    major
        Allow a newer server series, which cannot be undone. hadb makes a backup first, if backups are on, and
        runs ``mariadb-upgrade`` at the end.
    force
        Move the database even if a backup or restore runs, or a transaction does not end. The result names what
        was cut off.

    CLI Example:

    .. code-block:: bash

        salt-run hadb.maintain db2
        salt-run hadb.maintain db2 done=True
        salt-run hadb.maintain upgrade=True
    """
    pair = Pair(__opts__, cluster, node)
    if upgrade:
        again = pair.command("maintain", *([node] if node else []), upgrade=True, major=major, force=force)
        hadb_interrupts.leaves(
            f"a node may be in standby, and hadb-upgrade.service goes on there if it has begun: {again} resumes"
        )
        nodes = [pair.known(node)] if node else [pair.known(pair.passive), pair.active]
        return _upgrade(pair, nodes, test, major, force)
    if done:
        node = pair.known(node or pair.emptied)
        hadb_interrupts.leaves(f"{pair.command('maintain', node, done=True)} finishes it")
        return _take_back(pair, node, test)
    node = pair.known(node or pair.passive)
    other = pair.other(node)
    moves = node == pair.active
    pair.refuse_without_vote()
    if moves:
        pair.refuse_unable(other)
    if moves and not major:
        pair.refuse_newer_server(other, _CONSENT)
    if moves and test and not force:
        pair.refuse_during_backup()
        pair.drain(test=True)
    if test:
        return {"result": f"{node} would be in standby{f', and {other} have the database' if moves else ''}"}
    again = f"{pair.command('maintain', node, major=major, force=force)} finishes it"
    hadb_interrupts.leaves(again)
    moved = _move(pair, other, "hadb.maintain", again, force) if moves else {}
    if "retcode" in moved:
        return moved
    pair.do(moves_ops.standby)(node)
    back = f"`salt-run hadb.maintain {node} done=True`"
    return {**moved, "result": f"{node} is in standby: patch it, reboot it, then {back}"}


@_command
def pending(
    cluster: str | None = None,
    apply: bool = False,
    test: bool = False,
    force: bool = False,
    online: bool = False,
) -> dict[str, Any]:
    """
    List the server settings that are not applied yet and what each costs, or apply them.

    cluster
        If the master manages several clusters: the ``cluster_name`` of one, or one of its minions.
    apply
        Set dynamic variables on the running server, without downtime. Settings that need a restart take
        effect through one switchover.
    test
        Dry run, even with ``apply``.
    force
        Move the database even if a backup or restore runs, or a transaction does not end. The result names what
        was cut off.
    online
        With ``apply``: never move the database. The settings that need a switchover stay ``waiting``.

    Without ``apply``, nothing changes. The result looks like
    ``{"waiting": {name: {"file": "500", "in_force": "4096", "applies": "online"}}}``, or has ``needs a switchover``.

    CLI Example:

    .. code-block:: bash

        salt-run hadb.pending
        salt-run hadb.pending apply=True online=True
        salt-run hadb.pending apply=True
    """
    pair = Pair(__opts__, cluster)
    pair.require_database()
    if test or not apply:
        return {"waiting": pair.do(server_online.settle, pair.active)(*_server(pair), test=True)["would"]}
    again = pair.command("pending", apply=True, online=online)
    hadb_interrupts.leaves(f"{again} applies the settings that are left")
    settled = pair.do(server_online.settle, pair.active)(*_server(pair))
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
    if online:
        return {
            "result": f"nothing was moved; {pair.command('pending', apply=True)} applies the rest by a switchover",
            "online": settled["done"],
            "waiting": {
                name: {**one, "applies": db_pending.BY_SWITCHOVER} for name, one in settled["left"].items()
            },
        }
    to = pair.passive
    pair.refuse_unable(to)
    pair.refuse_newer_server(to, "`salt-run hadb.switchover major=True` applies the settings too")
    moved = pair.move(to, "hadb.pending", force)
    left = pair.do(server.pending, pair.active)(*_server(pair))
    if left:
        raise HadbError(
            f"{to} has started the server, but these settings are still pending: {', '.join(left)}: see its error log"
        )
    return {"result": f"all settings are applied; {to} has the database", "online": settled["done"], **moved}


def _move(pair: Pair, to: str, by: str, again: str, force: bool = False) -> dict[str, Any]:
    """Move the database; to a new series with a backup before, and the upgrade of the system tables after.

    again
        What finishes the command after an interruption.
    """
    hadb_interrupts.leaves(again)
    if not pair.newer_server(to):
        return pair.move(to, by, force)
    hadb_interrupts.leaves(
        f"{again}. After that, {pair.command('status')} says if the system tables need their upgrade"
    )
    saved = _backup(pair)
    return saved if "retcode" in saved else {**saved, **pair.move(to, by, force), **hadb_upgrade.finish(pair)}


def _backup(pair: Pair) -> dict[str, Any]:
    """Make a backup where the pillar has backups; return its failure, or what to report."""
    if not pair.settings["backup"].get("directory"):
        return {}
    saved: dict[str, Any] = __salt__["hadb.backup"](pair.name)
    return saved if "retcode" in saved else {"backup": saved["result"]}


def _upgrade(pair: Pair, nodes: list[str], test: bool, major: bool, force: bool) -> dict[str, Any]:
    """Upgrade and reboot nodes one after the other, each only where something waits for that."""
    cut_off = pair.emptied if pair.emptied and hadb_upgrade.is_under_way(pair, pair.emptied) else ""
    held = "" if cut_off else pair.emptied
    foreseen = {node: hadb_upgrade.simulate(pair, node) for node in nodes}
    removed = {node: upgrade["removed"] for node, upgrade in foreseen.items() if upgrade["removed"]}
    offered = {node: hadb_upgrade.waiting(pair, node, foreseen[node]) for node in nodes}
    waiting = {node: list(packages) for node, packages in offered.items()}
    due = [node for node in nodes if waiting[node] or node == cut_off]
    series = hadb_upgrade.new_series(pair, offered)
    warned = hadb_upgrade.warnings(pair, series) if series else {}
    if test:
        return {
            "result": "nothing was changed",
            "waiting": waiting,
            **({"would be removed": removed} if removed else {}),
            **({"needs major=True": str(series), **warned} if series else {}),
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
    if pair.active in due and not force:
        pair.refuse_during_backup()
    saved = _backup(pair) if series else {}
    if "retcode" in saved:
        return saved
    done: dict[str, Any] = {
        "upgraded": waiting,
        **({"removed": removed} if removed else {}),
        **saved,
        **warned,
    }
    if held:
        hadb_upgrade.carry_out(pair, held)
        return {"result": f"{held} stays in standby until `salt-run hadb.maintain {held} done=True`", **done}
    for node in due:
        if waiting[node]:
            if node != due[0]:
                # While the first node was upgraded, this one's apt may have got new lists, or work.
                hadb_upgrade.simulate(pair, node)
            hadb_upgrade.mark(pair, node, under_way=True)
            done |= pair.move(pair.other(node), "hadb.maintain", force) if node == pair.active else {}
            pair.do(moves_ops.standby)(node)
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
    pair.do(moves_ops.online)(node)
    able = pair.wait_able(node)
    hadb_upgrade.mark(pair, node, under_way=False)
    proofs = __salt__["hadb.verify"](pair.name)
    if "retcode" in proofs:
        return proofs
    return {"result": f"{node} is online, all checks pass, and {able} can take over"}


def _server(pair: Pair) -> tuple[str, str, str]:
    """Return what the operations on the server's settings need to know."""
    database = pair.settings["database"]
    return database["config_file"], database["socket"], database["flavour"]
