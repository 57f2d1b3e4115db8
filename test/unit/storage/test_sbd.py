"""SBD: what follows from its key, what is refused, and in which order the nodes and the CIB change."""

from __future__ import annotations

import copy
from pathlib import Path

import pytest

from documents import changed, document
from hadb_core.effects import watchdog
from hadb_core.errors import HadbError
from hadb_core.orch import preflight, proofs
from hadb_core.pacemaker import cib_fencing, cib_wanted
from hadb_core.pacemaker.cib_objections import parameters
from hadb_core.pillar import document_faults
from hadb_core.storage import sbd, sbd_plan

WWID = "360014052000000000000000000000000"
SITE = changed("fencing:sbd", {"wwid": WWID})
WANTED = sbd.wanted(SITE)
# The first sectors of a LUN on which two nodes run sbd 1.5.2.
METADATA = (Path(__file__).parent / "fixtures/sbd-header.bin").read_bytes()
HEADER = {"timeout": 10, "msgwait": 20, "slots": ["db2", "db1"]}
HARDWARE = {"software": False, "nowayout": False, "holder": ""}
BLANK = {
    "wwid": "", "running": False, "active": False, "corosync": True, "configured": False, "other_device": "",
    "own_watchdog": "", "watchdog": HARDWARE, "lun": {"header": None, "content": []},
}  # fmt: skip
ARMED = {**BLANK, "wwid": WWID, "running": True, "configured": True, "lun": {"header": HEADER, "content": []}}


def site(**fencing):
    return {**SITE, "fencing": {**SITE["fencing"], **fencing}}


def lun(**header):
    return {"lun": {"header": {**HEADER, **header}, "content": []}}


def steps(wanted, db1, db2):
    return [(step.do, step.args["node"]) for step in sbd_plan.of_pair(wanted, {"db1": db1, "db2": db2}).steps]


def test_the_header_is_read_as_sbd_dumps_and_lists_it():
    assert sbd.header(METADATA) == HEADER
    assert sbd.header(bytes(4096)) is sbd.header(METADATA[:12]) is None
    assert sbd.header(METADATA[:12] + bytes(4096))["msgwait"] == 0


def test_timeouts_follow_multipath_unless_the_pillar_has_one():
    assert (WANTED.timeout, WANTED.msgwait) == (10, 20)
    slow = copy.deepcopy(SITE)
    slow["storage"]["multipath"]["fast_io_fail_tmo"] = 25
    assert sbd.wanted(slow).msgwait == 60
    assert sbd.wanted(site(sbd={"wwid": WWID, "timeout": 5})).msgwait == 10


def test_only_a_file_that_hadb_has_written_is_taken_off():
    assert sbd.configured_wwid(sbd.config(WANTED)) == WWID
    assert sbd.configured_wwid(sbd.SWITCHED_OFF) == ""
    own = f'#SBD_DEVICE=""\nSBD_DEVICE="/dev/mapper/{WWID}"\n'
    assert (sbd.configured_wwid(own), sbd.configured_device(own)) == ("", f"/dev/mapper/{WWID}")
    assert (sbd.own_watchdog(own), sbd.own_watchdog(sbd.config(WANTED))) == ("/dev/watchdog", "")


@pytest.mark.parametrize(
    ("seen", "told"),
    [
        ({"watchdog": None}, "there is no watchdog /dev/watchdog"),
        ({"watchdog": {**HARDWARE, "software": True}}, "is a software watchdog"),
        ({"watchdog": {**HARDWARE, "nowayout": True}}, "cannot be stopped"),
        ({"watchdog": {**HARDWARE, "holder": "systemd"}}, "remove RuntimeWatchdogSec"),
        ({"lun": None}, "is not seen"),
        ({"lun": {"header": None, "content": ["ext4"]}}, "is not blank: it has ext4"),
        (lun(slots=["db1", "mail1"]), "is the SBD device of mail1"),
        (lun(timeout=18), "could count as fenced before it is reset"),
        (lun(timeout=60, msgwait=120), "write `timeout: 60`"),
        ({"own_watchdog": "/dev/watchdog1"}, "write `watchdog: /dev/watchdog1`"),
        ({"other_device": "/dev/sdx"}, "sbd is set up for /dev/sdx"),
    ],
)
def test_what_is_wrong_on_one_node_stops_the_preflight_and_every_step(seen, told):
    both = {"db1": ARMED, "db2": {**ARMED, **seen}}
    (found,) = preflight.check(SITE, {node: {"sbd": one} for node, one in both.items()})
    assert found.node == "db2" and told in str(found)
    for plan in (lambda: sbd_plan.of_pair(WANTED, both), lambda: sbd_plan.of_node(WANTED, both["db2"])):
        with pytest.raises(HadbError) as refusal:
            plan()
        assert told in str(refusal.value)


