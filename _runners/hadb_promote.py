"""Which of two sites takes the writes."""

from __future__ import annotations

from typing import Any

import hadb_interrupts
import hadb_salt
from hadb_core.ops import sites
from hadb_pair import Pair

__virtualname__ = "hadb"


def __virtual__() -> str:
    return __virtualname__


@hadb_salt.runner_command(lambda: __context__)
def promote(cluster: str | None = None, force: bool = False, test: bool = False) -> dict[str, Any]:
    """
    Make this site the one that takes writes, and the other its standby.

    cluster
        If the master manages several clusters: the ``cluster_name`` of the standby, or one of its minions.
    force
        Also if the other site does not answer. What it has not sent is lost here.
    test
        Dry run.

    With the source alive no commit is lost. It ends its clients' sessions, and they have to connect to this site.

    CLI Example:

    .. code-block:: bash

        salt-run hadb.promote cluster=south
    """
    pair = Pair(__opts__, cluster, alone=not test)
    pair.require_database()
    hadb_interrupts.leaves(f"at most one site takes writes; {pair.command('promote')} finishes the change")
    done = pair.watch(sites.promote, pair.active)(force=force, test=test)
    name, port = pair.settings["cluster_name"], pair.settings["database"]["port"]
    verb = "would take" if test and done["is_changed"] else "takes"
    result = {
        "result": f"{name} {verb} the writes{'' if done['is_changed'] else ' already'}",
        "clients connect to": [f"{vip['address']} port {port}" for vip in pair.settings["vips"].values()],
    }
    told = {"has all commits up to": done["is_forced"] and done["commits"], "warnings": done["warnings"]}
    return result | {key: value for key, value in told.items() if value}
