"""The little that the monitor does by itself, and what it does where its input is absent, stale or against it."""

from __future__ import annotations

import os
import time
from types import SimpleNamespace

import pytest

from hadb_core.checks import heartbeat
from hadb_core.findings import finding
from hadb_core.monitor import fail_counts, fencing, release
from hadb_core.monitor.reach import LOST, OK, Reach
from hadb_core.notices import BAD, DEGRADED, GOOD

CRASH = "fail-count-db-server#asyncmon_0"
FAILED_START = "fail-count-db-lvm#start_0"


@pytest.fixture
def stalled(node, cluster, monkeypatch):
    """db1 has the database and has been without a path for 20 s; db2 has its LUNs and can fence it."""
    monkeypatch.setattr(node, "has_volume", lambda: True)
    monkeypatch.setattr(heartbeat, "missing_vote", lambda _: None)
    monkeypatch.setattr(release, "_AGAIN", 0)
    node.peer = Reach(OK)
    cluster.attributes[fencing.ATTRIBUTE, "db2"] = fencing.PROVEN
    disks = SimpleNamespace(stalled=20, is_hopeless=lambda: True, given_up=False)
    disks.give_up = lambda: setattr(disks, "given_up", True)

    def gives_up():
        releaser = release.LunRelease(node, disks)
        releaser.judge()
        releaser.act()
        return disks.given_up

    return SimpleNamespace(disks=disks, gives_up=gives_up)


def test_luns_are_given_up_where_the_peer_can_take_over(stalled):
    assert stalled.gives_up()


@pytest.mark.parametrize(("stalled_then", "is_given_up"), [(18, True), (0, False)])
def test_the_cluster_is_asked_early_but_the_paths_get_all_their_time(
    stalled, monkeypatch, stalled_then, is_given_up
):
    stalled.disks.stalled, waits = 15, []

    def sleep(seconds):
        waits.append((seconds, stalled.disks.given_up))
        stalled.disks.stalled = stalled_then

    monkeypatch.setattr(release.time, "sleep", sleep)
    assert (stalled.gives_up(), waits[0]) == (is_given_up, (3, False))


def test_luns_are_kept_while_linux_may_still_try_another_path(stalled):
    stalled.disks.is_hopeless = lambda: False
    assert not stalled.gives_up()


def test_luns_are_kept_where_the_peer_has_not_proven_its_fencing(stalled, cluster, capsys):
    cluster.attributes.clear()
    assert not stalled.gives_up()
    assert "db2 has not shown that it can fence db1" in capsys.readouterr().out


def test_luns_are_kept_where_the_peer_has_stalled_too_and_the_journal_says_so(stalled, node, capsys):
    node.peer = Reach(LOST)
    assert not stalled.gives_up()
    assert "db2 has not shown that it had them the whole time" in capsys.readouterr().out


def test_luns_are_kept_without_the_vote_of_the_quorum_device(stalled, monkeypatch):
    monkeypatch.setattr(heartbeat, "missing_vote", lambda _: finding("quorum-device", "it does not vote", ""))
    assert not stalled.gives_up()


def test_luns_are_kept_without_quorum(stalled, cluster):
    cluster.outputs["crm_mon"] = cluster.outputs["crm_mon"].replace(
        'with_quorum="true"', 'with_quorum="false"'
    )
    assert not stalled.gives_up()


def test_luns_are_kept_where_pacemaker_would_start_nothing(stalled, cluster):
    cluster.outputs["crm_simulate"] = cluster.captured("crm_simulate-nothing")
    assert not stalled.gives_up()


def test_luns_are_kept_where_the_peer_is_not_ready(stalled, cluster):
    cluster.attributes["hadb-fitness", "db2"] = "[port-taken] another program listens; stop it"
    assert not stalled.gives_up()


class Asleep(Exception):
    pass


def after_fence_test(node, monkeypatch):
    """Return the fence test after one round."""

    def sleep(_):
        raise Asleep

    monkeypatch.setattr(fencing, "time", SimpleNamespace(sleep=sleep))
    test = fencing.FenceTest(node)
    with pytest.raises(Asleep):
        test.run()
    return test


def test_fencing_is_proven_only_by_a_device_that_answers_and_only_for_seconds(node, cluster, monkeypatch):
    assert not after_fence_test(node, monkeypatch).is_proven
    node.peer = Reach(LOST)
    test = after_fence_test(node, monkeypatch)
    assert test.is_proven
    node.now += 10
    assert not test.is_proven
    cluster.failing.add("fence_ipmilan")
    assert not after_fence_test(node, monkeypatch).is_proven


