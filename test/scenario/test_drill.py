"""A site qualifies itself: with and without SBD, with an operator, interrupted, and where it was sabotaged.

A client of the lab's own writes beside the drill's, and the lab's log of power says who was really switched off.
"""

from __future__ import annotations

import json
import shutil
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager

import pytest

from hadb_core.drill import faults
from scenario import results
from scenario.client.writer import Writer
from scenario.faults import injections
from scenario.faults.faults import CALM, SEEN_SECONDS
from scenario.lab import Lab
from scenario.session import Session
from scenario.stage import bad_paths, home_of, wait_paths
from scenario.verdict import events, invariants
from scenario.wait import until

pytestmark = pytest.mark.faults

_WHOLE_DRILL = 5400.0
_ONE_STEP = 300.0
# Both ends of the second link become guests of the first cable, under their old names.
_ONE_CABLE = """set -e; address=$(ip -o -4 address show vec2 | awk '{print $4}')
ip address flush vec2; ip link set vec2 down; ip link set vec2 name unused
ip link add vec2 link vec1 type macvlan; ip address replace $address dev vec2; ip link set vec2 up"""
# As on an array with a preferred port. The checker's small commands are all that the other path gets.
_SECOND_PATH_IDLE = """set -e; first=$(basename $(readlink -f /dev/disk/by-path/ip-10.30.1.20*-lun-0))
mkdir -p /etc/multipath/conf.d; cat >/etc/multipath/conf.d/zz-site.conf <<END
overrides {
    path_grouping_policy failover
    failback immediate
    detect_checker no
    path_checker tur
    detect_prio no
    prio weightedpath
    prio_args "devname ^$first$ 50"
}
END
multipathd reconfigure all"""
# The spare LUN has no map, so each command of LVM reads it on both paths. That would give the dead one away.
_NO_SPARE_LUN = """for disk in $(readlink -f /dev/disk/by-path/*-lun-1); do
    echo 1 >/sys/block/$(basename $disk)/device/delete
done"""


class Drill:
    """``hadb.drill`` under way, with what it prints in a file."""

    def __init__(self, lab: Lab, name: str, *words: str) -> None:
        self.lab, self.began = lab, time.monotonic()
        self.log = results.place(name, results.BUILD) / "drill.txt"
        self._process = lab.background(
            "salt-run", "--out=json", "hadb.drill", "yes=True", *words, log=self.log
        )

    def wait_said(self, words: str) -> None:
        until(lambda: words in self.log.read_text(), _ONE_STEP, self.log.read_text, 0.5)

    def result(self) -> dict:
        code, text = self._process.wait(_WHOLE_DRILL), "\n" + self.log.read_text()
        found = json.JSONDecoder().raw_decode(text, text.index("\n{\n") + 1)[0]
        assert "steps" in found and bool(code) == ("error" in found), text
        assert {one["lost"] for one in found["steps"] if one["verdict"] != "not tried"} == {0}, text
        return found

    def kill(self) -> None:
        self.lab.ask("salt", "pkill -9 -f '[s]alt-run .*hadb.drill'")
        self._process.wait(_ONE_STEP)

    def switched_off(self) -> set[str]:
        return {one.node for one in events.powers(self.lab.events(self.began)) if one.cut}


@contextmanager
def drilled(lab: Lab, name: str, *words: str) -> Iterator[Drill]:
    """Start a drill. No commit of another client may be lost in it."""
    directory = results.place(name, results.BUILD)
    shutil.rmtree(directory, ignore_errors=True)
    directory.mkdir(parents=True)
    writer = Writer(lab, name, directory)
    writer.start()
    try:
        yield Drill(lab, name, *words)
        writer.wait_writing(time.monotonic(), _ONE_STEP)
    finally:
        writer.stop()
    assert invariants.no_acknowledged_write_lost(writer.read(), writer.read_back()["ids"]) == []


def verdicts(found: dict) -> dict[str, str]:
    return {one["step"]: one["verdict"] for one in found["steps"]}


