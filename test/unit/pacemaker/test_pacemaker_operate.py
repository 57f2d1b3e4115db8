"""The operators' verbs: what they run, what they refuse, and that they tell the truth afterwards."""

import xml.etree.ElementTree as ET

import pytest
from command_queue import MON, QUERY
from inline_snapshot import snapshot

from hadb_core import waiting
from hadb_core.effects import cluster_control
from hadb_core.errors import CommandFailed, HadbError, Invalid, Refused
from refusal import refused
from support import own_clock

WAIT = ["crm_resource", "--wait"]
SIMULATE = ["crm_simulate", "--simulate"]
META = ["crm_resource", "--meta", "--resource", "db"]
CLEAR = ["crm_resource", "--clear", "--resource", "db", "--node", "db2"]


@pytest.fixture
def moved(real):
    """What crm_mon says after the group, and its addresses, have moved from db1 to db2."""
    report = ET.fromstring(real("crm_mon-running"))
    for resource in report.iterfind("resources//resource"):
        for node in [] if resource.get("id").startswith("fence-") else resource.findall("node"):
            node.set("name", "db2")
    return ET.tostring(report, encoding="unicode")


def expect_settled(commands, real, after=None):
    commands.expect_status(real).expect(WAIT)
    commands.expect(QUERY, out=real("cib-running")).expect(MON, out=after or real("crm_mon-running"))


def with_constraint(text, name):
    root = ET.fromstring(text)
    constraints = root.find("configuration/constraints")
    ET.SubElement(constraints, "rsc_location", id=name, rsc="db", node="db2", score="INFINITY")
    return ET.tostring(root, encoding="unicode")


@pytest.fixture
def slow(commands, monkeypatch):
    """Return a function that says how many seconds each ``crm_resource --wait`` takes; nothing else takes any."""

    def take(*seconds):
        def now():
            return sum(seconds[: sum(argv[:2] == WAIT for argv in commands.done)])

        for module in (waiting, cluster_control):
            own_clock(monkeypatch, module, monotonic=now, sleep=lambda _: None)

    return take


def test_settled_waits_until_everything_is_active(module, commands, real):
    expect_settled(commands, real)
    answer = module.settled(timeout=30)
    assert answer["settled"] and answer["lacking"] == []


def test_settled_looks_again_until_the_time_is_over(module, commands, real, slow):
    slow(1, 59)
    for left in (30, 29):
        commands.expect_status(real).expect([*WAIT, f"--timeout={left}"], code=124).expect_status(real)
    answer = module.settled(timeout=30)
    assert (answer["settled"], answer["waited"]) == (False, 60)


def test_settled_gives_up_in_time_and_says_why(module, commands, real):
    commands.expect_status(real)
    answer = module.settled(timeout=0, expected=["vip-x"])
    assert not answer["settled"] and answer["lacking"] == ["vip-x is not in the cluster's configuration"]


def test_settled_without_a_cluster_asks_no_tool_to_wait(module, commands):
    commands.expect(QUERY, code=102)
    assert module.settled(timeout=0)["lacking"] == snapshot(
        ["Pacemaker does not run here: Pacemaker does not run here"]
    )


def test_a_transition_that_does_not_end_is_not_settled(module, commands, real, slow):
    slow(100)
    commands.expect_status(real).expect([*WAIT, "--timeout=60"], code=124).expect_status(real)
    assert module.settled(timeout=60)["lacking"] == snapshot(["a transition is in progress"])


def test_a_standby_lasts_and_waits_until_everything_has_moved(module, commands, real):
    commands.expect_status(real)
    commands.expect(
        ["crm_attribute", "--node", "db2", "--name", "standby", "--update", "on", "--lifetime", "forever"]
    )
    expect_settled(commands, real)
    assert module.standby("db2")["settled"]


def test_online_ends_both_kinds_of_standby(module, commands, real):
    commands.expect_status(real)
    for lifetime in ("forever", "reboot"):
        commands.expect(
            ["crm_attribute", "--node", "db2", "--name", "standby", "--delete", "--lifetime", lifetime]
        )
    expect_settled(commands, real)
    assert module.online("db2")["settled"]


@pytest.mark.parametrize(("enabled", "words"), [(True, ["--update", "true"]), (False, ["--delete"])])
def test_maintenance_is_switched_and_read_again(module, commands, real, enabled, words):
    commands.expect_status(real).expect(
        ["crm_attribute", "--name", "maintenance-mode", *words]
    ).expect_status(real)
    assert module.maintenance(enabled) is False, "what the cluster says, not what was asked for"


