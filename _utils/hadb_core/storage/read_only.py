"""Whether a LUN is read-only for a node, and what makes it writable again. Pure."""

from __future__ import annotations

import enum
from collections.abc import Iterator, Mapping, Sequence
from typing import NamedTuple

from hadb_core.findings import Finding, finding

HEADER_BYTES = 4
# MODE SENSE(6) for all pages, but only their header. Linux asks the same (sd.c), so every array is used to it.
MODE_SENSE = bytes([0x1A, 0, 0x3F, 0, HEADER_BYTES, 0])
_WRITE_PROTECT = 0x80
_GOOD, _CHECK_CONDITION, _RESERVATION_CONFLICT = 0x00, 0x02, 0x18
_ILLEGAL_REQUEST, _UNIT_ATTENTION = 0x5, 0x6
_DESCRIPTOR_FORMAT = 0x72


class Answer(enum.Enum):
    """What one path says to MODE SENSE. After ``ATTENTION`` the command has to be repeated."""

    WRITABLE = enum.auto()
    PROTECTED = enum.auto()
    UNSUPPORTED = enum.auto()
    ATTENTION = enum.auto()
    NONE = enum.auto()


class Protection(NamedTuple):
    """The answer of each living path of a LUN, and the kernel's names of its devices whose ``ro`` is set."""

    answers: Mapping[str, Answer]
    flagged: Sequence[str]

    @property
    def is_unknown(self) -> bool:
        """Whether there are living paths, and none of them has answered."""
        return set(self.answers.values()) == {Answer.NONE}


def parse(status: int, host_status: int, sense: bytes, header: bytes) -> Answer:
    """Return the meaning of a completed MODE SENSE(6), given its SCSI status, the HBA's, and both buffers."""
    if status == _RESERVATION_CONFLICT:
        # Some arrays answer only registered nodes, and a fenced node registers when it is unfenced.
        return Answer.UNSUPPORTED
    if status == _CHECK_CONDITION:
        key = sense[1 if sense[0] & 0x7F >= _DESCRIPTOR_FORMAT else 2] & 0x0F
        return {_ILLEGAL_REQUEST: Answer.UNSUPPORTED, _UNIT_ATTENTION: Answer.ATTENTION}.get(key, Answer.NONE)
    if status != _GOOD or host_status:
        return Answer.NONE
    return Answer.PROTECTED if header[2] & _WRITE_PROTECT else Answer.WRITABLE


def findings(wwid: str, protection: Protection) -> Iterator[Finding]:
    """Yield that a LUN is read-only. The array comes first: until it allows writes, no flag stays cleared."""
    if paths := [name for name, answer in protection.answers.items() if answer is Answer.PROTECTED]:
        found = f"LUN {wwid} is read-only: the array write-protects it on {', '.join(paths)}"
        yield finding("lun-read-only", found, "give this node write access to it on the array")
    elif protection.flagged:
        found = f"LUN {wwid} is read-only: the kernel has ro=1 for {', '.join(protection.flagged)}"
        yield finding("lun-read-only", found, _clearing(wwid, protection.flagged))


def _clearing(wwid: str, flagged: Sequence[str]) -> str:
    """Return the commands that clear ``ro``, from the paths upwards.

    It shows two flags (block/genhd.c). ``blockdev`` clears only the administrator's. The driver's changes when a
    SCSI disk is rescanned, or a map is loaded again.
    """
    commands = [f"blockdev --setrw {' '.join(f'/dev/{name}' for name in flagged)}"]
    if disks := [name for name in flagged if name.startswith("sd") and name.isalpha()]:
        commands.append(f"echo 1 | tee {' '.join(f'/sys/block/{name}/device/rescan' for name in disks)}")
    if any(name.startswith("dm-") for name in flagged):
        commands += ["multipath -r", f"kpartx -u -p -part /dev/disk/by-id/dm-uuid-mpath-{wwid}"]
    return f"`{'; '.join(commands)}` there"
