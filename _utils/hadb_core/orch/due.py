"""Is there anything left to do on a cluster? What both nodes tell at once answers that for all steps of a run. Pure."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any, TypedDict

from hadb_core.orch import lease, preflight, prerequisites, proofs

_PREFLIGHT = ("system", "luns", "configuration", "bmc", "cipher_zero")
_BUILT = ("volume", "membership", "cluster", "fencing", "reservations", "sbd", "placement")
_PROOFS = (*_BUILT, "clients")
TOPICS = tuple(dict.fromkeys((*_PREFLIGHT, *(topic for proof in _BUILT for topic in proofs.TOPICS[proof]))))
"""What to ask both nodes for; ``clients`` they add by themselves where the database runs."""
SLS = ("hadb.package.bmc", "hadb", "hadb.cluster", "hadb.cluster.start", "hadb.cluster.cib")
"""All that the steps would apply to the nodes."""


class Look(TypedDict, total=False):
    """What ``hadb.look`` returns.

    A minion with other code than the master's tells only ``release``, and that as ``""``. Where the database does not
    run there are only ``facts`` besides: the steps that follow look at the rest when it is their turn.
    """

    turn: lease.Answer  # to a claim that came with the question; the master takes it out
    release: str
    facts: Mapping[str, Any]
    key_fingerprint: str | None
    corosync_pending: Any
    states: Any


def why(document: Mapping[str, Any], looks: Mapping[str, Look]) -> str:
    """Return the first thing that is left to do, ``""`` where there is none."""
    if other := [node for node, look in looks.items() if prerequisites.has_other_release(look)]:
        return f"{other[0]} has different modules than the master"
    return lacking(document, {node: look["facts"] for node, look in looks.items()}) or predicted(
        {node: look.get("states") for node, look in looks.items()}
    )


def lacking(document: Mapping[str, Any], facts: Mapping[str, Any]) -> str:
    """Return the first thing that does not hold, ``""`` where the cluster is whole.

    document, facts
        As in :func:`hadb_core.orch.preflight.check`; the facts hold :data:`TOPICS`, and ``clients`` where the database runs.
    """
    if behind := [node for node, known in facts.items() if prerequisites.has_other_pillar(known, document)]:
        return f"{behind[0]} has an older pillar than the master"
    unproven = (finding for proof in _PROOFS for finding in proofs.prove(proof, document, facts))
    return next((str(finding) for finding in (*unproven, *preflight.check(document, facts))), "")


def predicted(found: Mapping[str, Any]) -> str:
    """Return the first state that would change something, with its node, ``""`` where none would.

    found
        ``{node: what state.sls returned in test mode}``.
    """
    for node, states in found.items():
        if not isinstance(states, Mapping):
            return f"{node}: {states}"
        for state in states.values():
            if state["result"] is not True or state["changes"]:
                return f"{node}: {state.get('__id__') or state['name']}"
    return ""
