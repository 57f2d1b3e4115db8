"""A node's block devices in a folder, laid out as Linux 6.12 does it in sysfs and /dev."""

from __future__ import annotations

from pathlib import Path
from typing import Any

import pytest

from hadb_core.checks.node import Node
from hadb_core.effects import block

WWID = "3600"


class Sysfs:
    """All disks that a test adds belong to the one LUN ``WWID``."""

    def __init__(self, home: Path, monkeypatch: pytest.MonkeyPatch) -> None:
        self.home = home
        self.disks: list[str] = []
        self.ran: list[str] = []
        self.multipathd = ""
        monkeypatch.setattr(block, "BLOCK", home / "block")
        monkeypatch.setattr(block, "DEV", home / "dev")

    def write(self, name: str, value: object = "") -> None:
        (self.home / name).parent.mkdir(parents=True, exist_ok=True)
        (self.home / name).write_text(f"{value}\n")

    def link(self, name: str, target: str) -> None:
        (self.home / name).parent.mkdir(parents=True, exist_ok=True)
        (self.home / name).symlink_to(self.home / target)

    def disk(self, name: str, state: str = "") -> None:
        self.disks.append(name)
        self.write(f"dev/{name}")
        for file, value in {"size": 2048, "dev": f"8:{len(self.disks)}", "ro": 0}.items():
            self.write(f"block/{name}/{file}", value)
        if state:
            self.write(f"block/{name}/device/state", state)

    def map(self) -> None:
        """Add sda and sdb, their map dm-0, and its partition dm-1."""
        for name in ("sda", "sdb"):
            self.disk(name, "running")
            self.link(f"block/dm-0/slaves/{name}", f"block/{name}")
        self.write("dev/dm-0")
        self.write("block/dm-0/dm/name", WWID)
        self.write("block/dm-1/dm/uuid", f"part1-mpath-{WWID}")
        self.link("block/dm-0/holders/dm-1", "block/dm-1")
        self.link(f"dev/disk/by-id/dm-uuid-mpath-{WWID}", "dev/dm-0")

    def nvme(self, *states: str, kato: int = 5) -> None:
        """Add nvme0n1 with a controller in each of these states. Its paths are hidden, and have no ``dev``."""
        self.disk("nvme0n1")
        for number, state in enumerate(states):
            values = {"size": 2048, "device/state": state, "device/kato": kato, "queue/io_timeout": 30000}
            for file, value in values.items():
                self.write(f"block/nvme0c{number}n1/{file}", value)

    def run_all(self, argv: list[str], **_: Any) -> dict[str, Any]:
        self.ran.append(argv[0])
        udev = "\n\n".join(
            f"E: SUBSYSTEM=block\nE: DEVPATH=/block/{name}\nE: ID_SERIAL={WWID}\nE: ID_WWN={WWID}"
            for name in self.disks
        )
        return {"retcode": 0, "stdout": udev if argv[0] == "udevadm" else self.multipathd, "stderr": ""}

    def node(self, multipath: bool = False) -> Node:
        return Node(
            ["db1", "db2"],
            [WWID],
            "vg/lv",
            "/dbmnt",
            {},
            {},
            [],
            30,
            multipath=multipath,
            run_all=self.run_all,
        )
