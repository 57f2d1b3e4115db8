"""Where every function of every module is called for real: by a row here, by the formula itself, or after all faults.

``test/unit/scenario/test_function_table.py`` fails when a public function has no row, ``test_functions.py`` makes the
calls. States that the formula applies are named with the SLS and the id that do it;
``test/render/test_states_applied.py`` renders these.
"""

from __future__ import annotations

from scenario.functions import (
    functions_cluster,
    functions_database,
    functions_node,
    functions_operations,
    functions_storage,
)
from scenario.functions.function_call import Call

# In this order: later ones may be made from the answers of earlier ones, above all that of `hadb.document`.
CALLS: tuple[Call, ...] = (
    *functions_node.NODE, *functions_cluster.COROSYNC, *functions_storage.READ, *functions_database.CONTENT,
    *functions_database.BACKUP, *functions_database.INSTANCE, *functions_database.NODE, *functions_node.BMC,
    *functions_operations.OPERATIONS,
    *functions_cluster.PACEMAKER, *functions_storage.WRITE, *functions_node.RUNNER, *functions_cluster.FENCE,
)  # fmt: skip

# The runner that is the whole orchestration, a minute of work: test_faults.py ends with it.
AFTER_ALL_FAULTS = "hadb.deploy"

# On the master, by `hadb.check` and `hadb.verify`, which have rows, and by `hadb.orch`.
BY_THE_RUNNER = ("hadb_master.older", "hadb.release")

# What no healthy cluster needs, by test_adopt.py, test_backup.py, test_drill.py, test_growth.py, test_sbd.py and test_sites.py.
BY_OTHER_TESTS = (
    "dbbackup.copy", "dbbackup.offsite", "dbbackup.fetch", "dbbackup.offsite_configured",
    "dbbackup.undo", "halvm.retired", "halvm.sizes_known", "halvm_grow.retire", "hadb_unit.mod_watch",
    "pacemaker.adoption_begun", "pacemaker.adopted", "hadb.adoption", "hadb.adoptable",
    "dbtls.status", "dbtls.reload", "dbtls.present",
    "qdevice.status", "qdevice.authority", "qdevice.request", "qdevice.sign", "qdevice.accept", "qdevice.follow", "corosync.device_ready",
    "sbd.status", "sbd.lun", "sbd.watchdog_modules", "sbd.create", "sbd.arm", "sbd.disarm", "sbd.ping", "sbd.watching", "sbd.agreed",
    "ipmitool.accept_key", "ipmitool.keys_shared", "ipmitool.known_keys", "ipmitool.recognised",
    "dbsite.linked", "dbsite.role_stored", "dbsite.seeded", "dbsite.seed", "dbsite.promote", "hadb.promote",
    "hadb.mod_beacon",
    *(f"hadrill.{name}" for name in ("begin", "forget", "inject", "inspect", "look", "lost", "notice", "stop", "undo")),
)  # fmt: skip

# On each node, by `state.apply hadb` and by the steps of `hadb.orch`; and on the master, by `hadb.orch` itself.
BY_THE_FORMULA: dict[str, tuple[str, str]] = {
    "corosync.authkey_agreed": ("hadb.orch", "hadb Corosync key is the same on both nodes"),
    "corosync.authkey_present": ("hadb.corosync.authkey", "hadb corosync key is in place"),
    "corosync.configured": ("hadb.corosync.config", "hadb corosync configuration is managed"),
    "corosync.loaded": ("hadb.orch", "hadb Corosync does what its file says"),
    "dbinstance.content_present": ("hadb.cluster.accounts", "hadb databases and accounts are complete"),
    "dbinstance.initialised": ("hadb.cluster.instance", "hadb database instance is made"),
    "dbnode.apparmor_permits": ("hadb.database.apparmor", "hadb database may use its files"),
    "dbnode.configured": ("hadb.database.config", "hadb database is configured"),
    "dbnode.directories_present": ("hadb.database.runtime", "hadb database has its directories"),
    "dbnode.identity_present": ("hadb.database.user", "hadb database account is present"),
    "dbnode.units_masked": ("hadb.database.service", "hadb database is started by Pacemaker only"),
    "hadb.apt_idle": ("hadb.package.bmc", "hadb apt is free for what asks BMCs"),
    "hadb.changes_kept": ("hadb.verify.node", "hadb changes outlive a power cut"),
    "hadb.code_installed": ("hadb.package.code", "hadb code is installed"),
    "hadb.modules_synced": ("hadb.orch", "hadb modules are on both nodes"),
    "hadb.node_reported": ("hadb.verify.node", "hadb node is described"),
    "hadb.packages_whole": ("hadb.package", "hadb packages are whole"),
    "hadb.pillar_valid": ("hadb.pillar", "hadb pillar is valid"),
    "hadb.policy_in_force": ("hadb.package.hold", "hadb keeps packages from starting cluster and database"),
    "hadb.preflight_passed": ("hadb.orch", "hadb preflight has passed"),
    "hadb.proven": ("hadb.orch", "hadb both nodes are online"),
    "hadb.applied": ("hadb.orch", "hadb nodes are prepared"),
    "hadb.turn_taken": ("hadb.orch", "hadb no other run is under way"),
    "hadb.work_found": ("hadb.orch", "hadb there is something to do"),
    "hadb_unit.enabled": ("hadb.corosync.service", "hadb corosync starts at boot"),
    "hadb_unit.running": ("hadb.storage.blk_availability", "hadb volumes are deactivated at shutdown"),
    "hadb_unit.told": ("hadb.fencing.power_key", "hadb logind knows of the power key"),
    "halvm.formatted": ("hadb.cluster.filesystem", "hadb filesystem is made"),
    "halvm.lv_present": ("hadb.cluster.volume", "hadb logical volume is present"),
    "halvm.mounted": ("hadb.cluster.filesystem", "hadb filesystem is mounted for the once-only steps"),
    "halvm.partitioned": ("hadb.cluster.partition", "hadb shared LUNs are partitioned"),
    "halvm.partitions_known": ("hadb.storage.partitions", "hadb partitions of the shared LUNs are known"),
    "halvm.pv_present": ("hadb.cluster.volume", "hadb physical volumes are present"),
    "halvm.released": ("hadb.cluster.release", "hadb filesystem is left to Pacemaker"),
    "halvm.vg_present": ("hadb.cluster.volume", "hadb volume group is present"),
    "hastorage.lvm_configured": ("hadb.storage.lvm", "hadb LVM is configured"),
    "hastorage.mount_point_present": ("hadb.storage.mount_point", "hadb mount point exists"),
    "hastorage.multipath_configured": ("hadb.storage.multipath", "hadb multipath is configured"),
    "heartbeat.configured": ("hadb.heartbeat", "hadb direct cables are configured"),
    "ipmitool.passwords_present": ("hadb.fencing.passwords", "hadb fencing passwords are in place"),
    "pacemaker.configured": ("hadb.cluster.cib", "hadb cluster is configured"),
    "pacemaker.secrets_present": (
        "hadb.fencing.passwords",
        "hadb fencing secrets are where Pacemaker reads them",
    ),
}
