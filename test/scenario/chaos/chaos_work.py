"""What people do to a cluster while it has a fault: they apply the formula, a new version of it too, and use the operator's verbs.

Each may refuse and say why, but has to come to its end, and tell it without a traceback.
"""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import contextmanager
from functools import partial
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Any

from scenario import budgets
from scenario.chaos.chaos_rules import LASTS, MOVES, PASSIVE, SLOWS, STAYS, Fault, Harm
from scenario.faults.faults import SEEN_SECONDS
from scenario.formula import released
from scenario.formula.salt_result import changed
from scenario.lab import ORCHESTRATION_SECONDS, document
from scenario.stage import WHOLE_SECONDS, Stage
from scenario.wait import until

# A change of release keeps a minion busy for over a minute. One that is lost meanwhile is waited for this long.
_JOB_SECONDS = 240


def _meanwhile(*words: str) -> Harm:
    """Return a harm for which the master carries out a command meanwhile."""

    @contextmanager
    def harm(stage: Stage, _node: str) -> Iterator[None]:
        log = stage.writer.log.parent / f"{words[-1]}.txt"
        work = stage.lab.background(*words, log=log)
        try:
            yield
            work.wait(ORCHESTRATION_SECONDS)
        finally:
            work.kill()
            work.wait()
        said = log.read_text(encoding="utf-8", errors="replace") if log.exists() else ""
        assert "Traceback" not in said, f"`{' '.join(words)}` ended with a traceback: {log}"

    return harm


_apply = _meanwhile("salt", "db*", "state.apply", "hadb")


@contextmanager
def _switchover(stage: Stage, node: str) -> Iterator[None]:
    """Have the operator move the database meanwhile, which leaves no preference and no ban behind."""
    with _meanwhile("salt-run", "hadb.switchover")(stage, node):
        yield
    until(lambda: not stage.placed(), SEEN_SECONDS, "hadb.switchover has left a preference or a ban behind")


@contextmanager
def _maintenance(stage: Stage, node: str) -> Iterator[None]:
    """Empty a node for patches, and take it back."""
    verb = partial(
        stage.lab.verb, "salt-run", "hadb.maintain", node, check=False, timeout=ORCHESTRATION_SECONDS
    )
    try:
        verb()
        yield
    finally:
        # It has to be able to take over then.
        stage.lab.verb("mend")
        verb("done=True")


@contextmanager
def _upgrade(stage: Stage, node: str) -> Iterator[None]:
    """Bring the release before to both nodes, and today's formula meanwhile."""
    with TemporaryDirectory() as folder:
        before = released.unpack(Path(folder), released.COMMITS[-1])
        with released.in_place(before):
            _roll_back(stage)
        _sync_modules(stage)
        with _apply(stage, node):
            yield
    # A node that was away has the release before.
    stage.lab.verb("mend")
    until(
        lambda: all(map(partial(_joined, stage), stage.lab.nodes)),
        WHOLE_SECONDS,
        "a node has not joined again",
    )
    stage.lab.job("saltutil.sync_all")
    stage.lab.repair()


def _roll_back(stage: Stage) -> None:
    """Apply the master's formula to the nodes that the other fault has left. The plan always leaves one."""
    answers = _of_the_living(stage, "state.apply", "hadb", on=_sync_modules(stage))
    for node, states in answers.items():
        assert isinstance(states, dict) and changed(states), (
            f"{node} did not get the release before: {states}"
        )


def _sync_modules(stage: Stage) -> list[str]:
    """Return the nodes that got the master's modules. With another release's, a node refuses every state."""
    living = [node for node in stage.lab.nodes if stage.lab.view(node)]
    return list(_of_the_living(stage, "saltutil.sync_all", on=living))


def _of_the_living(stage: Stage, *words: str, on: list[str]) -> dict[str, Any]:
    """Return a job's results by node. Raises AssertionError if there is none."""
    assert on, f"no node is there for {words[0]}"
    # Not by `job`: it would wait for a node that the other fault keeps away.
    told = document(stage.lab.publish(*words, on=on, seconds=_JOB_SECONDS))
    # For a node that is lost meanwhile, `salt` prints a text.
    answers = {node: result for node, result in told.items() if not isinstance(result, str)}
    assert answers, f"no node has answered {words[0]}: {told}"
    return answers


def _joined(stage: Stage, node: str) -> bool:
    """Return whether a node sees both in the cluster; one may be on standby."""
    view = stage.lab.view(node)
    return bool(view) and all(member.online for member in view.members.values())


_AT_WORK = frozenset({SLOWS, LASTS})
WORK = (
    Fault("formula applied", _apply, "", 2.0, ("M1",), traits=_AT_WORK),
    Fault("formula orchestrated", _meanwhile("salt-run", "state.orchestrate", "hadb.orch"), "", 1.0, ("M1",), traits=_AT_WORK),
    Fault("formula upgraded", _upgrade, "", 2.0, traits=_AT_WORK),
    Fault("proofs asked for", _meanwhile("salt-run", "hadb.verify"), "", 0.5, traits=_AT_WORK),
    Fault("status asked for", _meanwhile("salt-run", "hadb.status"), "", 0.5, traits=_AT_WORK),
    Fault("switchover by the operator", _switchover, "", 2.0, budget=budgets.FAILOVER, traits=_AT_WORK | {MOVES}),
    Fault("passive emptied for patches", _maintenance, PASSIVE, 1.0, loses=frozenset({PASSIVE}), traits=_AT_WORK | {STAYS}),
)  # fmt: skip
