"""What the monitor asks of the cluster. Pacemaker still decides, and nothing that an operator holds is lifted."""

from __future__ import annotations

import contextlib
import time
from pathlib import Path

from hadb_core import files
from hadb_core.effects import forecast, preference
from hadb_core.errors import HadbError
from hadb_core.monitor.node import Node
from hadb_core.pacemaker import cib_change, cib_plan, takeover_obstacles
from hadb_core.process import directly, run
from hadb_core.resources import GROUP, SERVER

_MOVE = 300  # s
_FIRST_PAUSE, _LONGEST_PAUSE, _CALM = 10, 160, 900  # s
# fence_hadb leaves its options there until the node that it has powered off is on again.
_OWED = Path("/var/lib/hadb")


def peer_is_ready(node: Node) -> bool:
    """Return whether the other node would run the database in this one's place."""
    found = forecast.takeover(directly, forecast.status(directly), node.other)
    return bool(found["ready"] and found["active"] == node.name)


def move(node: Node) -> None:
    """Move the database to the other node, and leave no constraint."""
    cib_change.refuse_placed(cib_plan.snapshot(forecast.cib(directly)), GROUP, node.other)
    if why := preference.move(directly, GROUP, node.other, _MOVE):
        raise HadbError(
            f"the move of the database to {node.other} failed: {why[0]}; `crm_mon -1rf` says more"
        )


class CrashLoop:
    """Lets the server start here again, after a growing pause, where its crashes have left it no node."""

    def __init__(self, node: Node) -> None:
        self._node, self._pause = node, _FIRST_PAUSE
        self._served = self._forgiven = float(-_CALM)
        self._due = 0.0

    def look(self) -> None:
        """Take one look; it costs nothing unless a server has ended here lately."""
        now = self._node.now
        if now - self._forgiven > _CALM:
            self._pause = _FIRST_PAUSE
        if self._node.server():
            self._served, self._due = now, now + self._pause
        elif self._due <= now < self._served + _CALM:
            self._due = now + self._pause
            for name in self._bans():
                print(f"no node is left for {SERVER}: forgetting {name}", flush=True)
                # No cleanup: that takes the resource from the node's executor, which a start must not meet.
                run(directly, ["attrd_updater", "--delete", "--name", name])
                self._forgiven = now
            if self._forgiven == now:
                self._pause = min(2 * self._pause, _LONGEST_PAUSE)

    def _bans(self) -> list[str]:
        server = forecast.status(directly)["resources"].get(SERVER)
        if not server or server["active"] or server["held"]:
            return []
        cib = forecast.cib(directly)
        # Without a failure-timeout the site wants failures left to its operators.
        if not takeover_obstacles.failure_timeout(cib) or any(
            one.target == SERVER for one in forecast.simulated(directly, cib)
        ):
            return []
        own = cib.iterfind(f"status/node_state[@uname='{self._node.name}']/transient_attributes//nvpair")
        crashes = (f"fail-count-{SERVER}#monitor", f"fail-count-{SERVER}#asyncmon")
        return [name for pair in own if (name := pair.get("name", "")).startswith(crashes)]


def finish_fencing() -> None:
    """Power the other node on, where this one lost its own power in the middle of rebooting it."""
    booted = time.time() - time.monotonic()
    for note in (path for path in _OWED.glob("power-on-*") if files.changed(path) / 1e9 < booted):
        # A slow BMC may cut its power only now.
        for _ in range(12):
            with contextlib.suppress(HadbError, OSError):
                run(directly, ["fence_hadb"], stdin=f"{files.text(note)}action=on\n")
            with contextlib.suppress(HadbError):
                if forecast.status(directly)["cluster"]["with_quorum"]:
                    break
            time.sleep(10)
        note.unlink(missing_ok=True)
        files.sync(_OWED)
