"""Each proof holds on a whole cluster and fails, for the right reason, on a broken one."""

from __future__ import annotations

from pathlib import Path
from typing import Any

import pytest
from core_shapes import NODES, VIPS, whole
from facts import cluster, volume
from inline_snapshot import snapshot

from documents import document
from hadb_core.corosync.corosync_runtime import membership, parse_cmap
from hadb_core.findings import report
from hadb_core.orch.proofs import TOPICS, prove

COROSYNC = Path(__file__).parents[1] / "corosync/fixtures/3.1.9"


def said(proof, facts):
    return "\n".join(map(str, prove(proof, document(), facts)))


@pytest.mark.parametrize("proof", TOPICS)
def test_every_proof_holds_on_a_whole_cluster(proof):
    assert said(proof, whole()) == ""


@pytest.mark.parametrize("proof", TOPICS)
def test_no_proof_holds_without_an_answer(proof):
    facts = whole()
    del facts["db2"]
    assert "db2" in said(proof, facts)


@pytest.mark.parametrize("proof", TOPICS)
def test_no_proof_holds_on_facts_that_cannot_be_read(proof):
    facts = whole()
    facts["db2"][TOPICS[proof][0]] = {"error": "vgs failed"}
    assert "cannot be read: vgs failed" in said(proof, facts)


def test_a_standby_that_would_let_no_client_in_is_told_while_all_is_well():
    facts = whole()
    del facts["db2"]["system"]["interfaces"]["vec0"]
    assert "db2, network: expected the interface vec0" in said("nodes", facts)
    facts = whole()
    facts["db2"]["system"]["unlinked"] = ["vec0", "vec3"]
    assert said("nodes", facts).startswith(
        "db2, network: expected a link on vec0, where clients come in; found none"
    )


def test_a_cut_cable_is_told_of_what_a_real_corosync_answers():
    maps = (parse_cmap((COROSYNC / f"onelink.{name}").read_text()) for name in ("icmap", "stats"))
    facts = whole()
    facts["db1"]["corosync"] = membership(*maps, quorate=True)
    assert "db1, membership: expected link 0 (172.16.1.1) connected to db2; found no connection" in said(
        "membership", facts
    )


def test_volume_active_on_the_wrong_node():
    facts = whole()
    facts["db2"]["volume"] = volume(active=True)
    assert "db2, volume: expected db-vg/db-vol not active here" in said("volume", facts)


def test_volume_active_anywhere_before_there_is_a_cluster():
    facts = whole()
    for node in NODES:
        facts[node]["cluster"] = {"running": False}
    assert "db1, volume: expected db-vg/db-vol not active here" in said("volume", facts)


def test_volume_not_seen_or_another_one():
    facts = whole()
    facts["db2"]["volume"] = volume(exists=False, vg_uuid=None)
    assert "db2, volume: expected to see db-vg/db-vol" in said("volume", facts)
    facts["db2"]["volume"] = volume(vg_uuid="uuid-2")
    assert "two volume groups of that name" in said("volume", facts)


def test_volume_group_that_was_given_to_another_host_or_to_nobody():
    facts = whole()
    for node in NODES:
        facts[node]["volume"] |= {"system_id": "thief"}
    assert "cluster, volume: expected db-vg to belong to db1 or db2; found it belongs to thief" in said(
        "volume", facts
    )
    for node in NODES:
        facts[node]["volume"] |= {"system_id": ""}
    assert "found it belongs to nobody" in said("volume", facts)


def test_volume_group_of_either_node_or_not_seen_at_all_was_not_given_away():
    facts = whole()
    for node in NODES:
        facts[node]["volume"] |= {"system_id": "db2"}
    assert said("volume", facts) == ""
    facts["db1"]["volume"] = volume(exists=False, vg_uuid=None, system_id="")
    assert "belongs to" not in said("volume", facts)


