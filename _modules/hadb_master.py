"""How the master asks both nodes: one way for ``salt-run hadb.*`` and for the steps of ``hadb.orch``.

These functions work on the master only. By hand: ``salt-run salt.cmd hadb_master.facts '[cluster]' with_pillar=True``.
"""

import contextlib
import json
import time
from collections.abc import Collection, Generator, Iterable, Mapping, Sequence
from typing import Any

import salt.exceptions
import salt.fileserver

import hadb_clusters
import hadb_interrupts
from hadb_core.errors import MasterDown, Refused
from hadb_core.findings import MINION, SILENT, Finding
from hadb_core.orch import interruption, preflight, prerequisites, remote
from hadb_core.pillar import document as documents

__virtualname__ = "hadb_master"

# What hadb consists of on a minion; sync_all asks for twenty other kinds too.
_KINDS = ("utils", "modules", "states")
# Seconds until the master asks a silent minion whether it is still at it, and until it gives that minion up. One that
# says yes may take as long as it likes. That question is a job too, and a busy minion needs over 10 s to start one.
_PATIENT = {"timeout": 15, "gather_job_timeout": 30}
# A node that installs packages on a slow disk may not answer for this long.
_PATIENT_WITH_STATES = {**_PATIENT, "timeout": 60}
# For the question what has become of a job. A minion that is down costs this much more.
_BRIEF = {"timeout": 5, "gather_job_timeout": 5}
# Seconds that states wait for a minion's other states at most, and between two looks at those.
_LONGEST_WAIT, _WAIT_POLL = 1800, 5
# Seconds between two looks for answers.
_POLL = 0.01
# In the process of an orchestration: what the nodes have said a moment ago. Each answer counts once, then they are asked again.
_TOLD = "hadb_told"


def __virtual__() -> str:
    return __virtualname__


def ask(
    function: str,
    arg: Sequence[Any] = (),
    kwarg: Mapping[str, Any] | None = None,
    nodes: Mapping[str, str] | None = None,
    quick: bool = False,
) -> dict[str, dict[str, Any]]:
    """
    Internal. Call a function on both nodes' minions and return every answer and every error by node.

    function, arg, kwarg
        What to call.
    nodes
        ``{node: minion id}``; default: both nodes of the master's own pillar.
    quick
        Give up a silent minion when it takes twice as long as the others, after 4 seconds at the earliest; after 15
        while no answer has come from a running cluster, or where that cluster is healthy. If no minion answers, the
        wait is 45 seconds, as without ``quick``.

    Returns ``{"found": {node: answer}, "failed": {node: {"error": why, "remedy": what to do, "silent": bool}}}``.
    Where states have failed, ``states`` has their results. States that meet others on a minion wait for these, for up to
    half an hour.

    CLI Example:

    .. code-block:: bash

        salt-run salt.cmd hadb_master.ask test.ping with_pillar=True
    """
    # An ACL of `hadb.*` is a regular expression that admits this function too, and a minion on the master's machine
    # would publish the job as root.
    if __opts__.get("__role") != "master":
        raise Refused("this works only on the master, not as a job of a minion", "use `salt-run` there")
    if not arg and function in __context__.get(_TOLD, {}):
        return {"found": __context__[_TOLD].pop(function), "failed": {}}
    nodes = nodes or _nodes()
    accepted = _accepted()
    known = [minion for minion in nodes.values() if minion in accepted or not accepted]
    patience = _PATIENT_WITH_STATES if function == "state.sls" else _PATIENT
    how = {"arg": list(arg), "kwarg": kwarg, "tgt_type": "list", **patience}
    asked = _in_time if quick else _after_other_states
    try:
        returned = asked(known, function, **how) if known else {}
        read = remote.read(nodes.values(), returned)
        silent = [minion for minion, why in read.failed.items() if why == remote.SILENT]
        if not quick and function != "test.ping":
            read.failed.update(_fate([minion for minion in silent if minion in known], function, list(arg)))
    except salt.exceptions.SaltClientError as error:
        raise MasterDown from error
    said = {minion: returned[minion]["ret"] for minion in read.failed if minion not in silent}
    return {
        # json: what Salt brings back may be a mapping of its own kind.
        "found": {
            node: json.loads(json.dumps(read.found[minion]))
            for node, minion in nodes.items()
            if minion in read.found
        },
        "failed": {
            node: {
                **remote.explained(node, minion, read.failed[minion], accepted),
                "silent": minion in silent,
                **({"states": said[minion]} if said.get(minion) and remote.are_states(said[minion]) else {}),
            }
            for node, minion in nodes.items()
            if minion in read.failed
        },
    }