def qualifies(lab: Lab, name: str, say: Callable[[str], None]) -> dict[str, dict]:
    """Run all steps, and return their results by name."""
    first = home_of(lab)
    second = lab.peer(first)
    plan = lab.runner("drill", "all=True", "yes=True", "test=True")["plan"]
    with drilled(lab, name, "all=True") as drill:
        found = drill.result()
    say(drill.log.read_text().partition("\n{\n")[0])
    assert found.get("result", "").startswith("Drill passed"), found
    steps = {one["step"]: one for one in found["steps"]}
    assert list(steps) == [line.partition(":")[0] for line in plan]
    assert [name for name, one in steps.items() if one["verdict"] != "pass"] == ["controller", "plug"]
    hit = {f"fence-{node}-bmc": [node] for node in lab.nodes} | {
        "heartbeat": [first],
        "paths": [second],
        "crash": [first],
    }
    spared = [
        f"{kind}-{node}-{number}" for kind in ("cable", "path") for node in lab.nodes for number in (1, 2)
    ]
    hit |= {name: [] for name in (*spared, "server-killed", "server-hung", "clients-vec0")}
    assert {name: steps[name]["fenced"] for name in hit} == hit
    assert steps["crash"]["downtime"] > steps[f"cable-{first}-1"]["downtime"]
    status = lab.runner("status")
    assert status["drill"] == ["unproven: controller, plug; `salt-run hadb.drill all=True` shows the plan"], (
        status
    )
    assert_nothing_left(lab)
    return steps


def assert_nothing_left(lab: Lab) -> None:
    for node in lab.nodes:
        left = "systemctl list-units --all --plain --no-legend 'hadb-drill-*'; ip rule | grep blackhole; "
        assert (
            lab.ask(node, left + "for nic in vec0 vec1 vec2; do tc filter show dev $nic ingress; done").stdout
            == ""
        )
    everything = "SHOW DATABASES; SELECT user FROM mysql.user"
    assert "hadb_drill" not in lab.ask(home_of(lab), f"mariadb --execute '{everything}'").stdout


def test_a_site_qualifies(converged: Lab, say: Callable[[str], None]) -> None:
    qualifies(converged, "drill", say)
    converged.ask(
        "db2",
        "mkdir -p /etc/multipath/conf.d; echo 'defaults { flush_on_last_del yes }' >/etc/multipath/conf.d/zz-site.conf",
    )
    try:
        said = converged.runner("status")["drill"][-1]
    finally:
        converged.ask("db2", "rm /etc/multipath/conf.d/zz-site.conf")
    assert (
        said.startswith("proven before a change of the multipath settings of db2: path-db")
        and "crash" not in said
    )


def test_a_site_with_sbd_qualifies(with_sbd: Lab, say: Callable[[str], None]) -> None:
    steps = qualifies(with_sbd, "drill with sbd", say)
    for node in with_sbd.nodes:
        assert steps[f"fence-{node}-sbd"]["fenced"] == steps[f"watchdog-{node}"]["fenced"] == [node]


def test_an_operator_pauses_the_array_and_pulls_a_plug(with_sbd: Lab, say: Callable[[str], None]) -> None:
    lab, home = with_sbd, home_of(with_sbd)
    with drilled(lab, "drill by hand", "steps=controller,plug") as drill:
        drill.wait_said("please fail over the controller")
        lab.verb("cut", "san1")
        drill.wait_said("please give the controller its work back")
        lab.verb("heal", "san1")
        drill.wait_said(f"please pull all power cords of {home}")
        lab.verb("cut", "bmc", home)
        lab.verb("power", home, "off")
        drill.wait_said(f"please switch {home} on")
        lab.verb("mend")
        found = drill.result()
    say(drill.log.read_text().partition("\n{\n")[0])
    assert verdicts(found) == {"controller": "pass", "plug": "pass"}, found
    assert [one["fenced"] for one in found["steps"]] == [[], [home]]


