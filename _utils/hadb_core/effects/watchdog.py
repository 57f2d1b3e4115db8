"""What kind of watchdog a device file is. It is never opened: that would arm it."""

from __future__ import annotations

import contextlib
import re
from collections.abc import Collection
from pathlib import Path
from typing import Any, cast

from hadb_core import files
from hadb_core.process import ANY_ANSWER, RunAll, run
from hadb_core.storage.sbd import SOFTDOG_DEVICE, Watchdog

ROOT = Path("/")
_ALARM_ONLY = 0x400  # WDIOF_ALARMONLY
_HPWDT_PRETIMEOUT = 9  # s; PRETIMEOUT_SEC
_PLAIN = {
    "software": False,
    "nowayout": False,
    "no_reset": "",
    "pretimeout": 0,
    "min_timeout": 0,
    "max_timeout": 0,
}


def described(run_all: RunAll, device: str, *, find_holder: bool = True) -> Watchdog | None:
    """Return what the kernel says of a watchdog; None where there is none.

    ``no_reset`` is why it may not reset the node, and ``holder`` the program other than sbd that has it open.
    ``pretimeout``, ``min_timeout`` and ``max_timeout`` are seconds, and 0 where there is none.
    Without ``find_holder`` that key is empty, which saves reading the open files of all processes.
    """
    name = (ROOT / device.lstrip("/")).resolve().name
    if not (ROOT / "dev" / name).exists():
        # sbd's unit loads softdog.
        is_softdog = device == SOFTDOG_DEVICE
        return cast(Watchdog, {**_PLAIN, **_of_softdog(run_all), "holder": ""}) if is_softdog else None
    # /dev/watchdog is watchdog0. Where an old driver has taken that name, the kernel makes no watchdog0.
    names = ("watchdog0", "watchdog") if name in ("watchdog", "watchdog0") else (name,)
    sysfs = ROOT / "sys/class/watchdog" / names[0]
    known = _of_sysfs(run_all, sysfs) if sysfs.exists() else _of_old_driver()
    holder = _holder(ROOT / "proc", [f"/dev/{one}" for one in names]) if find_holder else ""
    return cast(Watchdog, {**_PLAIN, **known, "holder": holder})


def modules(device: str) -> list[str]:
    """Return the kernel modules that make a watchdog; none where it is not there, or its driver is built in."""
    name = (ROOT / device.lstrip("/")).resolve().name
    if not (ROOT / "dev" / name).exists():
        return []
    sysfs = ROOT / "sys/class/watchdog" / ("watchdog0" if name == "watchdog" else name)
    if (sysfs / "device/driver").exists():
        module = sysfs / "device/driver/module"
        return [module.resolve().name] if module.exists() else []
    # These have no device that leads to them: softdog, ipmi_watchdog, and the drivers of Super I/O chips.
    is_software = "Software" in files.stripped(sysfs / "identity")
    patterns = ("softdog",) if is_software else ("*wdt",) if sysfs.exists() else ("ipmi_watchdog", "*wdt")
    loaded = (found for one in patterns for found in (ROOT / "sys/module").glob(f"{one}/initstate"))
    return sorted(found.parent.name for found in loaded)


def _of_sysfs(run_all: RunAll, sysfs: Path) -> dict[str, Any]:
    identity, driver = files.stripped(sysfs / "identity"), (sysfs / "device/driver").resolve().name
    known: dict[str, Any] = {
        key: int(files.stripped(sysfs / key) or 0) for key in ("pretimeout", "min_timeout", "max_timeout")
    }
    known["nowayout"] = files.stripped(sysfs / "nowayout") == "1"
    # A kernel without CONFIG_WATCHDOG_SYSFS only tells which driver is behind it, and Linux 6.1 has no `options`.
    if "Software" in identity or not (identity or (sysfs / "device").exists()):
        known |= _of_softdog(run_all)
    if driver == "hpwdt" and not identity:
        known["pretimeout"] = _HPWDT_PRETIMEOUT
    if (
        int(files.stripped(sysfs / "options") or "0", 0) & _ALARM_ONLY
        or identity == "iamt_wdt"
        or driver == "mei_wdt"
    ):
        known["no_reset"] = f"({identity or driver}) only raises an alarm"
    return known


def _of_softdog(run_all: RunAll) -> dict[str, Any]:
    # Its parameters are not in sysfs. The last value counts.
    loading = run(run_all, ["modprobe", "--show-depends", "softdog"], answers=ANY_ANSWER).out
    never_resets = re.findall(r"soft[_-]noboot=(\d+)", loading)[-1:] not in ([], ["0"])
    return {"software": True, "no_reset": "(softdog) has soft_noboot" if never_resets else ""}


def _of_old_driver() -> dict[str, Any]:
    options = ROOT / "sys/module/ipmi_watchdog/parameters"
    if not options.exists():
        return {"no_reset": "has a driver that does not say what it does"}
    interrupts = files.stripped(options / "preaction") != "pre_none"
    return {
        "nowayout": files.stripped(options / "nowayout") in ("Y", "1"),
        "pretimeout": int(files.stripped(options / "pretimeout") or 0) if interrupts else 0,
        "no_reset": "(ipmi_watchdog) has action=none" if files.stripped(options / "action") == "none" else "",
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
