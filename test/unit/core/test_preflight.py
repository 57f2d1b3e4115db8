"""The preflight lets blank and own nodes pass, and names everything else."""

from __future__ import annotations

from typing import Any

import pytest
from core_shapes import NODES
from facts import BMC, GIB, WWID, lun, system
from inline_snapshot import snapshot

from documents import changed, document, load
from hadb_core.findings import report
from hadb_core.orch.preflight import check, warnings
from hadb_core.pillar.document import digest, placeholders


def blank():
    return {
        node: {"system": system(node), "luns": [lun()], "bmc": dict(BMC), "cipher_zero": {"refused": True}}
        for node in ("db1", "db2")
    }


def said(facts):
    return "\n".join(map(str, check(document(), facts)))


def test_blank_nodes_pass():
    assert said(blank()) == ""


def test_a_silent_node_is_named():
    facts = blank()
    del facts["db2"]
    assert "db2, minion: no answer" in said(facts)


def test_what_cannot_be_read_is_never_taken_for_absent():
    facts = blank()
    facts["db1"]["luns"] = {"error": "wipefs failed"}
    assert "db1, luns: cannot be read: wipefs failed" in said(facts)


def test_nobody_is_a_stranger_while_a_member_has_not_told_its_addresses():
    facts = blank()
    facts["db2"]["system"]["neighbours"]["10.20.0.50"] = facts["db1"]["system"]["hardware"][0]
    assert said(facts) == ""
    facts["db1"] = {"minion": {"error": "no answer"}}
    assert "vip" not in said(facts)
    facts = blank()
    facts["db2"]["system"]["neighbours"]["10.20.0.50"] = "aa:bb"
    assert "found an answer from aa:bb" in said(facts)


@pytest.mark.parametrize(
    ("change", "wanted"),
    [
        ({"hostname": "localhost"}, "db2, name: expected host name db2; found localhost"),
        ({"digest": "other"}, "db2, pillar: expected the pillar that the master has"),
        ({"salt": "3006.9"}, "db2, salt: expected Salt 3006.17 or newer; found 3006.9"),
        ({"salt": "3005"}, "db2, salt: expected Salt"),
        ({"core": "0.0.1"}, "cluster, modules: expected one version"),
        ({"time": 1060.0}, "cluster, clocks: expected clocks at most 10 s apart; found 60 s"),
        (
            {"interfaces": {"vec0": ["10.20.0.12/24"], "vec1": []}},
            "db2, network: expected the interface vec2",
        ),
        (
            {"interfaces": {"vec0": ["10.9.0.12/24"], "vec1": [], "vec2": []}},
            "expected 10.20.0.50 in a network of vec0",
        ),
        ({"neighbours": {"10.20.0.50": "52:54:00:00:00:99"}}, "db2, vip: expected nobody else at 10.20.0.50"),
    ],
)
def test_names_what_is_wrong_with_a_system(change, wanted):
    facts = blank()
    facts["db2"]["system"] |= change
    assert wanted in said(facts)


@pytest.mark.parametrize("version", ["3006.24", "3006.17", "3007.14", "3008.3", "3008.0", "3009.1"])
def test_good_salt_versions_pass(version):
    facts = blank()
    facts["db1"]["system"]["salt"] = version
    assert said(facts) == ""


def test_a_vip_on_or_remembered_from_one_of_the_nodes_is_not_foreign():
    facts = blank()
    facts["db2"]["system"]["neighbours"]["10.20.0.50"] = "52:54:00:00:00:11"
    assert said(facts) == ""


def test_ids_may_be_free_or_right_but_not_another():
    facts = blank()
    facts["db1"]["system"]["ids"]["user"] = {"number_of_name": 3306, "name_of_number": "mysql"}
    assert said(facts) == ""
    facts["db1"]["system"]["ids"]["user"] = {"number_of_name": 110, "name_of_number": None}
    assert "db1, user: expected user mysql with id 3306; found id 110" in said(facts)
    facts["db1"]["system"]["ids"]["user"] = {"number_of_name": None, "name_of_number": "alice"}
    assert "expected id 3306 free for user mysql; found it belongs to alice" in said(facts)


def test_a_missing_small_or_unequal_lun_is_named():
    facts = blank()
    facts["db2"]["luns"] = []
    assert f"db2, storage: expected the LUN {WWID}" in said(facts)
    facts["db2"]["luns"] = [lun(size=GIB)]
    assert "expected 360014051000000000000000000000000 with at least 3000000000 bytes" in said(facts)
    assert "cluster, storage: expected one size" in said(facts)


