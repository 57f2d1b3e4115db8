"""The cause of an incident, from journals of the lab's nodes."""

from __future__ import annotations

import xml.etree.ElementTree as ElementTree

import pytest
from frozen_journals import frozen
from inline_snapshot import snapshot

from hadb_core.past import picture
from hadb_core.past.incidents import Incident, incidents, journal, line
from hadb_core.past.signs import BEGINS, Said, read


def told(one: Incident) -> str:
    return line(one)[20:]


def test_one_incident_is_made_of_what_both_nodes_say() -> None:
    said = frozen()
    fenced = next(one for one in said if "was terminated" in one.text)
    ping = Said(fenced.at, "db2", "fence_hadb", "db1 was on and did not answer a ping")
    (one,) = incidents([*said, ping])
    assert told(one) == snapshot(
        "db1 -> db2, 8.2 s, db1 fenced: db1 stopped responding: frozen, panicked, rebooting, or off the network"
    )
    assert len(journal(one)) == len(one.said) <= 61


def test_the_outage_of_a_node_that_has_reset_itself_begins_with_its_stall() -> None:
    said = [
        (50.182, "pacemaker-attrd", " notice: Setting hadb-outage[db2] in instance_attributes: (unset) -> storage-stalled"),
        (50.193, "hadb-monitor", "db2 has lacked its LUNs for 33 s: it may reset itself"),
        (51.941, "hadb-monitor", "db2 has lacked its LUNs for 34 s: it may reset itself"),
        (52.002, "pacemaker-controld", " notice: Node db2 state is now lost"),
        (57.340, "pacemaker-controld", " notice: Peer db2 was terminated (reboot) by db1 on behalf of pacemaker-controld.1183@db1: OK"),
        (60.564, "pacemaker-controld", " notice: Result of start operation for db-server on db1: OK"),
    ]  # fmt: skip
    (one,) = incidents(Said(1799055420 + at, "db1", speaker, text) for at, speaker, text in said)
    assert told(one).startswith("db2 -> db1, 43.4 s, db2 fenced: db2 had lacked its LUNs for 33 s")


def test_a_picture_has_a_column_for_each_node_and_shows_the_outage() -> None:
    said = frozen()
    (one,) = incidents([*said, Said(said[-1].at, "db1", "multipathd", "sda: mark as failed")])
    drawn = ElementTree.fromstring(picture.svg(one))
    texts = [text.text or "" for text in drawn.findall(".//{*}text")]
    assert {"db1", "db2", line(one)} <= set(texts)
    assert sum(text.startswith("pacemaker-controld: ") for text in texts) == 3
    assert [title.text for title in drawn.findall(".//{*}title")] == ["8.2 s"]


def test_calm_ends_an_incident() -> None:
    cut = "[KNET  ] link: host: 2 link: 0 is down"
    known = incidents([Said(at, "db1", "corosync", cut) for at in (0.0, 20.0, 200.0)])
    assert [(one.at, len(one.said), one.counts) for one in known] == [(0.0, 2, False), (200.0, 1, False)]


def test_a_long_recovery_is_no_calm() -> None:
    known = incidents(
        [
            Said(10.0, "db1", "pacemaker-controld", "notice: Node db2 state is now lost"),
            Said(11.0, "db1", "fence_hadb", "db2 was off already"),
            Said(
                900.0,
                "db1",
                "pacemaker-controld",
                "notice: Result of start operation for db-server on db1: OK",
            ),
        ]
    )
    assert [told(one) for one in known] == ["db2 -> db1, 890 s: db2 had no power"]


FULL = "[connections-full] all 12 connections are in use; `salt-run hadb.activity` shows more"
RIVAL = "[vip-conflict] another host (52:54:00:00:02:00) answers for the VIP 10.20.0.50; remove the address from that host"


