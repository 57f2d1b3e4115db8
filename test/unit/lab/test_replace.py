"""Only a database node can be replaced."""

from __future__ import annotations

from pathlib import Path

import pytest
from topologies import default

from hadblab import replace, seed, uml
from hadblab.errors import LabError
from hadblab.rundir import RunDir

TOPOLOGY = default()


@pytest.fixture
def run(tmp_path: Path) -> RunDir:
    found = RunDir(tmp_path, "lab")
    for name in TOPOLOGY.nodes:
        found.node(name).mkdir(parents=True)
        uml.overlay(found.node(name)).write_text("old")
        uml.seed(found.node(name)).write_bytes(seed.USED)
    return found


@pytest.mark.parametrize("name", ["san", "salt"])
def test_machines_of_the_lab_itself_are_not_replaced(run: RunDir, name: str) -> None:
    with pytest.raises(LabError, match="no database node"):
        replace.replace(run, TOPOLOGY, name, lambda _line: None)
    assert uml.overlay(run.node(name)).exists()
