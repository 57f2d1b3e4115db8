"""A healthy node of the lab's site, made of a folder and the programs' captured answers, with the real monitor."""

from __future__ import annotations

import copy
import grp
import inspect
import json
import os
import pwd
import re
import shutil
import socket
import xml.etree.ElementTree as ET
from pathlib import Path
from types import SimpleNamespace
from unittest import mock

import pretended

from documents import ROOT, document, load
from hadb_core import mounts, notices, resources
from hadb_core.checks import (
    activation,
    data,
    fresh,
    heartbeat,
    holders,
    network,
    pacemaker,
    sbd,
    server,
    storage,
    system_disk,
    table,
)
from hadb_core.checks import host as host_checks
from hadb_core.database import db_apparmor, db_config, db_server
from hadb_core.effects import block, cluster, daemon, db_client, netlink, option_trial, places, watchdog
from hadb_core.monitor import node, peer, release, schedule, service
from hadb_core.pacemaker import cib_health
from hadb_core.pillar import services
from hadb_core.port import instance, sockets
from hadb_core.status import forecast, local, reports

DOCUMENT = document()
WWID = DOCUMENT["storage"]["luns"][0]["wwid"]
PILLAR = load("test/lab/pillar.sls")
KNOWN = {name: pretended.known(name, built=True) for name in ("db1", "db2")}
RELEASE = "11.8.9-MariaDB"
TIMEOUT = (124, "")


def of_pacemaker(name):
    return (ROOT / f"test/unit/pacemaker/fixtures/{name}-3.0.0.xml").read_text()


def group(missing=0, owner="db1"):
    """What vgs of LVM 2.03.31 prints."""
    row = {"vg_name": "db-vg", "vg_systemid": owner, "vg_missing_pv_count": str(missing)}
    return json.dumps({"report": [{"vg": [row]}], "log": []})


