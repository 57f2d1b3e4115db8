"""A finding: something that is wrong, told so that an operator on call can act on it.

Programs go by its code, never by its words. docs/runbook.md has an entry for each code, and
``checks/table.py`` a row with its severity.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass
from typing import TYPE_CHECKING, Any, TypedDict

if TYPE_CHECKING:
    from typing_extensions import TypeIs

# The topic under which a node's facts say why there are none.
MINION = "minion"
# The key under which they have the fingerprint of the node's pillar.
DIGEST = "digest"
# Their code where no answer came.
SILENT = "minion-silent"
# Their code where the minion runs other code of hadb than the master.
MODULES = "modules"

DOWN, ERROR, WARNING = "down", "error", "warning"


@dataclass(frozen=True)
class Finding:
    """One thing that is wrong.

    node
        Where, or ``"cluster"``; ``""`` while it is with the node that found it.
    code
        What kind, such as ``"port-taken"``; in preflight and proofs the check, such as ``"fencing"``.
    expected, found
        What should be and what is; where ``found`` says it all, ``expected`` is ``""``.
    remedy
        What to do, ``""`` when ``found`` says that too.
    """

    node: str
    code: str
    expected: str
    found: str
    remedy: str

    def __str__(self) -> str:
        where = f"{self.node}, {self.code}: " if self.node else ""
        told = f"expected {self.expected}; found {self.found}" if self.expected else self.found
        return where + told + (f". What to do: {self.remedy}" if self.remedy else "")


class Objection(TypedDict):
    """What is wrong and what to do, as execution functions return it."""

    found: str
    remedy: str


class ReturnedFinding(Objection):
    """A finding as execution functions return it. With ``warning`` the node could run the database all the same."""

    code: str
    warning: bool


def finding(code: str, found: str, remedy: str) -> Finding:
    """Return what a node finds by itself; whoever collects it knows which node that is."""
    return Finding("", code, "", found, remedy)


def cleanup(resource: str = "") -> str:
    """Return the command that clears failures. ``crm resource cleanup`` can fence the active node: docs/runbook.md."""
    return f"`salt-call --local pacemaker.cleanup {resource}`".replace(" `", "`")


def runbook(entry: str) -> str:
    """Return the suffix that points a message to its entry in the runbook; ``""`` without an entry."""
    return f" (docs/runbook.md#{entry})" if entry else ""


def first_few(things: Sequence[object], most: int = 5) -> str:
    """Return a list for a message, cut short as in ``a, b and 7 more``."""
    more = f" and {len(things) - most} more" if len(things) > most else ""
    return ", ".join(map(str, things[:most])) + more


def no_answer(node: str) -> Finding:
    """Return the finding that a node's Salt minion did not answer."""
    return Finding(
        node,
        MINION,
        "",
        "no answer from its Salt minion",
        "check that the node is up and salt-minion is running",
    )


class _Error(TypedDict):
    error: str


class Error(_Error, total=False):
    """What stands in the place of a topic of ``hadb.facts`` that could not be read."""

    remedy: str
    code: str


def is_error(facts: object) -> TypeIs[Error]:
    """Return whether one topic of ``hadb.facts`` could not be read: it is ``{"error": text}`` then."""
    return isinstance(facts, Mapping) and "error" in facts and set(facts) <= {"error", "remedy", "code"}


def unreadable(node: str, step: str, topic: str, facts: Mapping[str, Any]) -> Finding:
    """Return the finding for such a topic."""
    told = "" if topic == step else f"{topic} "
    why, remedy = str(facts["error"]), str(facts.get("remedy", ""))
    return Finding(node, step, "", why if topic == MINION else f"{told}cannot be read: {why}", remedy)


def has_other_code(facts: Mapping[str, Any]) -> bool:
    """Return whether a node has told nothing because its minion runs other code of hadb than the master."""
    return bool(facts.get(MINION, {}).get("code") == MODULES)


def absent(nodes: Iterable[str], facts: Mapping[str, Mapping[str, Any]]) -> list[Finding]:
    """Return one finding for each node that has told nothing: no answer came, or its function failed.

    nodes
        Their names.
    facts
        ``{node: {topic: ...}}``; why there are none stands under :data:`MINION`.
    """
    return [
        unreadable(node, MODULES if has_other_code(facts[node]) else MINION, MINION, facts[node][MINION])
        if MINION in facts.get(node, {})
        else no_answer(node)
        for node in nodes
        if not facts.get(node) or MINION in facts[node]
    ]


def unfenceable(node: str, peer: str, bmc: Mapping[str, Any]) -> Iterator[Finding]:
    """Yield what keeps ``node`` from fencing ``peer``, as ``ipmitool.access`` tells it; nothing where it told nothing."""
    faults = [fault for fault in bmc.get("faults", ()) if not fault["warning"]]
    for fault in faults:
        yield Finding(node, "fencing", f"to be able to fence {peer}", fault["found"], fault["remedy"])
    if not faults and bmc.get("power", "on") != "on":
        yield Finding(
            node,
            "fencing",
            f"the BMC of {peer} to answer 'power is on'",
            str(bmc["power"]),
            f"check address, account and password under hadb:nodes:{peer}:bmc, and that IPMI over LAN is enabled",
        )


def report(findings: Iterable[Finding]) -> str:
    """Return the findings one per line."""
    return "\n".join(map(str, findings))
