"""Running all checks at once, by the pillar: for verify, check and planned moves."""

from __future__ import annotations

import functools
import socket
from collections.abc import Mapping
from typing import Any

from hadb_core import files, notices, resources, timeouts
from hadb_core.checks import bond, host, run, table
from hadb_core.checks.node import Node
from hadb_core.database import db_config, db_fitness
from hadb_core.effects import attributes, db_client, service_settings, transport
from hadb_core.findings import ERROR, Finding, Objection, ReturnedFinding
from hadb_core.pillar import document as documents
from hadb_core.pillar import interfaces, services
from hadb_core.process import RunAll

_OF_PROBES = [
    row
    for row in table.CHECKS
    if row.every is table.By.PROBES and (row.code in table.DECISIVE or row.severity == ERROR)
]


class Refusal(Objection, total=False):
    """Why a host cannot take a new cluster, with the ``code`` of the finding where it is one."""

    code: str


def node(run_all: RunAll, document: Mapping[str, Any], pillar: Mapping[str, Any] | None = None) -> Node:
    """Return this node as the pillar describes it. With the ``pillar`` itself, checks can log in to the database."""
    name = socket.gethostname()
    here = Node(**services.settings(document, name), name=name, run_all=run_all)
    here.database["spellings"] = db_config.keys(here.database["flavour"], document["database"]["settings"])
    if pillar and (login := db_fitness.login(document)):
        host, port, account, key = login
        here.running_server = functools.cache(
            lambda: db_client.reachable(
                run_all, host, port, account, documents.secret(pillar, key), timeout=2
            )
        )
    return here


def findings(
    run_all: RunAll,
    document: Mapping[str, Any],
    pillar: Mapping[str, Any] | None = None,
) -> list[ReturnedFinding]:
    """Return what is wrong with this node, as execution functions do."""
    here = node(run_all, document, pillar)
    is_active = here.has_volume()
    functions = run.by_function(row for row in table.CHECKS if row.concerns(is_active))
    if is_active:
        functions[_hung_disk] = [row for row in _OF_PROBES if row.code == "system-disk-hung"]
    else:
        functions[_probed] = _OF_PROBES
    found: list[Finding] = []
    for function, rows in functions.items():
        outcome = run.attempt(function, rows, here)
        found += [*outcome.found, *([run.cannot_tell(rows, outcome.error)] if outcome.error else [])]
    return [table.returned(one) for one in table.concerning(is_active, dict.fromkeys(found))]


def against_a_move(run_all: RunAll) -> list[ReturnedFinding]:
    """Return why a planned move from this node would fail; nothing on a node without the database."""
    try:
        here = Node(**service_settings.read(), run_all=run_all)
    # There are no settings, or those of 1.1: in an upgrade the modules arrive first.
    except TypeError:
        return []
    if not here.has_volume():
        return []
    functions = run.by_function(row for row in table.CHECKS if row.code in table.AGAINST_A_MOVE)
    # A check that cannot tell refuses nothing: a server in trouble must still be movable.
    return [table.returned(one) for pair in functions.items() for one in run.attempt(*pair, here).found]


def refusals(run_all: RunAll, document: Mapping[str, Any]) -> list[Refusal]:
    """Return why this host cannot take a new cluster. One that has its volume is only warned."""
    storage, cib = document["storage"], files.read(resources.CIB_FILE)
    if cib and resources.owns_volume(cib, storage["vg"], storage["filesystem"]["mount_point"]):
        return []
    seconds = transport.planned_failover(
        run_all, [lun["wwid"] for lun in storage["luns"]], storage["multipath"]
    )
    found = timeouts.violated(
        timeouts.OF_VOLUME, timeouts.of_pillar(document)._replace(path_failover=seconds)
    )
    found += _token_below_own_bond(document)
    return [Refusal(code=one.code, found=one.found, remedy=one.remedy) for one in found] + [
        Refusal(found=f"on {socket.gethostname()}, {one.reason}", remedy=one.remedy)
        for one in host.refusals(run_all, document)
    ]


def _token_below_own_bond(document: Mapping[str, Any]) -> list[Finding]:
    """Judge the pillar's token by a bond that the site has set up. The preflight judges hadb's own by the pillar."""
    heartbeat = interfaces.heartbeat(document, socket.gethostname())
    if heartbeat["manage"]:
        return []
    token = timeouts.token_of_pillar(document["corosync"])
    bonds = bond.under_all(interfaces.links(heartbeat))
    return [found for one in bonds for found in timeouts.token_below_bond(one, token)]


def _probed(here: Node) -> list[Finding]:
    """Return what keeps the node from taking over by its monitor's word, for what takes watching over time."""
    names = (notices.FITNESS, notices.SERVICE) if service_settings.read() else ()
    said = [one for name in names for one in notices.read(attributes.asked(here.run_all, name))]
    return [one for one in said if any(row.code == one.code for row in _OF_PROBES)]


def _hung_disk(here: Node) -> list[Finding]:
    """Return the one of those that counts on the active node too."""
    return [one for one in _probed(here) if one.code == "system-disk-hung"]
