"""Every code of the runbook that a node reports is a row of the table, and each command reports it as the row says."""

from __future__ import annotations

import fcntl
import json
import os
import re
import time

import pytest
from fake_host import TIMEOUT, WWID, Host, group
from fake_master import GOOD, FakeMaster, both
from harms import (
    HARMS,
    KEY,
    LISTENS,
    NEW_KEY,
    bond,
    differing,
    lose_gateway,
    outgrow,
    with_certificate,
    with_one_bond,
    with_option,
    with_redfish,
    with_sbd,
    with_slow_paths,
)

import hadb_clusters
import hadb_core.host
from documents import ROOT
from hadb_core import notices
from hadb_core.checks import (
    activation,
    fresh,
    heartbeat,
    network,
    pacemaker,
    run,
    sbd,
    server,
    storage,
    table,
)
from hadb_core.checks.table import ACTIVE, PASSIVE, By
from hadb_core.effects import attributes, watchdog
from hadb_core.findings import finding
from hadb_core.monitor import fencing, relay, release, schedule
from hadb_core.ops import volume
from hadb_core.port import instance
from support import load

LABELS = 'cluster="nova-db",vip="10.20.0.50"'
RUNBOOK = (ROOT / "docs/runbook.md").read_text()
OF_NODES = re.findall(
    r"(?m)^### (.+)$", RUNBOOK[RUNBOOK.index("\n## Codes: ") : RUNBOOK.index("\n## Codes: check, verify")]
)
# What changed `hadb-health` in 1.1.0, and a hung system disk. No other code may.
DEGRADING = {
    *("storage-stalled", "network-lost", "network-unsteady", "gateway-lost", "volume-unseen", "mount-point"),
    *("agent-missing", "server-unstartable", "port-taken", "root-read-only", "disk-full", "server-older"),
    *("apparmor", "key-differs", "system-disk-hung"),
}
# Rows of both roles, where this harm shows on one: the passive node compares its files, and fences the active one.
ONLY_ON = {"there is no interface vec0 for the VIPs": PASSIVE, "fence-device": PASSIVE}
ONLY_ON["file-differs"] = ONLY_ON["cannot use the directory"] = PASSIVE
# Verify has a proof for these, under that proof's code.
PROOFS = {"node-outdated": "cluster", "fence-device": "fencing"}
# Errors that verify only warns of: somebody wants a standby, and the others end by themselves.
PASSING = ("standby", "node-joining", "heartbeat-silent")


def roles(harm):
    row = table.row(harm.code)
    role = ONLY_ON.get(harm.code) or ONLY_ON.get(harm.words) or (row.role if row else ACTIVE)
    return [one for one in (ACTIVE, PASSIVE) if role in (one, table.BOTH)]


@pytest.fixture
def passive(monkeypatch, tmp_path):
    return Host(monkeypatch, tmp_path, is_active=False)


@pytest.fixture
def active(monkeypatch, tmp_path):
    return Host(monkeypatch, tmp_path, is_active=True)


def runners(host, **of_db2):
    """The results of status, verify and check on a master whose nodes answer as this one does."""
    facts = host.facts()
    facts["db1"]["feature_set"] = "3.20.0"
    facts["db2"] |= {"feature_set": "3.20.0", **of_db2}
    master = FakeMaster(hadb_facts=facts, hadb_version=both(GOOD))
    host.patch.setattr("hadb_remote.master_for", lambda opts, cluster=None: master.master)
    host.patch.setattr(hadb_clusters, "with_a_pillar", lambda opts: {})
    module = load("_runners/hadb.py", opts={"id": "salt_master"})
    return {verb: getattr(module, verb)() for verb in ("status", "verify", "check")}


def gives_up_luns(host):
    """Whether db1 would leave the database to this node."""
    host.attributes[fencing.ATTRIBUTE, host.name] = fencing.PROVEN
    host.node.name = "db1"
    return release.obstacle(host.node) == ""


def codes(found):
    return [one["code"] for one in found]