@pytest.mark.parametrize("fencing", [{"reservations": True}, {"sbd": {"wwid": WWID, "watchdog": "softdog"}}])
def test_a_software_watchdog_needs_reservations_or_its_name(fencing):
    seen = {**BLANK, "watchdog": {**HARDWARE, "software": True}}
    assert sbd_plan.obstacles("db1", sbd.wanted(site(**fencing)), seen) == []


def test_it_comes_and_goes_on_the_passive_node_first():
    assert steps(WANTED, {**BLANK, "active": True}, BLANK) == [
        ("create", "db2"),
        ("arm", "db2"),
        ("arm", "db1"),
    ]
    assert steps(WANTED, ARMED, ARMED) == []
    assert steps(WANTED, {**ARMED, "running": False}, ARMED) == [("arm", "db1")]
    going = {"wwid": WWID, "holds_pacemaker": False}
    assert steps(None, {**going, "active": True}, going) == [("disarm", "db2"), ("disarm", "db1")]
    assert steps(None, {"wwid": ""}, {"wwid": ""}) == []


def test_an_sbd_that_pacemaker_would_wait_for_is_not_stopped():
    with pytest.raises(HadbError, match="hadb.maintain db2"):
        steps(None, {"wwid": ""}, {"wwid": WWID, "holds_pacemaker": True})


def test_a_header_with_other_times_is_kept_and_named():
    plan = sbd_plan.of_node(WANTED, {**ARMED, **lun(timeout=5, msgwait=10)})
    assert not plan and "watchdog timeout of 5 s" in plan.remarks[0]


def test_a_repair_never_writes_a_header():
    assert not sbd_plan.of_node(WANTED, BLANK)


@pytest.mark.parametrize(
    ("given", "seen", "told"),
    [
        (SITE, ARMED, None),
        (SITE, {**ARMED, "running": False}, "sbd does not run"),
        (SITE, {**ARMED, **lun(slots=["db1"])}, "has no slot"),
        (document(), {"wwid": ""}, None),
        (document(), {"wwid": WWID}, "the pillar has no hadb:fencing:sbd"),
    ],
)
def test_the_proof(given, seen, told):
    well = ARMED if given is SITE else {"wwid": ""}
    found = proofs.prove("sbd", given, {"db1": {"sbd": well}, "db2": {"sbd": seen}})
    assert [told in one.found for one in found] == ([True] if told else [])


def test_it_is_the_level_after_the_bmc_and_before_reservations():
    wanted = cib_wanted.wanted(site(reservations=True))
    levels = [one.get("devices") for one in wanted.levels if one.get("target") == "db1"]
    assert levels == ["fence-db1", "fence-db1-sbd", "fence-reservations"]
    pills = [parameters(one) for one in wanted.resources if one.get("type") == "fence_sbd"]
    assert [one.get("pcmk_delay_base") for one in pills] == ["db1:3s", None]
    assert all(int(one["pcmk_off_timeout"].rstrip("s")) > WANTED.longest_msgwait for one in pills)


def test_a_site_is_warned_only_where_bmcs_alone_fence():
    assert [one.code for one in cib_fencing.lone_level(document())] == ["one-fencing-level"]
    assert cib_fencing.lone_level(SITE) == cib_fencing.lone_level(changed("fencing:reservations", True)) == []


def test_a_lun_of_the_database_is_refused():
    (fault,) = document_faults.faults(site(sbd={"wwid": SITE["storage"]["luns"][0]["wwid"]}))
    assert "needs a small LUN of its own" in fault


@pytest.mark.parametrize(
    ("sysfs", "expected"),
    [
        ({"identity": "iTCO_wdt\n", "nowayout": "0\n"}, HARDWARE),
        (
            {"identity": "Software Watchdog\n", "nowayout": "1\n"},
            {**HARDWARE, "software": True, "nowayout": True},
        ),
        ({"dev": "253:0\n"}, {**HARDWARE, "software": True}),
        ({"device": ""}, HARDWARE),
        ({}, HARDWARE),
    ],
)
def test_a_watchdog_is_known_by_sysfs(tmp_path, sysfs, expected):
    assert watchdog.described("/dev/watchdog", tmp_path) is None
    for path, text in {
        "dev/watchdog": "",
        **{f"sys/class/watchdog/watchdog0/{k}": v for k, v in sysfs.items()},
    }.items():
        (tmp_path / path).parent.mkdir(parents=True, exist_ok=True)
        (tmp_path / path).write_text(text)
    assert watchdog.described("/dev/watchdog", tmp_path) == expected


@pytest.mark.parametrize(("program", "holder"), [("systemd", "systemd"), ("sbd", "")])
def test_who_has_a_watchdog_open_under_its_other_name_is_found(tmp_path, program, holder):
    for folder in ("dev/watchdog", "proc/1/fd"):
        (tmp_path / folder).mkdir(parents=True)
    (tmp_path / "proc/1/comm").write_text(f"{program}\n")
    (tmp_path / "proc/1/fd/9").symlink_to("/dev/watchdog0")
    assert watchdog.described("/dev/watchdog", tmp_path)["holder"] == holder
