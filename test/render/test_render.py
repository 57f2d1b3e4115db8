"""Every SLS renders for every pillar we ship, its requisites resolve, and no secret is in it."""

from __future__ import annotations

import json
from pathlib import Path

import pytest
import salt.state
from inline_snapshot import snapshot

from documents import document, load
from hadb_core import VERSION
from hadb_core.orch import due
from hadb_core.pacemaker.cib_wanted import wanted
from hadb_core.pillar.document import redacted

ROOT = Path(__file__).resolve().parents[2]
SLS = sorted(
    str(path.relative_to(ROOT)).removesuffix(".sls").removesuffix("/init").replace("/", ".")
    for path in ROOT.glob("hadb/**/*.sls")
)


@pytest.mark.parametrize("sls", SLS)
def test_renders_compiles_and_holds_no_secret(minion, sls):
    compiles_without_secrets(minion, sls, "test/lab/pillar.sls")


@pytest.mark.parametrize("sls", ["hadb", "hadb.cluster.cib", "hadb.cluster.accounts", "hadb.orch"])
def test_pillar_example_renders_too(minion, sls):
    compiles_without_secrets(minion, sls, "pillar.example")


def test_how_a_site_wants_jinja_to_treat_blanks_changes_nothing(minion):
    pillar = load("docs/examples/backup.sls")
    usual, included = {}, set()
    for sls in SLS:
        if sls not in included:
            usual[sls] = minion(pillar).cmd("state.show_low_sls", sls)
            included |= {state["__sls__"] for state in usual[sls]}
    tight = {"trim_blocks": True, "lstrip_blocks": True}
    site = minion(pillar, jinja_env=tight, jinja_sls_env=tight)
    assert {sls: site.cmd("state.show_low_sls", sls) for sls in usual} == usual


def test_the_package_has_its_way_with_the_server_s_directories_first(minion):
    """Also where `state_auto_order: False` leaves the order to requisites."""
    low = minion(load("test/lab/pillar.sls")).cmd("state.show_low_sls", "hadb.database.runtime")
    assert [one["require"] for one in low if one["fun"] == "directories_present"] == [
        [{"sls": "hadb.package"}]
    ]


def test_a_node_s_own_names_of_its_interfaces_reach_cables_agents_and_fitness(minion):
    site = minion(load("docs/examples/newer-server.sls"))
    (cables,) = [
        one for one in site.cmd("state.show_low_sls", "hadb.heartbeat") if one["state"] == "heartbeat"
    ]
    assert cables["settings"]["interfaces"] == ["ens2f0", "ens2f1"]
    files = {one["name"]: one for one in site.cmd("state.show_low_sls", "hadb.pacemaker.fitness")}
    assert files["/etc/hadb/interfaces"]["contents"][1:] == ["eth2 ens2f0", "eth3 ens2f1", "eth0 eno1np0"]
    assert {nic for _, nic in json.loads(files["/etc/hadb/monitor.json"]["contents"])["vips"].values()} == {
        "eno1np0"
    }


def test_a_site_with_backups_has_a_timer_on_each_node(minion):
    site = minion(load("docs/examples/backup.sls"))
    units = {one["name"]: one for one in site.cmd("state.show_low_sls", "hadb.database.backup")}
    assert units["/etc/systemd/system/hadb-backup.timer"]["context"]["at"] == "03:00"
    assert json.loads(units["/etc/hadb/monitor.json"]["contents"])["backup"]["directory"] == "/backup"
    assert {"hadb-backup.timer", "hadb-log.service"} <= units.keys()
    (packages,) = [
        one["pkgs"]
        for one in site.cmd("state.show_low_sls", "hadb.package")
        if "mariadb-server" in one.get("pkgs", ())
    ]
    assert "mariadb-backup" in packages