@pytest.mark.parametrize(
    ("change", "wanted"),
    [
        ({"running": False}, "expected Corosync running"),
        ({"members": ["db1"]}, "expected db2 as a member"),
        ({"links": [{"id": 0, "addr": "a", "peers": {"db2": True}}]}, "expected 2 links; found 1"),
    ],
)
def test_membership(change, wanted):
    facts = whole()
    facts["db1"]["corosync"] |= change
    assert wanted in said("membership", facts)


def test_membership_needs_every_link():
    facts = whole()
    facts["db1"]["corosync"]["links"][1]["peers"]["db2"] = False
    assert "expected link 1 (172.16.2.1) connected to db2" in said("membership", facts)


def test_cluster_needs_quorum_and_both_nodes():
    facts = whole()
    facts["db1"]["cluster"]["nodes"]["db2"]["online"] = False
    facts["db1"]["cluster"]["cluster"]["with_quorum"] = False
    assert "expected db2 online" in said("cluster", facts)
    assert "expected quorum" in said("cluster", facts)


def test_fencing_device_stopped_or_on_its_own_target():
    facts = whole()
    for node in NODES:
        facts[node]["cluster"]["resources"]["fence-db2"] = {"node": "db2", "active": True, "failed": False}
    assert "expected fence-db2 not on its own target" in said("fencing", facts)
    for node in NODES:
        facts[node]["cluster"]["resources"]["fence-db2"] = {"node": None, "active": False, "failed": False}
    assert "db1, fencing: expected fence-db2 started" in said("fencing", facts)


def test_a_node_that_would_start_with_another_file_is_found_before_it_restarts():
    facts = whole()
    for node, key in zip(NODES, ("a", "b"), strict=True):
        facts[node]["corosync"]["saved"] = {"corosync.conf": "same", "authkey": key}
    assert said("membership", facts) == snapshot(
        "cluster, membership: expected the same /etc/corosync/authkey on both nodes; found different ones: a node that restarts could not join. What to do: `salt '*' state.apply hadb`, then `salt-run state.orchestrate hadb.orch`"
    )


def test_fencing_cannot_work_is_told_in_the_bmc_s_words():
    facts = whole()
    fault = {
        "found": "BMC 10.20.0.101 of db1: the BMC has a different password",
        "remedy": "set it",
        "warning": False,
    }
    facts["db2"]["bmc"] = {"power": "unknown", "faults": [fault, {**fault, "found": "x", "warning": True}]}
    assert said("fencing", facts) == snapshot(
        "db2, fencing: expected to be able to fence db1; found BMC 10.20.0.101 of db1: the BMC has a different password. What to do: set it"
    )


def test_fencing_needs_the_bmc_to_answer():
    facts = whole()
    facts["db2"]["bmc"] = {"power": "no answer (timeout)"}
    assert "db2, fencing: expected the BMC of db1 to answer" in said("fencing", facts)


def test_placement_tells_what_is_stopped_and_who_holds_it():
    facts = whole()
    for node in NODES:
        facts[node]["cluster"] = cluster(owner=None, holds=["db: target-role=Stopped"])
    assert "stopped (db: target-role=Stopped)" in said("placement", facts)


def test_placement_finds_a_second_mount_and_a_vip_on_the_wrong_node():
    facts = whole()
    facts["db2"]["volume"]["mounted_at"] = ["/dbmnt"]
    facts["db2"]["system"]["interfaces"]["vec0"].append(VIPS[0])
    text = said("placement", facts)
    assert "db2, placement: expected /dbmnt not mounted" in text
    assert "db2, placement: expected vip-nova not here" in text


def test_clients_say_why_they_cannot_connect():
    facts = whole()
    facts["db2"]["clients"] = [
        {"account": "nova", "address": "10.20.0.50", "ok": False, "error": "Access denied"}
    ]
    assert "expected nova to reach the database at 10.20.0.50:3306; found Access denied" in said(
        "clients", facts
    )


@pytest.mark.parametrize("proof", ["cluster", "fencing"])
def test_without_pacemaker_nothing_of_it_is_proven(proof):
    facts = whole()
    facts["db1"]["cluster"] = cluster(running=False)
    assert f"db1, {proof}: expected Pacemaker running" in said(proof, facts)


