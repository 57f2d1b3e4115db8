"""docs/howto/monitoring.md as it is pasted, on two clusters of containers that one Prometheus scrapes in one job.

The tests share the clusters and build on each other: the last two end one cluster, and block a client of the other.
"""

from __future__ import annotations

import json
import re
import shlex
from collections.abc import Iterator
from pathlib import Path

import dashboard
import pytest
import yaml

from hadb_core import space
from hadb_core.effects import sizes
from hadblab import ssh
from scenario import containers, debian, prometheus, results, two_clusters
from scenario.at_once import of_each
from scenario.formula.salt_result import failed, orchestration
from scenario.lab import CHECKOUT, UP_SECONDS, Lab, document
from scenario.session import down
from scenario.stage import clean_up, home_of
from scenario.two_clusters import NORTH, SOUTH
from scenario.wait import until

pytestmark = pytest.mark.faults

Labs = dict[str, Lab]

_PAGE = (CHECKOUT / "docs/howto/monitoring.md").read_text(encoding="utf-8").replace("change-me-", "lab-only-")
_EXPORTERS = {
    "prometheus-node-exporter": 9100,
    "prometheus-hacluster-exporter": 9664,
    "prometheus-mysqld-exporter": 9104,
}
# Only one cluster has backups, so the other lacks their metrics.
_BACKUPS = "/backup"
_TOLD, _INSTALLED = 180, 600  # s
_GROWTH = 100_000  # bytes an hour


@pytest.fixture(scope="module")
def labs(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Labs]:
    """Both clusters, whole and scraped."""
    folder = results.BUILD / "monitoring"
    topology, pillar, both = _described(folder)
    lab = both[NORTH]
    lab.verb("down")
    try:
        lab.verb(
            "up", f"--topology={topology}", f"--pillar={pillar}", "--no-state-events", timeout=UP_SECONDS
        )
        of_each(list(both), lambda name: _build(name, both[name]))
        _back_up(lab)
        of_each(list(both), lambda name: _export(both[name]))
        targets = [
            f"{node['address']}:{port}"
            for one in both.values()
            for node in one.pillar["nodes"].values()
            for port in _EXPORTERS.values()
        ]
        with prometheus.running(lab, targets, tmp_path_factory.mktemp("prometheus")):
            until(
                lambda: prometheus.value(lab, "sum(up)") == len(targets),
                _TOLD,
                lambda: f"silent: {prometheus.asked(lab, 'up == 0')}",
                poll=3,
            )
            yield both
    finally:
        down(lab)


def test_healthy_clusters_raise_no_alert_and_their_exporters_log_in(labs: Labs) -> None:
    lab = labs[NORTH]
    _wait_for(lab, "count(hadb:last_seen:timestamp_seconds) == 4")
    _wait_for(lab, "absent(ALERTS)")
    assert prometheus.value(lab, "sum(mysql_up)") == len(labs)
    assert (
        prometheus.asked(lab, "mysql_exporter_collector_success == 0 or node_textfile_scrape_error > 0") == []
    )
    serving = [one["metric"] for one in prometheus.asked(lab, "hadb_serving == 1")]
    assert {one["cluster"]: one["vip"] for one in serving} == {
        name: min(one.addresses) for name, one in labs.items()
    }


def test_the_check_for_nagios_has_performance_data(labs: Labs) -> None:
    lab = labs[NORTH]
    active = home_of(lab)
    for node, expected in (
        (active, {"serving", "paths_failed", "volume_used", "backup_age", "archive_age"}),
        (lab.peer(active), {"serving", "paths_failed"}),
    ):
        line, _, data = lab.ask(node, "hadb-status", timeout=_TOLD).stdout.partition(" | ")
        assert line == f"OK: database on {active}, {lab.peer(active)} can take over"
        known = dict(re.findall(r"(\w+)=(\d+)", data))
        assert expected <= set(known) and known["serving"] == str(int(node == active)), data
        on_a_terminal = lab.ask(node, "script --quiet --command hadb-status /dev/null", timeout=_TOLD)
        assert on_a_terminal.stdout.strip() == line


def test_a_failing_fencing_device_is_told_until_it_is_repaired(labs: Labs) -> None:
    lab = labs[NORTH]
    home = home_of(lab)
    lab.verb("cut", "bmc", home)
    _wait_for(lab, 'ALERTS{alertname="DatabaseFencingFails",alertstate="firing"}')
    assert {cluster for _, cluster in prometheus.firing(lab)} == {NORTH}
    lab.verb("mend")
    clean_up(lab, [f"fence-{home}"])
    _wait_for(lab, "absent(ALERTS)")


def test_the_alert_names_the_cluster_that_loses_both_nodes(labs: Labs) -> None:
    lab = labs[SOUTH]
    of_each(lab.nodes, lambda node: lab.verb("power", node, "off"))
    expected = {("DatabaseClusterSilent", SOUTH), ("DatabaseExporterSilent", SOUTH)}
    until(lambda: prometheus.firing(lab) == expected, _TOLD, lambda: str(prometheus.firing(lab)), poll=3)
    (page,) = prometheus.asked(lab, 'ALERTS{severity="critical"}')
    assert page["metric"]["vip"] == min(lab.addresses)
    # The dashboard still offers it, and does not show it as served.
    chosen = dashboard.choose(SOUTH, lambda question: prometheus.asked(lab, question))
    (served,) = prometheus.asked(lab, dashboard.filled(dict(dashboard.queries())["Clients"], chosen))
    assert served["value"][1] == "-1"


