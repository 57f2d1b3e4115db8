"""Whether a pair is fit for a step, and what has come of one. Pure."""

from __future__ import annotations

from typing import TypedDict

from hadb_core.checks import table
from hadb_core.drill.steps import ACTIVE, ANYWHERE, ON_PEER, ON_TARGET, Step
from hadb_core.findings import Objection
from hadb_core.notices import TOLD
from hadb_core.status.forecast import Takeover

PASS, FAIL, NOT_TRIED = "pass", "fail", "not tried"

# Where to look after a step has failed, by its fault.
_REMEDIES = {
    "fence": "check that the pillar's device is that node's, and that it really cuts the power",
    "watchdog": "name a watchdog that works under hadb:fencing:sbd:watchdog, or take SBD off (docs/howto/sbd.md)",
    "cable": "check that each heartbeat link has a cable of its own: `ip -d link` and `corosync-cfgtool -s`",
    "path": "check that path with large transfers too: its MTU, its zoning, and `multipath -ll`",
    "clients": "see docs/failover.md#client-network for what a node takes as proof of that network",
}


class Commits(TypedDict):
    """What the writer has seen.

    acknowledged, unanswered
        How many commits the server has confirmed; the numbers of those that it has not.
    waiting, downtime
        Seconds since the last confirmation, and the most that there have been between two.
    error
        The last words of a client that has failed since then.
    """

    acknowledged: int
    unanswered: list[int]
    waiting: float
    downtime: float
    error: str


class View(TypedDict):
    """The cluster from one node.

    active
        The node on which the server runs, ``""`` for none.
    lost, unclean
        The nodes that are not online, and those of them that are still to be fenced.
    fencings
        ``[target, when]`` of each that has succeeded.
    failures
        ``[resource, node, when]`` of each failed action.
    idle_devices
        The fence devices that do not stand ready.
    commits
        None where no writer runs.
    """

    active: str
    lost: list[str]
    unclean: list[str]
    fencings: list[list[str]]
    failures: list[list[str]]
    idle_devices: list[str]
    commits: Commits | None


class Result(TypedDict):
    """What has come of a step. Seconds and commits are None where they are not known."""

    step: str
    verdict: str
    noticed: float | None
    downtime: float | None
    lost: int | None
    fenced: list[str]
    why: str


def untried(step: Step, why: str) -> Result:
    """Return the result of a step that has measured nothing."""
    return Result(
        step=step.name, verdict=NOT_TRIED, noticed=None, downtime=None, lost=None, fenced=[], why=why
    )


def planned(step: Step) -> str:
    """Return a step's line of the plan."""
    if step.why_not:
        return line(untried(step, step.why_not))
    words = step.words.format(step.node or f"the {step.role} node")
    effects = [
        *([f"it is {step.role} then"] if step.node else []),
        *(["it reboots"] if step.is_fenced else []),
        *(["the database moves"] if step.role == ACTIVE and step.database == ON_PEER else []),
    ]
    asked = f"you are asked to {words}" if step.needs_operator else words
    return "; ".join([f"{step.name}: {asked}", *effects])


def remedy(step: Step) -> str:
    """Return where to look after a step has failed."""
    return _REMEDIES.get(step.fault, "`salt-run hadb.why` shows what the nodes did")


def silence(step: Step, target: str, silent: str) -> str:
    """Return that the node which was to notice a fault has given no answer."""
    if step.fault != "fence":
        return f"{silent} has stopped answering"
    return (
        f"{silent} was to fence {target}, and no result has come from it. Where {silent} is off, its fence device is "
        f"mistaken for that of {target}: exchange `hadb:nodes:{silent}:bmc:address` and "
        f"`hadb:nodes:{target}:bmc:address`, or what their `fencing` says, power both machines on, "
        "then `salt-run hadb.deploy`"
    )


def line(result: Result) -> str:
    """Return a step's result in one line."""
    if result["verdict"] == NOT_TRIED:
        return f"{result['step']}: {NOT_TRIED}: {result['why']}"
    noticed, downtime = (
        "-" if one is None else f"{one:.1f} s" for one in (result["noticed"], result["downtime"])
    )
    lost = "unknown" if result["lost"] is None else result["lost"]
    verdict = f"FAIL: {result['why']}" if result["verdict"] == FAIL else PASS
    return (
        f"{result['step']}: noticed after {noticed}, downtime {downtime}, commits lost {lost}, "
        f"fenced {' and '.join(result['fenced']) or 'nobody'}: {verdict}"
    )


def weakens(code: str) -> bool:
    """Return whether a finding may make a fault worse. Late backups do not, nor does what a site has chosen."""
    row = table.row(code)
    return row is None or row.every not in (table.By.ARCHIVER, table.By.VERIFY)


def objections(takeover: Takeover, view: View, is_strict: bool) -> list[Objection]:
    """Return why no step may begin. With ``is_strict`` it is not enough that the passive node can take over."""
    found: list[Objection] = [
        {"found": f"{takeover['node']} cannot take over: {one['found']}", "remedy": one["remedy"]}
        for one in takeover["obstacles"]
    ]
    if not found and not view["active"]:
        found.append({"found": "the database is not running", "remedy": "`salt-run hadb.status` says why"})
    found += [
        {"found": f"{device} does not stand ready", "remedy": "`salt-run hadb.status` says why"}
        for device in view["idle_devices"]
        if not view["lost"]
    ]
    return found + [one for one in takeover["findings"] if is_strict and weakens(one["code"])]


def fenced(before: View, now: View) -> list[str]:
    """Return the nodes that were fenced between two views of the same node."""
    return sorted({target for target, _ in _new(before["fencings"], now["fencings"])})


def failed_resources(before: View, now: View) -> set[str]:
    """Return the resources that have failed between two views."""
    return {resource for resource, *_ in _new(before["failures"], now["failures"])}


def harm(step: Step, target: str, before: View, now: View) -> str:
    """Return what has happened that a step does not allow, ``""`` for nothing. Waiting will not mend it."""
    allowed = {target} if step.is_fenced else set()
    if hit := sorted({*now["lost"], *fenced(before, now)} - allowed):
        return f"the cluster has lost {' and '.join(hit)}"
    longest = step.longest_wait if before["active"] == target else TOLD
    commits = now["commits"]
    if commits is None:
        return "the writer has ended"
    if longest and commits["downtime"] > longest:
        return f"a commit has waited for more than {longest} s{_last_words(commits)}"
    return ""


def lacking(step: Step, target: str, before: View, now: View) -> str:
    """Return what a step expects that has not happened yet, ``""`` for nothing."""
    if step.is_fenced and target not in fenced(before, now):
        return f"{target} was not fenced"
    if not now["active"]:
        return "the database does not run"
    if step.database != ANYWHERE and (now["active"] == target) != (step.database == ON_TARGET):
        return f"the database is on {now['active']}"
    return ""


def no_commits(commits: Commits | None) -> str:
    """Return in words that the writer is not served."""
    return f"the writer gets no commit through{_last_words(commits)}"


def _last_words(commits: Commits | None) -> str:
    return f" ({commits['error']})" if commits and commits["error"] else ""


def _new(before: list[list[str]], now: list[list[str]]) -> list[list[str]]:
    return [one for one in now if one not in before]
