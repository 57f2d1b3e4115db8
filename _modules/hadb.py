"""This node's part in the cluster."""

from collections.abc import Mapping, Sequence
from typing import Any

import hadb_look
from hadb_core import arguments
from hadb_core.ops import apt, existing_cluster, history, network, node, support_data, survey
from hadb_core.ops import facts as facts_ops
from hadb_core.orch import due, lease
from hadb_core.settings import Document
from hadb_minion import host

__virtualname__ = "hadb"


def __virtual__() -> str:
    return __virtualname__


def document() -> Document:
    """
    Return the effective settings: defaults, OS family and pillar merged, secrets hidden.

    CLI Example:

    .. code-block:: bash

        salt db1 hadb.document
    """
    return host(globals()).document()


def look(
    code: dict[str, str] | None = None,
    pillar: dict[str, Any] | None = None,
    saltenv: str | None = None,
    turn: lease.Claim | None = None,
    parameters: Mapping[str, str] | None = None,
) -> due.Look | list[str]:
    """
    Internal. Return all that ``hadb.orch`` asks of a node on which nothing is left to do. Nothing is changed.

    code
        As for ``hadb.version``.
    pillar
        As for ``hadb.facts``.
    saltenv
        That of the run. Nothing is predicted unless it is where this minion finds the formula by itself.
    turn
        As for ``hadb.facts``. If the claim is refused, nothing else is looked at.
    parameters
        As for ``hadb.facts``.

    While other states run, the result is that of ``state.running``.

    CLI Example:

    .. code-block:: bash

        salt 'db*' hadb.look
    """
    return hadb_look.look(globals(), code, pillar, saltenv, turn, parameters)


def faults() -> list[str]:
    """
    Return every validation error as a sentence with its path and what to do; empty means valid.

    CLI Example:

    .. code-block:: bash

        salt db1 hadb.faults
    """
    return host(globals()).faults()


def interfaces() -> dict[str, str]:
    """
    Internal. Return what this node calls each interface that the pillar names, as ``{"eth2": "ens2f0"}``.

    CLI Example:

    .. code-block:: bash

        salt 'db*' hadb.interfaces
    """
    return node.interfaces(host(globals()))


def service_settings() -> dict[str, Any]:
    """
    Return the settings of hadb's services on this node, which ``state.apply hadb`` keeps in ``/etc/hadb/monitor.json``.

    CLI Example:

    .. code-block:: bash

        salt db1 hadb.service_settings
    """
    return node.service_settings(host(globals()))


def duty() -> node.OnceOnly:
    """
    Internal. Return whether the once-only steps are this node's job: ``{"here": bool, "reason": str}``.

    CLI Example:

    .. code-block:: bash

        salt '*' hadb.duty
    """
    return node.once_only(host(globals()))


def packages() -> list[str]:
    """
    Internal. Return the packages that this node needs by its pillar.

    CLI Example:

    .. code-block:: bash

        salt '*' hadb.packages
    """
    return apt.needed(host(globals()))


@arguments.checked
def half_installed(progress: bool = False) -> bool:
    """
    Internal. Return whether an installation was interrupted. One that is under way is waited for, up to ten minutes.

    progress
        Tell the master what is waited for.

    CLI Example:

    .. code-block:: bash

        salt '*' hadb.half_installed
    """
    return apt.half_installed(host(globals()), progress)


@arguments.checked
def simulated_upgrade(progress: bool = False) -> apt.Upgrade:
    """
    Internal. Refresh apt's lists, and return what ``apt-get dist-upgrade`` would install and remove.

    progress
        As for ``hadb.half_installed``.

    CLI Example:

    .. code-block:: bash

        salt '*' hadb.simulated_upgrade
    """
    return apt.simulated_upgrade(host(globals()), progress)


@arguments.checked
def surroundings(seconds: int = 10) -> survey.Surroundings:
    """
    Internal. Return what the pillar will have to say of this node: its address, cables, shared LUNs, BMC and memory.

    seconds
        For how long it calls down its cables. The other node has to do the same meanwhile, to be heard.

    An interface that is off is switched on for that time. Nothing else is changed, and no pillar is needed.
    ``salt-run hadb.discover db1 db2`` joins what both nodes tell.

    CLI Example:

    .. code-block:: bash

        salt 'db*' hadb.surroundings
    """
    return survey.surroundings(host(globals()), seconds)


