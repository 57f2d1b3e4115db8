"""The operator's commands on the master.

.. code-block:: bash

    salt-run hadb.deploy            # = salt-run state.orchestrate hadb.orch, with live progress
    salt-run hadb.status            # what runs where, and what is held or wrong
    salt-run hadb.verify            # all checks, read-only

If the master manages several clusters, select one with ``cluster=NAME``.
"""

import datetime
import functools
import time
from collections.abc import Callable, Collection, Mapping, Sequence
from typing import TYPE_CHECKING, Any

import hadb_clusters
import hadb_remote
import hadb_salt
import hadb_watch
from hadb_core import arguments, resources
from hadb_core.checks import listing, table
from hadb_core.database import db_binlog
from hadb_core.drill import record, steps
from hadb_core.errors import MasterDown
from hadb_core.findings import (
    DOWN,
    ERROR,
    MINION,
    MODULES,
    SILENT,
    WARNING,
    Finding,
    absent,
    has_other_code,
    is_error,
    report,
    unfenceable,
)
from hadb_core.ops import readiness
from hadb_core.orch import (
    neighbours,
    open_ports,
    preflight,
    progress,
    proofs,
    rehearsal,
    remote,
    tables,
    takeover,
)
from hadb_core.pacemaker import cib_devices, cib_fencing
from hadb_core.pacemaker.cib_status import ClusterStatus
from hadb_core.pillar import account_faults
from hadb_core.pillar import document as documents
from hadb_core.settings import Document
from hadb_core.status import headline, standstill

# Only the type: the operation brings all others with it, which `status` has no time to import.
if TYPE_CHECKING:
    from hadb_core.ops.facts import Facts

__virtualname__ = "hadb"

# The topics of the preflight before anything is installed.
_PREFLIGHT = ["system", "luns", "sbd", "bmc", "cipher_zero", "configuration", "settings"]


def __virtual__() -> str:
    return __virtualname__


_command = hadb_salt.runner_command(lambda: __context__)


@hadb_salt.runner_command(lambda: __context__, unchecked=["test"])
def deploy(test: bool | str = False, cluster: str | None = None) -> dict[str, Any]:
    """
    Run ``hadb.orch`` and print each phase, node and result as it happens, with the time passed.

    test
        Dry run.
    cluster
        If the master manages several clusters: the ``cluster_name`` of one, or one of its minions.

    The exit code is 0 if every phase and check succeeded. After Ctrl-C the run goes on in the background,
    and ``hadb.watch`` shows it. After any other interruption, the next run resumes.

    CLI Example:

    .. code-block:: bash

        salt-run hadb.deploy
    """
    if test and cluster is None and arguments.flag(test) is None:
        # Elsewhere a cluster's name comes first; here version 1 has `test`.
        return _deploy(cluster=str(test))
    return _deploy(test, cluster)


@arguments.checked
def _deploy(test: bool | str = False, cluster: str | None = None) -> dict[str, Any]:
    master = hadb_remote.master_for(__opts__, cluster)
    kwarg: dict[str, Any] = {"test": test, **master.run_options()}
    if cluster:
        kwarg["pillar"] = {"hadb_cluster": cluster}
    result = hadb_watch.orchestrate(__opts__, "hadb.orch", kwarg, _minions(master))
    if not isinstance(result, dict) or "data" not in result:
        return _failed({"result": "FAILED", "failed": result})
    shown = progress.summary(next(iter(result["data"].values())))
    return _failed(shown) if shown["result"] == "FAILED" else shown


@_command
def watch(cluster: str | None = None) -> dict[str, Any]:
    """
    Print what hadb does on the nodes until you interrupt it. Use it in a second terminal.

    cluster
        If the master manages several clusters: the ``cluster_name`` of one, or one of its minions.

    CLI Example:

    .. code-block:: bash

        salt-run hadb.watch
    """
    hadb_watch.until_interrupted(__opts__, _minions(hadb_remote.master_for(__opts__, cluster)))
    return {}


