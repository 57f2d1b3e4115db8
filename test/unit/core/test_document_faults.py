"""Bad input is refused with path, reason and remedy, all faults at once."""

from __future__ import annotations

from typing import Any

import pytest
from inline_snapshot import snapshot

from documents import changed, document
from hadb_core.pillar.document import complete, digest, merge, redacted
from hadb_core.pillar.document_faults import faults


@pytest.mark.parametrize("pillar", ["pillar.example", "test/lab/pillar.sls"])
def test_shipped_pillars_are_valid(pillar):
    assert faults(document(pillar)) == []


@pytest.mark.parametrize(
    ("path", "value", "said"),
    [
        ("nodez", {}, snapshot(["hadb:nodez: unknown key; rename it to `nodes`"])),
        (
            "nodes:db1:bmc:adress",
            "10.20.0.9",
            snapshot(["hadb:nodes:db1:bmc:adress: unknown key; rename it to `address`"]),
        ),
        (
            "nodes:db1:bmc",
            ...,
            snapshot(
                [
                    "hadb:nodes:db1:bmc: is missing (The node's BMC); write `bmc: {address: 10.20.0.101, username: hadb, password: '...'}`"
                ]
            ),
        ),
        (
            "nodes:db1:bmc",
            "secret-password",
            snapshot(
                [
                    "hadb:nodes:db1:bmc: is one value (not shown), but must be a mapping; write `bmc: {address: 10.20.0.101, username: hadb, password: '...'}`"
                ]
            ),
        ),
        (
            "nodes:db2",
            ...,
            snapshot(
                [
                    "hadb:nodes: has 1 entries, but needs exactly 2; write `nodes: {db1: {address: 10.20.0.11, links: [172.16.1.1], bmc: {address: 10.20.0.101, username: hadb, password: '...'}}, db2: {address: 10.20.0.12, links: [172.16.1.2], bmc: {address: 10.20.0.102, username: hadb, password: '...'}}}`"
                ]
            ),
        ),
        (
            "nodes:db3",
            {"address": "10.20.0.13", "links": ["172.16.1.3"], "bmc": {}},
            snapshot(
                [
                    "hadb:nodes: has 3 entries, but may have 2; remove 1 of them",
                    "hadb:nodes:db3:bmc:address: is missing (Address of the BMC); write `address: 10.20.0.101`",
                    "hadb:nodes:db3:bmc:username: is missing (Account on the BMC; needs the privilege fencing:privlvl); write `username: hadb`",
                    "hadb:nodes:db3:bmc:password: is missing (Its password); write `password: '...'`",
                ]
            ),
        ),
        (
            "bootstrap_node",
            "db9",
            snapshot(
                [
                    "hadb:bootstrap_node: is 'db9', but must be one of the nodes db1 and db2; write `bootstrap_node: db1`"
                ]
            ),
        ),
        (
            "nodes:db2:address",
            "10.20.0.11",
            snapshot(
                [
                    "hadb:nodes:db1:address and hadb:nodes:db2:address: the same address 10.20.0.11; give each its own"
                ]
            ),
        ),
        (
            "nodes:db2:links",
            ["172.16.1.1", "172.16.2.2"],
            snapshot(
                [
                    "hadb:nodes:db1:links:0 and hadb:nodes:db2:links:0: the same address 172.16.1.1; give each its own"
                ]
            ),
        ),
        (
            "nodes:db2:links",
            ["172.16.9.2", "172.16.2.2"],
            snapshot(
                [
                    "hadb:nodes:*:links:0: 172.16.1.1 and 172.16.9.2 are not in one /24 network; write the two ends of one cable, or the right hadb:heartbeat:prefix_length"
                ]
            ),
        ),
        (
            "nodes:db2:links",
            ["172.16.1.2"],
            snapshot(
                ["hadb:nodes:db2:links: has 1 addresses, but needs 2; write one for each of vec1, vec2"]
            ),
        ),
        (
            "nodes:db1:minion_id",
            "db2",
            snapshot(["hadb:nodes:*:minion_id: both nodes have the same minion id; give each its own"]),
        ),
        ("vips:nova:address", "10.99.0.50", snapshot([])),
        (
            "vips:nova:address",
            "10.20.0.255",
            snapshot(
                [
                    "hadb:vips:nova:address: 10.20.0.255 is the network or broadcast address of 10.20.0.0/24; write another"
                ]
            ),
        ),
        (
            "vips:nova:address",
            "10.20.0.50/24",
            snapshot(
                [
                    "hadb:vips:nova:address: is '10.20.0.50/24', which has a prefix length; write `address: 10.20.0.50`"
                ]
            ),
        ),
        (
            "vips:nova:interface",
            "vec1",
            snapshot(
                [
                    "hadb:vips:nova:interface: vec1 is a heartbeat cable, where no client is; write the interface of the clients' network"
                ]
            ),
        ),
        (
            "vips:nova:interface",
            "vec0; reboot",
            snapshot(
                [
                    "hadb:vips:nova:interface: is 'vec0; reboot', but must be an interface name such as eth1, at most 15 characters; write `interface: eth0`"
                ]
            ),
        ),
        (
            "vips",
            {},
            snapshot(
                [
                    "hadb:vips: has 0 entries, but needs at least 1; write `vips: {nova: {address: 10.20.0.50, prefix_length: 24, interface: eth0}}`"
                ]
            ),
        ),
        (
            "storage:luns",
            [],
            snapshot(
                [
                    "hadb:storage:luns: has 0 entries, but needs at least 1; write `luns: [{wwid: '36001405a1b2c3d4e5f60718293a4b5c6'}]`"
                ]
            ),
        ),
        (
            "storage:luns:0:wwid",
            "$(id)",
            snapshot(
                [
                    "hadb:storage:luns:0:wwid: is '$(id)', but must be a WWID such as 36001405...; write `wwid: '36001405a1b2c3d4e5f60718293a4b5c6'`"
                ]
            ),
        ),
        (
            "storage:luns:0:min_size",
            "3G",
            snapshot(
                ["hadb:storage:luns:0:min_size: is '3G', but must be a size such as 1T; write `min_size: 1T`"]
            ),
        ),
        (
            "storage:vg",
            "db vg",
            snapshot(
                [
                    "hadb:storage:vg: is 'db vg', but must be an LVM name of letters, digits and _ + . -; write `vg: db-vg`"
                ]
            ),
        ),
        (
            "storage:filesystem:mount_point",
            "/var",
            snapshot(
                [
                    "hadb:database:datadir: is /dbmnt/mysql, which is not on the shared volume (hadb:storage:filesystem:mount_point is /var); write `datadir: /var/mysql`",
                    "hadb:storage:filesystem:mount_point: is /var, which belongs to the system; write `mount_point: /dbmnt`",
                ]
            ),
        ),
        (
            "storage:filesystem:mount_point",
            "/dbmnt\n",
            snapshot(
                [
                    "hadb:storage:filesystem:mount_point: is '/dbmnt\\n', but must be an absolute path of letters, digits and . _ + -; write `mount_point: /dbmnt`"
                ]
            ),
        ),
        (
            "database:datadir",
            "/srv/mysql",
            snapshot(
                [
                    "hadb:database:datadir: is /srv/mysql, which is not on the shared volume (hadb:storage:filesystem:mount_point is /dbmnt); write `datadir: /dbmnt/mysql`"
                ]
            ),
        ),
        (
            "database:accounts:nova",
            ...,
            snapshot(
                [
                    "hadb:database:accounts:nova: is missing; hadb:database:presets has openstack_nova, which needs it; write `nova: {password: '...'}`"
                ]
            ),
        ),
        (
            "database:accounts:root",
            {"password": "long-enough"},
            snapshot(
                [
                    "hadb:database:accounts:root: root is managed by hadb and can log in at the local socket only; remove it"
                ]
            ),
        ),
        (
            "database:accounts:n'ova",
            {"password": "long-enough"},
            snapshot(
                [
                    "hadb:database:accounts:n'ova: a name here has letters, digits, . _ and - only; rename it to `n-ova`"
                ]
            ),
        ),
        (
            "database:accounts:nova:password",
            "short",
            snapshot(
                [
                    "hadb:database:accounts:nova:password: is too short, too long or has other characters; it must be 8 to 79 printable ASCII characters without spaces; write `password: '...'`"
                ]
            ),
        ),
        (
            "database:accounts:nova:password",
            "pässwörter",
            snapshot(
                [
                    "hadb:database:accounts:nova:password: has a character that is not ASCII; it must be 8 to 79 printable ASCII characters without spaces; write `password: '...'`"
                ]
            ),
        ),
        (
            "corosync:crypto_cipher",
            "none",
            snapshot(
                [
                    "hadb:corosync:crypto_cipher: is 'none', but must be one of aes256, aes192, aes128; write `crypto_cipher: aes256`"
                ]
            ),
        ),
        (
            "corosync:token",
            True,
            snapshot(
                [
                    "hadb:corosync:token: is true, but must be a whole number of ms, or a time with its unit; write `token: 1000`"
                ]
            ),
        ),
        (
            "pacemaker:agents",
            "none",
            snapshot(
                ["hadb:pacemaker:agents: is 'none', but must be one of hadb, stock; write `agents: hadb`"]
            ),
        ),
        (
            "fencing:agent",
            "fence_ssh",
            snapshot(
                [
                    "hadb:fencing:agent: is 'fence_ssh', but must be one of fence_hadb, fence_ipmilan, fence_redfish; write `agent: fence_hadb`"
                ]
            ),
        ),
        (
            "fencing:cipher",
            0,
            snapshot(["hadb:fencing:cipher: is 0, but must be one of 3, 17; write `cipher: 17`"]),
        ),
        (
            "pacemaker:properties",
            {"stonith-enabled": False},
            snapshot(["hadb:pacemaker:properties:stonith-enabled: hadb sets this one itself; remove it"]),
        ),
        (
            "pacemaker:properties",
            {"fencing-enabled": "no"},
            snapshot(["hadb:pacemaker:properties:fencing-enabled: hadb sets this one itself; remove it"]),
        ),
        (
            "fencing:action",
            "nuke",
            snapshot(
                ["hadb:fencing:action: is 'nuke', but must be one of reboot, off; write `action: reboot`"]
            ),
        ),
        (
            "cluster_name",
            "nova`id`",
            snapshot(
                [
                    "hadb:cluster_name: is 'nova`id`', but must be at most 15 letters, digits, _ and -; write `cluster_name: nova-id`"
                ]
            ),
        ),
        (
            "cluster_name",
            "дб",
            snapshot(
                [
                    "hadb:cluster_name: is 'дб', but must be at most 15 letters, digits, _ and -; write `cluster_name: nova-db`"
                ]
            ),
        ),
    ],
)
def test_refuses_with_path_and_reason(path, value, said):
    assert faults(changed(path, value)) == said