@pytest.mark.parametrize(
    ("speaker", "text", "cause"),
    [
        ("fence_hadb", "db2 was off already", "db2 had no power"),
        ("systemd", "Stopping pacemaker.service - Pacemaker High Availability Cluster Manager...",
         "pacemaker on db1 was stopped or restarted, by hand or by an upgrade"),
        ("pacemaker-attrd", " notice: Setting hadb-fitness[db2] in instance_attributes: fit -> LUN 360014051 cannot be read; `multipath -ll` there",
         "db2 had lost every path to a LUN, or its storage stalled"),
        ("pacemaker-attrd", " notice: Setting hadb-fitness[db2] in instance_attributes: (unset) -> fit", None),
        ("pacemaker-attrd", f" notice: Setting hadb-service[db2] in instance_attributes: ok -> {FULL}",
         None),
        ("hadb-monitor", "[commits-stalled] 7 s ago clients began to wait, for 7 s so far: commits are stalled: session 9 holds",
         "commits stalled on db1: session 9 holds"),
        ("pacemaker-attrd", f" notice: Setting hadb-service[db2] in instance_attributes: {FULL} -> ok", None),
        ("pacemaker-attrd", f" notice: Setting hadb-service[db2] in instance_attributes: {FULL} -> {FULL} {RIVAL}",
         "another host (52:54:00:00:02:00) answered for the VIP 10.20.0.50, so clients may have reached it instead of db2"),
        ("pacemaker-attrd", f" notice: Setting hadb-service[db2] in instance_attributes: {FULL} {RIVAL} -> ok", None),
        ("kernel", "Aborting journal on device dm-2-8.", "db1 could not write to its disk (dm-2)"),
        ("filesystem(db-fs)", "writing to /srv/db failed", "db1 could not write to its disk (/srv/db)"),
        ("filesystem(db-fs)", "/srv/db is read-only", "/srv/db on db1 became read-only"),
        ("filesystem(db-fs)", "the kernel shut down /srv/db after an error", "/srv/db on db1 became read-only"),
        ("server(db-server)", "the server (process 2264) hangs: killing it", "the server on db1 hung: it did not stop"),
        ("server(db-server)", "the server answers its monitor with an error: ERROR 1040 (HY000): Too many connections",
         "the server on db1 answered its monitor with an error: ERROR 1040 (HY000): Too many connections"),
        ("pacemaker-fenced", " warning: fence_hadb[1577] stderr: [ fence_hadb: BMC 10.20.0.102 does not report the power state of the node: the BMC has a different "
         "password (RAKP 2 HMAC is invalid) ]",
         "fencing had failed: BMC 10.20.0.102 does not report the power state of the node: the BMC has a different password (RAKP 2 HMAC is invalid)"),
        ("multipathd", "360014051000000000000000000000000: remaining active paths: 0", "db1 had lost every path to a LUN"),
        ("multipathd", "sda: mark as failed", "db1 had lost a path to a LUN (sda)"),
        ("kernel", "Out of memory: Killed process 2141 (mysqld) total-vm:8590931664kB, anon-rss:126628kB",
         "db1 had no memory left, so its kernel killed the server"),
        ("pacemaker-fenced", " notice: Client stonith_admin.4711 wants to fence (reboot) db2 using any device", "somebody had db2 fenced"),
        ("systemd", "Stopped target multi-user.target - Multi-User System.", "somebody shut db1 down or rebooted it"),
        ("systemd", "corosync.service: Main process exited, code=killed, status=9/KILL", "corosync on db1 was killed or crashed"),
        ("server(db-server)", "the server (process 3299) ended with status 137; telling Pacemaker returned 0",
         "the server on db1 was killed (signal 9)"),
        ("server(db-server)", "the server (process 1540) lives, but does not answer within 6 s: nothing",
         "the server on db1 hung: it was running, but did not answer"),
        ("pacemaker-controld", " notice: Result of monitor operation for db-fs on db2: Error occurred (/srv is read-only)",
         "db-fs failed on db2: /srv is read-only"),
        ("pacemaker-controld", " notice: Result of asyncmon operation for db-server on db1: Error occurred (Simulated failure)", None),
        ("pacemaker-controld", " notice: Result of start operation for db-server on db1: OK", None),
        ("pacemaker-schedulerd", " notice: Actions: Fence (reboot) db2 'peer is no longer part of the cluster'", None),
        ("somebody", "db2 was off already", None),
    ],
)  # fmt: skip
def test_a_line_tells_its_cause(speaker: str, text: str, cause: str | None) -> None:
    sign = read(Said(1.0, "db1", speaker, text))
    assert (sign and sign.cause) == cause


def test_what_has_no_cause_of_its_own_follows_from_what_was_before() -> None:
    boot = Said(10.0, "db1", "kernel", "Linux version 6.12.57 (debian-kernel@lists.debian.org)")
    started = " notice: Result of start operation for db-server on db1: OK"
    crashed = "db1 had crashed or lost its power: it started without having been shut down"
    for seconds, causes in ((60, [crashed]), (600, [crashed, "the database was started on db1"])):
        known = incidents([boot, Said(10.0 + seconds, "db1", "pacemaker-controld", started)])
        assert [told(one) for one in known] == causes


