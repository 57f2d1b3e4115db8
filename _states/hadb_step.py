"""A step of an orchestration. Salt knows its function as ``hadb``, like those of ``hadb.py``."""

from typing import Any

from hadb_core.errors import HadbError
from hadb_core.orch import step
from hadb_core.pillar import document as documents
from hadb_remote import master_of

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
        master = master_of(globals())
        names = {minion: node for node, minion in documents.minion_ids(master.document()).items()}
        nodes = {names.get(minion, minion): minion for minion in minions}
        answered = master.send(
            "state.sls", [sls], {"test": test, "queue": False, **master.run_options()}, nodes
        )
    except HadbError as error:
        return {"name": name, "result": False, "changes": {}, "comment": str(error)}
    return {"name": name, **step.outcome(nodes, answered, test)}
