"""ocf:hadb:server on an instance that hadb made."""

from __future__ import annotations

import subprocess
from pathlib import Path

from agent_chroot import SUCCESS, environment
from database_chroot import Node

MADE_FOR = "/usr/sbin/mysqld mysql /run/hadb/agents/db-server.pem"
_FAKE = '#!/bin/sh\necho "$@" >>/run/{name}\n'

# Where hadb has the server's program and files, as an agent is told.
INSTANCE = {
    "binary": "/usr/sbin/mysqld",
    "config": "/etc/hadb/my.cnf",
    "datadir": "/dbmnt/mysql",
    "pid": "/run/mysqld/mysqld.pid",
    "socket": "/run/mysqld/mysqld.sock",
    "log": "/var/log/mysql/error.log",
}


class Database:
    """The agent on an instance that hadb made; its stand-ins are in the node's ``/run``."""

    agent = "/mnt/hadb/files/agents/server"

    def __init__(self, node: Node) -> None:
        self.node, self.run = node, node.work / "run"
        (self.run / "bin").mkdir()
        for name in ("crm_resource", "logger"):
            (self.run / "bin" / name).write_text(_FAKE.format(name=name))
            (self.run / "bin" / name).chmod(0o755)
        self.parameters = {**INSTANCE, "query_timeout": "3"}
        self.environment: dict[str, str] = {}

    def act(self, action: str, **meta: int) -> subprocess.CompletedProcess[str]:
        return self.inside([self.agent, action], environment("server", self.parameters, **meta))

    def inside(self, argv: list[str], env: dict[str, str]) -> subprocess.CompletedProcess[str]:
        env = (
            env
            | self.environment
            | {
                "PATH": "/run/bin:/usr/sbin:/usr/bin:/sbin:/bin",
                "HADB_LIB": "/mnt/hadb/files/agents",
                "HADB_CERTIFICATE": "/mnt/hadb/files/certificate",
            }
        )
        return self.node.run(["env", *(f"{name}={value}" for name, value in env.items()), *argv], check=False)

    def does(self, action: str, **meta: int) -> int:
        return self.act(action, **meta).returncode

    def started(self) -> int:
        """Start the server and return its process."""
        done = self.act("start")
        assert done.returncode == SUCCESS, done.stderr + (self.node.work / "log/error.log").read_text()
        return int((self.run / "mysqld/mysqld.pid").read_text())

    def certificate(self, made_for: str = MADE_FOR) -> Path:
        """Have the certificate made that the agent prepares, and return its file."""
        path = self.run / "hadb/agents/db-server.pem"
        path.parent.mkdir(parents=True)
        assert self.inside(["/mnt/hadb/files/certificate", *made_for.split()], {}).returncode == 0
        return path

    def reported(self) -> str:
        """Return the calls of crm_resource."""
        path = self.run / "crm_resource"
        return path.read_text() if path.exists() else ""
