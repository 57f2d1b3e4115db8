"""What a run of hadb.orch costs that has nothing to do."""

from __future__ import annotations

from scenario.formula.pillars import saying
from scenario.lab import Lab
from scenario.session import build
from scenario.stage import heal, home_of, wait_whole
from scenario.wait import until

from bench.acts import hurry
from bench.formula import ping_and_orchestration
from bench.idle import wait_quiet


def orchestrations(lab: Lab, rounds: int) -> list[tuple[str, float]]:
    """Return names and seconds of hadb.orch and of ``test.ping``, in turns, with backups on and after two failovers.

    Raises LabError when a run has something to do.
    """
    with saying(lab, {"hadb:backup": {"directory": "/backup"}}):
        build(lab)
        for words in (("pending", "apply=True"), ("backup",)):
            said = lab.runner(*words)
            assert "result" in said, said
        for _ in lab.nodes:
            _fail_over(lab)
        wait_quiet()
        return [timed for _ in range(rounds) for timed in ping_and_orchestration(lab)]


def _fail_over(lab: Lab) -> None:
    active = home_of(lab)
    lab.verb("power", active, "off")
    until(lambda: lab.status(lab.peer(active)).home("db-server") == lab.peer(active), 90, "no failover", 1.0)
    heal(lab)
    hurry(lab)
    wait_whole(lab)
    lab.wait_minions()