@_command
def status(cluster: str | None = None) -> dict[str, Any]:
    """
    Show where the database and the fence devices run, with failures, holds and pending actions.

    cluster
        If the master manages several clusters: the ``cluster_name`` of one, or one of its minions. A master
        without its own hadb pillar lists all clusters by default, the worst first.

    The first line, ``cluster``, reports whether the database runs and whether the other node can take over.
    It begins with ``OK``, ``WARNING``, ``DOWN`` or ``UNKNOWN``, and the exit code is 0, 1, 2 or 3, as for
    Nagios. ``hadb-status`` on a node prints the same line without the master.

    ``waits_for`` lists why the cluster is not healthy, root causes first, each with its fix. ``findings``
    has all that is wrong as data: ``code``, ``severity``, ``node``, ``found`` and ``remedy``. ``drill`` says which
    steps of ``hadb.drill all=True`` have failed, are unproven, or were proven before a change.

    CLI Example:

    .. code-block:: bash

        salt-run hadb.status
    """
    try:
        return _status(cluster)
    except MasterDown as error:
        line = f"UNKNOWN: {error}"
        return _failed(
            hadb_salt.shown(__opts__, "hadb.status", {"cluster": line}, lambda: line), headline.code(line)
        )


def _status(cluster: str | None) -> dict[str, Any]:
    master = hadb_remote.master_for(__opts__, cluster)
    settings = master.document()
    if not settings.get("nodes") and not cluster and (clusters := hadb_clusters.known(__opts__)):
        return _all(master, clusters)
    # Only hadb's own agent leaves a note of when it has switched a node off.
    remembered = ["fenced"] if cib_fencing.gives_head_start(settings) else []
    offsite = ["offsite"] if "offsite" in settings.get("backup", {}) else []
    site = ["site"] if "other_site" in settings else []
    topics = ["cluster", "takeover", "drill", *remembered, *offsite, *site]
    facts = master.facts(topics, quick=True, upgrades=False)
    views = {
        node: known["cluster"]
        for node, known in facts.items()
        if "cluster" in known and not is_error(known["cluster"])
    }
    best = standstill.best(views)
    # Of a node with other code nothing but its line can be read.
    with_other_code = {
        node: minion for node, minion in documents.minion_ids(settings).items() if has_other_code(facts[node])
    }
    lines = _lines(master, with_other_code).found if with_other_code and not best else {}
    if lines:
        return _status_by_line(min(lines.values(), key=headline.badness), absent(settings["nodes"], facts))
    where = standstill.where(best, resources.SERVER)
    waits = standstill.waits(views, settings["pacemaker"]["failure_timeout"])
    holds = sorted({hold for known in views.values() for hold in known["holds"]})
    # Of the node that knows most: one that is cut off takes the other for lost.
    answer = next((facts[node].get("takeover") for node, known in views.items() if known is best), None)
    foreseen: Mapping[str, Any] | None = None if is_error(answer) else answer
    if best and (outdated := _outdated(master, views, best)):
        waits.insert(0, f"{outdated.node}: {outdated.found}; {outdated.remedy}")
        foreseen = foreseen and {**foreseen, "obstacles": [table.returned(outdated)]}
    bmc = _bmc(master, settings, where) if headline.idle_fence(best, where) else ""
    # Where no Pacemaker is seen, the database may well run on a node that has told nothing.
    untold = [f"{one.node}: {one.found}" for one in absent(settings["nodes"], facts) if views and not best]
    why = [*untold, *waits, *holds]
    seen = (best, where, foreseen, why, bmc)
    summary = headline.with_other_code(headline.line(*seen), list(with_other_code))
    # Salt prints the keys by the alphabet, so the first one has to be called so.
    found = {
        "cluster": summary,
        "nodes": {node: _node_status(node, facts, best) for node in settings["nodes"]},
        "database": where,
        "vips": {
            vip["address"]: standstill.where(best, f"vip-{name}") for name, vip in settings["vips"].items()
        },
        "fencing": {
            device: standstill.where(best, device)
            for node in settings["nodes"]
            for device in cib_devices.names(settings, node)
        },
        "fencing_proven": rehearsal.proven(facts, datetime.datetime.now().astimezone()),
        "drill": _drilled(settings, facts),
        "waits_for": waits,
        "failures": standstill.failures(best),
        "holds": holds,
        "findings": headline.findings(*seen) + listing.entries(absent(settings["nodes"], facts), WARNING),
        **({"offsite": tables.offsite(facts.get(where, {}).get("offsite"), time.time())} if offsite else {}),
        **({"site": tables.site(facts.get(where, {}).get("site"))} if site else {}),
    }
    return _shown_status(found, summary, functools.partial(tables.status, found))


