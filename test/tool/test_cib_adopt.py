"""A living cluster that somebody built by hand is given hadb's configuration, and nothing in it stops."""

from __future__ import annotations

import contextlib
import re
import tempfile
from pathlib import Path
from typing import Any

import pytest
from chroots import AFFORDED
from cib_cluster import Cluster
from cib_document import document
from cib_host import with_pacemaker

from hadb_core.adoption import of_volume
from hadb_core.errors import Refused
from hadb_core.ops import cib, cib_adoption
from hadb_core.pacemaker.cib_wanted import wanted
from support import load

# The specification's appendix with today's agents, as `crm configure` reads it.
APPENDIX = """
primitive db-fs-p ocf:heartbeat:Filesystem params device=/dev/db-vg/db-vol directory=/dbmnt fstype=ext4 op monitor interval=60
primitive db-lvm-p ocf:heartbeat:LVM-activate params vgname=db-vg vg_access_mode=system_id
primitive db-mysql-p ocf:heartbeat:mysql params datadir=/dbmnt/mysql op monitor interval=20s
primitive nova-ip-p ocf:heartbeat:IPaddr2 params ip=10.20.0.50 nic=vec0 op monitor interval=5s
primitive ipmilan-db1-p stonith:fence_ipmilan params ip=10.20.0.101 username=root lanplus=1 ipmitool_path=/usr/lib/hadb/ipmitool pcmk_host_list=db1
primitive ipmilan-db2-p stonith:fence_ipmilan params ip=10.20.0.102 username=root lanplus=1 ipmitool_path=/usr/lib/hadb/ipmitool pcmk_host_list=db2
group lvm-fs-ip-mysql-g db-lvm-p db-fs-p nova-ip-p db-mysql-p
location loc-ipmilan-db1 ipmilan-db1-p -inf: db1
location loc-ipmilan-db2 ipmilan-db2-p -inf: db2
property stonith-enabled=true no-quorum-policy=ignore
rsc_defaults resource-stickiness=1000
"""
OLD = ("db-lvm-p", "db-fs-p", "nova-ip-p", "db-mysql-p")
BY_SYSTEM_ID = "LVM-activate params vgname=db-vg vg_access_mode=system_id"


def _change_to_system_id(cluster: Cluster, module: Any) -> None:
    """Take Pacemaker's part of the steps that a refusal prints; with them nothing may restart."""
    tool, steps = cluster.run_all("db1"), of_volume.way_to_system_id("db-vg", of_volume.Guards())
    begin, _edit, refresh, _look, end = re.findall(r"`(crm[^`]*)`", steps)
    assert BY_SYSTEM_ID in steps
    edited = f"primitive db-lvm-p ocf:heartbeat:{BY_SYSTEM_ID}\n"
    for command, stdin in ((begin, ""), ("crm configure load update -", edited), (refresh, "")):
        done = tool(command.split(), stdin=stdin)
        assert done["retcode"] == 0, done
    cluster.wait(lambda: all(module.status()["resources"][name]["node"] for name in OLD), 120)
    actions = cib.simulate(with_pacemaker(tool), maintenance=False)["actions"]
    assert [action for action in actions if action["target"] in OLD] == []
    assert tool(end.split())["retcode"] == 0
    assert module.settled(120)["settled"]


def _rehearse_with_a_preference(cluster: Cluster, other: str) -> None:
    """Only its own stickiness, which an adoption replaces, keeps the database from the other node."""
    tool = cluster.run_all("db1")
    sticky = ["crm_resource", "--resource", "db-mysql-p", "--meta", "--set-parameter", "resource-stickiness"]
    assert tool([*sticky, "--parameter-value", "INFINITY"])["retcode"] == 0
    for score, outcome in (
        (10, contextlib.nullcontext()),
        (900000, pytest.raises(Refused, match="would move")),
    ):
        prefers = f'<rsc_location id="prefers" rsc="lvm-fs-ip-mysql-g" node="{other}" score="{score}"/>'
        done = tool(
            ["cibadmin", "--modify", "--allow-create", "--scope=constraints", "--xml-pipe"], stdin=prefers
        )
        assert done["retcode"] == 0, done
        with outcome:
            cib_adoption.rehearse(with_pacemaker(tool), document())
    assert tool(["cibadmin", "--delete", "--xpath", "//rsc_location[@id='prefers']"])["retcode"] == 0


@pytest.mark.parametrize("suite", AFFORDED)
def test_a_hand_built_cluster_becomes_hadbs_and_nothing_stops(
    suite: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    with (
        tempfile.TemporaryDirectory(prefix="hadb-tool-", dir="/tmp") as home,
        Cluster(suite, Path(home)) as cluster,
    ):
        tool = cluster.run_all("db1")
        module = load("_modules/pacemaker.py", host=with_pacemaker(tool))
        monkeypatch.setattr(cib_adoption, "SAVED", Path(home, "before.xml"))
        monkeypatch.setattr(cib_adoption, "_UNDER_WAY", Path(home, "under-way.xml"))
        by_tags = APPENDIX.replace(BY_SYSTEM_ID, "LVM params volgrpname=db-vg exclusive=true")
        done = tool(["crm", "configure", "load", "update", "-"], stdin=by_tags)
        assert done["retcode"] == 0, done["stderr"]
        cluster.wait(lambda: module.status()["resources"].get("db-mysql-p", {}).get("node"), 120)
        where = module.where("db-mysql-p")
        on, other = cluster.run_all(where), {"db1": "db2", "db2": "db1"}[where]
        _change_to_system_id(cluster, module)
        _rehearse_with_a_preference(cluster, other)
        assert (
            tool(["crm_resource", "--ban", "--resource", "lvm-fs-ip-mysql-g", "--node", other])["retcode"]
            == 0
        )
        site = document()
        cib_adoption.rehearse(with_pacemaker(tool), site)
        # The stand-ins remember each name for itself; the real agents find the one volume and the one server.
        on(["touch", *(f"/run/hadb-tool-{name}" for name in wanted(site).service())])
        state = load("_states/pacemaker.py", host=with_pacemaker(tool))

        done = state.adopted("x", site)

        assert done["result"] is True and list(done["changes"]) == ["cluster configuration"], done
        assert module.settled(120)["settled"] and module.where() == where
        # A stop would have removed them.
        assert on(["ls", *(f"/run/hadb-tool-{name}" for name in OLD)])["retcode"] == 0
        status = module.status()
        assert (
            not status["cluster"]["maintenance"] and not status["failures"] and not status["fencing_history"]
        )
        assert [hold for hold in status["holds"] if other in hold] and not module.clear("db")["lacking"]
        assert module.status()["holds"] == []
        assert set(status["resources"]) == {*wanted(site).service(), "fence-db1", "fence-db2"}
        assert state.adopted("x", site)["changes"] == state.configured("x", site)["changes"] == {}
