"""A LUN as data: what it is, what is on it, who uses it, and how far hadb has come with it."""

from __future__ import annotations

import enum
import json
import re
from collections.abc import Mapping, Sequence
from typing import Any, TypedDict

from hadb_core.errors import Refused, Unreadable

# UEFI specification and `sfdisk --list-types`: the GPT partition type "Linux LVM".
LVM_TYPE = "e6d6d379-f507-44c2-a23c-238f2a3df928"
_TABLE = frozenset({"gpt", "PMBR"})
_OURS = "hadb-"
DATA = "data"
"""The type of a signature for bytes that are not zero on a disk that has no other one."""
CHECK_PATHS = "`multipath -ll` and `journalctl -k` on this node show its paths and their errors; check the LUN on the array"
ALIGNMENT = 2**20
# At the beginning; then as many pieces, evenly over the disk.
_BEGINNING, _PIECE, _PIECES = 4 * 2**20, 2**16, 128
_PAIR = re.compile(r'([A-Z:-]+)="((?:[^"\\]|\\.)*)"')
_KEY = re.compile(r"^\s*(0x[0-9a-f]+)\s*$", re.MULTILINE)
_HELD = re.compile(r"Key\s*=\s*(0x[0-9a-f]+).*?type = ([^\n]+)", re.DOTALL)
_HEX = re.compile(r"\\x([0-9a-fA-F]{2})")


class Signature(TypedDict):
    """Something that was recognised at a byte of a device."""

    type: str
    offset: int
    device: str
    uuid: str
    label: str


class TableEntry(TypedDict):
    """A partition as the table on the LUN has it, in bytes."""

    number: int
    name: str
    start: int
    size: int
    uuid: str
    type: str


class Partition(TableEntry):
    """``device`` is ``""`` where the kernel does not know the partition, or not in its length."""

    device: str


class Membership(TypedDict):
    """The physical volume on a LUN. ``vg`` is ``""`` without a group; all are None where LVM does not tell."""

    vg: str | None
    vg_uuid: str | None
    uuid: str | None


class LunPaths(TypedDict):
    """Through which devices a node sees a LUN. ``multipath`` is the name of its map, ``device`` the file to use."""

    wwid: str
    size: int
    paths: list[str]
    multipath: str | None
    device: str


class LunUsage(TypedDict):
    """What the kernel knows without reading a LUN. ``devs`` are the numbers of all its paths, maps and partitions."""

    devs: list[str]
    holders: list[str]
    mounts: list[str]


class _LunContent(LunUsage):
    signatures: list[Signature]
    partitions: list[Partition]
    pv: Membership | None


class LunContent(_LunContent, total=False):
    """What is on a LUN. ``error`` is why it could not be read."""

    error: str


class Lun(LunPaths, LunContent):
    """A LUN and what is on it."""


class Reservation(TypedDict):
    """Who has reserved a LUN, and how."""

    key: str
    type: str


class Reservations(TypedDict):
    """The SCSI-3 keys that are registered with a LUN, and its reservation."""

    keys: list[str]
    held: Reservation | None


class Stage(enum.IntEnum):
    """How far a LUN is on its way into the volume group; every interruption leaves it in one of these."""

    BLANK = 0
    LABELLED = 1
    PARTITIONED = 2
    PV = 3
    MEMBER = 4


def samples(begin: int, end: int) -> list[tuple[int, int]]:
    """Return the ranges ``(offset, length)`` of a disk that are looked at for data without a signature."""
    room = max(0, end - begin)
    first = [(begin + at, min(_PIECE, room - at)) for at in range(0, min(_BEGINNING, room), _PIECE)]
    step = (room - _BEGINNING - _PIECE) // _PIECES // 4096 * 4096
    return first + ([(begin + _BEGINNING + number * step, _PIECE) for number in range(1, _PIECES + 1)] if step > 0 else [])


def parse_wipefs(text: str, devices: Mapping[str, str]) -> dict[str, list[Signature]]:
    """Return the signatures that ``wipefs --json --no-act`` found on each device: ``{name: [{type, offset, device, uuid, label}]}``.

    devices
        The device file that is told, by the kernel's name, which is what wipefs calls a device.
    """
    found: dict[str, list[Signature]] = {name: [] for name in devices}
    try:
        for one in json.loads(text)["signatures"] if text.strip() else []:
            found[one["device"]].append(
                {"type": one["type"], "offset": int(one["offset"], 16), "device": devices[one["device"]],
                 "uuid": one.get("uuid") or "", "label": one.get("label") or ""})
    except (ValueError, KeyError, TypeError) as error:
        raise Unreadable("wipefs", f"not the JSON that was expected ({error})", text[:200]) from error
    return found


def parse_partx(text: str) -> list[TableEntry]:
    """Return the partitions that ``partx --bytes --pairs`` printed: ``[{number, name, start, size, uuid, type}]``.

    ``start`` and ``size`` are bytes.
    """
    partitions: list[TableEntry] = []
    for line in text.splitlines():
        pairs = {key: _HEX.sub(lambda match: chr(int(match[1], 16)), value) for key, value in _PAIR.findall(line)}
        try:
            partitions.append({
                "number": int(pairs["NR"]), "name": pairs["NAME"], "start": int(pairs["START"]) * 512,
                "size": int(pairs["SIZE"]), "uuid": pairs["UUID"], "type": pairs["TYPE"].lower(),
            })
        except (KeyError, ValueError) as error:
            raise Unreadable("partx", f"a partition could not be read ({error})", line) from error
    return partitions


