"""Real calls of every function of ``dbinstance``, ``dbcontent`` and ``dbnode``.

Contents are changed in the cluster's own server, in an account of the test. Instances are made in a
directory of the passive node.
"""

from __future__ import annotations

from hadb_core.database import db_server
from scenario.functions.function_call import ACTIVE, PASSIVE, SCRATCH, Call

_NOVA = "hadb:database:accounts:nova:password"
_DATADIR = f"{SCRATCH}/mysql"
_BACKUPS = f"{SCRATCH}/backup"
_PROFILE = "/etc/apparmor.d/hadb-test"
_SQL = "mariadb --skip-column-names --batch --execute"


def _shows(sql: str, wanted: str) -> str:
    """Return a script that fails unless a query on the active node answers with this line."""
    return f'{_SQL} "{sql}" | grep -qx "{wanted}"'


CONTENT = (
    Call("dbcontent.access", ACTIVE, {"apply": True, "close": "hadb_test"},
         lambda a, k: list(a["changes"]) == ["account hadb_test@%"] and "nova@%" in a["accounts"]["pillar"],
         before=f"{_SQL} \"CREATE USER hadb_test IDENTIFIED BY 'lab-only'\"",
         shows=_shows("SELECT JSON_VALUE(Priv, '$.account_locked') IN ('1', 'true') FROM mysql.global_priv "
                      "WHERE User = 'hadb_test'", "1"),
         undo=f"{_SQL} 'DROP USER hadb_test'"),
    Call("dbcontent.databases", ACTIVE, {}, lambda a, k: {"nova", "glance", "nova_api", "nova_cell0"} <= set(a)),
    Call("dbcontent.accounts", ACTIVE, {}, lambda a, k: "nova@%" in a and not any(one["open"] for one in a.values())),
    Call("dbcontent.grants", ACTIVE, {}, lambda a, k: a["glance@%"] == {"glance": ["ALL PRIVILEGES"]}),
    Call("dbinstance.ping", ACTIVE, lambda k: {"datadir": k.lab.datadir}, lambda a, k: a is True),
    Call("dbinstance.place", ACTIVE, lambda k: {"datadir": k.lab.datadir, "mount_point": k.lab.mount},
         lambda a, k: a["mounted"] and a["signs"] == ["mysql/global_priv.frm"] and a["owner"] == 3306 and not a["partial"]),
    Call("dbinstance.health", ACTIVE, {}, lambda a, k: a["ok"] and not a["upgrade_due"] and "MariaDB" in a["version"]),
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
    Call("dbinstance.user_id", PASSIVE, {"user": "mysql"}, lambda a, k: a == 3306),
    Call("dbinstance.versions", PASSIVE, {}, lambda a, k: all("MariaDB" in a[program] for program in ("server", "client"))),
    # From the other node and over the address that clients use.
    Call("dbinstance.reachable", PASSIVE, lambda k: {"host": k.vip, "port": 3306, "account": "nova", "password_key": _NOVA},
         lambda a, k: a["ok"] and a["error"] == "" and "MariaDB" in a["version"]),
    Call("dbinstance.discard_partial", PASSIVE, {"datadir": _DATADIR}, lambda a, k: a is None,
         before="mkdir $SCRATCH/mysql.hadb-partial; touch $SCRATCH/mysql.hadb-partial/ibdata1",
         shows="[ ! -e $SCRATCH/mysql.hadb-partial ]"),
    Call("dbinstance.initialise", PASSIVE, {"datadir": _DATADIR, "flavour": "mariadb"}, lambda a, k: a is None,
         shows="[ -f $SCRATCH/mysql/.hadb-instance ] && [ ! -e $SCRATCH/mysql.hadb-partial ]"),
    Call("dbinstance.serve", PASSIVE, {"datadir": _DATADIR, "flavour": "mariadb"}, lambda a, k: a == db_server.SOCKET,
         shows=f"[ -S {db_server.SOCKET} ]"),
    Call("dbinstance.ping", PASSIVE, {"socket": db_server.SOCKET, "datadir": _DATADIR}, lambda a, k: a is True),
    Call("dbinstance.release", PASSIVE, {}, lambda a, k: a is None,
         shows=f"[ ! -e {db_server.DIRECTORY} ] && ! pidof mariadbd", undo="rm -rf $SCRATCH/mysql"),
)  # fmt: skip

NODE = (
    Call("dbnode.identities", PASSIVE, {}, lambda a, k: list(a["users"]["mysql"]) == [3306, 3306]
         and a["groups"]["mysql"] == 3306),
    Call("dbnode.unit_of_cluster", ACTIVE, {}, lambda a, k: a == {"needed": "", "started": False}),
    Call("dbnode.units", PASSIVE, {}, lambda a, k: bool(a) and all(unit == {"masked": True, "active": False} for unit in a.values())),
    Call("dbnode.apparmor_facts", PASSIVE, {"flavour": "mariadb"}, lambda a, k: a["enabled"] is True),
    Call("dbnode.read", PASSIVE, {"path": "/etc/hadb/my.cnf"}, lambda a, k: a.startswith("# Managed by hadb")),
    Call("dbnode.certificates", PASSIVE, {"config": "/etc/hadb/my.cnf"}, lambda a, k: a == {}),
    Call("dbnode.unfit", PASSIVE, lambda k: {"document": k.answers["hadb.document"]}, lambda a, k: a == []),
    Call("dbtrial.of_pillar", PASSIVE, lambda k: {"document": k.answers["hadb.document"]}, lambda a, k: a == []),
    Call("dbtrial.faults", PASSIVE,
         {"text": "[mysqld]\nuser = mysql\ndatadir = /dbmnt/mysql\nno_such = 1\n", "settings": {"no-such": 1}},
         lambda a, k: len(a) == 1 and a[0].startswith("hadb:database:settings:no-such: ")),
    Call("dbnode.write", PASSIVE, {"path": f"{SCRATCH}/my.cnf", "text": "[mysqld]\n"}, lambda a, k: a is None,
         shows="[ $(stat -c %a $SCRATCH/my.cnf) = 640 ] && grep -qFx '[mysqld]' $SCRATCH/my.cnf"),
    Call("dbnode.group_add", PASSIVE, {"name": "hadbtest", "gid": 3999}, lambda a, k: a is None,
         shows="getent group hadbtest | grep -q :3999:"),
    Call("dbnode.user_add", PASSIVE, {"name": "hadbtest", "uid": 3999, "gid": 3999, "home": "/nonexistent"},
         lambda a, k: a is None, shows="getent passwd hadbtest | grep -q :3999:3999:.*:/nonexistent:/bin/false",
         undo="userdel hadbtest; groupdel -f hadbtest 2>/dev/null; true"),
    Call("dbnode.mask", PASSIVE, {"unit": "hadb-test.service"}, lambda a, k: a is None,
         shows="[ $(readlink /etc/systemd/system/hadb-test.service) = /dev/null ]",
         undo="systemctl -q unmask hadb-test.service"),
    Call("dbnode.apparmor_permit", PASSIVE, {"path": "/etc/apparmor.d/local/hadb-test", "text": f"{SCRATCH}/** r,\n",
                                             "profile": _PROFILE},
         lambda a, k: a is None,
         before=f"echo 'profile hadb-test /usr/bin/hadb-test {{ include if exists <local/hadb-test> }}' >{_PROFILE}",
         shows="grep -q '^hadb-test ' /sys/kernel/security/apparmor/profiles",
         undo=f"apparmor_parser --remove {_PROFILE}; rm -f {_PROFILE} /etc/apparmor.d/local/hadb-test"),
)  # fmt: skip