def test_each_query_of_the_dashboard_returns_data_of_the_chosen_cluster(labs: Labs) -> None:
    lab = labs[NORTH]
    _give_every_panel_something_to_show(lab)
    _wait_for(lab, f'ALERTS{{alertname="DatabaseClientsWait",alertstate="firing",cluster="{NORTH}"}}')
    chosen = dashboard.choose(NORTH, lambda question: prometheus.asked(lab, question))
    own = {node["address"] for node in lab.pillar["nodes"].values()}
    assert chosen["vip"] == [min(lab.addresses)] and set(chosen["host"]) == own
    questions = [dashboard.filled(query, chosen) for _, query in dashboard.queries()]

    def unanswered() -> list[str]:
        return [one for one in questions if not prometheus.asked(lab, one)]

    until(lambda: not unanswered(), _TOLD, lambda: f"no data for {unanswered()}", poll=3)
    for question in questions:
        for labels in (one["metric"] for one in prometheus.asked(lab, question)):
            assert labels.get("cluster", NORTH) == NORTH, question
            assert "instance" not in labels or labels["instance"].partition(":")[0] in own, question


def _give_every_panel_something_to_show(lab: Lab) -> None:
    """Bring about a rehearsed recovery, days of growth, and a client that waits for a forgotten transaction."""
    active = home_of(lab)
    table = "CREATE DATABASE shown; CREATE TABLE shown.one (id INT PRIMARY KEY); INSERT shown.one VALUES (1)"
    lab.ask(active, f"mariadb -e '{table}'")
    _back_up(lab)
    for name, place in ((sizes.OF_VOLUME, lab.mount), (".hadb-share-sizes", _BACKUPS)):
        now, used, free = map(
            int, lab.ask(active, f"date +%s; df -B1 --output=used,avail {place} | tail -1").stdout.split()
        )
        record = [
            space.Sample(now - hours * space.HOUR, used - hours * _GROWTH, free + hours * _GROWTH, 0, {}, {})
            for hours in range(5 * 24, -1, -1)
        ]
        ssh.send(lab.run, active, json.dumps(record).encode(), "dd", f"of={lab.mount}/{name}")
    # It would read the record only ten minutes later.
    lab.ask(active, "systemctl restart hadb-monitor")
    holds = "SET innodb_lock_wait_timeout = 3600; BEGIN; DELETE FROM shown.one; DO SLEEP(3600)"
    for _ in range(2):
        lab.ask(active, f"systemd-run --quiet --collect mariadb -e '{holds}'")


def _back_up(lab: Lab) -> None:
    made = lab.runner("backup", f"cluster={NORTH}")
    assert "error" not in made, made


def _wait_for(lab: Lab, question: str) -> None:
    until(
        lambda: prometheus.asked(lab, question),
        _TOLD,
        lambda: f"no data for {question}; alerts: {prometheus.asked(lab, 'ALERTS')}",
        poll=3,
    )


def _described(folder: Path) -> tuple[Path, Path, Labs]:
    machines, of_south = two_clusters.of_containers()
    (account,) = re.findall(r"```yaml\n(hadb:.*?)```", _PAGE, re.DOTALL)
    exporter = yaml.safe_load(account)["hadb"]["database"]["accounts"]["exporter"]
    shared = {**containers.WITHOUT_A_SAN, "hadb:database:accounts:exporter": exporter}
    more = {
        NORTH: shared | {"hadb:backup": {"directory": _BACKUPS}},
        SOUTH: shared | {"hadb:storage:luns": of_south},
    }
    return two_clusters.described(folder, machines, more)


def _build(name: str, lab: Lab) -> None:
    containers.stand_in(lab)
    for node in lab.nodes:
        lab.ask(node, f"mkdir {_BACKUPS}")
    steps = orchestration(document(lab.orchestrate(f"pillar={{hadb_cluster: {name}}}")))
    assert not failed(steps), failed(steps)
    home_of(lab)


def _export(lab: Lab) -> None:
    """Run the page's commands for the exporters, with the packages of the nodes' own release."""
    blocks = re.findall(r"```sh\n(.*?)```", _PAGE, re.DOTALL)
    pasted = "".join(one for one in blocks if "prometheus-mysqld-exporter" in one)
    suite = lab.ask(lab.nodes[0], ". /etc/os-release; echo $VERSION_CODENAME").stdout.strip()
    debian.offer(lab, suite, "install", *_EXPORTERS)
    consent = 'export DEBIAN_FRONTEND=noninteractive; apt-get() { command apt-get --yes "$@"; }'
    for node in lab.nodes:
        lab.ask(node, debian.using(suite), timeout=_INSTALLED)
        lab.ask(node, f"bash -ec {shlex.quote(f'{consent}; {pasted}')}", timeout=_INSTALLED)
