"""What nodes have returned for an SLS, as the result of an orchestration's step. Pure."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping
from typing import Any

from hadb_core.errors import Refused
from hadb_core.orch import remote


def outcome(nodes: Mapping[str, str], answered: remote.Answers[Any], test: bool) -> dict[str, Any]:
    """Return ``result``, ``changes`` and ``comment``. The changes have the shape of ``salt.state``'s, which Salt draws.

    nodes
        ``{node: minion id}``.
    """
    returned = {**answered.found, **{node: why.get("states") for node, why in answered.failed.items()}}
    ran = {nodes[node]: states for node, states in returned.items() if states and remote.are_states(states)}
    without_states: dict[str, Mapping[str, Any]] = {
        node: answered.failed.get(node) or {"error": f"it has run no states: {returned[node]}", "remedy": ""}
        for node in nodes
        if nodes[node] not in ran
    }
    failed = [
        minion for minion, states in ran.items() if any(one["result"] is False for one in states.values())
    ]
    changed = [minion for minion, states in ran.items() if any(one.get("changes") for one in states.values())]
    shown = {minion: states for minion, states in ran.items() if minion in (*failed, *changed)}
    told = {"changes": {"out": "highstate", "ret": shown} if shown else {}, **warnings(ran.values())}
    if failed or without_states:
        reasons = [
            f"Run failed on minions: {', '.join(failed)}" if failed else "",
            remote.describe_failures(without_states),
        ]
        return {"result": False, **told, "comment": "\n".join(filter(None, reasons))}
    if not changed:
        return {"result": True, **told, "comment": f"No changes on {', '.join(ran)}"}
    comment = f"{'Would change' if test else 'Changed'} {', '.join(changed)}"
    return {"result": None if test else True, **told, "comment": comment}


def failures(answered: remote.Answers[Any]) -> Iterator[tuple[str, str]]:
    """Yield each node with why an SLS has failed there. States that only waited for a failed one are left out."""
    returned = {**answered.found, **{node: why.get("states") for node, why in answered.failed.items()}}
    for node, states in returned.items():
        if not (states and remote.are_states(states)):
            why = answered.failed.get(node)
            yield (
                node,
                str(Refused(why["error"], why["remedy"])) if why else f"it has run no states: {states}",
            )
            continue
        comments = (str(one["comment"]) for one in states.values() if one["result"] is False)
        yield from ((node, one) for one in comments if not one.startswith("One or more requisite failed"))


def warnings(of_nodes: Iterable[Mapping[str, Any]]) -> dict[str, list[str]]:
    """Return the warnings of states as a part of a result. Salt shows those of the master's own states only."""
    found = [one for states in of_nodes for state in states.values() for one in state.get("warnings", ())]
    return {"warnings": list(dict.fromkeys(found))} if found else {}
