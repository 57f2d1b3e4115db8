"""Real logins through the VIP, each with a new connection."""

from __future__ import annotations

import pymysql

from scenario.client import network
from scenario.lab import Lab

# Wrong password, unknown host, locked (MariaDB, MySQL), no right to a database, a table or a trigger.
_REFUSALS = (1045, 1130, 4151, 3118, 1044, 1142, 1419)


def may(
    lab: Lab,
    user: str,
    password: str,
    *statements: str,
    database: str | None = None,
    behind_router: bool = False,
) -> bool:
    """Return whether the server lets an account in and runs its statements. Any failure but a refusal is raised."""
    with network.threads(lab, behind_router=behind_router) as thread:
        login = thread.submit(network.login, lab, user=user, password=password, database=database)
        try:
            with login.result() as session:
                for statement in statements:
                    session.query(statement)
        except pymysql.OperationalError as error:
            if error.args[0] not in _REFUSALS:
                raise
            return False
    return True
