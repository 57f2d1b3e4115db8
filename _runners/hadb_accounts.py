"""Who has access to the database."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Any

import hadb_interrupts
import hadb_salt
from hadb_core.database import db_access
from hadb_core.errors import Invalid
from hadb_core.ops import accounts as accounts_ops
from hadb_pair import Pair

__virtualname__ = "hadb"


def __virtual__() -> str:
    return __virtualname__


@hadb_salt.runner_command(lambda: __context__)
def accounts(
    cluster: str | None = None, apply: bool = False, close: str | Sequence[str] = (), test: bool = False
) -> dict[str, Any]:
    """
    List who has access to the database and what the pillar would change, or apply that.

    cluster
        If the master manages several clusters: the ``cluster_name`` of one, or one of its minions.
    apply
        Apply the pillar's databases and accounts, and nothing else of it. That needs only the active node.
    close
        Close the access that the pillar does not give these accounts although it is in use, and end those
        sessions. Several with commas. An account that the pillar has never named is locked.
    test
        Dry run, even with ``apply``.

    The exit code is 1 if a change is or would be held back. ``warnings`` has the access that no run closes.

    CLI Example:

    .. code-block:: bash

        salt-run hadb.accounts
        salt-run hadb.accounts apply=True
        salt-run hadb.accounts apply=True close=heat
    """
    applies = apply and not test
    pair = Pair(__opts__, cluster, alone=applies)
    pair.require_database()
    if faults := pair.refresh_pillar(pair.active):
        raise Invalid(faults)
    hadb_interrupts.leaves(f"{pair.command('accounts')} shows what is left to do")
    done = pair.do(accounts_ops.access, pair.active)(apply=applies, close=close)
    changes = [db_access.in_words(path, **one) for path, one in done["changes"].items()]
    result = {
        **({} if applies else {"accounts": done["accounts"]}),
        "changed" if applies else "would change": changes or "nothing",
        **({"not done": done["failures"]} if done["failures"] else {}),
        **({"warnings": done["warnings"]} if done["warnings"] else {}),
    }
    return hadb_salt.failed(__context__, result, 1) if done["failures"] else result
