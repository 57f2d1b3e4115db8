"""The bench's own lab: up with slow BMCs, built once by hadb.orch, and how to get it back to that."""

from __future__ import annotations

import json
import os
import platform
import time
from pathlib import Path
from typing import Any

from scenario.lab import CHECKOUT, Lab, commit
from scenario.session import down, up

from bench.peer.galera import LUNS
from hadblab import topology_file

# Seconds. A server's BMC emulates somebody who holds the button; its firmware needs a minute, and long enough here to leave the
# processor to the node that takes over, which in this lab is the same one.
_SLOW = {"power_off_seconds": 2.0, "firmware_seconds": 30.0}
# For ten times the data.
_LARGE_MIB = 4096
_TOPOLOGY = CHECKOUT / "test/lab/topology.toml"


def topology() -> dict[str, Any]:
    """Return the lab's topology with BMCs and firmware that need their time, and LUNs for the comparison with the peer."""
    doc = topology_file.load(_TOPOLOGY)
    doc["bmc"] |= _SLOW
    doc["luns"][0]["size_mib"] = _LARGE_MIB
    doc["luns"] += [{"name": name, "size_mib": 2048, "serial": f"{3 + number}{'0' * 31}"} for number, name in enumerate(LUNS)]
    return doc


class Stand:
    """The lab while it is measured; ``machines`` is another :func:`topology`."""

    def __init__(self, directory: Path, machines: dict[str, Any] | None = None) -> None:
        self.lab = Lab()
        path = directory / "topology.json"
        directory.mkdir(parents=True, exist_ok=True)
        path.write_text(json.dumps(machines or topology()), encoding="utf-8")
        # As Salt has it by default: state events cost half as much again as the states of a node where nothing is to be done.
        self._session = up(self.lab, "--no-state-events", "--topology", str(path))

    def converged(self) -> None:
        """See that the cluster is whole. Raises AssertionError when that cannot be had."""
        self._session.converged()

    def back(self) -> None:
        """Go back to the cluster as it was built, whatever became of it."""
        self._session.touched()
        self._session.converged()

    def close(self) -> None:
        """Take the lab down, unless it is to be kept."""
        down(self.lab)


def machine(lab: Lab) -> dict[str, str]:
    """Return what the figures come from: this machine, the nodes' software, the moment."""
    versions = "pacemakerd --version | head -1; corosync -v | head -1; mysqld --version; . /etc/os-release; echo $PRETTY_NAME"
    said = [line.strip() for line in lab.ask(lab.nodes[0], versions, check=False).stdout.splitlines() if line.strip()]
    return {
        "when": time.strftime("%Y-%m-%d %H:%M UTC", time.gmtime()),
        "machine": f"{os.cpu_count()} cores, {platform.system()} {platform.release()}, load {os.getloadavg()[0]:.1f}",
        "nodes": "; ".join([*said, f"Linux {lab.kernel}"]),
        "salt": os.environ.get("SALT", "3008.3"),
        "commit": commit(),
    }
