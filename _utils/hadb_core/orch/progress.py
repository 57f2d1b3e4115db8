"""Salt's events -> lines for a person who watches a run."""

from __future__ import annotations

from collections.abc import Collection, Iterator, Mapping
from typing import Any

from hadb_core.database import db_access
from hadb_core.orch import lease, remote
from hadb_core.orch.step import warnings
from hadb_core.resources import PROGRESS

# Functions that are hadb's phases; `saltutil.find_job` and other housekeeping are not shown.
_SYNC = ("saltutil.sync_utils", "saltutil.sync_modules", "saltutil.sync_states")
# Of these only the asking and a failure are worth a line.
_QUESTIONS = ("hadb.facts", "hadb.look", *_SYNC)

DUE = "due"
"""What a step names among its changes that found something to do for the others, and changed nothing itself."""


class View:
    """What is known of the jobs under way; feed it every event in order.

    minions
        On which hadb's jobs are shown; nothing: on all.
    """

    def __init__(self, minions: Collection[str] = ()) -> None:
        self._minions = minions
        self._phase: dict[str, str] = {}
        self._last = ""

    def lines(self, tag: str, data: Mapping[str, Any]) -> Iterator[str]:
        """Yield what to print for one event, mostly nothing.

        tag
            ``salt/job/<jid>/new``, ``.../ret/<minion>`` or ``.../prog/<minion>/<n>``; others are ignored.
        data
            The event's data.
        """
        if tag == PROGRESS and (not self._minions or data["id"] in self._minions):
            yield f"{data['id']}: {data['data']['line']}"
        parts = tag.split("/")
        if parts[:2] != ["salt", "job"] or len(parts) < 4:
            return
        jid, kind = parts[2], parts[3]
        asked = data.get("minions", ()) if kind == "new" else parts[4:5]
        ours = [minion for minion in asked if not self._minions or minion in self._minions]
        if self._minions and not ours:
            return
        if kind == "new" and _is_of_hadb(data):
            self._phase[jid] = _phase(data)
            line = f"{self._phase[jid]}: {', '.join(sorted(ours))} ..."
            # A proof that is awaited asks the same again and again.
            if line != self._last:
                self._last = line
                yield line
        elif kind == "prog" and len(parts) > 4 and jid in self._phase:
            yield from self._state(parts[4], data)
        elif kind == "ret" and jid in self._phase and _worth_telling(data):
            yield f"{self._phase[jid]}: {parts[4]} {_result(data)}"

    def _state(self, minion: str, data: Mapping[str, Any]) -> Iterator[str]:
        """Show a single state when it changed something, failed, or took long enough to be wondered about."""
        result = data.get("data", data).get("ret", {})
        if not isinstance(result, Mapping) or "result" not in result:
            return
        seconds = float(result.get("duration") or 0) / 1000
        word = {True: "changed" if result.get("changes") else "ok", None: "would change"}.get(
            result["result"], "FAILED"
        )
        if word != "ok" or seconds >= 2:
            yield f"  {minion}: {result.get('__id__') or result.get('name')} {word} ({seconds:.1f} s)"


def _is_of_hadb(job: Mapping[str, Any]) -> bool:
    if job.get("fun") in ("state.sls", "state.apply"):
        return any(isinstance(one, str) and one.partition(".")[0] == "hadb" for one in job.get("arg", ())[:1])
    return job.get("fun") in _QUESTIONS


def _worth_telling(data: Mapping[str, Any]) -> bool:
    return data.get("fun") not in _QUESTIONS or not _succeeded(data) or bool(_awaited(data.get("return")))


def _awaited(returned: Any) -> str:
    return remote.rival(returned) or lease.in_the_way(returned)