def test_the_runbook_the_table_and_the_harms_have_the_same_codes():
    assert (
        sorted(OF_NODES) == sorted({row.code for row in table.CHECKS}) == sorted({one.code for one in HARMS})
    )


def test_rows_of_one_code_have_one_severity():
    assert all(row.severity == table.severity(row.code) for row in table.CHECKS)


@pytest.mark.parametrize("is_active", [True, False], ids=[ACTIVE, PASSIVE])
def test_a_healthy_node_reports_nothing(monkeypatch, tmp_path, is_active):
    host = Host(monkeypatch, tmp_path, is_active).start()
    host.watch()
    results = runners(host)
    assert host.line() == results["status"]["cluster"] == "OK: database on db1, db2 can take over"
    assert (results["status"]["findings"], host.health) == ([], notices.GOOD)
    assert (
        codes(results["verify"]["findings"]) == ["one-fencing-level"] and "retcode" not in results["verify"]
    )
    assert "hadb_finding" not in host.metrics() and f"hadb_service_ok{{{LABELS}}} 1" in host.metrics()
    assert is_active or gives_up_luns(host)


@pytest.mark.parametrize(
    ("harm", "role"),
    [pytest.param(one, role, id=f"{one.code}-{role}") for one in HARMS for role in roles(one)],
)
def test_each_command_reports_a_fault_as_its_row_says(monkeypatch, tmp_path, harm, role):
    host, row = Host(monkeypatch, tmp_path, role == ACTIVE), table.row(harm.code)
    harm.act(host)
    harm.later(host.start())
    host.watch(40)
    results = runners(host, **({"feature_set": "3.16.2"} if harm.code == "node-outdated" else {}))
    severity = "error" if (row.severity, role) == ("down", PASSIVE) else row.severity
    where = "cluster" if harm.code == "one-fencing-level" else host.name

    def reports(verb):
        found = [one for one in results[verb]["findings"] if one["code"] == harm.code]
        assert all((one["severity"], one["node"]) == (severity, where) for one in found), found
        return any(harm.words in one["found"] for one in found)

    assert reports("status") == (row.every is not By.VERIFY)
    assert results["status"]["cluster"].startswith("OK: ") == (row.every is By.VERIFY)
    assert results["status"]["cluster"].startswith("DOWN: ") == (severity == "down")
    if harm.code != "node-outdated":
        assert host.line() == results["status"]["cluster"]
    if harm.code in PROOFS:
        assert PROOFS[harm.code] in codes(results["verify"]["findings"])
    else:
        assert reports("verify") and reports("check")
        assert harm.words in "".join(said for said in results["verify"].values() if isinstance(said, str))
        assert ("retcode" in results["verify"]) == (severity != "warning" and harm.code not in PASSING)
    series = f'hadb_finding{{{LABELS},code="{harm.code}",severity="{severity}"}} 1\n'
    assert (series in host.metrics()) == (row.every not in (By.STATUS, By.VERIFY))
    if role == PASSIVE:
        assert (host.health != notices.GOOD) == (harm.code in DEGRADING)
        if row.every is not By.STATUS:
            assert gives_up_luns(host) == (harm.code not in DEGRADING)
    elif harm.code not in ("storage-stalled", "network-lost", "gateway-lost"):
        assert host.health == notices.GOOD


@pytest.mark.parametrize("hangs", [True, False])
@pytest.mark.parametrize(("is_active", "says"), [(True, "cannot take over"), (False, "can take over")])
def test_a_peer_without_its_system_disk_is_not_ok_whatever_it_has_published(
    monkeypatch, tmp_path, is_active, says, hangs
):
    host = Host(monkeypatch, tmp_path, is_active).start()
    host.watch()
    host.monitor._clients.relay.told[relay.SYSTEM_DISK].put((hangs, 0))
    host.monitor._peer_stall.look()
    host.watch(1)
    assert host.line().startswith(f"WARNING: database on db1, db2 {says}")
    assert f"the system disk of {host.other} {'hangs' if hangs else 'takes no writes'}" in host.line()
    host.watch(3)
    assert host.line().startswith("OK: ")


