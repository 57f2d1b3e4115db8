"""The CIB that hadb builds, judged by the real tools of Debian 12 (Pacemaker 2.1.5), 13 (3.0.0) and sid (3.0.3)."""

from __future__ import annotations

import tempfile
import xml.etree.ElementTree as ET
from collections.abc import Iterator
from pathlib import Path

import pytest
from chroots import CIB_READERS, chroot
from cib_bench import Bench
from cib_chroot import run_all
from cib_document import AGENT_SETS, with_addresses_in_the_group, with_mandatory_orders, without_vip
from cib_document import document as shipped
from cib_host import with_pacemaker

from hadb_core.backup.store import settings
from hadb_core.effects import cluster_control
from hadb_core.errors import CommandFailed, HadbError, Refused
from hadb_core.ops import cib as cib_ops
from hadb_core.ops import cib_write
from hadb_core.pacemaker import cib_change, cib_merge
from hadb_core.pacemaker.cib_values import PROPERTIES, PROPERTIES_SINCE, release
from hadb_core.pacemaker.cib_wanted import wanted
from support import load

OTHER = {"db1": "db2", "db2": "db1"}


def refusal(host, document):
    """Return why a configuration is refused before anything is written, or nothing."""
    try:
        cib_write.preview(host, document)
    except Refused as error:
        return str(error)
    return ""


@pytest.fixture(autouse=True)
def _own_lock_of_backups(monkeypatch, tmp_path):
    monkeypatch.setattr(settings, "LOCK", str(tmp_path / "backup.lock"))


@pytest.fixture(scope="module", params=CIB_READERS, ids="-".join)
def prepared(request: pytest.FixtureRequest) -> Iterator[tuple[Bench, bytes, bytes]]:
    """A bench of each release and set of agents, with the CIBs of a cluster before and after hadb, made once."""
    # Below /tmp, which the chroots share; pytest's own directory may be elsewhere.
    with tempfile.TemporaryDirectory(prefix="hadb-tool-", dir="/tmp") as directory:
        made = Bench(*request.param, Path(directory))
        made.two_nodes_online()
        fresh = made.cib.read_bytes()
        made.apply(made.document())
        made.let_pacemaker_work()
        yield made, fresh, made.cib.read_bytes()


@pytest.fixture
def bench(prepared: tuple[Bench, bytes, bytes]) -> Bench:
    """Two nodes that have just joined."""
    prepared[0].cib.write_bytes(prepared[1])
    return prepared[0]


@pytest.fixture
def built(prepared: tuple[Bench, bytes, bytes]) -> Bench:
    """The same after hadb configured them and Pacemaker did its work."""
    prepared[0].cib.write_bytes(prepared[2])
    return prepared[0]


def test_a_fresh_configuration_is_one_epoch_and_everything_runs(bench):
    before = bench.epoch()
    bench.apply(bench.document())
    assert bench.epoch() == before + 1
    bench.let_pacemaker_work()
    resources = bench.module.status()["resources"]
    assert all(resource["active"] for resource in resources.values())
    assert len({resources[name]["node"] for name in wanted(bench.document()).service()}) == 1
    assert (resources["fence-db1"]["node"], resources["fence-db2"]["node"]) == ("db2", "db1")


def test_a_second_application_only_reads(built):
    before = built.cib.read_bytes()
    built.calls.clear()
    assert built.apply(built.document()) == []
    assert built.calls == [["cibadmin", "--query"]]
    assert built.cib.read_bytes() == before


def test_the_tools_find_nothing_wrong(built):
    verified = built.tool("crm_verify", "--verbose", f"--xml-file={built.cib}")
    assert (verified.returncode, verified.stdout, verified.stderr) == (0, "", "")
    checked = built.tool("crm", "-D", "plain", "configure", "verify")
    assert checked.returncode == 0
    assert "ERROR" not in checked.stdout + checked.stderr


