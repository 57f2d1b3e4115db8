"""Each path option of the real servers, on and off the volume; "the other node" has only the volume."""

from __future__ import annotations

import os
import re
import shutil
import signal

import pytest
from chroots import EACH_SERVER, SERVERS, WITH_MARIADB
from database_agent import Database
from database_chroot import Node, small, wait_for_end
from plain_server import blocks

from documents import changed
from hadb_core.database import db_config, db_paths, db_settings
from hadb_core.pillar import server_settings

ROWS = 50
# Their descriptions speak of files or directories, and their values are none.
NO_PATHS = re.compile(
    r"aria_sync_log_dir|character_set_filesystem|ignore_db_dirs|innodb_(checksum_algorithm|doublewrite|instant_\w+)"
    r"|log_(basename|output|slow_filter|timestamps)|plugin_load|replicate_\w+|secure_timestamp|terminology_use_previous"
    r"|proxy_protocol_networks|report_host|unix_socket|\w*address|file_key_management\w*"
)
# What the value of an option has besides its directory.
NAMES = {
    "log_bin": "binlog.log",
    "innodb_data_file_path": "ibdata1:12M:autoextend",
    "innodb_temp_data_file_path": "ibtmp1:12M:autoextend",
}
# A server takes these only as a name below another option's directory, or they have keys of their own.
RELATIVE = {"innodb_data_file_path", "innodb_temp_data_file_path", "innodb_buffer_pool_filename", "datadir"}
ENCRYPTED = {
    "plugin_load_add": "file_key_management",
    "file_key_management_filename": "/etc/hadb/keys",
    "innodb_encrypt_tables": "ON",
    "innodb_encrypt_log": "ON",
}


@pytest.fixture(params=EACH_SERVER)
def node(request, tmp_path):
    made = Node(request.param, tmp_path)
    yield made
    made.stop(signal.SIGKILL)


def listed(node: Node) -> dict[str, str]:
    """Return the server's options that take a text, with their descriptions."""
    said = node.run(["mysqld", "--no-defaults", "--help", "--verbose"], check=False).stdout.partition(
        "\nVariables ("
    )[0]
    options = re.findall(
        r"^  (?:-\w, )?--([\w-]+)\[?=name\]?(.*?)(?=^  (?:-\w, )?--|\Z)", said, re.MULTILINE | re.DOTALL
    )
    return {name.replace("-", "_"): words for name, words in options}


def placed(node: Node, roles: set[str], below: str) -> dict[str, str]:
    """Return a place of its own for each of the server's options of some roles."""
    known = [
        name for name in listed(node) if db_paths.ROLES.get(name) in roles and name not in db_settings.OWNED
    ]
    found = {}
    for name in set(known) - RELATIVE:
        file = "" if name in db_paths.DIRECTORIES else f"/{NAMES.get(name, 'file')}"
        found[name] = f"{'label:' * name.endswith('archive_dirs')}{below}/{name}{file}"
    return found


def described(node: Node, settings: dict, **own: str) -> dict:
    return {**small(node.flavour, **settings), "mount_point": "/dbmnt", **own}


def prepare(node: Node, server: dict) -> dict:
    """Apply what a node's states do for the server's paths, and return the result of the option file's."""
    own = {key: server[key] for key in ("datadir", "socket", "pid_file", "error_log", "settings")}
    for _ in range(2):
        done = node.state("dbnode.directories_present", name="/dbmnt", user="mysql", group="mysql", **own)
        assert done["result"], done["comment"]
    assert done["changes"] == {}
    return node.state("dbnode.configured", name="/etc/hadb/my.cnf", **server)


def initialise(node: Node) -> dict:
    return node.state(
        "dbinstance.initialised", name="/dbmnt/mysql", mount_point="/dbmnt", flavour=node.flavour
    )


def build(node: Node, server: dict) -> Database:
    for step in (lambda: prepare(node, server), lambda: initialise(node)):
        done = step()
        assert done["result"], done["comment"]
    return Database(node)


