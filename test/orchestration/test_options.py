"""A master and minions with ordinary options: GPG in the pillar, pillarenv, no minion_data_cache, failhard and test."""

from __future__ import annotations

import concurrent.futures
import contextlib
import json
import os
import shutil
import signal
import subprocess
import time
from collections.abc import Iterator
from pathlib import Path

import pytest
import yaml
from installed import Installed
from scenario.wait import until

from hadb_core.orch.preflight import MAX_SKEW

pytestmark = [pytest.mark.faults, pytest.mark.skipif(not shutil.which("gpg"), reason="needs gpg")]

_SECRET = "lab-only-encrypted"


def _encrypted(keys: Path, stack: contextlib.ExitStack) -> str:
    keys.mkdir(0o700)
    stack.callback(subprocess.run, ["gpgconf", f"--homedir={keys}", "--kill", "gpg-agent"])
    gpg = ["gpg", f"--homedir={keys}", "--batch", "--quiet"]
    subprocess.run([*gpg, "--passphrase=", "--quick-generate-key", "salt"], check=True)
    encrypt = [*gpg, "--armor", "--encrypt", "--recipient=salt"]
    return subprocess.run(encrypt, input=_SECRET, text=True, capture_output=True, check=True).stdout


@pytest.fixture(scope="module")
def site(tmp_path_factory, salt_factories) -> Iterator[Installed]:
    with contextlib.ExitStack() as stack:
        site = Installed(tmp_path_factory.mktemp("p"), salt_factories, stack)
        keys, pillar = site.scratch / "keys", site.describe()
        pillar["hadb"]["nodes"]["db1"]["bmc"]["password"] = _encrypted(keys, stack)
        site.write("/srv/prod/hadb.sls", "#!yaml|gpg\n" + yaml.safe_dump(pillar))
        site.write("/srv/prod/top.sls", {"prod": site.lines("match: list")["base"]})
        # The other environment's pillar differs, and must not count.
        site.describe(settings={"max_connections": 77})
        site.write("/srv/pillar/top.sls", site.lines("match: list"))
        both = {"pillarenv": "prod", "failhard": True}
        roots = {"base": [site.here("/srv/pillar")], "prod": [site.here("/srv/prod")]}
        own = {"file_roots": {"base": [str(site.repository)]}, "pillar_roots": roots, "gpg_keydir": str(keys)}
        site.configure({**both, **own, "minion_data_cache": False, "loop_interval": 1})
        site.start(*site.nodes, **both, test=True)
        site.type("salt-run saltutil.sync_all")
        yield site


def test_a_dry_run_changes_nothing_and_a_run_what_it_reports(site):
    assert site.type("salt-run hadb.deploy test=True")["result"] == "predicted"
    assert site.applied() == []
    done = site.type("salt-run hadb.deploy")
    assert done["result"] == "ok" and "hadb nodes are prepared" in done["changed"]
    assert ["db2", "hadb"] in site.applied()
    assert "77" not in json.dumps(site.type("salt db1 hadb.document")["database"]["settings"])
    assert site.type(f"salt db2 match.pillar hadb:nodes:db1:bmc:password:{_SECRET}")
    assert site.type("salt-run hadb.deploy db1")["changed"] == []


def test_a_minion_that_starts_its_job_late_has_no_wrong_clock(site):
    late = site.minions["db2"].pid
    with site.bus() as bus, concurrent.futures.ThreadPoolExecutor() as beside:
        os.kill(late, signal.SIGSTOP)
        try:
            verified = beside.submit(site.run, "hadb.verify", "db1")
            first = bus.next("salt/job/*/ret/db1", lambda job: job["fun"] == "hadb.facts")
            read_at = first["return"]["system"]["time"]
            until(lambda: time.time() > read_at + MAX_SKEW + 2, 60, "the time did not pass")
        finally:
            os.kill(late, signal.SIGCONT)
    assert verified.result().data["nodes"] == "proven"


def test_a_cluster_name_that_the_master_cannot_know_is_refused_with_the_option(site):
    assert "`minion_data_cache: False`" in site.run("hadb.verify", "north").data["error"]


def test_a_master_that_is_down_is_unknown_and_its_scheduler_runs_no_misspelt_runner(site):
    status = {"function": "hadb.status", "seconds": 5, "kwargs": {"cluster": "db1"}}
    misspelt = {"function": "hadb.switchover", "seconds": 5, "kwargs": {"dry_run": True}}
    site.add({"schedule": {"status": status, "misspelt": misspelt}})
    with site.master.stopped():
        status, deployed = site.run("hadb.status"), site.run("hadb.deploy")
    assert status.returncode == 3 and status.data["cluster"].startswith("UNKNOWN: the Salt master does not")
    assert deployed.returncode == 1 and "systemctl status salt-master" in str(deployed.data)
    assert "Traceback" not in status.stdout + status.stderr + deployed.stdout + deployed.stderr
    with site.bus() as bus:
        for _ in range(3):
            bus.next("salt/job/*/new", lambda job: job["fun"] == "hadb.facts")
        assert set(bus.jobs) <= {"hadb.facts", "saltutil.find_job"}
