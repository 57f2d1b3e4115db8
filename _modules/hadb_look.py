"""All that a run of ``hadb.orch`` asks of a node on which nothing is left to do, in one job. Salt knows it as ``hadb.look``."""

from collections.abc import Sequence
from typing import Any

from hadb_core import resources
from hadb_core.findings import is_error
from hadb_core.orch import due, remote
from hadb_core.pillar import document as documents
from hadb_core.process import asking_once

__virtualname__ = "hadb"

# Half of the time goes into what several states, and the facts, ask for.
_STEADY = (
    "lvm", "crm_mon", "cibadmin", "udevadm", "wipefs", "blkid", "partx", "pgrep", "corosync-cmapctl",
)  # fmt: skip


def __virtual__() -> str:
    return __virtualname__


def look(
    topics: list[str],
    questions: Sequence[str] = (),
    sls: Sequence[str] = (),
    queue: int = 1,
    code: dict[str, str] | None = None,
    pillar: dict[str, Any] | None = None,
    saltenv: str | None = None,
) -> dict[str, Any] | list[str]:
    """
    Internal. Return facts, what Corosync has pending, and what the steps of ``hadb.orch`` would change.

    topics
        As for ``hadb.facts``. ``cluster`` has to be among them.
    questions, sls, queue
        Have no effect. The caller does not choose what runs.
    code
        As for ``hadb.version``.
    pillar
        As for ``hadb.facts``.
    saltenv
        That of the run. Nothing is predicted unless it is where this minion finds the formula by itself.

    ``{"hadb.version": {...}, "hadb.facts": {...}, "states": {...}, "corosync.pending": {...}}``. Where this minion lacks some of the
    code there is only the version; where the database does not run there are only the facts: the steps that follow look at the rest
    when it is their turn. While other states run, the result is that of ``state.running``.

    CLI Example:

    .. code-block:: bash

        salt 'db*' hadb.look '[cluster]'
    """
    version = __salt__["hadb.version"](code)
    if version["outdated"] or version["stale"]:
        return {"hadb.version": version}
    others: list[str] = __salt__["state.running"]()
    if others:
        return others
    how = {
        "queue": False,
        **({"pillar": pillar} if pillar else {}),
        **({"saltenv": saltenv} if saltenv else {}),
    }
    with asking_once(*_STEADY), documents.overlaid(__pillar__, pillar):
        found = _look(topics, how)
    return found["states"] if remote.rival(found.get("states")) else {"hadb.version": version, **found}


def _look(topics: list[str], how: dict[str, Any]) -> dict[str, Any]:
    facts = __salt__["hadb.facts"](topics)
    cluster = facts["cluster"]
    if is_error(cluster) or not cluster["resources"].get(resources.SERVER, {}).get("active"):
        return {"hadb.facts": facts}
    # While there is no database clients are tried for long.
    facts.update(__salt__["hadb.facts"](["clients"]))
    found = {"hadb.facts": facts, **{name: __salt__[name]() for name in due.QUESTIONS}}
    # The SLS files of another environment may hold anything.
    if "saltenv" in how and how["saltenv"] != __salt__["hadb.this_run"]().get("saltenv", "base"):
        return {**found, "states": f"hadb:saltenv is not {how['saltenv']}, so nothing was predicted"}
    found["states"] = __salt__["state.sls"](",".join(due.SLS), test=True, **how)
    # Of the states that would fail; this job has not.
    __context__.pop("retcode", None)
    return found