def test_the_root_stands_above_what_follows_from_it() -> None:
    said = [
        Said(1.0, "db1", "corosync", "[KNET  ] link: host: 2 link: 0 is down"),
        Said(2.0, "db2", "multipathd", "360014: remaining active paths: 0"),
        Said(3.0, "db1", "fence_hadb", "db2 was on and answered a ping"),
    ]
    assert [told(one) for one in incidents(said)] == ["db2 had lost every path to a LUN"]


def test_a_node_that_a_slow_bmc_switched_off_had_not_lost_its_power() -> None:
    slow = "BMC 10.20.0.102 took the command 'power off', but after 20 s it says: on"
    said = [
        Said(1.0, "db1", "pacemaker-controld", "notice: Node db2 state is now lost"),
        Said(23.6, "db1", "pacemaker-fenced", f"warning: fence_hadb[1785] stderr: [ fence_hadb: {slow} ]"),
        Said(25.2, "db1", "fence_hadb", "db2 was off already"),
    ]
    assert [told(one) for one in incidents(said)] == [f"fencing had failed: {slow}"]


def test_what_was_done_to_the_other_node_is_no_cause_of_an_outage() -> None:
    stopped = Said(
        1.0, "db1", "systemd", "Stopping pacemaker.service - Pacemaker High Availability Cluster Manager..."
    )
    lost = Said(20.0, "db1", "pacemaker-controld", "notice: Node db2 state is now lost")
    off = Said(24.0, "db1", "fence_hadb", "db2 was off already")
    started = "notice: Result of start operation for db-server on db1: OK"
    known = incidents([stopped, lost, off, Said(30.0, "db1", "pacemaker-controld", started)])
    assert [told(one) for one in known] == ["db2 -> db1, 10 s: db2 had no power"]
    assert "stopped" in told(incidents([stopped, off])[0])


def test_that_a_node_crashed_stands_above_its_fencing() -> None:
    said = [
        Said(1.0, "db1", "kernel", "Linux version 6.12.57 (debian-kernel@lists.debian.org)"),
        Said(20.0, "db2", "pacemaker-schedulerd", "notice: Actions: Fence (reboot) db1 'node is unclean'"),
        Said(29.0, "db2", "fence_hadb", "db1 was on and answered a ping"),
    ]
    assert [told(one) for one in incidents(said)] == [
        "db1 had crashed or lost its power: it started without having been shut down"
    ]


def test_the_start_of_a_node_that_was_fenced_is_no_new_incident() -> None:
    boot = "Linux version 6.12.57 (debian-kernel@lists.debian.org)"
    lost = Said(10.0, "db1", "pacemaker-controld", "notice: Node db2 state is now lost")
    off = Said(11.0, "db1", "fence_hadb", "db2 was off already")
    assert [told(one) for one in incidents([lost, off, Said(300.0, "db2", "kernel", boot)])] == [
        "db2 had no power"
    ]
    crashed = "db2 had crashed or lost its power: it started without having been shut down"
    assert [told(one) for one in incidents([Said(300.0, "db2", "kernel", boot)])] == [crashed]


def test_the_boot_with_which_a_journal_begins_is_no_crash() -> None:
    boot = "Linux version 6.12.57 (debian-kernel@lists.debian.org)"
    new = [Said(10.0, "db1", *BEGINS), Said(10.2, "db1", "kernel", boot)]
    assert incidents(new) == []
    (second,) = incidents([*new, Said(600.0, "db1", "kernel", boot)])
    assert (second.at, "had crashed" in second.cause) == (600.0, True)


def test_the_first_start_of_a_database_is_no_failure() -> None:
    started = " notice: Result of start operation for db-server on {}: OK"
    new = [
        Said(10.0, "db1", *BEGINS),
        Said(10.2, "db1", "kernel", "Linux version 6.12.57 (debian-kernel@lists.debian.org)"),
        Said(300.0, "db1", "pacemaker-controld", started.format("db1")),
    ]
    assert [(told(one), one.counts) for one in incidents(new)] == [("the database was started on db1", False)]
    elsewhere = Said(900.0, "db2", "pacemaker-controld", started.format("db2"))
    assert told(incidents([*new, elsewhere])[-1]) == "db1 -> db2: the journals do not say why"


def test_of_a_node_that_was_shut_down_only_the_next_start_is_expected() -> None:
    down = Said(10.0, "db1", "systemd", "Stopped target multi-user.target - Multi-User System.")
    boots = [
        Said(at, "db1", "kernel", "Linux version 6.12.57 (debian-kernel@lists.debian.org)")
        for at in (300.0, 900.0)
    ]
    assert [told(one) for one in incidents([down, *boots])] == [
        "somebody shut db1 down or rebooted it",
        "db1 had crashed or lost its power: it started without having been shut down",
    ]


