"""A pair that was built by hand becomes hadb's."""

from __future__ import annotations

from typing import Any

import hadb_adoption
import hadb_interrupts
import hadb_remote
import hadb_salt
import hadb_watch
from hadb_core.adoption import items
from hadb_core.errors import HadbError
from hadb_core.ops import cib_adoption
from hadb_core.orch import preflight
from hadb_core.orch.progress import summary
from hadb_core.pillar import document as documents
from hadb_core.settings import Document
from hadb_pair import say

__virtualname__ = "hadb"

_ORCHESTRATIONS = ("hadb.orch.adopt", "hadb.orch")
# The topics of these orchestrations' preflights, but for the CIB, which is not hadb's yet.
_PREFLIGHT = ("system", "luns", "sbd", "bmc", "cipher_zero")


def __virtual__() -> str:
    return __virtualname__


@hadb_salt.runner_command(lambda: __context__)
def adopt(first: str, second: str, to: str = "", yes: bool = False, test: bool = False) -> Any:
    """
    Adopt a cluster that was built by hand, while its database runs.

    first, second
        The nodes' minion ids.
    to
        Write the pillar to this new file, such as ``/srv/pillar/hadb.sls``. Default: print it.
    yes
        Adopt the cluster. Without it, hadb only shows the plan.
    test
        Dry run, even with ``yes`` or ``to``.

    The first call writes the cluster's pillar, as ``hadb.discover`` does for blank nodes. Once that pillar is
    in place, the next call lists each part of the cluster as ``kept``, ``changed`` or ``refused``. With
    ``yes=True`` it runs ``hadb.orch.adopt``, then ``hadb.orch``. If it is interrupted, run it again.

    CLI Example:

    .. code-block:: bash

        salt-run hadb.adopt db1 db2 to=/srv/pillar/hadb.sls
        salt-run hadb.adopt db1 db2
        salt-run hadb.adopt db1 db2 yes=True
    """
    master = hadb_remote.master_for(__opts__, first)
    settings = master.document()
    if not settings.get("nodes"):
        return __salt__["hadb.discover"](first, second, "" if test else to)
    if faults := master.faults():
        raise HadbError("\n".join(faults))
    foreseen = _foreseen(master, settings)
    if foreseen.get("refused"):
        return hadb_salt.failed(__context__, foreseen)
    if test or not yes:
        return foreseen
    minions = documents.minion_ids(settings).values()
    master.take_turn(__opts__)
    hadb_interrupts.leaves(
        f"there may be no failover until `salt-run hadb.adopt {first} {second} yes=True` has finished the adoption"
    )
    say("No failover is possible for some minutes; the database keeps running ...")
    with hadb_watch.shown(__opts__, minions):
        for orchestration in _ORCHESTRATIONS:
            done = __salt__["state.orchestrate"](
                orchestration, pillar={"hadb_cluster": first}, **master.run_options()
            )
            told = summary(next(iter(done["data"].values())))
            if told["result"] == "FAILED":
                return hadb_salt.failed(__context__, told)
    return told


def _foreseen(master: hadb_remote.Master, settings: Document) -> dict[str, Any]:
    """Return what becomes of all that the pair has, and what it costs."""
    minions = documents.minion_ids(settings)
    node = settings["bootstrap_node"]
    lacking = master.prepare(minions).findings
    if lacking:
        raise HadbError("\n".join(lacking))
    found = master.ask(cib_adoption.adoption, {node: minions[node]})(settings).of_all()[node]
    if not found["goes"] and not found["under_way"]:
        return {"result": "the cluster is hadb's: `salt-run hadb.deploy` does the rest"}
    if found["under_way"]:
        return {"result": "an adoption was interrupted: `salt-run hadb.adopt ... yes=True` resumes it"}
    fates = hadb_adoption.fates(master)
    fates[items.REFUSED] += map(str, preflight.check(settings, master.facts(_PREFLIGHT)))
    if fates[items.REFUSED]:
        return {**fates, "result": "nothing was changed: the cluster cannot be adopted as it is"}
    return {
        **fates,
        "goes": found["goes"],
        "remarks": found["remarks"],
        "costs": [
            "there is no downtime, but no failover is possible for some minutes",
            "Corosync is restarted where its file changes more than times",
            "the pillar's server settings take effect at the server's next start: `salt-run hadb.pending`",
        ],
        "result": "nothing was changed: `salt-run hadb.adopt ... yes=True` does it",
    }
