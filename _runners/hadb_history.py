"""What happened to the database, and why."""

from __future__ import annotations

import math
import shutil
from typing import Any

import hadb_remote
import hadb_salt
from hadb_core import files
from hadb_core.errors import HadbError
from hadb_core.ops import history as history_ops
from hadb_core.orch import remote, tables
from hadb_core.past import incidents
from hadb_core.past import picture as drawn
from hadb_core.past.incidents import Incident
from hadb_core.past.signs import BEGINS, Said

__virtualname__ = "hadb"


def __virtual__() -> str:
    return __virtualname__


@hadb_salt.runner_command(lambda: __context__)
def history(cluster: str | None = None, days: float = 30) -> dict[str, Any]:
    """
    Return every outage and every fencing with its cause, oldest first.

    cluster
        If the master manages several clusters: the ``cluster_name`` of one, or one of its minions.
    days
        How far to look back.

    The history comes from both nodes' journals. If one node does not answer, hadb reads only the other's.

    CLI Example:

    .. code-block:: bash

        salt-run hadb.history days=7
    """
    found, silent = _incidents(cluster, days)
    found = [one for one in found if one.counts]
    rows, width = [incidents.row(one) for one in found], shutil.get_terminal_size().columns
    return hadb_salt.shown(
        __opts__,
        "hadb.history",
        {"history": [incidents.line(one) for one in found], **silent},
        lambda: tables.history(rows, days, silent.get("not read", {}), width),
    )


@hadb_salt.runner_command(lambda: __context__)
def why(number: int = 0, cluster: str | None = None, days: float = 7, picture: str = "") -> dict[str, Any]:
    """
    Explain the last event, with both nodes' journal lines on one clock.

    number
        Explain this entry of ``hadb.history``: 1 is the last, 2 the one before it.
    cluster
        If the master manages several clusters: the ``cluster_name`` of one, or one of its minions.
    days
        How far to look back.
    picture
        Also draw the timeline as an SVG file on the master, such as ``/tmp/outage.svg``.

    Without a number, the event may be one that caused no outage, such as a lost cable, a lost storage path or
    a restarted daemon. If the other node cannot tell several causes apart, hadb lists them all.

    CLI Example:

    .. code-block:: bash

        salt-run hadb.why
        salt-run hadb.why 1 picture=/tmp/outage.svg
    """
    found, silent = _incidents(cluster, days)
    if number:
        found = [one for one in found if one.counts]
    nth = int(number) or 1
    if not 0 < nth <= len(found):
        what = f"{len(found)} outages and fencings" if number else "nothing that failed"
        return {
            "cause": f"the journals of the last {days:g} days show {what}; days=... looks further back",
            **silent,
        }
    one = found[-nth]
    if picture:
        files.replace(picture, drawn.svg(one))
    return {"cause": incidents.line(one), "journals": incidents.journal(one), **silent}


def _incidents(cluster: str | None, days: float) -> tuple[list[Incident], dict[str, Any]]:
    """Return what happened, and which node could not be asked."""
    answered = hadb_remote.master_for(__opts__, cluster).ask_any_release(history_ops.log_lines)(days)
    if not answered.found:
        raise HadbError(remote.describe_failures(answered.failed))
    lines = [
        Said(at, node, speaker, text) for node, told in answered.found.items() for at, speaker, text in told
    ]
    silent = {node: reason["error"] for node, reason in answered.failed.items()}
    lines += [Said(math.inf, node, *BEGINS) for node in silent]
    return incidents.incidents(lines), {"not read": silent} if silent else {}
