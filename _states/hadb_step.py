"""A step of an orchestration. Salt knows its function as ``hadb``, like those of ``hadb.py``."""

from typing import Any

from hadb_core.errors import HadbError
from hadb_core.orch import step
from hadb_core.pillar import document as documents
from hadb_minion import host

__virtualname__ = "hadb"


def __virtual__() -> str:
    return __virtualname__


def applied(name: str, minions: list[str], sls: str) -> dict[str, Any]:
    """
    An SLS is applied to nodes, as by ``salt.state``. Runs on the master.

    minions
        The nodes' minion ids.
    sls
        What to apply.

    It waits up to half an hour for other states that run on a node, such as a scheduled highstate. It is a dry run only
    if the orchestration is one, whatever the minions' option ``test`` says.

    .. code-block:: yaml

        hadb nodes are prepared:
          hadb.applied:
            - minions: [db1, db2]
            - sls: hadb
    """
    test = bool(__opts__["test"])
    try:
        names = {minion: node for node, minion in documents.minion_ids(host(globals()).document()).items()}
        nodes = {names.get(minion, minion): minion for minion in minions}
        how = {"test": test, "queue": False, **__salt__["hadb.this_run"]()}
        answered = __salt__["hadb_master.ask"]("state.sls", [sls], how, nodes=nodes)
    except HadbError as error:
        return {"name": name, "result": False, "changes": {}, "comment": str(error)}
    return {"name": name, **step.outcome(nodes, answered, test)}
