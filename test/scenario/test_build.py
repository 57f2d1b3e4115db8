"""From blank to converged, with everything that may come in between; runs before the faults."""

from __future__ import annotations

import json

import pytest

from scenario import results
from scenario.faults.scenarios import EVERYTHING
from scenario.formula import digest
from scenario.formula.bus import Bus
from scenario.formula.interrupt import Run, interrupt_phases
from scenario.formula.predictions import Prediction
from scenario.formula.salt_result import changed, failed, minions
from scenario.lab import Lab, document, in_a_login
from scenario.marks import needs_blank
from scenario.session import Session

_PRECIOUS_MIB = 16


@needs_blank
@pytest.mark.faults
def test_blank_nodes_are_predicted_and_left_alone(blank: Lab) -> None:
    prediction = Prediction(blank, "blank")
    assert (prediction.different, prediction.returncode, prediction.failed, prediction.wrong()) == ([], 0, {}, [])
    for states in (prediction.master, *prediction.nodes.values()):
        assert any(state["result"] is None for state in states.values()), "nothing is predicted"


@needs_blank
@pytest.mark.nightly
def test_bad_pillar_is_refused_with_every_fault_before_anything_is_touched(blank: Lab) -> None:
    # The README's first command does it on a site; without it a node has nothing that could read the pillar.
    blank.job("saltutil.sync_all")
    before = _fingerprint(blank)
    bad = {"hadb": {"vipz": {}, "nodes": {"db1": {"address": "300.1.2.3"}}, "storage": {"vg": "$(touch /tmp/pwned)"}}}
    override = f"pillar={json.dumps(bad)}"
    orchestrated, applied = blank.orchestrate(override), blank.apply(override)
    assert orchestrated.returncode != 0
    assert applied.returncode != 0 and '"result": false' in applied.stdout
    for done in (orchestrated, applied):
        for fault in ("vipz", "300.1.2.3", "$(touch"):
            assert fault in done.stdout, done.stdout
    assert _fingerprint(blank) == before
    assert not any(blank.ask(name, "ls /tmp").stdout.count("pwned") for name in (*blank.nodes, "salt"))


@needs_blank
@pytest.mark.nightly
def test_lun_with_a_foreign_filesystem_is_refused_by_name_and_keeps_its_data(blank: Lab, session: Session) -> None:
    wwid = blank.storage["luns"][0]["wwid"]
    find = f"grep -l 'naa.{wwid[1:]}' /sys/block/sd*/device/wwid | head -1 | cut -d/ -f4"
    disk = "/dev/" + blank.ask(blank.nodes[0], find).stdout.strip()
    session.touched()
    # Small: whatever it writes has to be zeros again, or the LUN is not blank.
    blank.ask(blank.nodes[0], f"mkfs.ext4 -q -F -L precious {disk} {_PRECIOUS_MIB}M && sync")
    try:
        before = _fingerprint(blank)
        done = blank.orchestrate()
        assert done.returncode != 0
        assert wwid in done.stdout, done.stdout
        assert "ext4" in done.stdout, done.stdout
        assert _fingerprint(blank) == before
    finally:
        blank.ask(blank.nodes[0], f"dd if=/dev/zero of={disk} bs=1M count={_PRECIOUS_MIB} conv=fsync status=none")
    session.state = "blank"


@needs_blank
@pytest.mark.nightly
def test_build_goes_on_after_interruptions(blank: Lab, session: Session) -> None:
    session.touched()
    results.BUILD.mkdir(parents=True, exist_ok=True)
    log = results.BUILD / "interrupted.txt"
    log.unlink(missing_ok=True)
    bus, half_built = Bus(blank), []

    def look() -> None:
        if EVERYTHING:
            half_built.append(Prediction(blank, "half-built"))

    try:
        # The run goes on all the same: what was predicted wrongly is told when it is through.
        interrupt_phases(blank, lambda: Run(blank, bus, log), look, EVERYTHING)
    finally:
        bus.stop()
    session.settled()
    session.snapshot()
    for prediction in half_built:
        # The run that followed succeeded, so nothing may have been predicted to fail.
        assert (prediction.different, prediction.returncode, prediction.failed, prediction.wrong()) == ([], 0, {}, [])


@pytest.mark.smoke
def test_blank_nodes_become_a_database_that_passes_every_check(converged: Lab) -> None:
    assert converged.verified() == {"proven"}


@pytest.mark.parametrize(
    "words",
    [pytest.param([], id="real", marks=pytest.mark.smoke), pytest.param(["test=True"], id="test", marks=pytest.mark.nightly)],
)
def test_second_apply_changes_nothing(converged: Lab, words: list[str]) -> None:
    done = converged.apply(*words)
    found = minions(document(done))
    assert set(found) == set(converged.nodes)
    for node, states in found.items():
        assert (node, failed(states), changed(states)) == (node, {}, {})
        assert all(state["result"] is True for state in states.values())
    assert done.returncode == 0


@pytest.mark.smoke
def test_the_kernel_gives_pacemaker_more_processor_time_than_the_monitoring(converged: Lab) -> None:
    files = " ".join(f"/sys/fs/cgroup/system.slice/{unit}.service/cpu.weight" for unit in ("pacemaker", "salt-minion"))
    for node in converged.nodes:
        assert converged.ask(node, f"cat {files}").stdout.split() == ["400", "100"], node
        assert converged.ask(node, in_a_login("cat /sys/fs/cgroup/user.slice/cpu.weight")).stdout == "20\n", node


@pytest.mark.smoke
def test_the_sessions_have_the_timers_that_open_iscsi_comes_with(converged: Lab) -> None:
    for node in converged.nodes:
        timers = converged.ask(node, "cat /sys/class/iscsi_connection/*/recv_tmo /sys/class/iscsi_connection/*/ping_tmo")
        shipped = converged.ask(node, "sed -n 's/^node.*noop_out_.* = //p' /etc/iscsi/iscsid.conf")
        assert set(timers.stdout.split()) == set(shipped.stdout.split()) == {"5"}, node


def _fingerprint(lab: Lab) -> dict[str, object]:
    nodes = {name: digest.node(lab, name) for name in lab.nodes}
    return {**nodes, **{path.stem: digest.lun(lab, path.stem) for path in sorted(lab.run.lun("x").parent.glob("*.img"))}}
