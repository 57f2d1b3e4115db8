import xml.etree.ElementTree as ET

import pytest
from cib_document import AGENT_SETS, captured, document
from inline_snapshot import snapshot

from hadb_core.errors import Invalid
from hadb_core.pacemaker.cib_facts import facts
from hadb_core.pacemaker.cib_primitive import primitive, text
from hadb_core.pacemaker.cib_wanted import wanted
from refusal import refused


@pytest.fixture(params=AGENT_SETS)
def chosen(request):
    """A maker of documents with one set of agents, as the pillar chooses it."""
    return lambda **changes: document(AGENT_SETS[request.param], **changes)


def by_id(found, name):
    return next(
        item
        for top in (*found.resources, *found.constraints)
        for item in top.iter()
        if item.get("id") == name
    )


def params(found, name):
    """Return the parameters of a primitive by name."""
    told = facts(by_id(found, name)).items()
    return {fact.removeprefix("param "): value for fact, value in told if fact.startswith("param ")}


def agent(found, name):
    return facts(by_id(found, name))["agent"]


def test_the_group_starts_volume_filesystem_server_in_this_order(chosen):
    assert wanted(chosen()).members() == ("db-lvm", "db-fs", "db-server")


def test_an_address_waits_for_no_volume_is_where_the_group_is_and_starts_before_the_server(chosen):
    found = wanted(chosen())
    assert found.service() == ("db-lvm", "db-fs", "db-server", "vip-glance", "vip-nova")
    for name in ("vip-glance", "vip-nova"):
        together, before = facts(by_id(found, f"col-{name}")), facts(by_id(found, f"ord-{name}"))
        assert together == {"rsc": name, "with-rsc": "db", "score": "INFINITY"}
        order = {"first": name, "then": "db-server", "kind": "Optional"}
        if chosen()["pacemaker"]["agents"] == "hadb":
            order["symmetrical"] = "false"
            stops = {"first-action": "stop", "then-action": "stop"}
            assert facts(by_id(found, f"ord-stop-{name}")) == order | stops
        assert before == order
        assert facts(by_id(found, name))["meta migration-threshold"] == "INFINITY"
    orders = [item for item in found.constraints if item.tag == "rsc_order"]
    assert {item.get("first") for item in orders} == {"vip-glance", "vip-nova"}


def test_hadbs_agents_are_the_default_and_stock_ones_are_a_choice():
    names = ("db-lvm", "db-fs", "vip-nova", "db-server", "fence-db1")
    ours, stock = wanted(document()), wanted(document(AGENT_SETS["stock"]))
    assert [agent(ours, name) for name in names] == [
        "ocf:hadb:lvm", "ocf:hadb:filesystem", "ocf:hadb:address", "ocf:hadb:server", "stonith:fence_hadb",
    ]  # fmt: skip
    assert [agent(stock, name) for name in names] == [
        "ocf:heartbeat:LVM-activate", "ocf:heartbeat:Filesystem", "ocf:heartbeat:IPaddr2", "ocf:heartbeat:mysql",
        "stonith:fence_ipmilan",
    ]  # fmt: skip


def test_resource_and_fence_agents_are_chosen_apart():
    found = wanted(document(fencing={"agent": "fence_ipmilan"}))
    assert (agent(found, "db-lvm"), agent(found, "fence-db1")) == ("ocf:hadb:lvm", "stonith:fence_ipmilan")


def test_the_stock_agents_get_what_they_always_got():
    found = wanted(document(AGENT_SETS["stock"]))
    assert params(found, "db-lvm") == {"vgname": "db-vg", "vg_access_mode": "system_id"}
    # What the clusters of the fixtures were configured with is what an upgrade meets.
    before = wanted(captured())
    for name in ("db-lvm", "db-fs", "vip-nova", "db-server", "fence-db1"):
        assert params(found, name) == params(before, name)
    assert found.properties.items() >= {"stonith-timeout": "120s", "priority-fencing-delay": "20s"}.items()