def parse_reservations(keys: str, reservation: str) -> Reservations:
    """Return ``{"keys": [...], "held": {"key", "type"} or None}`` from ``mpathpersist``'s two answers.

    The words are those of multipath-tools' ``mpathpersist/main.c`` there is no machine format.
    """
    if "PR generation=" not in keys or "PR generation=" not in reservation:
        raise Unreadable("mpathpersist", "there is no PR generation in it", f"{keys}{reservation}".strip()[:200])
    held = _HELD.search(reservation)
    if not held and "NO reservation held" not in reservation:
        raise Unreadable("mpathpersist", "it neither shows a reservation nor says that there is none",
                         reservation.strip()[:200])
    return {"keys": _KEY.findall(keys), "held": {"key": held[1], "type": held[2].strip()} if held else None}


def partition_name(vg: str) -> str:
    """Return the GPT name by which hadb knows its own partition; GPT allows 36 characters."""
    return f"{_OURS}{vg}"[:36]


def is_emptied(lun: Lun) -> bool:
    """Return whether nothing is on a LUN but a partition of hadb's that holds nothing: it has left its volume group."""
    names = [part["name"] for part in lun["partitions"]]
    return len(names) == 1 and names[0].startswith(_OURS) and all(one["type"] in _TABLE for one in lun["signatures"])


def stage(lun: Lun, vg: str) -> Stage:
    """Return how far the LUN is on its way into ``vg``; refuse when anything else is or was on it.

    A volume group of the same name counts as ours here; whether it lies on exactly the LUNs of the
    pillar is for :func:`hadb_core.storage.storage_plan.known_vg` to say.
    """
    if "error" in lun:
        raise Refused(lun["error"], CHECK_PATHS)
    pv = lun["pv"]
    if pv and pv["vg"] == vg:
        return Stage.MEMBER
    whole = [one for one in lun["signatures"] if one["device"] == lun["device"]]
    inside = [one for one in lun["signatures"] if one["device"] != lun["device"]]
    strange = [one for one in whole if one["type"] not in _TABLE]
    if strange or (whole and not any(one["type"] == "gpt" for one in whole)):
        raise _foreign(lun, strange or whole)
    reached = _stage_of_table(lun, vg, whole, inside)
    if lun["holders"] or lun["mounts"]:
        used = ", ".join([*lun["holders"], *lun["mounts"]])
        raise Refused(f"{lun['device']} (WWID {lun['wwid']}) is in use: {used}",
                      "stop what uses it, or remove this WWID from hadb:storage:luns")
    return reached


def _stage_of_table(lun: Lun, vg: str, whole: Sequence[Mapping], inside: Sequence[Mapping]) -> Stage:
    if not whole:
        return Stage.BLANK
    if not lun["partitions"]:
        return Stage.LABELLED
    strange = [one for one in inside if one["type"] != "LVM2_member"]
    if strange:
        raise _foreign(lun, strange)
    names = [part["name"] for part in lun["partitions"]]
    if names != [partition_name(vg)]:
        raise Refused(
            f"{lun['device']} (WWID {lun['wwid']}) has a GPT with partitions that hadb did not make: "
            + ", ".join(f"{part['number']} {part['name']!r} of {part['size']} bytes" for part in lun["partitions"]),
            "make sure that nobody needs them, then delete the table by hand, or take this WWID out of "
            "hadb:storage:luns",
        )
    pv = lun["pv"]
    if not inside:
        return Stage.PARTITIONED
    if pv and pv["vg"] == "":
        return Stage.PV
    if pv and pv["vg"] is None:
        # No lvm2 here to name the group, as on a blank node that replaces a lost one; the partition is ours by
        # its name, and nothing is written before lvm2 is there and has been asked.
        return Stage.MEMBER
    raise _foreign(lun, inside)


def _foreign(lun: Lun, signatures: Sequence[Mapping[str, Any]]) -> Refused:
    told = ", ".join(f"{one['type']} at byte {one['offset']} of {one['device']}" + _details(lun, one)
                     for one in signatures)
    plain = any(one["type"] == DATA for one in signatures)
    erase = f"erase the LUN (`blkdiscard --zeroout {lun['device']}`)" if plain else "remove it by hand (`wipefs` shows it)"
    return Refused(
        f"{lun['device']} (WWID {lun['wwid']}) is not blank: {told}",
        f"make sure that nobody needs what is on it, then {erase}, or remove this WWID from hadb:storage:luns; "
        "hadb never erases anything",
    )


def _details(lun: Lun, one: Mapping[str, Any]) -> str:
    if one["type"] != "LVM2_member":
        return f" labelled {one['label']!r}" if one["label"] else ""
    pv = lun["pv"]
    if not pv or pv["vg"] is None:
        return " of a volume group that cannot be named while lvm2 is not installed"
    return f" of volume group {pv['vg']!r}" if pv["vg"] else " without a volume group"
