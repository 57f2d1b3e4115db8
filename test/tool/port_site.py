"""A node with VIPs and a real server, in a network of the test's own."""

from __future__ import annotations

import ctypes
import json
import signal
import socket
import subprocess
from collections.abc import Iterator
from contextlib import contextmanager, suppress

import measured
import pymysql
import pytest
from agent_chroot import SUCCESS, environment, kill
from database_agent import INSTANCE, Database

from hadb_core.database import db_config

VIP, OTHER_VIP, VIP6 = "10.9.0.50", "10.9.0.51", "fd09::50"
# As on a node, a VIP is the second address in its network.
_NETWORK = """link set lo up
link add eth0 type veth peer name eth1
link set eth0 up
link set eth1 up
address add 10.9.0.11/24 dev eth0
"""
_CLONE_NEWNET = 0x40000000
MARIADB = pytest.mark.parametrize("db", ["bookworm", "trixie"], indirect=True)


class Site:
    """A node with VIPs, and its clients."""

    def __init__(self, db: Database) -> None:
        self.db, self._config = db, db.node.work / "etc/my.cnf"
        self.port = int(db_config.of_server(self._config.read_text())["port"])
        database = {"flavour": db.node.flavour, "binary": INSTANCE["binary"], "socket": INSTANCE["socket"]}
        vips = {vip: [vip, "eth0"] for vip in (VIP, OTHER_VIP, VIP6)}
        settings = {"database": {**database, "config_file": INSTANCE["config"]}, "vips": vips}
        settings["mount_point"] = "/dbmnt"
        (db.node.work / "etc/monitor.json").write_text(json.dumps(settings))
        for announcer in ("send_arp", "send_ua"):
            (db.run / "bin" / announcer).write_text("#!/bin/sh\n")
            (db.run / "bin" / announcer).chmod(0o755)
        measured.count_agents(db.run / "bin")
        db.environment = {"HADB_CODE": "/mnt/_utils", "HADB_AGENT_HELPERS": "/run/bin"}
        self.configure(bind_address="*", max_connections=100)

    def configure(self, **settings: object) -> None:
        with self._config.open("a") as config:
            config.writelines(f"{name} = {value}\n" for name, value in settings.items())

    def describe(self, **settings: object) -> None:
        file = self.db.node.work / "etc/monitor.json"
        file.write_text(json.dumps(json.loads(file.read_text()) | settings))

    def address(self, action: str, vip: str = VIP, expected: int = SUCCESS) -> str:
        parameters = {"ip": vip, "cidr_netmask": "64" if ":" in vip else "24", "nic": "eth0"}
        given = environment("address", parameters) | {"OCF_RESOURCE_INSTANCE": f"vip-{vip}"}
        script = f"mount -t sysfs sysfs /sys && exec /mnt/hadb/files/agents/address {action}"
        done = self.db.inside(["sh", "-c", script], given)
        assert done.returncode == expected, done.stderr
        return done.stderr

    def serve(self) -> int:
        self.address("start")
        server = self.db.started()
        self.db.node.sql(
            "CREATE DATABASE IF NOT EXISTS d; CREATE TABLE IF NOT EXISTS d.t (n INT);"
            "CREATE USER IF NOT EXISTS u; GRANT ALL ON d.* TO u"
        )
        return server

    def connect(self, vip: str = VIP, port: int = 0) -> socket.socket:
        source = ("::1" if ":" in vip else "127.0.0.1", 0)
        return socket.create_connection((vip, port or self.port), timeout=60, source_address=source)

    def login(self, vip: str = VIP, **how: object) -> pymysql.Connection:
        return pymysql.connect(
            host=vip, port=self.port, user="u", database="d", read_timeout=60,
            bind_address="::1" if ":" in vip else "127.0.0.1", **(how or {"ssl_disabled": True}),
        )  # fmt: skip

    @property
    def holder(self) -> int:
        file = self.db.run / "hadb/agents/port.holder"
        return int(text) if file.exists() and (text := file.read_text().strip()).isdecimal() else 0

    def warnings(self) -> str:
        log = self.db.run / "logger"
        return log.read_text() if log.exists() else ""


@contextmanager
def own_network(commands: str) -> Iterator[None]:
    """Put this thread, and all that it starts, into a new network that `ip` makes of some commands."""
    libc = ctypes.CDLL(None)
    with open("/proc/thread-self/ns/net", "rb") as before:  # noqa: PTH123 - a namespace
        assert libc.unshare(_CLONE_NEWNET) == 0
        try:
            subprocess.run(["ip", "-batch", "-"], input=commands, text=True, check=True)
            yield
        finally:
            assert libc.setns(before.fileno(), _CLONE_NEWNET) == 0


@pytest.fixture
def site(db: Database) -> Iterator[Site]:
    with own_network(_NETWORK):
        made = Site(db)
        yield made
        if made.holder:
            kill(made.holder, signal.SIGKILL)


def is_greeted(client: socket.socket) -> bool:
    with client, suppress(ConnectionResetError):
        return bool(client.recv(1))
    return False