def test_a_lun_with_a_foreign_filesystem_is_refused_and_named():
    facts = blank()
    facts["db1"]["luns"] = [
        lun(
            signatures=[
                {"type": "xfs", "usage": "filesystem", "offset": 0, "device": "/dev/sda", "label": ""}
            ]
        )
    ]
    text = said(facts)
    assert WWID in text
    assert "xfs" in text
    assert "hadb never erases anything" in text


@pytest.mark.parametrize(
    ("topic", "value", "wanted"),
    [
        ("bmc", {"power": "no answer (timeout)"}, "the BMC of db2 to answer"),
        ("bmc", {"power": "off"}, "the BMC of db2 to answer 'power is on'; found off"),
        ("cipher_zero", {"refused": False}, "the BMC of db2 to refuse cipher suite 0"),
        ("cipher_zero", {"error": "no answer"}, "cipher_zero: cannot be read: no answer"),
    ],
)
def test_fencing_is_looked_at_from_the_other_node(topic, value, wanted):
    facts = blank()
    facts["db1"][topic] = value
    assert wanted in said(facts)


def test_a_login_that_fails_is_told_once():
    facts, why = blank(), "the BMC does not support cipher suite 17"
    facts["db1"]["bmc"] = {
        "power": "unknown",
        "faults": [{"found": why, "remedy": "cipher: 3", "warning": False}],
    }
    facts["db1"]["cipher_zero"] = {"error": why}
    assert said(facts).count(why) == 1


def test_cables_that_cannot_be_configured_are_found_once():
    facts = blank()
    facts["db1"]["system"]["cables"] = [
        {"found": "this node's network is not managed by ifupdown", "remedy": "install it"}
    ]
    assert said(facts) == snapshot(
        "db1, network: expected heartbeat interfaces that can be configured; found this node's network is not managed by ifupdown. What to do: install it"
    )
    del facts["db1"]["system"]["interfaces"]["vec1"]
    assert said(facts).count("db1, network") == 1


def test_a_bmc_that_cannot_be_asked_yet_is_no_finding():
    facts = blank()
    facts["db1"]["bmc"] = {"not_installed": True}
    assert said(facts) == ""


def blank_told() -> dict[str, Any]:
    return {
        node: {"system": system(node), "luns": [lun()], "bmc": dict(BMC), "cipher_zero": {"refused": True}}
        for node in NODES
    }


def told(facts: dict[str, Any], settings: dict[str, Any] | None = None) -> list[str]:
    return report(check(settings or document(), facts)).splitlines()


def of_db2(change: dict[str, Any], topic: str = "system") -> list[str]:
    facts = blank_told()
    facts["db2"][topic] |= change
    return told(facts)


def test_of_a_silent_node_and_of_what_cannot_be_read():
    facts = {"db2": {"luns": {"error": "wipefs failed"}, "system": {"error": "no ip"}}}
    assert told(facts) == snapshot(
        [
            "db1, minion: no answer from its Salt minion. What to do: check that the node is up and salt-minion is running",
            "db2, luns: cannot be read: wipefs failed",
            "db2, system: cannot be read: no ip",
        ]
    )


def test_of_a_name_and_a_pillar():
    assert of_db2({"hostname": "db2.example.org", "digest": "0123"}) == snapshot(
        [
            "db2, name: expected host name db2; found db2.example.org. What to do: the key under hadb:nodes must be what `uname -n` prints; rename one of the two",
            "db2, pillar: expected the pillar that the master has (fingerprint 76361101c14fcc9f); found 0123. What to do: in the pillar's top.sls, give both nodes and the master (`salt-run config.get id`) the same hadb pillar; if the minions have a `pillarenv`, give the master the same",
        ]
    )


@pytest.mark.parametrize(("version", "floor"), [
    ("3006.16", "3006.17"), ("3006", "3006.17"), ("3005.99", "3006.17"), ("2019.2.0", "3006.17"), ("unknown", "3006.17"),
    ("3007.8", "3007.9"), ("3007", "3007.9"), ("3006.17", None), ("3006.17rc1", None), ("3007.9", None), ("3008", None),
    ("4000", None),
])  # fmt: skip
def test_of_a_salt_with_known_holes(version, floor):
    assert of_db2({"salt": version}) == ([
        f"db2, salt: expected Salt {floor} or newer; found {version}. "
        "What to do: upgrade: older releases have known remote vulnerabilities"] if floor else [])  # fmt: skip


