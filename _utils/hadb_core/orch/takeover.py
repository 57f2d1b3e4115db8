"""Could the other node take over now? Joins what the modules say of both nodes. Pure."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from typing import Any

from hadb_core.findings import Finding, is_error

STEP = "takeover"

Facts = Mapping[str, Mapping[str, Any]]


def findings(facts: Facts) -> list[Finding]:
    """Return why a node could not run the database if the other one were lost now.

    facts
        ``{node: {"unfit": [{"found", "remedy", "warning", "for"}, ...]}}``: what the functions ``unfit`` of the modules say.
    """
    return [finding for finding, warning in _reasons(facts) if not warning]


def warnings(facts: Facts) -> list[Finding]:
    """Return what does not prevent a takeover or could not be found out, and a standby, which somebody wanted."""
    of_nodes = [finding for finding, warning in _reasons(facts) if warning]
    # The monitor and a fresh check may have found the same.
    return list(dict.fromkeys([*of_nodes, *_certificates(facts), *of_service(facts, "warning")]))


def of_service(facts: Facts, severity: str) -> list[Finding]:
    """Return what the active node finds wrong with the service and its backups.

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
            finding = Finding(one.get("for") or node, one.get("code", STEP), "", one["found"], one["remedy"])
            if finding not in told:
                told.add(finding)
                yield finding, bool(one.get("warning")) or one.get("code") == "standby"
