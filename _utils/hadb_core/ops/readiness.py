"""Whether the other node would run the database if the active one were lost now."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

from hadb_core.checks import fresh, pacemaker, table
from hadb_core.findings import Finding
from hadb_core.host import Host, remote
from hadb_core.ops import cib
from hadb_core.pacemaker import cib_agents, cib_devices
from hadb_core.pillar import document as documents
from hadb_core.process import without
from hadb_core.resources import GROUP
from hadb_core.status import forecast, local


@remote("pacemaker.takeover")
def takeover(host: Host, node: str | None = None, resource: str = GROUP) -> dict[str, Any]:
    """Return whether everything would start on the other node if the active one were lost now.

    node
        The node that would have to take over; default: the one that does not run the database.
    resource
        The id of a resource or group; default: the database group, with its addresses.

    Pacemaker simulates the loss; nothing is changed. What the node itself says of its LUNs and its
    server counts too (the attribute ``hadb-fitness``). Returns ``ready``, ``active`` (where it runs now, ``""`` for nowhere),
    ``node``, ``left`` (resources that would not start) and ``obstacles``: the reasons, each with ``code``, ``found`` and ``remedy``, the command
    that fixes it. ``findings`` has the same with ``node`` and ``severity``: what is wrong with the service or its backups.
    Raises an error when that cannot be told: no cluster here, or no such resource.
    """
    return forecast.takeover(host.run_all, cib.status(host), node, resource)


@remote("pacemaker.headline")
def headline(host: Host) -> str:
    """Return in one line whether the database runs and whether the other node can take over, or what is due.

    The first line of ``salt-run hadb.status``, as far as this node knows it; it needs no Salt master. ``hadb-status`` prints it.
    """
    return local.line(host.run_all, cib.status(host))


def unfit(host: Host, document: Mapping[str, Any] | None = None) -> list[dict[str, Any]]:
    """Return why Pacemaker could not run the database on this node if the other one were lost now.

    document
        The merged settings; default: this minion's own.

    Each reason has ``found``, ``remedy`` and ``warning`` (the node could take over all the same). Nothing: it could, it has
    the database already, or there is no cluster yet.
    """
    return fresh.findings(host.run_all, document or host.document(), only=pacemaker)


def device_faults(host: Host, node: str) -> list[dict[str, Any]]:
    """Return why this node could not fence another one by the devices that the pillar has for it beside its BMC.

    node
        The node that would be fenced.

    The agent of each device is asked for the power, and what it says about itself is held against the pillar. ``[{"found",
    "remedy", "warning"}]``; nothing means that all devices answer for a machine that is on, or that there are none.
    """
    found: list[Finding] = []
    for name, device in cib_devices.others(host.document(), node).items():
        path, agent = f"hadb:nodes:{node}:fencing:{name}", device["agent"]
        told = host.run(agent, "-o", "metadata")
        known = cib_agents.metadata(told.out)["parameters"]
        secrets = {
            key: documents.secret(host.pillar, f"{path}:secrets:{key}") for key in device.get("secrets", {})
        }
        wrong = cib_devices.faults(path, device, known)
        if wrong:
            found += wrong
            continue
        question = cib_devices.question(node, device, known, secrets)
        asked = host.run(agent, stdin=question, answers=range(256), hide=secrets.values())
        said = without(f"{asked.out}\n{asked.err}", secrets.values())
        found += cib_devices.answer(path, node, asked.code, said)
    return [table.returned(one) for one in found]
