"""The floor of a switchover: the same stop, volume move and start by bare commands, without a drain or a cluster."""

from __future__ import annotations

import shlex
from collections.abc import Iterator, Mapping
from contextlib import contextmanager
from itertools import pairwise

from scenario.lab import Lab
from scenario.timeline.phases import Span

from bench.against.steps import START, STOP, VOLUME
from bench.peer.ours import Ours
from hadb_core.port.instance import HOLDER_FILE

# The holder would keep the port open, and the server's supervisor would report its end.
_DISMISS = "kill $(cat {holder_file}) $(ps -o ppid= -p $(cat {pid_file}))"
# Each line that they print is the node's clock between two steps.
_LEAVE = """set -e
server=$(cat {pid_file}); date +%s.%N
kill "$server"; while [ -e /proc/$server ]; do sleep 0.02; done; date +%s.%N
umount {mount}; vgchange --activate n {vg} >&2; ip address del {address}/{prefix_length} dev {interface}; date +%s.%N
"""
_ARRIVE = """set -e
date +%s.%N; ip address add {address}/{prefix_length} dev {interface}
setsid /usr/libexec/heartbeat/send_arp -r 1 -p /run/arp {interface} {address} auto x x >/dev/null 2>&1 &
vgchange --yes --config 'local/extra_system_ids=["{owner}"]' --systemid {node} {vg} >&2
lvchange --activate y {vg}/{lv}; mount /dev/{vg}/{lv} {mount}; date +%s.%N
setsid {server} </dev/null >/dev/null 2>&1 &
until [ -s {pid_file} ]; do sleep 0.05; done; date +%s.%N
"""
_SECONDS = 120.0


class Bare:
    """The database of a cluster that keeps out of it."""

    def __init__(self, lab: Lab, active: str) -> None:
        self._lab, self.active, self._target = lab, active, lab.peer(active)
        argv = lab.ask(active, f"cat /proc/$(cat {lab.database['pid_file']})/cmdline").stdout
        self._words = {
            **lab.storage,
            **lab.vip,
            "pid_file": lab.database["pid_file"],
            "mount": lab.mount,
            "server": shlex.join(argv.rstrip("\0").split("\0")),
        }

    @contextmanager
    def unmanaged(self) -> Iterator[None]:
        """Let :meth:`move` be called. Afterwards Pacemaker finds the database stopped, and starts it."""
        with Ours(self._lab).unwatched():
            self._lab.ask(self.active, _DISMISS.format(**self._words, holder_file=HOLDER_FILE))
            yield
            self._lab.ask(self.active, _LEAVE.format(**self._words), timeout=_SECONDS)
            self._lab.ask(self._target, "crm_resource --refresh && crm_resource --wait", timeout=_SECONDS)

    def move(self, offsets: Mapping[str, float]) -> list[Span]:
        """Move it and return the steps; ``offsets`` are those of the nodes' clocks."""
        spans = []
        for node, script, steps in (
            (self.active, _LEAVE, (STOP, VOLUME)),
            (self._target, _ARRIVE, (VOLUME, START)),
        ):
            said = self._lab.ask(
                node, script.format(**self._words, owner=self.active, node=node), timeout=_SECONDS
            )
            edges = [float(line) + offsets[node] for line in said.stdout.split()]
            spans += [Span(step, *ends) for step, ends in zip(steps, pairwise(edges), strict=True)]
        self.active, self._target = self._target, self.active
        return spans
