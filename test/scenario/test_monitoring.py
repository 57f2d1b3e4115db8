"""docs/howto/monitoring.md with Debian's exporters on the nodes: Prometheus is silent until a fencing device fails, and after its repair."""

from __future__ import annotations

import json
import re
import shlex
import subprocess
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import Any

import pytest
import yaml

import debs
from scenario import debian
from scenario.formula.pillars import saying
from scenario.lab import ORCHESTRATION_SECONDS, Lab
from scenario.session import Session
from scenario.stage import clean_up, wait_whole
from scenario.wait import until

pytestmark = pytest.mark.faults

_HOWTO = Path(__file__).parents[2] / "docs/howto"
_EXPORTERS = {
    "prometheus-node-exporter": 9100,
    "prometheus-hacluster-exporter": 9664,
    "prometheus-mysqld-exporter": 9104,
}
_SERVER = "127.0.0.1:9090"
# Of all that an alert waits for, this is left.
_FOR = "10s"
_SCRAPED, _TOLD, _INSTALLED = 90, 180, 600


def test_a_failing_fencing_device_is_told_until_it_is_repaired(
    converged: Lab, session: Session, tmp_path: Path
) -> None:
    session.touched()
    home = wait_whole(converged).home("db-server")
    assert home
    (account,) = re.findall(
        r"```yaml\n(hadb:.*?)```", (_HOWTO / "monitoring.md").read_text(encoding="utf-8"), re.DOTALL
    )
    exporter = yaml.safe_load(account)["hadb"]["database"]["accounts"]["exporter"]
    exporter["password"] = exporter["password"].replace("change-me-", "lab-only-")
    with saying(converged, {"hadb:database:accounts:exporter": exporter}):
        converged.verb("salt-run", "hadb.deploy", timeout=ORCHESTRATION_SECONDS)
        _export(converged, exporter["password"])
        with _prometheus(converged, tmp_path):
            asked = len(converged.nodes) * len(_EXPORTERS)
            until(
                lambda: _value(converged, "sum(up)") == asked, _SCRAPED, "not every exporter answers", poll=3
            )
            assert _value(converged, "max(mysql_up)") == 1, "the exporter cannot log in"
            assert _firing(converged) == set()
            converged.verb("cut", "bmc", home)
            until(
                lambda: "DatabaseFencingFails" in _firing(converged), _TOLD, "no alert for the device", poll=3
            )
            converged.verb("mend")
            clean_up(converged, [f"fence-{home}"])
            until(lambda: _firing(converged) == set(), _TOLD, "an alert goes on after the repair", poll=3)


def _export(lab: Lab, password: str) -> None:
    """Run the page's commands for the exporters, with the packages of the nodes' own release."""
    blocks = re.findall(r"```sh\n(.*?)```", (_HOWTO / "monitoring.md").read_text(encoding="utf-8"), re.DOTALL)
    script = "".join(one for one in blocks if "prometheus-mysqld-exporter" in one)
    suite = lab.ask(lab.nodes[0], ". /etc/os-release; echo $VERSION_CODENAME").stdout.strip()
    debian.offer(lab, suite, "install", *_EXPORTERS)
    consent = 'export DEBIAN_FRONTEND=noninteractive; apt-get() { command apt-get --yes "$@"; }'
    pasted = script.replace("change-me-exporter", password)
    for node in lab.nodes:
        lab.ask(node, debian.using(suite), timeout=_INSTALLED)
        lab.ask(node, f"bash -ec {shlex.quote(f'{consent}; {pasted}')}", timeout=_INSTALLED)


@contextmanager
def _prometheus(lab: Lab, folder: Path) -> Iterator[None]:
    """Run Prometheus with the howto's rules inside the lab's network."""
    rules = (_HOWTO / "alerts.yml").read_text(encoding="utf-8")
    (folder / "alerts.yml").write_text(re.sub(r"for: \w+", f"for: {_FOR}", rules), encoding="utf-8")
    targets = [
        f"{lab.pillar['nodes'][node]['address']}:{port}" for node in lab.nodes for port in _EXPORTERS.values()
    ]
    told = {
        "global": {"scrape_interval": "5s", "evaluation_interval": "5s"},
        "rule_files": ["alerts.yml"],
        "scrape_configs": [{"job_name": "hadb", "static_configs": [{"targets": targets}]}],
    }
    (folder / "prometheus.yml").write_text(yaml.safe_dump(told), encoding="utf-8")
    program = debs.unpacked("prometheus") / "usr/bin/prometheus"
    argv = [str(program), f"--config.file={folder}/prometheus.yml", f"--storage.tsdb.path={folder}/data"]
    with (folder / "log").open("wb") as log:
        server = subprocess.Popen(
            lab.inside([*argv, f"--web.listen-address={_SERVER}"]), stdout=log, stderr=log
        )
        try:
            yield
        finally:
            server.terminate()
            server.wait(30)


def _firing(lab: Lab) -> set[str]:
    return {one["metric"]["alertname"] for one in _asked(lab, 'ALERTS{alertstate="firing"}')}


def _value(lab: Lab, question: str) -> float:
    """Return a single number, 0 while there is none."""
    return next((float(one["value"][1]) for one in _asked(lab, question)), 0.0)


def _asked(lab: Lab, question: str) -> list[dict[str, Any]]:
    promtool = debs.unpacked("prometheus") / "usr/bin/promtool"
    argv = [str(promtool), "query", "instant", "--format=json", f"http://{_SERVER}", question]
    done = subprocess.run(lab.inside(argv), capture_output=True, text=True, timeout=30, check=False)
    found: list[dict[str, Any]] = json.loads(done.stdout or "[]")
    return found
