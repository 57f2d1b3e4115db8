"""Change or add any one item of a hand-built pair: the pillar or the preview shows it, or the adoption is refused."""

from __future__ import annotations

import copy
import json
import xml.etree.ElementTree as ET

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from documents import ROOT, load
from hadb_core.adoption import items, of_cluster, of_corosync, of_server
from hadb_core.corosync import corosync_conf, corosync_plan
from hadb_core.database import db_access, db_accounts, db_config, db_password, db_sql
from hadb_core.errors import Refused
from hadb_core.pacemaker import cib_adopt, cib_merge, cib_plan, cib_wanted
from hadb_core.pacemaker.cib_facts import shown_all
from hadb_core.pillar import access, document_faults, living
from hadb_core.pillar.document import layers
from hadb_core.secret_values import names_secret

LAYERS = [load(f"hadb/parameters/{name}.yaml") for name in ("defaults", "os_family/Debian")]
CIB = cib_merge.parse((ROOT / "test/unit/pacemaker/fixtures/cib-by-hand-3.0.0.xml").read_text())
NODE = "node {{\nname: db{0}\nnodeid: {0}\nring0_addr: db{0}-hb\n}}\n"
COROSYNC = corosync_conf.parse(
    f"totem {{\nversion: 2\ncluster_name: cloud\n}}\nnodelist {{\n{NODE.format(1)}{NODE.format(2)}}}\n"
    "quorum {\nprovider: corosync_votequorum\ntwo_node: 1\n}\n"
)
SEEN = {
    f"db{n}": {"hostname": f"db{n}", "address": f"10.20.0.1{n}", "bmc": "",
               "interfaces": {"vec0": [f"10.20.0.1{n}/24"], "vec1": [f"172.16.1.{n}/24"]}}
    for n in (1, 2)
}  # fmt: skip


def account(name="nova", host="%", plugin=db_password.NATIVE, database="nova", **more):
    method = db_accounts.Method(plugin, db_password.stored("mariadb", "long-enough", plugin))
    grants = {db_sql.scope(database): db_accounts.Grant(database, {"SELECT"}, is_all=database == "nova")}
    return db_accounts.Held(name, host, (method,), grants=grants, **more)


VARIABLES = {
    "datadir": "/dbmnt/mysql/",
    "socket": "/run/mysqld/mysqld.sock",
    "skip_name_resolve": "OFF",
    "max_connections": "151",
}
SERVER = {
    "flavour": "mariadb",
    "options": {"user": "mysql"},
    "variables": VARIABLES,
    "given": [],
    "set": [],
    "accounts": [account()],
}
MARK = "4711"
WORDS = st.from_regex(r"[a-z][a-z_]{2,10}", fullmatch=True)
QUICK = settings(max_examples=150, derandomize=True, deadline=None)


def adopted(cib=CIB, corosync=COROSYNC, server=SERVER):
    """Return the pillar that the pair writes, and the preview; a pillar that is refused counts as a refusal."""
    text, accounts = corosync_conf.render(corosync), server["accounts"]
    server = {**server, "accounts": {str(one): db_accounts.summary(one) for one in accounts}}
    told = {
        "objects": {name: shown_all(facts) for name, facts in cib_plan.snapshot(cib).items()}, "corosync": text,
        "addresses": {f"db{n}-hb": [f"172.16.1.{n}"] for n in (1, 2)},
        "luns": {"36001405a1b2c3d4e5f60718293a4b5c6": "db-vg"},
        "server": server, "options": server["options"],
        "user": {"name": "mysql", "group": "mysql", "uid": 107, "gid": 115},
    }  # fmt: skip
    try:
        written = json.dumps(living.pillar(SEEN, dict.fromkeys(SEEN, told)))
    except Refused as error:
        return {}, {"refused": [str(error)]}
    pillar = json.loads(written.replace("TODO", "long-enough")).get("hadb", {})
    if faults := document_faults.of_pillar(*LAYERS, "13", pillar):
        return pillar, {"refused": faults}
    site = layers(*LAYERS, "13", pillar)
    database = site["database"]
    config, facts = db_config.render(db_config.of_pillar(database)), db_access.Facts("mariadb", accounts)
    target = access.wanted(database, {"hadb": pillar})
    return pillar, items.by_fate([
        *of_cluster.items(cib, cib_wanted.wanted(site)), *of_corosync.items(text, site),
        *of_server.settings(server, config, {}),
        *of_server.accounts({"databases": {}}, facts, target, config, resolves=True),
    ])  # fmt: skip