def test_of_modules_that_differ():
    facts = blank_told()
    facts["db1"]["system"]["core"], facts["db2"]["system"]["core"] = "2", "1"
    assert told(facts) == snapshot(
        [
            "cluster, modules: expected one version of hadb's modules on both nodes; found 1 and 2. "
            "What to do: `salt-run hadb.deploy test=True` syncs them; then restart salt-minion on both nodes"
        ]
    )


@pytest.mark.parametrize(
    ("time", "skew"), [(1010.0, None), (990.0, None), (1010.6, "11 s"), (400.0, "600 s")]
)
def test_of_clocks(time, skew):
    assert of_db2({"time": time}) == ([
        f"cluster, clocks: expected clocks at most 10 s apart; found {skew}. "
        "What to do: make both nodes follow the same time server"] if skew else [])  # fmt: skip


def test_a_node_may_have_names_of_its_own_for_its_interfaces():
    facts = blank_told()
    facts["db2"]["system"]["interfaces"] = {"lo": [], "eno1": ["10.20.0.12/24"], "ens2f0": [], "vec2": []}
    found = told(facts, changed("nodes:db2:interfaces", {"vec0": "eno1", "vec1": "ens2f0"}))
    assert [one for one in found if ", network: " in one] == []


def test_of_interfaces_that_the_node_does_not_have():
    assert of_db2({"interfaces": {"lo": [], "eth0": []}}) == snapshot(
        [
            "db2, network: expected the interface vec1; found only eth0, lo. "
            "What to do: correct hadb:heartbeat:interfaces or the node's network; if only this node names it differently, "
            "write `interfaces: {vec1: ...}` under hadb:nodes:db2",
            "db2, network: expected the interface vec2; found only eth0, lo. "
            "What to do: correct hadb:heartbeat:interfaces or the node's network; if only this node names it differently, "
            "write `interfaces: {vec2: ...}` under hadb:nodes:db2",
            "db2, network: expected the interface vec0; found only eth0, lo. "
            "What to do: correct hadb:vips:glance:interface or the node's network; if only this node names it differently, "
            "write `interfaces: {vec0: ...}` under hadb:nodes:db2",
        ]
    )


def test_of_a_vip_outside_every_network_of_its_interface():
    outside = {"lo": [], "vec0": ["10.9.0.12/24", "fd00::2/64"], "vec1": [], "vec2": []}
    assert of_db2({"interfaces": outside}) == snapshot(
        [
            "db2, network: expected 10.20.0.50 in a network of vec0; found 10.9.0.12/24, fd00::2/64. What to do: correct hadb:vips:nova",
            "db2, network: expected 10.20.0.51 in a network of vec0; found 10.9.0.12/24, fd00::2/64. What to do: correct hadb:vips:glance",
        ]
    )


@pytest.mark.parametrize("here", [["10.9.0.12/24", "10.20.0.12/24"], ["10.20.0.12/16"], []])
def test_one_fitting_network_is_enough_and_none_at_all_is_another_check_s_matter(here):
    assert of_db2({"interfaces": {"lo": [], "vec0": here, "vec1": [], "vec2": []}}) == []


def test_of_a_vip_that_somebody_else_has():
    assert of_db2({"neighbours": {"10.20.0.51": "52:54:00:00:00:99"}}) == snapshot(
        [
            "db2, vip: expected nobody else at 10.20.0.51; found an answer from 52:54:00:00:00:99. "
            "What to do: free the address or change hadb:vips:glance:address"
        ]
    )


def test_of_users_and_groups():
    ids = {
        "user": {"number_of_name": 110, "name_of_number": "alice"},
        "group": {"number_of_name": 120, "name_of_number": "staff"},
    }
    assert of_db2({"ids": ids}) == snapshot(
        [
            "db2, user: expected user mysql with id 3306; found id 110. What to do: set hadb:database:user to the id that both nodes can have, or remove the user where it is unused",
            "db2, user: expected id 3306 free for user mysql; found it belongs to alice. What to do: choose another id under hadb:database:user",
            "db2, group: expected group mysql with id 3306; found id 120. What to do: set hadb:database:user to the id that both nodes can have, or remove the group where it is unused",
            "db2, group: expected id 3306 free for group mysql; found it belongs to staff. What to do: choose another id under hadb:database:user",
        ]
    )


