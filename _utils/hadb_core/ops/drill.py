"""A node's part in a step of ``hadb.drill``. The master decides; see ``hadb_rehearsal``."""

from __future__ import annotations

import shutil
import socket
from collections.abc import Callable, Sequence
from pathlib import Path
from typing import TypedDict

from hadb_core import VERSION, files, waiting
from hadb_core.checks import fresh, heartbeat, network, storage
from hadb_core.checks.node import Node
from hadb_core.database import db_server
from hadb_core.drill import faults, hardware, record, signs, verdict, writer
from hadb_core.drill.faults import Fault
from hadb_core.drill.record import Entry, Site
from hadb_core.drill.verdict import Commits, View
from hadb_core.effects import cluster, cluster_control, db_client, installation, journal, site_role
from hadb_core.errors import Refused
from hadb_core.findings import Objection
from hadb_core.host import Host, remote
from hadb_core.ops import units
from hadb_core.pacemaker import cib_fencing
from hadb_core.resources import SERVER
from hadb_core.settings import Document
from hadb_core.status import headline

LEAD = 4
"""Seconds from :func:`inject` to its fault. In them the answer leaves the node, and the other one begins to watch."""
_FAULT, _WRITER, _TABLE = (f"hadb-drill-{name}.service" for name in ("fault", "writer", "table"))
_CODE = Path("/usr/lib/hadb", VERSION)
_PYTHON = ("/usr/bin/python3", "-ES", "-m")
_FAULT_ERRORS = writer.FOLDER / "fault.err"
_BOOT_ID = "/proc/sys/kernel/random/boot_id"
_LOOK_PAUSE = 0.3  # s
_CLEANUP_TIMEOUT = 120  # s


class Inspection(Site):
    """A node before and after a step. ``weaknesses`` are its lost paths and links at this moment."""

    boot: str
    weaknesses: list[Objection]


class Injection(TypedDict):
    """How far this node's fault is. ``error`` has the words of a command that has failed."""

    is_starting: bool
    error: str


class Undone(TypedDict):
    """The errors of a fault's commands, and of those that undo it."""

    of_fault: str
    of_undoing: str


class Sight(View):
    """The cluster from this node, and this node's own fault."""

    injection: Injection


def site(host: Host, settings: Document) -> Site:
    """Return what this node has that can fail, and its record of the drills."""
    survey = hardware.survey(fresh.node(host.run_all, settings), settings)
    return {"survey": survey, "record": record.parse(files.read(record.PATH))}


@remote("hadrill.inspect")
def inspect(host: Host) -> Inspection:
    """Look at this node anew: what its monitor has published may be half a minute old."""
    settings = host.document()
    node = fresh.node(host.run_all, settings)
    found = (one for check in (storage.paths, heartbeat.links, network.bonds) for one in check(node))
    weaknesses: list[Objection] = [
        {"found": f"{node.name}: {one.found}", "remedy": one.remedy}
        for one in found
        if verdict.weakens(one.code)
    ]
    return {**site(host, settings), "boot": files.stripped(_BOOT_ID), "weaknesses": weaknesses}


@remote("hadrill.begin")
def begin(host: Host, seconds: int, vip: str = "") -> None:
    """Make the writer's table where the server is, and with a ``vip`` start the writer. Both go after ``seconds``."""
    if installation.digest(_CODE / "hadb_core") != installation.digest(installation.SOURCE):
        raise Refused(f"{_CODE} on {socket.gethostname()} is not the master's code", "`salt-run hadb.deploy`")
    site_role.refuse_standby(
        host.document()["database"]["datadir"], "a drill counts commits: promote this site for it"
    )
    stop(host)
    database = host.document()["database"]
    writer.FOLDER.mkdir(mode=0o700, parents=True)
    # On both nodes, because either may have the server by then.
    removal = [*db_server.local_client(db_client.program(), database["socket"]), f"--execute={writer.REMOVE}"]
    host.run(*faults.start_command(_TABLE, Fault([], [removal]), seconds))
    if db_client.ping(host.run_all, database["socket"]):
        db_client.execute(host.run_all, writer.preparation(database["flavour"]), database["socket"])
    if vip:
        limits = (f"--working-directory={_CODE}", f"--property=RuntimeMaxSec={seconds}")
        program = (*_PYTHON, writer.__name__, vip, str(database["port"]))
        host.run("systemd-run", "--quiet", "--collect", f"--unit={_WRITER}", *limits, *program)


@remote("hadrill.inject")
def inject(host: Host, fault: str, which: int | str, seconds: int, confirm: str, words: str) -> None:
    """Begin a fault in :data:`LEAD` seconds, which ends after ``seconds``. ``confirm`` is the node that it hits."""
    settings = host.document()
    node = fresh.node(host.run_all, settings)
    hit = node.other if fault == "fence" else node.name
    if confirm != hit or fault not in _FAULTS:
        raise Refused(
            f"the fault {fault} on {hit} is not begun", "`salt-run hadb.drill all=True` shows the steps"
        )
    planned = _FAULTS[fault](node, settings, which)
    journal.note("hadb.drill", words)
    # For hadb.history: the node may not get another chance to write its journal.
    host.run("journalctl", "--sync")
    places = {"WorkingDirectory": str(_CODE), "StandardError": f"append:{_FAULT_ERRORS}"}
    host.run(*faults.start_command(_FAULT, planned, seconds, LEAD, **places))