@pytest.mark.parametrize(
    ("path", "value", "where"),
    [
        (
            "database:settings:innodb_flush_log_at_trx_commit",
            2,
            "database:settings:innodb_flush_log_at_trx_commit",
        ),
        ("corosync:consensus", 50, "corosync:consensus"),
        ("corosync:token_retransmits_before_loss_const", 34, "corosync:token_retransmits_before_loss_const"),
        ("pacemaker:properties", {"startup-fencing": "off"}, "pacemaker:properties:startup-fencing"),
        ("pacemaker:properties", {"no-such-thing": 1}, "pacemaker:properties:no-such-thing"),
        ("pacemaker:operations:vip:monitor", {"interval": 5}, "pacemaker:operations:vip:monitor"),
    ],
)
def test_what_another_room_judges_is_a_fault_of_the_pillar_too(path, value, where):
    assert [fault.startswith(f"hadb:{where}") for fault in faults(changed(path, value))] == [True]


def test_names_all_faults_at_once():
    broken = merge(document(), {"nodez": 1, "cluster_name": "a b", "vips": {"nova": {"address": "x"}}})
    assert len(faults(broken)) == 3


def test_an_empty_pillar_names_every_missing_part():
    said = "\n".join(faults(complete({})))
    for part in ("nodes", "heartbeat", "storage", "database", "vips"):
        assert f"hadb:{part}: is missing" in said