def test_an_operator_reads_and_edits_it_with_crm(built):
    shown = built.tool("crm", "-D", "plain", "configure", "show").stdout
    assert "group db db-lvm db-fs db-server" in shown
    assert "colocation col-vip-nova inf: vip-nova db" in shown and "order ord-vip-nova Optional: vip-nova db-server" in shown
    assert "passw" not in shown
    saved = built.tool("crm", "-D", "plain", "configure", "save", f"{built.cib}.crm")
    assert saved.returncode == 0, saved.stderr
    assert (
        built.tool("crm", "-D", "plain", "configure", "load", "replace", f"{built.cib}.crm").returncode == 0
    )
    assert built.changes(built.document()) == {}, "what crmsh writes means the same"


def test_every_parameter_is_known_to_its_agent_and_none_is_missing(built):
    for primitive in built.root().iter("primitive"):
        agent = ":".join(
            filter(None, (primitive.get("class"), primitive.get("provider"), primitive.get("type")))
        )
        metadata = ET.fromstring(built.tool("crm_resource", f"--show-metadata={agent}").stdout)
        known = {item.get("name") for item in metadata.iter("parameter")}
        needed = {item.get("name") for item in metadata.iter("parameter") if item.get("required") == "1"}
        given = {item.get("name") for item in primitive.iterfind("instance_attributes/nvpair")}
        own = {name for name in given if name.startswith("pcmk_")}
        assert given - own <= known, f"{primitive.get('id')}: unknown {given - own - known}"
        assert needed <= given, f"{primitive.get('id')}: missing {needed - given}"


def test_no_operation_is_shorter_than_its_agent_advises_unless_decided(built):
    # Decision 0022: a hung unmount fences after 60 s; everything else keeps to the advice.
    for primitive in built.root().iter("primitive"):
        if primitive.get("class") == "stonith":
            continue
        agent = ":".join((primitive.get("class"), primitive.get("provider"), primitive.get("type")))
        metadata = ET.fromstring(built.tool("crm_resource", f"--show-metadata={agent}").stdout)
        advised = {
            item.get("name"): int(item.get("timeout", "0").rstrip("s")) for item in metadata.iter("action")
        }
        for op in primitive.iterfind("operations/op"):
            assert int(op.get("timeout", "0").rstrip("s")) >= advised[op.get("name")], (
                primitive.get("id"),
                op.attrib,
            )


def test_our_list_of_properties_is_pacemakers(bench):
    known = bench.module.properties()
    version = release(bench.tool("pacemakerd", "--version").stdout.split()[1])
    newer = {name for name, since in PROPERTIES_SINCE.items() if version < since}
    assert set(PROPERTIES) - set(known) == newer
    assert known["no-quorum-policy"]["default"] == "stop"
    assert "demote" in known["no-quorum-policy"]["values"]
    assert known["maintenance-mode"]["type"] == "boolean" and known["maintenance-mode"]["short"]
    assert "dc-version" not in known or bench.suite == "bookworm", "Pacemaker's own are told from ours since 3.0"


def test_agents_are_listed_and_described(bench):
    assert {"Filesystem", "IPaddr2", "LVM-activate", "mysql"} <= set(bench.module.agents())
    assert bench.module.agents("ocf:hadb") == ["address", "filesystem", "lvm", "server"]
    assert {"fence_hadb", "fence_ipmilan"} <= set(bench.module.agents("stonith"))
    found = bench.module.metadata("ocf:heartbeat:Filesystem")
    assert found["name"] == "Filesystem" and found["short"] and found["long"]
    assert found["parameters"]["device"]["required"] and not found["parameters"]["options"]["required"]
    assert {"start", "stop", "monitor"} <= {action["name"] for action in found["actions"]}
    assert bench.module.metadata("stonith:fence_ipmilan")["parameters"]["lanplus"]["type"] == "boolean"


