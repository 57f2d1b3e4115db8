"""Tells the master each time the first line of ``hadb.status`` becomes another one; a reactor makes mail or a chat message of it.

.. code-block:: yaml

    beacons:
      hadb:
        - interval: 30

The event ``salt/beacon/db1/hadb/`` has the line as ``cluster``: ``WARNING: database on db2, db1 cannot take over: ...``.
"""

import socket
import sys
from collections.abc import Mapping, Sequence
from typing import Any

# Not by importing hadb_core, which may not be found yet.
if sys.version_info < (3, 10):  # noqa: UP036
    raise ImportError("hadb needs Python 3.10 or newer")

__virtualname__ = "hadb"

# The line that this node saw last, and the one that the master was told last, by whichever node.
# They are kept outside this module, which Salt loads anew with each refresh of the pillar, as by `hadb.verify`.
_known: dict[str, str] = vars(sys).setdefault("_hadb_beacon", {})


def __virtual__() -> str:
    return __virtualname__


def validate(config: Any) -> tuple[bool, str]:
    """Return whether the beacon is configured as Salt wants it; it has no options of its own."""
    return isinstance(config, list), "write it as a list: `hadb: [{interval: 30}]`"


def beacon(config: Sequence[Mapping[str, Any]]) -> list[dict[str, str]]:
    """Return the line if it is another one. One node speaks for the cluster; one that sees no cluster speaks for itself."""
    line, speaker = _look()
    told = _known.setdefault("told", line if line.startswith("OK:") else "")
    seen, _known["seen"] = _known.get("seen"), line
    if line == told:
        return []
    speaks = speaker in ("", socket.gethostname())
    # Whoever only listens waits for a second look: the node that had to tell it may have been lost.
    if speaks or line == seen:
        _known["told"] = line
    return [{"cluster": line}] if speaks else []


def _look() -> tuple[str, str]:
    """Return the status line, and the node that speaks for the cluster, ``""`` where none is known."""
    # Salt gives beacons no way to what was synced after the minion has started.
    sys.path.extend(folder for folder in __opts__["utils_dirs"] if folder not in sys.path)
    # Only what the previous release has too: a minion keeps that core in memory after an upgrade, and this file after
    # a rollback.
    from hadb_core import errors, process
    from hadb_core.effects import cluster
    from hadb_core.status import local

    try:
        state = cluster.state(process.directly, *cluster.last_cib(process.directly))
        return local.line(process.directly, state), state["cluster"]["dc"]
    except errors.HadbError as error:
        return " ".join(["UNKNOWN:", *str(error).split()]), ""
