"""The table of shards. Each takes up to half an hour on two cores, and needs no other one to have run."""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from dataclasses import dataclass, field

from scenario import containers
from scenario.faults import (
    faults_address,
    faults_bmc,
    faults_checks,
    faults_cluster,
    faults_database,
    faults_fencing,
    faults_forged,
    faults_formula,
    faults_monitor,
    faults_network,
    faults_node,
    faults_patience,
    faults_port,
    faults_routed,
    faults_sbd,
    faults_serving,
    faults_settings,
    faults_unfit,
    faults_unseen,
    needs,
)
from scenario.formula import released
from scenario.lab import FAST_KERNEL
from scenario.scenario import Scenario

FROM_SNAPSHOT = "HADB_FROM_SNAPSHOT"
"""In pytest's environment: start from the cluster that an earlier shard has built."""


@dataclass(frozen=True)
class Shard:
    """One run of pytest.

    tests, without
        Folders, files and ids of tests.
    environment
        Without ``FROM_SNAPSHOT``, its lab starts with blank nodes.
    venv
        Its folder in the cache.
    needs
        Commands that succeed where the programs are installed that `make` does not install.
    """

    name: str
    tests: tuple[str, ...]
    without: tuple[str, ...] = ()
    environment: Mapping[str, str] = field(default_factory=dict)
    options: tuple[str, ...] = ()
    venv: str = "venv"
    needs: tuple[str, ...] = ()

    @property
    def arguments(self) -> list[str]:
        """What pytest is given."""
        return [*self.options, *self.tests, *(f"--deselect={one}" for one in self.without)]


def _in(file: str, *tests: str) -> tuple[str, ...]:
    path = f"test/scenario/test_{file}.py"
    return tuple(f"{path}::test_{test}" for test in tests) or (path,)


def _played(names: Iterable[str]) -> tuple[str, ...]:
    return _in("faults", *(f"invariants_hold[{name.replace(' ', '-')}]" for name in names))


def _built(name: str, tests: tuple[str, ...], without: tuple[str, ...] = (), **environment: str) -> Shard:
    return Shard(name, tests, without, {FROM_SNAPSHOT: "1", **environment})


def _on_kernels(name: str, scenarios: Iterable[str]) -> Shard:
    return _built(name, (*_played(one for one in scenarios if one not in needs.DOWNTIMES), *_NOTHING_LEFT))


def _in_containers(name: str, *tables: Iterable[Scenario]) -> Shard:
    """Return the shard with all of these scenarios that containers can have."""
    names = (one.name for table in tables for one in table if one.name not in needs.NOT_IN_CONTAINERS)
    return _built(name, (*_played(names), *_NOTHING_LEFT), **_CONTAINERS)


def _of_tools(*files: str) -> tuple[str, ...]:
    return tuple(f"test/tool/test_{file}.py" for file in files)


def _with_tools(name: str, tests: tuple[str, ...], without: tuple[str, ...] = ()) -> Shard:
    options = ("-n4", "--dist=load", "--maxschedchunk=1", "-m", "not timed")
    return Shard(name, tests, without, options=options, needs=_MYSQL_8)


def _upgrade(commit: str) -> tuple[str, ...]:
    return _in("upgrade", f"cluster_of_an_earlier_release_is_taken_over[{commit}]")


_CONTAINERS = {containers.CHOSEN: "1"}
# For shards that need LVM, NFS or a reboot, but test nothing in which kernels differ.
_ANY_KERNEL = {FAST_KERNEL: "1"}
_NOTHING_LEFT = _in("faults", "orchestration_finds_nothing_to_do_after_all_faults")
_ON_EVERYTHING = (
    *(one.name for one in faults_sbd.SCENARIOS),
    "all storage paths of the active lost",
    "both lose the array",
    "array slow",
    "bmc lies about a frozen active",
)
_SBD_ADDED = _in("sbd", "sbd_is_added", "with_sbd[sbd-plug-pulled]", "with_short_timers")
_SBD_DRILLED = _in(
    "sbd",
    "the_drill_names_a_watchdog_that_does_not_fire",
    "sbd_is_taken_off",
)
_QUALIFIED = _in("drill", "a_site_qualifies")
_QUALIFIED_WITH_SBD = _in(
    "drill", "a_site_with_sbd_qualifies", "an_operator_pauses_the_array_and_pulls_a_plug"
)
_FROM_OFF_SITE = _in("backup", "the_pillar_and_the_restic_repository_give_the_database_back")
_BACKUP_VOLUME = _in(
    "backup",
    "a_volume_that_is_too_small_for_a_restore_costs_nova_no_write",
    "a_power_cut_during_a_load_changes_nothing",
    "nova_loses_no_row_through_two_restores_an_undo_and_a_power_cut",
    "a_killed_restore_to_now_is_finished_by_the_same_command",
    "binlogs_give_way_to_a_client_that_rewrites_the_same_rows",
    "the_runbooks_step_gets_a_full_volume_going_again",
)
# Its nodes reboot.
_ROLLING_UPGRADE = _in("nova_api", "nor_does_a_rolling_upgrade")
_SHARED_MASTER = ("test/orchestration/test_shared_master.py", "test/orchestration/test_edited_pillar.py")
_FIREWALLD = _in("ports", "a_stock_firewalld_is_refused_and_its_remedy_outlasts_a_reload")
_BACKUP_TOOLS = _of_tools("backup", "backup_databases", "backup_model", "backup_tables")
_REPLAY_TOOLS = _of_tools("backup_rehearsal", "backup_replay")
_RESTORE_TOOLS = _of_tools(
    "backup_object_store", "backup_offsite", "restore_faults", "restore_unfinished", "two_sites"
)
_MYSQL_8 = ("micromamba --version",)
_NEWEST = released.COMMITS[-1]