def test_a_long_journal_is_cut_and_says_where_the_rest_is() -> None:
    cut = "[KNET  ] link: host: 2 link: 0 is down"
    (long,), (short,) = (
        incidents(Said(at, "db1", "corosync", cut) for at in range(many)) for many in (62, 60)
    )
    assert len(journal(short)) == 60
    *lines, last = journal(long)
    assert (len(lines), last) == (60, "... and 2 lines more: salt-run hadb.report NAME has both journals")
    assert lines[1].endswith("01.000 db1 corosync: " + cut)


def test_a_stop_of_both_pacemakers_does_not_hide_the_next_outage() -> None:
    stopping = "Stopping pacemaker.service - Pacemaker High Availability Cluster Manager..."
    said = [
        Said(0, "db2", "kernel", "Linux version 6.12.57 (debian-kernel@lists.debian.org)"),
        Said(207, "db1", "systemd", stopping),
        Said(207.3, "db2", "pacemaker-attrd", " notice: Node db1 state is now lost"),
        Said(209, "db2", "systemd", stopping),
        Said(291, "db2", "pacemaker-controld", " notice: Result of monitor operation for db-server on db2: OK"),
        Said(351, "db1", "pacemaker-attrd", " notice: Node db2 state is now lost"),
        Said(364, "db1", "pacemaker-controld", " notice: Result of start operation for db-server on db1: OK"),
    ]  # fmt: skip
    assert told(incidents(said)[-1]).startswith("db2 -> db1, 13 s")


def test_a_node_whose_pacemaker_was_stopped_has_not_lost_the_database() -> None:
    started = " notice: Result of start operation for db-server on db1: OK"
    alone = [
        Said(10, "db2", "systemd", "Stopping pacemaker.service - Pacemaker High Availability Cluster Manager..."),
        Said(11.4, "db1", "pacemaker-attrd", " notice: Node db2 state is now lost"),
        Said(11.6, "db1", "pacemaker-fenced", " notice: Node db2 state is now lost"),
        Said(56, "db1", "kernel", "Linux version 6.12.57 (debian-kernel@lists.debian.org)"),
        Said(110, "db1", "pacemaker-controld", started),
    ]  # fmt: skip
    crashed = "db1 had crashed or lost its power: it started without having been shut down"
    stopped = "pacemaker on db2 was stopped or restarted, by hand or by an upgrade"
    assert [told(one) for one in incidents(alone)] == [stopped, crashed]
    # Where it is known who had the database, its outage counts from the boot on.
    known = incidents([Said(0, "db1", "pacemaker-controld", started), *alone])
    assert [told(one) for one in known][-1] == f"again on db1, at least 54 s: {crashed}"
    later = Said(30, "db1", "pacemaker-controld", " notice: Node db2 state is now lost")
    assert [len(one.said) for one in incidents([*alone[:3], later])] == [2]


def test_a_reset_by_sbd_is_one_incident_and_no_crash() -> None:
    confirmed = "Peer db2 was terminated (reboot) by db1 on behalf of pacemaker-controld.6523@db1: OK"
    said = [
        Said(1000, "db1", "fence_hadb_sbd", "db2 has a poison pill; waiting 40 s, in which it resets itself"),
        Said(1005, "db2", "kernel", "Linux version 6.12.0"),
        Said(1040, "db1", "pacemaker-controld", confirmed),
        Said(1047, "db1", "pacemaker-fenced", "fence_hadb: BMC 10.20.0.102 does not report the power state"),
    ]
    assert [told(one) for one in incidents(said)] == [
        "db2 fenced: db2 was lost to the cluster, and got a poison pill because fencing by its BMC failed"
    ]
    later = incidents([*said, Said(9000, "db2", "kernel", "Linux version 6.12.0")])[1:]
    assert [told(one) for one in later] == [
        "db2 had crashed or lost its power: it started without having been shut down"
    ]


def test_a_fencing_long_after_a_pill_is_not_its_confirmation() -> None:
    fenced = "Peer db2 was terminated (reboot) by db1 on behalf of pacemaker-controld.6523@db1: OK"
    said = [
        Said(1000, "db1", "fence_hadb_sbd", "db2 has a poison pill; waiting 40 s, in which it resets itself"),
        Said(1005, "db2", "kernel", "Linux version 6.12.0"),
        Said(5000, "db1", "fence_hadb", "db2 was off already"),
        Said(5001, "db1", "pacemaker-controld", fenced),
        Said(5300, "db2", "kernel", "Linux version 6.12.0"),
    ]
    assert [told(one) for one in incidents(said)[1:]] == ["db2 fenced: db2 had no power"]