def test_hadbs_agents_are_told_the_same_place_as_the_stock_ones():
    ours, stock = wanted(document()), wanted(document(AGENT_SETS["stock"]))
    assert params(ours, "db-lvm") == {"vgname": "db-vg", "lvname": "db-vol", "hosts": "db1 db2"}
    for name in ("db-fs", "vip-nova", "vip-glance", "db-server"):
        assert params(ours, name) == params(stock, name)


def test_each_fencing_device_is_banned_from_its_own_target(chosen):
    found = wanted(chosen())
    for node in ("db1", "db2"):
        ban = by_id(found, f"loc-fence-{node}")
        assert (ban.get("rsc"), ban.get("node"), ban.get("score")) == (f"fence-{node}", node, "-INFINITY")
        assert params(found, f"fence-{node}")["pcmk_host_list"] == node


def test_no_password_is_wanted_anywhere(chosen):
    given = chosen()
    for node in given["nodes"].values():
        node["bmc"]["password"] = "canary-bmc-secret"
    given["database"]["accounts"] = {"nova": {"password": "canary-nova-secret"}}
    found = wanted(given)
    text = "".join(ET.tostring(item, encoding="unicode") for item in found.resources)
    assert "canary" not in text
    assert "passw" not in text
    assert params(found, "fence-db1")["ipmitool_path"] == "/usr/lib/hadb/ipmitool"


def test_fencing_by_off_leaves_the_node_down(chosen):
    assert "pcmk_reboot_action" not in params(wanted(chosen()), "fence-db1")
    off = params(wanted(chosen(fencing={"action": "off"})), "fence-db1")
    assert off["pcmk_reboot_action"] == "off"


def test_an_off_of_fence_ipmilan_has_half_the_time_of_its_reboot():
    for action, reboot in (("reboot", "120s"), ("off", "60s")):
        found = wanted(document(AGENT_SETS["stock"], fencing={"action": action}))
        told = params(found, "fence-db1")
        assert (told["pcmk_reboot_timeout"], told["pcmk_off_timeout"]) == (reboot, "60s")
        assert found.properties["stonith-timeout"] == reboot


@pytest.mark.parametrize("action", ["reboot", "off"])
@pytest.mark.parametrize(("fencing", "limit"), [({}, 105), ({"delay": 30}, 125), ({"timeout": 90}, 175)])
def test_fence_hadb_has_time_for_the_question_the_head_start_and_the_command(action, fencing, limit):
    found = wanted(document(fencing={"action": action, **fencing}))
    told = params(found, "fence-db1")
    assert told["pcmk_reboot_timeout"] == told["pcmk_off_timeout"] == f"{limit}s"
    assert found.properties["stonith-timeout"] == f"{limit}s"
    assert limit == 45 + sum(int(told[name]) for name in ("head_start", "tie_break", "power_timeout"))
    assert "tie_break" not in params(found, "fence-db2")


def test_the_patience_of_the_servers_monitor_is_no_parameter_whose_change_restarts_it():
    found = wanted(document(pacemaker={"operations": {"server": {"monitor": {"query_timeout": 20}}}}))
    assert params(found, "db-server") == params(wanted(document()), "db-server")
    assert by_id(found, "db-server-monitor-5s-instance_attributes-query_timeout").get("value") == "20"


def test_a_monitor_of_a_bmc_is_patient_with_either_agent(chosen):
    found = wanted(chosen())
    assert params(found, "fence-db1")["pcmk_monitor_timeout"] == "60s"
    assert facts(by_id(found, "fence-db1"))["op monitor 60s timeout"] == "60s"


@pytest.mark.parametrize("resource", ["db-lvm", "db-fs"])
def test_storage_that_cannot_be_released_or_read_fences_the_node(chosen, resource):
    found = facts(by_id(wanted(chosen()), resource))
    failures = {fact: value for fact, value in found.items() if fact.endswith("on-fail")}
    assert set(failures.values()) == {"fence"}
    assert any("stop" in fact for fact in failures) and any("monitor" in fact for fact in failures)


def test_the_volumes_monitor_asks_whose_the_group_is(chosen):
    assert facts(by_id(wanted(chosen()), "db-lvm"))["op monitor 30s OCF_CHECK_LEVEL"] == "10"