def write_and_kill(database: Database) -> None:
    pid = database.started()
    inserts = "".join(f"INSERT INTO t VALUES ({number});" for number in range(ROWS))
    database.node.sql(f"CREATE DATABASE d; USE d; CREATE TABLE t (id INT PRIMARY KEY); {inserts}")
    os.kill(pid, signal.SIGKILL)
    wait_for_end(pid)


def rows_on_the_other_node(database: Database, server: dict) -> int:
    node = database.node
    for local in (path for name in ("tmp", "log", "lib") for path in (node.work / name).iterdir()):
        shutil.rmtree(local) if local.is_dir() else local.unlink()
    assert prepare(node, server)["result"]
    database.started()
    return int(node.sql("SELECT COUNT(*) FROM d.t"))


@pytest.mark.parametrize("node", sorted(SERVERS), indirect=True)
def test_the_table_has_every_path_option_that_the_server_lists(node):
    about_paths = re.compile(r"path|director|file|\bdir|location|socket|folder", re.IGNORECASE)
    options = {name for name, words in listed(node).items() if about_paths.search(f"{name} {words}")}
    assert "log_bin" in options
    assert {name for name in options - db_paths.ROLES.keys() if not NO_PATHS.fullmatch(name)} == set()


def test_every_part_of_the_instance_is_refused_off_the_volume(node):
    settings = placed(node, {db_paths.INSTANCE}, "/var/log/mysql")
    settings["innodb_data_file_path"] = f"/tmp/{NAMES['innodb_data_file_path']}"
    node.configure(described(node, {}))
    as_a_change = node.state("dbnode.configured", name="/etc/hadb/my.cnf", **described(node, settings))
    node.configure(described(node, settings))
    for refused in (as_a_change, initialise(node)):
        assert refused["result"] is False
        assert set(re.findall(r"settings:(\w+): \S+ is on a node's own disk", refused["comment"])) == set(
            settings
        )
    assert list((node.work / "dbmnt").iterdir()) == []


@pytest.mark.parametrize(
    ("instance", "others"),
    [("/dbmnt/parts", "/dbmnt/mysql/#more"), ("/dbmnt/mysql/#parts", "/tmp"), ("/dbmnt/parts", "/tmp")],
    ids=["scratch in the data directory", "parts in the data directory", "scratch off the volume"],
)
def test_every_acknowledged_row_is_on_the_other_node(node, instance, others):
    settings = placed(node, {db_paths.INSTANCE}, instance) | placed(
        node, {db_paths.SCRATCH, db_paths.LOG}, others
    )
    server = described(node, {**settings, "general_log": "ON", "slow_query_log": "ON"})
    if node.flavour == "mysql" and others.startswith("/dbmnt/mysql/"):
        assert "MySQL takes no such directory" in prepare(node, server)["comment"]
        del server["settings"]["innodb_temp_tablespaces_dir"]
    if node.flavour == "mysql" and instance.startswith("/dbmnt/mysql/"):
        assert prepare(node, server)["result"]
        assert "MySQL makes its instance only in an empty one" in initialise(node)["comment"]
        return
    database = build(node, server)
    write_and_kill(database)
    assert rows_on_the_other_node(database, server) == ROWS
    assert (node.work / "tmp").stat().st_mode & 0o7777 == 0o1777 and (node.work / "tmp").stat().st_uid == 0


def test_somebody_elses_directory_gets_the_log_and_stays_as_it_is(node):
    foreign = node.work / "lib"
    before = foreign.stat()
    server = described(
        node,
        {"general_log": "ON", "general_log_file": "/var/lib/hadb/all.log"},
        error_log="/var/lib/hadb/db.log",
    )
    database = build(node, server)
    database.parameters["log"] = server["error_log"]
    assert database.does("start") == 0
    assert "ready for connections" in (foreign / "db.log").read_text() and (foreign / "all.log").read_text()
    assert (foreign.stat().st_uid, foreign.stat().st_gid, foreign.stat().st_mode) == (
        before.st_uid,
        before.st_gid,
        before.st_mode,
    )
    refused = prepare(node, {**server, "socket": "/var/lib/hadb/db.sock"})
    assert (
        "hadb:database:socket: the server would not start: user mysql cannot write to directory /var/lib/hadb"
        in refused["comment"]
    )