def test_a_site_with_a_restic_repository_has_its_timer_and_no_secret_in_the_states(minion):
    pillar = load("docs/examples/backup.sls")
    secrets = {"password": "change-me-restic", "environment": {"AWS_SECRET_ACCESS_KEY": "change-me-s3"}}
    pillar["hadb"]["backup"]["offsite"] = {
        "repository": "s3:https://s3.example.org/db",
        "every": "1h",
        **secrets,
    }
    states = {one["name"]: one for one in minion(pillar).cmd("state.show_low_sls", "hadb.database.offsite")}
    assert states["/etc/systemd/system/hadb-offsite.timer"]["context"]["every"] == 3600
    assert states["s3:https://s3.example.org/db"]["environment"] == ["AWS_SECRET_ACCESS_KEY"]
    assert json.loads(states["/etc/hadb/monitor.json"]["contents"])["backup"]["offsite_every"] == 3600
    assert "change-me" not in json.dumps(states)


def test_udev_leaves_the_physical_volumes_of_the_cluster_alone(minion):
    def rule(pillar):
        (file,) = [
            one
            for one in minion(pillar).cmd("state.show_low_sls", "hadb.storage.lvm")
            if "rules.d" in one["name"]
        ]
        return file["contents"][1]

    pillar = load("test/lab/pillar.sls")
    assert rule(pillar) == snapshot(
        'ACTION!="remove", SUBSYSTEM=="block", ENV{DM_UUID}=="part*-mpath-360014051000000000000000000000000", ENV{ID_FS_TYPE}=="LVM2_member", OPTIONS+="nowatch"'
    )
    pillar["hadb"]["storage"]["multipath"] = {"manage": False}
    assert rule(pillar) == snapshot(
        'ACTION!="remove", SUBSYSTEM=="block", ENV{DEVTYPE}=="partition", ENV{ID_SERIAL}=="360014051000000000000000000000000", ENV{ID_FS_TYPE}=="LVM2_member", OPTIONS+="nowatch"'
    )


def compiles_without_secrets(minion, sls, pillar):
    """Fail unless the SLS compiles to states, with all requisites resolved, in which no password stands."""
    low = minion(load(pillar)).cmd("state.show_low_sls", sls)
    assert all(isinstance(one, dict) for one in low), low
    assert low, "an SLS without a state cannot be required"
    for secret in secrets(load(pillar)["hadb"]):
        assert secret not in repr(low)


def secrets(value):
    """Yield every password of a pillar."""
    for key, item in value.items():
        if isinstance(item, dict):
            yield from secrets(item)
        elif key in ("password", "authkey"):
            yield item


def test_the_cluster_is_given_all_that_its_configuration_is_made_from(minion):
    (state,) = minion(load("test/lab/pillar.sls")).cmd("state.show_low_sls", "hadb.cluster.cib")
    site = load("test/lab/pillar.sls")["hadb"]["nodes"]
    devices = {item.get("id"): item for item in wanted(state["document"]).resources}
    for name, node in site.items():
        given = {pair.get("name"): pair.get("value") for pair in devices[f"fence-{name}"].iter("nvpair")}
        assert (given["ip"], given["target_address"]) == (node["bmc"]["address"], node["address"])
        assert given["database_mount"] == "/dbmnt"


def test_every_agent_is_installed_where_pacemaker_looks(minion):
    files = {
        one["name"]: (one["source"].removeprefix("salt://"), one["mode"], one["user"])
        for sls in ("hadb.pacemaker.agents", "hadb.fencing.agent")
        for one in minion(load("test/lab/pillar.sls")).cmd("state.show_low_sls", sls)
        if "source" in one
    }
    expected = {
        f"/usr/lib/ocf/resource.d/hadb/{path.name}": (f"hadb/files/agents/{path.name}", "0755", "root")
        for path in ROOT.glob("hadb/files/agents/*")
        if path.suffix != ".sh"
    }
    assert len(expected) == 4
    for path in ROOT.glob("hadb/files/agents/*.sh"):
        expected[f"/usr/lib/hadb/{VERSION}/{path.name}"] = (f"hadb/files/agents/{path.name}", "0644", "root")
    for name in ("certificate", "redfish", "reservation-watch"):
        expected[f"/usr/lib/hadb/{name}"] = (f"hadb/files/{name}", "0755", "root")
    expected["/usr/sbin/fence_hadb_reservation"] = ("hadb/files/fence_hadb_reservation", "0755", "root")
    expected["/usr/sbin/fence_hadb"] = ("hadb/files/fence_hadb", "0755", "root")
    assert files.items() >= expected.items()


