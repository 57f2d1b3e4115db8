"""Pillars as sites write them: accepted, or refused with the value, the cause and a remedy that works."""

from __future__ import annotations

import re

import pytest
import yaml
from inline_snapshot import snapshot
from pillars import document, faults, mended, with_

from hadb_core.pillar import account_faults
from hadb_core.pillar.plain import LONGEST_TEXT, MOST_VALUES

# Path, what is written there, what is said.
REFUSED = [
    (
        "",
        "",
        snapshot(["hadb: is empty; write the keys below it indented by two spaces, as in pillar.example"]),
    ),
    (
        "",
        "[cluster_name]",
        snapshot(["hadb: is a list; write the keys below it indented by two spaces, as in pillar.example"]),
    ),
    (
        "",
        "just a text",
        snapshot(
            [
                "hadb: is one value (not shown); write the keys below it indented by two spaces, as in pillar.example"
            ]
        ),
    ),
    (
        "nodes",
        "[{name: db1}, {name: db2}]",
        snapshot(
            [
                "hadb:nodes: is a list, but must be a mapping; write `nodes: {db1: {address: 10.20.0.11, links: [172.16.1.1], bmc: {address: 10.20.0.101, username: hadb, password: '...'}}, db2: {address: 10.20.0.12, links: [172.16.1.2], bmc: {address: 10.20.0.102, username: hadb, password: '...'}}}`"
            ]
        ),
    ),
    (
        "nodes",
        "{db1: {address: 10.20.0.11}}",
        snapshot(
            [
                "hadb:nodes: has 1 entries, but needs exactly 2; write `nodes: {db1: {address: 10.20.0.11, links: [172.16.1.1], bmc: {address: 10.20.0.101, username: hadb, password: '...'}}, db2: {address: 10.20.0.12, links: [172.16.1.2], bmc: {address: 10.20.0.102, username: hadb, password: '...'}}}`",
                "hadb:nodes:db1:links: is missing (Addresses of the Corosync links, one per heartbeat interface and in their order); write `links: [172.16.1.1]`",
                "hadb:nodes:db1:bmc: is missing (The node's BMC); write `bmc: {address: 10.20.0.101, username: hadb, password: '...'}`",
            ]
        ),
    ),
    (
        "nodes:db1:links",
        "{eth2: 172.16.1.1, eth3: 172.16.2.1}",
        snapshot(
            [
                "hadb:nodes:db1:links: is a mapping, but must be a list; write `links: [172.16.1.1, 172.16.2.1]`"
            ]
        ),
    ),
    (
        "nodes:db1:links",
        "[db1-a, db1-b]",
        snapshot(
            [
                "hadb:nodes:db1:links:0: is 'db1-a', but must be an IP address, not a name; write `172.16.1.1`",
                "hadb:nodes:db1:links:1: is 'db1-b', but must be an IP address, not a name; write `172.16.1.1`",
            ]
        ),
    ),
    (
        "nodes:db1:links",
        "['fe80::1', 172.16.2.1]",
        snapshot(
            [
                "hadb:nodes:db1:links:0: is 'fe80::1', which is link-local and means nothing to the peer; write `'fd00:0:0:1::1'`",
                "hadb:nodes:*:links:0: fe80::1 and 172.16.1.2 are not in one /24 network; write the two ends of one cable, or the right hadb:heartbeat:prefix_length",
            ]
        ),
    ),
    (
        "nodes:db1:address",
        "10.20.0.11/24",
        snapshot(
            [
                "hadb:nodes:db1:address: is '10.20.0.11/24', which has a prefix length; write `address: 10.20.0.11`"
            ]
        ),
    ),
    (
        "nodes:db1:address",
        "010.020.000.011",
        snapshot(
            [
                "hadb:nodes:db1:address: is '010.020.000.011', which has leading zeros, which some programs read as octal; write `address: 10.20.0.11`"
            ]
        ),
    ),
    (
        "nodes:db1:address",
        "10.20.0.12",
        snapshot(
            [
                "hadb:nodes:db1:address and hadb:nodes:db2:address: the same address 10.20.0.12; give each its own"
            ]
        ),
    ),
    (
        "nodes:db1:address",
        "20:01:10:30",
        snapshot(
            [
                "hadb:nodes:db1:address: YAML read 4324230, but this is a text; put it in quotes; write `address: 10.20.0.11`"
            ]
        ),
    ),
    (
        "nodes:db1:ipmi",
        "{address: 10.20.0.101}",
        snapshot(["hadb:nodes:db1:ipmi: unknown key; rename it to `bmc`"]),
    ),
    (
        "nodes:db1:bmc:password",
        "123456789",
        snapshot(
            [
                "hadb:nodes:db1:bmc:password: was changed by YAML, which read a number or true or false; put it in quotes; write `password: '...'`"
            ]
        ),
    ),
    (
        "nodes:db1:bmc:password",
        "'# starts a comment'",
        snapshot(
            [
                "hadb:nodes:db1:bmc:password: contains a space; it must be 8 to 20 printable ASCII characters without spaces; write `password: '...'`"
            ]
        ),
    ),
    (
        "nodes:db1:bmc:password",
        "",
        snapshot(
            [
                "hadb:nodes:db1:bmc:password: is empty; one that begins with # must be quoted; write `password: '...'`"
            ]
        ),
    ),
    (
        "nodes:db1:bmc:password",
        "brief",
        snapshot(
            [
                "hadb:nodes:db1:bmc:password: is too short, too long or has other characters; it must be 8 to 20 printable ASCII characters without spaces; write `password: '...'`"
            ]
        ),
    ),
    (
        "nodes:db1:bmc:password",
        "“typographic”",
        snapshot(
            [
                "hadb:nodes:db1:bmc:password: is in typographic quotes; it must be 8 to 20 printable ASCII characters without spaces; write `password: '...'`"
            ]
        ),
    ),
    (
        "nodes:db1:bmc:password",
        "Schlüsselwort",
        snapshot(
            [
                "hadb:nodes:db1:bmc:password: has a character that is not ASCII; it must be 8 to 20 printable ASCII characters without spaces; write `password: '...'`"
            ]
        ),
    ),
    (
        "nodes:db1:bmc:password",
        "'-----BEGIN PGP MESSAGE-----'",
        snapshot(
            [
                "hadb:nodes:db1:bmc:password: is still encrypted; write `#!jinja|yaml|gpg` in line 1 of the pillar file, or the renderer that fits"
            ]
        ),
    ),
    (
        "nodes:db1:bmc:password",
        "sdb://vault/bmc",
        snapshot(
            [
                "hadb:nodes:db1:bmc:password: is only the address of a secret; write `password: \"{{ salt['sdb.get']('sdb://...') }}\"`"
            ]
        ),
    ),
    (
        "nodes:db1:bmc:password",
        "[a, b]",
        snapshot(
            [
                "hadb:nodes:db1:bmc:password: is a list or a mapping, but must be one text; write `password: '...'`"
            ]
        ),
    ),
    (
        "heartbeat:netmask",
        "255.255.255.0",
        snapshot(["hadb:heartbeat:netmask: unknown key; rename it to `prefix_length`"]),
    ),
    (
        "heartbeat:prefix_length",
        "16",
        snapshot(
            [
                "hadb:nodes:*:links: two links share one /16 network, so losing one looks like losing both; give each cable its own, or write a longer hadb:heartbeat:prefix_length"
            ]
        ),
    ),
    (
        "corosync:token",
        "3 fortnights",
        snapshot(
            [
                "hadb:corosync:token: is '3 fortnights', but must be a whole number of ms, or a time with its unit; write `token: 1000`"
            ]
        ),
    ),
    (
        "corosync:token",
        "500",
        snapshot(["hadb:corosync:token: is 500, but must be 1000 to 60000; write `token: 1000`"]),
    ),
    (
        "corosync:token",
        "1.000",
        snapshot(
            [
                "hadb:corosync:token: is 1.0, but must be a whole number of ms, or a time with its unit; write `token: 1000`"
            ]
        ),
    ),
    (
        "cluster_name",
        "openstack-nova-db",
        snapshot(
            [
                "hadb:cluster_name: is 'openstack-nova-db', but must be at most 15 letters, digits, _ and -; write `cluster_name: openstack-nova`"
            ]
        ),
    ),
    (
        "cluster_name",
        "off",
        snapshot(
            [
                "hadb:cluster_name: YAML read false, but this is a text; put it in quotes; write `cluster_name: 'no'`"
            ]
        ),
    ),
    (
        "cluster_name",
        "2026",
        snapshot(
            [
                "hadb:cluster_name: YAML read 2026, but this is a text; put it in quotes; write `cluster_name: '2026'`"
            ]
        ),
    ),
    (
        "bootstrap_node",
        "db3",
        snapshot(
            [
                "hadb:bootstrap_node: is 'db3', but must be one of the nodes db1 and db2; write `bootstrap_node: db1`"
            ]
        ),
    ),
    (
        "storage:lv_size",
        "16384",
        snapshot(["hadb:storage:lv_size: is 16384, which has no unit; write `lv_size: 16384M`"]),
    ),
    (
        "storage:lv_size",
        "100%",
        snapshot(
            [
                "hadb:storage:lv_size: is '100%', but must be a size such as 500G or 16T, or a share such as 100%FREE; write `lv_size: 100%FREE`"
            ]
        ),
    ),
    (
        "storage:luns:0:wwid",
        "mpatha",
        snapshot(
            [
                "hadb:storage:luns:0:wwid: is 'mpatha', but must be a WWID such as 36001405...; write `wwid: '36001405a1b2c3d4e5f60718293a4b5c6'`"
            ]
        ),
    ),
    (
        "storage:luns",
        "[36001405a1b2c3d4e5f60718293a4b5c6, 0x6001405a1b2c3d4e5f60718293a4b5c6]",
        snapshot(
            [
                "hadb:storage:luns: 36001405a1b2c3d4e5f60718293a4b5c6 is listed more than once; remove all but one"
            ]
        ),
    ),
    ("storage:volgrpname", "db-vg", snapshot(["hadb:storage:volgrpname: unknown key; rename it to `vg`"])),
    (
        "storage:lvm:volume_list",
        "[rootvg]",
        snapshot(
            [
                "hadb:storage:lvm:volume_list: keeps the cluster from starting, as its volumes have a system ID; write `volume_list: []`"
            ]
        ),
    ),
    (
        "storage:lvm:auto_activation_volume_list",
        "[rootvg, db-vg]",
        snapshot(
            [
                "hadb:storage:lvm:auto_activation_volume_list: has the cluster's volume group db-vg, which a booting node would then activate; write `auto_activation_volume_list: [rootvg]`"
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
        "vips",
        "[{address: 10.20.0.50}]",
        snapshot(
            [
                "hadb:vips: is a list, but must be a mapping; write `vips: {nova: {address: 10.20.0.50, prefix_length: 24, interface: eth0}}`"
            ]
        ),
    ),
    (
        "vips:no",
        "{address: 10.20.0.51, prefix_length: 24, interface: eth0}",
        snapshot(
            [
                "hadb:vips:False: YAML read the name as false, as it does with off, no and false; put it in quotes; rename it to `'no'`"
            ]
        ),
    ),
    (
        "vips:nova:prefix_length",
        "64",
        snapshot(["hadb:vips:nova:prefix_length: is 64, but IPv4 has at most 32; write `prefix_length: 24`"]),
    ),
    (
        "vips:nova:interface",
        "eth2",
        snapshot(
            [
                "hadb:vips:nova:interface: eth2 is a heartbeat cable, where no client is; write the interface of the clients' network"
            ]
        ),
    ),
    (
        "database:vips",
        "{nova: {address: 10.20.0.51}}",
        snapshot(["hadb:database:vips: is in the wrong place; move it to `hadb:vips`"]),
    ),
    (
        "database:accounts",
        "{nova: a-password}",
        snapshot(
            [
                "hadb:database:accounts:nova: is one value (not shown), but must be a mapping; write `nova: {password: '...'}`"
            ]
        ),
    ),
    (
        "database:accounts",
        "{glance: {password: long-enough, grants: {}}}",
        snapshot(
            [
                "hadb:database:accounts:nova: is missing; hadb:database:presets has openstack_nova, which needs it; write `nova: {password: '...'}`"
            ]
        ),
    ),
    (
        "database:accounts:nova:hosts",
        "['*']",
        snapshot(
            [
                "hadb:database:accounts:nova:hosts:0: is '*', but must be a host pattern such as % or 10.0.0.%; write `'%'`"
            ]
        ),
    ),
    (
        "database:accounts:nova:grants",
        "{nova: SELCT}",
        snapshot(
            [
                "hadb:database:accounts:nova:grants:nova: 'SELCT' is not a database privilege; write `nova: SELECT`"
            ]
        ),
    ),
    (
        "database:databases",
        "{cinder volume: {}}",
        snapshot(
            [
                "hadb:database:databases:cinder volume: a name here has letters, digits, _ and - only; rename it to `cinder-volume`"
            ]
        ),
    ),
    (
        "database:databases",
        "{glance: {charset: utf8mb4, collation: utf8mb3_general_ci}}",
        snapshot(
            [
                "hadb:database:databases:glance:collation: utf8mb3_general_ci is not a collation of the character set utf8mb4; write `collation: utf8mb4_general_ci`"
            ]
        ),
    ),
    (
        "database:settings",
        "innodb_buffer_pool_size=8G",
        snapshot(
            [
                "hadb:database:settings: is 'innodb_buffer_pool_size=8G', but must be a mapping; write `settings: {innodb_buffer_pool_size: 8G}`"
            ]
        ),
    ),
    (
        "database:settings",
        "{innodb_buffer_pool_size: 70%}",
        snapshot(
            [
                "hadb:database:settings:innodb_buffer_pool_size: is '70%', but the server does not accept a percentage of the memory; write `innodb_buffer_pool_size: 8G`"
            ]
        ),
    ),
    (
        "database:settings",
        "{Max_connections: 1, max_connections: 2}",
        snapshot(["hadb:database:settings:Max_connections: is there twice, in two spellings; remove it"]),
    ),
    (
        "database:settings",
        "{collation-server: latin1_swedish_ci, character-set-server: utf8mb4}",
        snapshot(
            [
                "hadb:database:settings:collation-server: latin1_swedish_ci is not a collation of the character set utf8mb4; write `collation-server: utf8mb4_general_ci`"
            ]
        ),
    ),
    (
        "fencing:cipher",
        "0",
        snapshot(["hadb:fencing:cipher: is 0, but must be one of 3, 17; write `cipher: 17`"]),
    ),
    (
        "database:bind_address",
        "10.20.0.11",
        snapshot(
            ["hadb:database:bind_address: is '10.20.0.11', which is not a VIP; write `bind_address: '*'`"]
        ),
    ),
    (
        "storage:filesystem:mount_point",
        "/var/lib/mysql",
        snapshot(
            [
                "hadb:database:datadir: is /dbmnt/mysql, which is not on the shared volume (hadb:storage:filesystem:mount_point is /var/lib/mysql); write `datadir: /var/lib/mysql`"
            ]
        ),
    ),
    (
        "database:accounts:nova:grants",
        "{'*': PROCES}",
        snapshot(
            [
                "hadb:database:accounts:nova:grants:*: 'PROCES' is not a database privilege; write `'*': PROCESS`"
            ]
        ),
    ),
    (
        "fencing:action",
        "on",
        snapshot(["hadb:fencing:action: is true, but must be one of reboot, off; write `action: reboot`"]),
    ),
    (
        "pacemaker:properties",
        "{stonith_timeout: 60s}",
        snapshot(
            [
                "hadb:pacemaker:properties:stonith-timeout: hadb sets this one itself; move it to `hadb:fencing:timeout`"
            ]
        ),
    ),
    (
        "pacemaker:properties",
        "{stonith-enabled: false}",
        snapshot(["hadb:pacemaker:properties:stonith-enabled: hadb sets this one itself; remove it"]),
    ),
    (
        "corosync:quorum_device",
        "{address: 10.20.0.50}",
        snapshot(
            [
                "hadb:corosync:quorum_device:address: is 10.20.0.50, a VIP of this cluster; write the address of a third machine"
            ]
        ),
    ),
    (
        "corosync:quorum_device",
        "{address: 'qnetd.example.org:5403'}",
        snapshot(
            [
                "hadb:corosync:quorum_device:address: is qnetd.example.org:5403, but the port has a key of its own, `port`; write `address: qnetd.example.org`"
            ]
        ),
    ),
    (
        "quorum_device",
        "{address: 10.20.0.30}",
        snapshot(["hadb:quorum_device: is in the wrong place; move it to `hadb:corosync:quorum_device`"]),
    ),
    (
        "corosync:settings",
        "{totem.token: 5000}",
        snapshot(
            ["hadb:corosync:settings:totem.token: has a key of its own; move it to `hadb:corosync:token`"]
        ),
    ),
    (
        "storage:filesystem",
        "btrfs",
        snapshot(
            ["hadb:storage:filesystem:type: is 'btrfs', but must be one of ext4, xfs; write `type: ext4`"]
        ),
    ),
    (
        "database:ssl",
        "{certificate: /a.pem, key: /b.pem, ca: /c.pem}",
        snapshot(["hadb:database:ssl: unknown key; rename it to `tls`"]),
    ),
    (
        "database:tls",
        "{cert: /a.pem, key: /b.pem, ca: /c.pem}",
        snapshot(["hadb:database:tls:cert: unknown key; rename it to `certificate`"]),
    ),
    (
        "packages",
        "{server: [mariadb-server]}",
        snapshot(
            [
                "hadb:packages:server: unknown key; remove it. Known here: backup, base, bond, cluster, database_mariadb, database_mysql, fencing, fencing_curl, fencing_redfish, offsite, quorum_device, reservations, sbd, storage, xfs"
            ]
        ),
    ),
    (
        "packages",
        "{database_mariadb: ['mariadb-server=1:11.8']}",
        snapshot(
            [
                "hadb:packages:database_mariadb:0: is 'mariadb-server=1:11.8', but must be letters, digits, '.', '_' and '-', starting with a letter or digit; write `mariadb-server`"
            ]
        ),
    ),
]
# A human has to choose, or has to change more than this entry.
CHOICES = r"; (give each|remove all but|write (the|one|another) |write `#!|write the keys)"


def pillar_of(path, written):
    value = yaml.safe_load(written)
    return with_(path, value) if path else value


def without(path, written):
    """Return the pillar with ``path`` as it is written; a key that YAML changes is one of the YAML text."""
    parent, _, key = path.rpartition(":")
    if key != "no":
        return pillar_of(path, written)
    beside = pillar_of(parent + ":nova:interface", "eth0")
    beside[parent] |= yaml.safe_load(f"{{{key}: {written}}}")
    return beside


@pytest.mark.parametrize(("path", "written", "said"), REFUSED)
def test_is_refused_with_the_cause_and_the_line_to_write(path, written, said):
    assert faults(without(path, written)) == said


@pytest.mark.parametrize(("path", "written"), [row[:2] for row in REFUSED])
def test_what_a_fault_proposes_removes_it(path, written):
    pillar = without(path, written)
    for fault in faults(pillar):
        after = mended(pillar, fault)
        if after is None:
            assert re.search(CHOICES, fault), fault
        else:
            assert fault not in faults(after)


# What a site may have, and can hardly have meant.
REMARKED = [
    (
        "database:accounts:glance",
        "{password: long-enough}",
        snapshot(
            [
                "hadb:database:accounts:glance:grants: is missing, so the account may do nothing; write `grants: {glance: ALL PRIVILEGES}`"
            ]
        ),
    ),
    (
        "database:accounts:nova:hosts",
        "[controller1]",
        snapshot(
            [
                "hadb:database:accounts:nova:hosts:0: is 'controller1', but the server does not resolve names, so nobody could log in; write `'10.20.0.%'`, or `skip-name-resolve: false` under hadb:database:settings"
            ]
        ),
    ),
    (
        "database:accounts:nova:hosts",
        "['2001:db8::/64']",
        snapshot(
            [
                "hadb:database:accounts:nova:hosts:0: is '2001:db8::/64', but the server supports only IPv4 networks; write `'2001:db8:20::%'`"
            ]
        ),
    ),
    (
        "database:accounts:nova:grants",
        "{nova-api: SELECT}",
        snapshot(
            [
                "hadb:database:accounts:nova:grants:nova-api: no database has this name; rename it to `nova_api`, or add `nova-api: {}` to hadb:database:databases"
            ]
        ),
    ),
    (
        "database:accounts:nova:grants",
        "{nova_apu: SELECT}",
        snapshot(
            [
                "hadb:database:accounts:nova:grants:nova_apu: no database has this name; rename it to `nova_api`, or add `nova_apu: {}` to hadb:database:databases"
            ]
        ),
    ),
    ("database:accounts:nova:grants", "{nova: SELECT}", []),
]


@pytest.mark.parametrize(("path", "written", "said"), REMARKED)
def test_is_accepted_with_a_remark_that_names_the_line_to_write(path, written, said):
    pillar = pillar_of(path, written)
    assert faults(pillar) == []
    assert sorted(account_faults.remarks(document(pillar)["database"])) == said


@pytest.mark.parametrize(("path", "written"), [row[:2] for row in REFUSED if "password" in row[0]])
def test_no_secret_is_shown(path, written):
    assert len(written) < 5 or written.strip("'") not in "\n".join(faults(pillar_of(path, written)))


def test_a_monitor_may_have_rights_on_the_whole_server_and_databases_a_dash():
    exporter = {
        "password": "long-enough",
        "grants": {"*": "PROCESS, SELECT, REPLICATION CLIENT", "cinder-volume": "SELECT"},
    }
    pillar = with_("database:databases", ["cinder-volume"])
    assert faults(with_("database:accounts:exporter", exporter, pillar)) == []


def test_a_section_that_another_pillar_file_emptied_is_named():
    assert faults(with_("database", None)) == snapshot(
        [
            "hadb:database:accounts:nova: is missing; hadb:database:presets has openstack_nova, which needs it; write `nova: {password: '...'}`. Its section is empty in the pillar, which also removes what another pillar file says"
        ]
    )


def test_a_pillar_past_the_stated_size_is_refused():
    line = [1] * 1000
    assert faults(with_("storage:luns", [line] * (MOST_VALUES // 1000 + 1))) == snapshot(
        [
            "hadb: has more than 200000 values or 16000000 characters; remove what hadb does not need, or an anchor (&) that repeats itself"
        ]
    )


@pytest.mark.parametrize(
    "path",
    [
        "database:accounts:nova:grants:nova",
        "database:accounts:nova:password",
        "database:accounts:nova:hosts",
        "database:settings:init_connect",
        "backup:directory",
    ],
)
def test_a_huge_text_is_refused_by_its_place_and_not_shown(path):
    assert faults(with_(path, "/A," * 4_000_000)) == [
        f"hadb:{path}: has a text of 12000000 characters, but hadb reads at most 20000; shorten it"
    ]
    assert all(len(one) < 1100 for one in faults(with_(path, "A " * (LONGEST_TEXT // 2))))


def test_a_huge_key_is_refused_by_its_section_and_not_shown():
    assert faults(with_(f"database:{'k' * 10_000_000}", 1)) == [
        "hadb:database: has a key of 10000000 characters, but hadb reads at most 500; shorten it"
    ]


def test_a_bundle_of_authorities_may_be_longer_than_other_texts():
    bundle = "-----BEGIN CERTIFICATE-----\n" + "A" * 300_000
    tls = {"certificate": "/etc/ssl/cert.pem", "key": "/etc/ssl/key.pem", "ca": bundle}
    assert faults(with_("database:tls", tls)) == []


@pytest.mark.parametrize("slip", ["xeystone", "keystonr", "keytsone", "keystone_"])
def test_a_misspelt_database_is_found_among_a_thousand(slip):
    names = [f"{letter}{number}{letter}" for letter in "aekmrx" for number in range(200)]
    pillar = with_("database:databases", {name: {} for name in (*names, "keystone")})
    pillar = with_("database:accounts:nova:grants", {slip: "SELECT"}, pillar)
    (said,) = account_faults.remarks(document(pillar)["database"])
    assert "rename it to `keystone`" in said


def test_an_anchor_that_contains_itself_is_refused():
    inside = {}
    inside["again"] = inside
    assert faults(with_("database", inside)) == snapshot(
        ["hadb: is nested more than 20 deep; remove an anchor (&) that contains itself"]
    )


def test_more_faults_than_a_human_reads_are_cut():
    found = faults(with_("database:databases", {f"a {number}": {} for number in range(5000)}))
    assert (len(found), found[-1]) == (101, snapshot("hadb: has more errors; correct these first"))