@pytest.mark.parametrize("path", ["nodes:db1:bmc:password", "database:accounts:nova:password"])
def test_a_wrong_secret_is_never_shown(path):
    assert "hunter2" not in "\n".join(faults(changed(path, "hunter2")))
    assert "hunter2" not in "\n".join(faults(changed(path.rsplit(":", 1)[0], "hunter2")))


def test_redacted_hides_secrets_and_only_those():
    shown = redacted(document())
    assert "lab-only" not in repr(shown)
    assert shown["nodes"]["db1"]["bmc"]["address"] == "10.20.0.101"


def test_a_master_of_another_release_has_the_same_digest():
    assert document(release="12") != document()
    assert digest(document(release="12")) == digest(document())


def test_digest_tells_documents_apart_but_not_by_their_secrets():
    assert digest(document()) != digest(changed("cluster_name", "other"))
    assert digest(document()) == digest(changed("nodes:db1:bmc:password", "another-one"))


def test_merge_replaces_lists_and_merges_mappings():
    assert merge({"a": {"b": 1, "c": [1, 2]}}, {"a": {"c": [3]}}) == {"a": {"b": 1, "c": [3]}}


def with_(**change: Any) -> list[str]:
    return faults(merge(document(), change))


def nodes(**of: dict[str, Any]) -> list[str]:
    return with_(nodes=of)


