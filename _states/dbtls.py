"""Ensure that the server has the pillar's certificate. Node scope: safe on any node, at any time."""

from functools import partial

from hadb_core.errors import Invalid
from hadb_core.ops import server_tls
from hadb_core.outcome import StateResult, carry_out, converge
from hadb_core.plan import Plan, Step
from hadb_minion import host

__virtualname__ = "dbtls"


def __virtual__() -> str:
    return __virtualname__


def present(name: str, hosts: list[str], flavour: str, group: str, socket: str) -> StateResult:
    """Ensure that this node has certificate, key and CA of ``hadb:database:tls``, and that a running server uses them.

    hosts
        Host names or addresses by which clients connect.
    flavour, group, socket
        The server's.

    **Safety**: what a client would refuse fails the state, and the old files stay. The server is not restarted.

    .. code-block:: yaml

        hadb database has its certificate:
          dbtls.present:
            - hosts: [db.example.org]
            - flavour: mariadb
            - group: mysql
            - socket: /run/mysqld/mysqld.sock
    """
    here = host(globals())
    # Kept from the first plan: after the change the key is no longer there to be found.
    exposed: list[str] = []

    def plan() -> Plan:
        found = server_tls.status(here, hosts, socket)
        if found["faults"] and found["outdated"]:
            raise Invalid([*found["faults"], "The server's certificate was not changed."])
        steps = []
        if found["outdated"]:
            steps.append(
                Step("install", ", ".join(found["outdated"]), None, "as in the pillar", {"group": group})
            )
        if found["reload"]:
            steps.append(
                Step(
                    "reload",
                    "certificate in use",
                    "older",
                    "as in the pillar",
                    {"flavour": flavour, "socket": socket},
                )
            )
        if "exposed" in found:
            exposed.append(
                f"{found['exposed']} had a private key that every account could read: get a new key."
            )
        # One that has expired where it is must not keep the node from other repairs.
        return Plan(tuple(steps), (*found["faults"], *found.get("warnings", ()), *dict.fromkeys(exposed)))

    return converge(
        name,
        plan=plan,
        apply=partial(carry_out, here, server_tls),
        test=__opts__["test"],
        done="The server's certificate is as in the pillar",
    )