def test_maintenance_takes_only_a_boolean(module):
    with refused(Invalid, "maintenance takes True or False, not 'off'"):
        module.maintenance("off")


@pytest.mark.parametrize(("resource", "words"), [(None, []), ("db-server", ["--resource", "db-server"])])
def test_failures_of_one_resource_or_of_all_are_forgotten(module, commands, real, resource, words):
    commands.expect_status(real)
    if resource:
        commands.expect(QUERY, out=real("cib-running"))
    commands.expect([*WAIT, "--timeout=120"])
    commands.expect(["crm_resource", "--cleanup", *words])
    expect_settled(commands, real)
    assert module.cleanup(resource)["settled"]


def test_nothing_is_forgotten_while_pacemaker_is_at_work(module, commands, real):
    commands.expect_status(real).expect([*WAIT, "--timeout=30"], code=124)
    with refused(
        Refused,
        "Pacemaker is still busy after 30 s, and a cleanup now could collide with an action that is starting. What to do: `crm_mon -1rf` and `salt-run hadb.status` show what it is doing; if it waits for this cleanup, call it with timeout=0",
    ):
        module.cleanup(timeout=30)


def test_what_waits_for_a_cleanup_is_cleaned_up_when_that_is_asked_for(module, commands, real):
    commands.expect_status(real).expect(["crm_resource", "--cleanup"]).expect_status(real)
    assert module.cleanup(timeout=0)["settled"]


def test_a_stop_says_what_still_runs(module, commands, real):
    commands.expect(QUERY, out=real("cib-running"))
    commands.expect([*META, "--set-parameter=target-role", "--parameter-value=Stopped"])
    commands.expect_status(real).expect_status(real)
    answer = module.stop(timeout=0)
    assert not answer["settled"] and "db-server still runs on db1" in answer["lacking"]


def test_a_start_lifts_the_stop_and_waits(module, commands, real):
    commands.expect(QUERY, out=real("cib-running")).expect([*META, "--delete-parameter=target-role"])
    expect_settled(commands, real)
    assert module.start()["settled"]


def test_a_ban_names_resource_and_node(module, commands, real):
    commands.expect_status(real).expect(QUERY, out=real("cib-running"))
    commands.expect(["crm_resource", "--ban", "--resource", "db", "--node", "db2"])
    expect_settled(commands, real)
    assert module.ban("db", "db2")["settled"]


@pytest.mark.parametrize(("node", "words"), [(None, []), ("db2", ["--node", "db2"])])
def test_bans_are_lifted_on_one_node_or_on_all(module, commands, real, node, words):
    commands.expect_status(real).expect(QUERY, out=real("cib-running"))
    if node:
        commands.expect_status(real)
    commands.expect(["crm_resource", "--clear", "--resource", "db", *words])
    expect_settled(commands, real)
    assert module.clear("db", node)["settled"]


@pytest.mark.parametrize(
    ("verb", "given"), [("ban", ("db3", "db2")), ("clear", ("db3",)), ("cleanup", ("db3",))]
)
def test_verbs_refuse_a_resource_that_the_cluster_does_not_have(module, commands, real, verb, given):
    commands.expect_status(real).expect(QUERY, out=real("cib-running"))
    with pytest.raises(HadbError, match="no resource db3; it has .*db-fs"):
        getattr(module, verb)(*given)


@pytest.mark.parametrize("verb", ["standby", "online", "move"])
def test_verbs_refuse_a_node_that_the_cluster_does_not_have(module, commands, real, verb):
    commands.expect_status(real)
    with pytest.raises(HadbError, match="no node db3"):
        getattr(module, verb)("db3")


@pytest.mark.parametrize(
    ("verb", "given"),
    [
        ("standby", ("db2",)),
        ("move", ("db2",)),
        ("cleanup", ()),
        ("clear", ("db",)),
        ("maintenance", (True,)),
    ],
)
def test_nothing_is_done_where_pacemaker_does_not_run(module, commands, verb, given):
    commands.expect(QUERY, code=102)
    with pytest.raises(HadbError, match="Pacemaker does not run here"):
        getattr(module, verb)(*given)


def expect_takeover(commands, real, answer="takeover"):
    commands.expect_status(real).expect(SIMULATE, out=real(f"crm_simulate-{answer}"))
    commands.expect(["attrd_updater", "--query"], code=6)


