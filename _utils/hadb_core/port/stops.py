"""The drains in Pacemaker's stops. A stop cannot be called off, so they try once, and print whom they cut off."""

from __future__ import annotations

import os
from collections.abc import Sequence

from hadb_core.port import gates, instance, sockets
from hadb_core.port.drain import Drain
from hadb_core.port.instance import Instance

_LONGEST_LOGIN = 1.0  # s; ocf:hadb:server allows 6 for the whole drain


def leave(ours: Instance) -> int:
    """Drain all VIPs that are being stopped. A child keeps clients out until the agents have removed them."""
    vips = list(filter(sockets.is_local, instance.leaving()))
    drain = Drain(ours, vips)
    if drain.log_in():
        drain.thin_out()
    gates.become_keeper()
    with drain.paused():
        _close_the_rest(drain)
        drain.reset_waiting()
        if keeper := os.fork():
            gates.declare_drained(vips, keeper)
            os._exit(0)
        instance.detach()
        gates.wait_until_left(vips)
    return 0


def stop(ours: Instance, command: Sequence[str]) -> int:
    """Drain all VIPs, and return the exit code of the command that stops the server."""
    drain = Drain(ours, ours.vips)
    drain.log_in(_LONGEST_LOGIN)
    with drain.paused():
        _close_the_rest(drain)
        return os.spawnvp(os.P_WAIT, command[0], list(command))


def _close_the_rest(drain: Drain) -> None:
    if cut_off := drain.close_the_rest():
        print(f"the drain has cut off {cut_off}", flush=True)
