"""What a server needs to follow another site, and to be followed by it."""

from __future__ import annotations

import zlib
from typing import Any

ACCOUNT, DATABASE = "hadb_site", "hadb_sites"
CLOSED = {"mariadb": {"read_only": "ON", "transaction_read_only": "ON"}, "mysql": {"super_read_only": "ON"}}
"""What ocf:hadb:server starts a standby with. ``read_only`` alone lets an account with all privileges write."""
OF_MOVING_IN = {"replicate_wild_ignore_table": "mysql.%"}
"""With this, what a source without hadb does to its accounts stays there."""


def server_id(cluster: str) -> int:
    """Return what tells a site's commits from the other's. It is never the 1 of a site without another."""
    return zlib.crc32(cluster.encode()) % (2**31 - 2) + 2


def settings(flavour: str, number: int) -> dict[str, Any]:
    """Return them for the site with this ``server_id``; they are the same in both roles."""
    # The relay log's own name has the node's in it, which changes with a failover.
    shared = {"server_id": number, "relay_log": "relay", "relay_log_recovery": "ON"}
    if flavour == "mysql":
        return shared | {"gtid_mode": "ON", "enforce_gtid_consistency": "ON", "replica_net_timeout": 5}
    # See CLOSED. Only one thread runs that statement.
    applying = {"init_slave": "SET SESSION TRANSACTION READ WRITE", "slave_parallel_threads": 0}
    return shared | applying | {"log_slave_updates": "ON", "gtid_strict_mode": "ON", "slave_net_timeout": 5}


def grants(flavour: str) -> dict[str, str]:
    """Return the privileges of the other site's account, by database."""
    watching = "REPLICATION CLIENT" if flavour == "mysql" else "SLAVE MONITOR"
    return {"*": f"REPLICATION SLAVE, {watching}", DATABASE: "SELECT, INSERT"}
