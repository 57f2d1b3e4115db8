"""Whether this node reaches the client network: a carrier, and a host there that answers.

Witnesses are the gateways and neighbours that either node knows. One counts once it has answered this node.
"""

from __future__ import annotations

import contextlib
import ipaddress
import json
import time
from pathlib import Path
from typing import Any

from hadb_core.errors import HadbError
from hadb_core.monitor import packets
from hadb_core.monitor.node import Node
from hadb_core.process import directly, run

_NICS = Path("/sys/class/net")
_WITNESSES, _CANDIDATES = 4, 32
_LEARN = 30  # s
_REMIND = 30  # s after the start of a server


class Segment:
    """The VIPs of one address family on one NIC; both nodes know it by its first VIP's ``name``."""

    def __init__(self, node: Node, name: str, nic: str, vips: list[str]) -> None:
        self.name, self.nic, self.vips = name, nic, vips
        self.witnesses: list[str] = []
        self.has_carrier, self.conflict = True, ""
        self._neighbours: list[str] = []
        self._node, self._source = node, ""
        self._heard = self._idle = self._due = node.now

    @property
    def silent(self) -> float:
        """For how many seconds nobody has answered."""
        return self._node.now - self._heard

    def run(self) -> None:
        """Work for ever."""
        while True:
            self.look()
            time.sleep(1)

    def look(self) -> None:
        """Ask one witness; all that are known where it is silent, and now and then."""
        self.has_carrier = _said(_NICS / self.nic / "carrier") == "1"
        heard = packets.neighbours(self.nic, self.witnesses[:1], self._source)
        if (self.witnesses and not heard) or self._node.now >= self._due:
            asked = self._candidates()
            heard = packets.neighbours(self.nic, asked, self._source)
            self._neighbours = [one for one in asked if one in heard]
            self.witnesses = self._neighbours[:_WITNESSES] or self.witnesses
            self._due = self._node.now + (_LEARN if self.witnesses else _LEARN / 6)
        if self.has_carrier and (heard or not self.witnesses):
            self._heard = self._node.now
        if not self._node.server():
            self.conflict, self._idle = "", self._node.now
            return
        self.conflict = self._conflict()
        if self._node.now < self._idle + _REMIND:
            # Who is asked from a VIP learns where it is, also in a network that drops gratuitous ARP.
            for vip in (one for one in self.vips if ":" not in one and self._node.server()):
                packets.neighbours(self.nic, self._neighbours, vip)

    def _conflict(self) -> str:
        for vip, mac in packets.neighbours(self.nic, [one for one in self.vips if ":" not in one]).items():
            if mac not in map(_said, _NICS.glob("*/address")):
                return f"another host ({mac}) answers for the VIP {vip}"
        return ""

    def _candidates(self) -> list[str]:
        here = [one["local"] for link in self._ip("address") for one in link.get("addr_info", ())]
        # Never a VIP: it may have moved by the time the question is sent.
        self._source = next((one for one in here if one in self._node.ours), "")
        ours = {str(ipaddress.ip_address(one)) for one in (*here, *self._node.ours, *self.vips)}
        gateways = [one["gateway"] for one in self._ip("route") if "gateway" in one]
        told = [one.partition("=")[2] for one in self._node.peer.witnesses if one.startswith(f"{self.name}=")]
        known = [
            one["dst"]
            for one in self._ip("neighbour")
            if "lladdr" in one and not one["dst"].startswith("fe80")
        ]
        return [one for one in dict.fromkeys((*self.witnesses, *gateways, *told, *known)) if one not in ours][
            :_CANDIDATES
        ]

    def _ip(self, what: str) -> list[dict[str, Any]]:
        with contextlib.suppress(HadbError, ValueError):
            family = "-6" if ":" in self.vips[0] else "-4"
            return list(json.loads(run(directly, ["ip", family, "-json", what, "show", "dev", self.nic]).out))
        return []


def segments(node: Node) -> list[Segment]:
    """Return the client networks of a node."""
    found: dict[tuple[str, bool], Segment] = {}
    for name, (address, nic) in sorted(node.vips.items()):
        found.setdefault((nic, ":" in address), Segment(node, name, nic, [])).vips.append(address)
    return list(found.values())


def _said(path: Path) -> str:
    """Return a file of a NIC; that of the carrier cannot be read while the NIC is down."""
    with contextlib.suppress(OSError):
        return path.read_text(encoding="ascii").strip()
    return ""
