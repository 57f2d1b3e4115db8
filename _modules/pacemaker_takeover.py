"""Whether the other node would run the database if the active one were lost now."""

from __future__ import annotations

import socket
import time
import xml.etree.ElementTree as ET
from collections.abc import Mapping
from pathlib import Path
from typing import Any

from hadb_core.effects import cluster
from hadb_core.errors import HadbError
from hadb_core.findings import Finding, finding
from hadb_core.pacemaker import cib_agents, cib_change, cib_devices, cib_merge, cib_plan
from hadb_core.pillar import document as documents
from hadb_core.process import runner, without
from hadb_core.resources import CIB_FILE, GROUP
from hadb_core.status import forecast, local

__virtualname__ = "pacemaker"
__salt__: Mapping[str, Any]

# Where Pacemaker saves the CIB, which it does within a second of a change.
_SAVED = Path(CIB_FILE)
_LOOKS = 6
_PAUSE = 0.3
_run = runner(lambda: __salt__)


def __virtual__() -> str:
    return __virtualname__


def takeover(node: str | None = None, resource: str = GROUP) -> dict[str, Any]:
    """
    Return whether everything would start on the other node if the active one were lost now.

    node
        The node that would have to take over; default: the one that does not run the database.
    resource
        The id of a resource or group; default: the database group, with its addresses.

    Pacemaker simulates the loss; nothing is changed. What the node itself says of its LUNs and its
    server counts too (the attribute ``hadb-fitness``). Returns ``ready``, ``active`` (where it runs now, ``""`` for nowhere),
    ``node``, ``left`` (resources that would not start) and ``obstacles``: the reasons, each with ``code``, ``found`` and ``remedy``, the command
    that fixes it. ``findings`` has the same with ``node`` and ``severity``: what is wrong with the service or its backups.
    Raises an error when that cannot be told: no cluster here, or no such resource.

    CLI Example:

    .. code-block:: bash

        salt db1 pacemaker.takeover
    """
    return forecast.takeover(__salt__["cmd.run_all"], __salt__["pacemaker.status"](), node, resource)


def headline() -> str:
    """
    Return in one line whether the database runs and whether the other node can take over, or what is due.

    The first line of ``salt-run hadb.status``, as far as this node knows it; it needs no Salt master. ``hadb-status`` prints it.

    CLI Example:

    .. code-block:: bash

        salt-call --local pacemaker.headline
    """
    return local.line(__salt__["cmd.run_all"], __salt__["pacemaker.status"]())


def unfit(document: Mapping[str, Any] | None = None) -> list[dict[str, Any]]:
    """
    Internal. Return why Pacemaker could not run the database on this node if the other one were lost now.

    document
        Not needed; every ``unfit`` of hadb is called with the merged settings.

    Each reason has ``found``, ``remedy`` and ``warning`` (the node could take over all the same). Nothing: it could, it has
    the database already, or there is no cluster yet.

    CLI Example:

    .. code-block:: bash

        salt '*' pacemaker.unfit
    """
    state, me = __salt__["pacemaker.status"](), socket.gethostname()
    if not state["running"]:
        if not _SAVED.exists():
            return []
        raise HadbError(state["reason"])
    if GROUP not in cib_change.resources(cib_plan.snapshot(_cib())) or state["nodes"].get(me, {}).get(
        "pending"
    ):
        return []
    # What the node tells of itself, the other functions find out more exactly.
    found = forecast.of_pacemaker(__salt__["cmd.run_all"], state, me, GROUP)
    reasons = found["obstacles"] if found["active"] not in ("", me) else []
    return [*reasons, *(one.returned() for one in (*_missing_agents(), *_unsaved()))]


def _missing_agents() -> list[Finding]:
    named = cib_agents.named(_cib())
    families = sorted({family for family, _ in named})
    asked = {
        family: _run(["crm_resource", f"--list-agents={family}", "--output-as=xml"], answers=(0, 1))
        for family in families
    }
    have = {family: cib_agents.agents(told.out) if told.code == 0 else [] for family, told in asked.items()}
    missing = sorted(f"{family}:{name}" for family, name in named if name not in have[family])
    remedy = "`salt NODE state.apply hadb` installs them"
    return [finding("agent-missing", f"agents are missing: {', '.join(missing)}", remedy)] if missing else []


def _unsaved() -> list[Finding]:
    """Return a warning when this node does not save its configuration: it stops that for good after one failure, as with a full disk."""
    for look in range(_LOOKS):
        live, saved = cib_merge.version(_cib())[:2], _saved_version()
        if saved >= live:
            return []
        if look + 1 < _LOOKS:
            time.sleep(_PAUSE)
    found = f"the saved cluster configuration is older ({saved[1]}) than the live one ({live[1]}): Pacemaker does not save it any more"
    remedy = "free space in /var, then `kill -PIPE $(pidof pacemaker-based); cibadmin --bump` there"
    return [finding("cib-unsaved", found, remedy)]


def _saved_version() -> tuple[int, int]:
    if not _SAVED.exists():
        return (0, 0)
    return cib_merge.version(cib_merge.parse(_SAVED.read_text(encoding="utf-8"), str(_SAVED)))[:2]


def _cib() -> ET.Element:
    return cluster.cib(__salt__["cmd.run_all"])


def device_faults(node: str) -> list[dict[str, Any]]:
    """
    Internal. Return why this node could not fence another one by the devices that the pillar has for it beside its BMC.

    node
        The node that would be fenced.

    The agent of each device is asked for the power, and what it says about itself is held against the pillar. ``[{"found",
    "remedy", "warning"}]``; nothing means that all devices answer for a machine that is on, or that there are none.

    CLI Example:

    .. code-block:: bash

        salt db1 pacemaker.device_faults db2
    """
    found: list[Finding] = []
    for name, device in cib_devices.others(__salt__["hadb.document"](), node).items():
        path, agent = f"hadb:nodes:{node}:fencing:{name}", device["agent"]
        told = _run([agent, "-o", "metadata"])
        known = cib_agents.metadata(told.out)["parameters"]
        secrets = {
            key: documents.secret(__pillar__, f"{path}:secrets:{key}") for key in device.get("secrets", {})
        }
        if wrong := cib_devices.faults(path, device, known):
            found += wrong
            continue
        question = cib_devices.question(node, device, known, secrets)
        asked = _run([agent], stdin=question, answers=range(256), hide=secrets.values())
        said = without(f"{asked.out}\n{asked.err}", secrets.values())
        found += cib_devices.answer(path, node, asked.code, said)
    return [one.returned() for one in found]