def assert_shown(word, **pair):
    pillar, preview = adopted(**pair)
    assert preview["refused"] or word in json.dumps([pillar, preview])


def with_(where, xml):
    cib = copy.deepcopy(CIB)
    cib.find(where).append(ET.fromstring(xml))
    return cib


def test_the_pair_itself_is_adopted_and_no_password_is_shown():
    pillar, preview = adopted()
    assert preview["refused"] == [] and MARK not in json.dumps([pillar, preview])
    assert pillar["nodes"]["db2"]["links"] == ["172.16.1.2"] and pillar["corosync"]["token"] == 3000
    for where in (".//primitive[@class='stonith']/instance_attributes", ".//cluster_property_set", ".//op"):
        assert MARK not in str(adopted(with_(where, f'<nvpair id="p" name="passwd" value="{MARK}"/>')))


ELEMENTS = range(len(list(CIB.find("configuration").iter())))


@pytest.mark.parametrize("place", ELEMENTS[1:])
def test_any_value_of_the_cib_that_is_changed_is_shown(place):
    for key in list(CIB.find("configuration").iter())[place].attrib.keys() - {"id"}:
        cib = copy.deepcopy(CIB)
        element = list(cib.find("configuration").iter())[place]
        if not names_secret(element.get("name", "")) and element.get("name") not in ("ip", "cidr_netmask"):
            element.set(key, MARK)
            assert_shown(MARK, cib=cib)


@QUICK
@given(
    st.sampled_from(ELEMENTS[1:]),
    WORDS,
    st.sampled_from(["nvpair", "meta_attributes", "instance_attributes", "utilization", "op"]),
)
def test_anything_that_is_added_to_the_cib_is_shown(place, name, tag):
    cib = copy.deepcopy(CIB)
    parent = list(cib.find("configuration").iter())[place]
    if parent.tag != "nvpair":
        added = ET.SubElement(parent, tag, id="new")
        (added if tag in ("nvpair", "op") else ET.SubElement(added, "nvpair", id="inner")).attrib.update(
            name=name, value=MARK
        )
        assert_shown(MARK, cib=cib)


KEYS = [f"{section}.{key}" for section, keys in corosync_plan._KNOWN_KEYS.items() for key in sorted(keys)]


@pytest.mark.parametrize("key", [*KEYS, "totem.unheard_of"])
def test_any_key_of_corosync_is_shown(key):
    path = key.replace(".node.", ".node[db1].").replace(".interface.", ".interface[0].")
    assert_shown(MARK, corosync=corosync_conf.with_value(COROSYNC, path, MARK))


@QUICK
@given(
    WORDS
    | st.sampled_from(["sync_binlog", "skip_networking", "plugin_load_add", "log_error", "max_connections"]),
    st.booleans(),
)
def test_any_option_of_the_server_is_shown(name, is_variable):
    variables = {**VARIABLES, **({name: MARK} if is_variable else {})}
    assert_shown(
        MARK,
        server={
            **SERVER,
            "options": db_config.options([f"--{name}={MARK}"]),
            "variables": variables,
            "given": [name],
        },
    )


@QUICK
@given(
    st.sampled_from(["nova", "key stone", ""]),
    st.sampled_from(["ctl1", "10.0.%", ""]),
    st.sampled_from(["ed25519", "pam", "unix_socket"]),
    st.booleans(),
)
def test_any_account_is_shown_and_none_is_changed(name, host, plugin, tls):
    accounts = [account(), account(name, host, plugin, "glance", tls="ANY" * tls)]
    _, preview = adopted(server={**SERVER, "accounts": accounts})
    assert any(line.startswith(f"account {name}@{host}: {plugin}") for line in preview["kept"])
    assert [line for line in preview["changed"] if "@" in line] == preview["refused"] == []


def test_the_role_that_marks_the_pillars_accounts_is_announced():
    def roles(*accounts):
        _, preview = adopted(server={**SERVER, "accounts": accounts})
        return [line.partition(" (")[0] for line in preview["changed"] if line.startswith("role ")]

    of_the_site = account("heat", roles={("boss", None)})
    assert roles(account(), account("glance"), of_the_site) == [
        "role hadb_pillar: not set -> granted to glance, nova"
    ]
    assert roles(account(is_marked=True)) == []


