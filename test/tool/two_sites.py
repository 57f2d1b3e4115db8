"""Two servers in chroots as the sites of a pair, with hadb's own code for their roles."""

from __future__ import annotations

import contextlib
import itertools
import json
import shutil
import signal
import socket
import subprocess
import sys
import threading

import pymysql
from backup_site import PLACE
from database_chroot import Failed
from scenario.wait import until

from hadb_core import files
from hadb_core.database import db_sites

PASSWORD, PATIENCE = "lab-only 'site'", 30
OF_PILLAR = {
    "begins_as": "standby",
    "cluster_name": "north",
    "address": "127.0.0.1",
    "nodes": ["127.0.0.1"],
    "password": PASSWORD,
    "backups": "/run/of-other",
}
_CALL = """
import json, sys, time
from hadb_core.errors import HadbError
from hadb_core.process import directly
from hadb_core.effects import site_role
from hadb_core.sites import health, keeper, link, needs, servers, start
from hadb_core.database.db_roles import Role, Term
both = servers.Servers(directly, link.read())
try:
    print(json.dumps({"value": eval(sys.argv[1])}))
except HadbError as error:
    print(json.dumps({"error": str(error)}))
"""
_KEEP = """
import contextlib, time
from hadb_core.errors import HadbError
from hadb_core.process import directly
from hadb_core.sites import keeper, link, servers
while True:
    try:
        keeper.keep(servers.Servers(directly, link.read()), lambda line: print(line, flush=True))
    except HadbError as error:
        print(error, flush=True)
    time.sleep(0.3)
"""


class Side:
    """One site. Its ``keeper`` stands for the monitor; ``table`` gets the rows of :meth:`takes`."""

    table, password = "shop.sold (id) VALUES ({})", ""

    def __init__(self, site, number, identity, **settings):
        self.site, self.id, self._keeper = site, number, None
        (site.work / "etc/site.pem").write_text(identity)
        tls = dict.fromkeys(("ssl_cert", "ssl_key", "ssl_ca"), "/etc/hadb/site.pem")
        site.pillar = {"hadb": {"other_site": dict(OF_PILLAR), "backup": {"directory": PLACE}}}
        self.settings = {**db_sites.settings(site.flavour, number), **tls, **settings}
        # Both are copies of one instance, and MySQL follows no server with its own UUID.
        (site.datadir / "auto.cnf").unlink(missing_ok=True)
        site.restart(**self.settings)
        site.query(
            "CREATE USER nova@'%'",
            "GRANT ALL ON *.* TO nova@'%'",
            f"CREATE USER hadb_site@'%' IDENTIFIED BY {PASSWORD!r} REQUIRE SSL",
            *(
                f"GRANT {rights} ON {on}.* TO hadb_site@'%'"
                for on, rights in db_sites.grants(site.flavour).items()
            ),
        )

    def link_to(self, port, **more):
        said = {"address": "127.0.0.1", "port": port, "account": "hadb_site", "password": PASSWORD}
        said |= {
            "ca": "/etc/hadb/site.pem",
            "flavour": self.site.flavour,
            "socket": "/run/mysqld/mysqld.sock",
        }
        # Replaced in one step, as hadb does it: the keeper may be reading.
        text = json.dumps(said | {"datadir": "/dbmnt/mysql"} | more)
        files.replace(self.site.work / "etc/other-site.json", text, mode=0o600)

    def call(self, expression):
        python = ["env", "PYTHONPATH=/mnt/_utils", "python3", "-B", "-c", _CALL, expression]
        done = self.site.run(python, check=False)
        assert not done.returncode, done.stderr
        assert PASSWORD not in done.stdout
        if "error" in (answer := json.loads(done.stdout)):
            raise Failed("HadbError", answer["error"])
        return answer["value"]

    def promote(self, force=False):
        return self.site.call("dbsite.promote", force=force)

    def findings(self):
        sight = "keeper.look(both, site_role.read('/dbmnt/mysql'))"
        return self.call(
            f"{{one.code: one.found for one in health.findings({sight}, 'there', both.link.is_moving_in)}}"
        )

    def wait_for(self, *codes):
        return until(
            lambda: list(found := self.findings()) == list(codes) and (found or True),
            PATIENCE,
            self.findings,
            0.3,
        )

    def keep(self):
        self._keeper = contextlib.ExitStack()
        self._keeper.enter_context(self.site.running("python3", "-B", "-c", _KEEP))

    def stop_keeping(self):
        if self._keeper:
            self._keeper.close()

    def cut_power(self):
        self.stop_keeping()
        self.site.kill(signal.SIGKILL)

    def boot(self):
        """Start the server as ocf:hadb:server does, without the keeper."""
        closed = {} if self.call("start.may_write('/dbmnt/mysql')") else db_sites.CLOSED[self.site.flavour]
        self.site.set(**self.settings, **closed)
        self.site.start()
        self.site.set(**self.settings)

    def seed_from(self, source):
        """Have the source make a backup, and seed this site from a copy of it."""
        name = source.site.backup()
        shutil.copytree(source.site.share / name, self.site.outside(OF_PILLAR["backups"]) / name)
        return self.seed()

    def seed(self):
        # The stand-in for Pacemaker starts the server by its option file alone.
        self.site.set(**self.settings, **db_sites.CLOSED[self.site.flavour])
        try:
            return self.site.call("dbsite.seed", replace=True)
        finally:
            self.site.set(**self.settings)

    def takes(self, row, verb="INSERT"):
        """Return whether a client with all privileges has the commit of a row acknowledged."""
        try:
            with pymysql.connect(
                host="127.0.0.1", port=self.site.port, user="nova", password=self.password, autocommit=True
            ) as client:
                client.cursor().execute(f"{verb} INTO {self.table.format(row)}")
        except pymysql.Error:
            return False
        return True


