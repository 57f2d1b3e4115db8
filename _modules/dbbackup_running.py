"""Whether a backup or restore is under way, which a move of the database would end."""

from hadb_core import arguments
from hadb_core.backup.store import holder
from hadb_core.effects import turn

__virtualname__ = "dbbackup"


def __virtual__() -> str:
    return __virtualname__


@arguments.checked
@turn.scope()
def running(wait: int = 0) -> dict[str, str]:
    """Return the backup or restore that runs on this node as ``{"found": ..., "remedy": ...}``, nothing if none does.

    wait
        Seconds to wait at most for its end.

    CLI Example:

    .. code-block:: bash

        salt db1 dbbackup.running wait=3600
    """
    work = holder.take_or_name(__salt__, __opts__["id"], "looks for a backup", wait)
    return work._asdict() if work else {}
