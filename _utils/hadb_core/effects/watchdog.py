"""What kind of watchdog a device file is. It is never opened: that would arm it."""

from __future__ import annotations

import contextlib
from collections.abc import Collection
from pathlib import Path
from typing import Any

from hadb_core import files


def described(device: str, root: Path = Path("/")) -> dict[str, Any] | None:
    """Return ``software``, ``nowayout``, and as ``holder`` who but sbd has it open; None where there is none."""
    name = (root / device.lstrip("/")).resolve().name
    if not (root / "dev" / name).exists():
        return None
    # /dev/watchdog is watchdog0, unless an old driver such as ipmi_watchdog has it; those are not in sysfs.
    names = ("watchdog0", "watchdog") if name in ("watchdog", "watchdog0") else (name,)
    driver = root / "sys/class/watchdog" / names[0]
    identity = files.read(driver / "identity")
    # A kernel without CONFIG_WATCHDOG_SYSFS only tells that no hardware is behind it.
    is_software = "Software" in identity if identity else driver.exists() and not (driver / "device").exists()
    return {
        "software": is_software,
        "nowayout": (files.read(driver / "nowayout") or "").strip() == "1",
        "holder": _holder(root / "proc", [f"/dev/{one}" for one in names]),
    }


def _holder(proc: Path, devices: Collection[str]) -> str:
    for descriptor in proc.glob("[0-9]*/fd/*"):
        # Processes and their files come and go.
        with contextlib.suppress(OSError):
            if str(descriptor.readlink()) in devices:
                program = files.text(descriptor.parents[1] / "comm").strip()
                if program != "sbd":
                    return program
    return ""