NOVA = {"address": "10.20.0.50", "prefix_length": 24, "interface": "vec0"}


@pytest.mark.parametrize(("path", "value", "wanted"), [
    ("bootstrap_node", "db9", snapshot([
        "hadb:bootstrap_node: is 'db9', but must be one of the nodes db1 and db2; write `bootstrap_node: db1`"])),
    ("nodes:db2:address", "10.20.0.11", snapshot([
        "hadb:nodes:db1:address and hadb:nodes:db2:address: the same address 10.20.0.11; give each its own"])),
    ("nodes:db1:bmc:address", "10.20.0.102", snapshot([
        "hadb:nodes:db1:bmc:address and hadb:nodes:db2:bmc:address: the same address 10.20.0.102; give each its own"])),
    ("vips:glance:address", "10.20.0.50", snapshot([
        "hadb:vips:nova:address and hadb:vips:glance:address: the same address 10.20.0.50; give each its own"])),
    ("vips:nova:address", "10.20.0.101", snapshot([
        "hadb:nodes:db1:bmc:address and hadb:vips:nova:address: the same address 10.20.0.101; give each its own"])),
    ("nodes:db2:links:1", "172.16.2.1", snapshot([
        "hadb:nodes:db1:links:1 and hadb:nodes:db2:links:1: the same address 172.16.2.1; give each its own"])),
    ("nodes:db1:minion_id", "db2", snapshot([
        "hadb:nodes:*:minion_id: both nodes have the same minion id; give each its own"])),
    ("nodes:db2:links", ["172.16.1.2"], snapshot([
        'hadb:nodes:db2:links: has 1 addresses, but needs 2; write one for each of vec1, vec2'])),
    ("nodes:db2:links:1", "172.16.9.2", snapshot([
        'hadb:nodes:*:links:1: 172.16.2.1 and 172.16.9.2 are not in one /24 network; write the two ends of one cable, or the right hadb:heartbeat:prefix_length'])),
    ("vips:nova:address", "10.99.0.50", snapshot([])),
    ("vips:nova:address", "10.20.0.255", snapshot([
        'hadb:vips:nova:address: 10.20.0.255 is the network or broadcast address of 10.20.0.0/24; write another'])),
    ("vips:nova:address", "10.20.0.0", snapshot([
        'hadb:vips:nova:address: 10.20.0.0 is the network or broadcast address of 10.20.0.0/24; write another'])),
    ("vips:nova:interface", "vec2", snapshot([
        "hadb:vips:nova:interface: vec2 is a heartbeat cable, where no client is; write the interface of the clients' network"])),
    ("database:datadir", "/srv/mysql", snapshot([
        'hadb:database:datadir: is /srv/mysql, which is not on the shared volume (hadb:storage:filesystem:mount_point is /dbmnt); write `datadir: /dbmnt/mysql`'])),
    # Beside the mount point is not below it.
    ("database:datadir", "/dbmnt2/mysql", snapshot([
        'hadb:database:datadir: is /dbmnt2/mysql, which is not on the shared volume (hadb:storage:filesystem:mount_point is /dbmnt); write `datadir: /dbmnt/mysql`'])),
    ("database:datadir", "/dbmnt2", snapshot([
        'hadb:database:datadir: is /dbmnt2, which is not on the shared volume (hadb:storage:filesystem:mount_point is /dbmnt); write `datadir: /dbmnt/mysql`'])),
    ("database:accounts:root", {"password": "long-enough"}, snapshot(['hadb:database:accounts:root: root is managed by hadb and can log in at the local socket only; remove it'])),
])  # fmt: skip
def test_of_parts_that_do_not_fit(path, value, wanted):
    assert faults(changed(path, value)) == wanted