def test_the_node_states_install_the_agents(minion):
    states = {one["name"] for one in minion(load("test/lab/pillar.sls")).cmd("state.show_low_sls", "hadb")}
    assert {
        "/usr/lib/ocf/resource.d/hadb/server",
        f"/usr/lib/hadb/{VERSION}/agent.sh",
        "/usr/sbin/fence_hadb",
    } <= states


@pytest.mark.parametrize("fencing", [{"protocol": "redfish"}, {"agent": "fence_redfish"}, {}])
def test_the_preflight_gets_the_redfish_client_where_it_needs_it(minion, fencing):
    pillar = load("test/lab/pillar.sls")
    pillar["hadb"].setdefault("fencing", {}).update(fencing)
    for node in pillar["hadb"]["nodes"].values() if fencing else ():
        node["bmc"]["system"] = "/redfish/v1/Systems/1"
    states = minion(pillar).cmd("state.show_low_sls", "hadb.package.bmc")
    installed = {name for one in states for name in one.get("pkgs", [one["name"]])}
    assert installed & {"curl", "/usr/lib/hadb/redfish"} == (
        {"curl", "/usr/lib/hadb/redfish"} if fencing else set()
    )
    of_fencing = {one["fun"] for one in minion(pillar).cmd("state.show_low_sls", "hadb.fencing")}
    assert ("recognised" in of_fencing) == bool(fencing)


def test_everything_that_is_installed_is_taken_away_again(minion):
    pillar = load("test/lab/pillar.sls")
    pillar["hadb"]["storage"]["modprobe_alias"] = "alias scsi_hostadapter ahci"
    pillar["hadb"]["backup"] = {"directory": "/backup"}
    known = minion(pillar)
    files = {
        one["name"]
        for one in known.cmd("state.show_low_sls", "hadb")
        if (one["state"], one["fun"]) == ("file", "managed")
    }
    gone = {one["name"] for one in known.cmd("state.show_low_sls", "hadb.removed") if one["fun"] == "absent"}
    assert len(files) > 15
    # It stays with multipath's settings, which a boot LUN may need.
    files.remove("/etc/initramfs-tools/hooks/hadb-multipath")
    assert {name for name in files if not any(f"{name}/".startswith(f"{place}/") for place in gone)} == set()


@pytest.mark.parametrize("mount_point", ["/dbmnt", "/proc"], ids=["free", "mounted"])
def test_clean_is_removed_with_its_guards(minion, mount_point):
    pillar = load("test/lab/pillar.sls")
    pillar["hadb"]["storage"]["filesystem"] = {"mount_point": mount_point}
    known = minion(pillar)
    clean, removed = (known.cmd("state.show_low_sls", sls) for sls in ("hadb.clean", "hadb.removed"))
    assert clean and [one["__id__"] for one in clean] == [one["__id__"] for one in removed]


@pytest.mark.parametrize("modules", [["iTCO_wdt"], []], ids=["there", "away"])
def test_sbd_loads_the_driver_that_its_watchdog_last_had(minion, monkeypatch, modules):
    monkeypatch.setattr("hadb_core.effects.watchdog.modules", lambda _device: modules)
    pillar = load("test/lab/pillar.sls")
    pillar["hadb"].setdefault("fencing", {})["sbd"] = {"wwid": "36001405" + "3" * 25}
    states = minion(pillar).cmd("state.show_low_sls", "hadb.package.sbd")
    drop_ins = [one.get("context") for one in states if one["name"].endswith("hadb-watchdog.conf")]
    assert drop_ins == ([{"device": "/dev/watchdog", "modules": modules}] if modules else [])


