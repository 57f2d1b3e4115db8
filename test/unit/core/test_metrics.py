"""The labels that tell one cluster's metrics from another's, and the performance data for Nagios."""

from __future__ import annotations

import time
from pathlib import Path

import pytest

from hadb_core.effects import daemon
from hadb_core.status import nagios


@pytest.mark.parametrize(("name", "written"), [("nova-db", "nova-db"), ("", ""), ('a"b\\c\n', r"a\"b\\c\n")])
def test_each_series_names_the_cluster(name: str, written: str) -> None:
    gauges = {"fit": (1, "Fit."), "unknown": (None, "Unknown."), 'finding{code="a"}': (1, "Found.")}
    text = daemon.exposition(gauges, {"cluster": name})
    series = [line for line in text.splitlines() if not line.startswith("#")]
    assert series == [f'hadb_fit{{cluster="{written}"}} 1', f'hadb_finding{{cluster="{written}",code="a"}} 1']


def test_a_vip_tells_clusters_of_one_name_apart() -> None:
    vips = {"nova": ["10.0.0.51", "eth0"], "glance": ["10.0.0.50", "eth0"]}
    named = daemon.identity({"database": {"cluster": "nova-db"}, "vips": vips})
    assert named == {"cluster": "nova-db", "vip": "10.0.0.50"}
    assert daemon.identity({"database": {}, "vips": vips}) == {"cluster": "", "vip": "10.0.0.50"}


def test_performance_data_has_every_label_and_follows_the_only_bar() -> None:
    gauges = {
        "serving": True,
        "longest_wait_seconds": 61.2,
        "volume_full_timestamp_seconds": 1500,
        "share_full_timestamp_seconds": 900,
        "backup_timestamp_seconds": 400,
        "replay_timestamp_seconds": None,
    }
    assert nagios.output("WARNING: `a | b`", gauges, 42, 1000) == (
        "WARNING: `a ¦ b` | serving=1;;;0;1 paths_failed=U clients_waiting=U longest_wait=61s;;;0"
        " volume_used=42%;;;0;100 volume_full_in=500s;;;0 share_full_in=0s;;;0 backup_age=600s;;;0"
        " archive_age=U replay_age=U standby_lag=U"
    )


def test_values_of_a_stopped_service_are_unknown(monkeypatch: pytest.MonkeyPatch, tmp_path: Path) -> None:
    monkeypatch.setattr(daemon, "LATEST", tmp_path)
    (tmp_path / "hadb-monitor.json").write_text('{"serving": true}')
    (tmp_path / "damaged.json").write_text("{")
    assert daemon.latest(time.time()) == {"serving": True}
    assert daemon.latest(time.time() + 120) == {}
