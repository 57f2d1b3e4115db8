"""What the database is doing now."""

from __future__ import annotations

import shutil
from typing import Any

import hadb_salt
from hadb_core.ops import activity as activity_ops
from hadb_core.orch import activity_screen
from hadb_pair import Pair

__virtualname__ = "hadb"


def __virtual__() -> str:
    return __virtualname__


@hadb_salt.runner_command(lambda: __context__)
def activity(cluster: str | None = None) -> dict[str, Any]:
    """
    Show who blocks whom, the oldest transactions, who has the connections, the time of a commit and the largest tables.

    cluster
        If the master manages several clusters: the ``cluster_name`` of one, or one of its minions.

    It changes nothing, and also works when ``max_connections`` is reached. Statements are shown without their values.
    A terminal gets what fits on it, ``--out=json`` ten entries of each list. The exit code is 1 if a part could not
    be read.

    CLI Example:

    .. code-block:: bash

        salt-run hadb.activity
    """
    pair = Pair(__opts__, cluster, alone=False)
    pair.require_database()
    found = pair.do(activity_ops.activity, pair.active)()
    result = hadb_salt.shown(
        __opts__,
        "hadb.activity",
        {"node": pair.active, **found},
        lambda: activity_screen.screen(pair.active, found, *shutil.get_terminal_size()),
    )
    return hadb_salt.failed(__context__, result, 1) if "unread" in found else result
