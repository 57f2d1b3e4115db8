"""Checks of the database server: whether it would start here, and behave as the running one does."""

from __future__ import annotations

import contextlib
import time
from collections.abc import Iterator
from pathlib import Path

from hadb_core import files, notices
from hadb_core.checks.node import Node
from hadb_core.database import (
    db_audit,
    db_content,
    db_directories,
    db_facts,
    db_fitness,
    db_memory,
    db_node,
    db_open_files,
    db_paths,
    db_settings,
)
from hadb_core.effects import (
    access,
    accounts,
    attributes,
    db_client,
    db_contents,
    expiry,
    option_trial,
    places,
    server_paths,
    unfinished,
)
from hadb_core.errors import CommandFailed, Refused
from hadb_core.findings import Finding, finding
from hadb_core.port import instance, sockets
from hadb_core.process import run

SOCKETS = Path("/proc/net")
_UNSTARTABLE = "server-unstartable"
_APPLY = "run `state.apply hadb.database` on this node"


def startable(node: Node) -> Iterator[Finding]:
    """The server is installed, has its account and its paths, and accepts its option file."""
    database = node.database
    config, user = database["config_file"], database["user"]
    try:
        program = db_client.server(database["flavour"], database["binary"])
    except Refused as error:
        yield finding(_UNSTARTABLE, error.reason, error.remedy)
        return
    there = accounts.identities(user)
    try:
        if db_node.plan_identity(there["users"], there["groups"], db_node.Identity(**user)):
            yield finding(_UNSTARTABLE, f"user {user['name']} is missing", _APPLY)
    except Refused as error:
        yield finding(_UNSTARTABLE, error.reason, error.remedy)
    if not Path(config).exists():
        yield finding(_UNSTARTABLE, f"option file {config} is missing", _APPLY)
        return
    yield from _missing_paths(node)
    # The server is asked as its own account, and again only after a change, also of its libraries and plugins.
    asked = _identity(program), _identity(config), files.changed(option_trial.PACKAGES)
    if user["name"] in there["users"] and node.notes.accepted != asked:
        faults = _refusals(node)
        node.notes.accepted = None if faults else asked
        remedy = "correct the pillar, then run `state.apply hadb` on this node"
        yield from (finding(_UNSTARTABLE, fault, remedy) for fault in faults)


def local_directories(node: Node) -> Iterator[Finding]:
    """The server's account may make its socket, its pid file and its temporary files."""
    settings, user = _settings(node), node.database["user"]
    if user["name"] not in accounts.identities(user)["users"]:
        return
    # hadb's agent has the temporary files on the volume.
    if node.agents != "hadb":
        settings.setdefault("tmpdir", "/tmp")
    uses = db_directories.local(settings, node.mount_point)
    written = {one.directory for one in uses if one.option in ("socket", "pid_file", "tmpdir")}
    for path in access.closed(written, user):
        remedy = f"`ls -ld {path}` there shows owner and mode; undo the chown or chmod"
        yield finding(_UNSTARTABLE, f"user {user['name']} cannot use the directory {path}", remedy)


def apparmor(node: Node) -> Iterator[Finding]:
    """AppArmor lets the server use its paths."""
    profiles = places.apparmor(node.database["flavour"], binary=node.database["binary"])
    return db_fitness.confined(node.database, node.backup.get("directory", ""), profiles, _settings(node))


def restore(node: Node) -> Iterator[Finding]:
    """No restore has stopped halfway."""
    datadir = Path(node.database["datadir"])
    yield from unfinished.exchange(datadir)
    yield from unfinished.findings(unfinished.read(datadir))


def port(node: Node) -> Iterator[Finding]:
    """Nothing but hadb's holder listens on the database's port."""
    # The VIPs come before the volume, and the port is then held for the server.
    if not instance.holder():
        tables = [files.read(SOCKETS / name) or "" for name in ("tcp", "tcp6")]
        if (taken := list(db_fitness.taken(node.database["port"], tables))) and not instance.is_held():
            yield from taken


def release(node: Node) -> Iterator[Finding]:
    """The installed server is of the running one's series."""
    if running := node.running_server().get("version"):
        # The client is of the server's release, and does not look like a second server.
        client = db_client.program()
        if node.notes.client[0] != _identity(client):
            node.notes.client = (_identity(client), run(node.run_all, [client, "--version"]).out)
        yield from db_fitness.other_release(node.notes.client[1], running)


def time_zone(node: Node) -> Iterator[Finding]:
    """``NOW()`` would not jump in a failover."""
    if "zone" in (running := node.running_server()):
        # A minion keeps the zone that it began with.
        time.tzset()
        yield from db_fitness.other_clock(time.localtime().tm_gmtoff, running)


def shared_files(node: Node) -> Iterator[Finding]:
    """The keys and other files that the server reads are the active node's. A site without them asks nobody."""
    uses = db_paths.shared_files(_settings(node), node.mount_point)
    here = server_paths.digests(uses)
    node.notes.file_digests = " ".join(f"{option}={digest}" for option, digest in here.items())
    said = attributes.asked(node.run_all, notices.FILES, node.other) if uses and not node.has_volume() else ""
    there = dict(word.partition("=")[::2] for word in said.split())
    # A running server has read its keys, and continues without the file.
    return (
        db_paths.difference(one)
        for one in uses
        if there.get(one.option) not in (None, server_paths.ABSENT, here[one.option])
    )


