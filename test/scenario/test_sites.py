"""Each site is built from blank nodes, survives a power cut and a frozen node, and has nothing left to do afterwards."""

from __future__ import annotations

import json
import time
from collections.abc import Callable

import pytest

from hadblab import ssh
from hadblab.redfish_bmc import VIEWER
from hadblab.seed_salt import FORMULA, PILLAR
from scenario import budgets, sites
from scenario.faults import faults
from scenario.formula import pillars
from scenario.functions.function_table import AFTER_ALL_FAULTS
from scenario.lab import ORCHESTRATION_SECONDS, UP_SECONDS, Lab, document
from scenario.scenario import Scenario, play
from scenario.session import build, down
from scenario.sites import Played, Site
from scenario.wait import until

pytestmark = pytest.mark.sites

_FAULTS = (
    Scenario("power cut", faults.power_off_active, fenced=("active",), budget=budgets.FAILOVER),
    Scenario("frozen node", faults.freeze_active, fenced=("active",), budget=budgets.FAILOVER),
)
# Each table is a file that is flushed.
_TABLES_SECONDS = 1200.0
# Until a node has found all its LUNs after a boot: 256 paths are 512 devices for one slow processor.
_LUNS_SECONDS = 600.0
_COULD_TAKE_OVER = (
    "udevadm settle --timeout=5 && attrd_updater --query --name hadb-fitness | grep 'value=\"fit\"'"
)


@pytest.mark.parametrize("site", sites.SITES, ids=lambda site: site.name)
def test_site_is_built_and_taken_over(site: Site, say: Callable[[str], None], code: str) -> None:
    folder, lab = sites.RESULTS / site.name, _blank(site)
    try:
        site.prepared(lab)
        if site.environment == "base":
            build(lab, site.build)
        else:
            _build_in(lab, site.environment)
        site.finished(lab)
        if site.tables:
            _fill(lab, site.tables)
        results = []
        for fault in (*_FAULTS, *site.more):
            _wait_for_standby(lab)
            results.append(play(lab, fault, folder))
            say(f"{site.name}: {results[-1].line}")
        if "hadb:backup:directory" in site.pillar:
            _give_back(lab)
        _wait_for_standby(lab)
        took, answers = {}, {}
        for verb in sites.TIMED:
            began = time.monotonic()
            done = lab.verb("salt-run", "--out=json", verb, check=False, timeout=ORCHESTRATION_SECONDS)
            answers[verb], took[verb] = document(done), round(time.monotonic() - began, 1)
        told = answers[AFTER_ALL_FAULTS]
        findings = [finding for result in results for finding in result.findings]
        again = (told["result"], told["changed"]) == ("ok", [])
        outages = {one.name: one.outage for one in results[: len(_FAULTS)]}
        sites.write(Played(site.name, outages, findings, again, code, took, lab.kernel))
        assert not findings, "\n" + "\n".join(findings)
        assert again, told
        site.checked(lab)
    finally:
        down(lab)


def test_redfish_account_that_may_only_read_is_named_before_the_build() -> None:
    lab = _blank(next(site for site in sites.SITES if site.name == "redfish"))
    try:
        assert lab.runner("check")["preflight"] == "passed"
        with pillars.saying(lab, {"hadb:nodes:db1:bmc:username": VIEWER}):
            assert f"the account '{VIEWER}' has the role ReadOnly" in str(lab.runner("check"))
    finally:
        down(lab)


def _blank(site: Site) -> Lab:
    topology, pillar = sites.described(site, sites.RESULTS / site.name)
    lab = Lab(pillar)
    lab.verb("down")
    given = {"distro": site.distro, "salt": site.salt, "topology": topology, "pillar": pillar}
    words = [f"--{key}={value}" for key, value in given.items()]
    lab.verb("up", *words, "--no-state-events", timeout=UP_SECONDS)
    return lab


def _build_in(lab: Lab, environment: str) -> None:
    """Leave the environment ``base`` empty, and build as docs/howto/install.md says."""
    lab.verb("salt-run", "test.arg")
    roots = {
        "file_roots": {"base": ["/srv/salt"], environment: [FORMULA]},
        "pillar_roots": {environment: [PILLAR]},
    }
    ssh.send(lab.run, "salt", json.dumps(roots).encode(), "tee", "/etc/salt/master.d/site.conf")
    move = f'sed -i \'s/"base"/"{environment}"/\' {PILLAR}/top.sls; rm -r /var/cache/salt/master/extmods; systemctl restart salt-master'
    lab.ask("salt", move, timeout=UP_SECONDS)
    lab.wait_minions()
    lab.verb("salt-run", "saltutil.sync_all", f"saltenv=base,{environment}")
    done = lab.runner("deploy")
    assert done["result"] == "ok", done


def _wait_for_standby(lab: Lab) -> None:
    """Let the fault before this one be over: a pair survives one at a time."""
    for node in lab.nodes:
        until(lambda node=node: lab.ask(node, _COULD_TAKE_OVER, check=False).returncode == 0, _LUNS_SECONDS,
              f"{node} could not take over")  # fmt: skip


def _give_back(lab: Lab) -> None:
    for verb in (["hadb.backup"], ["hadb.restore", "until=now", "replace=True"]):
        done = lab.verb("salt-run", "--out=json", *verb, check=False, timeout=ORCHESTRATION_SECONDS)
        assert done.returncode == 0, done.stdout


def _fill(lab: Lab, tables: int) -> None:
    home = lab.status(lab.nodes[0]).home("db-server")
    assert home, "the database runs on no node"
    make = "s/.*/CREATE TABLE many_& (id INT PRIMARY KEY, name VARCHAR(20)) ENGINE=InnoDB;/"
    lab.ask(home, f"seq {tables} | sed '{make}' | mariadb glance", timeout=_TABLES_SECONDS)