@pytest.mark.parametrize(
    ("age", "cib", "powers_on"),
    [(300, "cib-running", True), (1000, "cib-running", False), (300, "cib-held", False)],
    ids=["fresh", "old", "in standby"],
)
def test_a_peer_is_powered_on_only_for_a_reboot_that_was_cut_short(
    node, cluster, monkeypatch, tmp_path, age, cib, powers_on
):
    monkeypatch.setattr(fencing, "_PENDING_POWER_ON", tmp_path)
    monkeypatch.setattr(fencing, "time", SimpleNamespace(time=time.time, monotonic=lambda: 60))
    cluster.outputs["cibadmin"] = cluster.captured(cib)
    note = tmp_path / "power-on-10.0.0.102"
    note.write_text("ip=10.0.0.102\n")
    os.utime(note, (time.time() - age,) * 2)
    fencing.finish_reboot(node)
    assert (cluster.changes, note.exists()) == (["fence_hadb"] * powers_on, False)


@pytest.fixture
def crashed(cluster):
    """The server has crashed once on db1."""
    anchor = '<instance_attributes id="status-1">'
    assert anchor in cluster.outputs["cibadmin"]
    count = f'<nvpair id="crash" name="{CRASH}" value="2"/>'
    cluster.outputs["cibadmin"] = cluster.outputs["cibadmin"].replace(anchor, anchor + count)


@pytest.mark.usefixtures("crashed")
@pytest.mark.parametrize(("peer", "is_cleared"), [(BAD, True), (DEGRADED, True), (GOOD, False), ("", False)])
def test_crashes_do_not_count_beside_a_peer_that_could_not_serve(node, cluster, peer, is_cleared):
    node.peer_health = peer
    counts = fail_counts.FailCounts(node)
    counts.act()
    counts.act()
    assert cluster.changes == [f"attrd_updater --delete --name {CRASH}"] * is_cleared


@pytest.mark.usefixtures("crashed")
def test_a_site_without_a_failure_timeout_keeps_its_fail_counts(node, cluster):
    node.peer_health = BAD
    cluster.outputs["cibadmin"] = cluster.outputs["cibadmin"].replace(
        'name="failure-timeout"', 'name="other"'
    )
    fail_counts.FailCounts(node).act()
    assert cluster.changes == []


@pytest.mark.parametrize(
    ("is_fit", "count", "is_cleared"),
    [(True, "INFINITY", True), (False, "INFINITY", False), (True, "0", False)],
)
def test_a_start_that_lacked_its_luns_is_tried_again_once_they_are_there(
    node, cluster, monkeypatch, tmp_path, is_fit, count, is_cleared
):
    monkeypatch.setattr(fail_counts, "_AGENT_STATE", tmp_path)
    mark = tmp_path / "db-lvm.delayed"
    mark.touch()
    node.is_fit, cluster.attributes[FAILED_START, "db1"] = is_fit, count
    fail_counts.FailCounts(node).act()
    assert cluster.changes == [f"attrd_updater --delete --name {FAILED_START}"] * is_cleared
    assert mark.exists() != is_cleared


@pytest.mark.parametrize(
    ("count", "failing", "is_cleared"),
    [("INFINITY", (), True), ("INFINITY", ("fence_ipmilan",), False), ("0", (), False)],
)
def test_a_fence_device_is_tried_again_once_it_answers(
    node, cluster, monkeypatch, count, failing, is_cleared
):
    name = "fail-count-fence-db2#start_0"
    found = f'<nvpair id="status-1-fail-count-fence-db2.start_0" name="{name}" value="{count}"/>'

    def with_count(argv, **how):
        return {"retcode": 0, "stdout": found} if "--xpath" in argv else cluster(argv, **how)

    monkeypatch.setattr(fail_counts, "directly", with_count)
    cluster.failing.update(failing)
    fail_counts.release_fence_devices(node)
    assert cluster.changes == [f"attrd_updater --delete --name {name}"] * is_cleared


@pytest.mark.parametrize(("said", "pause"), [("the BMC has a different password", 600), ("no answer", 60)])
def test_a_wrong_password_is_not_tried_every_minute(node, monkeypatch, cluster, said, pause):
    def answer(argv, **how):
        if argv[0] == "fence_ipmilan":
            return {"retcode": 1, "stderr": said}
        found = 'name="fail-count-fence-db2#start_0" value="INFINITY"'
        return {"retcode": 0, "stdout": found} if "--xpath" in argv else cluster(argv, **how)

    for module in (fail_counts, fencing):
        monkeypatch.setattr(module, "directly", answer)
    assert fail_counts.release_fence_devices(node) == pause
