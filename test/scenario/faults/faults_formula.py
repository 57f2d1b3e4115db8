"""Runs of the formula that change something, or are in each other's way (M in ``fault_cases.py``)."""

from __future__ import annotations

from hadblab import ssh
from scenario import budgets
from scenario.client.loader import DENIED, login
from scenario.faults.faults import POLL, SEEN_SECONDS
from scenario.faults.faults_bmc import change_bmc_password
from scenario.formula import digest
from scenario.formula.pillars import saying
from scenario.formula.salt_result import changed, failed, minions, orchestration
from scenario.functions.function_call import SPARE
from scenario.lab import ORCHESTRATION_SECONDS, document
from scenario.scenario import COLD_START, FAILOVER, Scenario
from scenario.stage import Stage
from scenario.wait import until

_CIB, _ACCOUNTS = "hadb.cluster.cib", "hadb.cluster.accounts"
_CHANGE = {"hadb:pacemaker:stickiness": 1001, "hadb:pacemaker:cluster_recheck_interval": 301}
_VIP = "glance"
_OTHER_BMC, _OTHER_ACCOUNT = "lab-only-other", "lab-only-another"
# A file of an early state is gone, one of a later state and those of the last are altered. As soon as the first is back the
# run is killed; what it printed then says whether the second is still altered.
_INTERRUPTED = """rm /etc/multipath.conf; echo '# drift' >>/etc/hadb/my.cnf; chmod 0644 /etc/hadb/bmc/*
salt-call --out=quiet state.apply hadb </dev/null >/dev/null 2>&1 &
run=$!
until [ -e /etc/multipath.conf ] || ! kill -0 $run; do sleep 0.05; done
kill -9 $run; wait $run
grep -c '# drift' /etc/hadb/my.cnf"""
_AGENTS = "/usr/lib/ocf/resource.d/hadb"
_APPLY_SECONDS = 180.0
_CLEAN = "hadb.clean"
# What says that it is hadb's: of that only what it takes to use the LUNs may be left.
_LEFT = "grep -rlE '^# Managed by (Salt .hadb|hadb)' /etc /usr/sbin /usr/lib/ocf /usr/lib/systemd"
_STORAGE = ("/etc/lvm/", "/etc/multipath", "/etc/initramfs-tools/hooks/hadb-multipath", "/etc/apparmor.d/")


def change_pillar(stage: Stage) -> None:
    """One change of the pillar is one transaction of the cluster, a second run is none, and the database goes on."""
    lab, epoch, server = stage.lab, stage.lab.epoch(), stage.server(stage.active)
    with saying(lab, _CHANGE):
        _applied(stage, _CIB)
        assert lab.epoch() == epoch + 1, "not one transaction"
        again = lab.sls(stage.active, _CIB)
        assert (failed(again), changed(again), lab.epoch()) == ({}, {}, epoch + 1)
    _applied(stage, _CIB)
    assert lab.epoch() == epoch + 2, "not one transaction back"
    assert stage.server(stage.active) == server, "the server was restarted"


def run_from_two_terminals(stage: Stage) -> None:
    """The orchestration is started twice at once: one waits for the other, both succeed, and nothing changes."""
    lab, logs = stage.lab, stage.writer.log.parent
    before = _condition(stage)
    runs = [lab.background("salt-run", "--out=json", "state.orchestrate", "hadb.orch", log=logs / f"terminal{number}.txt")
            for number in (1, 2)]  # fmt: skip
    codes = [run.wait(2 * ORCHESTRATION_SECONDS) for run in runs]
    assert codes == [0, 0], f"exit statuses {codes}: see {logs}/terminal*.txt"
    changes = before ^ _condition(stage)
    assert not changes, f"something changed: {sorted(changes)}"


def orchestrate_in_a_failover(stage: Stage) -> None:
    """The orchestration is started in the middle of a failover: it stops or is through, and does not touch the database."""
    lab = stage.lab
    lab.verb("power", stage.active, "off")
    run = lab.background("salt-run", "state.orchestrate", "hadb.orch", log=stage.writer.log.parent / "orch.txt")
    stage.wait_home(stage.passive)
    server, epoch = stage.server(stage.passive), lab.epoch(stage.passive)
    # The node that is away may be back before the run comes to it: this may succeed or say so.
    run.wait(ORCHESTRATION_SECONDS)
    assert stage.server(stage.passive) == server, "the server was restarted"
    assert lab.epoch(stage.passive) == epoch, "the cluster was changed"


