"""Keeping new connections out of a VIP that is drained. Their clients repeat the SYN, and reach the next server."""

from __future__ import annotations

import contextlib
import os
import socket
import time
from collections.abc import Callable, Iterator, Sequence

from hadb_core.port import bpf, instance, sockets

_KEEPER_NAME = "hadb-drain"  # as in ocf:hadb:address
# Seconds for Pacemaker to begin a VIP's stop. After that, clients go on and the stop drains again.
_LONGEST_WAIT = 5.0
_POLL = 0.05  # s; no client waits for it


@contextlib.contextmanager
def closed(listeners: Sequence[socket.socket], vips: Sequence[str]) -> Iterator[None]:
    """Drop the SYNs for some VIPs. A file for each tells hadb-monitor to pass them on."""
    with contextlib.ExitStack() as gates:
        for vip in vips:
            gates.callback(_remove, instance.gate_file(vip))
            _write(instance.gate_file(vip), "")
            for listener in listeners:
                if _is_reached_by(listener, sockets.canonical(vip)):
                    gates.enter_context(_gate(listener, sockets.canonical(vip)))
        yield


def become_keeper() -> None:
    """Give this process, and a later child, the name by which the agents know a drain."""
    _write("/proc/self/comm", _KEEPER_NAME)


def declare_drained(vips: Sequence[str], keeper: int) -> None:
    """Let the agents remove these VIPs without another drain, for as long as the process with the gates lives."""
    for vip in vips:
        _write(instance.gate_file(vip), f"{keeper}\n")


def wait_until_left(vips: Sequence[str], is_called_off: Callable[[], object] = bool) -> None:
    """Return when the agents have removed the VIPs, and with them the gates' files, or have not done so in time."""
    began = time.monotonic()
    while here := {vip for vip in vips if instance.is_gated(vip) and sockets.is_local(vip)}:
        is_stopping = not here.isdisjoint(instance.leaving())
        if is_called_off() or time.monotonic() - began > _LONGEST_WAIT * (2 if is_stopping else 1):
            return
        time.sleep(_POLL)


def _write(path: str, content: str) -> None:
    with open(path, "w", encoding="ascii") as file:
        file.write(content)


def _remove(path: str) -> None:
    with contextlib.suppress(FileNotFoundError):
        os.unlink(path)


def _is_reached_by(listener: socket.socket, vip: str) -> bool:
    address = sockets.endpoint(listener)[0]
    if address == "::" and ":" not in vip:
        return not listener.getsockopt(socket.IPPROTO_IPV6, socket.IPV6_V6ONLY)
    return address in (vip, "::" if ":" in vip else "0.0.0.0")


def _gate(listener: socket.socket, vip: str) -> socket.socket:
    """Return a listener for the VIP alone, which the kernel prefers, and which drops everything.

    Unlike a firewall's rule it needs no kernel option, and cannot outlive this process.
    """
    gate = sockets.tcp(vip)
    # Two listeners share a port only where both allow it and have one owner.
    for one in (listener, gate):
        one.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEPORT, 1)
    os.fchown(gate.fileno(), os.fstat(listener.fileno()).st_uid, -1)
    sockets.attach(gate, [bpf.DROP])
    gate.bind((vip, sockets.endpoint(listener)[1]))
    gate.listen()
    # A server that listens on the VIP alone is the gate's equal, and the first of the two.
    sockets.attach(gate, [(bpf.RETURN, 0, 0, 1)], sockets.CHOICE)
    return gate