def _shown_status(found: dict[str, Any], line: str, text: Callable[[], str]) -> dict[str, Any]:
    """Return the status for a terminal or a program, with the exit code that its line stands for."""
    code = headline.code(line)
    found = hadb_salt.shown(__opts__, "hadb.status", found, text)
    return _failed(found, code) if code else found


def _drilled(settings: Document, facts: Mapping[str, "Facts"]) -> list[str]:
    """Return which steps of ``hadb.drill all=True`` are not proven. Without both nodes the steps are not known."""
    sites = {
        node: site for node, known in facts.items() if (site := known.get("drill")) and not is_error(site)
    }
    if len(sites) < len(settings["nodes"]):
        told = (known.get("drill") for known in facts.values())
        return [f"unknown: {site['error']}" for site in told if is_error(site)]
    surveys = {node: site["survey"] for node, site in sites.items()}
    return record.summary(steps.table(settings, surveys, min(sites)), sites)


def _lines(master: hadb_remote.Master, nodes: Mapping[str, str]) -> remote.Answers[str]:
    """Return the status line as each node has it."""
    return master.ask_any_release(readiness.headline, nodes, quick=True)()


def _status_by_line(line: str, untold: Sequence[Finding]) -> dict[str, Any]:
    """Return the status as a node itself has it, and why the nodes tell no more."""
    line = headline.with_other_code(line, [one.node for one in untold if one.code == MODULES])
    found = {
        "cluster": line,
        "nodes": {one.node: f"{one.found}: {one.remedy}" for one in untold},
        "findings": listing.entries(untold, WARNING),
    }
    return _shown_status(found, line, lambda: f"{line}\n{report(untold)}")


@_command
def verify(cluster: str | None = None) -> dict[str, Any]:
    """
    Run all checks, read-only. When one fails, the findings are returned and the exit code is 1.

    cluster
        If the master manages several clusters: the ``cluster_name`` of one, or one of its minions.

    The check ``takeover`` shows whether the other node would run the database if the active one were lost.
    ``warnings`` lists a node in standby, and problems that do not prevent a failover. Warnings do not change
    the exit code. ``findings`` has everything as data, as in ``hadb.status``; a terminal does not show it.

    CLI Example:

    .. code-block:: bash

        salt-run hadb.verify
    """
    master = hadb_remote.master_for(__opts__, cluster)
    if not master.faults():
        # The pillar's fingerprint leaves passwords out, so nothing else would bring the nodes a new one.
        master.refresh_pillar(quick=True)
    facts = master.facts(
        # The clocks first: what is asked before takes longer on one node than on the other.
        sorted(
            {"takeover", *(topic for topics in proofs.TOPICS.values() for topic in topics)},
            key=lambda one: (one != "system", one),
        )
    )
    settings = master.document()
    away = absent(settings["nodes"], facts)
    # Of a site without SBD, that proof is listed only where it fails.
    listed = [proof for proof in proofs.TOPICS if proof != "sbd" or "sbd" in settings["fencing"]]
    if away:
        unchecked = dict.fromkeys(listed, "not checked: both nodes have to answer")
        return _reported("hadb.verify", unchecked | {"nodes": report(away)}, away)
    findings = {proof: proofs.prove(proof, settings, facts) for proof in proofs.TOPICS}
    errors = takeover.with_own_codes((one for found in findings.values() for one in found), facts)
    # A fresh check may have found the same as the monitor.
    outages = [one for one in takeover.of_service(facts, DOWN) if one not in errors]
    findings["clients"] += outages
    result = dict.fromkeys(listed, "proven") | {
        proof: report(found) for proof, found in findings.items() if found
    }
    warnings = [
        *takeover.warnings(facts),
        *proofs.of_access(facts, warning=True),
        *cib_fencing.lone_level(settings),
    ]
    remarks = preflight.warnings(settings, facts)
    if warnings or remarks:
        result["warnings"] = "\n".join([*map(str, warnings), *remarks])
    others = listing.entries([*warnings, *listing.of_sentences(remarks, "pillar")], WARNING)
    result = _reported("hadb.verify", result, errors, listing.entries(outages, DOWN) + others)
    return _failed(result) if outages else result


