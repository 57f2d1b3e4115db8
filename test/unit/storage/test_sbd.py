"""SBD: what follows from its key, what is refused, and in which order the nodes and the CIB change."""

from __future__ import annotations

from pathlib import Path

import pytest

from documents import changed, document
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
HARDWARE = {"software": False, "nowayout": False, "holder": "", "no_reset": ""}
ISCSI = {"path_failover": 15}
BLANK = {
    "wwid": "", "running": False, "active": False, "corosync": True, "configured": False, "other_device": "",
    "own_watchdog": "", "watchdog": HARDWARE, "lun": {"header": None, "content": []},
    "watchdog_in_use": False, "path_failover": 5, "write_error": "",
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


@pytest.mark.parametrize(
    ("given", "of_db2", "timeout"),
    [
        ({}, {}, 10),
        ({}, ISCSI, 20),
        ({}, {"watchdog": {**HARDWARE, "pretimeout": 9}}, 19),
        ({}, {"watchdog": {**HARDWARE, "min_timeout": 30}}, 30),
        ({"timeout": 35}, ISCSI, 35),
    ],
)
def test_a_new_header_fits_the_slower_node(given, of_db2, timeout):
    plan = sbd_plan.of_pair(
        sbd.wanted(site(sbd={"wwid": WWID, **given})), {"db1": BLANK, "db2": BLANK | of_db2}
    )
    assert plan.steps[0].args == {"node": "db1", "timeout": timeout}


@pytest.mark.parametrize(
    ("given", "seen", "told"),
    [
        ({"timeout": 10}, ISCSI, "a path failover of 15 s and a pretimeout of 0 s need 20 s"),
        ({}, {**ISCSI, **lun()}, "SBD needs a header with 20 s"),
        ({}, lun(timeout=18), "could count as fenced before it is reset"),
        ({}, lun(msgwait=0), "could count as fenced before it is reset"),
        ({}, lun(timeout=400, msgwait=800), "Pacemaker waits only 600 s"),
        ({}, {**ISCSI, "watchdog": {**HARDWARE, "max_timeout": 16}}, "takes a timeout of at most 16 s"),
        ({}, {"watchdog": {**HARDWARE, "no_reset": "only raises an alarm"}}, "only raises an alarm"),
    ],
)
def test_what_is_unsafe_is_refused_unless_the_cluster_has_it_already(given, seen, told):
    wanted = sbd.wanted(site(sbd={"wwid": WWID, **given}))
    with pytest.raises(HadbError, match=told):
        steps(wanted, BLANK | seen, BLANK | seen)
    running = {**ARMED, **seen, "watchdog_in_use": True}
    assert steps(wanted, running, running) == sbd_plan.unproven("db1", wanted, running) == []
    replaced = {**BLANK, "lun": running["lun"]}
    assert steps(wanted, running, replaced) == [("arm", "db2")]


def test_an_adoption_refuses_only_a_header_that_could_destroy_the_data():
    own = {**ARMED, **ISCSI, "wwid": "", "configured": False}
    assert steps(WANTED, own, own) == [("arm", "db1"), ("arm", "db2")]
    with pytest.raises(HadbError, match="could count as fenced before it is reset"):
        steps(WANTED, own | lun(timeout=18), own | lun(timeout=18))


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
        (SITE, {**ARMED, "write_error": "Read-only file system"}, "takes no writes"),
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
    pills = [parameters(one) for one in wanted.resources if one.get("type") == "fence_hadb_sbd"]
    assert [(one["head_start"], one.get("pcmk_delay_base")) for one in pills] == [("20", None)] * 2
    assert all(int(one["pcmk_off_timeout"].rstrip("s")) > 600 for one in pills)


def test_a_site_is_warned_only_where_bmcs_alone_fence():
    assert [one.code for one in cib_fencing.lone_level(document())] == ["one-fencing-level"]
    assert cib_fencing.lone_level(SITE) == cib_fencing.lone_level(changed("fencing:reservations", True)) == []


def test_a_lun_of_the_database_is_refused():
    (fault,) = document_faults.faults(site(sbd={"wwid": SITE["storage"]["luns"][0]["wwid"]}))
    assert "needs a small LUN of its own" in fault
