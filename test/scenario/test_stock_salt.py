"""A build, a drill, a rolling upgrade and a restore with Salt's stock timeouts, beside a scheduled highstate."""

from __future__ import annotations

import contextlib
import json
from collections.abc import Iterator
from typing import Any

import pytest

from hadblab import ssh
from hadblab.seed_salt import FORMULA
from scenario.faults.faults_upgrade import upgrade_from
from scenario.formula.pillars import saying
from scenario.lab import VERB_SECONDS, Lab
from scenario.session import Session
from scenario.stage import wait_whole
from scenario.wait import until

pytestmark = pytest.mark.faults

_MASTER = "salt"
# All else in the lab's configuration makes Salt more patient, or quicker to come back.
_OF_MASTER = ("user", "auto_accept", "worker_threads", "log_granular_levels", "pillar_roots")
_OF_MINION = ("master", "id", "enable_gpu_grains", "enable_fqdns_grains")
_LOG = "/var/log/highstates"
_SCHEDULE = {"highstate": {"function": "state.apply", "seconds": 75, "splay": 15}}
_ANSWER_SECONDS, _BEGIN_SECONDS = 10, 240
_STATES = {
    "top.sls": {"base": {"db*": ["hadb", "counted"]}},
    "counted.sls": {f"echo >>{_LOG}; sync {_LOG}": {"cmd.run": [{"order": "last"}]}},
}


def _write(lab: Lab, machine: str, path: str, data: Any) -> None:
    ssh.send(lab.run, machine, json.dumps(data).encode(), "install", "-Dm644", "/dev/stdin", path)


def _configure(lab: Lab, machine: str, role: str, kept: tuple[str, ...], **more: Any) -> None:
    path = f"/etc/salt/{role}.d/lab.conf"
    settings = json.loads(lab.ask(machine, f"cat {path}").stdout)
    _write(lab, machine, path, {key: settings[key] for key in kept} | more)
    lab.ask(machine, f"systemctl restart salt-{role}", timeout=VERB_SECONDS)


@pytest.fixture
def stock(blank: Lab, session: Session) -> Iterator[Lab]:
    """A blank lab with such a Salt. A snapshot undoes that afterwards."""
    session.touched()
    with saying(blank, {"hadb:backup:directory": "/backup"}):
        for name, states in _STATES.items():
            _write(blank, _MASTER, f"/srv/salt/{name}", states)
        _configure(blank, _MASTER, "master", _OF_MASTER, file_roots={"base": ["/srv/salt", FORMULA]})
        for node in blank.nodes:
            blank.ask(node, f"touch {_LOG}")
            _configure(blank, node, "minion", _OF_MINION, schedule=_SCHEDULE)
        blank.wait_minions()
        yield blank


@contextlib.contextmanager
def _beside_highstates(lab: Lab, what: str, say: Any) -> Iterator[None]:
    def count() -> int:
        return sum(int(lab.ask(node, f"wc -l <{_LOG}").stdout) for node in lab.nodes)

    def is_one_running() -> bool:
        return "state.apply" in lab.publish("state.running", on=lab.nodes, seconds=_ANSWER_SECONDS).stdout

    # Salt refuses one that falls due during hadb's own states, and in a short command that may be each.
    until(is_one_running, _BEGIN_SECONDS, "no highstate begins", 2)
    before = count()
    yield
    say(f"{what}: done beside {count() - before} highstates")
    assert count() > before


def test_a_cluster_is_built_drilled_upgraded_and_restored(stock: Lab, session: Session, say) -> None:
    with _beside_highstates(stock, "build", say):
        done = stock.runner("deploy")
        assert done.get("result") == "ok", done
    wait_whole(stock)
    with _beside_highstates(stock, "drill", say):
        done = stock.runner("drill", "yes=True")
        assert done.get("result", "").startswith("Drill passed"), done
    with _beside_highstates(stock, "rolling upgrade", say):
        upgrade_from(stock, wait_whole(stock).home("db-server"))
    with _beside_highstates(stock, "backup and restore", say):
        for words in (["backup"], ["restore", "until=now", "replace=True"]):
            done = stock.runner(*words)
            assert "retcode" not in done, done
    wait_whole(stock)
    assert stock.runner("deploy")["changed"] == []
    session.blank()