def test_placement_without_pacemaker_anywhere_and_with_a_group_torn_apart():
    facts = whole()
    for node in NODES:
        facts[node]["cluster"]["resources"]["vip-nova"]["node"] = "db2"
    assert "all of the group on one node" in said("placement", facts)
    for node in NODES:
        facts[node]["cluster"]["running"] = False
    assert "it runs nowhere" in said("placement", facts)


def test_placement_needs_mount_and_addresses_where_the_database_is():
    facts = whole()
    facts["db2"]["volume"]["mounted_at"] = ["/dbmnt"]
    facts["db1"]["system"]["interfaces"]["vec0"] = ["10.20.0.11/24"]
    told = said("placement", facts)
    assert "db2, placement: expected /dbmnt not mounted" in told
    assert "db1, placement: expected vip-nova here; found the opposite" in told


def broken(path: str, value: Any) -> dict[str, Any]:
    """Return the whole cluster's facts with ``value`` at ``path`` (colons) of each node that it names (``db1``, ``both``)."""
    facts = whole()
    first, *parents, last = path.split(":")
    for node in NODES if first == "both" else (first,):
        place = facts[node]
        for key in parents:
            place = place[int(key) if isinstance(place, list) else key]
        place[last] = value
    return facts


def told(proof: str, facts: dict[str, Any]) -> list[str]:
    return report(prove(proof, document(), facts)).splitlines()


@pytest.mark.parametrize(("path", "value", "wanted"), [
    ("db2:volume", volume(exists=False, vg_uuid=None), snapshot([
        "db2, volume: expected to see db-vg/db-vol; found nothing. What to do: check that the node has paths to every LUN "
        "(`multipath -ll`) and `vgs --foreign`"])),
    ("db2:volume", volume(vg_uuid="uuid-2"), snapshot([
        "cluster, volume: expected one db-vg on both nodes; found two volume groups of that name. "
        "What to do: the nodes do not see the same LUNs; correct zoning before anything else"])),
    ("db2:volume", volume(active=True), snapshot([
        "db2, volume: expected db-vg/db-vol not active here; found it is active. What to do: unmount it and run "
        "`vgchange -an db-vg` on db2; only Pacemaker may activate it"])),
    ("both:volume", volume(system_id="thief"), snapshot([
        "cluster, volume: expected db-vg to belong to db1 or db2; found it belongs to thief. What to do: make sure that no host "
        "but the cluster's uses it, then take it back on the node that is to have it: `vgchange --config "
        "'local/extra_system_ids=[\"thief\"]' --systemid NODE db-vg`, and `salt-call --local pacemaker.cleanup`"])),
    ("both:volume", volume(system_id=""), snapshot([
        "cluster, volume: expected db-vg to belong to db1 or db2; found it belongs to nobody. What to do: make sure that no host "
        "but the cluster's uses it, then take it back on the node that is to have it: `vgchange --systemid NODE db-vg`, and "
        "`salt-call --local pacemaker.cleanup`"])),
    # Stopped by Pacemaker, and still active: no node is the one that may have it.
    ("both:cluster", cluster(owner=None), snapshot([
        "db1, volume: expected db-vg/db-vol not active here; found it is active. What to do: unmount it and run "
        "`vgchange -an db-vg` on db1; only Pacemaker may activate it"])),
])  # fmt: skip
def test_of_the_volume(path, value, wanted):
    assert told("volume", broken(path, value)) == wanted


@pytest.mark.parametrize(("path", "value"), [("both:cluster:resources", {}), ("both:cluster:running", False)])
def test_without_the_resource_or_pacemaker_no_node_may_have_the_volume(path, value):
    found = prove("volume", document(), broken(path, value))
    assert [(one.node, one.found) for one in found] == [("db1", "it is active")]