SHARDS = (
    Shard("build", (*_in("discover"), *_in("build"), *_in("predictions"))),
    Shard("secrets", _in("security"), environment=_ANY_KERNEL),
    _built("downtimes", (*_played(needs.DOWNTIMES), *_NOTHING_LEFT)),
    _on_kernels("nodes", needs.NODES),
    _on_kernels("kernel", needs.KERNEL),
    _on_kernels("storage", needs.STORAGE),
    _on_kernels("paths", needs.PATHS),
    _on_kernels("reservations", needs.RESERVATIONS),
    _on_kernels("disks", needs.DISKS),
    _in_containers("server", faults_database.SCENARIOS, faults_serving.SCENARIOS, faults_port.SCENARIOS),
    _in_containers("pacemaker", faults_cluster.SCENARIOS, faults_node.SCENARIOS),
    _in_containers("network", faults_network.SCENARIOS, faults_routed.SCENARIOS, faults_forged.SCENARIOS),
    _in_containers("fencing", faults_fencing.SCENARIOS, faults_bmc.SCENARIOS, faults_patience.SCENARIOS),
    _in_containers("formula", faults_formula.SCENARIOS, faults_settings.SCENARIOS, faults_address.SCENARIOS),
    _in_containers("monitor", faults_monitor.SCENARIOS, faults_checks.SCENARIOS, faults_unseen.SCENARIOS),
    _in_containers("unfit", faults_unfit.SCENARIOS),
    _built("everything", _played(_ON_EVERYTHING), SITE="everything"),
    _built("sbd", _SBD_ADDED),
    _built("sbd-faults", _in("sbd"), (*_SBD_ADDED, *_SBD_DRILLED)),
    _built("sbd-drilled", _SBD_DRILLED, **_ANY_KERNEL),
    _built("devices", _in("devices"), **_CONTAINERS),
    _built("drill", _QUALIFIED),
    _built("drill-sbd", _QUALIFIED_WITH_SBD, **_ANY_KERNEL),
    _built("drill-sabotaged", _in("drill"), (*_QUALIFIED, *_QUALIFIED_WITH_SBD), **_ANY_KERNEL),
    _built("functions", _in("functions"), **_ANY_KERNEL),
    _built("other-code", (*_in("other_code"), *_in("reactor")), **_CONTAINERS),
    _built("nova", (*_in("nova"), *_in("nova_api")), _ROLLING_UPGRADE, **_CONTAINERS),
    _built("cloud", _in("cloud"), **_CONTAINERS),
    _built("operators", (*_ROLLING_UPGRADE, *_in("kolla"), *_in("two_masters")), **_ANY_KERNEL),
    _built("backup", _in("backup"), (*_BACKUP_VOLUME, *_FROM_OFF_SITE), **_ANY_KERNEL),
    _built("backup-volume", _BACKUP_VOLUME),
    _built("growth", _in("growth")),
    Shard("from-nothing", (*_FROM_OFF_SITE, *_in("package")), environment=_ANY_KERNEL),
    Shard("stock-salt", _in("stock_salt"), environment=_ANY_KERNEL),
    Shard("kitchen", _in("kitchen"), environment=_ANY_KERNEL, needs=("bundle check",)),
    Shard("ports", _in("ports"), _FIREWALLD, _ANY_KERNEL),
    Shard("firewalld", _FIREWALLD),
    Shard("clusters", _in("clusters"), environment=_ANY_KERNEL),
    Shard("monitoring", _in("monitoring")),
    Shard("waiting", _in("waiting")),
    Shard("second-site", _in("second_site"), needs=_MYSQL_8),
    Shard("adopt", _in("adopt"), environment=_ANY_KERNEL),
    Shard(
        "upgrade",
        _in("upgrade", "a_cluster_with_sbd_and_backups_goes_up_and_back"),
        environment={"SITE": "redfish", **_ANY_KERNEL},
    ),
    Shard("upgrade-plain", _upgrade(_NEWEST), environment=_CONTAINERS),
    Shard("upgrade-access", _in("upgrade_access"), environment={"SITE": "redfish", **_CONTAINERS}),
    Shard("upgrade-mysql", _upgrade(_NEWEST), environment={"SITE": "mysql84", **_CONTAINERS}, needs=_MYSQL_8),
    # One run for each format of a cluster. The tools' shards have those of backups.
    Shard("format-1", _upgrade(released.FORMAT_1), environment={"DISTRO": "debian12", "SALT": "3006.24"}),
    Shard("format-2", _in("upgrade", "the_sbd_of_1_1_is_made_safe_and_its_off_site_backup_restored")),
    Shard("orchestration", ("test/orchestration",), _SHARED_MASTER),
    Shard("shared-master", _SHARED_MASTER),
    Shard("salt-3006", ("test/orchestration",), options=("-m", "old_salt"), venv="venv-3006"),
    _with_tools("tools-backup", _BACKUP_TOOLS),
    _with_tools("tools-replay", _REPLAY_TOOLS),
    _with_tools("tools-restore", _RESTORE_TOOLS),
    _with_tools("tools", ("test/tool",), (*_BACKUP_TOOLS, *_REPLAY_TOOLS, *_RESTORE_TOOLS)),
    Shard("tools-timed", ("test/tool",), options=("-n4", "--dist=loadfile", "-m", "timed"), needs=_MYSQL_8),
)


def place(file: str) -> int:
    """Return where a file of tests first comes in the table; after all others if it does not."""
    files = [test.partition("::")[0].rpartition("/")[2] for shard in SHARDS for test in shard.tests]
    return files.index(file) if file in files else len(files)