def test_hadb_stays_where_the_volume_is_mounted_without_a_cluster(minion):
    pillar = load("test/lab/pillar.sls")
    pillar["hadb"]["storage"]["filesystem"] = {"mount_point": "/proc"}
    (refusal,) = minion(pillar).cmd("state.show_low_sls", "hadb.removed")
    assert "/proc is mounted" in refusal["comment"]
    (predicted,) = minion(pillar).cmd("state.apply", "hadb.removed", test=True).values()
    assert predicted["result"] is False and "/proc is mounted" in predicted["name"]


def test_what_reserves_comes_and_goes_with_its_switch(minion):
    """The package, the key that multipathd knows, the second fencing level, and the two steps of the orchestration."""

    def found(on):
        pillar = load("test/lab/pillar.sls")
        pillar["hadb"]["fencing"]["reservations"] = on
        minion_, shown = minion(pillar), {}
        for sls in ("hadb.package", "hadb.storage.multipath", "hadb.cluster.cib", "hadb.orch"):
            shown[sls] = minion_.cmd("state.show_low_sls", sls)
            assert all(isinstance(one, dict) for one in shown[sls]), shown[sls]
        (cib,) = shown["hadb.cluster.cib"]
        return (
            any("sg3-utils" in one.get("pkgs", ()) for one in shown["hadb.package"]),
            [one["cluster_name"] for one in shown["hadb.storage.multipath"] if "cluster_name" in one],
            len(wanted(cib["document"]).levels),
            [one["__id__"] for one in shown["hadb.orch"] if "reserved" in one["__id__"]],
        )

    assert found(True) == snapshot(
        (True, ["nova-db"], 4, ["hadb LUNs can be reserved", "hadb LUNs are reserved for that node"])
    )
    assert found(False) == (False, [], 0, [])


def test_one_look_covers_all_that_a_run_applies(minion):
    """What it does not ask about would never be done again."""
    steps = minion(load("test/lab/pillar.sls")).cmd("state.show_low_sls", "hadb.orch")
    (look,) = [one for one in steps if one["fun"] == "work_found"]
    on_it = [{look["state"]: look["__id__"]}]
    applied = {one["sls"] for one in steps if one["fun"] == "applied" and one["onchanges"] == on_it}
    assert applied == set(due.SLS)
    together = minion(load("test/lab/pillar.sls")).cmd("state.show_low_sls", ",".join(due.SLS))
    assert all(isinstance(one, dict) for one in together), together


def test_the_preview_of_an_adoption_tries_every_state_of_a_node(minion):
    caller = minion(load("test/lab/pillar.sls"))
    real, foreseen = (caller.cmd("state.show_sls", sls) for sls in ("hadb", "hadb.cluster.adoption_foreseen"))
    # Salt applies `extend` only when it runs the states.
    foreseen, errors = salt.state.State.reconcile_extend(None, foreseen)
    assert errors == [] and foreseen.keys() == real.keys()
    assert {"before_adoption": True} in foreseen["hadb database is started by Pacemaker only"]["dbnode"]


def test_an_sls_sees_the_merged_document_without_its_secrets(minion):
    pillar = "test/lab/pillar.sls"
    release = str(minion(load(pillar)).cmd("grains.get", "osmajorrelease"))
    rendered = minion(load(pillar)).cmd(
        "slsutil.renderer",
        string="{% from 'hadb/map.jinja' import hadb with context %}{{ hadb | json }}",
        default_renderer="jinja|yaml",
    )
    assert rendered == redacted(document(pillar, release))


def test_bad_pillar_stops_before_anything_else(minion):
    broken = minion({"hadb": {"nodez": {}}})
    ret = broken.cmd("state.single", "hadb.pillar_valid", "pillar")
    state = next(iter(ret.values()))
    assert state["result"] is False
    assert "hadb:nodez: unknown key" in state["comment"]
