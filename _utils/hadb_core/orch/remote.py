"""Read what a job brought back: an answer from every minion, or an error that names who failed."""

from __future__ import annotations

import math
import re
from collections.abc import Callable, Collection, Iterable, Mapping
from dataclasses import dataclass
from typing import Any, Generic, NamedTuple, TypedDict, TypeVar

from hadb_core.errors import HadbError
from hadb_core.findings import no_answer

_Answer = TypeVar("_Answer")

# What the quorum device is called where it is asked like a node.
DEVICE = "quorum device"
SILENT = "it did not answer; is its salt-minion running?"
# For how long a silent minion is waited for: so many times as long as the last one took that has answered, and so many seconds at least.
_TIMES, _LEAST = 2, 4.0
# A node that has no cluster to look at answers at once, which says nothing of how long the other one needs.
# Nor does the passive node of a healthy cluster: the active one shares its CPU with the clients.
_LEAST_UNLESS_LOST = 15.0
# What a minion puts before the message of a CommandExecutionError, which hadb's own errors are.
_REFUSAL = "ERROR: "
# What Salt answers for a function that the minion does not have.
_MISSING = re.compile(r"'(\w+\.\w+)' is not available\.")
# And for arguments that the function does not take. Its docstring follows.
_OTHER_ARGUMENTS = re.compile(r"Passed invalid arguments to \w+\.\w+: .*")
# Why no result has come from a minion that answers again.
ENDED = (
    "it answers, but the job has ended without a result, as when the job is killed or the minion restarts; "
    "a minion that was only stalled has sent it late, to `salt-run jobs.list_jobs`"
)
GOES_ON = "it was too busy to answer, and the job goes on"
ANSWERS_AGAIN = (ENDED, GOES_ON)
# What a minion says instead of starting states while others run.
_RIVAL = re.compile(r'The function "(\S+)" is running as PID .* with jid (\S+)')
_BUSY = "another job has not ended in time: "


class _Failure(TypedDict):
    error: str
    remedy: str
    silent: bool


class Failure(_Failure, total=False):
    """Why a node has not answered. ``silent``: no result came. ``states``: their results, where states have failed."""

    states: Mapping[str, Any]


@dataclass(frozen=True)
class Answers(Generic[_Answer]):
    """What has come of one job, by node."""

    found: dict[str, _Answer]
    failed: dict[str, Failure]

    def of_all(self) -> dict[str, _Answer]:
        """Return the answers. Raises HadbError unless every node has given one."""
        if self.failed:
            raise HadbError(describe_failures(self.failed))
        return self.found


class Read(NamedTuple):
    """What came back: minion id -> return value, and minion id -> why there is none."""

    found: dict[str, Any]
    failed: dict[str, str]


def read(minions: Iterable[str], returned: Mapping[str, Any]) -> Read:
    """Tell the answers of ``minions`` from what went wrong; a minion without any answer failed as :data:`SILENT`.

    minions
        The ids that were asked.
    returned
        What Salt's client returned: it leaves out who did not answer, or says False, depending on Salt's
        version, and puts the text of an exception where the value belongs.
    """
    result = Read({}, {})
    for minion in minions:
        answer = returned.get(minion)
        if not isinstance(answer, Mapping) or "ret" not in answer:
            result.failed[minion] = SILENT
        elif other := rival(answer["ret"]):
            result.failed[minion] = _BUSY + other
        elif answer.get("retcode") or answer.get("failed") or answer.get("success") is False:
            result.failed[minion] = _reason(answer["ret"])
        else:
            result.found[minion] = answer["ret"]
    return result


def rival(returned: Any) -> str:
    """Return the job because of which a minion has started no states, ``""`` if it has returned anything else."""
    said = _RIVAL.match(str(returned[0])) if isinstance(returned, list) and returned else None
    return f"{said[1]}, jid {said[2]}" if said else ""


def is_busy(why: Mapping[str, Any]) -> bool:
    """Return whether a failure, as :func:`explained` has it, is that the minion's other states did not end."""
    return str(why["error"]).startswith(_BUSY)


def is_lasting(function: str) -> bool:
    """Return whether the jobs of a function may go on through a restart of their minion."""
    return function.startswith("dbbackup.") or function == "dbsite.seed"