class Host:
    """db1, the active node, or db2.

    answers
        By a word of the command or its input: output, or exit code and output. The last entry that fits counts.
    attributes
        Both nodes', by name and node.
    """

    def __init__(self, monkeypatch, home: Path, is_active: bool) -> None:
        self.patch, self.home, self.is_active = monkeypatch, home.resolve(), is_active
        self.name, self.other = ("db1", "db2") if is_active else ("db2", "db1")
        self.space, self.bmc_faults, self.ran = [], [], []
        self.source = "10.20.0.11"
        self.kinds = dict.fromkeys(("vec0", "vec1", "vec2", "eth0", "eth1"), "")
        self.attributes = {
            (notices.SERVICE, self.other): notices.WELL,
            (notices.FITNESS, self.other): notices.FIT,
            (notices.HEALTH, self.other): notices.GOOD,
            ("hadb-reach", self.other): f"ok ok {'-' if is_active else RELEASE}",
        }
        self.cib = ET.fromstring(of_pacemaker("cib-running"))
        self.cib.find("configuration/constraints").append(cib_health.constraint())
        self.cib = cib_health.with_attributes(
            self.cib, dict.fromkeys(("db1", "db2"), {notices.HEALTH: "good"})
        )
        agents = "".join(
            f"<agent>{name}</agent>"
            for name in ("Filesystem", "IPaddr2", "LVM-activate", "mysql", "fence_ipmilan")
        )
        self.answers = {
            "cibadmin": lambda *_: self._cib(),
            "crm_mon": of_pacemaker("crm_mon-running"),
            "crm_simulate": of_pacemaker("crm_simulate-takeover"),
            "--list-agents": f'<pacemaker-result><agents>{agents}</agents><status code="0"/></pacemaker-result>',
            "-m icmap": self.of_corosync("healthy.icmap"),
            "-m stats": self.of_corosync("healthy.stats"),
            "multipathd": "sda ready\nsdb ready",
            "vgs": group(),
            "lvm systemid": f"  system ID: {self.name}",
            "--longhelp": "[    --setautoactivation y|n ]\n[    --devicesfile String ]",
            "--version": "mariadb from 11.8.9-MariaDB, client 15.2 for debian-linux-gnu (x86_64)",
            "--protocol=tcp": json.dumps({"version": RELEASE, "zone": "+00:00", "offset": 0}),
            "'kind', 'column'": "",
            "'kind', 'account'": (ROOT / "test/unit/database/fixtures/trixie/content.jsonl").read_text(),
            "@@datadir": json.dumps({"datadir": str(self.home / "dbmnt/mysql")}),
        }
        self.document = self._document()
        self._lay_out()
        self._redirect()

    def of_corosync(self, name):
        """Return what was captured on db1, with this node in its place."""
        text = (ROOT / f"test/unit/corosync/fixtures/3.1.9/{name}").read_text()
        return re.sub("db[12]", lambda found: self.name if found[0] == "db1" else self.other, text)

    def write(self, name, text="", mode=0o644):
        path = self.home / name
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text(text)
        path.chmod(mode)
        return path

    def append(self, name, text):
        self.write(name, (self.home / name).read_text() + text)

    def remove(self, name):
        path = self.home / name
        shutil.rmtree(path) if path.is_dir() and not path.is_symlink() else path.unlink()

    def link(self, name, target):
        (self.home / name).parent.mkdir(parents=True, exist_ok=True)
        (self.home / name).symlink_to(self.home / target)

    def open(self, name, text=""):
        """Make a file that the server has open."""
        self.write(name, text)
        self.link(f"proc/812/fd/{name.replace('/', '-')}", name)

    def rename(self, name, new_name=""):
        """Rename a file that the server has open, or remove it."""
        descriptor = f"proc/812/fd/{name.replace('/', '-')}"
        self.remove(descriptor)
        self.link(descriptor, new_name or f"{name} (deleted)")
        (self.home / name).rename(self.home / new_name) if new_name else self.remove(name)

    def mount(self, point, dev="0:50", kind="tmpfs", source="stranger", options="rw"):
        self.append("mountinfo", f"40 22 {dev} / {point} {options} - {kind} {source} rw\n")

    def run_all(self, argv, stdin=None, **_):
        self.ran.append(argv)
        if argv[0] == "attrd_updater":
            return {"retcode": 0, "stdout": self._attrd(argv), "stderr": ""}
        said = " ".join([*argv, "" if argv[0] == "crm_simulate" else stdin or ""]).replace(str(self.home), "")
        answer = next((answer for word, answer in reversed(self.answers.items()) if word in said), "")
        answer = answer(argv, stdin) if callable(answer) else answer
        code, out = answer if isinstance(answer, tuple) else (0, answer)
        return {"retcode": code, "stdout": out, "stderr": ""}

    def start(self):
        """Start the monitor, with the settings that a run would have written."""
        self.write("settings.json", json.dumps(services.settings(self.document, self.name)))
        self.node = node.read()
        self.node.name, self.node.run_all = self.name, self.run_all
        self.monitor = service.Monitor(self.node)
        (self.segment,) = self.monitor._segments
        self.segment._was_witnessed, self.segment.witnesses = True, ["10.20.0.1"]
        self.monitor._server._known, self.is_witnessed, self.server_answers = self.node.server(), True, True
        return self

    def watch(self, seconds=30):
        """Let the monitor's main loop run. Its probes have no threads here, and find what the test has set."""
        for _ in range(seconds):
            self.node.now += 1
            self.monitor._clients._written_at = self.node.now
            if self.is_witnessed:
                self.segment._witnessed_at = self.node.now
            if self.server_answers:
                self.monitor._server._next_probe = self.node.now
            self.monitor._reporter._next_metrics = 0.0
            self.monitor._system_disk.write()
            self.monitor._publish()

    @property
    def health(self):
        return self.attributes[notices.HEALTH, self.name]

    def metrics(self):
        return "".join(path.read_text() for path in sorted((self.home / "metrics").iterdir()))

    def line(self):
        """What `hadb-status` prints."""
        return local.line(self.run_all, self._state())

    def unfit(self, only=None):
        """Return what the checks find, or ``only`` those of one file."""
        rows = [row for row in table.CHECKS if not only or inspect.getmodule(row.function) is only]
        with mock.patch.object(table, "CHECKS", rows):
            return fresh.findings(self.run_all, self.document, PILLAR)

    def facts(self):
        """What both nodes answer the master; the other one is healthy."""
        state = self._state()
        shared = {"cluster": state, "takeover": forecast.takeover(self.run_all, state)}
        both = {name: copy.deepcopy(KNOWN[name]) | shared for name in ("db1", "db2")}
        both[self.name] |= {"unfit": self.unfit(), "bmc": {"power": "on", "faults": self.bmc_faults}}
        for known in both.values():
            known["system"]["paths"] = ["/dbmnt/mysql"]
        return both

    def _state(self):
        return cluster.state(self.run_all, self.cib, "")

    def _cib(self):
        return ET.tostring(self.cib, encoding="unicode")

    def _attrd(self, argv):
        def after(option, default=""):
            return argv[argv.index(option) + 1] if option in argv else default

        name, node = after("--name"), after("--node", "" if "--query" in argv else "localhost")
        # Pacemaker 2.1 answers a query without a node for all nodes.
        hosts = [self.name if node == "localhost" else node] if node else ("db1", "db2")
        if "--query" not in argv:
            self.attributes[name, hosts[0]] = after("--update")
        values = ((host, self.attributes.get((name, host))) for host in hosts)
        return "\n".join(f'name="{name}" host="{host}" value="{value}"' for host, value in values if value)

    def _document(self):
        made, account = copy.deepcopy(DOCUMENT), pwd.getpwuid(os.getuid())
        by_module = {"datadir": "dbmnt/mysql", "socket": "s", "pid_file": "pid", "error_log": "log/error.log"}
        by_module |= {"config_file": "my.cnf", "binary": "bin/mysqld"}
        made["database"] |= {key: str(self.home / name) for key, name in by_module.items()}
        made["database"]["user"] |= {"name": account.pw_name, "uid": account.pw_uid, "gid": account.pw_gid}
        made["database"]["user"]["group"] = grp.getgrgid(account.pw_gid).gr_name
        made["storage"]["filesystem"]["mount_point"] = str(self.home / "dbmnt")
        return made

    def _lay_out(self):
        for folder in ("dbmnt", "metrics", "apparmor.d", "net/vec0", "net/vec1", "net/vec2", "log", "system"):
            (self.home / folder).mkdir(parents=True)
        self.write("mountinfo", "22 1 98:0 / / rw,relatime shared:1 - ext4 /dev/root rw\n")
        self.write("meminfo", "MemTotal:        8192000 kB\nMemAvailable:    6144000 kB\n")
        self.write("filesystems", "nodev\tproc\n\text4\n")
        self.write("my.cnf", db_config.of_document(self.document))
        self.write("corosync.conf", self.of_corosync("pair.conf"))
        self.write("cib.xml", self._cib())
        for program in ("mysqld", "mariadb"):
            self.write(f"bin/{program}", mode=0o755)
        for agent in ("lvm", "filesystem", "address", "server"):
            self.write(f"agents/{agent}", mode=0o755)
        self.write("block/dm-0/dm/name", WWID)
        self.write("dev/dm-0")
        self.link(f"dev/disk/by-id/dm-uuid-mpath-{WWID}", "dev/dm-0")
        for disk in ("sda", "sdb"):
            self.write(f"dev/{disk}")
            self.write(f"block/{disk}/device/state", "running\n")
            self.write(f"block/{disk}/queue/io_timeout", "30000\n")
            self.link(f"block/dm-0/slaves/{disk}", f"block/{disk}")
        if self.is_active:
            self.write("dev/dm-2")
            self.write("block/dm-2/dev", "252:2\n")
            self.write("block/dm-2/dm/name", "db--vg-db--vol\n")
            self.write("block/dm-2/dm/uuid", "LVM-1\n")
            self.link("dev/db-vg/db-vol", "dev/dm-2")
            self.mount(self.home / "dbmnt", "252:2", "ext4", "/dev/mapper/db--vg-db--vol")
            self.write("dbmnt/mysql/mysql/db.frm")
            self.write("pid", "812\n")
            for name in ("ibdata1", "ib_logfile0", "undo001", "nova/services.ibd", "binlog.000002"):
                self.open(f"dbmnt/mysql/{name}")
            self.open("dbmnt/mysql/binlog.index", "./binlog.000001\n./binlog.000002\n")
            self.patch.chdir(self.home)
            with socket.socket(socket.AF_UNIX) as listener:
                listener.bind("s")

    def _redirect(self):
        paths = {
            block: {"DEV": "dev", "BLOCK": "block"},
            daemon: {"METRICS": "metrics", "LATEST": "gauges"},
            activation: {"FILESYSTEMS": "filesystems"},
            data: {"PROC": "proc"},
            network: {"NICS": "net", "IPV6": "ipv6"},
            holders: {"SWAPS": "swaps", "EXPORTS": "exports", "TARGETS": "targets"},
            pacemaker: {"AGENTS": "agents"},
            host_checks: {"CRASH_KERNEL": "kexec_crash_loaded"},
            sbd: {"PID_FILE": "sbd.pid"},
            watchdog: {"ROOT": "."},
            server: {"SOCKETS": "sockets"},
            storage: {"EXT4": "ext4"},
        }
        names = {
            db_apparmor: {"DIRECTORY": "apparmor.d"},
            db_server: {"DIRECTORY": "trial"},
            instance: {"STATE": "run", "HOLDER_FILE": "run/holder"},
            mounts: {"FILE": "mountinfo"},
            notices: {"OF_SERVICE": "settings.json", "OF_COROSYNC": "corosync.conf"},
            option_trial: {"MEMORY": "meminfo", "_ACCEPTED": "accepted", "PACKAGES": "packages"},
            sockets: {"PTRACE_SCOPE": "ptrace_scope"},
            resources: {"CIB_FILE": "cib.xml"},
        }
        for by_module, kind in ((paths, Path), (names, str)):
            for module, constants in by_module.items():
                for constant, name in constants.items():
                    self.patch.setattr(module, constant, kind(self.home / name))
        # This machine may have a database's programs of its own.
        only_ours = SimpleNamespace(find=lambda program, **_: shutil.which(program, path=self.home / "bin"))
        self.patch.setattr(db_client, "process", only_ours)
        for module in (daemon, peer, release, service):
            self.patch.setattr(module, "directly", self.run_all)
        self.patch.setattr(places.apparmor, "__defaults__", (self.home / "kernel", ""))
        self.patch.setattr(reports.of_heartbeat, "__defaults__", (notices.OF_COROSYNC,))
        self.patch.setattr(places, "space", lambda _paths: self.space)
        self.patch.setattr(network, "_source_for", lambda _host: self.source)
        self.patch.setattr(netlink, "kinds", lambda: self.kinds.items())
        self.patch.setattr(socket, "gethostname", lambda: self.name)
        self.patch.setattr(heartbeat, "VOTE_RETURNS", 0)
        self.patch.setattr(pacemaker, "SAVE_PAUSE", 0)
        self.patch.setattr(data, "SECOND_LOOK", 0)
        self.patch.setattr(system_disk, "DIRECTORIES", [str(self.home / "system")])
        self.patch.setattr(os, "fdatasync", lambda _: None)
        # Whether this machine lets a test's user look at its parent is no matter of hadb.
        self.patch.setattr(os, "getppid", os.getpid)

        def at_once(target, args, daemon):
            return SimpleNamespace(start=lambda: target(*args))

        for module in (daemon, schedule):
            self.patch.setattr(module, "threading", SimpleNamespace(Thread=at_once))