def test_the_user_and_the_group_are_each_compared_with_their_own_name_and_number():
    settings = document()
    settings["database"]["user"] = {"name": "dbuser", "group": "dbgroup", "uid": 7001, "gid": 7002}
    facts = blank_told()
    for node in NODES:
        facts[node]["system"]["digest"] = digest(settings)
        facts[node]["system"]["ids"] = {
            "user": {"number_of_name": 7001, "name_of_number": "dbuser"},
            "group": {"number_of_name": 7002, "name_of_number": "dbgroup"},
        }
    assert told(facts, settings) == []


@pytest.mark.parametrize(("luns", "seen"), [([], "no SAN device"), ([lun(wwid="b"), lun(wwid="a")], "a, b")])
def test_of_a_lun_that_a_node_does_not_see(luns, seen):
    facts = blank_told()
    facts["db1"]["luns"] = luns
    assert told(facts) == [
        f"db1, storage: expected the LUN {WWID}; found only {seen}. "
        "What to do: check zoning and LUN masking, rescan the HBA, or correct hadb:storage:luns"
    ]


def test_a_lun_that_one_node_does_not_see_is_looked_at_on_the_other_all_the_same():
    facts = blank_told()
    facts["db1"]["luns"], facts["db2"]["luns"] = [], [lun(size=2 * GIB)]
    assert [line.partition(": ")[0] for line in told(facts)] == ["db1, storage", "db2, storage"]


def test_of_sizes():
    facts = blank_told()
    facts["db1"]["luns"] = [lun(size=2 * GIB)]
    assert told(facts) == snapshot(
        [
            "db1, storage: expected 360014051000000000000000000000000 with at least 3000000000 bytes; found 2147483648 bytes. What to do: present a larger LUN or lower min_size",
            "cluster, storage: expected one size of 360014051000000000000000000000000 on both nodes; found {'db1': 2147483648, 'db2': 3221225472}. What to do: rescan the LUN on both nodes",
        ]
    )


@pytest.mark.parametrize("least", [3 * GIB, ...])
def test_a_lun_of_exactly_the_least_size_is_large_enough_and_without_one_any_is(least):
    settings = changed("storage:luns:0:min_size", least)
    facts = blank_told()
    for node in NODES:
        facts[node]["system"]["digest"] = digest(settings)
        if least is ...:
            facts[node]["luns"] = [lun(size=1)]
    assert told(facts, settings) == []


def test_a_lun_that_is_in_our_volume_group_is_as_good_as_blank():
    facts = blank_told()
    for node in NODES:
        facts[node]["luns"] = [lun(pv={"vg": "db-vg", "vg_uuid": "v", "uuid": "p"}, signatures=FOREIGN)]
    assert told(facts) == []


FOREIGN = [{"type": "xfs", "usage": "filesystem", "offset": 0, "device": "/dev/sda", "label": ""}]


def test_of_contents_only_those_of_our_luns():
    facts = blank_told()
    for node in NODES:
        facts[node]["luns"] = [lun(wwid="of-somebody-else", signatures=FOREIGN), lun(signatures=FOREIGN)]
    found = check(document(), facts)
    assert [(one.node, one.code, one.expected) for one in found] == [
        (node, "storage", f"{WWID} blank, or ours") for node in NODES
    ]
    assert "xfs" in found[0].found and "hadb never erases anything" in found[0].remedy


@pytest.mark.parametrize("power", ["off", "no answer (timeout)"])
def test_of_a_bmc_that_does_not_say_on(power):
    assert of_db2({"power": power}, "bmc") == [
        f"db2, fencing: expected the BMC of db1 to answer 'power is on'; found {power}. What to do: "
        "check address, account and password under hadb:nodes:db1:bmc, and that IPMI over LAN is enabled"
    ]


def test_of_a_bmc_that_lets_anyone_in():
    assert of_db2({"refused": False}, "cipher_zero") == snapshot(
        [
            "db2, fencing: expected the BMC of db1 to refuse cipher suite 0; found it lets anyone in without a password. "
            "What to do: switch cipher suite 0 off in the BMC (`ipmitool lan set 1 cipher_privs ...`); "
            "until then anyone on its network can power the node off"
        ]
    )


def test_what_speaks_against_the_clusters_configuration_is_told_once():
    facts = blank_told()
    for node in NODES:
        facts[node]["configuration"] = [
            {"found": "the address 10.20.0.50 belongs to p_ip", "remedy": "choose another address"}
        ]
    assert [(one.node, one.found, one.remedy) for one in check(document(), facts)] == [
        ("cluster", "the address 10.20.0.50 belongs to p_ip", "choose another address")
    ]


