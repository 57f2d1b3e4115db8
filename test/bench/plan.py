"""The order of the runs, and how long what is left of it will take. Pure."""

from __future__ import annotations

from collections.abc import Collection, Mapping, Sequence
from dataclasses import dataclass
from statistics import median

from bench.cases import BACKUP, BASELINE, CALM, FORMULA, OURS, PEER, TOLD, Case

FLOOR, RUN = "floor", "run"
# Seconds before anything of the kind was measured.
_TYPICAL = {FLOOR: 60.0, FORMULA: 600.0, TOLD: 300.0, BACKUP: 400.0, CALM: 3660.0, PEER: 9600.0}


@dataclass(frozen=True)
class Item:
    """One thing to do.

    kind
        ``run``, ``floor``, or one of ``cases.OTHERS``.
    config, case, round
        For a run: with which configuration, which case, and which repetition (from 1); the last also for the floor.
    """

    kind: str
    config: str = OURS
    case: Case | None = None
    round: int = 0

    @property
    def name(self) -> str:
        """The item in a few words, also the name of its directory."""
        what = f"{self.case.id}-{self.config}" if self.case else self.kind
        return f"{self.round:02}-{what}" if self.round else what


def items(cases: Sequence[Case], rounds: int, others: Collection[str] = ()) -> list[Item]:
    """Return everything to be done, in order: the formula first, while nothing was broken yet, the long calm last.

    The configurations take turns as A B B A A B B A ...: whatever changes slowly, such as the machine's load or the
    database's size, meets both alike, and there is one change of the configuration per round. The floor is measured in each
    round for the same reason, next to the outages that it is taken from.
    """
    found = [Item(FORMULA)] if FORMULA in others else []
    for number in range(1, rounds + 1):
        order = (OURS, BASELINE) if number % 2 else (BASELINE, OURS)
        for config in order:
            if cases and config == OURS:
                found.append(Item(FLOOR, round=number))
            found += [Item(RUN, config, case, number) for case in cases]
    return [*found, *(Item(kind) for kind in (TOLD, BACKUP, PEER, CALM) if kind in others)]


def seconds_left(left: Sequence[Item], took: Mapping[tuple[str, str], Sequence[float]]) -> float:
    """Return the estimate of how long the items will take.

    took
        Seconds of what was done already, by (case or kind, configuration).
    """
    return sum(_estimate(item, took) for item in left)


def _estimate(item: Item, took: Mapping[tuple[str, str], Sequence[float]]) -> float:
    key = (item.case.id if item.case else item.kind, item.config)
    if took.get(key):
        return median(took[key])
    return item.case.typical if item.case else _TYPICAL[item.kind]