def interrupt(stage: Stage) -> None:
    """A run is killed in the middle of what it repairs on the active node; the next one repairs the rest."""
    lab, server = stage.lab, stage.server(stage.active)
    before = digest.node(lab, stage.active)
    left = lab.ask(stage.active, _INTERRUPTED, check=False, timeout=_APPLY_SECONDS).stdout.strip()
    assert left == "1", "the run was through before it was killed, or did not start"
    states = minions(document(lab.apply(on=[stage.active])))[stage.active]
    assert not failed(states) and changed(states), states
    assert digest.node(lab, stage.active) == before, "not everything was repaired"
    assert stage.server(stage.active) == server, "the server was restarted"


def lose_power_after_a_run(stage: Stage) -> None:
    """The passive node loses its power right after a run that gave it new files, and has them when it is back."""
    lab, node = stage.lab, stage.passive
    before = lab.ask(node, f"sha256sum {_AGENTS}/*").stdout
    lab.ask(node, f"rm -r {_AGENTS}; sync")
    states = lab.sls(node, "hadb")
    assert not failed(states) and changed(states), states
    lab.verb("power", node, "off")
    stage.wait_fenced(node)
    until(lambda: stage.lab.view(node), COLD_START, "the node does not come back", POLL)
    assert lab.ask(node, f"sha256sum {_AGENTS}/*", check=False).stdout == before, "the files are lost, or empty"


def change_secrets(stage: Stage) -> None:
    """A BMC and an account get other passwords by the pillar, and their old ones again; nobody notices but who uses them."""
    lab, server = stage.lab, stage.server(stage.active)
    bmc = f"hadb:nodes:{stage.active}:bmc"
    old = lab.pillar["nodes"][stage.active]["bmc"]["password"]
    new = {f"{bmc}:password": _OTHER_BMC, f"hadb:database:accounts:{_VIP}:password": _OTHER_ACCOUNT}
    change_bmc_password(stage, {f"{bmc}:new_password": _OTHER_BMC})
    with saying(lab, new):
        _converged(stage, _OTHER_BMC)
        assert login(lab, _VIP, _OTHER_ACCOUNT) == 0, "the account has not got its new password"
        assert login(lab, _VIP, lab.pillar["database"]["accounts"][_VIP]["password"]) == DENIED, "the old one still counts"
    change_bmc_password(stage, {**new, f"{bmc}:new_password": old})
    _converged(stage, old)
    assert login(lab, _VIP, lab.pillar["database"]["accounts"][_VIP]["password"]) == 0, "the account has not got its old password"
    assert stage.server(stage.active) == server, "the server was restarted"


def replace_node(stage: Stage) -> None:
    """The node that built the cluster breaks for good, and a blank machine takes its place: one run makes it a member again.

    The run before only predicts. The database serves on the other node meanwhile.
    """
    lab, lost = stage.lab, min(stage.lab.nodes)
    home = lab.peer(lost)
    lab.ask(lost, "systemctl poweroff", check=False)
    stage.wait_home(home)
    lab.wait_end(lost)
    server, epoch = stage.server(home), lab.epoch(home)
    lab.verb("replace", lost, timeout=COLD_START)
    # As the runbook says: the master knows the old machine's key.
    lab.ask("salt", f"salt-key --yes --delete {lost}", timeout=SEEN_SECONDS)
    lab.wait_minions()
    _orchestrated(stage, "test=True")
    _orchestrated(stage)
    assert stage.server(home) == server, "the server was restarted"
    assert lab.epoch(home) == epoch, "the cluster was changed"


