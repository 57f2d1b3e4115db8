"""What a running server leaves out of its binlog."""

from __future__ import annotations

from hadb_core.database import db_facts, db_server
from hadb_core.effects import db_client
from hadb_core.process import RunAll, run

_SERVER = "SELECT JSON_OBJECT('version', VERSION(), 'init_connect', @@init_connect);\n"
_IS_SILENT_REPLICA = {
    "mariadb": "SELECT VARIABLE_VALUE > 0 AND NOT @@log_slave_updates FROM information_schema.GLOBAL_STATUS"
    " WHERE VARIABLE_NAME = 'SLAVES_RUNNING';\n",
    "mysql": "SELECT COUNT(*) > 0 AND NOT @@log_replica_updates"
    " FROM performance_schema.replication_applier_status WHERE SERVICE_STATE = 'ON';\n",
}
_RENAMED_IN = (8, 2)  # MySQL


def of_server(run_all: RunAll, socket: str) -> list[str]:
    """Return the settings by which a server that writes a binlog does not write every commit to it."""
    (server,) = db_client.query(run_all, _SERVER, socket)
    flavour = db_facts.flavour(server["version"])
    asked = binlog_status(server["version"]) + _IS_SILENT_REPLICA[flavour]
    # Not raw: a database's name may have tabs and line breaks.
    client = db_server.local_client(db_client.program(), socket, raw=False)
    status, *_, is_silent_replica = run(run_all, client, stdin=asked).out.rstrip("\n").split("\n")
    only, without = status.split("\t")[2:4]
    found = {
        f"binlog_do_db={only}": only,
        f"binlog_ignore_db={without}": without,
        "sql_log_bin in init_connect": "sql_log_bin" in server["init_connect"].lower(),
        "replication without log_slave_updates": is_silent_replica == "1",
    }
    return [setting for setting, applies in found.items() if applies]


def binlog_status(version: str) -> str:
    """Return the statement with which a server tells its binlog's name, offset and filters."""
    is_renamed = db_facts.flavour(version) == "mysql" and db_facts.series(version) >= _RENAMED_IN
    return f"SHOW {'BINARY LOG' if is_renamed else 'MASTER'} STATUS;\n"