def expect_arrival(commands, real, moved, planned="nothing"):
    commands.expect(QUERY, out=real("cib-running")).expect(MON, out=moved)
    commands.expect(SIMULATE, out=real(f"crm_simulate-{planned}"))


def test_a_move_to_a_node_that_could_not_run_the_database_stops_nothing(module, commands, real):
    expect_takeover(commands, real, "nothing")
    with pytest.raises(Refused, match="db2 could not run db, so nothing was moved: .*; or force=True"):
        module.move("db2")


def test_a_move_that_is_forced_asks_nobody(module, commands, real, moved):
    commands.expect_status(real).expect(["crm_resource", "--move"]).expect(WAIT).expect(CLEAR)
    expect_arrival(commands, real, moved)
    assert module.move("db2", force=True)["settled"]


def test_a_move_clears_only_the_constraint_that_it_made(module, commands, real, moved):
    expect_takeover(commands, real)
    commands.expect(["crm_resource", "--move", "--resource", "db", "--node", "db2", "--lifetime=PT300S"])
    commands.expect(WAIT, code=124).expect(MON, out=real("crm_mon-running")).expect(WAIT).expect(CLEAR)
    expect_arrival(commands, real, moved)
    answer = module.move("db2")
    assert answer["settled"] and answer["lacking"] == []


@pytest.mark.parametrize("has_arrived", [False, True], ids=["never there", "about to go back"])
def test_a_move_that_ends_elsewhere_is_not_called_a_success(module, commands, real, moved, has_arrived):
    expect_takeover(commands, real)
    commands.expect(["crm_resource", "--move"]).expect(WAIT).expect(CLEAR)
    if has_arrived:
        expect_arrival(commands, real, moved, planned="takeover")
    else:
        commands.expect_status(real)
    expect_settled(commands, real)
    commands.expect_status(real)
    answer = module.move("db2")
    assert not answer["settled"] and "db-server runs on db1, not on db2" in answer["lacking"]


def test_the_preference_for_a_node_that_is_lost_in_the_move_is_lifted_before_it_returns(
    module, commands, real
):
    commands.expect_status(real).expect(["crm_resource", "--move"])
    commands.expect(WAIT, code=124).expect(MON, out=real("crm_mon-fenced")).expect(CLEAR)
    expect_settled(commands, real)
    commands.expect_status(real)
    answer = module.move("db2", force=True)
    assert not answer["settled"] and answer["lacking"][0] == "db2 left the cluster during the move"


def test_what_is_there_already_is_not_moved(module, commands, real):
    commands.expect_status(real)
    expect_settled(commands, real)
    assert module.move("db1")["settled"]


@pytest.mark.parametrize("constraint", ["cli-ban-db-on-db2", "cli-prefer-db"])
def test_a_move_does_not_lift_what_an_operator_decided(module, commands, real, constraint):
    commands.expect(QUERY, out=with_constraint(real("cib-running"), constraint))
    commands.expect(MON, out=real("crm_mon-running"))
    with pytest.raises(Refused, match=f"{constraint}.*pacemaker.clear db"):
        module.move("db2")


def test_a_move_leaves_no_constraint_even_when_it_fails(module, commands, real):
    expect_takeover(commands, real)
    commands.expect(["crm_resource", "--move", "--resource", "db", "--node", "db2"])
    commands.expect(WAIT, code=70, err="it broke").expect(CLEAR)
    with refused(CommandFailed, "`crm_resource --wait --timeout=5` exited with code 70: it broke"):
        module.move("db2")


def test_fencing_by_hand_needs_the_name_twice(module, commands, real):
    commands.expect_status(real)
    with pytest.raises(Refused, match="confirm=db2"):
        module.fence("db2", "yes")


def test_fencing_answers_with_the_newest_entry_of_the_history(module, commands, real):
    commands.expect_status(real).expect(["stonith_admin", "--reboot", "db2"]).expect_status(
        real, mon="fenced"
    )
    (event,) = module.fence("db2", "db2")
    assert (event["action"], event["target"], event["status"]) == ("reboot", "db2", "success")


@pytest.mark.parametrize(
    "call",
    [("standby", "db2"), ("online", "db2"), ("maintenance", True), ("cleanup",), ("fence", "db2", "db2")],
)
def test_a_dry_run_only_reads(module, commands, real, call):
    commands.expect_status(real)
    assert list(getattr(module, call[0])(*call[1:], test=True)) == ["would"]