def test_only_a_hung_system_disk_beside_a_silent_server_on_a_working_volume_holds_a_node_up(active):
    monitor = active.start().monitor
    active.server_answers = False
    active.watch()
    assert not monitor._is_held_up()
    monitor._system_disk._writing_since = 0
    assert monitor._is_held_up()
    monitor._clients._written_at = 0
    assert not monitor._is_held_up()
    monitor._clients._written_at = monitor._server._next_probe = active.node.now
    assert not monitor._is_held_up()


def test_all_faults_are_reported_at_once_also_beside_a_check_that_cannot_tell(passive):
    passive.answers["vgs"] = TIMEOUT
    passive.write("sockets/tcp", LISTENS)
    passive.remove("my.cnf")
    passive.start().watch()
    expected = ["server-unstartable", "port-taken", "check-failed"]
    assert codes(passive.unfit()) == expected
    assert sorted(codes(runners(passive)["status"]["findings"])) == sorted(expected)


@pytest.mark.parametrize(("reservations", "says"), [(False, "cannot take over"), (True, "can take over")])
def test_a_bmc_with_another_key_prevents_a_takeover_where_nothing_else_fences(passive, reservations, says):
    with_redfish(KEY, reservations=reservations)(passive)
    passive.start().watch()
    assert passive.line().startswith("OK: ")
    with_redfish(NEW_KEY, reservations=reservations)(passive)
    passive.watch(11)
    assert passive.line().startswith(f"WARNING: database on db1, db2 {says}")
    assert f"`salt-run hadb.rotate bmc=db1 fingerprint={NEW_KEY}`" in passive.line()


def test_the_stock_redfish_agent_of_an_unfinished_upgrade_is_reported(passive):
    passive.answers["crm_mon"] = re.sub(
        "stonith:fence_[a-z]+", "stonith:fence_redfish", passive.answers["crm_mon"]
    )
    passive.start().watch()
    assert "fence-db1 still uses fence_redfish" in passive.line()


def test_a_check_that_cannot_tell_is_reported_once_that_has_lasted(passive):
    passive.answers["vgs"] = TIMEOUT
    passive.start().watch(schedule.PATIENCE)
    assert passive.line().startswith("OK: ")
    passive.watch(2)
    assert passive.line().endswith("(docs/runbook.md#check-failed)") and "(on db2)" in passive.line()
    passive.answers["vgs"] = group()
    passive.watch(6)
    assert passive.line().startswith("OK: ")


def test_an_old_finding_neither_passes_nor_stays_when_its_check_cannot_tell(passive):
    passive.answers["vgs"] = (5, "")
    passive.start().watch(5)
    passive.answers["vgs"] = TIMEOUT
    for _ in range(schedule.PATIENCE + 5):
        passive.watch(1)
        assert passive.line().startswith("WARNING: ")
    assert "#check-failed" in passive.line() and passive.health == notices.GOOD and gives_up_luns(passive)


def test_a_check_that_never_ends_delays_no_other_and_is_not_started_again(passive):
    started, at_once = [], schedule.threading.Thread

    def thread(target, args, daemon):
        if args[0].function is not storage.volume_group:
            return at_once(target, args, daemon)
        return at_once(started.append, args[:1], daemon)

    schedule.threading.Thread = thread
    passive.start().watch(10)
    assert passive.health == notices.DEGRADED, "a node is not good before it has been checked"
    passive.watch(60)
    assert "cannot tell: it does not end" in passive.line() and passive.health == notices.GOOD
    passive.write("sockets/tcp", LISTENS)
    passive.watch(6)
    assert "#port-taken" in passive.line() and len(started) == 1


def test_a_lost_gateway_keeps_the_passive_node_from_taking_over_only_where_the_active_one_has_it(passive):
    lose_gateway(passive.start())
    passive.watch(10)
    assert "db2 cannot take over" in passive.line()
    passive.attributes[notices.SERVICE, "db1"] = passive.attributes[notices.SERVICE, "db2"]
    assert "db2 can take over" in passive.line()