@pytest.mark.parametrize(("path", "value", "wanted"), [
    ("both:corosync:running", False, snapshot(['db1, membership: expected Corosync running; found it does not run. What to do: `journalctl -u corosync` on the node says why', 'db2, membership: expected Corosync running; found it does not run. What to do: `journalctl -u corosync` on the node says why'])),
    ("db2:corosync:members", ["db2", "db3"], snapshot([
        "db2, membership: expected db1 as a member; found members db2, db3. What to do: "
        "check the heartbeat cables, the firewall (UDP) and that both nodes have the same authkey"])),
    # A peer that Corosync does not list for a link is not connected over it.
    ("db1:corosync:links", [{"id": 0, "addr": "172.16.1.1", "peers": {}}], snapshot([
        "db1, membership: expected link 0 (172.16.1.1) connected to db2; found no connection. "
        "What to do: check that cable; the other links carry the cluster meanwhile",
        "db1, membership: expected 2 links; found 1. "
        "What to do: the running Corosync's configuration differs from the pillar; see `corosync-cfgtool -s`"])),
])  # fmt: skip
def test_of_the_membership(path, value, wanted):
    assert told("membership", broken(path, value)) == wanted


@pytest.mark.parametrize(("path", "value", "wanted"), [
    ("both:cluster:running", False, snapshot(['db1, cluster: expected Pacemaker running; found it does not run. What to do: `journalctl -u pacemaker` on the node says why', 'db2, cluster: expected Pacemaker running; found it does not run. What to do: `journalctl -u pacemaker` on the node says why'])),
    ("db1:cluster:cluster:with_quorum", False, snapshot([
        "db1, cluster: expected quorum; found none. "
        "What to do: wait_for_all waits for the other node after both were down; start it"])),
    # A node that Pacemaker has never heard of is as little online as one that is down.
    ("db1:cluster:nodes", {"db1": {"online": True}}, snapshot([
        "db1, cluster: expected db2 online; found it is not. What to do: check `crm_mon -1` and the journal of db2"])),
    ("db2:cluster:nodes:db1", {"online": False}, snapshot([
        "db2, cluster: expected db1 online; found it is not. What to do: check `crm_mon -1` and the journal of db1"])),
])  # fmt: skip
def test_of_the_cluster(path, value, wanted):
    assert told("cluster", broken(path, value)) == wanted


@pytest.mark.parametrize(("path", "value", "wanted"), [
    ("both:cluster:running", False, snapshot(['db1, fencing: expected Pacemaker running; found it does not run. What to do: start it', 'db2, fencing: expected Pacemaker running; found it does not run. What to do: start it'])),
    ("db1:cluster:resources:fence-db2", {"node": None, "active": False, "failed": False}, snapshot(['db1, fencing: expected fence-db2 started; found it is not. What to do: `crm_mon -1` shows its failure; ask the BMC by hand: `salt-call ipmitool.power_status 10.20.0.102`'])),
    ("db1:cluster:resources:fence-db2", {"node": "db1", "active": True, "failed": True}, snapshot(['db1, fencing: expected fence-db2 started; found it is not. What to do: `crm_mon -1` shows its failure; ask the BMC by hand: `salt-call ipmitool.power_status 10.20.0.102`'])),
    ("db1:cluster:resources", {}, snapshot(['db1, fencing: expected fence-db2 started; found no such device. What to do: `crm_mon -1` shows its failure; ask the BMC by hand: `salt-call ipmitool.power_status 10.20.0.102`'])),
    ("both:cluster:resources:fence-db2", {"node": "db2", "active": True, "failed": False}, snapshot([
        "db1, fencing: expected fence-db2 not on its own target; found it runs on db2. "
        "What to do: the location constraint is missing; run hadb.orch again"])),
    ("db2:bmc", {"power": "off"}, snapshot(["db2, fencing: expected the BMC of db1 to answer 'power is on'; found off. What to do: check address, account and password under hadb:nodes:db1:bmc, and that IPMI over LAN is enabled"])),
    ("db2:bmc", {"not_installed": True}, snapshot(['db2, fencing: expected its programs; found not all are installed. What to do: `salt db2 state.apply hadb`'])),
])  # fmt: skip
def test_of_fencing(path, value, wanted):
    assert told("fencing", broken(path, value)) == wanted


