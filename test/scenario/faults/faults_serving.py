"""A server that runs, and yet may not serve its clients as they need it."""

from __future__ import annotations

import time

from scenario import budgets
from scenario.budgets import Budget
from scenario.client.loader import loaded
from scenario.faults.faults import CALM, PIDS, POLL, SEEN_SECONDS
from scenario.faults.faults_patience import ridden_out
from scenario.scenario import FAILOVER, Scenario
from scenario.stage import Stage
from scenario.wait import until

_LOCKED = 60
_CRASHES = 4
_ROWS = 20_000
# hadb-monitor saves the list of hot pages a minute after a start, and then every five.
_DUMP_SECONDS = 330.0
# One reads the row and changes it after the other has changed another of its columns.
_RACE = """set -e
mariadb nova -e 'CREATE OR REPLACE TABLE hadb_race (id INT PRIMARY KEY, a INT, b INT);
INSERT INTO hadb_race VALUES (1, 0, 0)'
mariadb nova -e 'BEGIN; SELECT * FROM hadb_race;
system mariadb nova -e "UPDATE hadb_race SET b = 1"
UPDATE hadb_race SET a = 1; COMMIT; DROP TABLE hadb_race'"""

_OVERLOADED = 45
# All are logged in before the first calculates.
_CROWD = f"""mariadb-slap --create-schema=nova --no-drop --skip-ssl --concurrency=300 --delimiter=';' \
--query='DO SLEEP(15); SET STATEMENT max_statement_time = {_OVERLOADED} FOR DO BENCHMARK(1e12, MD5(1))'"""

_SORT = """mariadb nova --execute "CREATE OR REPLACE TABLE hadb_sort (text VARCHAR(400))
SELECT REPEAT(MD5(seq), 12) AS text FROM seq_1_to_40000;
ALTER TABLE hadb_sort ADD INDEX (text); DROP TABLE hadb_sort"
"""


def update_concurrently(stage: Stage) -> None:
    """Two clients change different columns of one row, as nova-conductor's workers do."""
    _succeeds(stage, _RACE)


def block_commits(stage: Stage) -> None:
    """Somebody holds a global read lock: everybody tells, and nobody kills the server."""
    lab, hold = stage.lab, f"FLUSH TABLES WITH READ LOCK; DO SLEEP({_LOCKED})"
    with ridden_out(stage, "commits stalled"):
        lab.ask(stage.active, f"systemd-run --quiet --collect --unit=hadb-lock mariadb --execute '{hold}'")
        stage.wait_told("commits are stalled")
        verified = lab.runner("verify")
        assert "commits are stalled" in verified["clients"], verified
        # The lock lasts until both have answered, however slow the master is. The server ends the session of a
        # sleeping client that has gone.
        lab.ask(stage.active, "systemctl stop hadb-lock", check=False)
        stage.wait_served(time.monotonic())


def overload(stage: Stage) -> None:
    """Hundreds of queries want each processor: clients wait, and neither server nor node is harmed."""
    server = stage.server(stage.active)
    stage.lab.ask(stage.active, f"systemd-run --quiet --collect {_CROWD}")
    stage.wait_told("the server is overloaded")
    time.sleep(_OVERLOADED + 15)
    stage.wait_served(time.monotonic())
    stage.watch(CALM)
    assert stage.server(stage.active) == server, "the server was restarted or moved"


def crash_without_a_peer(stage: Stage) -> None:
    """The server crashes again and again while the other node is in standby: it is started each time."""
    lab = stage.lab
    lab.ask(stage.active, f"crm node standby {stage.passive}")
    try:
        for _ in range(_CRASHES):
            lab.ask(stage.active, f"kill -9 {PIDS}")
            stage.wait_served(time.monotonic() + 1)
            stage.wait_home(stage.active)
    finally:
        lab.ask(stage.active, f"crm node online {stage.passive}")


