"""``hadb.look``: all that a run of ``hadb.orch`` asks of a node on which nothing is left to do, in one job."""

from collections.abc import Mapping
from typing import Any

import hadb_handshake
from hadb_core import VERSION, resources
from hadb_core.findings import is_error
from hadb_core.ops import corosync, corosync_key, facts, leases
from hadb_core.orch import due, lease, remote
from hadb_core.pillar import document as documents
from hadb_core.process import asking_once
from hadb_minion import Minion

# Half of the time goes into what several states, and the facts, ask for.
_STEADY = (
    "lvm", "crm_mon", "cibadmin", "udevadm", "wipefs", "blkid", "partx", "pgrep", "corosync-cmapctl",
)  # fmt: skip


def look(
    dunders: Mapping[str, Any],
    code: dict[str, str] | None,
    pillar: dict[str, Any] | None,
    saltenv: str | None,
    turn: lease.Claim | None = None,
    parameters: Mapping[str, str] | None = None,
) -> due.Look | list[str]:
    """Return what ``hadb.look`` describes. ``dunders`` is ``globals()`` of the execution module."""
    claimed: due.Look = {"turn": leases.turn(Minion(dunders).host(), turn)} if turn else {}
    if turn and claimed["turn"].get("is_granted") is False:
        return claimed
    version = hadb_handshake.version(dunders, code)
    if version["outdated"] or version["stale"]:
        return {"release": "", **claimed}
    other_states: list[str] = dunders["__salt__"]["state.running"]()
    if other_states:
        return other_states
    Minion(dunders).expect(parameters)
    with asking_once(*_STEADY), documents.overlaid(dunders["__pillar__"], pillar):
        found = _look(dunders, pillar, saltenv)
    return found["states"] if remote.rival(found.get("states")) else found | claimed


def _look(dunders: Mapping[str, Any], pillar: dict[str, Any] | None, saltenv: str | None) -> due.Look:
    minion = Minion(dunders)
    here = minion.host()
    known = facts.facts(here, due.TOPICS)
    cluster = known["cluster"]
    if is_error(cluster) or not _runs_database(cluster):
        return {"release": VERSION, "facts": known}
    # While there is no database clients are tried for long.
    known.update(facts.facts(here, ["clients"]))
    found: due.Look = {
        "release": VERSION,
        "facts": known,
        "key_fingerprint": corosync_key.authkey_fingerprint(here),
        "corosync_pending": corosync.pending(here),
    }
    # The SLS files of another environment may hold anything.
    if saltenv and saltenv != minion.run_options().get("saltenv", "base"):
        found["states"] = f"hadb:saltenv is not {saltenv}, so nothing was predicted"
        return found
    given = {name: value for name, value in (("pillar", pillar), ("saltenv", saltenv)) if value}
    found["states"] = dunders["__salt__"]["state.sls"](",".join(due.SLS), test=True, queue=False, **given)
    # Of the states that would fail; this job has not.
    minion.context.pop("retcode", None)
    return found


def _runs_database(cluster: Mapping[str, Any]) -> bool:
    return bool(cluster["resources"].get(resources.SERVER, {}).get("active"))
