"""All scenarios: the one place that names the tables."""

from __future__ import annotations

import os

from scenario.faults import (
    faults,
    faults_address,
    faults_bmc,
    faults_cluster,
    faults_database,
    faults_fencing,
    faults_forged,
    faults_formula,
    faults_network,
    faults_node,
    faults_patience,
    faults_serving,
    faults_settings,
    faults_storage,
    faults_takeover,
    faults_unfit,
    faults_upgrade,
)
from scenario.scenario import Scenario

# `make test` plays all of faults.py but these: two take two minutes each beside its other tests, the third is played with slow BMCs.
LONG = frozenset(("salt applied during a failover", "both powered off and back", "both heartbeat cables cut"))
# Of the others it plays the first two, and those that show a further case in 22 seconds at most: at least 30 cases in all.
ALSO = frozenset((
    "clients of the active lost", "split brain, slow bmcs",
    "server hung", "server hangs when it is to stop", "server killed again and again", "data directory full",
    "second server started on the passive", "active frozen for a moment", "active without processor time",
    "active out of memory", "root filesystem of the active full", "volume taken by hand on the passive", "pacemakerd killed",
    "array hangs for a moment", "disk full when the configuration changes",
    "packets of a heartbeat cable lost", "virtual address taken by a third machine",
))  # fmt: skip
_OTHERS: tuple[Scenario, ...] = (
    *faults_database.SCENARIOS, *faults_node.SCENARIOS, *faults_storage.SCENARIOS, *faults_cluster.SCENARIOS,
    *faults_network.SCENARIOS, *faults_takeover.SCENARIOS, *faults_fencing.SCENARIOS, *faults_forged.SCENARIOS,
    *faults_formula.SCENARIOS, *faults_settings.SCENARIOS,
    *faults_address.SCENARIOS, *faults_bmc.SCENARIOS, *faults_unfit.SCENARIOS, *faults_upgrade.SCENARIOS,
    *faults_patience.SCENARIOS, *faults_serving.SCENARIOS,
)  # fmt: skip
# `make test` plays the first ones, `make faults` all.
FIRST: tuple[Scenario, ...] = (
    *(one for one in faults.SCENARIOS if one.name not in LONG), *(one for one in _OTHERS if one.name in ALSO)
)  # fmt: skip
ALL: tuple[Scenario, ...] = (*FIRST, *(one for one in (*faults.SCENARIOS, *_OTHERS) if one not in FIRST))
# Whether this is `make faults`.
EVERYTHING = os.environ.get("HADB_FAULTS") == "all"
BY_NAME = {scenario.name: scenario for scenario in ALL}