def test_what_the_pillar_would_close_is_refused_and_what_it_cannot_say_is_left_to_others():
    accounts = [account(), account("heat", roles={("boss", None)})]
    assert adopted(server={**SERVER, "accounts": accounts})[0]["database"]["other_accounts"] == ["heat"]
    said = {
        "presets": [],
        "databases": {},
        "accounts": {"nova": {"password": "long-enough", "hosts": ["10.%"]}},
    }

    def refusals(**more):
        target = access.wanted(said | more, {"hadb": {"database": said}})
        found = of_server.accounts(
            {"databases": {}}, db_access.Facts("mariadb", accounts), target, "", resolves=False
        )
        return [line.partition(":")[0] for line in items.by_fate(list(found))["refused"]]

    assert refusals() == ["grant of nova@% on nova.*", "account nova@%"]
    assert refusals(close=["nova"]) == []


GROUP = "lvm-fs-ip-mysql-g"
VIP = (
    '<primitive id="api_vip" class="ocf" provider="heartbeat" type="IPaddr2"><instance_attributes id="a">'
    '<nvpair id="b" name="ip" value="10.20.0.60"/></instance_attributes></primitive>'
)


def test_a_ban_and_a_rule_on_ping_stay_for_hadbs_group():
    cib = with_(
        ".//constraints",
        f'<rsc_location id="cli-ban-{GROUP}-on-db2" rsc="{GROUP}" node="db2" score="-INFINITY"/>',
    )
    cib.find(".//constraints").append(
        ET.fromstring(
            f'<rsc_location id="ping" rsc="{GROUP}"><rule id="r" score-attribute="pingd"/></rsc_location>'
        )
    )
    pillar, preview = adopted(cib)
    rebound = cib_adopt.predecessor(cib, cib_wanted.wanted(layers(*LAYERS, "13", pillar))).rebound
    assert preview["refused"] == [] and [(one.get("id"), one.get("rsc")) for one in rebound] == [
        ("cli-ban-db-on-db2", "db"),
        ("ping", "db"),
    ]


def test_an_address_is_the_databases_only_where_it_is_bound_to_it():
    cib = with_(".//resources", VIP)
    assert list(adopted(cib)[0]["vips"]) == ["nova"]
    cib.find(".//constraints").append(
        ET.fromstring(f'<rsc_colocation id="c" rsc="api_vip" with-rsc="{GROUP}" score="INFINITY"/>')
    )
    assert sorted(adopted(cib)[0]["vips"]) == ["api", "nova"]


def test_a_bmc_on_another_port_stays_a_device_of_the_sites():
    cib = copy.deepcopy(CIB)
    for device in cib.iterfind(".//primitive[@class='stonith']/instance_attributes"):
        ET.SubElement(device, "nvpair", id=f"{device.get('id')}-port", name="ipport", value="6230")
    pillar, preview = adopted(cib)
    assert preview["refused"] == [] and '"ipport": "6230"' in json.dumps(pillar["nodes"]["db1"]["fencing"])


@pytest.mark.parametrize("hosts", ["", '<nvpair id="h" name="pcmk_host_list" value="db1 db2"/>'])
def test_sbd_becomes_the_level_after_the_bmcs(hosts):
    wwid = "36001405f0e1d2c3b4a5968778695a4b3"
    pairs = f'<nvpair id="d" name="devices" value="/dev/disk/by-id/scsi-{wwid}"/>{hosts}'
    xml = f'<primitive id="pill" class="stonith" type="fence_sbd"><instance_attributes id="i">{pairs}'
    cib = with_(".//resources", f"{xml}</instance_attributes></primitive>")
    pillar, preview = adopted(cib)
    assert pillar["fencing"]["sbd"] == wwid and "fencing" not in pillar["nodes"]["db1"]
    assert preview["refused"] == [] and "fence-db1-sbd" in json.dumps(preview["changed"])
    without = cib_wanted.wanted(layers(*LAYERS, "13", {**pillar, "fencing": {}}))
    assert "as hadb:fencing:sbd" in items.by_fate(list(of_cluster.items(cib, without)))["refused"][0]


@pytest.mark.parametrize(
    ("where", "xml", "told"),
    [
        (".//resources", '<primitive id="sbd" class="stonith" type="fence_watchdog"/>', "SBD with a LUN only"),
        (".//primitive[@class='stonith']",
         '<meta_attributes id="m"><nvpair id="n" name="provides" value="unfencing"/></meta_attributes>',
         "does not unfence"),
        (".//group", '<meta_attributes id="m"><nvpair id="n" name="is-managed" value="false"/></meta_attributes>',
         "this hold would end"),
        ("configuration", f'<tags><tag id="t"><obj_ref id="{GROUP}"/></tag></tags>', f"refers to {GROUP}"),
    ],
)  # fmt: skip
def test_what_cannot_be_carried_over_is_refused_in_words(where, xml, told):
    (refusal,) = adopted(with_(where, xml))[1]["refused"]
    assert told in refusal
