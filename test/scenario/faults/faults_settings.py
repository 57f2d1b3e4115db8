"""Server settings that a server would not start with: they reach no node, and the next takeover works."""

from __future__ import annotations

from scenario import budgets
from scenario.formula.pillars import saying
from scenario.formula.salt_result import failed
from scenario.scenario import Scenario
from scenario.stage import Stage

_FILE = "/etc/hadb/my.cnf"
_WRONG = {"hadb:database:settings:max_conections": 500, "hadb:database:settings:slow_query_log": "yes"}


def misspell_a_setting(stage: Stage) -> None:
    """Both nodes refuse the file and keep the old one; then the database moves and starts with it."""
    lab = stage.lab
    before = [lab.ask(node, f"cat {_FILE}").stdout for node in lab.nodes]
    with saying(lab, _WRONG):
        for node in lab.nodes:
            (why,) = failed(lab.sls(node, "hadb.database.config")).values()
            assert "max_conections" in str(why) and "slow_query_log: true" in str(why), why
    assert [lab.ask(node, f"cat {_FILE}").stdout for node in lab.nodes] == before
    lab.ask(stage.active, f"crm node standby {stage.active}")
    stage.wait_home(stage.passive)
    lab.ask(stage.active, f"crm node online {stage.active}")


SCENARIOS = (Scenario("server setting misspelt in the pillar", misspell_a_setting, budget=budgets.FAILOVER),)
