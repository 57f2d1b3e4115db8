"""Two relays and a client, each on a network stack of its own."""

from __future__ import annotations

import ctypes
import os
import subprocess
import threading
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from scenario.wait import until

from hadb_core.monitor import signatures
from hadb_core.monitor.relay import Relay

VIPS = ("192.0.2.50", "2001:db8::50")
NICS = ("hb1", "hb2")
_NEW_NETWORK = 0x40000000

# Every relay of a process that imports this has the same key, and none reads this machine's.
_key = os.memfd_create("authkey")
os.write(_key, b"lab-only" * 32)
signatures.KEY_FILE = Path(f"/proc/self/fd/{_key}")


class Host:
    """A thread with a network namespace of its own, which ends with it."""

    def __init__(self) -> None:
        self.thread = ThreadPoolExecutor(1)
        assert self.does(ctypes.CDLL(None).unshare, _NEW_NETWORK) == 0
        self.id = self.thread._threads.copy().pop().native_id

    def does(self, function, *arguments):
        return self.thread.submit(function, *arguments).result(60)

    def ip(self, *lines: str) -> None:
        for line in lines:
            self.does(subprocess.check_call, ["ip", *line.split()])


def wire(client: Host, active: Host, passive: Host) -> None:
    """Lay the client network, and two heartbeat cables."""
    for nic, other in (("eth0", client), ("hb1", passive), ("hb2", passive)):
        active.ip(f"link add {nic} type veth peer name {nic} netns {other.id}", f"link set {nic} up")
        other.ip(f"link set {nic} up")
    for host, number in ((client, 1), (active, 50), (active, 11)):
        host.ip(
            f"address add 192.0.2.{number}/24 dev eth0", f"address add 2001:db8::{number}/64 dev eth0 nodad"
        )
    for host, number in ((active, 1), (passive, 2)):
        host.ip(f"address add 10.0.1.{number}/30 dev hb1", f"address add fd02::{number}/64 dev hb2 nodad")


def links(own: int, peer: int) -> list[list]:
    return [[f"10.0.1.{own}", f"10.0.1.{peer}", 5404], [f"fd02::{own}", f"fd02::{peer}", 5404]]


def started(host: Host, own: int, peer: int) -> Relay:
    relay = Relay(VIPS, NICS, links(own, peer))
    host.does(threading.Thread(target=relay.run, daemon=True).start)
    until(lambda: len(relay._links) == len(NICS), 30, "the relay does not open its links", 0.01)
    return relay
