"""Outages that Pacemaker does not see, and hadb's own commands, in the words of the lab's journals."""

from hadb_core.past.incidents import incidents, line
from hadb_core.past.signs import Said


def outage(at, node, change):
    text = f" notice: Setting hadb-outage[{node}] in instance_attributes: {change}"
    return [Said(at + lag, where, "pacemaker-attrd", text) for lag, where in ((0, "db1"), (0.01, "db2"))]


def controller(at, node, text):
    return Said(at, node, "pacemaker-controld", text.format(node))


def moved(at, source, target):
    return [
        controller(at, source, "Requesting local execution of stop operation for db-server on {}"),
        controller(at + 5, target, "Result of start operation for db-server on {}: OK"),
    ]


def history(*said):
    return [line(one)[20:] for one in incidents(one for some in said for one in some) if one.counts]


def test_a_pause_of_the_array_is_one_outage_of_the_active_node():
    paths = [Said(1009, "db2", "multipathd", "3600: remaining active paths: 0")]
    assert history(
        outage(500, "db1", "(unset) -> over"),
        paths,
        outage(1010, "db1", "over -> storage-stalled"),
        outage(1123, "db1", "storage-stalled -> over"),
    ) == ["stalled on db1, 120 s: db1 had lost every path to a LUN, or its storage stalled"]


def test_a_move_for_a_lost_network_counts_from_its_loss_and_once():
    assert history(
        outage(1007, "db1", "over -> network-lost"),
        moved(1022, "db1", "db2"),
        moved(2000, "db2", "db1"),
        outage(2005.5, "db1", "network-lost -> over"),
    ) == [
        "db1 -> db2, 27 s: db1 had lost the client network",
        "db2 -> db1, 5 s: somebody moved, stopped or restarted the database",
    ]


def test_commands_are_named_and_what_follows_them_at_once_is_not_theirs():
    def command(at, text):
        return [Said(at, "db1", "hadb", f"by {text}")]

    assert history(
        command(999, "hadb.switchover: db moves to db2"),
        moved(1000, "db1", "db2"),
        [
            controller(1010, "db1", "Node db2 state is now lost"),
            Said(1011, "db1", "fence_hadb", "db2 was off already"),
            controller(1016, "db1", "Result of start operation for db-server on {}: OK"),
        ],
        command(1025, "hadb.restore: the data is exchanged"),
        moved(1026, "db1", "db1"),
    ) == [
        "db1 -> db2, 5 s: hadb.switchover: db moves to db2",
        "db2 -> db1, 6 s: db2 had no power",
        "again on db1, 5 s: hadb.restore: the data is exchanged",
    ]


def test_a_fencing_by_hand_is_the_cause_only_if_the_node_went() -> None:
    request = "Client stonith_admin.3936 wants to fence (reboot) db1 using any device"
    asked = [Said(990, "db2", "pacemaker-fenced", request)]
    stalled = outage(1010, "db1", "over -> storage-stalled")
    assert history(asked, stalled, outage(1123, "db1", "storage-stalled -> over")) == [
        "stalled on db1, 120 s: db1 had lost every path to a LUN, or its storage stalled"
    ]
    lost = [Said(1011, "db2", "pacemaker-controld", "Node db1 state is now lost")]
    (failover,) = history(asked, stalled, lost, moved(1012, "db1", "db2"))
    assert failover.endswith("somebody had db1 fenced")
