"""What the tries of the shards come to: the verdict, and the tables of test/results/reliability.md. Pure."""

from __future__ import annotations

from collections.abc import Sequence

from pages import table

from scenario import causes
from scenario.faults import fault_cases
from scenario.gate.tries import Try, due, outdated, results
from scenario.results import RELEASE, Result, clock

_LONGEST_CELL = 200


class Report:
    """The tries of some shards, seen from the product with the hash ``product`` and counted for ``release``."""

    def __init__(
        self, shards: Sequence[str], tries: Sequence[Try], product: str, release: str = RELEASE
    ) -> None:
        self._shards, self._product, self._release = shards, product, release
        self._tries = [one for one in tries if one.shard in shards]
        self._last = results(self._tries)
        self._own = results(one for one in self._tries if one.release == release)
        self._failed_tries = [one for one in self._tries if one.failures and one.release == release]

    def scenarios(self) -> list[Result]:
        """Return those of each shard's last result."""
        return [one for name in self._shards if name in self._last for one in self._last[name].scenarios]

    def problems(self) -> list[str]:
        """Return what keeps this release from having passed."""
        missing = [name for name in self._shards if name not in self._own]
        found = [f"{name} has failed: {one.failures[0]}" for name, one in self._own.items() if one.failures]
        if missing:
            return [*found, f"no result yet: {', '.join(missing)}"]
        asked, missed = self._causes()
        if not causes.enough(len(asked) - len(missed), len(missed)):
            found.append(f"hadb.why has missed {len(missed)} of {len(asked)} causes; a tenth is allowed")
        return found

    def of_other_code(self) -> list[str]:
        """Return the shards whose result in this release is of other code."""
        return outdated(self._own, self._own.values(), self._product)

    def on_this_code(self) -> str:
        """Return how many shards have passed on this very code, as a sentence."""
        passed = [one for one in self._own.values() if one.product == self._product and not one.failures]
        return f"{len(passed)} of {len(self._shards)} shards have passed on the code with the hash {self._product}."

    def summary(self) -> str:
        """Return the counts of this release in a few sentences. They do not depend on the checkout's code."""
        passed = [one for one in self._own.values() if not one.failures]
        played = [scenario for one in passed for scenario in one.scenarios]
        return (
            f"{len(passed)} of {len(self._shards)} shards have passed on {self._release}, with {len(played)} "
            f"scenarios and {sum(one.writes for one in played):,} acknowledged writes. Versions of the code: "
            f"{len({one.product for one in passed})}. Tries that failed: {len(self._failed_tries)}."
        )

    def of_shards(self) -> str:
        """Return a table with each shard's last result."""
        return table(
            ("shard", "result", "tests", "time", "tries", "day", "kernel", "code"),
            map(self._row, self._shards),
        )

    def markdown(self) -> str:
        """Return all tables."""
        played = self.scenarios()
        asked, missed = self._causes()
        cases = fault_cases.coverage(case for one in played for case in one.cases)
        parts = [
            f"{self.summary()} {self.on_this_code()}",
            self.of_shards(),
            _table_if_any(
                ("failed try", "code", "failures", "the first"),
                [
                    (one.shard, one.product, len(one.failures), _cell(one.failures[0]))
                    for one in self._failed_tries
                ],
            ),
            f"{cases}.",
            _table_if_any(
                ("scenario", "outage", "budget", "fenced", "writes", "verdict"),
                list(map(_of_scenario, played)),
            ),
            f"`hadb.why` named {len(asked) - len(missed)} of {len(asked)} causes.",
            _table_if_any(("not named", "what it said"), [(one.name, _cell(one.cause)) for one in missed]),
        ]
        return "\n\n".join(filter(None, parts))

    def _row(self, name: str) -> Sequence[object]:
        tries = sum(one.shard == name and one.release == self._release for one in self._tries)
        if not (last := self._last.get(name)):
            return name, "none", "", "", tries
        is_due = bool(due([name], self._tries, self._product))
        verdict = ("FAILED" if last.failures else "passed") + (", to run again" if is_due else "")
        tests = f"{last.passed}, {last.skipped} skipped" if last.skipped else last.passed
        code = "this" if last.product == self._product else f"other: {last.product}, commit {last.commit}"
        return name, verdict, tests, clock(last.seconds), tries, last.day, ", ".join(last.kernels), code

    def _causes(self) -> tuple[list[Result], list[Result]]:
        asked = [one for one in self.scenarios() if one.cause]
        return asked, [one for one in asked if not causes.names(one.name, one.cause)]


def _of_scenario(one: Result) -> Sequence[object]:
    outage = "" if one.outage is None else f"{one.outage:.1f} s"
    verdict = "FAILED" if one.findings else "held"
    return one.name, outage, f"{one.budget:.0f} s", ", ".join(one.fenced), one.writes, verdict


def _table_if_any(head: Sequence[str], rows: Sequence[Sequence[object]]) -> str:
    return table(head, rows) if rows else ""


def _cell(text: str) -> str:
    return " ".join(text.removeprefix("test/scenario/").split())[:_LONGEST_CELL].replace("|", r"\|")