@pytest.mark.parametrize("call", [("agents", "nosuch"), ("metadata", "ocf:heartbeat:nosuch")])
def test_an_agent_that_is_not_there_is_an_error_and_not_an_empty_one(bench, call):
    with pytest.raises(CommandFailed, match="nosuch"):
        getattr(bench.module, call[0])(call[1])


def test_what_a_change_would_do_is_foretold_and_nothing_is_written(built):
    before, owner = built.cib.read_bytes(), built.module.where()
    idle = next(node for node in ("db1", "db2") if node != owner)
    members = list(wanted(built.document()).service())

    def told(**change):
        answer = built.module.simulate(**change)
        return answer["fenced"], answer["interrupted"]

    assert told(standby=idle) == told(online=owner) == told(ban=idle) == ([], [])
    assert told(standby=owner) == told(move=idle) == told(ban=owner) == ([], members)
    assert told(lost=owner) == ([owner], members) and told(lost=idle) == ([idle], [])
    moves = [item for item in built.module.simulate(move=idle)["actions"] if item["what"] == "move"]
    assert [(item["target"], item["node"], item["to"]) for item in moves] == [(name, owner, idle) for name in members]
    moved = built.document(vips={"nova": {"address": "10.20.0.60"}})
    assert "vip-nova" in told(document=moved)[1] and "db-fs" not in told(document=moved)[1]
    assert built.cib.read_bytes() == before


def test_a_simulated_online_starts_what_waited_for_the_node(built):
    owner = built.module.where()
    for node in ("db1", "db2"):
        assert built.tool("crm_attribute", f"--node={node}", "--name=standby", "--update=on").returncode == 0
    built.let_pacemaker_work()
    starts = {item["target"] for item in built.module.simulate(online=owner)["actions"] if item["what"] == "start"}
    assert set(wanted(built.document()).service()) <= starts


def test_a_test_run_of_a_state_asks_but_never_changes(built, bench):
    """Every command of a test run is one that only reads, and the CIB stays as it is, byte for byte."""
    state = load("_states/pacemaker.py", host=built.host, opts={"test": True})
    changed = built.document(pacemaker={"stickiness": 77})
    for cib in (bench.cib.read_bytes(), cib_merge.BLANK.encode()):
        built.cib.write_bytes(cib)
        built.calls.clear()
        state.configured("x", changed)
        state.settled("x")
        state.node_online("db1")
        state.maintenance("x")
        assert built.cib.read_bytes() == cib
        assert {argv[0] for argv in built.calls} <= {"cibadmin", "crm_mon", "crm_verify", "crm_simulate", "crm_resource"}
        assert all(argv[1].startswith("--list-agents=") for argv in built.calls if argv[0] == "crm_resource")
        assert all(argv == ["cibadmin", "--query"] for argv in built.calls if argv[0] == "cibadmin")


def test_an_address_is_not_changed_under_its_clients_unless_allowed(built):
    moved, before = built.document(vips={"nova": {"address": "10.20.0.60"}}), built.cib.read_bytes()
    node = built.module.where()
    told = f"would interrupt the clients of a VIP: restart vip-nova on {node} (resource definition change) [ip 10.20.0.50 -> 10.20.0.60]"
    assert told in refusal(built.host, moved)
    with pytest.raises(Refused, match="restart vip-nova on"):
        built.apply(moved)
    assert built.cib.read_bytes() == before
    done = built.apply(moved, allow_restart=True)
    assert [action.split()[:2] for action in done] == [["restart", "vip-nova"]]


def test_an_address_that_disappears_is_set_again_and_nothing_else_happens(built):
    node = built.module.where()
    gone = f"--op-inject=vip-nova_monitor_5000@{node}=7"
    for failures in ("0", "5"):
        count = ("--name=fail-count-vip-nova#monitor_5000", f"--update={failures}", "--lifetime=reboot")
        assert built.tool("crm_attribute", f"--node={node}", *count).returncode == 0
        assert built.summary(gone) == [f"Recover vip-nova ( {node} )"]


