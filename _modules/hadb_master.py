"""What the SLS files of ``hadb.orch`` ask the master about itself."""

from hadb_remote import master_of

__virtualname__ = "hadb_master"


def __virtual__() -> str:
    return __virtualname__


def older() -> str:
    """
    Internal. Return that the master's own copy of hadb is older than its file server's; ``""`` when it is not.

    CLI Example:

    .. code-block:: bash

        salt-run salt.cmd hadb_master.older
    """
    return str(master_of(globals()).older() or "")
