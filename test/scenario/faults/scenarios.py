"""All scenarios: the one place that names the tables."""

from __future__ import annotations

import os

from scenario.faults import (
    faults,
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
    faults_serving,
    faults_settings,
    faults_storage,
    faults_system_disk,
    faults_takeover,
    faults_unfit,
    faults_unseen,
    faults_upgrade,
)
from scenario.scenario import Scenario

_OTHERS: tuple[Scenario, ...] = (
    *faults_database.SCENARIOS, *faults_node.SCENARIOS, *faults_storage.SCENARIOS, *faults_cluster.SCENARIOS,
    *faults_network.SCENARIOS, *faults_takeover.SCENARIOS, *faults_fencing.SCENARIOS, *faults_forged.SCENARIOS,
    *faults_formula.SCENARIOS, *faults_settings.SCENARIOS,
    *faults_address.SCENARIOS, *faults_bmc.SCENARIOS, *faults_unfit.SCENARIOS, *faults_upgrade.SCENARIOS,
    *faults_patience.SCENARIOS, *faults_serving.SCENARIOS, *faults_monitor.SCENARIOS, *faults_port.SCENARIOS,
    *faults_checks.SCENARIOS, *faults_unseen.SCENARIOS, *faults_routed.SCENARIOS, *faults_system_disk.SCENARIOS,
)  # fmt: skip
# The scenarios of `make test-all` come first.
ALL: tuple[Scenario, ...] = tuple(sorted((*faults.SCENARIOS, *_OTHERS), key=lambda one: one.tier == "faults"))
# Whether this is `make faults`, which also looks deeper: state events, `hadb.why`, more interruptions of the build.
EVERYTHING = os.environ.get("HADB_FAULTS") == "all"
BY_NAME = {scenario.name: scenario for scenario in ALL}
