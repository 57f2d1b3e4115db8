"""A cluster of an earlier release is taken over whole while a client writes; the newest one can be applied again."""

from __future__ import annotations

import os
import re
from collections.abc import Callable
from contextlib import nullcontext
from functools import partial
from pathlib import Path

import pytest

from scenario import budgets, file_server, sites
from scenario.at_once import of_each
from scenario.faults import faults_sbd
from scenario.faults.faults import switch_over_unrefused
from scenario.faults.faults_serving import update_concurrently
from scenario.formula import pillars, released
from scenario.functions.function_table import AFTER_ALL_FAULTS
from scenario.lab import ORCHESTRATION_SECONDS, Lab, document
from scenario.marks import needs_blank
from scenario.results import Result
from scenario.scenario import Scenario, hold
from scenario.session import Session, build
from scenario.stage import Stage, home_of, in_glance, wait_whole

pytestmark = pytest.mark.upgrade

# `make faults` has a shard on Debian 12 too.
_ON = " on Debian 12" if os.environ.get("DISTRO") == "debian12" else ""
# That site's own pillar names the stock agent, which test_upgrade_access.py takes through the upgrade.
_REDFISH = {"hadb:fencing": {"protocol": "redfish"}} if sites.chosen().name == "redfish" else {}
_WITH_ALL = _REDFISH | faults_sbd.WITH_SBD | file_server.PILLAR
# Whatever is restarted has another process. Of Salt's minion the first one: the others are its jobs.
_PROCESSES = """
for name in mariadbd mysqld corosync pacemakerd; do echo "$name $(pidof $name)"; done
echo "salt-minion $(systemctl show --property=MainPID --value salt-minion)"
echo "boot $(cat /proc/sys/kernel/random/boot_id)"
"""


@pytest.fixture(scope="module", params=(released.FORMAT_1, released.COMMITS[-1]))
def release(request: pytest.FixtureRequest, tmp_path_factory: pytest.TempPathFactory) -> Path:
    """The formula of an earlier release."""
    try:
        return released.unpack(tmp_path_factory.mktemp(request.param, numbered=False), request.param)
    except released.NotThereError as error:
        pytest.skip(str(error))


@needs_blank
def test_cluster_of_an_earlier_release_is_taken_over(
    release: Path, blank: Lab, session: Session, record: Callable[[Result], None]
) -> None:
    session.touched()
    with released.in_place(release):
        build(blank)
        wait_whole(blank)
    if release.name != released.COMMITS[-1]:
        hold(blank, Scenario(f"upgrade from {release.name}{_ON}", partial(_upgrade, release=release)), record)
        return
    act = partial(_upgrade_and_back, release=release)
    hold(blank, Scenario(f"upgrade from {release.name} and back{_ON}", act), record)
    build(blank)
    moved = Scenario(f"switchover after the upgrade{_ON}", switch_over_unrefused, budget=budgets.FAILOVER)
    hold(blank, moved, record)


@needs_blank
def test_the_sbd_of_1_1_is_made_safe_and_its_off_site_backup_restored(
    blank: Lab, session: Session, record: Callable[[Result], None], tmp_path
) -> None:
    session.touched()
    backup = _build_with_all(blank, released.unpack(tmp_path, released.FORMAT_2))
    hold(blank, Scenario(f"upgrade from aa3cc832 with sbd{_ON}", make_sbd_safe), record)
    _restore_from_off_site(blank, backup)


@needs_blank
def test_a_cluster_with_sbd_and_backups_goes_up_and_back(
    blank: Lab, session: Session, record: Callable[[Result], None], tmp_path
) -> None:
    session.touched()
    release = released.unpack(tmp_path / released.COMMITS[-1], released.COMMITS[-1])
    backup = _build_with_all(blank, release)
    dump = _leave_a_safety_dump(blank, release, backup)
    act = partial(_upgrade_and_back, release=release)
    hold(blank, Scenario(f"upgrade from {release.name} and back, with sbd{_ON}", act), record)
    build(blank)
    _restore_from_off_site(blank, backup)
    undone = blank.runner("restore", dump, "undo=True", "replace=True")
    assert "error" not in undone and in_glance(blank, "SELECT id FROM nova_api.dumped") == "7", undone


def _build_with_all(lab: Lab, release: Path) -> str:
    """Let a release build a cluster with SBD and an off-site copy, and return the name of its backup."""
    file_server.prepare(lab)
    with released.in_place(release):
        pillars.send(lab, _WITH_ALL)
        pillars.refresh(lab)
        build(lab)
        in_glance(lab, "CREATE TABLE kept (id INT PRIMARY KEY); INSERT INTO kept VALUES (1)")
        # These releases restore no database that has no table.
        in_glance(lab, "CREATE TABLE nova_api.old (id INT PRIMARY KEY)")
        backup: str = lab.runner("backup")["result"].split()[1]
        in_glance(lab, "INSERT INTO kept VALUES (2)")
        assert "Saved snapshot" in lab.runner("offsite")["result"]
    return backup


