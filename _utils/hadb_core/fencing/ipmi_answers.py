"""What ipmitool prints, read. It has no machine format for these answers, so its words are matched."""

from __future__ import annotations

import re
import uuid
from collections.abc import Mapping, Sequence
from typing import Any, TypedDict

from hadb_core.errors import Refused, Unreadable

SAME, DIFFERENT, UNKNOWN = "same", "different", "unknown"

# ipmitool: lib/ipmi_chassis.c, ipmi_chassis_power_status; unchanged since 1.8.11 (2009).
_POWER = re.compile(r"^Chassis Power is (on|off)$", re.MULTILINE)
_GUID = re.compile(r"\s*((?:[0-9a-f]{2}\s+){15}[0-9a-f]{2})\s*")
# ipmitool: src/plugins/lanplus/lanplus.c, ipmi_lanplus_open_session: the BMC answered, with a status.
_REFUSED = re.compile(r"^Error in open session response message : ", re.MULTILINE)
# UUIDs that board makers left in their firmware.
_PLACEHOLDERS = ("03000200-0400-0500-0006-000700080009", "00020003-0004-0005-0006-000700080009")
_PAIR = re.compile(r"^(\S[^:]*?)\s*: ?(.*?)\s*$")


class User(TypedDict):
    """An account of a BMC; ``messaging`` is whether it may log in over IPMI."""

    id: int
    name: str
    callin: bool
    link_auth: bool
    messaging: bool
    privilege: str


class Identity(TypedDict):
    """A BMC's GUID, this machine's UUID, and what :func:`same_machine` makes of them."""

    guid: str
    own_uuid: str | None
    is_own: str


def power(text: str) -> str:
    """Return ``on`` or ``off`` from ``chassis power status``."""
    match = _POWER.search(text)
    if not match:
        raise Unreadable("ipmitool chassis power status", "it says neither on nor off", text.strip())
    return match.group(1)


def pairs(text: str) -> dict[str, str]:
    """Return the ``Key : value`` lines of ``mc info``, ``chassis status`` or ``lan print``.

    Lines without a key of their own (lists that go on) are left out.
    """
    found = dict(match.groups() for line in text.splitlines() if (match := _PAIR.match(line)))
    if not found:
        raise Unreadable("ipmitool", "no `Key : value` line in its answer", text.strip()[:200])
    return found


def users(text: str) -> list[User]:
    """Return the accounts of ``-c user list`` (``2,hadb,true,false,true,OPERATOR``), unused slots left out.

    A name may hold commas, nothing else in a line does.
    """
    found: list[User] = []
    for line in text.splitlines():
        number, _, rest = line.partition(",")
        fields = rest.rsplit(",", 4)
        if not number.isdecimal() or len(fields) != 5 or not {*fields[1:4]} <= {"true", "false"}:
            raise Unreadable("ipmitool user list", "a line is not `id,name,callin,link,messaging,privilege`", line)
        callin, link, messaging = (word == "true" for word in fields[1:4])
        if fields[0] or messaging:
            found.append({"id": int(number), "name": fields[0], "callin": callin, "link_auth": link,
                          "messaging": messaging, "privilege": fields[4]})  # fmt: skip
    if not text.strip():
        raise Unreadable("ipmitool user list", "it names no account at all")
    return found


def user_id(known: Sequence[Mapping[str, Any]], name: str) -> int:
    """Return the number of the account ``name``; refuse when none or several have it."""
    numbers = [user["id"] for user in known if user["name"] == name]
    if len(numbers) != 1:
        raise Refused(
            f"the BMC has {len(numbers) or 'no'} accounts called {name}",
            "check `ipmitool.users` and give exactly one account that name",
        )
    return numbers[0]


def refuses_session(err: str) -> bool:
    """Return whether ipmitool's error is the BMC's own word that it opens no such session (not its silence)."""
    return bool(_REFUSED.search(err))


def guid(text: str) -> str:
    """Return the 16 bytes that ``raw`` prints for Get System GUID as 32 hexadecimal digits."""
    match = _GUID.fullmatch(text)
    if not match:
        raise Unreadable("ipmitool raw 0x06 0x37", "these are not 16 bytes", text.strip()[:200])
    return "".join(match.group(1).split())


def same_machine(bmc_guid: str, dmi_uuid: str | None) -> str:
    """Compare a BMC's GUID with a machine's DMI UUID: ``same``, ``different`` or ``unknown``.

    bmc_guid
        32 hexadecimal digits, in the order in which the BMC sends them.
    dmi_uuid
        ``/sys/class/dmi/id/product_uuid``, or ``None`` where there is none.

    BMCs send the bytes in SMBIOS order, in RFC 4122 order, or reversed as IPMI 2.0 (20.8) says;
    all three count as the same. All zeros or all ones mean that nobody set it, and a board maker's placeholder
    is on many machines.
    """
    if not dmi_uuid or set(bmc_guid) in ({"0"}, {"f"}) or dmi_uuid.strip().lower() in _PLACEHOLDERS:
        return UNKNOWN
    raw, own = bytes.fromhex(bmc_guid), uuid.UUID(dmi_uuid.strip())
    return SAME if raw in (own.bytes, own.bytes_le, own.bytes[::-1], own.bytes_le[::-1]) else DIFFERENT
