"""The table of what was measured, for a terminal and for test/results/performance.md. Pure."""

from __future__ import annotations

import re
from statistics import median

from scenario.timeline.phases import PHASES

from bench import backup_verdict, calm_verdict, formula_verdict, told_verdict
from bench.cases import BASELINE, CASES, OURS, PEER
from bench.peer import verdict as peer
from bench.peer.cases import POWER, SIDES
from bench.results import PARTS, Results, Run
from bench.stats import typical
from bench.verdict import Check, Row, rows

_OF_A_RUN = ("when", "commit")


def text(results: Results) -> str:
    """Return everything in lines for a terminal, one line per case."""
    lines = [f"{'case':26} {'ours':>20} {'baseline':>20}  figures (target)"]
    lines += [_line(row) for row in rows(results)]
    checks = _others(results)
    lines += [f"{check.name:50} {check.value:>17}  ({check.target})  {formula_verdict.word(check)}" for check in checks]
    if results.floor:
        parts = ", ".join(f"{name} {median(values):.2f} s" for name, values in results.floor.items() if values)
        lines.append(f"floor (database by hand, medians): {parts}")
    if results.peer:
        lines.append(_beside(peer.Row("", list(SIDES.values()), "ratio (target)")))
        lines += [_beside(row) for row in peer.rows(results.peer)]
    lines += [f"! {problem}" for problem in problems(results)]
    return "\n".join(lines) + "\n"


def problems(results: Results) -> list[str]:
    """Return what kept the bench from measuring everything; none means exit status 0."""
    found = [f"{run.case}, {run.config}, round {run.round}: {finding}" for run in results.runs for finding in run.findings]
    found += [f"{run.case}, {run.config}, round {run.round}: {run.lost} acknowledged writes lost" for run in results.runs if run.lost]
    return found + peer.losses(results.peer) + results.problems


def markdown(results: Results) -> str:
    """Return the same as tables of Markdown, with where the time went."""
    # MariaDB's version ends in an advertisement.
    out = [f"{key}: {re.sub(r' [(]--[^)]*[)]', '', value)}  " for key, value in results.machine.items() if key not in _OF_A_RUN]
    parts = {part: results.machine for part, names in PARTS.items() if getattr(results, names[0])} | results.kept
    parts.pop(PEER, None)
    out += [f"{part}: measured {then.get('when', '?')}, commit {then.get('commit', '?')}  " for part, then in parts.items()]
    out += [f"rounds: {results.rounds}", "", "| case | ours | baseline | figures | lost | |", "|---|---|---|---|---|---|"]
    for row in rows(results):
        figures = "<br>".join(f"{check.name} {check.value} ({check.target})" for check in row.checks)
        out.append(f"| {row.title} | {row.ours} | {row.baseline} | {figures} | {_lost(row)} | {row.verdict} |")
    out += ["", "Where the time went, in seconds, in the run in the middle:", ""]
    out += [f"| case | | {' | '.join(PHASES)} | idle |", f"|---|---|{'---|' * len(PHASES)}---|"]
    for title, config, run in middle(results):
        cells = " | ".join(f"{run.phases.get(phase, 0.0):.1f}" for phase in PHASES)
        out.append(f"| {title} | {config} | {cells} | {'-' if run.idle is None else f'{run.idle:.1f}'} |")
    out += ["", "| floor: the database by hand | median | all |", "|---|---|---|"]
    out += [f"| {name} | {median(values):.2f} s | {_all(values)} |" for name, values in results.floor.items() if values]
    out += ["", "| runs of the formula; what the commands report; backup; calm | measured | target | |", "|---|---|---|---|"]
    out += [
        f"| {check.name} | {check.value} | {check.target} | {'' if check.target == '-' else formula_verdict.word(check)} |"
        for check in _others(results)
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


def middle(results: Results) -> list[tuple[str, str, Run]]:
    """Return (case, configuration, run in the middle) of each that has outages with phases."""
    found = []
    for case in CASES:
        for config in (OURS, BASELINE):
            runs = [run for run in results.of(case, config) if run.phases]
            if runs:
                found.append((case.title, config, runs[typical([run.outage for run in runs])]))
    return found


def _others(results: Results) -> list[Check]:
    return [*formula_verdict.checks(results.formula), *told_verdict.checks(results.told), *backup_verdict.checks(results.backup),
            *calm_verdict.checks(results.calm)]  # fmt: skip


def _line(row: Row) -> str:
    figures = "; ".join(_figure(check) for check in row.checks)
    lost = f"; lost {_lost(row)}" if row.lost != 0 else ""
    return f"{row.title:26} {row.ours:>20} {row.baseline:>20}  {figures}{lost}  {row.verdict}"


def _beside(row: peer.Row) -> str:
    return f"{row.title:72}{''.join(f'{cell:>22}' for cell in row.sides)}  {row.ratio}  {row.verdict}".rstrip()


def _figure(check: Check) -> str:
    return f"{check.name} {check.value} ({check.target})"


def _lost(row: Row) -> str:
    return "?" if row.lost is None else str(row.lost)


def _all(values: list[float]) -> str:
    return ", ".join(f"{value:.2f}" for value in values)
