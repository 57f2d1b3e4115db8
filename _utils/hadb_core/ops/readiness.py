"""Whether the other node would run the database if the active one were lost now."""

from __future__ import annotations

from hadb_core.checks import table
from hadb_core.findings import Finding, ReturnedFinding
from hadb_core.host import Host, remote
from hadb_core.ops import cib
from hadb_core.pacemaker import cib_agents, cib_devices
from hadb_core.pillar import document as documents
from hadb_core.process import without
from hadb_core.resources import GROUP
from hadb_core.status import forecast, local
from hadb_core.status.forecast import Takeover


@remote("pacemaker.takeover")
def takeover(host: Host, node: str | None = None, resource: str = GROUP) -> Takeover:
    """Return whether a resource would start on ``node``, by default the other one, if its own were lost now."""
    return forecast.takeover(host.run_all, cib.status(host), node, resource)


@remote("pacemaker.headline")
def headline(host: Host) -> str:
    """Return the status line as far as this node knows it."""
    return local.line(host.run_all, cib.status(host))


def device_faults(host: Host, node: str) -> list[ReturnedFinding]:
    """Return why this node could not fence another by the devices that the pillar has for it beside its BMC."""
    found: list[Finding] = []
    for name, device in cib_devices.others(host.document(), node).items():
        path, agent = f"hadb:nodes:{node}:fencing:{name}", device["agent"]
        parameters = cib_agents.metadata(host.run(agent, "-o", "metadata").out)["parameters"]
        secrets = {
            key: documents.secret(host.pillar, f"{path}:secrets:{key}") for key in device.get("secrets", {})
        }
        if pillar_faults := cib_devices.faults(path, device, parameters):
            found += pillar_faults
            continue
        question = cib_devices.question(node, device, parameters, secrets)
        result = host.run(agent, stdin=question, answers=range(256), hide=secrets.values())
        output = without(f"{result.out}\n{result.err}", secrets.values())
        found += cib_devices.answer(path, node, result.code, output)
    return [table.returned(one) for one in found]
