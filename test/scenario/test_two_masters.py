"""Two masters that both minions serve, as in Salt's multi-master setup. The second runs beside the lab's own."""

from __future__ import annotations

import json
import shlex
from collections.abc import Iterator

import pytest

from hadb_core.orch import lease
from hadblab import ssh, up
from hadblab.seed_salt import USER
from scenario.lab import Lab
from scenario.session import Session
from scenario.stage import wait_whole
from scenario.wait import until

pytestmark = pytest.mark.faults

_SECOND = "/srv/second"
_CONFIG = {"first": "/etc/salt", "second": f"{_SECOND}/etc/salt"}
_PORT = 4606
_OWN = {"root_dir": _SECOND, "master_id": "second", "ret_port": _PORT, "publish_port": _PORT - 1}
# Masters of the same minions share their key, and nothing else.
_START = f"""set -e
mkdir -p {_SECOND}/etc {_SECOND}/var/cache/salt {_SECOND}/var/log/salt {_SECOND}/var/run/salt
cp -a /etc/salt {_SECOND}/etc/
echo {shlex.quote(json.dumps(_OWN))} >{_CONFIG["second"]}/master.d/second.conf
chown -R {USER}: {_SECOND}
systemd-run --quiet --collect --unit=second-master salt-master --config-dir={_CONFIG["second"]}
"""
_OF_MINION = "/etc/salt/minion.d/two-masters.conf"
_TAKEN = "another run of hadb is under way"
_SECONDS = 300


@pytest.fixture
def two_masters(converged: Lab, session: Session) -> Iterator[Lab]:
    """The cluster with a second master. The next test starts from the snapshot."""
    lab = converged
    session.touched()
    topology = up.running(lab.run)[1]
    address = topology.master.address(topology.management.name)
    masters = json.dumps({"master": [address, f"{address}:{_PORT}"]}).encode()
    lab.ask("salt", _START)
    try:
        for node in lab.nodes:
            ssh.send(lab.run, node, masters, "install", "-m", "0644", "/dev/stdin", _OF_MINION)
            lab.ask(node, "sync; systemctl restart --no-block salt-minion")
        ping = f"salt --config-dir={_CONFIG['second']} --list {','.join(lab.nodes)} test.ping"

        def both_answer() -> bool:
            return lab.ask("salt", ping, check=False, timeout=_SECONDS).stdout.count("True") == len(lab.nodes)

        until(both_answer, _SECONDS, "the minions do not serve the second master")
        _typed(lab, "second", "saltutil.sync_all")
        lab.wait_minions()
        yield lab
    finally:
        lab.ask("salt", "systemctl stop second-master run-first run-second", check=False, timeout=_SECONDS)


def test_a_drill_and_an_upgrade_exclude_each_other_until_the_holder_has_died(two_masters: Lab) -> None:
    lab = two_masters
    active = wait_whole(lab).home("db-server")
    passive, boot = lab.peer(active), _boot(lab, active)
    # As after an installation, so that the upgrade has a reboot to make.
    lab.ask(passive, "touch /var/lib/dpkg/status")
    commands = {"first": "hadb.drill yes=True", "second": f"hadb.maintain {passive} upgrade=True"}
    lab.ask("salt", "\n".join(_in_background(master, command) for master, command in commands.items()))

    (loser,) = until(
        lambda: [one for one in commands if not _runs(lab, one)], _SECONDS, "neither is refused", poll=1
    )
    (winner,) = commands.keys() - {loser}
    name = "second" if winner == "second" else lab.ask("salt", "hostname").stdout.strip()
    refusal = f"{_TAKEN}: {commands[winner].split()[0]} on the master {name} (process "
    assert refusal in lab.ask("salt", f"cat /tmp/run-{loser}").stdout

    until(
        lambda: lab.ask(active, "crm_mon --one-shot | grep -E 'OFFLINE|UNCLEAN'", check=False).stdout,
        _SECONDS,
        lambda: f"{passive} does not go down: " + lab.ask("salt", f"cat /tmp/run-{winner}").stdout,
        poll=1,
    )
    assert refusal in _typed(lab, loser, commands[loser])

    lab.ask("salt", f"systemctl kill --signal=KILL run-{winner}")
    assert refusal in _typed(lab, loser, "hadb.pending")
    until(
        lambda: '"waiting"' in _typed(lab, loser, "hadb.pending"),
        2 * lease.SECONDS,
        "the turn stays taken",
        poll=10,
    )
    assert _boot(lab, active) == boot
    assert lab.status(active).home("db-server") == active


def _salt_run(master: str, command: str) -> str:
    return f"salt-run --config-dir={_CONFIG[master]} --out=json {command}"


def _typed(lab: Lab, master: str, command: str) -> str:
    return lab.ask("salt", _salt_run(master, command), check=False, timeout=_SECONDS).stdout


def _in_background(master: str, command: str) -> str:
    output = f"--property=StandardOutput=truncate:/tmp/run-{master}"
    return f"systemd-run --quiet --collect --unit=run-{master} {output} {_salt_run(master, command)}"


def _runs(lab: Lab, master: str) -> bool:
    return not lab.ask("salt", f"systemctl is-active run-{master}", check=False).returncode


def _boot(lab: Lab, node: str) -> str:
    return lab.ask(node, "cat /proc/sys/kernel/random/boot_id").stdout
