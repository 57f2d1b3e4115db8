"""Debian's Prometheus with the manual's rules, inside the lab's network."""

from __future__ import annotations

import json
import re
import subprocess
from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from pathlib import Path
from typing import Any

import yaml

import debs
from scenario.lab import CHECKOUT, Lab

_SERVER = "127.0.0.1:9090"
# Of all that an alert waits for, this is left.
_FOR = "10s"
_SECONDS = 30


@contextmanager
def running(lab: Lab, targets: Sequence[str], folder: Path) -> Iterator[None]:
    """Scrape all targets in one job. What an earlier run has stored in the folder is kept."""
    rules = (CHECKOUT / "docs/howto/alerts.yml").read_text(encoding="utf-8")
    (folder / "alerts.yml").write_text(re.sub(r"for: \w+", f"for: {_FOR}", rules), encoding="utf-8")
    told = {
        "global": {"scrape_interval": "5s", "evaluation_interval": "5s"},
        "rule_files": ["alerts.yml"],
        "scrape_configs": [{"job_name": "hadb", "static_configs": [{"targets": list(targets)}]}],
    }
    (folder / "prometheus.yml").write_text(yaml.safe_dump(told), encoding="utf-8")
    argv = [
        _program("prometheus"),
        f"--config.file={folder}/prometheus.yml",
        f"--storage.tsdb.path={folder}/data",
        f"--web.listen-address={_SERVER}",
    ]
    with (folder / "log").open("ab") as log:
        server = subprocess.Popen(lab.inside(argv), stdout=log, stderr=log)
        try:
            yield
        finally:
            server.terminate()
            server.wait(_SECONDS)


def asked(lab: Lab, question: str) -> list[dict[str, Any]]:
    """Return the series of an answer; none while the server starts. Raises AssertionError for a wrong question."""
    argv = [_program("promtool"), "query", "instant", "--format=json", f"http://{_SERVER}", question]
    done = subprocess.run(lab.inside(argv), capture_output=True, text=True, timeout=_SECONDS, check=False)
    assert not re.search("bad_data|execution", done.stderr), f"{question}: {done.stderr}"
    return list(json.loads(done.stdout or "[]"))


def value(lab: Lab, question: str) -> float:
    """Return a single number, 0 while there is none."""
    return next((float(one["value"][1]) for one in asked(lab, question)), 0.0)


def firing(lab: Lab) -> set[tuple[str, str]]:
    """Return the name and the cluster of each alert."""
    alerts = (one["metric"] for one in asked(lab, 'ALERTS{alertstate="firing"}'))
    return {(one["alertname"], one.get("cluster", "")) for one in alerts}


def _program(name: str) -> str:
    return str(debs.unpacked("prometheus") / "usr/bin" / name)
