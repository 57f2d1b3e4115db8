"""The table of what was measured, for a terminal and for test/results/performance.md. Pure."""

from __future__ import annotations

import re

from bench import backup_verdict, calm_verdict, formula_verdict, told_verdict
from bench.cases import OURS, PARTS, PEER
from bench.peer import verdict as peer
from bench.peer.cases import POWER, SIDES
from bench.results import Results
from bench.verdict import Check

_OF_A_RUN = ("when", "commit")


def text(results: Results) -> str:
    """Return everything in lines for a terminal."""
    checks = _checks(results)
    lines = [f"{check.name:50} {check.value:>17}  ({check.target})  {formula_verdict.word(check)}" for check in checks]
    if results.peer:
        lines.append(_beside(peer.Row("", list(SIDES.values()), "ratio (target)")))
        lines += [_beside(row) for row in peer.rows(results.peer)]
    lines += [f"! {problem}" for problem in problems(results)]
    return "\n".join(lines) + "\n"


def problems(results: Results) -> list[str]:
    """Return what kept the bench from measuring everything; none means exit status 0."""
    return peer.losses(results.peer) + results.problems


def markdown(results: Results) -> str:
    """Return all but the comparison with the peer as a table of Markdown."""
    # MariaDB's version ends in an advertisement.
    out = [f"{key}: {re.sub(r' [(]--[^)]*[)]', '', value)}  " for key, value in results.machine.items() if key not in _OF_A_RUN]
    parts = {part: results.machine for part in PARTS if getattr(results, part)} | results.kept
    parts.pop(PEER, None)
    out += [f"{part}: measured {then.get('when', '?')}, commit {then.get('commit', '?')}  " for part, then in parts.items()]
    out += ["", "| runs of the formula; what the commands report; backup; calm | measured | target | |", "|---|---|---|---|"]
    out += [
        f"| {check.name} | {check.value} | {check.target} | {'' if check.target == '-' else formula_verdict.word(check)} |"
        for check in _checks(results)
    ]
    return "\n".join(out) + "\n"


def comparison(results: Results) -> str:
    """Return the comparison with the peer as a table of Markdown."""
    then = results.kept.get(PEER, results.machine)
    rounds = len(results.peer.get(f"{POWER.id}/{OURS}", ()))
    measured = [row for row in peer.rows(results.peer) if any(row.sides)]
    out = [f"Measured {then.get('when', '?')} at commit {then.get('commit', '?')}; rounds: {rounds}. Medians, with the lowest and highest value.", ""]
    out += [f"| | {' | '.join(SIDES.values())} | ratio (target) | |", f"|---|{'---|' * len(SIDES)}---|---|"]
    out += [f"| {row.title} | {' | '.join(row.sides)} | {row.ratio} | {row.verdict} |" for row in measured]
    return "\n".join(out) + "\n"


def _checks(results: Results) -> list[Check]:
    return [*formula_verdict.checks(results.formula), *told_verdict.checks(results.told), *backup_verdict.checks(results.backup),
            *calm_verdict.checks(results.calm)]  # fmt: skip


def _beside(row: peer.Row) -> str:
    return f"{row.title:72}{''.join(f'{cell:>22}' for cell in row.sides)}  {row.ratio}  {row.verdict}".rstrip()