def test_node_states_make_nothing_below_the_mount_point(node):
    server = described(
        node, {"tmpdir": "/dbmnt/tmp"}, socket="/dbmnt/mysql/mysql.sock", pid_file="/dbmnt/mysql/mysql.pid"
    )
    assert prepare(node, server)["result"]
    assert list((node.work / "dbmnt").iterdir()) == []


def test_a_directory_that_a_change_needs_on_the_volume_is_there_at_the_next_start(node):
    database = build(node, described(node, {}))
    assert prepare(node, described(node, {"tmpdir": "/dbmnt/mysql/#tmp", "innodb_tmpdir": "/dbmnt/sort"}))[
        "result"
    ]
    database.started()
    assert node.sql("SELECT @@tmpdir, @@innodb_tmpdir") == "/dbmnt/mysql/#tmp\t/dbmnt/sort"


@pytest.mark.parametrize("node", WITH_MARIADB, indirect=True)
def test_encryption_at_rest_is_tried_built_and_taken_over(node):
    server = described(node, ENCRYPTED)
    assert "user mysql cannot read /etc/hadb/keys" in prepare(node, server)["comment"]
    (node.work / "etc/keys").write_text(f"1;{'5a' * 32}\n")
    database = build(node, server)
    write_and_kill(database)
    assert rows_on_the_other_node(database, server) == ROWS
    assert (
        node.sql(
            "SELECT ENCRYPTION_SCHEME FROM information_schema.INNODB_TABLESPACES_ENCRYPTION WHERE NAME = 'd/t'"
        )
        == "1"
    )


@pytest.mark.parametrize("node", WITH_MARIADB, indirect=True)
def test_a_pair_with_its_binlog_elsewhere_is_repaired_as_the_page_says(node):
    database, old = (
        build(node, described(node, {})),
        described(node, {"log_bin": "/var/log/mysql/mysql-bin.log"}),
    )
    node.configure(old)
    database.started()
    last = node.sql("CREATE DATABASE before_the_move; SELECT @@gtid_binlog_pos")
    assert prepare(node, {**old, "settings": {**old["settings"], "max_connections": 99}})["result"]
    new = {**old, "settings": {**old["settings"], "log_bin": "mysql-bin"}}
    node.configure(new)
    assert "log_bin" in node.call("dbinstance.pending")
    node.configure(old)
    assert database.does("stop") == 0
    node.run(["sh", "-ec", next(block for block in blocks("server-paths.md", "sh") if "mv " in block)])
    assert prepare(node, new)["result"]
    database.started()
    assert (
        "before_the_move" in node.sql("SHOW BINLOG EVENTS") and node.sql("SELECT @@gtid_binlog_pos") == last
    )
    assert "log_bin" not in node.call("dbinstance.pending")


@pytest.mark.parametrize("node", WITH_MARIADB, indirect=True)
def test_a_default_of_hadbs_has_no_other_name_than_those_it_knows(node):
    defaults = db_config.named(changed("backup:directory", "/backup")["database"]["settings"])
    defaults["binlog_expire_logs_seconds"] = "172800"
    node.made(described(node, {}))
    node.start()

    def variables() -> set[str]:
        return set(node.sql("SHOW GLOBAL VARIABLES").splitlines())

    aliases = {}
    for name in [
        name
        for name, value in defaults.items()
        if value.isdecimal() and f"{name}\t" in str(variables()).replace("\\t", "\t")
    ]:
        before = variables()
        node.sql(f"SET GLOBAL {name} = {int(defaults[name]) // 2 + 10}")
        aliases |= {
            line.split("\t")[0]: name for line in variables() - before if not line.startswith(f"{name}\t")
        }
    assert aliases == server_settings.ALIASES