FAILURES = "What to do: `crm_mon -1rf` shows failures; `crm resource start db` if an operator stopped it"
DO_NOT_MOUNT = "found the opposite. What to do: do not mount by hand; check `crm_mon -1rf`"
LOOK = "found the opposite. What to do: `ip addr` and `crm_mon -1rf`"


@pytest.mark.parametrize(("path", "value", "wanted"), [
    ("both:cluster:running", False, snapshot([
        "cluster, placement: expected Pacemaker running; found it runs nowhere. What to do: start it on both nodes"])),
    ("both:cluster", cluster(owner=None, holds=["db: stopped", "db2: standby"]), snapshot(['cluster, placement: expected db-lvm, db-fs, vip-nova, vip-glance, db-server running; found stopped (db: stopped; db2: standby). What to do: `crm_mon -1rf` shows failures; `crm resource start db` if an operator stopped it'])),
    ("both:cluster:resources:vip-glance:node", None, snapshot(['cluster, placement: expected vip-glance running; found stopped. What to do: `crm_mon -1rf` shows failures; `crm resource start db` if an operator stopped it'])),
    # Not yet in the CIB is not running either.
    ("both:cluster:resources", {}, snapshot(['cluster, placement: expected db-lvm, db-fs, vip-nova, vip-glance, db-server running; found stopped. What to do: `crm_mon -1rf` shows failures; `crm resource start db` if an operator stopped it'])),
    ("both:cluster:resources:vip-nova:node", "db2", snapshot([
        "cluster, placement: expected all of the group on one node; found {'db-lvm': 'db1', 'db-fs': 'db1', "
        "'vip-nova': 'db2', 'vip-glance': 'db1', 'db-server': 'db1'}. What to do: `crm_mon -1rf` on either node"])),
    ("both:volume:mounted_at", [], [f"db1, placement: expected /dbmnt mounted; {DO_NOT_MOUNT}"]),
    ("both:volume:mounted_at", ["/mnt", "/dbmnt"], snapshot(['db2, placement: expected /dbmnt not mounted; found the opposite. What to do: do not mount by hand; check `crm_mon -1rf`'])),
    ("db1:system:interfaces", {"lo": [], "vec0": ["10.20.0.11/24", VIPS[0]]}, snapshot(['db1, placement: expected vip-glance here; found the opposite. What to do: `ip addr` and `crm_mon -1rf`'])),
    ("db2:system:interfaces", {"lo": ["10.20.0.51/32"], "vec0": []}, snapshot(['db2, placement: expected vip-glance not here; found the opposite. What to do: `ip addr` and `crm_mon -1rf`'])),
])  # fmt: skip
def test_of_the_placement(path, value, wanted):
    assert told("placement", broken(path, value)) == wanted


def test_the_placement_is_asked_of_the_node_whose_pacemaker_runs():
    assert told("placement", broken("db1:cluster:running", False)) == []


def test_of_the_clients_each_account_at_each_address():
    refused = {"account": "glance", "address": "10.20.0.51", "ok": False, "error": "Access denied"}
    facts = broken(
        "db2:clients", [{"account": "nova", "address": "10.20.0.50", "ok": True}, refused, refused]
    )
    assert told("clients", facts) == snapshot(
        [
            "db2, clients: expected glance to reach the database at 10.20.0.51:3306; found Access denied. What to do: check the VIP, the firewall and the account's password and hosts",
            "db2, clients: expected glance to reach the database at 10.20.0.51:3306; found Access denied. What to do: check the VIP, the firewall and the account's password and hosts",
        ]
    )


def test_of_every_topic_that_is_missing_or_cannot_be_read():
    facts = whole()
    facts["db2"] = {"cluster": {"error": "crm_mon failed"}, "volume": volume()}
    assert told("placement", facts) == snapshot(
        [
            "db2, placement: cluster cannot be read: crm_mon failed",
            "db2, placement: system cannot be read: the node did not report it",
        ]
    )