def facts(topics: Iterable[str], quick: bool = False) -> dict[str, dict[str, Any]]:
    """
    Internal. Return what both nodes know about the given topics: ``{node: {topic: ...}}``, see ``hadb.facts``.

    topics, quick
        As for ``hadb.facts`` and ``hadb_master.ask``.

    A node that cannot tell has the one topic ``minion``: ``{"error": why, "remedy": what to do}``, with the ``code``
    ``minion-silent`` where no answer came. One whose function fails may only have older modules, or none: it gets the
    master's, and is asked again. A node with an older pillar gets the master's too, unless that is invalid.
    Clocks that seem to differ are read again, on both nodes at once.

    CLI Example:

    .. code-block:: bash

        salt-run salt.cmd hadb_master.facts '[cluster]' with_pillar=True
    """
    topics = list(topics)
    told = __context__.get(_TOLD, {})
    if "hadb.facts" in told:
        known = told.pop("hadb.facts")
        if all(topic in one for one in known.values() for topic in topics):
            return {node: {topic: one[topic] for topic in topics} for node, one in known.items()}
    given = {key: value for key, value in __salt__["hadb.this_run"]().items() if key == "pillar"} or None
    answered = ask("hadb.facts", [topics], given, quick=quick)
    broken = [node for node, why in answered["failed"].items() if not why["silent"]]
    document = __salt__["hadb.document"]()
    behind = [
        node for node, known in answered["found"].items() if prerequisites.has_other_pillar(known, document)
    ]
    # A pillar that is half edited stays on the master.
    refresh = bool(broken or behind) and not __salt__["hadb.faults"]()
    if broken or refresh:
        again = {node: minion for node, minion in _nodes().items() if node in (*broken, *behind)}
        if broken:
            _synced(again, refresh)
        else:
            ask("saltutil.refresh_pillar", kwarg={"wait": True}, nodes=again)
        second = ask("hadb.facts", [topics], given, nodes=again, quick=quick)
        answered["found"].update(second["found"])
        answered["failed"] = {**answered["failed"], **second["failed"]}
    if preflight.clock_gap(answered["found"]) > preflight.MAX_SKEW:
        answered["found"] = _with_clocks_read_again(answered["found"])
    failed = {
        node: {
            MINION: {
                "error": why["error"],
                "remedy": why["remedy"],
                **({"code": SILENT} if why["silent"] and why["error"] not in remote.ANSWERS_AGAIN else {}),
            }
        }
        for node, why in answered["failed"].items()
    }
    return {**failed, **answered["found"]}


def prepare(nodes: Mapping[str, str] | None = None) -> dict[str, Any]:
    """
    Internal. Bring the modules and the pillar of both minions up to date, and tell what is older than the master's file server.

    nodes
        As for ``hadb_master.ask``.

    Returns ``{"changes": {"db1 modules": {"old": None, "new": [...]}}, "findings": [sentence, ...]}``. The master's own
    modules are compared first: a process cannot renew what it runs on, so that is left to ``salt-run saltutil.sync_all``.

    CLI Example:

    .. code-block:: bash

        salt-run salt.cmd hadb_master.prepare with_pillar=True
    """
    old = older()
    if old:
        return {"changes": {}, "findings": [old]}
    # Without a new pillar a minion goes on with that which it had when it started.
    return _synced(nodes or _nodes(), refresh=True)


def code() -> dict[str, str]:
    """
    Internal. Return the checksums of what minions get from the master's file server: ``{"modules/halvm.py": checksum}``.

    CLI Example:

    .. code-block:: bash

        salt-run salt.cmd hadb_master.code
    """
    return _code(_KINDS)