@pytest.mark.parametrize("code", ["no-such-row", "path-lost"])
def test_a_code_that_no_row_expects_of_a_check_is_a_bug(code):
    rows = [row for row in table.CHECKS if row.function is server.port]
    assert code in run.attempt(lambda _node: [finding(code, "it is wrong", "")], rows, None).error


def test_a_bug_in_a_check_is_a_finding(passive):
    passive.answers["-m icmap"] = lambda *_: {}["resources"]
    (one,) = passive.unfit()
    assert one["warning"] and one["found"].endswith("cannot tell: KeyError: 'resources'")


def test_without_multipathd_the_kernels_word_counts_and_the_rest_is_unknown(passive):
    passive.answers["multipathd"] = (1, "error -104 receiving packet")
    passive.write("block/sda/device/state", "transport-offline")
    assert codes(passive.unfit()) == ["path-lost", "check-failed"]


def test_a_failover_does_not_change_the_health_of_either_node(active):
    active.start().watch()
    active.remove("dev/db-vg")
    active.write("mountinfo")
    active.remove("dbmnt/mysql")
    for _ in range(40):
        active.watch(1)
        assert active.health == notices.GOOD


def test_what_a_check_found_across_a_failover_is_discarded(passive):
    def take_over(*_):
        if not passive.node.has_volume():
            passive.write("dev/db-vg/db-vol")
        return 5, ""

    passive.answers["vgs"] = take_over
    passive.start().watch(3)
    assert "volume-unseen" not in passive.attributes[notices.SERVICE, "db2"]


@pytest.mark.parametrize("is_active", [True, False], ids=[ACTIVE, PASSIVE])
def test_an_idle_node_starts_few_programs(monkeypatch, tmp_path, is_active):
    host = Host(monkeypatch, tmp_path, is_active).start()
    host.watch(10)
    host.ran.clear()
    host.watch(300)
    programs = [argv[0].rpartition("/")[2] for argv in host.ran if argv[0] != "attrd_updater"]
    expected = (
        {"vgs": 1, "multipathd": 10, "mariadb": 5}
        if is_active
        else {"vgs": 10, "multipathd": 10, "corosync-cmapctl": 10}
    )
    assert {name: programs.count(name) for name in programs} == expected


def test_a_node_does_not_take_its_peers_attribute_for_its_own(passive):
    passive.attributes |= {(notices.FITNESS, "db1"): "the peer's", (notices.FITNESS, "db2"): "its own"}
    assert attributes.asked(passive.run_all, notices.FITNESS) == "its own"


def test_the_server_is_asked_under_another_name_and_again_only_after_a_change(passive):
    def asked():
        return [argv[0].rpartition("/")[2] for argv in passive.ran if "--help" in argv]

    passive.start().watch()
    assert asked() == ["hadb-trial"]
    passive.append("my.cnf", "[mysqld]\nback_log = 7\n")
    passive.watch()
    assert len(asked()) == 2


def test_a_repair_shows_within_seconds(passive):
    passive.answers["vgs"] = (5, "")
    passive.start().watch(200)
    passive.answers["vgs"] = group()
    passive.watch(6)
    assert passive.health == notices.GOOD


def test_lvm_is_not_asked_while_a_lun_has_no_path_or_the_volume_is_being_made(passive):
    passive.answers["vgs"] = (5, "")
    for disk in ("sda", "sdb"):
        passive.write(f"block/{disk}/device/state", "blocked")
    assert codes(passive.unfit(storage)) == ["lun-unseen"]
    for disk in ("sda", "sdb"):
        passive.write(f"block/{disk}/device/state", "live")
    passive.remove("cib.xml")
    assert passive.unfit(storage) == []


def test_a_filter_that_hides_the_volume_group_is_named(passive):
    passive.answers |= {"vgs": (5, ""), "lvmconfig": 'devices {\n\tfilter=["r|.*|"]\n}'}
    (one,) = passive.unfit()
    assert f"hides LUN {WWID} from LVM" in one["remedy"]