def identity(folder):
    """Return a key with its certificate for 127.0.0.1, which is its own authority."""
    words = "req -x509 -newkey rsa:2048 -nodes -subj /CN=site -addext subjectAltName=IP:127.0.0.1 -keyout -"
    return subprocess.run(
        ["openssl", *words.split()], capture_output=True, text=True, check=True, cwd=folder
    ).stdout


def moving_in(old, new):
    """Make ``new`` a standby without data, of a server without hadb whose seed will be in /run/seed."""
    new.link_to(old.site.port, is_plain=True, is_moving_in=True)
    new.site.pillar["hadb"]["other_site"] = {"password": PASSWORD, "seed": "/run/seed", "without_hadb": True}
    new.call("site_role.write('/dbmnt/mysql', Role(Term(0, 0), False)) or keeper.keep(both, repr)")
    new.keep()


@contextlib.contextmanager
def passing(port, most):
    """Give a port that leads to a server's, and passes on so many bytes of its answers in each connection."""

    def pump(source, target, left):
        with contextlib.suppress(OSError), source, target:
            while data := source.recv(4096):
                target.sendall(data[: max(0, left)])
                left -= len(data)

    def accept():
        with contextlib.suppress(OSError):
            while client := listener.accept()[0]:
                server = socket.create_connection(("127.0.0.1", port))
                for ends in ((client, server, sys.maxsize), (server, client, most)):
                    threading.Thread(target=pump, args=ends, daemon=True).start()

    with socket.create_server(("127.0.0.1", 0)) as listener:
        threading.Thread(target=accept, daemon=True).start()
        yield listener.getsockname()[1]
        listener.shutdown(socket.SHUT_RDWR)


@contextlib.contextmanager
def writing(*sides):
    """Offer numbered rows to each site in turn, and give the list of (row, site's id) that were acknowledged."""
    taken, is_over = [], threading.Event()

    def write():
        for row, side in enumerate(itertools.cycle(sides), 1000):
            if is_over.is_set():
                return
            if side.takes(row):
                taken.append((row, side.id))

    writer = threading.Thread(target=write)
    writer.start()
    try:
        yield taken
    finally:
        is_over.set()
        writer.join()
