"""Two clusters of containers, of which one is the standby of the other, and a writer that tries both."""

from __future__ import annotations

import contextlib
import itertools
import shlex
import subprocess
import threading
import time

import certificates
import pymysql

from hadblab import ssh
from scenario import containers, debian, two_clusters
from scenario.at_once import of_each
from scenario.client import network
from scenario.cloud import events
from scenario.formula.salt_result import failed, orchestration
from scenario.lab import UP_SECONDS, document
from scenario.stage import home_of
from scenario.two_clusters import NORTH, SOUTH
from scenario.wait import until

PATIENCE = 180
_BACKUPS, _OF_OTHER = "/backup", "/backup-other"


class Sites:
    """``labs`` has a hand on each by its name; ``source`` is the name of the one that is to take writes."""

    def __init__(self, folder, flavour="mariadb"):
        self.source, self._flavour, self._folder = NORTH, flavour, folder
        self._describe(is_alone=True)

    def _describe(self, is_alone):
        machines, of_south = two_clusters.of_containers()
        more = {name: self._pillar(name) for name in (NORTH, SOUTH)}
        more[SOUTH]["hadb:storage:luns"] = of_south
        if is_alone:
            del more[NORTH]["hadb:other_site"]
        self._topology, self._file, self.labs = two_clusters.described(self._folder, machines, more)
        self.lab = self.labs[NORTH]

    def _pillar(self, name, authority=certificates.issue("lab")):  # noqa: B008 - one for both sites
        own, other = (two_clusters.pillars()[one]["hadb"] for one in (name, self.other(name)))
        vips = tuple(vip["address"] for vip in own["vips"].values())
        return {
            **containers.WITHOUT_A_SAN,
            "hadb:database:flavour": self._flavour,
            "hadb:database:tls": certificates.pillar(certificates.issue("db", authority, vips), authority),
            "hadb:backup": {"directory": _BACKUPS},
            "hadb:other_site": {
                "begins_as": "source" if name == NORTH else "standby",
                "cluster_name": other["cluster_name"],
                "address": other["vips"]["nova"]["address"],
                "nodes": [node["address"] for node in other["nodes"].values()],
                "password": "lab-only-site",
                "backups": _OF_OTHER,
            },
        }

    @staticmethod
    def other(name):
        return SOUTH if name == NORTH else NORTH

    def start(self):
        self.lab.verb("down")
        chosen = (f"--topology={self._topology}", f"--pillar={self._file}", "--no-state-events")
        self.lab.verb("up", *chosen, timeout=UP_SECONDS)
        for lab in self.labs.values():
            containers.stand_in(lab)
            of_each(lab.nodes, lambda node, lab=lab: lab.ask(node, f"mkdir {_BACKUPS} {_OF_OTHER}"))
            if self._flavour == "mysql":
                debian.offer_mysql(lab)

    def build(self):
        """Follow the manual, for a source that is in service before it gets a standby."""
        self.orchestrate(NORTH)
        self.sql(NORTH, "CREATE TABLE nova.written (id BIGINT PRIMARY KEY, site CHAR(5))")
        self._describe(is_alone=False)
        self.orchestrate(NORTH)
        events.ready(self.lab)
        assert "error" not in (applied := self.runner(NORTH, "pending", "apply=True")), applied
        self.pass_backup()
        self.orchestrate(SOUTH)
        self.wait_following()

    def orchestrate(self, name):
        steps = orchestration(document(self.lab.orchestrate(f"pillar={{hadb_cluster: {name}}}")))
        assert not failed(steps), failed(steps)

    def runner(self, name, verb, *words):
        return self.lab.runner(verb, f"cluster={name}", *words)

    def sql(self, name, statements, timeout=PATIENCE):
        lab = self.labs[name]
        return lab.ask(home_of(lab), f"mysql -Ne {shlex.quote(statements)}", timeout=timeout).stdout

    def pass_backup(self):
        """Make a backup at the source, and give it to both nodes of the standby, as a share would."""
        assert "error" not in (made := self.runner(self.source, "backup")), made
        lab = self.labs[self.source]
        packed = ssh.fetch(
            lab.run, home_of(lab), "sh", "-c", f"cd {_BACKUPS} && tar cz $(ls -d 20* | tail -n 1)"
        )
        for node in self.labs[self.other(self.source)].nodes:
            ssh.send(lab.run, node, packed, "tar", "xz", "-C", _OF_OTHER)

    def rows(self, name):
        return set(map(int, self.sql(name, "SELECT id FROM nova.written").split()))

    def status(self, name):
        lab = self.labs[name]
        return lab.ask(home_of(lab), "hadb-status", check=False).stdout

    def wait_following(self):
        """Wait until a commit of the source has reached the standby."""
        mark = -time.time_ns() // 1000
        self.sql(self.source, f"INSERT INTO nova.written VALUES ({mark}, '')")
        standby, asked = self.other(self.source), f"SELECT id FROM nova.written WHERE id = {mark}"
        until(lambda: self.sql(standby, asked), PATIENCE, lambda: self.status(standby), 1)

    @contextlib.contextmanager
    def cut(self):
        """Let no packet pass between the sites."""

        # In each node's network namespace, which outlasts its power.
        def route(verb):
            for name, lab in self.labs.items():
                far = self.labs[self.other(name)]
                hosts = (*far.addresses, *(node["address"] for node in far.pillar["nodes"].values()))
                for node, host in itertools.product(lab.nodes, hosts):
                    subprocess.run(
                        lab.run.inside_of(node, "ip", "route", verb, "blackhole", host), check=True
                    )

        route("add")
        try:
            yield
        finally:
            route("del")

    @contextlib.contextmanager
    def writing(self):
        """Offer numbered rows to both sites at once. Gives (sent, acknowledged, row, site) of each that was taken."""
        taken, is_over, numbers = [], threading.Event(), itertools.count(time.time_ns() // 1000)
        bounds = dict.fromkeys(("connect_timeout", "read_timeout", "write_timeout"), 5)

        def write(name):
            while not is_over.wait(0.02):
                with (
                    contextlib.suppress(pymysql.Error),
                    network.login(self.labs[name], autocommit=True, **bounds) as db,
                ):
                    while not is_over.wait(0.02):
                        row, sent = next(numbers), time.monotonic()
                        db.cursor().execute("INSERT INTO written VALUES (%s, %s)", (row, name))
                        taken.append((sent, time.monotonic(), row, name))

        with network.threads(self.lab, 2) as threads:
            work = threads.map(write, self.labs)
            try:
                yield taken
            finally:
                is_over.set()
            list(work)