@pytest.mark.parametrize(
    ("word", "answer", "words"),
    [
        ("--ping", (1, ""), "udev does not answer"),
        ("lvm systemid", "  system ID: ", "system ID is '' instead of db2"),
        ("vgchange", (5, ""), "LVM would not hand db-vg over"),
    ],
)
def test_verify_rehearses_the_change_of_the_owner(passive, word, answer, words):
    assert passive.unfit(activation) == []
    passive.answers[word] = answer
    (one,) = passive.unfit(activation)
    assert words in one["found"] and not one["warning"]


def test_a_closed_listing_of_tmpdir_and_a_crowded_run_keep_no_failover_from_being_tried(passive):
    (passive.home / "scratch").mkdir(mode=0o333)
    with_option("tmpdir = {home}/scratch")(passive)
    passive.space.append({"path": "/run", "space": 98, "inodes": 1})
    assert codes(passive.unfit()) == ["disk-filling"]


def test_a_driver_that_can_be_loaded_is_loaded(passive):
    passive.write("filesystems")
    passive.answers["modprobe fs-ext4"] = lambda *_: passive.write("filesystems", "\text4\n") and ""
    assert passive.unfit(activation) == []


@pytest.mark.parametrize(
    ("disabled", "found"), [("0", []), ("1", ["network-lost"]), (None, ["network-lost"])]
)
def test_an_ipv6_vip_needs_ipv6_on_its_interface(passive, disabled, found):
    next(iter(passive.document["vips"].values()))["address"] = "fd00::50"
    if disabled:
        passive.write("ipv6/vec0/disable_ipv6", f"{disabled}\n")
    assert codes(passive.unfit(network)) == found


def test_a_holder_of_the_port_that_is_being_started_is_no_other_program(passive):
    passive.write("sockets/tcp", LISTENS)
    (passive.home / "run").mkdir()
    turn = os.open(instance.STATE, os.O_RDONLY)
    fcntl.flock(turn, fcntl.LOCK_EX)
    assert passive.unfit() == []
    os.close(turn)
    assert codes(passive.unfit()) == ["port-taken"]


def test_a_key_that_the_active_node_has_lost_is_no_difference(passive):
    differing("file_key_management_filename")(passive)
    passive.start().watch(2)
    for theirs in (passive.attributes[notices.FILES, "db2"], "file_key_management_filename=absent", ""):
        passive.attributes[notices.FILES, "db1"] = theirs
        assert passive.unfit() == []


def test_a_short_lived_certificate_is_no_standing_warning(passive):
    # More than a quarter of its 41 days is left.
    with_certificate(days=11)(passive)
    passive.start().watch(2)
    assert passive.unfit() == [] and "hadb_certificate_end_timestamp_seconds" in passive.metrics()


@pytest.mark.parametrize(
    ("how", "is_lost"),
    [
        ({"second": ("1", "down", "1")}, False),
        ({"second": ("0", "down", "0")}, True),
        ({"mode": "balance-rr 0", "second": ("1", "down", "1")}, True),
        ({"mode": "802.3ad 4", "arp_interval": 0, "second": ("1", "up", "1")}, False),
        ({"name": "bond0", "arp_interval": 0}, True),
        ({"name": "bond0", "arp_interval": 0, "second": ("0", "down", "0")}, False),
        ({"name": "bond9"}, False),
    ],
    ids=["idle", "dead since the boot", "silent", "lacp", "under a vlan", "never cabled", "not ours"],
)
def test_a_bond_lacks_a_cable_only_where_it_should_have_one(passive, how, is_lost):
    bond(passive, **how)
    passive.link("net/vec0/lower_bond0", "net/bond0")
    assert codes(passive.unfit(network)) == ["bond-cable-lost"] * is_lost