def switch_over_a_long_transaction(stage: Stage) -> None:
    """A switchover is refused while a large transaction is open; afterwards a power cut follows it at once."""
    lab = stage.lab
    with loaded(stage.writer, "grow", rows=_ROWS) as load:
        until(lambda: (load.last() or {"rows": 0})["rows"] >= _ROWS, FAILOVER, "the transaction is small")
        refused = lab.runner("switchover")
        assert "would have to roll back session" in refused["error"], refused
    lab.ask(stage.active, f"mariadb --execute 'DROP TABLE nova.`{load.table}`'", timeout=SEEN_SECONDS)
    moved = lab.runner("switchover")
    # The writer has no pool and never pauses.
    assert moved.keys() == {"result", "outage", "warning"}, moved
    assert moved["warning"].startswith("the move has cut off"), moved
    lab.verb("power", stage.passive, "reset")
    stage.wait_home(stage.active)
    stage.wait_told("OK: ")
    planned, lost = lab.runner("history", "days=0.01")["history"][-2:]
    assert f"{stage.active} -> {stage.passive}" in planned and "hadb.switchover" in planned, (planned, lost)
    assert f"{stage.passive} -> {stage.active}" in lost and "hadb.switchover" not in lost, (planned, lost)


def start_warm(stage: Stage) -> None:
    """The active node loses its power: the other one loads the pages that were in use."""
    lab, pages = stage.lab, f"{stage.lab.datadir}/ib_buffer_pool"
    fill = "CREATE OR REPLACE TABLE hadb_warm SELECT seq, REPEAT('x', 1000) AS text FROM seq_1_to_30000"
    lab.ask(stage.active, f'mariadb nova --execute "{fill}" && rm -f {pages}', timeout=SEEN_SECONDS)
    saved = f"test -s {pages} && sync {pages} {lab.datadir}"
    until(
        lambda: not lab.ask(stage.active, saved, check=False).returncode,
        _DUMP_SECONDS,
        "no list of hot pages",
        2,
    )
    before = _pages(stage, stage.active)
    lab.verb("power", stage.active, "off")
    stage.wait_home(stage.passive)
    until(
        lambda: _pages(stage, stage.passive) > 0.8 * before, SEEN_SECONDS, "the buffer pool stays cold", POLL
    )
    lab.ask(stage.passive, "mariadb nova --execute 'DROP TABLE hadb_warm'")


def sort_on_disk(stage: Stage) -> None:
    """An index is built that is larger than /tmp, which is in memory."""
    lab = stage.lab
    lab.ask(stage.active, "if mountpoint -q /tmp; then mount -o remount,size=8M /tmp; fi")
    try:
        _succeeds(stage, _SORT)
    finally:
        lab.ask(stage.active, "if mountpoint -q /tmp; then mount -o remount,size=50% /tmp; fi")


def _succeeds(stage: Stage, script: str) -> None:
    done = stage.lab.ask(stage.active, script, check=False, timeout=FAILOVER)
    assert not done.returncode, done.stderr


def _pages(stage: Stage, node: str) -> int:
    ask = "mariadb --execute \"SHOW STATUS LIKE 'Innodb_buffer_pool_pages_data'\""
    return int(stage.lab.ask(node, ask).stdout.split()[-1])


SCENARIOS = (
    Scenario("concurrent updates of one row", update_concurrently),
    Scenario("index larger than tmp", sort_on_disk),
    Scenario("commits stand still", block_commits, budget=Budget(fault=_LOCKED)),
    Scenario("server overloaded", overload, budget=budgets.FAILOVER),
    Scenario("crash loop without a peer", crash_without_a_peer, budget=budgets.FAILOVER, explained=("db-server",),
             cases=("D4",)),
    Scenario("long transaction at a switchover", switch_over_a_long_transaction, fenced=("passive",),
             budget=budgets.FAILOVER),
    Scenario("hot pages after a power cut", start_warm, fenced=("active",), budget=budgets.FAILOVER, cases=("A1",)),
)  # fmt: skip
