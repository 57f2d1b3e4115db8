"""Real calls of every function of ``dbinstance``, ``dbcontent`` and ``dbnode``.

Contents are changed in the cluster's own server, in an account of the test.
"""

from __future__ import annotations

from scenario.functions.function_call import ACTIVE, PASSIVE, SCRATCH, Call

_NOVA = "hadb:database:accounts:nova:password"
_BACKUPS = f"{SCRATCH}/backup"
_SQL = "mariadb --skip-column-names --batch --execute"


def _shows(sql: str, wanted: str) -> str:
    """Return a script that fails unless a query on the active node answers with this line."""
    return f'{_SQL} "{sql}" | grep -qx "{wanted}"'


CONTENT = (
    Call("dbcontent.access", ACTIVE, {"apply": True, "close": "hadb_test"},
         lambda a, k: set(a["changes"]) == {"account hadb_test@%", "keeper of hadb_test@%"}
         and "nova@%" in a["accounts"]["pillar"],
         before=f"{_SQL} \"CREATE USER hadb_test IDENTIFIED BY 'lab-only'\"",
         shows=_shows("SELECT JSON_VALUE(Priv, '$.account_locked') IN ('1', 'true') FROM mysql.global_priv "
                      "WHERE User = 'hadb_test'", "1"),
         undo=f"{_SQL} 'DROP USER hadb_test'"),
    Call("dbcontent.rotations", ACTIVE, {}, lambda a, k: a == {}),
    Call("dbcontent.databases", ACTIVE, {}, lambda a, k: {"nova", "glance", "nova_api", "nova_cell0"} <= set(a)),
    Call("dbcontent.accounts", ACTIVE, {}, lambda a, k: "nova@%" in a and not any(one["open"] for one in a.values())),
    Call("dbcontent.grants", ACTIVE, {}, lambda a, k: a["glance@%"] == {"glance": ["ALL PRIVILEGES"]}),
    Call("dbinstance.ping", ACTIVE, lambda k: {"datadir": k.lab.datadir}, lambda a, k: a is True),
    Call("dbinstance.health", ACTIVE, {}, lambda a, k: a["ok"] and not a["upgrade_due"] and "MariaDB" in a["version"]),
    Call("dbinstance.activity", ACTIVE, {}, lambda a, k: a["sessions"]["blockers"] == [] and a["commit_seconds"] > 0),
    Call("dbinstance.durability", ACTIVE, {}, lambda a, k: a["safe"] and a["faults"] == []),
    Call("dbinstance.drain", ACTIVE, {}, lambda a, k: a is None),
    Call("dbinstance.upgrade", ACTIVE, {}, lambda a, k: a is False),
    Call("dbinstance.pending", ACTIVE, {}, lambda a, k: a == {}),
    Call("dbinstance.settle", ACTIVE, {}, lambda a, k: list(a["done"]) == ["max_connections"] and a["left"] == {},
         before="mariadb -e 'SET GLOBAL max_connections = 77'", shows=_shows("SELECT @@max_connections", "4096")),
)  # fmt: skip

# On the node's own disk; the last one gives the database back as it was, with another server process.
BACKUP = (
    Call("dbbackup.make", ACTIVE, {"directory": _BACKUPS}, lambda a, k: a["bytes"] > 0 and a["removed"] == [],
         before="apt-get -qq install mariadb-backup; mariadb -e 'CREATE DATABASE hadb_test; CREATE TABLE hadb_test.t (id INT)'",
         shows=f"[ -f {_BACKUPS}/*Z/ibdata1 ] && [ ! -e /run/hadb/backup ]"),
    Call("dbbackup.available", ACTIVE, {"directory": _BACKUPS}, lambda a, k: [one["node"] for one in a.values()] == [k.active]),
    Call("dbbackup.catalog", ACTIVE, {"directory": _BACKUPS}, lambda a, k: len(a["backups"]) == 1 and a["skipped"] == {}),
    Call("dbbackup.last", ACTIVE, {}, lambda a, k: a["error"] == "" and bool(a["at"])),
    Call("dbbackup.running", ACTIVE, {}, lambda a, k: a == {}),
    Call("dbbackup.prove", ACTIVE, lambda k: {"path": f"{_BACKUPS}/{k.answers['dbbackup.make']['name']}"}, lambda a, k: a is True),
    Call("dbbackup.restore_database", ACTIVE, {"directory": _BACKUPS, "database": "hadb_test"}, lambda a, k: a["old"] == "",
         before="mariadb -e 'DROP DATABASE hadb_test'", shows=_shows("SHOW TABLES FROM hadb_test", "t")),
    Call("dbbackup.restore", ACTIVE, {"directory": _BACKUPS, "replace": True}, lambda a, k: a["old"].startswith("/dbmnt/mysql.before-"),
         shows=_shows("SHOW TABLES FROM hadb_test", "t"),
         undo=f"mariadb -e 'DROP DATABASE hadb_test'; rm -r /dbmnt/mysql.before-* {_BACKUPS} /var/lib/hadb/backup.json;"
              " apt-get -qq purge mariadb-backup; rmdir /var/lib/hadb 2>/dev/null; true"),
)  # fmt: skip

INSTANCE = (
    Call("dbinstance.versions", PASSIVE, {}, lambda a, k: all("MariaDB" in a[program] for program in ("server", "client"))),
    # From the other node and over the address that clients use.
    Call("dbinstance.reachable", PASSIVE, lambda k: {"host": k.vip, "port": 3306, "account": "nova", "password_key": _NOVA},
         lambda a, k: a["ok"] and a["error"] == "" and "MariaDB" in a["version"]),
)  # fmt: skip

NODE = (
    Call("dbnode.units", PASSIVE, {}, lambda a, k: bool(a) and all(unit == {"masked": True, "active": False} for unit in a.values())),
)  # fmt: skip
