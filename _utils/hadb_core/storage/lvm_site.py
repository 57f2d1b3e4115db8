"""What the site's own ``lvm.conf`` says about the shared LUNs: hadb leaves it alone, and names what would stop the cluster."""

from __future__ import annotations

import json
import re
from collections.abc import Mapping, Sequence
from typing import Any

from hadb_core.errors import Refused, Unreadable

Settings = Mapping[str, Sequence[str]]
"""The lists of ``lvm.conf`` that matter here, by their names; one that is not set is missing."""

LISTS = ("devices/filter", "devices/global_filter", "activation/volume_list")
_SECTION = re.compile(r"(\w+) \{")
_VALUE = re.compile(r"\s+(\w+)=(.*)")


def parse(text: str) -> dict[str, list[str]]:
    """Return the lists out of what ``lvmconfig`` prints."""
    found: dict[str, list[str]] = {}
    section = ""
    for line in text.splitlines():
        if head := _SECTION.fullmatch(line):
            section = head[1]
        elif (value := _VALUE.fullmatch(line)) and f"{section}/{value[1]}" in LISTS:
            found[f"{section}/{value[1]}"] = _list(value[2], line)
    return found


def _list(text: str, line: str) -> list[str]:
    try:
        value = json.loads(text)  # LVM quotes as JSON does
    except ValueError as error:
        raise Unreadable("lvmconfig", "a list was expected", line) from error
    return [str(one) for one in value] if isinstance(value, list) else [str(value)]


def rejecting(patterns: Sequence[str], names: Sequence[str]) -> str:
    """Return the pattern of a filter that keeps a device from LVM, ``""`` when it may be used.

    names
        All names of the device. The first pattern that matches a name decides about that name, one accepted name is
        enough, and a device that no pattern matches is accepted (lvm.conf(5)).
    """
    rejected = ""
    for name in names:
        decides = next((one for one in patterns if _matches(one, name)), "")
        if decides.startswith("a"):
            return ""
        rejected = rejected or decides
    return rejected


def _matches(pattern: str, name: str) -> bool:
    # "r|REGEX|": any character can stand in the place of |, brackets stand in pairs.
    try:
        return bool(re.search(pattern[2:-1], name))
    except re.error:
        return False  # LVM reads it in another way than Python; what is not understood is not accused


def names_of(wwid: str) -> list[str]:
    """Return the names that udev gives to the multipath map of a LUN and to its partition."""
    plain = [
        f"/dev/mapper/{wwid}",
        f"/dev/disk/by-id/dm-name-{wwid}",
        f"/dev/disk/by-id/dm-uuid-mpath-{wwid}",
        "/dev/dm-0",
    ]
    parts = [f"/dev/mapper/{wwid}-part1", f"/dev/disk/by-id/dm-name-{wwid}-part1", "/dev/dm-1"]
    return [*parts, *plain]


def check(site: Settings, wwids: Sequence[str], vg: str) -> None:
    """Refuse settings of the site with which this node can never run the database; all of them at once.

    wwids
        The shared LUNs that LVM sees through multipath.
    """
    faults = []
    patterns = site.get("devices/filter", ())
    for wwid in wwids:
        if found := rejecting(patterns, names_of(wwid)):
            faults.append(
                (
                    f'devices/filter in /etc/lvm/lvm.conf hides LUN {wwid} from LVM, by "{found}"',
                    f'put "a|^/dev/mapper/{wwid}|" before it',
                )
            )
    volumes: Any = site.get("activation/volume_list")
    # A tag can mean any group.
    if volumes is not None and not any(one.startswith("@") or one.partition("/")[0] == vg for one in volumes):
        faults.append(
            (
                f"activation/volume_list in /etc/lvm/lvm.conf leaves out volume group {vg}, so LVM never activates it",
                f'add "{vg}" to it',
            )
        )
    if faults:
        reasons, remedies = zip(*faults, strict=True)
        raise Refused("; ".join(reasons), "; ".join(remedies))


def too_old() -> Refused:
    """Return the refusal of an LVM without ``--setautoactivation``."""
    return Refused(
        "LVM cannot keep a volume group inactive at boot, so a rebooted node would activate the cluster's",
        "use a system with LVM 2.03.12 or newer, such as Debian 12 or Ubuntu 24.04",
    )