@pytest.mark.parametrize(("resource", "depth"), [("db-fs", "20"), ("db-server", "10")])
def test_the_one_monitor_writes_to_the_disk_and_queries_the_server(chosen, resource, depth):
    found = facts(by_id(wanted(chosen()), resource))
    assert found["op monitor 5s OCF_CHECK_LEVEL"] == depth
    assert {fact.split()[2] for fact in found if fact.startswith("op monitor")} == {"5s"}


def test_a_cheap_monitor_beside_a_rare_query_can_be_had():
    operations = {"monitor": {"depth": 0}, "monitor-query": {"interval": 30, "timeout": 60, "depth": 10}}
    found = facts(by_id(wanted(document(pacemaker={"operations": {"server": operations}})), "db-server"))
    assert "op monitor 5s OCF_CHECK_LEVEL" not in found
    assert found["op monitor 30s OCF_CHECK_LEVEL"] == "10"


def test_quorum_and_fencing_are_not_negotiable(chosen):
    properties = wanted(chosen()).properties
    assert properties["stonith-enabled"] == "true"
    assert properties["no-quorum-policy"] == "stop"


def test_with_fence_ipmilan_pacemaker_gives_the_node_with_the_database_a_head_start():
    found = wanted(document(AGENT_SETS["stock"], fencing={"delay": 7}))
    assert found.properties["priority-fencing-delay"] == "7s"
    assert int(facts(by_id(found, "db"))["meta priority"]) > 0
    assert "head_start" not in params(found, "fence-db1")


def test_with_fence_hadb_the_agent_gives_it_and_knows_how_to_tell_who_is_alive():
    found = wanted(document(fencing={"delay": 7}, storage={"filesystem": {"mount_point": "/data"}}))
    assert found.properties["priority-fencing-delay"] == "0s"
    for node, address in (("db1", "10.20.0.11"), ("db2", "10.20.0.12")):
        told = params(found, f"fence-{node}")
        assert (told["head_start"], told["database_mount"], told["target_address"]) == ("7", "/data", address)
        assert told["preload"] == document()["database"]["binary"]


def test_an_ipv6_address_skips_duplicate_address_detection():
    vips = {"six": {"address": "2001:db8::50", "prefix_length": 64, "interface": "vec0"}}
    assert params(wanted(document(AGENT_SETS["stock"], vips=vips)), "vip-six")["nodad"] == "true"
    # hadb's agent never does it.
    assert "nodad" not in params(wanted(document(vips=vips)), "vip-six")


def test_a_property_that_says_what_hadb_needs_anyway_is_taken():
    assert (
        wanted(document(pacemaker={"properties": {"startup-fencing": "yes"}})).properties["startup-fencing"]
        == "yes"
    )


@pytest.mark.parametrize(
    ("policy", "words"),
    [
        (
            {"properties": {"stonith-enable": True}},
            snapshot(
                "hadb:pacemaker:properties:stonith-enable: unknown cluster property 'stonith-enable': Pacemaker silently ignores it. Check the spelling"
            ),
        ),
        (
            {"properties": {"stonith-enabled": False}},
            snapshot(
                "hadb:pacemaker:properties:stonith-enabled: hadb sets this property itself, from other keys. Remove the line"
            ),
        ),
        (
            {"properties": {"fencing-enabled": False}},
            snapshot(
                "hadb:pacemaker:properties:fencing-enabled: hadb sets this property itself, from other keys. Remove the line"
            ),
        ),
        (
            {"properties": {"startup-fencing": False}},
            snapshot(
                "hadb:pacemaker:properties:startup-fencing: must be true. A node that was never seen may run the database, so it is fenced before anything starts"
            ),
        ),
        (
            {"properties": {"priority-fencing-delay": "5s"}},
            snapshot(
                "hadb:pacemaker:properties:priority-fencing-delay: hadb sets this property itself, from other keys. Remove the line"
            ),
        ),
        (
            {"operations": {"vip": {"monitor": {"timout": 3}}}},
            snapshot(
                "hadb:pacemaker:operations:vip:monitor: unknown setting 'timout'; there are depth, interval, on_fail, query_timeout, timeout"
            ),
        ),
        (
            {"operations": {"server": {"monitor-query": {"interval": 5}}}},
            snapshot("""\
hadb:pacemaker:operations:server:monitor-query: has no timeout
hadb:pacemaker:operations:server:monitor-query: has the same interval as monitor. Pacemaker runs only one monitor for each interval: choose another\
"""),
        ),
        (
            {"operations": {"vip": {"promote": {"interval": 1}}}},
            snapshot("hadb:pacemaker:operations:vip:promote: has no timeout"),
        ),
    ],
)
def test_refuses_policies_that_pacemaker_would_misread(policy, words):
    with refused(Invalid, words):
        wanted(document(pacemaker=policy))


