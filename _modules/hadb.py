"""This node's part in the cluster."""

from collections.abc import Iterable, Mapping
from typing import Any

import hadb_look
from hadb_core.ops import facts as facts_ops
from hadb_core.ops import history, node, support_data, survey
from hadb_core.orch import due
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
    code: dict[str, str] | None = None, pillar: dict[str, Any] | None = None, saltenv: str | None = None
) -> due.Look | list[str]:
    """
    Internal. Return all that ``hadb.orch`` asks of a node on which nothing is left to do. Nothing is changed.

    code
        As for ``hadb.version``.
    pillar
        As for ``hadb.facts``.
    saltenv
        That of the run. Nothing is predicted unless it is where this minion finds the formula by itself.

    While other states run, the result is that of ``state.running``.

    CLI Example:

    .. code-block:: bash

        salt 'db*' hadb.look
    """
    return hadb_look.look(globals(), code, pillar, saltenv)


def faults() -> list[str]:
    """
    Return every validation error as a sentence with its path and what to do; empty means valid.

    CLI Example:

    .. code-block:: bash

        salt db1 hadb.faults
    """
    return host(globals()).faults()


def interfaces():
    """
    Internal. Return what this node calls each interface that the pillar names, as ``{"eth2": "ens2f0"}``.

    CLI Example:

    .. code-block:: bash

        salt 'db*' hadb.interfaces
    """
    return node.interfaces(host(globals()))


def service_settings():
    """
    Return the settings of hadb's services on this node, as ``state.apply hadb`` writes them to ``/etc/hadb/monitor.json``.

    CLI Example:

    .. code-block:: bash

        salt db1 hadb.service_settings
    """
    return node.service_settings(host(globals()))


def duty():
    """
    Internal. Return whether the once-only steps are this node's job: ``{"here": bool, "reason": str}``.

    CLI Example:

    .. code-block:: bash

        salt '*' hadb.duty
    """
    return node.duty(host(globals()))


def half_installed():
    """
    Internal. Return whether an installation was interrupted, so that dpkg refuses to go on by itself.

    CLI Example:

    .. code-block:: bash

        salt '*' hadb.half_installed
    """
    return node.half_installed(host(globals()))


def surroundings(seconds: int = 10) -> dict[str, Any]:
    """
    Internal. Return what this node has that the pillar will have to say: its address, cables, shared LUNs, BMC and memory.

    seconds
        For how long it calls down its cables. The other node has to do the same meanwhile, to be heard.

    An interface that is off is switched on for that time. Nothing else is changed, and no pillar is needed.
    ``salt-run hadb.discover db1 db2`` joins what both nodes tell.

    CLI Example:

    .. code-block:: bash

        salt 'db*' hadb.surroundings
    """
    return survey.surroundings(host(globals()), seconds)


def living() -> dict[str, Any]:
    """
    Internal. Return the cluster, the volume groups and the server's options of a node that hadb did not build; no pillar is needed.

    ``objects`` (as in ``pacemaker.configuration``, secrets hidden), ``corosync`` (its file), ``luns`` (WWID and volume group),
    ``addresses`` (what the host names in that file stand for here), ``server`` (``dbliving.server``), its ``options`` (nothing
    where it does not run), ``types`` (of the cluster's filesystems that are mounted here) and ``user`` (the server's account).
    ``salt-run hadb.discover db1 db2`` makes a pillar of it.

    CLI Example:

    .. code-block:: bash

        salt 'db*' hadb.living
    """
    return survey.living(host(globals()))


def adoption() -> dict[str, list[str]]:
    """
    Internal. Return what an adoption would keep, change or refuse of this node: ``{"refused": [...], "changed": [...], "kept": [...]}``.

    The CIB, corosync.conf and whether the server takes the pillar's settings; where the database runs also its mount, variables and
    accounts, and ``mounted`` lists the mount point. Nothing is changed.

    CLI Example:

    .. code-block:: bash

        salt 'db*' hadb.adoption
    """
    return survey.adoption(host(globals()))


def facts(topics: Iterable[str], pillar: Mapping[str, Any] | None = None) -> dict[str, Any]:
    """
    Internal. Return what this node knows about the given topics.

    topics
        A list out of ``system``, ``luns``, ``volume``, ``bmc``, ``fenced``, ``cipher_zero``, ``corosync``, ``cluster``, ``clients``, ``access``,
        ``reservations``, ``sbd``, ``configuration``, ``settings``, ``takeover``, ``unfit``, ``certificates``, ``backup``,
        ``offsite``, ``feature_set``, ``switchover``, ``top``, ``clock``.
    pillar
        What counts besides the minion's own for this job. It may only have keys under ``hadb:pacemaker``.

    Each topic's value is its facts, or ``{"error": text}`` when it could not be read. ``digest`` is added: the
    fingerprint of the pillar that they were read by.

    CLI Example:

    .. code-block:: bash

        salt '*' hadb.facts '[system, luns]'
    """
    return facts_ops.facts(host(globals()), topics, pillar)


def answering(addresses: list[str]) -> dict[str, str | None]:
    """
    Internal. Return the MAC address that answers for each address in this node's networks, None where nobody does.

    addresses
        A list; the kernel is made to ask by ARP, or by neighbour discovery.

    CLI Example:

    .. code-block:: bash

        salt db1 hadb.answering '[10.20.0.50]'
    """
    return facts_ops.answering(host(globals()), addresses)


def said(days: float = 30) -> list[list[Any]]:
    """
    Internal. Return the lines of this node's journal, and of its server's log, that tell of outages and of their causes.

    days
        How far to look back; the journal may not reach so far.

    ``[[seconds since 1970, "corosync", "[KNET  ] link: host: 2 link: 0 is down"], ...]``. ``salt-run hadb.history`` and ``hadb.why``
    join both nodes'. The first line, ``journal begins``, says from when on nothing is missing.

    CLI Example:

    .. code-block:: bash

        salt db1 hadb.said days=1
    """
    return history.said(host(globals()), days)


def collect(hours: int = 24) -> dict[str, int]:
    """
    Internal. Put what a support case needs to know of this node into an archive here; no secret of the pillar is in it.

    hours
        How much of the journal.

    Returns ``{"files": ..., "bytes": ...}``. ``salt-run hadb.report`` joins both nodes' archives.

    CLI Example:

    .. code-block:: bash

        salt db1 hadb.collect hours=2
    """
    return support_data.collect(host(globals()), hours)


def collected(offset: int = 0) -> str:
    """
    Internal. Return a part of what ``collect`` has put together, as base64; nothing behind its end.

    offset
        Where the part begins, in bytes.

    CLI Example:

    .. code-block:: bash

        salt db1 hadb.collected offset=524288
    """
    return support_data.collected(host(globals()), offset)