def test_one_address_in_two_notations_is_the_same():
    def bmc(address):
        return {"bmc": {"address": address}}

    assert nodes(db1=bmc("fd00::1"), db2=bmc("fd00:0::0001")) == snapshot(
        [
            "hadb:nodes:db1:bmc:address and hadb:nodes:db2:bmc:address: the same address fd00::1; give each its own"
        ]
    )


def test_a_minion_id_may_be_another_node_s_name_when_that_has_one_too():
    assert nodes(db1={"minion_id": "db2"}, db2={"minion_id": "db1"}) == []


def test_two_links_of_a_node_in_one_network():
    assert nodes(
        db1={"links": ["172.16.1.1", "172.16.1.3"]}, db2={"links": ["172.16.1.2", "172.16.1.4"]}
    ) == snapshot(
        [
            "hadb:nodes:*:links: two links share one /24 network, so losing one looks like losing both; give each cable its own, or write a longer hadb:heartbeat:prefix_length"
        ]
    )


def test_a_bond_has_one_link_however_many_cables_it_has():
    bond = {"mode": "bond"}
    one = {"db1": {"links": ["172.16.1.1"]}, "db2": {"links": ["172.16.1.2"]}}
    assert with_(heartbeat=bond, nodes=one) == []
    assert with_(heartbeat=bond) == snapshot(
        [
            "hadb:nodes:db1:links: has 2 addresses, but needs 1; write one, for the bond",
            "hadb:nodes:db2:links: has 2 addresses, but needs 1; write one, for the bond",
        ]
    )


@pytest.mark.parametrize(("prefix", "fits"), [(24, True), (30, True), (31, False)])
def test_both_ends_of_a_link_share_the_network_that_the_prefix_says(prefix, fits):
    found = with_(heartbeat={"prefix_length": prefix})
    assert len(found) == (0 if fits else 2)
    assert all(f"are not in one /{prefix} network" in fault for fault in found)


def test_links_may_be_of_ipv6_with_the_prefix_of_theirs():
    def end(last):
        return {"links": [f"fd00:0:0:1::{last}", f"fd00:0:0:2::{last}"]}

    assert with_(heartbeat={"prefix_length": 64}, nodes={"db1": end(1), "db2": end(2)}) == []


@pytest.mark.parametrize(
    ("address", "prefix", "objects"),
    [("10.20.0.12", 30, True), ("10.20.0.15", 29, True), ("10.20.0.8", 29, True), ("10.20.0.14", 29, False)],
)
def test_first_and_last_address_of_a_small_network_are_not_for_a_vip(address, prefix, objects):
    found = with_(vips={"nova": {**NOVA, "address": address, "prefix_length": prefix}})
    assert any("network or broadcast address" in fault for fault in found) is objects