def test_a_server_waits_for_its_addresses_where_both_start(built):
    """Clients are refused at once while the server recovers, and it may listen on these addresses alone."""
    owner = built.module.where()
    graph = built.graph(cib_change.lost(built.root(), owner))
    first = {"vip-nova_start_0", "vip-glance_start_0", "db-fs_start_0"}
    assert first <= built.waits_for(graph, "db-server_start_0")


def test_a_cluster_whose_server_was_bound_to_its_addresses_is_changed_online(built):
    built.cib.write_bytes(ET.tostring(with_mandatory_orders(built.root())))
    node = built.module.where()
    assert any("Restart db-server" in line for line in built.summary(f"--op-inject=vip-nova_monitor_5000@{node}=7"))
    built.cib.write_bytes(ET.tostring(with_mandatory_orders(built.root())))
    assert built.module.simulate(document=built.document())["actions"] == []
    assert built.apply(built.document()) == []
    assert built.changes(built.document()) == {}


def test_an_address_comes_and_goes_and_nothing_else_happens(built, monkeypatch):
    node = built.module.where()
    more = built.document(vips={"cinder": {"address": "10.20.0.52", "prefix_length": 24, "interface": "vec0"}})
    assert built.apply(more) == [f"start vip-cinder on {node}"]
    built.let_pacemaker_work()
    built.tool("crm_attribute", "--name=maintenance-mode", "--update=true")
    assert "vip-cinder left the pillar and runs" in refusal(built.host, built.document())
    with pytest.raises(Refused, match="as in maintenance mode"):
        built.apply(built.document())
    built.tool("crm_attribute", "--name=maintenance-mode", "--delete")
    monkeypatch.setattr(cluster_control, "settled", lambda *_, **__: None)
    with pytest.raises(HadbError, match="vip-cinder left the pillar and has not stopped"):
        built.apply(built.document())
    assert "primitive vip-cinder" in built.module.configuration()["objects"], "it was removed while it ran"
    monkeypatch.setattr(cluster_control, "settled", lambda *_, **__: built.let_pacemaker_work())
    assert [action.partition(" (")[0] for action in built.apply(built.document())] == [f"stop vip-cinder on {node}"]
    assert "primitive vip-cinder" not in built.module.configuration()["objects"]
    renamed = without_vip("nova", built.document(vips={"nova2": built.document()["vips"]["nova"]}))
    assert "stop vip-nova" in refusal(built.host, renamed), "the same address under another name is an interruption"


@pytest.mark.parametrize(
    ("theirs", "has"),
    [
        ("ocf:heartbeat:IPaddr2 params ip=10.20.0.50", "the address 10.20.0.50 (hadb:vips:nova:address)"),
        ("ocf:heartbeat:LVM-activate params vgname=db-vg vg_access_mode=system_id", "the volume group db-vg (hadb:storage:vg)"),
        ("ocf:heartbeat:Filesystem params device=/dev/mapper/db--vg-db--vol directory=/x fstype=ext4", "the device /dev/db-vg/db-vol"),
    ],
)
def test_a_cluster_that_is_there_keeps_its_volume_and_address(bench, theirs, has):
    assert bench.tool("crm", "-F", "configure", "primitive", "p_site", *theirs.split()).returncode == 0
    before = bench.cib.read_bytes()
    objections = cib_ops.objections(bench.host, bench.document())
    assert [one["found"] for one in objections if one["found"].startswith(f"{has}")]
    with pytest.raises(Refused, match="belongs to the cluster resource p_site, which is not hadb's"):
        bench.apply(bench.document())
    assert bench.cib.read_bytes() == before


def test_addresses_leave_the_group_they_were_in_and_nothing_is_interrupted(built):
    built.cib.write_bytes(ET.tostring(with_addresses_in_the_group(built.root())))
    built.let_pacemaker_work()
    before = built.epoch()
    assert built.module.simulate(document=built.document())["interrupted"] == []
    assert built.apply(built.document()) == []
    assert built.epoch() == before + 1 and built.changes(built.document()) == {}


