"""The alert rules of docs/howto, judged by Prometheus' own program: silent on a healthy pair, one alert for each fault."""

from __future__ import annotations

import re
import shutil
import subprocess
from pathlib import Path

import pytest
import yaml

import debs
from documents import ROOT

SECONDS = 300


@pytest.mark.parametrize("cases", ["alerts_test.yml", "alerts_after_a_pause_test.yml"])
def test_a_healthy_pair_is_silent_and_each_fault_has_its_alert(tmp_path: Path, cases: str) -> None:
    for file in ("docs/howto/alerts.yml", f"test/tool/{cases}"):
        shutil.copy(ROOT / file, tmp_path)
    promtool = debs.unpacked("prometheus") / "usr/bin/promtool"
    judge = [str(promtool), "test", "rules", cases]
    done = subprocess.run(judge, cwd=tmp_path, capture_output=True, text=True, timeout=SECONDS, check=False)
    assert done.returncode == 0, done.stdout + done.stderr


def test_each_alert_fires_in_some_case() -> None:
    groups = yaml.safe_load((ROOT / "docs/howto/alerts.yml").read_text(encoding="utf-8"))["groups"]
    cases = yaml.safe_load((ROOT / "test/tool/alerts_test.yml").read_text(encoding="utf-8"))["tests"]
    fired = {
        name
        for case in cases
        for question in case["promql_expr_test"]
        for sample in question["exp_samples"]
        for name in re.findall(r'alertname="(\w+)"', sample["labels"])
    }
    assert fired == {rule["alert"] for group in groups for rule in group["rules"] if "alert" in rule}