def test_a_setting_that_the_server_refuses_is_told_once_or_of_the_node_that_refuses_it():
    facts = blank_told()
    wrong = "hadb:database:settings:max_conections: the server would not start with '500': unknown variable"
    facts["db1"]["settings"], facts["db2"]["settings"] = (
        [wrong],
        [wrong, "user mysql cannot write to directory /x"],
    )
    assert [str(one) for one in check(document(), facts)] == [
        f"cluster, settings: {wrong}",
        "db2, settings: user mysql cannot write to directory /x",
    ]


@pytest.mark.parametrize("topic", ["system", "luns", "bmc", "cipher_zero"])
def test_a_topic_that_was_not_asked_for_is_not_looked_at_on_any_node(topic):
    facts = blank_told()
    facts["db2"]["bmc"] = {"power": "off"}
    for node in NODES:
        del facts[node][topic]
    assert len(told(facts)) == (0 if topic == "bmc" else 1)


def test_one_node_without_a_topic_keeps_nothing_of_the_other_from_being_told():
    facts = blank_told()
    del facts["db1"]["system"], facts["db1"]["luns"]
    facts["db2"]["system"]["hostname"] = "x"
    facts["db2"]["luns"] = [lun(signatures=FOREIGN)]
    assert [(one.node, one.code) for one in check(document(), facts)] == [("db2", "name"), ("db2", "storage")]


def test_everything_that_is_wrong_is_told_at_once():
    facts = blank_told()
    facts["db1"]["bmc"] = {"power": "off"}
    facts["db2"]["system"] |= {"hostname": "x", "time": 0.0}
    assert [(one.node, one.code) for one in check(document(), facts)] == [
        ("db2", "name"),
        ("cluster", "clocks"),
        ("db1", "fencing"),
    ]


def test_a_part_of_the_instance_off_the_volume_is_refused_unless_the_pair_has_it():
    wanted, facts = changed("database:settings:log-bin", "/var/log/mysql/bin"), blank()
    for known in facts.values():
        known["system"]["digest"] = digest(wanted)
    (found,) = check(wanted, facts)
    assert found.found.startswith(
        "hadb:database:settings:log-bin: /var/log/mysql/bin is on a node's own disk"
    )
    # Also where the other node has just been replaced.
    facts["db1"]["system"]["paths"] = ["/var/log/mysql/bin"]
    assert check(wanted, facts) == []


def test_a_new_key_file_has_to_be_the_same_on_both_nodes():
    wanted, facts = changed("database:settings:file_key_management_filename", "/etc/keys"), blank()
    for node, known in facts.items():
        known["system"] |= {"digest": digest(wanted), "digests": {"file_key_management_filename": node}}
    assert "/etc/keys (file_key_management_filename) is not the same on both nodes" in report(
        check(wanted, facts)
    )
    facts["db2"]["system"]["digests"] = facts["db1"]["system"]["digests"]
    assert check(wanted, facts) == []


@pytest.mark.parametrize(("release", "passes"), [("20", False), ("22", True), ("26", True), ("28", False)])
def test_a_release_of_ubuntu_without_package_names_is_refused(release, passes):
    facts = blank()
    facts["db2"]["system"]["os"] = ["Ubuntu", release]
    assert (
        (said(facts) == "")
        is passes
        is (release in load("hadb/parameters/os_family/Debian.yaml")["releases"])
    )
    facts["db2"]["system"]["has_own_packages"] = True
    assert said(facts) == ""


def test_a_new_cluster_is_told_the_redo_log_for_its_buffer_pool_and_a_built_one_is_left_to_verify():
    site, facts = document(), blank()
    site["database"]["settings"]["innodb_buffer_pool_size"] = "64G"
    (hint,) = warnings(site, facts)
    assert "write `innodb_log_file_size: 4G` under hadb:database:settings" in hint
    # As when db1 is being replaced.
    facts["db2"]["system"]["paths"] = [site["database"]["datadir"]]
    assert warnings(site, facts) == []


def test_the_secrets_of_the_example_are_warned_of():
    facts = blank()
    facts["db1"]["system"]["placeholders"] = placeholders(load("pillar.example")["hadb"])
    named = [line.partition(": ")[0] for line in warnings(document(), facts)]
    assert len(named) == 5 and "hadb:nodes:db2:bmc:password" in named
    assert placeholders(load("test/lab/pillar.sls")["hadb"]) == []


