"""The hosts of accounts: which clients a pattern admits, and what becomes of one that the pillar has taken back.

The server gives a client the most specific account that matches its address, and refuses it if that one is locked.
"""

from __future__ import annotations

import enum
import ipaddress
import re
from collections.abc import Sequence

ANY, LOCAL = "%", "localhost"
_NUMERIC = re.compile(r"[0-9%_.]*(/[0-9.]+)?|.*:.*")
_WHOLE_BYTES = re.compile(r"(\d+\.){1,3}%|(\d+\.){1,2}%\.%|\d+\.%\.%\.%")
_WILDCARDS = {"%": ".*", "_": "."}


class Fate(enum.Enum):
    """What becomes of an account on one host."""

    OPEN = "The pillar gives this host, or one that covers it."
    LOCKED = "No client that the pillar admits would be given this account."
    DROPPED = "Some clients that the pillar admits might be given this account, so a lock would refuse them."


def fate(host: str, wanted: Sequence[str]) -> Fate:
    """Return what becomes of an account's host, given those of the pillar.

    >>> [fate(host, ["10.20.0.%"]).name for host in ("10.20.0.7", "%", "10.30.%", "10.%.0.7")]
    ['OPEN', 'LOCKED', 'LOCKED', 'DROPPED']
    """
    host = host or ANY
    if any(_covers(one, host) for one in wanted):
        return Fate.OPEN
    return Fate.LOCKED if all(_apart(host, one) or _yields(host, one) for one in wanted) else Fate.DROPPED


def admits(host: str, client: str) -> bool:
    """Return whether a host surely admits a client, which is an address, a name or ``localhost``."""
    if "/" in host:
        return _is_within(client, host)
    return bool(re.fullmatch("".join(_WILDCARDS.get(char, re.escape(char)) for char in host or ANY), client))


def may_admit(host: str, client: str) -> bool:
    """Return the same, or that it is unknown: a server that resolves names shows a client's name, not its address."""
    return admits(host, client) or (is_name(client) and not is_name(host) and host != LOCAL)


def is_name(host: str) -> bool:
    """Return whether a host is a name that the server would have to look up."""
    return host != LOCAL and not _NUMERIC.fullmatch(host)


def is_everywhere(host: str) -> bool:
    """Return whether a host has nothing but wildcards."""
    return not host.strip("%_.:")


def _covers(wide: str, narrow: str) -> bool:
    by_start = _is_open_ended(wide) and _start(narrow).startswith(_start(wide))
    return wide == narrow or by_start or _is_within(narrow, wide)


def _apart(one: str, other: str) -> bool:
    if LOCAL in (one, other):
        return not admits(one, LOCAL) or not admits(other, LOCAL)
    if is_name(one) != is_name(other):
        return False
    if (first := _network(one)) and (second := _network(other)):
        return not first.overlaps(second)
    return not (_start(one).startswith(_start(other)) or _start(other).startswith(_start(one)))


def _yields(host: str, wanted: str) -> bool:
    """Return whether both flavours try ``wanted`` first. Other orders differ between them."""
    if "/" in wanted:
        return "%" in host and _covers(host, wanted)
    # MySQL goes by the place of the first wildcard alone.
    is_longer = _is_open_ended(host) and _covers(host, wanted) and _start(wanted) != _start(host)
    return host == ANY or is_longer or ("%" in host and wanted == _start(wanted))


def _is_open_ended(host: str) -> bool:
    return host == f"{_start(host)}%"


def _start(host: str) -> str:
    """Return the text with which every client of a host begins."""
    if network := "/" in host and _network(host):
        return "".join(
            f"{byte}." for byte in network.network_address.packed[: min(network.prefixlen // 8, 3)]
        )
    return re.split("[%_]", host)[0]


def _is_within(narrow: str, wide: str) -> bool:
    inner, outer = _network(narrow), _network(wide)
    return bool(inner and outer and inner.subnet_of(outer))


def _network(host: str) -> ipaddress.IPv4Network | None:
    if _WHOLE_BYTES.fullmatch(host):
        given = re.findall(r"\d+", host)
        host = f"{'.'.join([*given, '0', '0', '0'][:4])}/{8 * len(given)}"
    try:
        return ipaddress.IPv4Network(host)
    except ValueError:
        return None