def test_a_network_of_two_addresses_has_neither():
    two = {"db1": {"address": "10.30.0.1"}, "db2": {"address": "10.30.0.3"}}
    found = with_(nodes=two, vips={"nova": {**NOVA, "address": "10.30.0.0", "prefix_length": 31}})
    assert not [fault for fault in found if "network or broadcast" in fault]


@pytest.mark.parametrize("times", [2, 3])
def test_a_lun_is_listed_once(times):
    one = {"wwid": "360014051000000000000000000000001"}
    luns = document()["storage"]["luns"]
    assert faults(changed("storage:luns", [*luns, one])) == []
    assert faults(changed("storage:luns", [*([one] * times), *luns])) == snapshot(
        ["hadb:storage:luns: 360014051000000000000000000000001 is listed more than once; remove all but one"]
    )


@pytest.mark.parametrize(
    "mount", ["/", "/etc", "/usr", "/var", "/boot", "/home", "/root", "/run", "/tmp", "/var/lib"]
)
def test_the_system_s_directories_are_no_mount_point(mount):
    found = with_(
        storage={"filesystem": {"mount_point": mount}}, database={"datadir": f"{mount.rstrip('/')}/mysql"}
    )
    assert [fault for fault in found if "mount_point" in fault][-1].startswith(
        "hadb:storage:filesystem:mount_point: "
    )
    if mount != "/":
        assert found == [
            f"hadb:storage:filesystem:mount_point: is {mount}, which belongs to the system; write `mount_point: /dbmnt`"
        ]


@pytest.mark.parametrize("mount", ["/srv/db", "/var/lib/db", "/dbmnt"])
def test_any_other_directory_is_one(mount):
    assert (
        with_(storage={"filesystem": {"mount_point": mount}}, database={"datadir": f"{mount}/deep/mysql"})
        == []
    )


def test_the_preset_s_account_is_asked_for():
    assert faults(changed("database:accounts:nova", ...))[0] == (
        snapshot(
            "hadb:database:accounts:nova: is missing; hadb:database:presets has openstack_nova, which needs it; write `nova: {password: '...'}`"
        )
    )


def test_without_the_preset_nova_may_be_missing():
    without = changed("database:accounts:nova", ...)
    without["database"]["presets"] = []
    assert faults(without) == []


def test_faults_of_every_part_come_together():
    broken = merge(
        document(),
        {
            "bootstrap_node": "db9",
            "corosync": {"token_retransmits_before_loss_const": 34},
            "vips": {"nova": {"interface": "vec1"}},
            "database": {
                "datadir": "/srv",
                "accounts": {"root": {"password": "long-enough"}},
                "settings": {"datadir": "/x"},
            },
        },
    )
    assert [fault.partition(": ")[0] for fault in faults(broken)][:5] == [
        "hadb:bootstrap_node",
        "hadb:vips:nova:interface",
        "hadb:corosync:token_retransmits_before_loss_const",
        "hadb:database:datadir",
        "hadb:database:accounts:root",
    ]
    assert len(faults(broken)) == 6


@pytest.mark.parametrize(
    ("kind", "options", "said"),
    [
        ("xfs", "noatime,inode64", []),
        ("ext4", "noatime,errors=remount-ro", []),
        (
            "xfs",
            "noatime,errors=remount-ro",
            snapshot(
                [
                    "hadb:storage:filesystem:options: has errors=remount-ro of ext4, with which xfs does not mount; write `options: noatime`"
                ]
            ),
        ),
        (
            "ext4",
            "inode64,logbufs=8",
            snapshot(
                [
                    "hadb:storage:filesystem:options: has inode64, logbufs=8 of xfs, with which ext4 does not mount; write `options: noatime`"
                ]
            ),
        ),
    ],
)
def test_mount_options_of_the_other_filesystem_are_named(kind, options, said):
    filesystem = {"type": kind, "mount_point": "/dbmnt", "options": options}
    assert faults(changed("storage:filesystem", filesystem)) == said