def begin_anew(stage: Stage) -> None:
    """The cluster is given up, hadb is taken off both nodes, and one run builds all of it again around the old volume."""
    lab = stage.lab
    refused = failed(lab.sls(stage.active, _CLEAN))
    assert "crm resource stop db" in "".join(refused.values()), "hadb was taken off a node whose cluster runs"
    with stage.own_work():
        lab.ask(stage.active, "crm --wait resource stop db", timeout=SEEN_SECONDS)
        for node in lab.nodes:
            lab.ask(node, "systemctl stop pacemaker corosync", timeout=SEEN_SECONDS)
        for node in lab.nodes:
            states = lab.sls(node, _CLEAN)
            assert not failed(states) and changed(states), states
            left = lab.ask(node, f"{_LEFT} || true").stdout.split()
            assert not [path for path in left if not path.startswith(_STORAGE)], f"left on {node}: {left}"
            assert not lab.ask(node, "dpkg-divert --list /usr/sbin/policy-rc.d").stdout.strip(), "the diversion is left"
        _orchestrated(stage)


def mount_another_lun(stage: Stage) -> None:
    """Another LUN is mounted straight from its map, which the next multipath.conf would drop: it is named, and keeps its map."""
    lab, node, sls = stage.lab, stage.passive, "hadb.storage.multipath"
    device = f"/dev/mapper/{SPARE}"
    with saying(lab, {"hadb:storage:multipath:extra_wwids": [SPARE]}):
        assert not failed(lab.sls(node, sls))
        until(lambda: not lab.ask(node, f"multipath {SPARE}; test -b {device}", check=False).returncode, FAILOVER, "the LUN gets no map")
    lab.ask(node, f"mkfs.ext4 -qF {device} 16M && mount {device} /mnt")
    try:
        assert f"this host uses {SPARE} through multipath" in str(failed(lab.sls(node, sls)))
    finally:
        lab.ask(node, f"umount /mnt && wipefs -qa {device}")
    assert not failed(lab.sls(node, sls))


def _orchestrated(stage: Stage, *words: str) -> None:
    """Run the orchestration, which succeeds."""
    done = stage.lab.orchestrate(*words)
    assert done.returncode == 0, failed(orchestration(document(done)))


def _applied(stage: Stage, *names: str) -> None:
    """Apply SLS files on the active node, which change something."""
    states = stage.lab.sls(stage.active, *names)
    assert not failed(states) and changed(states), states


def _converged(stage: Stage, password: str) -> None:
    """Apply what the pillar says to both nodes and the database, and make sure that the cluster can fence with it."""
    lab, bmc = stage.lab, stage.lab.pillar["nodes"][stage.active]["bmc"]
    lab.repair()
    _applied(stage, _ACCOUNTS)
    for node in lab.nodes:
        # Not as an argument, which everybody on the node could read.
        ssh.send(lab.run, node, password.encode(), "grep", "--quiet", "--line-regexp", "--file=/dev/stdin",
                 f"/etc/hadb/bmc/{bmc['address']}")  # fmt: skip
    lab.ask(stage.passive, f"fence_hadb --action=status --ip={bmc['address']} --username={bmc['username']}"
                           f" --cipher={lab.pillar['fencing']['cipher']}")  # fmt: skip


def _condition(stage: Stage) -> set[str]:
    """Return, a line each, what a run that changes nothing leaves as it is."""
    nodes = {f"{node}: {line}" for node in stage.lab.nodes for line in digest.node(stage.lab, node)}
    return {f"epoch {stage.lab.epoch()}", f"server {stage.server(stage.active)}", *nodes}


SCENARIOS = (
    Scenario("pillar changed", change_pillar, cases=("M3", "M4")),
    Scenario("formula applied from two terminals", run_from_two_terminals, cases=("M4",)),
    Scenario("another lun mounted from its map", mount_another_lun),
    Scenario("formula interrupted", interrupt, cases=("M5",)),
    Scenario("power lost right after a run", lose_power_after_a_run, fenced=("passive",), cases=("A2", "M5")),
    Scenario("passwords changed by the pillar", change_secrets, cases=("M7",)),
    Scenario("orchestration in a failover", orchestrate_in_a_failover, fenced=("active",), budget=budgets.FAILOVER, cases=("M1", "M2")),
    Scenario("node replaced by a blank machine", replace_node, budget=budgets.FAILOVER),
    Scenario("hadb taken off and built again", begin_anew, budget=budgets.FAILOVER),
)