def living() -> existing_cluster.ExistingNode:
    """
    Internal. Return the cluster, the volume groups and the server's options of a node that hadb did not build.

    ``objects`` (as in ``pacemaker.configuration``, secrets hidden), ``corosync`` (its file), ``addresses`` (what the
    host names in that file stand for here), ``luns`` (WWID and volume group), ``server`` and its ``options`` (nothing
    where it does not run), ``types`` (of the cluster's filesystems that are mounted here) and ``user`` (the server's
    account). No pillar is needed; ``salt-run hadb.discover db1 db2`` makes one of this.

    CLI Example:

    .. code-block:: bash

        salt 'db*' hadb.living
    """
    return existing_cluster.describe(host(globals()))


def adoption() -> dict[str, list[str]]:
    """
    Internal. Return what an adoption would keep, change or refuse of this node. Nothing is changed.

    ``{"refused": [...], "changed": [...], "kept": [...]}``, of the CIB and corosync.conf; where the database runs
    also of its volume group, mount, variables and accounts, and ``mounted`` lists the mount point.

    CLI Example:

    .. code-block:: bash

        salt 'db*' hadb.adoption
    """
    return existing_cluster.adoption(host(globals()))


def facts(
    topics: Sequence[str],
    pillar: Mapping[str, Any] | None = None,
    turn: lease.Claim | None = None,
    parameters: Mapping[str, str] | None = None,
) -> facts_ops.Facts:
    """
    Internal. Return what this node knows about the given topics.

    topics
        A list out of ``system``, ``luns``, ``volume``, ``bmc``, ``fenced``, ``cipher_zero``, ``corosync``,
        ``cluster``, ``clients``, ``access``, ``reservations``, ``sbd``, ``configuration``, ``settings``, ``takeover``,
        ``unfit``, ``certificates``, ``backup``, ``offsite``, ``site``, ``feature_set``, ``switchover``, ``top``,
        ``clock``, ``drill``, ``unbuilt``, ``ports`` (which both nodes have to be asked for at once).
    pillar
        What counts besides the minion's own for this job. It may only have keys under ``hadb:pacemaker``.
    turn
        A claim as for ``hadb_lease.turn``, which is made first. Its answer is added as ``turn``.
    parameters
        The checksums of the formula's parameter files. A file that the minion has cached like that is not fetched.

    Each topic's value is its facts, or ``{"error": text}`` when it could not be read. Added are ``digest``, the
    fingerprint of the pillar that they were read by, and ``release``, that of hadb on this node.

    CLI Example:

    .. code-block:: bash

        salt '*' hadb.facts '[system, luns]'
    """
    return facts_ops.facts(host(globals()), topics, pillar, turn, parameters)


def answering(addresses: list[str]) -> dict[str, str | None]:
    """
    Internal. Return the MAC address that answers for each address in this node's networks, None where nobody does.

    addresses
        A list; the kernel is made to ask by ARP, or by neighbour discovery.

    CLI Example:

    .. code-block:: bash

        salt db1 hadb.answering '[10.20.0.50]'
    """
    return network.mac_addresses(host(globals()), addresses)


@arguments.checked
def said(days: float = 30) -> list[history.LogLine]:
    """
    Internal. Return the lines of this node's journal, and of its server's log, that tell of outages and their causes.

    days
        How far to look back; the journal may not reach so far.

    ``[[seconds since 1970, "corosync", "[KNET  ] link: host: 2 link: 0 is down"], ...]``. The first line,
    ``journal begins``, says from when on nothing is missing. ``salt-run hadb.history`` and ``hadb.why`` join both
    nodes'.

    CLI Example:

    .. code-block:: bash

        salt db1 hadb.said days=1
    """
    return history.log_lines(host(globals()), days)


@arguments.checked
def collect(hours: int = 24) -> support_data.ArchiveSize:
    """
    Internal. Put what a support case needs to know of this node into an archive here, without the pillar's secrets.

    hours
        How much of the journal.

    Returns ``{"files": ..., "bytes": ...}``. ``salt-run hadb.report`` joins both nodes' archives.

    CLI Example:

    .. code-block:: bash

        salt db1 hadb.collect hours=2
    """
    return support_data.collect(host(globals()), hours)


@arguments.checked
def collected(offset: int = 0) -> str:
    """
    Internal. Return a part of what ``collect`` has put together, as base64; nothing behind its end.

    offset
        Where the part begins, in bytes.

    CLI Example:

    .. code-block:: bash

        salt db1 hadb.collected offset=524288
    """
    return support_data.read_part(host(globals()), offset)