@_command
def check(cluster: str | None = None) -> dict[str, Any]:
    """
    Run the preflight checks of the pillar, nodes, LUNs and BMCs, without changing the nodes.

    cluster
        If the master manages several clusters: the ``cluster_name`` of one, or one of its minions.

    Minions with outdated modules or an outdated pillar are refreshed first. ``warnings`` lists settings that
    are valid but probably mistakes, such as an account without grants. Blank nodes cannot query the BMCs, or
    send packets on links without addresses, so those checks appear under ``not known yet``. On a running cluster,
    the findings of the nodes' checks are warnings too.
    ``findings`` has everything as data, as in ``hadb.status``; a terminal does not show it.

    CLI Example:

    .. code-block:: bash

        salt-run hadb.check
    """
    master = hadb_remote.master_for(__opts__, cluster)
    if old := str(master.older() or ""):
        return _reported("hadb.check", {"master": old}, listing.of_sentences([old], "modules"))
    if faults := master.faults():
        return _reported("hadb.check", {"pillar": faults}, listing.of_sentences(faults, "pillar"))
    if lacking := master.prepare().findings:
        unprepared = {"pillar": "valid", "preflight": "\n".join(lacking)}
        return _reported("hadb.check", unprepared, listing.of_sentences(lacking, MINION))
    document = master.document()
    remarks = [*account_faults.remarks(document["database"]), *map(str, cib_fencing.lone_level(document))]
    if not document["backup"].get("directory"):
        remarks.append("hadb makes no backups; name a share in hadb:backup:directory (docs/howto/backup.md)")
    elif document["backup"]["log"]:
        remarks += db_binlog.remarks(document["database"]["settings"])
    facts = master.with_ports_tried([*_PREFLIGHT, "top"])
    remarks += _of_neighbours(
        master, document, {node: known.pop("top", None) for node, known in facts.items()}
    )
    remarks += preflight.warnings(document, facts)
    outages, faults_of_nodes = _of_running_cluster(master, facts)
    others = listing.entries(outages, DOWN)
    others += listing.entries([*faults_of_nodes, *listing.of_sentences(remarks, "pillar")], WARNING)
    remarks += map(str, [*outages, *faults_of_nodes])
    result: dict[str, Any] = {"pillar": "valid", **({"warnings": remarks} if remarks else {})}
    found = [*preflight.check(document, facts), *_silent_device(master, document)]
    result["preflight"] = report(found) or "passed"
    if not found and (open_questions := [*preflight.open_questions(facts), *open_ports.untried(facts)]):
        result["not known yet"] = open_questions
    return _reported("hadb.check", result, takeover.with_own_codes(found, facts), others)


def _of_neighbours(master: hadb_remote.Master, document: Document, tops: Mapping[str, Any]) -> list[str]:
    """Return what the site's other use of Salt does to this cluster. ``tops`` is each node's topic ``top``."""
    minions = documents.minion_ids(document)
    environment = master.run_options().get("saltenv", "base")
    found = [
        *neighbours.with_the_pillar(minions.values(), hadb_clusters.with_a_pillar(__opts__), __opts__["id"]),
        *neighbours.without_the_modules(minions, tops, environment),
    ]
    return list(map(str, found))


def _of_running_cluster(
    master: hadb_remote.Master, facts: Mapping[str, "Facts"]
) -> tuple[list[Finding], list[Finding]]:
    """Return the outages and the other findings of the table's checks. Blank nodes, which would fail most, have none."""
    # The server's paths are in force once Pacemaker manages it.
    systems = [known["system"] for known in facts.values() if "system" in known]
    is_built = any(system["paths"] for system in systems if not is_error(system))
    checked = master.facts(["takeover", "unfit", "access"]) if is_built else {}
    others = [
        *proofs.of_access(checked, warning=False),
        *takeover.findings(checked),
        *takeover.warnings(checked),
        *takeover.of_bmcs(facts, warning=True),
    ]
    return takeover.of_service(checked, DOWN), list(dict.fromkeys(others))