def test_all_faults_are_named_at_once():
    policy = {"properties": {"stonith-enable": True, "batch-limit": "many"}}
    with pytest.raises(Invalid) as caught:
        wanted(document(pacemaker=policy))
    assert len(caught.value.faults) == 2


def test_a_primitive_has_the_ids_that_crmsh_gives() -> None:
    operations = {
        "start": {"timeout": 9},
        "monitor-deep": {"timeout": 8, "interval": 5, "depth": 10, "on_fail": "fence"},
    }
    found = primitive("p", ("ocf", "hadb", "x"), {"a": "1", "b": "2"}, operations)
    assert ET.tostring(found, encoding="unicode") == (
        '<primitive id="p" class="ocf" provider="hadb" type="x"><instance_attributes id="p-instance_attributes">'
        '<nvpair id="p-instance_attributes-a" name="a" value="1" /><nvpair id="p-instance_attributes-b" name="b" value="2" />'
        '</instance_attributes><operations><op id="p-start-0s" name="start" interval="0s" timeout="9s" />'
        '<op id="p-monitor-5s" name="monitor" interval="5s" timeout="8s" on-fail="fence">'
        '<instance_attributes id="p-monitor-5s-instance_attributes">'
        '<nvpair id="p-monitor-5s-instance_attributes-OCF_CHECK_LEVEL" name="OCF_CHECK_LEVEL" value="10" />'
        "</instance_attributes></op></operations></primitive>"
    )


@pytest.mark.parametrize(
    ("value", "spelled"), [(True, "true"), (False, "false"), (17, "17"), ("As Is", "As Is")]
)
def test_a_value_of_the_pillar_is_spelled_as_pacemaker_does(value: object, spelled: str) -> None:
    assert text(value) == spelled


def test_a_fence_device_has_every_parameter() -> None:
    device = facts(wanted(captured()).resources[0])
    assert device == {
        "agent": "stonith:fence_ipmilan", "param ip": "10.20.0.101", "param username": "hadb", "param lanplus": "1",
        "param cipher": "17", "param privlvl": "operator", "param ipmitool_path": "/usr/lib/hadb/ipmitool",
        "param pcmk_host_list": "db1", "param pcmk_host_check": "static-list", "param pcmk_reboot_timeout": "120s",
        "param pcmk_off_timeout": "60s", "param pcmk_monitor_timeout": "60s", "param pcmk_status_timeout": "60s",
        "op start timeout": "60s", "op stop timeout": "60s", "op monitor 60s timeout": "60s",
    }  # fmt: skip


def parameters(**changes: object) -> dict[str, dict[str, str]]:
    found = wanted(captured(**changes)).resources
    assert [item.tag for item in found[-1]] == ["meta_attributes"] + ["primitive"] * 3
    return {
        item.get("id", ""): {
            name[6:]: value for name, value in facts(item).items() if name.startswith("param ")
        }
        for item in (*found[2:-1], *found[-1].findall("primitive"))
    }


def test_what_serves_clients_has_every_parameter() -> None:
    assert parameters() == {
        "db-lvm": {"vgname": "db-vg", "vg_access_mode": "system_id"},
        "db-fs": {"device": "/dev/db-vg/db-vol", "directory": "/dbmnt", "fstype": "ext4", "options": "noatime"},
        "vip-glance": {"ip": "10.20.0.51", "cidr_netmask": "24", "nic": "vec0"},
        "vip-nova": {"ip": "10.20.0.50", "cidr_netmask": "24", "nic": "vec0"},
        "db-server": {
            "binary": "/usr/sbin/mysqld", "config": "/etc/hadb/my.cnf", "datadir": "/dbmnt/mysql", "pid": "/run/mysqld/mysqld.pid",
            "socket": "/run/mysqld/mysqld.sock", "log": "/var/log/mysql/error.log", "user": "mysql", "group": "mysql",
        },
    }  # fmt: skip