def test_an_address_takes_the_group_along_and_waits_for_nothing_but_its_place(built):
    owner, service = built.module.where(), list(wanted(built.document()).service())
    assert built.module.simulate(ban=owner, resource="vip-nova")["interrupted"] == service
    order = [item.get("then") for item in built.root().iterfind("configuration/constraints/rsc_order")]
    assert set(order) == {"db-server"}


def test_another_set_of_agents_restarts_the_whole_group_and_is_refused_unless_allowed(built):
    other = shipped(AGENT_SETS["hadb" if built.agents == "stock" else "stock"])
    before, members = built.cib.read_bytes(), wanted(other).service()
    assert built.module.simulate(document=other)["interrupted"] == list(members)
    refused = refusal(built.host, other)
    with pytest.raises(Refused, match="would interrupt the database"):
        built.apply(other)
    assert built.cib.read_bytes() == before
    told = built.apply(other, allow_restart=True)
    for name in members:
        assert f"restart {name} on {built.module.where()}" in refused
        assert any(action.startswith(f"restart {name} ") for action in told)
    built.let_pacemaker_work()
    assert built.changes(other) == {}
    assert all(resource["active"] for resource in built.module.status()["resources"].values())


def test_another_fence_agent_does_not_touch_the_database(built):
    agent = "fence_hadb" if built.agents == "stock" else "fence_ipmilan"
    actions = built.apply(built.document(fencing={"agent": agent}))
    assert actions and all("fence-" in action for action in actions)


def test_agents_that_this_node_lacks_are_refused_by_name(bench):
    """The chroot as Debian has it, without what hadb.pacemaker.agents and hadb.fencing.agent install."""
    bare = with_pacemaker(run_all(chroot(bench.suite), bench.cib))
    refused = refusal(bare, bench.document())
    missing = "ocf:hadb:address, ocf:hadb:filesystem, ocf:hadb:lvm, ocf:hadb:server, stonith:fence_hadb"
    assert (f"this node does not have {missing}." in refused) is (bench.agents == "hadb")
    assert bool(refused) is (bench.agents == "hadb")


def test_policies_and_monitors_change_without_touching_the_database(built):
    changed = built.document(
        fencing={"delay": 9, "privlvl": "administrator"},
        pacemaker={"stickiness": 500, "operations": {"fs": {"monitor": {"interval": 15}}}},
    )
    before = built.epoch()
    actions = built.apply(changed)
    assert built.epoch() == before + 1
    assert all("fence-" in action for action in actions)


def test_holds_survive_and_are_told(built):
    for argv in (
        ("crm_attribute", "--node=db2", "--name=standby", "--update=on"),
        ("crm_resource", "--ban", "--resource=db", "--node=db2"),
        (
            "crm_resource",
            "--resource=db",
            "--set-parameter=target-role",
            "--meta",
            "--parameter-value=Stopped",
        ),
        ("crm_attribute", "--name=maintenance-mode", "--update=true"),
    ):
        assert built.tool(*argv).returncode == 0
    held = built.module.status()["holds"]
    built.apply(built.document(pacemaker={"stickiness": 1}))
    assert built.module.status()["holds"] == held
    assert len(held) == 4


def test_the_node_with_the_database_is_fenced_later_than_the_other_or_the_agent_sees_to_it(built):
    """Both sides of a split ask Pacemaker's scheduler what to do; the delay is in its transition graph."""
    owner = built.module.where()
    for lost in ("db1", "db2"):
        delays = built.fencing_delays(lost)
        assert delays == [built.head_start() if lost == owner else 0], lost


def test_a_node_that_only_has_the_volume_yet_counts_as_the_better_one(built):
    owner = built.module.where()
    root = built.root()
    for history in root.iterfind(f"status/node_state[@uname='{owner}']//lrm_resources"):
        for resource in list(history):
            if resource.get("id") in ("db-fs", "vip-glance", "vip-nova", "db-server"):
                history.remove(resource)
    built.cib.write_text(ET.tostring(root, encoding="unicode"), encoding="utf-8")
    assert built.fencing_delays(owner) == [built.head_start()]


