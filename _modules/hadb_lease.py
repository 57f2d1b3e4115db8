"""This node's lease of the turn.

A run renews it beside all its other jobs. Loading the module ``hadb`` each time would be half of that job, and a
node that is short of CPU would fall behind until it seemed silent.
"""

from hadb_core.host import Host
from hadb_core.ops import leases
from hadb_core.orch import lease

__virtualname__ = "hadb_lease"


def __virtual__() -> str:
    return __virtualname__


def turn(claim: lease.Claim, give_back: bool = False) -> lease.Answer:
    """
    Internal. Take or renew this node's lease of the turn for a run of a master, and say who else has it.

    claim
        What the run says of itself.
    give_back
        End that run's lease instead.

    CLI Example:

    .. code-block:: bash

        salt db1 hadb_lease.turn '{who: me, lock: mine, number: 1.0, has_begun: false, is_urgent: false}' give_back=True
    """
    return leases.turn(Host(jobs=lambda: globals()["__salt__"]["saltutil.running"]()), claim, give_back)