def _reported(
    verb: str, result: dict[str, Any], errors: Sequence[Finding], others: Sequence[listing.Entry] = ()
) -> dict[str, Any]:
    """Return a result with its findings as data. It fails if there are errors."""
    result = hadb_salt.with_findings(__opts__, verb, result, [*listing.entries(errors, ERROR), *others])
    return _failed(result) if errors else result


def _failed(result: dict[str, Any], code: int = 1) -> dict[str, Any]:
    return hadb_salt.failed(__context__, result, code)


def _silent_device(master: hadb_remote.Master, settings: Document) -> list[Finding]:
    """Return why the minion that is to run the quorum device does not answer."""
    minion = settings["corosync"].get("quorum_device", {}).get("minion")
    if not minion:
        return []
    failed = master.send("test.ping", nodes={remote.DEVICE: minion}).failed
    return [Finding(name, MINION, "", why["error"], why["remedy"]) for name, why in failed.items()]


def _bmc(master: hadb_remote.Master, settings: Document, node: str) -> str:
    """Return why the other node cannot fence this one, as its BMC says it, ``""`` when nobody knows."""
    peer = documents.peer_of(settings, node)
    known: Mapping[str, Any] = master.facts(["bmc"], quick=True, upgrades=False)[peer].get("bmc", {})
    return next((f"{one.found}; {one.remedy}" for one in unfenceable(peer, node, known)), "")


def _outdated(
    master: hadb_remote.Master, views: Mapping[str, ClusterStatus], best: Mapping[str, Any]
) -> Finding | None:
    """Return that a node which answers is too old to join the cluster."""
    outside = [
        node
        for node, own in views.items()
        if not own["running"] or not best["nodes"].get(node, {}).get("online")
    ]
    if not outside:
        return None
    told = master.facts(["feature_set"], quick=True, upgrades=False)
    return standstill.outdated(outside[0], {node: known.get("feature_set") for node, known in told.items()})


def _minions(master: hadb_remote.Master) -> Collection[str]:
    """Return the minions of the cluster that the master's functions are for; none without a valid pillar."""
    if master.faults():
        return ()
    settings = master.document()
    device = settings["corosync"].get("quorum_device", {}).get("minion")
    return [*documents.minion_ids(settings).values(), *([device] if device else [])]


def _all(master: hadb_remote.Master, clusters: Mapping[frozenset[str], str]) -> dict[str, Any]:
    """Return one line for each cluster, the worst first; all minions are asked at the same time."""
    minions = {minion: minion for ids in clusters for minion in sorted(ids)}
    answered = _lines(master, minions)
    found = answered.found
    lines = []
    for ids, label in clusters.items():
        # Of the node that knows most: one that is cut off takes the other for lost.
        told = sorted((found[minion] for minion in ids if minion in found), key=headline.badness)
        errors = {one: why for one, why in answered.failed.items() if one in ids and not why["silent"]}
        unknown = f"UNKNOWN: {remote.describe_failures(errors) or 'no minion answers'}"
        lines.append((told[0] if told else unknown, f"{label} ({', '.join(sorted(ids))})"))
    lines.sort(key=lambda one: (-headline.badness(one[0]), one[1]))
    listed = {"clusters": [f"{name}: {line}" for line, name in lines]}
    code = headline.code(lines[0][0])
    return _failed(listed, code) if code else listed


def _node_status(node: str, facts: Mapping[str, "Facts"], best: Mapping[str, Any] | None) -> str:
    away = absent([node], facts)
    is_silent = away and facts[node]["minion"].get("code") == SILENT
    if is_silent and best and best["nodes"].get(node, {}).get("online"):
        return f"{away[0].found}, but it is online in the cluster: `df -h /var; systemctl status salt-minion` there"
    if away:
        return f"{away[0].found}: {away[0].remedy}"
    cluster = facts[node]["cluster"]
    if is_error(cluster):
        return str(cluster["error"])
    return "Pacemaker runs" if cluster["running"] else "Pacemaker does not run"