def _leave_a_safety_dump(lab: Lab, release: Path, backup: str) -> str:
    """Let a release restore one database from before it got a table, and return the dump that has that table."""
    in_glance(lab, "CREATE TABLE nova_api.dumped (id INT PRIMARY KEY) SELECT 7 AS id")
    with released.in_place(release):
        restored = lab.runner("restore", backup, "database=nova_api", "replace=True")
    assert in_glance(lab, "SHOW TABLES FROM nova_api") == "old", restored
    return re.findall(r"nova_api-before-[\w-]+\.sql", str(restored))[0]


def _restore_from_off_site(lab: Lab, backup: str) -> None:
    last_good = in_glance(lab, "INSERT INTO kept VALUES (3); SELECT @@last_gtid; DROP TABLE kept")
    lab.ask(home_of(lab), f"rm -r /backup/{backup}")
    assert backup in lab.runner("offsite", "fetch=True")["backups"]
    restored = lab.runner("restore", f"until={last_good}", "replace=True")
    assert "downtime" in restored and "warnings" not in restored, restored
    assert in_glance(lab, "SELECT GROUP_CONCAT(id ORDER BY id) FROM kept") == "1,2,3"
    file_server.fill(lab)


def make_sbd_safe(stage: Stage) -> None:
    """A cluster of 1.1.0 with SBD is upgraded, reports its header, and gets a new one as the manual says."""
    running = _processes(stage.lab)
    faults_sbd.deploy(stage, _WITH_ALL)
    stage.wait_told("the watchdog timeout is 10 s, but a path failover of 15 s")
    assert faults_sbd.write_new_header(stage, _WITH_ALL) == (20, 40)
    stage.wait_told("OK: ")
    assert _processes(stage.lab) == running, "something was restarted"


def _upgrade_and_back(stage: Stage, release: Path) -> None:
    """The formula of today is applied to a cluster of the newest release, and then that release once more."""
    running = _processes(stage.lab)
    _upgrade(stage, release)
    with released.in_place(release):
        build(stage.lab)
        # As the manual says for Redfish.
        of_each(stage.lab.nodes, lambda node: stage.lab.ask(node, "rm -rf /etc/hadb/redfish"))
        stage.wait_told("OK: ")
    assert _processes(stage.lab) == running, "something was restarted on the way back"


def _upgrade(stage: Stage, release: Path) -> None:
    """The formula of today is applied to a cluster that an earlier release built."""
    lab = stage.lab
    running, configured = _processes(lab), _settings(lab)
    # As a schedule would, before anybody has synced the minions.
    for told in document(lab.apply()).values():
        assert "so nothing was changed: `salt-run hadb.check db" in str(told), told
    build(lab)
    assert _processes(lab) == running, "something was restarted by the upgrade"
    is_format_1 = release.name == released.FORMAT_1
    changed = released.differences(configured, _settings(lab))
    assert released.unannounced(changed) == []
    assert is_format_1 or not changed, changed
    told = document(
        lab.verb("salt-run", "--out=json", AFTER_ALL_FAULTS, check=False, timeout=ORCHESTRATION_SECONDS)
    )
    assert (told["result"], told["changed"]) == ("ok", []), told
    stage.wait_told("OK: ")
    has_conflicts = is_format_1 and _has_snapshots(stage)
    # The race is about a default of MariaDB's.
    is_mariadb = lab.database["flavour"] == "mariadb"
    if is_mariadb:
        with pytest.raises(AssertionError, match="ERROR 1020") if has_conflicts else nullcontext():
            update_concurrently(stage)
    # MySQL without backups gives up its binlog, which takes a start. The switchover after the upgrade is that one.
    online = lab.runner("pending", "apply=True", f"online={not is_mariadb}")
    assert "outage" not in online and "error" not in online, online
    assert list(online.get("waiting", ())) == ([] if is_mariadb else ["log_bin"]), online
    assert ("innodb_io_capacity" in online["online"]) == is_format_1, online
    # That release had the server's own 25, as today's has.
    assert ("innodb_buffer_pool_dump_pct" in online["online"]) != is_format_1, online
    if is_mariadb:
        update_concurrently(stage)
    assert _processes(lab) == running, "something was restarted by the settings"


def _has_snapshots(stage: Stage) -> bool:
    ask = "mariadb --execute \"SHOW VARIABLES LIKE 'innodb_snapshot_isolation'\""
    return stage.lab.ask(stage.active, ask).stdout.split()[-1:] == ["ON"]


def _processes(lab: Lab) -> dict[str, str]:
    return of_each(lab.nodes, lambda node: lab.ask(node, _PROCESSES).stdout)


def _settings(lab: Lab) -> dict[str, str]:
    return released.settings(lab.ask(lab.nodes[0], "cibadmin --query").stdout)