def older() -> str:
    """
    Internal. Return that the master's own copy of hadb is older than its file server's, with the remedy; ``""`` when it is not.

    CLI Example:

    .. code-block:: bash

        salt-run salt.cmd hadb_master.older
    """
    if __opts__.get("__role") != "master":
        return ""
    return prerequisites.older(__salt__["hadb.version"](_code((*_KINDS, "runners")))["outdated"], _environment())


def _with_clocks_read_again(known: Mapping[str, Any]) -> dict[str, Any]:
    """Return the facts with times that were read within a known span; of a node that fails this time, only why.

    A minion that is busy, or had to be synced first, reads its clock many seconds after the other.
    """
    began = time.monotonic()
    answers = facts(["clock"])
    span = time.monotonic() - began
    renewed = dict(answers)
    for node, answer in answers.items():
        if MINION not in answer:
            system = known[node]["system"] | {"time": answer["clock"], "time_read_within": span}
            renewed[node] = known[node] | {"system": system}
    return renewed


def _after_other_states(minions: Collection[str], function: str, **how: Any) -> dict[str, Any]:
    """Ask, and ask a minion again that has refused states because others run.

    Salt's ``queue`` cannot do that: with a number it deadlocks with a parked job, and with True the result is lost.
    """
    returned: dict[str, Any] = {}
    deadline = time.monotonic() + _LONGEST_WAIT
    while minions:
        answers = _patiently(list(minions), function, **how)
        returned.update({minion: answers.get(minion) for minion in minions})
        minions = [one for one in minions if remote.rival((returned[one] or {}).get("ret"))]
        while minions and time.monotonic() < deadline and _are_all_busy(minions):
            time.sleep(_WAIT_POLL)
        if time.monotonic() >= deadline:
            break
    return returned


def _are_all_busy(minions: Collection[str]) -> bool:
    """Return False also for a minion that does not answer: the next try then finds out more."""
    running = _running(minions, "state.*")
    return all(running.get(minion) for minion in minions)


def _fate(minions: Collection[str], function: str, arg: list[Any]) -> dict[str, str]:
    """Return what has become of a job without a result, for those of the minions that answer again."""
    running = _running(minions, function) if minions else {}
    return {
        minion: remote.GOES_ON if any(job.get("arg", [])[: len(arg)] == arg for job in jobs) else remote.ENDED
        for minion, jobs in running.items()
    }


def _running(minions: Collection[str], pattern: str) -> dict[str, Any]:
    """Return the jobs whose function fits a pattern, of the minions that answer."""
    answers = _patiently(list(minions), "saltutil.is_running", arg=[pattern], tgt_type="list", **_BRIEF)
    return remote.read(minions, answers).found


def _patiently(minions: Collection[str], function: str, **how: Any) -> dict[str, Any]:
    """Ask, and wait for each minion for as long as it says that it is at the job."""
    found: dict[str, Any] = {}
    with contextlib.closing(_answers(minions, function, **how)) as answers:
        for answer in answers:
            found.update(answer or {})
            if len(found) >= len(minions):
                break
    return found


def _in_time(minions: Collection[str], function: str, **how: Any) -> dict[str, Any]:
    """Ask, and do not wait for a minion much longer than for the others."""
    began = time.monotonic()
    with contextlib.closing(_answers(minions, function, **how)) as answers:
        return remote.in_time(answers, minions, lambda: time.monotonic() - began)