def are_states(returned: Any) -> bool:
    """Return whether a job has returned the results of states, and not errors or another function's value."""
    return isinstance(returned, Mapping) and all(
        isinstance(one, Mapping) and "result" in one for one in returned.values()
    )


def in_time(
    answers: Iterable[Mapping[str, Any] | None], minions: Collection[str], passed: Callable[[], float]
) -> dict[str, Any]:
    """Return what minions answer until all have, or no more come for too long.

    answers
        What comes in, and None whenever nothing does.
    passed
        Returns the seconds since they were asked.
    """
    found: dict[str, Any] = {}
    end = math.inf
    for answer in answers:
        if answer:
            found.update(answer)
            is_lost = any(_has_looked(one) and not _sees_both_well(one) for one in found.values())
            least = _LEAST if is_lost else _LEAST_UNLESS_LOST
            end = max(least, _TIMES * passed())
        if len(found) >= len(minions) or passed() > end:
            break
    return found


def explained(node: str, minion: str, why: str, accepted: Collection[str]) -> dict[str, str]:
    """Return why a node told nothing and what to do about it: ``{"error": ..., "remedy": ...}``.

    minion
        Its minion id.
    why
        As in :class:`Read`.
    accepted
        The minions whose keys the master has accepted; nothing when that could not be found out.
    """
    if missing := _MISSING.fullmatch(why):
        return {
            "error": f"it has no function {missing[1]}: hadb's modules there are missing or old",
            "remedy": "`salt-run hadb.check` syncs them; if that does not help, the minion's log says why",
        }
    if why.startswith(_BUSY) or why == GOES_ON:
        return {
            "error": why,
            "remedy": f"`salt {minion} saltutil.running` shows it; run this again when it has ended",
        }
    if why != SILENT:
        return {"error": why, "remedy": ""}
    if accepted and minion not in accepted:
        error = f"this master knows no minion '{minion}'"
        key = "hadb:corosync:quorum_device:minion" if node == DEVICE else f"hadb:nodes:{node}:minion_id"
        near = sorted(one for one in accepted if _host(one) == _host(minion))
        if near:
            return {
                "error": f"{error}; it has accepted '{near[0]}'",
                "remedy": f"set {key} to {near[0]}",
            }
        remedy = f"`salt-key -a {minion}`; if its id is another one, set {key} to that"
        return {"error": error, "remedy": remedy}
    silent = no_answer(node)
    return {"error": silent.found, "remedy": silent.remedy}


def describe_failures(failed: Mapping[str, Mapping[str, Any]]) -> str:
    """Return in one line why nodes did not do what they were asked, with what to do."""
    return "; ".join(
        f"{node}: {why['error']}" + (f". What to do: {why['remedy']}" if why["remedy"] else "")
        for node, why in sorted(failed.items())
    )


def _has_looked(answer: Mapping[str, Any]) -> bool:
    """Return False for a failure, and for facts or a status line of a node that sees no cluster."""
    said = answer.get("ret")
    if isinstance(said, Mapping) and "cluster" in said:
        return bool(said["cluster"].get("running"))
    return not answer.get("retcode") and not str(said).startswith("UNKNOWN")


def _sees_both_well(answer: Mapping[str, Any]) -> bool:
    said = answer.get("ret")
    if not isinstance(said, Mapping) or not (nodes := said.get("cluster", {}).get("nodes")):
        return False
    # With a long token a lost node stays online for a while, but the forecast knows.
    is_ready = said.get("switchover", said).get("takeover", {}).get("ready", True)
    return is_ready and all(node["online"] and not node["unclean"] for node in nodes.values())


def _host(minion: str) -> str:
    return minion.partition(".")[0].lower()


def _reason(text: Any) -> str:
    """Return what an exception says: all of it when it is a refusal, else the last line of its traceback."""
    if text and are_states(text):
        failed = (one for one in text.values() if one["result"] is False)
        return (
            "; ".join(f"{one.get('__id__')}: {one.get('comment')}" for one in failed) or "it gave no reason"
        )
    if isinstance(text, list):
        return "; ".join(map(_reason, text)) or "it gave no reason"
    if str(text).startswith(_REFUSAL):
        return str(text).removeprefix(_REFUSAL).strip() or "it gave no reason"
    said = str(text).strip()
    if other_arguments := _OTHER_ARGUMENTS.match(said):
        return other_arguments[0]
    return said.splitlines()[-1].strip() if said else "it gave no reason"