def test_a_filesystem_without_options_has_none() -> None:
    assert "options" not in parameters(storage={"filesystem": {"options": ""}})["db-fs"]


def test_properties_defaults_bans_and_what_only_the_pillar_asked_for() -> None:
    found = wanted(captured(pacemaker={"properties": {"enable-acl": True, "batch-limit": 7}}))
    assert found.properties == {
        "batch-limit": "7", "enable-acl": "true", "stonith-enabled": "true", "stonith-timeout": "120s", "priority-fencing-delay": "3s",
        "no-quorum-policy": "stop", "cluster-recheck-interval": "300s",
    }  # fmt: skip
    assert (found.extras, found.nodes) == (("batch-limit", "enable-acl"), ("db1", "db2"))
    assert found.defaults == {
        "resource-stickiness": "1000",
        "migration-threshold": "3",
        "failure-timeout": "600s",
    }
    assert [ET.tostring(item, encoding="unicode") for item in found.constraints[:-1]] == [
        *(f'<rsc_location id="loc-fence-{node}" rsc="fence-{node}" node="{node}" score="-INFINITY" />' for node in ("db1", "db2")),
        *(text for name in ("vip-glance", "vip-nova") for text in (
            f'<rsc_colocation id="col-{name}" rsc="{name}" with-rsc="db" score="INFINITY" />',
            f'<rsc_order id="ord-{name}" first="{name}" then="db-server" kind="Optional" />',
        )),
    ]  # fmt: skip
    given = captured()
    given["pacemaker"] = {key: value for key, value in given["pacemaker"].items() if key != "properties"}
    assert wanted(given).extras == ()


def test_every_fault_of_properties_and_operations_is_told() -> None:
    operations = {"vip": {"start": {}, "monitor": {"timeout": 5, "interval": 3}, "monitor-x": {"timeout": 5, "interval": 3, "b": 1, "a": 1},
                          "stop": {"timeout": 1}, "stop-0": {"timeout": 1, "interval": 0}}}  # fmt: skip
    properties = {"stonith-enabled": "true", "my-password": "x"}
    with pytest.raises(Invalid) as error:
        wanted(captured(pacemaker={"properties": properties, "operations": operations}))
    assert error.value.faults == snapshot(
        (
            "hadb:pacemaker:properties:stonith-enabled: hadb sets this property itself, from other keys. Remove the line",
            "hadb:pacemaker:properties:my-password: unknown cluster property 'my-password': Pacemaker silently ignores it. Check the spelling",
            "hadb:pacemaker:operations:vip:monitor-x: unknown setting 'a'; there are depth, interval, on_fail, query_timeout, timeout",
            "hadb:pacemaker:operations:vip:monitor-x: unknown setting 'b'; there are depth, interval, on_fail, query_timeout, timeout",
            "hadb:pacemaker:operations:vip:monitor-x: has the same interval as monitor. Pacemaker runs only one monitor for each interval: choose another",
            "hadb:pacemaker:operations:vip:stop-0: has the same interval as stop. Pacemaker runs only one stop for each interval: choose another",
        )
    )


@pytest.mark.parametrize(
    ("flavour", "address", "first"),
    [
        ("mariadb", "0.0.0.0", "vip-nova"),
        ("mysql", "0.0.0.0", "db-server"),
        ("mysql", "10.20.0.50", "vip-nova"),
    ],
)
def test_mysql_starts_before_the_vips_unless_it_binds_to_one(flavour, address, first):
    site = document(AGENT_SETS["hadb"])
    site["database"] = {**site["database"], "flavour": flavour, "bind_address": address}
    assert by_id(wanted(site), "ord-vip-nova").get("first") == first
    assert by_id(wanted(site), "ord-stop-vip-nova").get("first") == "vip-nova"
