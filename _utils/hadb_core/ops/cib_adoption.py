"""A cluster that was built by hand is given hadb's configuration while its database runs."""

from __future__ import annotations

import time
import xml.etree.ElementTree as ET
from collections.abc import Mapping
from pathlib import Path
from typing import Any

from hadb_core import files
from hadb_core.effects import cluster
from hadb_core.errors import HadbError, Refused
from hadb_core.host import Host, remote
from hadb_core.ops import cib, moves
from hadb_core.pacemaker import cib_merge, cib_wanted
from hadb_core.pacemaker.cib_adopt import Predecessor, predecessor
from hadb_core.pacemaker.cib_facts import label
from hadb_core.process import run

SAVED = Path("/var/lib/hadb/cib-before-hadb.xml")
# The same until the end: who finds it goes on.
_UNDER_WAY = SAVED.with_name("cib-while-hadb-takes-over.xml")
# Seconds until every node has told what runs on it.
_FOUND = 120
_PAUSE = 1


@remote("pacemaker.adoption")
def adoption(host: Host, document: Mapping[str, Any]) -> dict[str, Any]:
    """Return what ``adopt`` would take out of the cluster's configuration, because hadb's resources do the same.

    document
        As in ``plan``.

    ``{"goes": ["group g_mysql", ...], "under_way": False, "refused": "", "remarks": [...]}``; ``under_way`` is whether ``adopt``
    has begun here and not come to its end, ``refused`` why it cannot be done. Nothing is changed.
    """
    old = _predecessor(host, document)
    strangers = "; ".join(
        f"{name} is in {top} and does nothing that hadb knows" for name, top in old.strangers.items()
    )
    remedy = "take it out first, while the database runs: " + ", ".join(
        f"`crm configure modgroup {top} remove {name}`" for name, top in old.strangers.items()
    )
    return {
        "goes": old.labels,
        "under_way": _UNDER_WAY.exists(),
        "refused": str(Refused(strangers, remedy)) if strangers else "",
        "remarks": [f"{label(constraint)} stays, for hadb's resources" for constraint in old.bound],
    }


def begin_adoption(host: Host, document: Mapping[str, Any]) -> None:
    """Put a cluster that was built by hand into maintenance mode, in which nothing is stopped, until ``adopt`` ends it.

    document
        As in ``plan``.

    From here on nobody would take over. Refused where the cluster cannot be adopted, before anything is changed.
    """
    refused = adoption(host, document)["refused"]
    if refused:
        raise Refused(refused)
    if not _UNDER_WAY.exists():
        files.replace(_UNDER_WAY, host.run("cibadmin", "--query").out, mode=0o600)
    moves.maintenance(host, True)


def adopt(host: Host, document: Mapping[str, Any]) -> None:
    """Give a cluster that was built by hand hadb's configuration, while its database runs.

    document
        As in ``plan``.

    In maintenance mode the old resources go, hadb's come, and every node tells which of them run on it. Maintenance ends when
    Pacemaker would leave the database alone then; otherwise this is an error, the database runs on, and the function can be
    called again. Nothing is done once the cluster is hadb's. The old configuration is kept in ``/var/lib/hadb/cib-before-hadb.xml``.
    """
    known = adoption(host, document)
    if not known["goes"] and not known["under_way"]:
        return
    begin_adoption(host, document)
    for item in _predecessor(host, document).objects:
        host.run("cibadmin", "--delete", "--xpath", f"//{item.tag}[@id='{item.get('id')}']")
    # What ran under the old names would be stopped as nobody's when maintenance ends.
    _ask_anew(host)
    cib.apply(host, document)
    # Of the configuration as it was: an interrupted run has deleted them.
    for constraint in predecessor(
        cib_merge.parse(files.text(_UNDER_WAY)), cib_wanted.wanted(document)
    ).rebound:
        text = ET.tostring(constraint, encoding="unicode")
        run(
            host.run_all,
            ["cibadmin", "--modify", "--allow-create", "--scope=constraints", "--xml-pipe"],
            stdin=text,
        )
    _ask_anew(host)
    _wait_found(host, cib_wanted.wanted(document).service())
    then = cib.simulate(host, maintenance=False)
    if then["interrupted"] or then["fenced"]:
        raise HadbError(
            f"Pacemaker would interrupt {', '.join([*then['interrupted'], *then['fenced']])} when maintenance ends, so maintenance stays on. "
            "The database runs, but no failover is possible. What to do: `crm_mon -1r` shows what is found where; fix it and run "
            f"this again, or go back: `cibadmin --replace --xml-file {_UNDER_WAY}`"
        )
    moves.maintenance(host, False)
    _UNDER_WAY.replace(SAVED)


def _wait_found(host: Host, service: tuple[str, ...]) -> None:
    """Wait until all that clients need is known to run on one node. Raises HadbError with what is not."""
    deadline = time.monotonic() + _FOUND
    while True:
        known = cib.status(host)["resources"]
        homes = {name: known.get(name, {}).get("node", "") for name in service}
        if all(homes.values()) and len(set(homes.values())) == 1:
            return
        if time.monotonic() > deadline:
            told = ", ".join(f"{name} on {node or 'no node'}" for name, node in homes.items())
            raise HadbError(
                f"hadb's resources are not found where the database runs: {told}. The database keeps running in maintenance mode. "
                "What to do: correct what differs in the pillar, then run this again"
            )
        time.sleep(_PAUSE)


def _predecessor(host: Host, document: Mapping[str, Any]) -> Predecessor:
    return predecessor(cluster.cib(host.run_all), cib_wanted.wanted(document))


def _ask_anew(host: Host) -> None:
    host.run("crm_resource", "--refresh", "--force")
