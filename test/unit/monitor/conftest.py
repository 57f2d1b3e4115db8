"""A monitor's node, and Pacemaker's answers to it."""

from __future__ import annotations

from pathlib import Path

import pytest

from hadb_core.monitor.node import Node

CAPTURED = Path(__file__).parents[1] / "pacemaker/fixtures"


@pytest.fixture
def node(tmp_path):
    """db1, in the cluster and without the volume."""
    made = Node(
        nodes=["db1", "db2"],
        luns=[],
        volume="no-such/volume",
        mount_point=str(tmp_path),
        database={"port": 3306, "socket": str(tmp_path / "mysqld.sock"), "datadir": str(tmp_path)},
        vips={"glance": ["10.0.0.51", "eth0"], "nova": ["10.0.0.50", "eth0"]},
        ours=["10.0.0.11", "10.0.0.12"],
        failover_after=18,
        name="db1",
    )
    made.in_cluster = True
    return made


@pytest.fixture
def key_file(monkeypatch, tmp_path):
    """Corosync's key, for every relay that is made afterwards."""
    file = tmp_path / "authkey"
    file.write_bytes(b"lab-only" * 32)
    monkeypatch.setattr("hadb_core.monitor.signatures.KEY_FILE", file)
    return file


class Cluster:
    """Answers from Pacemaker 3.0.0's captured output, whatever the order of the questions."""

    def __init__(self) -> None:
        self.outputs = {
            "cibadmin": self.captured("cib-running"),
            "crm_mon": self.captured("crm_mon-running"),
            "crm_simulate": self.captured("crm_simulate-takeover"),
        }
        self.attributes: dict[tuple[str, str], str] = {}
        self.failing: set[str] = set()
        self.changes: list[str] = []

    @staticmethod
    def captured(name: str) -> str:
        return (CAPTURED / f"{name}-3.0.0.xml").read_text(encoding="utf-8")

    def __call__(self, argv, **_):
        if argv[:2] == ["attrd_updater", "--query"]:
            value = self.attributes.get((argv[3], argv[5].replace("localhost", "db1")))
            return {"retcode": 0, "stdout": f'value="{value}"'} if value else {"retcode": 6}
        if argv[0] in ("attrd_updater", "fence_hadb"):
            self.changes.append(" ".join(argv))
        return {"retcode": int(argv[0] in self.failing), "stdout": self.outputs.get(argv[0], "")}


@pytest.fixture
def cluster(monkeypatch):
    made = Cluster()
    for module in ("fail_counts", "fencing", "release"):
        monkeypatch.setattr(f"hadb_core.monitor.{module}.directly", made)
    return made