@pytest.mark.parametrize(
    ("how", "found"),
    [
        ({"links": ["vec1"]}, []),
        ({"mode": "active-backup 1"}, ["bond-unwatched"]),
        ({"mode": "active-backup 1", "arp_interval": 200}, []),
        ({"mode": "active-backup 1", "arp_interval": 200, "arp_missed_max": 9}, ["token-below-bond"]),
        ({"mode": ""}, ["check-failed"] * 2),
    ],
    ids=["an independent link", "only miimon", "arp", "patient arp", "unreadable"],
)
def test_a_bond_under_the_whole_heartbeat_is_judged_by_its_real_timers(passive, how, found):
    with_one_bond(passive, **how)
    assert codes(passive.unfit(heartbeat)) == found


@pytest.mark.parametrize(
    ("actor", "partner", "found"),
    [
        (63, 63, ["token-below-bond"]),
        (63, 61, ["bond-unwatched"]),
        (143, 55, ["bond-cable-lost", "token-below-bond"]),
        (71, 1, ["bond-cable-lost", "token-below-bond"]),
    ],
    ids=["aggregated", "slow switch", "just gone silent", "silent"],
)
def test_an_lacp_port_is_judged_by_both_of_its_ends(passive, actor, partner, found):
    bond(passive, "bond0", second=("1", "up", "1"))
    with_one_bond(passive)
    for port, states in {"eth0": (63, 63), "eth1": (actor, partner)}.items():
        for end, state in zip(("actor", "partner"), states, strict=True):
            passive.write(f"net/{port}/bonding_slave/ad_{end}_oper_port_state", f"{state}\n")
    assert codes(passive.unfit(network) + passive.unfit(heartbeat)) == found


def test_a_token_below_the_bond_is_reported_until_corosync_has_reloaded_and_costs_no_query(active):
    with_one_bond(active)
    active.start().watch(35)
    active.ran.clear()
    active.watch(65)
    assert "#token-below-bond" in active.line() and "icmap" not in str(active.ran)
    active.write("corosync.conf", active.of_corosync("pair.conf").replace("token: 3000", "token: 6500"))
    active.watch(35)
    assert "#token-below-bond" in active.line()
    active.answers["-m icmap"] = active.answers["-m icmap"].replace(
        "token (u32) = 3000", "token (u32) = 6500"
    )
    active.watch(35)
    assert "#token-below-bond" not in active.line()


def test_a_token_below_the_sites_own_bond_is_refused_only_before_the_build(passive):
    with_one_bond(passive)
    site = {**passive.document, "heartbeat": {**passive.document["heartbeat"], "manage": False}}
    assert fresh.refusals(passive.run_all, site) == []
    passive.remove("cib.xml")
    (one,) = fresh.refusals(passive.run_all, site)
    assert "`token: 4500`" in one["remedy"]


def test_the_buffer_pool_is_too_small_only_at_its_default_and_beside_unused_memory(active):
    outgrow(active)
    (one,) = active.unfit()
    assert "`innodb_buffer_pool_size: 1792M`" in one["remedy"]
    active.write("meminfo", "MemTotal:        8192000 kB\nMemAvailable:     900000 kB\n")
    assert active.unfit() == []
    active.write("meminfo", "MemTotal:        8192000 kB\nMemAvailable:    6144000 kB\n")
    active.append("my.cnf", "[mysqld]\ninnodb_buffer_pool_size = 256M\n")
    assert active.unfit() == []


def test_a_stopped_corosync_is_no_finding_of_its_links_and_a_hung_one_is_unknown(passive):
    passive.answers |= {"corosync-cmapctl": TIMEOUT, "pgrep": (1, "")}
    assert passive.unfit(heartbeat) == []
    passive.answers["pgrep"] = "812"
    assert codes(passive.unfit(heartbeat)) == ["check-failed"] * 2


def test_an_agent_that_only_the_cib_names_is_missed_by_verify(passive):
    passive.answers["--list-agents"] = passive.answers["--list-agents"].replace("LVM-activate", "other")
    (one,) = passive.unfit(pacemaker)
    assert (one["found"], one["warning"]) == ("agents are missing: ocf:heartbeat:LVM-activate", False)


