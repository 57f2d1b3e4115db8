"""Which release of hadb a minion runs.

These two functions have a file of their own, because they have to load while another release is in memory.
"""

import hadb_core
import hadb_handshake

__virtualname__ = "hadb"


def __virtual__() -> str:
    return __virtualname__


def release() -> str:
    """
    Return the hadb release of this minion's modules.

    CLI Example:

    .. code-block:: bash

        salt '*' hadb.release
    """
    return hadb_core.VERSION


def version(code: dict[str, str] | None = None, refresh: bool = False) -> hadb_handshake.Version:
    """
    Return which code of hadb this minion runs, where it comes from, and whether that is what it should be.

    code
        ``{"modules/halvm.py": checksum}`` by the minion's ``hash_type``, of files below its ``extension_modules``.
        Nothing is compared without it.
    refresh
        Where that finds nothing to sync, this minion also takes its present pillar.

    ``{"core": version of hadb_core, "core_path": its directory, "module_path": this module's file, "outdated":
    ["modules/halvm.py", ...], "stale": [hadb_core.NAME, ...]}``. ``outdated`` names those of the given files that
    this minion does not have like that, so that a sync is needed. ``stale`` names the parts of hadb whose files
    were replaced while the minion goes on with what it has in memory; restart salt-minion then.

    CLI Example:

    .. code-block:: bash

        salt '*' hadb.version
    """
    return hadb_handshake.version(globals(), code, refresh)