@remote("hadrill.notice")
def notice(host: Host, sign: str, target: str, seconds: int, failed_before: Sequence[list[str]] = ()) -> bool:
    """Return True as soon as a sign appears; False after ``seconds``, or when this node's own fault has failed."""
    is_seen = signs.of(sign, fresh.node(host.run_all, host.document()), target, failed_before)
    for _ in waiting.polls(seconds, _LOOK_PAUSE):
        if is_seen():
            return True
        if files.read(_FAULT_ERRORS) and _injection(host)["error"]:
            break
    return False


@remote("hadrill.look")
def look(host: Host) -> Sight:
    """Return the cluster, the writer and the fault, as they are on this node."""
    state = cluster.status(host.run_all)
    server, nodes = state["resources"][SERVER], state["nodes"]
    return {
        "active": server["node"] if server["role"] == "Started" and not server["failed"] else "",
        "lost": [name for name, one in nodes.items() if one["unclean"] or not one["online"]],
        "unclean": [name for name, one in nodes.items() if one["unclean"]],
        "fencings": [
            [one["target"], one["when"]] for one in state["fencing_history"] if one["status"] == "success"
        ],
        "failures": signs.failures(state),
        "idle_devices": [device for node in nodes if (device := headline.idle_fence(state, node))],
        "commits": writer.progress() if units.active_state(host, _WRITER) == "active" else None,
        "injection": _injection(host),
    }


@remote("hadrill.undo")
def undo(host: Host) -> Undone:
    """End this node's fault now."""
    error, said_before = _injection(host)["error"], files.read(_FAULT_ERRORS) or ""
    _end(host, _FAULT)
    said = (files.read(_FAULT_ERRORS) or "").removeprefix(said_before)
    return {"of_fault": error, "of_undoing": " ".join(said.split())}


@remote("hadrill.forget")
def forget(host: Host, resource: str) -> None:
    """Clear the failures that a step has caused, so that they do not count towards a move in the next one."""
    cluster_control.cleanup(host.run_all, resource, _CLEANUP_TIMEOUT)


@remote("hadrill.lost")
def lost(host: Host, commits: Commits) -> int:
    """Return how many of the writer's confirmed commits the server on this node lacks."""
    (row,) = db_client.query(host.run_all, writer.kept_query(commits), host.document()["database"]["socket"])
    return commits["acknowledged"] - int(row["kept"])


@remote("hadrill.stop")
def stop(host: Host, entries: Sequence[Entry] = ()) -> None:
    """End this node's fault and writer, remove the writer's table, and add ``entries`` to the record."""
    if entries:
        files.replace(record.PATH, record.text([*record.parse(files.read(record.PATH)), *entries]))
    for unit in (_FAULT, _WRITER, _TABLE):
        _end(host, unit)
    shutil.rmtree(writer.FOLDER, ignore_errors=True)


def _injection(host: Host) -> Injection:
    state = units.active_state(host, _FAULT)
    words = " ".join((files.read(_FAULT_ERRORS) or "its commands print no error").split())
    return {"is_starting": state == "activating", "error": words if state == "failed" else ""}


def _end(host: Host, unit: str) -> None:
    if units.active_state(host, unit) != "inactive":
        # 5, and 1: it has ended and gone meanwhile.
        host.run("systemctl", "stop", unit, answers=(0, 5), timeout=None)
        host.run("systemctl", "reset-failed", unit, answers=(0, 1))


def _fence(node: Node, settings: Document, number: int | str) -> Fault:
    level = cib_fencing.levels_of(settings, node.other)[int(number) - 1]
    off, on = ((*_PYTHON, "hadb_core.drill.fencer", action, node.other, level) for action in ("off", "on"))
    return Fault([off], [on])


def _server(node: Node) -> tuple[str, str]:
    return node.database["pid_file"], node.database["user"]["name"]


_FAULTS: dict[str, Callable[[Node, Document, int | str], Fault]] = {
    "fence": _fence,
    "watchdog": lambda *_: faults.suspended_sbd(),
    "cable": lambda node, _, number: faults.silenced([hardware.cables(node)[int(number) - 1]["nic"]]),
    "heartbeat": lambda node, *_: faults.silenced(node.links),
    "clients": lambda node, _, vip: faults.silenced([node.vips[str(vip)][1]], spares_vlans=True),
    "path": lambda node, _, number: hardware.without_paths(node, int(number)),
    "paths": lambda node, *_: hardware.without_paths(node, None),
    "server-killed": lambda node, *_: faults.killed_server(*_server(node)),
    "server-hung": lambda node, *_: faults.hung_server(*_server(node)),
    "crash": lambda *_: faults.crash(),
}