def _with_examples(facts, **in_use):
    """Let each node report pillar.example with a repository, and which of its secrets it has been given before."""
    site = load("pillar.example")["hadb"] | {"backup": {"offsite": {"password": "change-me-restic"}}}
    for node, known in facts.items():
        known["system"] |= {
            "placeholders": placeholders(site),
            "new_placeholders": placeholders(site, in_use.get(node, ())),
        }
    return [one.found.partition(": ")[0] for one in check(document(), facts)]


def test_a_new_cluster_is_not_built_with_the_examples_secrets_but_may_restore_from_such_a_repository():
    facts = blank()
    assert len(_with_examples(facts)) == 5
    assert [line.partition(": ")[0] for line in warnings(document(), facts)] == [
        "hadb:backup:offsite:password"
    ]


def test_a_cluster_keeps_the_examples_secrets_that_one_of_its_nodes_has_and_gets_no_other():
    facts = blank()
    facts["db1"]["system"]["paths"] = [document()["database"]["datadir"]]
    assert _with_examples(facts, db1={"change-me-bmc-1", "change-me-bmc-2"}) == []
    assert len(warnings(document(), facts)) == 6
    assert _with_examples(facts, db1={"change-me-bmc-1"}) == ["hadb:nodes:db2:bmc:password"]


def test_a_misspelt_repository_is_refused_unless_a_node_uses_it():
    site, facts = document(), blank()
    site["backup"] = {**site["backup"], "offsite": {"repository": "sftp:me@vault:2222/srv"}}
    right = "sftp://me@vault:2222//srv"
    assert right in report(check(site, facts)) and right not in str(warnings(site, facts))
    facts["db2"]["system"]["uses_repository"] = True
    assert right not in report(check(site, facts)) and right in str(warnings(site, facts))


def test_a_lun_of_the_host_that_would_lose_its_map_is_named_before_the_build():
    facts = blank()
    facts["db1"]["luns"].append(lun(wwid="3600b", multipath="mpatha", signatures=[{"type": "ext4"}]))
    assert "this host uses 3600b through multipath" in said(facts)
    assert "3600b" not in report(check(changed("storage:multipath:extra_wwids", ["3600b"]), facts))


def test_a_rival_network_file_of_a_running_cluster_and_a_lax_certificate_stop_no_run():
    facts = blank()
    facts["db1"]["system"]["cables"] = [{"found": "vec1 is in 00-lan.network", "remedy": "", "warning": True}]
    facts["db1"]["system"]["certificate_warnings"] = facts["db2"]["system"]["certificate_warnings"] = ["lax"]
    assert check(document(), facts) == []
    assert warnings(document(), facts) == ["lax", "db1: vec1 is in 00-lan.network"]


@pytest.mark.parametrize(
    ("bond", "token", "needed"),
    [
        ({}, 1000, None),
        ({"arp_interval": 200}, 1000, 1500),
        ({"arp_interval": 200}, 1500, None),
        ({"mode": "802.3ad"}, 4000, 4500),
        ({"mode": "802.3ad"}, 4500, None),
    ],
)
def test_a_token_below_the_bond_stops_a_new_build_and_only_warns_a_running_cluster(bond, token, needed):
    site, facts = changed("corosync:token", token), blank()
    site["heartbeat"]["bond"].update(bond)

    def reported():
        refusals = [one.remedy for one in check(site, facts) if "token" in one.found]
        return [[f"`token: {needed}`" in one for one in texts] for texts in (refusals, warnings(site, facts))]

    assert reported() == [[], []], "separate links"
    site["heartbeat"]["mode"] = "bond"
    assert reported() == [[True] if needed else [], []]
    facts["db2"]["system"]["paths"] = ["/dbmnt/mysql"]
    assert reported() == [[], [True] if needed else []]


def test_clones_are_refused_only_before_their_bond_is_built():
    site, facts = changed("heartbeat:mode", "bond"), blank()
    for node, known in facts.items():
        known["system"]["machine_id"] = node
    assert "machine-id" not in str(check(site, facts))
    facts["db2"]["system"]["machine_id"] = "db1"
    assert "machine-id" in str(check(site, facts))
    assert "machine-id" not in said(facts)
    facts["db2"]["system"]["paths"] = ["/dbmnt/mysql"]
    assert "machine-id" not in str(check(site, facts))


def test_the_own_bond_of_a_reinstalled_node_does_not_stop_its_cluster():
    facts = blank()
    facts["db1"]["configuration"] = [{"code": "token-below-bond", "found": "too short", "remedy": ""}]
    assert "too short" in said(facts)
    facts["db2"]["system"]["paths"] = ["/dbmnt/mysql"]
    assert said(facts) == ""
