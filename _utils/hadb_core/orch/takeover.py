"""Could the other node take over now? Joins what the checks of both nodes have found. Pure."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping
from typing import Any

from hadb_core.findings import Finding, is_error

STEP = "takeover"

Facts = Mapping[str, Mapping[str, Any]]


def findings(facts: Facts) -> list[Finding]:
    """Return why a node could not run the database if the other one were lost now.

    facts
        ``{node: {"unfit": [{"found", "remedy", "warning", "for"}, ...]}}``: what the checks of each node have found.
    """
    return [finding for finding, warning in _reasons(facts) if not warning]


def warnings(facts: Facts) -> list[Finding]:
    """Return what does not prevent a takeover or could not be found out, and a standby, which somebody wanted."""
    of_nodes = [finding for finding, warning in _reasons(facts) if warning]
    fresh = [*of_nodes, *_certificates(facts), *of_bmcs(facts, warning=True)]
    # The monitor and a fresh check may have found the same.
    known = {(one.node, one.code) for one in (*fresh, *findings(facts))}
    reported = (*_obstacles(facts), *of_service(facts, "warning"))
    return [*fresh, *dict.fromkeys(one for one in reported if (one.node, one.code) not in known)]


def _obstacles(facts: Facts) -> Iterator[Finding]:
    for foreseen in (known.get("takeover", {}) for known in facts.values()):
        for one in foreseen.get("obstacles", ()):
            node = one.get("node", foreseen["node"])
            yield Finding(node, one["code"], "", one["found"], one["remedy"])


def of_bmcs(facts: Facts, warning: bool) -> list[Finding]:
    """Return the warnings or the errors of the logins to the BMCs, under their own codes."""
    return [
        Finding(one.get("for") or node, one.get("code", "fencing"), "", one["found"], one["remedy"])
        for node, known in facts.items()
        for one in known.get("bmc", {}).get("faults", ())
        if one["warning"] == warning
    ]


def with_own_codes(found: Iterable[Finding], facts: Facts) -> list[Finding]:
    """Return findings with the errors of BMCs as :func:`of_bmcs` has them: preflight and proofs call all "fencing"."""
    own = {one.found: one for one in of_bmcs(facts, warning=False)}
    return [own.get(one.found, one) for one in found]


def of_service(facts: Facts, severity: str) -> list[Finding]:
    """Return what the nodes' services report.

    facts
        ``{node: {"takeover": a result of pacemaker.takeover}}``.
    """
    told = (one for known in facts.values() for one in known.get("takeover", {}).get("findings", ()))
    found = (one for one in told if one["severity"] == severity)
    return list(
        dict.fromkeys(Finding(one["node"], one["code"], "", one["found"], one["remedy"]) for one in found)
    )


def _certificates(facts: Facts) -> Iterator[Finding]:
    """Yield the server's certificates that clients who trust one node would refuse at the other."""
    told = [known.get("certificates", {}) for known in facts.values()]
    for name in sorted(set.intersection(*map(set, told))) if told else ():
        if len({one[name] for one in told}) > 1:
            found = f"{name} is not from the same authority on both nodes: clients that check it would refuse one of them"
            yield Finding("cluster", STEP, "", found, "put certificates of one authority on both nodes")


def _reasons(facts: Facts) -> Iterator[tuple[Finding, bool]]:
    told = set()
    for node, known in facts.items():
        unfit = known.get("unfit", ())
        for one in () if is_error(unfit) else unfit:
            finding = Finding(one.get("for") or node, one["code"], "", one["found"], one["remedy"])
            if finding not in told:
                told.add(finding)
                yield finding, bool(one.get("warning")) or one["code"] == "standby"
