"""For every combination of features: what hadb would write to the LUN, to Corosync and to the CIB nests."""

import itertools
import random

import pytest

from documents import ROOT, load
from hadb_core import timeouts
from hadb_core.checks import table
from hadb_core.corosync import corosync_conf, corosync_wanted
from hadb_core.pacemaker import cib_wanted
from hadb_core.pacemaker.cib_objections import parameters
from hadb_core.pillar import document_faults
from hadb_core.pillar.document import layers, merge
from hadb_core.storage import sbd, sbd_plan

DEFAULTS, FAMILY = (load(f"hadb/parameters/{name}.yaml") for name in ("defaults", "os_family/Debian"))
LAB = load("test/lab/pillar.sls")["hadb"]
# Seconds until the transport notices a dead path.
DETECTION = {"fibre channel": 0, "iscsi": 10, "iscsi with short pings": 4, "iscsi without pings": 45}
AGENTS = ("fence_hadb", "fence_ipmilan", "fence_redfish")
FEATURES = list(itertools.product((False, True), (False, True), (False, True), AGENTS, (None, 0, 30, 1500)))


def site(has_sbd, reservations, has_device, agent, max_pause, dice=None):
    def maybe(key, least, most):
        return {key: dice.randint(least, most)} if dice and dice.random() < 0.5 else {}

    fencing = {"agent": agent, "reservations": reservations, **maybe("delay", 1, 60)}
    corosync = maybe("token", 1000, 30000)
    storage = {"multipath": maybe("fast_io_fail_tmo", 1, 40) | maybe("polling_interval", 1, 30)}
    if has_sbd:
        fencing["sbd"] = {"wwid": "360014052000000000000000000000000", **maybe("timeout", 5, 100)}
    if has_device:
        corosync["quorum_device"] = {"address": "10.20.0.30", **maybe("timeout", 2000, 40000)}
    if max_pause is not None:
        storage["max_pause"] = max_pause
    nodes = {name: {"bmc": {"system": "/redfish/v1/Systems/1"}} for name in LAB["nodes"]}
    more = {"fencing": fencing, "corosync": corosync, "storage": storage, "nodes": nodes}
    found = layers(DEFAULTS, FAMILY, "13", merge(LAB, more))
    assert document_faults.faults(found) == []
    return found


def blank(path_failover, pretimeout):
    watchdog = {"software": False, "nowayout": False, "holder": "", "no_reset": "", "pretimeout": pretimeout}
    unset = ("wwid", "running", "corosync", "configured", "other_device", "own_watchdog", "watchdog_in_use")
    seen = {"watchdog": watchdog, "path_failover": path_failover, "lun": {"header": None, "content": []}}
    return dict.fromkeys(("db1", "db2"), dict.fromkeys(unset, "") | seen)


def is_accepted(document, path, pretimeout):
    wanted, timers = sbd.wanted(document), timeouts.of_pillar(document)._replace(path_failover=path)
    of_sbd = wanted and sbd_plan.refusals(wanted, blank(path, pretimeout))
    return not (of_sbd or timeouts.violated(timeouts.OF_VOLUME, timers))


def assert_nested(document, path, pretimeout):
    """The inequalities are written out again here, and read from what the programs would get."""
    cib = {
        one.get("id"): one for top in cib_wanted.wanted(document).resources for one in top.iter("primitive")
    }
    multipath, pause = document["storage"]["multipath"], document["storage"]["max_pause"]
    assert multipath["no_path_retry"] * multipath["polling_interval"] > pause
    for name, share in (("db-lvm", 1), ("db-fs", 2), ("db-server", 1)):
        monitor = int(cib[name].find("operations/op[@name='monitor']").get("timeout").rstrip("s"))
        assert monitor / share >= max(path, pause)
    if document["fencing"]["reservations"]:
        device, patience = (
            parameters(cib["fence-reservations"]),
            parameters(cib["db-lvm"])["reservation_patience"],
        )
        assert (
            max(path, pause) <= int(patience) < int(device["settle"]) < int(device["pcmk_off_timeout"][:-1])
        )
    if not (wanted := sbd.wanted(document)):
        return
    watchdog = sbd_plan.of_pair(wanted, blank(path, pretimeout)).steps[0].args["timeout"]
    corosync, pill = (
        corosync_conf.flatten(corosync_wanted.of_document(document)),
        parameters(cib["fence-db1-sbd"]),
    )
    assert watchdog - pretimeout >= path + 5
    assert (watchdog - pretimeout) * 1000 >= int(corosync["totem.token"]) + int(corosync["totem.consensus"])
    assert timeouts.msgwait(watchdog) == 2 * watchdog >= watchdog + 5
    assert (
        int(pill["pcmk_reboot_timeout"][:-1])
        > 2 * watchdog + int(pill["head_start"]) + int(pill["tie_break"]) + path
    )
    assert int(parameters(cib["fence-db1"]).get("head_start", 10)) >= 10
    if "quorum.device.model" in corosync:
        sync_timeout = int(corosync.get("quorum.device.sync_timeout", 30000))
        assert 1.2 * int(corosync["quorum.device.timeout"]) < sync_timeout <= watchdog * 1000


@pytest.mark.parametrize("transport", DETECTION)
def test_every_accepted_pillar_satisfies_every_inequality(transport):
    dice, verdicts = random.Random(transport), []
    for features, is_tuned in itertools.product(FEATURES, (False, True, True)):
        document, pretimeout = site(*features, dice if is_tuned else None), dice.choice((0, 9))
        path = DETECTION[transport] + document["storage"]["multipath"]["fast_io_fail_tmo"]
        verdicts.append(is_accepted(document, path, pretimeout))
        if verdicts[-1]:
            assert_nested(document, path, pretimeout)
        else:
            assert is_tuned or transport == "iscsi without pings", f"defaults are refused: {features}"
    assert len(verdicts) / 3 < sum(verdicts) < len(verdicts)


def test_the_quorum_device_fits_a_header_of_1_1_and_is_left_alone_without_sbd():
    files = (
        corosync_wanted.of_document(site(has_sbd, False, True, "fence_hadb", None))
        for has_sbd in (True, False)
    )
    assert [corosync_conf.flatten(one).get("quorum.device.sync_timeout") for one in files] == ["10000", None]


@pytest.mark.parametrize("one", [*timeouts.OF_SBD, *timeouts.OF_VOLUME], ids=lambda one: one.code)
def test_an_inequality_is_a_row_of_the_checks_and_of_the_manual(one):
    assert table.row(one.code) and one.source
    assert f"| [{one.code}](runbook.md#{one.code}) |" in (ROOT / "docs/timeouts.md").read_text()
