"""A master as its own minion: hadb's functions are real, only the minions answer what the test says."""

from __future__ import annotations

import inspect
import time
from types import SimpleNamespace
from typing import Any

import pytest
from facts import READY, cluster

import hadb_remote
from documents import document
from hadb_core import VERSION
from hadb_core.orch import lease
from hadb_core.pillar.document import digest
from support import load

GOOD = {"core": VERSION, "core_path": "", "module_path": "", "outdated": [], "stale": []}
OTHER = {**GOOD, "outdated": ["modules/hadb.py"]}
SILENT = False
# What a minion says instead of starting states while others run.
RIVAL = [
    'The function "state.highstate" is running as PID 4242 and was started at 2027, Jan 03 04:00:00.000000 '
    "with jid 20270103040000000000"
]
KINDS = ("utils", "modules", "states", "beacons")


class FakeMaster:
    """``answers`` is function -> minion -> what it returns, or its envelope (with ``ret``), or :data:`SILENT`.

    A list of these answers one question after the other, and a function gets each minion and the arguments.
    ``asked`` is every question: function, minions, and how.
    Claims to the turn are answered by the real rules, from ``leases`` and ``left_jobs``, and are not among those.
    """

    def __init__(self, **answers: Any) -> None:
        self.answers = {
            "saltutil_refresh_pillar": both(True),
            # A minion that was silent stays so.
            "saltutil_is_running": both(SILENT),
            "state_show_top": both({}),
            **answers,
        }
        self.asked: list[tuple[str, list[str], dict[str, Any]]] = []
        self.leases: dict[str, lease.Lease | None] = {}
        self.left_jobs: dict[str, list[lease.LeftJob]] = {}
        self.accepted = {"db1", "db2"}
        # The files that the master itself lacks.
        self.outdated: list[str] = []
        self.faults: list[str] = []
        self.settings = document()
        self.own = SimpleNamespace(
            opts={},
            context={},
            is_master=True,
            document=lambda: self.settings,
            faults=lambda: self.faults,
            run_options=dict,
            parameters=dict,
        )
        self.master = hadb_remote.Master(self.own)
        self.master._checksums = lambda kinds: dict.fromkeys(self.outdated, "new")
        self.own.opts["extension_modules"] = "/nowhere"
        self.jobs = self.master._jobs
        self.jobs._accepted = lambda: self.accepted
        self.jobs._in_time = self.jobs._patiently = self.cmd
        self.jobs.post = lambda minions, _function, kwarg: [self.turn(one, **kwarg) for one in minions]

    def states(self, path: str, **dunders: Any) -> Any:
        """Return a state module whose master this is."""
        module = load(path, **dunders)
        module.master_of = lambda _dunders: self.master
        return module

    def cmd(self, tgt: list[str], fun: str, **how: Any) -> dict[str, Any]:
        inspect.signature(self.jobs._answers).bind(tgt, fun, **how)
        if fun == "hadb_lease.turn":
            return {minion: {"ret": self.turn(minion, **how["kwarg"]), "retcode": 0} for minion in tgt}
        self.asked.append((fun, tgt, how))
        found = self.answers[fun.replace(".", "_")]
        found = found.pop(0) if isinstance(found, list) else found
        if callable(found):
            found = {minion: found(minion, *how["arg"]) for minion in tgt}
        if fun == "hadb.facts":
            found = {minion: self._stamped(value, *how["arg"]) for minion, value in found.items()}
        if claim := (how.get("kwarg") or {}).get("turn"):
            told = [minion for minion in tgt if _mapping(found.get(minion)) and "ret" not in found[minion]]
            found = found | {minion: {**found[minion], "turn": self.turn(minion, claim)} for minion in told}
        return {
            minion: value if value is SILENT or "ret" in _mapping(value) else {"ret": value, "retcode": 0}
            for minion, value in found.items()
            if minion in tgt
        }

    def turn(self, minion: str, claim: lease.Claim, give_back: bool = False) -> lease.Answer:
        held, now = self.leases.get(minion), time.monotonic()
        if give_back:
            self.leases[minion] = lease.given_back(held, claim, now)
            return {}
        self.leases[minion], answer = lease.claimed(held, claim, self.left_jobs.get(minion, []), now)
        return answer

    def _stamped(self, facts: Any, topics: Any = ()) -> Any:
        """Facts are of this release and the master's pillar, and a node is fit, unless they say otherwise."""
        if not isinstance(facts, dict) or "ret" in facts:
            return facts
        fit = {"unfit": []} if "unfit" in topics else {}
        return {"release": VERSION, "digest": digest(self.settings), **fit, **facts}

    @property
    def questions(self) -> list[str]:
        """The functions that were called, in their order."""
        return [function for function, *_ in self.asked]


def healthy(monkeypatch: pytest.MonkeyPatch, **answers: Any) -> FakeMaster:
    """Return what runners see as the master of a pair on which all is well, the database on db1."""
    nodes = FakeMaster(hadb_facts=both({"cluster": cluster(), "takeover": READY}), **answers)
    monkeypatch.setattr(hadb_remote, "master_for", lambda opts, cluster=None: nodes.master)
    return nodes


def _mapping(value: Any) -> Any:
    return value if isinstance(value, dict) else {}


def both(value: Any) -> dict[str, Any]:
    """Return the same answer of both minions."""
    return {"db1": value, "db2": value}


def synced(before: Any = OTHER, after: Any = GOOD, **new: dict[str, Any]) -> dict[str, Any]:
    """Return what nodes answer when they are synced: nothing new but what is given by kind.

    before, after
        The second node's version when it is asked before the three syncs, and after them.
    """
    return {
        "hadb_version": [{"db1": GOOD, "db2": before}, {"db1": GOOD, "db2": after}],
        **{f"saltutil_sync_{kind}": new.get(kind, both([])) for kind in KINDS},
    }
