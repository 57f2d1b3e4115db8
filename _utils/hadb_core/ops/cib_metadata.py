"""What a CIB may name on this node: the installed agents, their parameters, and the cluster's properties."""

from __future__ import annotations

from collections.abc import Collection

from hadb_core.effects import cluster
from hadb_core.host import Host
from hadb_core.pacemaker import cib_agents
from hadb_core.pacemaker.cib_agents import AgentMetadata, Property
from hadb_core.process import Result

# crm_exit_t of Pacemaker's include/crm/common/results.h
_ERROR = 1
_USAGE = 64
# Where Debian and where Red Hat keep the daemons, which know the properties before Pacemaker 3.
_FOLDERS = ("/usr/lib/pacemaker", "/usr/libexec/pacemaker")
_DAEMONS = ("pacemaker-schedulerd", "pacemaker-controld", "pacemaker-based")


def agents(host: Host, standard: str = "ocf:heartbeat") -> list[str]:
    """Return the installed agents of a standard, sorted. That there are none is an error."""
    return cluster.parsed(host.run_all, cib_agents.agents, _list_agents(host, standard).out)


def agents_if_any(host: Host, standard: str) -> list[str]:
    """Return the same, where none is an answer. Pacemaker has no exit code for that."""
    result = _list_agents(host, standard, answers=(0, _ERROR))
    if result.code == _ERROR and "No agents found" in result.out + result.err:
        return []
    return cluster.parsed(host.run_all, cib_agents.agents, result.out)


def metadata(host: Host, agent: str) -> AgentMetadata:
    """Return what an agent, such as ``ocf:heartbeat:Filesystem``, says about itself."""
    result = _run_installed(host, "crm_resource", f"--show-metadata={agent}")
    return cluster.parsed(host.run_all, cib_agents.metadata, result.out)


def properties(host: Host) -> dict[str, Property]:
    """Return the cluster properties that the Pacemaker of this node knows, by name."""
    result = _run_installed(
        host, "crm_attribute", "--list-options=cluster", "--all", "--output-as=xml", answers=(0, _USAGE)
    )
    outputs = [result.out]
    if result.code == _USAGE:
        # Before Pacemaker 3 each daemon knows its own, and crm_attribute does not know the option.
        daemons = [f"{folder}/{name}" for folder in _FOLDERS for name in _DAEMONS]
        outputs = [host.run(daemon, "metadata").out for daemon in filter(host.find, daemons)]
    known: dict[str, Property] = {}
    for output in outputs:
        known |= cluster.parsed(host.run_all, cib_agents.properties, output)
    return known


def _list_agents(host: Host, standard: str, answers: Collection[int] = (0,)) -> Result:
    return _run_installed(
        host, "crm_resource", f"--list-agents={standard}", "--output-as=xml", answers=answers
    )


def _run_installed(host: Host, *argv: str, answers: Collection[int] = (0,)) -> Result:
    """Run a tool of Pacemaker. These questions come on blank nodes too, so the error says that it is missing."""
    host.require(*argv)
    return host.run(*argv, answers=answers)
