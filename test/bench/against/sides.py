"""One lab with two snapshots: a cluster as a release has built it, and the same after the upgrade to today's code.

To apply the release again would leave it what only today's code installs.
"""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import contextmanager, nullcontext
from pathlib import Path

from scenario.formula import released
from scenario.lab import Lab, keep
from scenario.session import build

from bench.acts import hurry
from bench.against.report import TODAY
from bench.peer import data
from bench.peer.crowd import TEN_TIMES
from bench.peer.ours import Ours


class Sides:
    """The lab's cluster, with either code. ``release`` has the formula, and the commit as its name."""

    def __init__(self, lab: Lab, release: Path) -> None:
        self._lab, self._release, self._ours = lab, release, Ours(lab)

    def build_release(self) -> None:
        """Build the cluster on blank nodes, and fill its table. A lab that is kept may have that already."""
        if keep() and (self._lab.run.snapshots / self._release.name).is_dir():
            return
        with released.in_place(self._release):
            build(self._lab)
            self._ours.sql(data.ACCOUNTS + data.TABLE + data.grown(0, TEN_TIMES.rows), data.FILL_SECONDS)
            self._lab.verb("snapshot", self._release.name)

    def upgrade(self) -> None:
        """Give the release's cluster today's code."""
        with released.in_place(self._release):
            boot(self._lab, self._release.name)
        build(self._lab)
        self._lab.verb("snapshot", TODAY)

    @contextmanager
    def booted(self, name: str) -> Iterator[None]:
        """Let the lab run one of the two snapshots."""
        with nullcontext() if name == TODAY else released.in_place(self._release):
            boot(self._lab, name)
            yield


def boot(lab: Lab, snapshot: str) -> None:
    """Bring a snapshot back, until the cluster is whole and its minions answer."""
    lab.verb("restore", snapshot)
    hurry(lab)
    Ours(lab).whole()
    lab.wait_minions()
