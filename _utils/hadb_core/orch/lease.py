"""The turn as a lease on each node: to whom a node gives it, and what a run makes of the nodes' answers.

A run wins when every node that answers has given it the lease. It keeps the turn for as long as one node does, so
that the other may reboot. No clock is compared with another machine's.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import TypedDict

from hadb_core.errors import Refused

# Seconds from a claim until the lease ends.
SECONDS = 90
# The key in a job's metadata that names the run for which the job changes something.
JOB_MARK = "hadb_turn"


class Claim(TypedDict):
    """What a run says of itself when it takes, renews or gives back the lease."""

    who: str  # command, master, process and since when, for people
    lock: str  # names the master's file lock, which one run has at a time
    number: float  # higher for each later run with that lock
    has_begun: bool  # it has sent a job that changes something
    is_urgent: bool  # it does not wait for the jobs of a run that has ended


class Lease(TypedDict):
    """What a node keeps: the last claim that it has granted, and when, by its own monotonic clock."""

    claim: Claim
    at: float
    is_given_back: bool


class Rival(TypedDict):
    """Another run that has or had a node's lease. ``age``: seconds since the node has last heard of it."""

    who: str
    has_begun: bool
    age: float


class LeftJob(TypedDict):
    """A job that still changes something for an earlier run."""

    function: str
    jid: str
    who: str


class Answer(TypedDict, total=False):
    """A node's answer to a claim. ``was_kept``: the run has had the lease without a gap. ``error`` stands alone."""

    is_granted: bool
    was_kept: bool
    rival: Rival
    job: LeftJob
    error: str


def claimed(
    held: Lease | None, claim: Claim, jobs: Sequence[LeftJob], now: float
) -> tuple[Lease | None, Answer]:
    """Return a node's lease after a claim, and its answer."""
    answer: Answer = {"is_granted": False, "was_kept": False}
    if held and _is_same_run(held["claim"], claim):
        # Jobs overtake each other: a renewal may come after the lease was given back.
        if held["is_given_back"]:
            return held, answer
        answer["was_kept"] = _is_in_force(held, now)
    elif held:
        other = held["claim"]
        # Who has the file lock now knows that each earlier run with it has ended.
        is_outlived = other["lock"] == claim["lock"] and other["number"] < claim["number"]
        if not is_outlived:
            answer["rival"] = {"who": other["who"], "has_begun": other["has_begun"], "age": now - held["at"]}
            if _is_in_force(held, now):
                return held, answer
    if jobs and not claim["has_begun"] and not claim["is_urgent"]:
        return held, {**answer, "job": jobs[0]}
    return {"claim": claim, "at": now, "is_given_back": False}, {**answer, "is_granted": True}


def given_back(held: Lease | None, claim: Claim, now: float) -> Lease | None:
    """Return a node's lease after a run has given it back. One that has begun stays on record, for :func:`usurper`."""
    if not held or not _is_same_run(held["claim"], claim):
        return held
    return {"claim": claim, "at": now, "is_given_back": True} if claim["has_begun"] else None


def refusing(answers: Mapping[str, Answer]) -> list[str]:
    """Return the nodes that have the lease and do not give it, in the order of their names."""
    return sorted(node for node, answer in answers.items() if answer.get("is_granted") is False)


def wins_the_tie(answers: Mapping[str, Answer]) -> bool:
    """Return whether two runs have got one node each, and this one the first by name. The other then steps back."""
    refused = refusing(answers)
    first = min(node for node, answer in answers.items() if "is_granted" in answer)
    rivals = [None if "job" in answers[node] else answers[node].get("rival") for node in refused]
    return first not in refused and all(rival and not rival["has_begun"] for rival in rivals)


def usurper(answers: Mapping[str, Answer], lasted: float) -> str:
    """Return to whom a run that won ``lasted`` seconds ago has lost the turn, ``""`` if to nobody.

    One that only tries, on a node that has just booted, steps back when it hears from the other node.
    """
    is_kept = any(answer.get("was_kept") for answer in answers.values())
    for answer in answers.values():
        if rival := answer.get("rival"):
            if rival["has_begun"] and (rival["age"] < lasted or not answer["is_granted"]):
                return rival["who"]
            if not answer["is_granted"] and not is_kept:
                return rival["who"]
    return ""


def refusal(minion: str, answer: Answer, waited: float = 0) -> Refused:
    """Return why a run cannot begin, by the answer of a node that refuses."""
    if job := answer.get("job"):
        return Refused(
            f"{job['function']} still runs on {minion}, as job {job['jid']} of {job['who']}",
            f"run this again when `salt {minion} saltutil.find_job {job['jid']}` no longer lists it; "
            f"`salt {minion} saltutil.kill_job {job['jid']}` ends it",
        )
    rival, since = answer["rival"], f" since {waited:.0f} s or longer" if waited else ""
    return Refused(
        f"another run of hadb is under way{since}: {rival['who']}",
        "watch it with `salt-run hadb.watch` on that master, or end that process, then run this again. "
        f"If it has died, its turn ends in {SECONDS - rival['age']:.0f} s",
    )


def in_the_way(returned: object) -> str:
    """Return the run because of which a node has refused the claim in a question, ``""`` if it has not."""
    answer = returned.get("turn") if isinstance(returned, Mapping) else None
    if not isinstance(answer, Mapping) or answer.get("is_granted") is not False:
        return ""
    if job := answer.get("job"):
        return f"{job['function']}, jid {job['jid']}"
    return str(answer.get("rival", {}).get("who", ""))


def _is_same_run(one: Claim, other: Claim) -> bool:
    return (one["lock"], one["number"]) == (other["lock"], other["number"])


def _is_in_force(held: Lease, now: float) -> bool:
    return not held["is_given_back"] and 0 <= now - held["at"] < SECONDS
