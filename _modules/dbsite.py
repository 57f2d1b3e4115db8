"""This site as one of two, on the node that has the database."""

import hadb_lasting
from hadb_core import arguments
from hadb_core.ops import sites
from hadb_core.sites import promotion
from hadb_minion import host

__virtualname__ = "dbsite"


def __virtual__() -> str:
    return __virtualname__


@arguments.checked
def promote(force: bool = False, test: bool = False, progress: bool = False) -> promotion.Promoted:
    """Do what ``salt-run hadb.promote`` does.

    force, test
        As there.
    progress
        Send each step to the master as an event.

    CLI Example:

    .. code-block:: bash

        salt-call --local dbsite.promote force=True
    """
    return sites.promote(host(globals()), force, test, progress)


@arguments.checked
def seed(replace: bool = False, test: bool = False, progress: bool = False) -> sites.Seeded:
    """Internal. Do what ``salt-run hadb.restore standby=True`` does.

    replace, test
        As there.
    progress
        As for ``dbsite.promote``.

    CLI Example:

    .. code-block:: bash

        salt db3 dbsite.seed test=True
    """
    return sites.seed(hadb_lasting.host(globals()), replace, test, progress)
