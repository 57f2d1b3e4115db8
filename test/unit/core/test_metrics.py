"""The label that tells one cluster's metrics from another's."""

from __future__ import annotations

import pytest

from hadb_core.effects import daemon


@pytest.mark.parametrize(("name", "written"), [("nova-db", "nova-db"), ("", ""), ('a"b\\c\n', r"a\"b\\c\n")])
def test_each_series_names_the_cluster(name: str, written: str) -> None:
    gauges = {"fit": (1, "Fit."), "unknown": (None, "Unknown."), 'finding{code="a"}': (1, "Found.")}
    series = [line for line in daemon.exposition(gauges, name).splitlines() if not line.startswith("#")]
    assert series == [f'hadb_fit{{cluster="{written}"}} 1', f'hadb_finding{{cluster="{written}",code="a"}} 1']
