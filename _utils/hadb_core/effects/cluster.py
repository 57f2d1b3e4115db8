"""Reading Pacemaker: its CIB, its status, and what it would do with another CIB."""

from __future__ import annotations

import xml.etree.ElementTree as ET
from collections.abc import Callable
from pathlib import Path
from typing import TypeVar, cast

from hadb_core.errors import CommandFailed, Unreadable
from hadb_core.pacemaker import cib_holds, cib_merge, cib_simulation, cib_status
from hadb_core.pacemaker.cib_facts import secrets
from hadb_core.pacemaker.cib_status import ClusterStatus, Held
from hadb_core.process import RunAll, run
from hadb_core.resources import CIB_FILE

# crm_exit_t of Pacemaker's include/crm/common/results.h
_NOT_CONNECTED = 102
_CIBADMIN = ["cibadmin", "--query"]
_CRM_MON = ["crm_mon", "--one-shot", "--output-as=xml"]

Parsed = TypeVar("Parsed")


def cib(run_all: RunAll) -> ET.Element:
    """Return the live CIB. Raises CommandFailed where Pacemaker does not run."""
    return parsed(run_all, cib_merge.parse, run(run_all, _CIBADMIN).out)


def status(run_all: RunAll) -> ClusterStatus:
    """Return what ``crm_mon`` reports. Raises CommandFailed where Pacemaker does not run."""
    return parsed(run_all, cib_status.status, run(run_all, _CRM_MON).out)


def last_cib(run_all: RunAll, saved: Path = Path(CIB_FILE)) -> tuple[ET.Element, str]:
    """Return ``(live CIB, "")``, or ``(saved CIB, reason)`` where Pacemaker does not run."""
    answer = run(run_all, _CIBADMIN, answers=(0, _NOT_CONNECTED))
    if answer.code == 0:
        return parsed(run_all, cib_merge.parse, answer.out), ""
    text = saved.read_text(encoding="utf-8") if saved.exists() else cib_merge.BLANK
    return cib_merge.parse(text, str(saved)), "Pacemaker does not run here"


def state(run_all: RunAll, root: ET.Element, why_stopped: str) -> ClusterStatus:
    """Return the result of ``pacemaker.status``, given that of :func:`last_cib`."""
    found = cib_status.stopped(why_stopped)
    if not why_stopped:
        answer = run(run_all, _CRM_MON, answers=(0, _NOT_CONNECTED))
        if answer.code == _NOT_CONNECTED:
            found = cib_status.stopped("Pacemaker is starting or stopping")
        else:
            found = parsed(run_all, cib_status.status, answer.out)
    found["cluster"]["name"] = cib_merge.property_value(root, "cluster-name")
    held = cib_holds.held(root)
    found["holds"] = [str(hold) for hold in held]
    found["held"] = [cast(Held, hold._asdict()) for hold in held]
    return found


def simulated(run_all: RunAll, root: ET.Element) -> tuple[cib_simulation.Action, ...]:
    """Return what Pacemaker would do with a CIB."""
    argv = ["crm_simulate", "--simulate", "--xml-pipe", "--output-as=xml"]
    report = run(run_all, argv, stdin=ET.tostring(root, encoding="unicode"), hide=secrets(root))
    return parsed(run_all, cib_simulation.actions, report.out)


def parsed(run_all: RunAll, parse: Callable[[str], Parsed], output: str) -> Parsed:
    """Parse a tool's output. Where that fails, the error names Pacemaker's version."""
    try:
        return parse(output)
    except Unreadable as error:
        try:
            version = run(run_all, ["pacemakerd", "--version"]).out.partition("\n")[0]
        except CommandFailed:
            version = ""
        raise error.of(version) from error
