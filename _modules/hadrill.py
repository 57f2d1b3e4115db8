"""A node's part in ``salt-run hadb.drill``. See docs/howto/test-fencing.md."""

from collections.abc import Sequence

from hadb_core.drill.record import Entry
from hadb_core.drill.verdict import Commits
from hadb_core.ops import drill
from hadb_minion import host

# Not `hadb_drill`: an ACL for `hadb.*` is a regular expression, and would admit that.
__virtualname__ = "hadrill"


def __virtual__() -> str:
    return __virtualname__


def stop(entries: Sequence[Entry] = ()) -> None:
    """End what an interrupted drill has left on this node: its fault, its writer and the writer's database.

    entries
        Results to record; only ``hadb.drill`` gives these.

    All of that also ends by itself, after the time that the interrupted drill has named.

    CLI Example:

    .. code-block:: bash

        salt 'db*' hadrill.stop
    """
    drill.stop(host(globals()), entries)


def inspect() -> drill.Inspection:
    """Internal. Return this node's paths, cables, setup and record, and which paths and links are lost.

    CLI Example:

    .. code-block:: bash

        salt db1 hadrill.inspect
    """
    return drill.inspect(host(globals()))


def begin(seconds: int, vip: str = "") -> None:
    """Internal. Make the writer's table where the server is, and start the writer.

    seconds
        After these, both go by themselves.
    vip
        The address that the writer connects to. Without one, none runs on this node.

    CLI Example:

    .. code-block:: bash

        salt db1 hadrill.begin 60
    """
    drill.begin(host(globals()), seconds, vip)


def inject(fault: str, which: int | str, seconds: int, confirm: str, words: str) -> None:
    """Internal. **Make a node fail.**

    fault, which
        As in the table of steps.
    seconds
        After these, the fault ends by itself.
    confirm
        The name of the node that is hit.
    words
        For ``hadb.history``.

    CLI Example:

    .. code-block:: bash

        salt db2 hadrill.inject cable 1 30 db2 'a cable is tried'
    """
    drill.inject(host(globals()), fault, which, seconds, confirm, words)


def notice(sign: str, target: str, seconds: int, failed_before: Sequence[list[str]] = ()) -> bool:
    """Internal. Wait for the sign of a fault, and return whether it has come.

    sign
        As in the table of steps.
    target
        The node that is hit.
    seconds
        How long to wait.
    failed_before
        The failed actions that are not this fault's.

    CLI Example:

    .. code-block:: bash

        salt db1 hadrill.notice link-down db2 30
    """
    return drill.notice(host(globals()), sign, target, seconds, failed_before)


def look() -> drill.Sight:
    """Internal. Return the cluster, the writer and the fault, as they are on this node.

    CLI Example:

    .. code-block:: bash

        salt db1 hadrill.look
    """
    return drill.look(host(globals()))


def undo() -> drill.Undone:
    """Internal. End this node's fault, and return the words of its commands if they have failed.

    CLI Example:

    .. code-block:: bash

        salt db2 hadrill.undo
    """
    return drill.undo(host(globals()))


def forget(resource: str) -> None:
    """Internal. Clear the failures that a step has caused.

    resource
        Its id.

    CLI Example:

    .. code-block:: bash

        salt db1 hadrill.forget db-server
    """
    drill.forget(host(globals()), resource)


def lost(commits: Commits) -> int:
    """Internal. Return how many of the writer's confirmed commits the server on this node lacks.

    commits
        What ``hadrill.look`` has returned for the writer.

    CLI Example:

    .. code-block:: bash

        salt db1 hadrill.lost '{acknowledged: 10, unanswered: []}'
    """
    return drill.lost(host(globals()), commits)