def _phase(data: Mapping[str, Any]) -> str:
    if data["fun"] == "hadb.facts":
        topics = next((one for one in data.get("arg", ()) if isinstance(one, list)), [])
        return f"look at {', '.join(map(str, topics))}"
    if data["fun"] == "hadb.look":
        return "look at everything"
    if data["fun"] in _SYNC:
        return "sync modules"
    only_asked = any(isinstance(one, Mapping) and one.get("test") for one in data.get("arg", ()))
    return f"{'dry run of' if only_asked else 'apply'} {data['arg'][0]}"


def _result(data: Mapping[str, Any]) -> str:
    returned = data.get("return")
    if returned == f"'{data.get('fun')}' is not available.":
        return "has no modules of hadb yet"
    if other := _awaited(returned):
        return f"waits for {other}"
    if not isinstance(returned, Mapping) or not remote.are_states(returned):
        return "done" if _succeeded(data) else "FAILED"
    states = list(returned.values())
    failed = sum(one["result"] is False for one in states)
    changed = sum(bool(one.get("changes")) for one in states)
    return f"{'FAILED' if failed else 'done'}: {len(states)} states, {changed} changed" + (
        f", {failed} failed" if failed else ""
    )


def _succeeded(data: Mapping[str, Any]) -> bool:
    return bool(data.get("success", data.get("retcode", 0) == 0))


def summary(states: Mapping[str, Mapping[str, Any]]) -> dict[str, Any]:
    """Return an orchestration's result in a few lines: what changed, and what failed and why.

    states
        The state results by their tags (``salt_|-hadb ..._|-..._|-state``).
    """
    steps = sorted(states.values(), key=lambda one: one.get("__run_num__", 0))
    failed = [one for one in steps if one["result"] is False]
    shown: dict[str, Any] = {
        "phases": len(steps),
        "changed": [str(one.get("__id__", one.get("name"))) for one in steps if _has_changed(one)],
        "result": "FAILED"
        if failed
        else "predicted"
        if any(one["result"] is None for one in steps)
        else "ok",
    }
    shown |= warnings([states])
    if access := [line for one in steps for line in _access(one.get("changes") or {})]:
        shown["access"] = access
    # What follows a failed step only says so; the first failure is the reason.
    for one in failed[:1]:
        shown["failed"] = {
            str(one.get("__id__", one.get("name"))): [_reason(one), *_failed_states(one.get("changes", {}))]
        }
    return shown


def _has_changed(step: Mapping[str, Any]) -> bool:
    """A step that has failed has the nodes' results among its changes, also if no state has changed anything."""
    changes = step.get("changes") or {}
    if not isinstance(changes.get("ret"), Mapping):
        return bool(changes.keys() - {DUE})
    of_nodes = filter(remote.are_states, changes["ret"].values())
    return any(one.get("changes") for states in of_nodes for one in states.values())


def _access(changes: Mapping[str, Any]) -> Iterator[str]:
    """Yield the changes to databases and accounts inside a step: what is closed must not hide behind a phase's name."""
    returned = changes.get("ret")
    for states in filter(remote.are_states, returned.values()) if isinstance(returned, Mapping) else ():
        for tag in (one for one in states if one.endswith("|-content_present")):
            yield from (db_access.in_words(path, **one) for path, one in states[tag]["changes"].items())


def _reason(state: Mapping[str, Any]) -> Any:
    """Return why a state failed; in a dry run ``test.fail_without_changes`` has that as its name alone."""
    return state["name"] if str(state["comment"]).startswith("If we weren't testing") else state["comment"]


def _failed_states(changes: Mapping[str, Any]) -> Iterator[str]:
    """Yield the failed states inside a step, one per minion."""
    returned = changes.get("ret", {})
    for minion, states in returned.items() if isinstance(returned, Mapping) else ():
        if not isinstance(states, Mapping):
            yield f"{minion}: {states}"
            continue
        for one in states.values():
            if isinstance(one, Mapping) and one.get("result") is False:
                yield f"{minion}: {one.get('__id__', one.get('name'))}: {one.get('comment')}"
