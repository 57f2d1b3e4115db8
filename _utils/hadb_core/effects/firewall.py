"""The command that opens ports, for the firewall that runs on this node. Whether one is open, only a packet shows."""

from __future__ import annotations

import contextlib
import json
from collections.abc import Sequence
from typing import NamedTuple

from hadb_core import process
from hadb_core.errors import HadbError

_TIMEOUT = 20  # s


class Port(NamedTuple):
    """``tcp`` or ``udp``, a number, and the NIC on which its packets come."""

    protocol: str
    number: int
    nic: str

    def __str__(self) -> str:
        return f"{self.number}/{self.protocol}"


def opening(run_all: process.RunAll, ports: Sequence[Port]) -> str:
    """Return how to open ports, now and after a reboot. firewalld and ufw would undo a rule that is not their own."""
    if _answer(run_all, "firewall-cmd", "--state") == "running":
        return f"`{' && '.join(_of_firewalld(run_all, ports))}`"
    distinct = list(dict.fromkeys(port._replace(nic="") for port in ports))
    if _answer(run_all, "ufw", "status").startswith("Status: active"):
        return f"`{' && '.join(f'ufw allow {port}' for port in distinct)}`"
    commands = [_of_chain(chain, port) for chain in _input_chains(run_all) for port in distinct]
    if commands:
        return f"`{' && '.join(commands)}`, and the same in the file that loads the rules at boot"
    return f"allow {', '.join(map(str, distinct))} in whatever filters packets there"


def _of_firewalld(run_all: process.RunAll, ports: Sequence[Port]) -> list[str]:
    """No reload, which would drop the rules that the site has not made permanent."""
    zones = {
        nic: _answer(run_all, "firewall-cmd", f"--get-zone-of-interface={nic}")
        for nic in {p.nic for p in ports}
    }
    options: dict[str, list[str]] = {}
    for port in ports:
        # A NIC without a zone is in the default one, and so is a command without one.
        zone = zones[port.nic]
        options.setdefault(zone, [f"--zone={zone}"] if zone else []).append(f"--add-port={port}")
    return [
        " ".join(["firewall-cmd", *lasting, *dict.fromkeys(of_zone)])
        for of_zone in options.values()
        for lasting in (["--permanent"], [])
    ]


def _input_chains(run_all: process.RunAll) -> list[str]:
    """Return the chains that every packet for this node has to pass, as in ``inet filter input``."""
    listed = json.loads(_answer(run_all, "nft", "--json", "list", "chains") or "{}").get("nftables", ())
    return [
        f"{chain['family']} {chain['table']} {chain['name']}"
        for chain in (item.get("chain", {}) for item in listed)
        if (chain.get("hook"), chain.get("type")) == ("input", "filter")
        and chain["family"] in ("inet", "ip", "ip6")
    ]


def _of_chain(chain: str, port: Port) -> str:
    if program := {"ip filter INPUT": "iptables", "ip6 filter INPUT": "ip6tables"}.get(chain):
        return f"{program} -I INPUT -p {port.protocol} --dport {port.number} -j ACCEPT"
    return f"nft insert rule {chain} {port.protocol} dport {port.number} accept"


def _answer(run_all: process.RunAll, *argv: str) -> str:
    """Return what a program prints; nothing where it is not installed, or fails."""
    with contextlib.suppress(HadbError):
        return process.run(run_all, argv, timeout=_TIMEOUT).out.strip()
    return ""