def test_refuses_the_first_configuration_while_a_node_is_missing(bench):
    root = bench.root()
    states = root.find("status")
    for state in list(states):
        if state.get("uname") == "db2":
            states.remove(state)
    bench.cib.write_text(ET.tostring(root, encoding="unicode"), encoding="utf-8")
    with pytest.raises(Refused, match="db2 is not online, and would be fenced"):
        bench.apply(bench.document())


def test_refuses_what_pacemaker_would_not_accept(bench):
    theirs = '<primitive id="x" class="ocf" provider="heartbeat" type="Dummy"><meta_attributes id="db-fs-instance_attributes"/></primitive>'
    assert bench.tool("cibadmin", "--create", "--scope=resources", f"--xml-text={theirs}").returncode == 0
    with pytest.raises(Refused, match="would not accept.*did not pass schema validation"):
        bench.apply(bench.document())


def test_a_patch_made_from_an_older_version_is_not_accepted(built):
    old, new = built.root(), cib_merge.merge(built.root(), wanted(built.document(pacemaker={"stickiness": 1})))
    assert built.tool("crm_attribute", "--name=batch-limit", "--update=5").returncode == 0
    assert cib_write._write_patch(built.host, old, new) is False


def test_a_healthy_pair_is_ready_to_take_over(built):
    owner = built.module.where()
    answer = built.module.takeover()
    assert answer == {"ready": True, "active": owner, "node": OTHER[owner], "left": [], "obstacles": [], "findings": []}


@pytest.mark.parametrize(
    ("held", "found", "remedy"),
    [
        (("crm_attribute", "--node={}", "--name=standby", "--update=on"), "the node is in standby", "`crm node online {}`"),
        (("crm_attribute", "--node={}", "--name=maintenance", "--update=on"), "the node is in maintenance", "`crm node ready {}`"),
        (("crm_attribute", "--name=maintenance-mode", "--update=true"), "the cluster is in maintenance mode", "`crm maintenance off`"),
        (("crm_resource", "--ban", "--resource=db", "--node={}"), "db is banned from", "`crm resource clear db`"),
        (
            ("crm_attribute", "--node={}", "--name=fail-count-db-lvm#start_0", "--update=INFINITY", "--lifetime=reboot"),
            "db-lvm has failed there",
            "`salt-call --local pacemaker.cleanup db-lvm`",
        ),
        (
            ("crm", "-F", "configure", "location", "site", "db-fs", "-inf:", "{}"),
            "db-fs is kept off",
            "`crm configure delete site`",
        ),
    ],
)
def test_what_keeps_the_other_node_from_taking_over_is_named_and_stops_a_move(built, held, found, remedy):
    other = OTHER[built.module.where()]
    assert built.tool(*(word.format(other) for word in held)).returncode == 0
    answer = built.module.takeover()
    assert not answer["ready"] and {"db-fs", "db-server", "vip-nova"} <= set(answer["left"])
    (obstacle,) = answer["obstacles"]
    assert obstacle["found"].startswith(found) and remedy.format(other) in obstacle["remedy"]
    before = built.cib.read_bytes()
    if "ban" not in found:  # refused already, as an operator's constraint
        with pytest.raises(Refused, match=f"{other} could not run db, so nothing was moved: {found}.*force=True"):
            built.module.move(other)
    assert built.cib.read_bytes() == before


def test_one_failure_that_is_none_too_many_keeps_nobody_from_taking_over(built):
    other = OTHER[built.module.where()]
    count = ("--name=fail-count-db-server#monitor_5000", "--update=1", "--lifetime=reboot")
    assert built.tool("crm_attribute", f"--node={other}", *count).returncode == 0
    assert built.module.takeover()["ready"]