def test_a_bmc_that_lies_fails_its_step_and_harms_nobody(converged: Lab, session: Session) -> None:
    # The nodes remember the failure, and then refuse each step that relies on fencing.
    session.touched()
    lab, passive = converged, converged.peer(home_of(converged))
    lab.verb("bmc", passive, "--lies")
    try:
        with drilled(lab, "drill with a lying bmc", "all=True") as drill:
            found = drill.result()
    finally:
        lab.verb("bmc", passive)
    assert verdicts(found) == {f"fence-{passive}-bmc": "fail"}, found
    assert f"reported success, but {passive} went on running" in found["error"]
    assert drill.switched_off() == set()
    status = lab.runner("status")
    assert f": fence-{passive}-bmc: " in status["drill"][0] and status["drill"][0].startswith("failed on "), (
        status
    )


def test_two_links_on_one_cable_fail_that_cables_step(converged: Lab, session: Session) -> None:
    session.touched()
    lab, passive = converged, converged.peer(home_of(converged))
    for node in lab.nodes:
        lab.ask(node, _ONE_CABLE)
    until(
        lambda: "disconnected" not in lab.ask(passive, "sleep 3; corosync-cfgtool -s").stdout,
        SEEN_SECONDS,
        "link 1",
    )
    until(
        lambda: lab.runner("status")["cluster"].startswith("OK"), _ONE_STEP, "the status does not become OK"
    )
    # The first step would reboot the node, which has its old card again then.
    with drilled(lab, "drill with one cable", "steps=cable,path,heartbeat") as drill:
        found = drill.result()
    assert verdicts(found) == {f"cable-{passive}-1": "fail"}, found
    assert f"the cluster has lost {passive}" in found["error"]
    assert drill.switched_off() == {passive}


def test_a_path_that_carries_nothing_fails_its_step(converged: Lab, session: Session) -> None:
    session.touched()
    lab, home = converged, home_of(converged)
    lab.ask(home, _NO_SPARE_LUN)
    lab.ask(home, _SECOND_PATH_IDLE)
    # multipathd and udev read each path anew, some seconds later. A read that met the cut would give the path away.
    time.sleep(2 * CALM)
    wait_paths(lab, SEEN_SECONDS)
    # As with a switch that has no jumbo frames: pings and the checker's commands pass, data does not.
    lab.verb("cut", "san2", home, "--longer", "1000")
    try:
        until(
            lambda: lab.runner("status")["cluster"].startswith("OK"),
            _ONE_STEP,
            "the status does not become OK",
        )
        with drilled(lab, "drill with a dead path", f"steps=path-{home},crash") as drill:
            found = drill.result()
    finally:
        lab.verb("heal", "san2", home)
    assert verdicts(found) == {f"path-{home}-1": "pass", f"path-{home}-2": "fail"}, found


def test_a_fault_ends_by_itself_when_the_master_dies(converged: Lab) -> None:
    lab, passive = converged, converged.peer(home_of(converged))

    def is_cut() -> bool:
        return bool(lab.ask(passive, "tc filter show dev vec1 ingress").stdout)

    with drilled(lab, "drill killed", f"steps=cable-{passive}") as drill:
        until(is_cut, _ONE_STEP, drill.log.read_text, 0.2)
        drill.kill()
        assert is_cut()
        until(lambda: not is_cut(), SEEN_SECONDS, "the fault stays")
    assert drill.switched_off() == set()
    until(
        lambda: lab.runner("status")["cluster"].startswith("OK"), _ONE_STEP, "the status does not become OK"
    )
    lab.job("hadrill.stop")
    assert_nothing_left(lab)
    assert verdicts(lab.runner("drill", f"steps=cable-{passive}-1", "yes=True")) == {
        f"cable-{passive}-1": "pass"
    }


def test_a_scsi_disk_is_taken_away_and_given_back(converged: Lab) -> None:
    """That is how the drill takes a path of Fibre Channel, which the lab lacks."""
    lab, home = converged, home_of(converged)
    disk = lab.ask(home, "basename $(readlink -f /dev/disk/by-path/ip-10.30.1.20*-lun-0)").stdout.strip()
    with injections.injected(lab, home, faults.lost_paths(disks=[disk])):
        until(lambda: bad_paths(lab, home) == ["failed"], SEEN_SECONDS, "multipath keeps the path")
    wait_paths(lab, SEEN_SECONDS)