def _answers(
    minions: Collection[str], function: str, arg: Sequence[Any], kwarg: Any = None, **how: Any
) -> Generator[Any, None, None]:
    """Send a job, and yield what comes in, or None whenever nothing does.

    Not by ``saltutil.cmd``, which tells no job id and cannot be left while it waits.
    """
    # Minions load this file too, and have no use for these.
    import salt.client

    import hadb_salt

    with hadb_salt.closing(salt.client.get_local_client(__opts__["conf_file"])) as client:
        job = hadb_interrupts.about_to_send(interruption.Job(function, list(minions), kwarg or {}))
        sent = client.run_job(list(minions), function, arg, kwarg=kwarg, listen=True, **how)
        if not sent:
            return
        job.jid = sent["jid"]
        answers = client.get_iter_returns(job.jid, sent["minions"], tgt=list(minions), block=False, **how)
        # Left open, it would want to end its work after the client.
        with contextlib.closing(answers):
            for answer in answers:
                if answer:
                    job.answered.update(minion for minion, said in answer.items() if "ret" in said)
                else:
                    hadb_interrupts.check()
                    time.sleep(_POLL)
                yield answer


def _synced(nodes: Mapping[str, str], refresh: bool = False) -> dict[str, Any]:
    changes: dict[str, Any] = {}
    # A sync that finds nothing new takes 6 s in the lab, this question 1 s.
    how = {"refresh": True} if refresh else {}
    held = ask("hadb.version", [_code(_KINDS)], how, nodes=nodes)
    silent = {node: why for node, why in held["failed"].items() if why["silent"]}
    if silent:
        # To ask it again would take as long again.
        return {"changes": {}, "findings": _told(silent)}
    if held["failed"] or any(version["outdated"] for version in held["found"].values()):
        # `force`: also where the pillar of another formula has errors.
        tops = ask("state.show_top", kwarg={"queue": False, "concurrent": True, "force": True}, nodes=nodes)
        if tops["failed"]:
            return {"changes": {}, "findings": _told(tops["failed"])}
        where = {"saltenv": ",".join(_synced_environments(tops["found"].values()))}
        for kind in _KINDS:
            synced = ask(f"saltutil.sync_{kind}", kwarg={"refresh": True, **where}, nodes=nodes)
            if synced["failed"]:
                return {"changes": changes, "findings": _told(synced["failed"])}
            new = {
                f"{node} {kind}": {"old": None, "new": sorted(names)}
                for node, names in synced["found"].items()
                if names
            }
            changes.update(new)
        held = ask("hadb.version", kwarg=how, nodes=nodes)
    findings = (prerequisites.stale(node, version) for node, version in held["found"].items())
    stale = [str(one) for one in findings if one]
    return {"changes": changes, "findings": [*_told(held["failed"]), *stale]}


def _synced_environments(tops: Iterable[Iterable[str]]) -> list[str]:
    """Return those of the nodes' highstate, then the formula's. A sync removes what none has, and the last one wins."""
    of_site, ours = [environment for top in tops for environment in top] or ["base"], _environment()
    return [*dict.fromkeys(one for one in of_site if one != ours), ours]


def _told(failed: Mapping[str, Mapping[str, Any]]) -> list[str]:
    return [str(Finding(node, MINION, "", why["error"], why["remedy"])) for node, why in failed.items()]


def _nodes() -> dict[str, str]:
    """Return ``{node: minion id}`` of the master's own pillar; faults elsewhere in it do not keep anybody from looking."""
    settings = __salt__["hadb.document"]()
    if not settings.get("nodes"):
        raise Refused("\n".join(__salt__["hadb.faults"]()))
    return documents.minion_ids(settings)


def _accepted() -> set[str]:
    """Return the minions that the master has accepted; nothing where others do that for it (``order_masters``)."""
    if __opts__.get("order_masters"):
        return set()
    return hadb_clusters.accepted(__opts__)


def _environment() -> str:
    """Return the formula's; where it is not found, ``hadb.faults`` says so."""
    with contextlib.suppress(Refused):
        return str(__salt__["hadb.this_run"]().get("saltenv", "base"))
    return "base"


def _code(kinds: Iterable[str]) -> dict[str, str]:
    """Return the checksums of what the master's file server would sync: ``{"modules/halvm.py": checksum}``."""
    files = salt.fileserver.Fileserver(__opts__)
    where = {"saltenv": _environment()}
    paths = [path for kind in kinds for path in files.file_list({**where, "prefix": f"_{kind}/"})]
    return {
        path.removeprefix("_"): files.file_hash({**where, "path": path})["hsum"]
        for path in paths
        if path.endswith(".py")
    }