def test_a_stopped_pacemaker_cannot_tell_unless_there_is_no_cluster_yet(passive):
    passive.answers["cibadmin"] = (102, "")
    assert codes(passive.unfit(pacemaker)) == ["check-failed"]
    passive.remove("cib.xml")
    assert passive.unfit(pacemaker) == []


def test_readiness_has_what_the_storage_checks_read(active):
    active.answers["multipathd"] = "sda ready\nsdb faulty"
    assert volume.readiness(hadb_core.host.Host(run_all=active.run_all), active.document) == {
        "luns": {WWID: {"paths": {"sda": "running", "sdb": "faulty"}, "multipath": WWID}},
        "volume": {"exists": True, "missing": 0, "system_id": "db1", "hidden": ""},
        "mount_point": {"foreign": "", "link": "", "entries": []},
        "type": "ext4",
        "errors": 0,
        "space": [],
    }


def test_a_time_zone_that_was_changed_after_the_minion_began_counts(passive, monkeypatch):
    passive.answers["--protocol=tcp"] = json.dumps({"version": "11.8.9", "zone": "SYSTEM", "offset": 0})
    with monkeypatch.context() as zone:
        zone.setenv("TZ", "UTC0")
        assert passive.unfit() == []
        zone.setenv("TZ", "JST-9")
        (reason,) = passive.unfit()
    time.tzset()
    assert reason["found"].endswith("NOW() would jump by 540 minutes")


def test_without_its_account_the_server_is_not_asked(passive):
    passive.document["database"]["user"] |= {"name": "nobody-knows-it", "uid": 4_000_000_000}
    assert codes(passive.unfit(server)) == ["server-unstartable"]
    assert not any("--help" in argv for argv in passive.ran)


def test_a_file_of_corosync_that_changes_later_is_compared_again(active):
    active.start().watch()
    active.write("corosync.conf", active.of_corosync("pair.conf").replace("5406", "6000"))
    active.watch(31)
    assert "#corosync-restart-due" in active.line()
    active.answers["-m icmap"] = active.answers["-m icmap"].replace("5406", "6000")
    active.watch(6)
    assert active.line().startswith("OK: ")


def test_a_safe_sbd_reports_nothing(active):
    with_sbd(sync_timeout=35000)(active)
    assert active.unfit() == []


def test_the_holder_of_the_watchdog_is_not_searched_while_sbd_runs(active, monkeypatch):
    with_sbd()(active)
    monkeypatch.setattr(watchdog, "_holder", lambda *_: pytest.fail("all open files are searched"))
    assert list(sbd.safety(fresh.node(active.run_all, active.document))) == []


def test_the_measured_path_failover_replaces_one_in_the_settings(passive):
    with_slow_paths(passive)
    node = fresh.node(passive.run_all, passive.document)
    node.timers["path_failover"] = 0
    assert "operation-below-path" in [one.code for one in storage.patience(node)]


def test_paths_that_outlast_a_timeout_are_refused_only_before_the_build(passive):
    with_slow_paths(passive)
    assert fresh.refusals(passive.run_all, passive.document) == []
    passive.remove("cib.xml")
    remedies = [one["remedy"] for one in fresh.refusals(passive.run_all, passive.document)]
    assert len(remedies) == 2 and all("`max_pause: 180`" in one for one in remedies)


def test_a_server_that_comes_up_during_a_slow_turn_of_the_monitor_has_had_no_outage(active, monkeypatch):
    starting = (active.home / "s").rename(active.home / "s.new")
    active.start().server_answers = False
    active.watch()
    assert "server-silent" in active.attributes[notices.SERVICE, "db1"]

    def tick(_is_active):
        starting.rename(active.home / "s")
        return []

    monkeypatch.setattr(active.monitor._checks, "tick", tick)
    active.watch(1)
    assert active.attributes["hadb-outage", "db1"] == "over"
    assert active.attributes[notices.SERVICE, "db1"] == notices.WELL