def certificate(node: Node) -> Iterator[Finding]:
    """The chain of the server's certificate is valid, and stays so for a while."""
    settings = {"datadir": node.database["datadir"], **_settings(node)}
    if (texts := expiry.read(settings)) != node.notes.certificates[0]:
        node.notes.certificates = (texts, expiry.first_end(node.run_all, texts))
    first = node.notes.certificates[1]
    node.notes.certificate_end = first[1].end if first else None
    if first:
        path = str(expiry.files_of(settings)[first[0]])
        yield from db_fitness.certificate(node.name, first[0], path, first[1], time.time())


def directories(node: Node) -> Iterator[Finding]:
    """No directory of the system belongs to the server's account."""
    written = db_directories.local(_settings(node), node.mount_point)
    return db_directories.taken(written, server_paths.entries(written), node.database["user"]["name"])


def shared_sockets(node: Node) -> Iterator[Finding]:
    """The kernel lets hadb's agents use the server's sockets."""
    if node.agents == "hadb" and (why := sockets.why_no_copies()):
        yield finding(
            "sockets-forbidden",
            f"{why}, so a switchover cuts open transactions off and clients are refused during a start",
            "set `kernel.yama.ptrace_scope = 2` in /etc/sysctl.d and reboot; the kernel has to be 5.6 or later",
        )


def collation(node: Node) -> Iterator[Finding]:
    """New tables get the collation of Nova's old ones."""
    socket = node.database["socket"]
    if node.database["flavour"] == "mariadb" and db_client.ping(node.run_all, socket):
        rows = db_client.query(node.run_all, db_facts.COLLATIONS["mariadb"], socket)
        yield from (
            finding("collation", remark, "") for remark in db_content.collations(db_facts.databases(rows))
        )


def root_account(node: Node) -> Iterator[Finding]:
    """hadb can log in, also after the server's next start. The monitor's own session would outlast a change."""
    socket = node.database["socket"]
    try:
        if Path(socket).exists():
            yield from db_audit.root(db_contents.accounts(node.run_all, socket, node.database["flavour"]))
    except db_client.RootRefused as error:
        yield finding("root-unusable", error.reason, error.remedy)
    except CommandFailed:
        # The probes report a server that is silent, or has no connection left.
        return


def file_limit(node: Node) -> Iterator[Finding]:
    """The running server has got the open files that its settings need."""
    socket = node.database["socket"]
    # The probes report a server that is silent or has no connection left, and `root_account` one that refuses root.
    with contextlib.suppress(CommandFailed, db_client.RootRefused):
        for in_force in (
            db_client.query(node.run_all, db_open_files.IN_FORCE, socket) if Path(socket).exists() else ()
        ):
            yield from db_open_files.lacking(_settings(node), node.database["flavour"], in_force)


def buffer_pool(node: Node) -> Iterator[Finding]:
    """The data has not outgrown the default buffer pool, or there is no memory for a larger one."""
    data = 0
    for table in Path(node.database["datadir"]).glob("*/*.ibd"):
        with contextlib.suppress(FileNotFoundError):
            data += table.lstat().st_size
    available = db_memory.total(files.text(option_trial.MEMORY), "MemAvailable")
    return db_memory.outgrown(_settings(node), data, available)


def redo_log(node: Node) -> Iterator[Finding]:
    """The redo log has grown with the buffer pool."""
    return db_memory.small_redo(_settings(node))


def _settings(node: Node) -> dict[str, str]:
    return server_paths.configured(node.database["config_file"])


def _missing_paths(node: Node) -> Iterator[Finding]:
    settings = _settings(node)
    # The agent makes the directories of socket and pid file, and the server starts without a log.
    needed = {
        one.directory: one
        for one in db_directories.local(settings, node.mount_point)
        if one.option not in db_settings.OWNED and one.role != db_paths.LOG
    }
    needed |= {one.path: one for one in db_paths.shared_files(settings, node.mount_point)}
    for path, use in needed.items():
        if not Path(path).exists():
            remedy = (
                "copy it from the other node" if use.role == db_paths.READ else "`state.apply hadb` there"
            )
            yield finding(_UNSTARTABLE, f"{path} ({use.option}) is missing", remedy)


def _refusals(node: Node) -> list[str]:
    database = node.database
    flavour, config = database["flavour"], database["config_file"]
    # The monitor lacks the pillar's spelling of the settings, and uses the option file's.
    keys = database.get("spellings") or {name: name for name in _settings(node).keys() - db_settings.OWNED}
    text = files.text(config)
    return option_trial.faults(
        node.run_all, text, flavour, database["binary"], keys, config, node.mount_point
    )


def _identity(path: str) -> tuple[int, ...]:
    found = Path(path).stat()
    return found.st_ino, found.st_size, found.st_mtime_ns, found.st_ctime_ns
