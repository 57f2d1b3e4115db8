"""Two nodes as ``hadb.drill`` sees them, which react to each fault as the test says. Time passes only by waiting."""

from __future__ import annotations

from types import SimpleNamespace

from facts import READY

SURVEY = {
    "paths": ["fc-a", "fc-b"],
    "path_failover": 15,
    "cables": [{"nic": "eth1", "is_bonded": False}, {"nic": "eth2", "is_bonded": False}],
    "setup": {"kernel": "6.12.1", "multipath settings": "no_path_retry 26"},
}
_FENCED_FOR = {"fence", "watchdog", "heartbeat", "paths", "crash"}


def other(node):
    return {"db1": "db2", "db2": "db1"}[node]


class DrilledSite:
    """``reactions`` replaces what a healthy site does, by ``(fault, node, which)``. ``hits`` are the injections."""

    def __init__(self, nodes, monkeypatch):
        self.now, self.active = 0.0, "db1"
        self.boots, self.records = {"db1": 1, "db2": 1}, {"db1": [], "db2": []}
        self.fencings, self.failures, self.hits, self.reactions = [], [], [], {}
        self.findings, self.obstacles, self.weaknesses = [], [], []
        self.faulty, self.writer, self.lost_commits = set(), "", 0
        self.is_noticed, self.error, self.stalled_since, self.downtime = True, "", None, 0.1
        clock = SimpleNamespace(monotonic=lambda: self.now, sleep=self.sleep)
        monkeypatch.setattr("hadb_core.waiting.time", clock)
        monkeypatch.setattr("hadb_rehearsal.time", clock)
        for name in ("inspect", "begin", "inject", "notice", "look", "undo", "forget", "lost", "stop"):
            nodes.answers[f"hadrill_{name}"] = getattr(self, name)
        nodes.answers |= {
            "pacemaker_takeover": self.takeover,
            "pacemaker_move": self.move,
            "dbbackup_running": {"db1": {}, "db2": {}},
            "dbinstance_drain": {"db1": None, "db2": None},
            "sbd_ping": {"db1": 60, "db2": 60},
        }

    def sleep(self, seconds):
        self.now += seconds

    def fence(self, node, does_reboot=True):
        self.fencings.append([node, str(len(self.fencings))])
        self.boots[node] += does_reboot
        self.faulty.discard(node)
        self.active = other(node)

    def takeover(self, _node):
        roles = {"active": self.active, "node": other(self.active)}
        return {
            **READY,
            **roles,
            "ready": not self.obstacles,
            "obstacles": self.obstacles,
            "findings": self.findings,
        }

    def move(self, _node, to):
        self.hits.append(("switchover", to))
        self.active = to
        return {"settled": True, "lacking": []}

    def inspect(self, node):
        return {
            "survey": SURVEY,
            "record": self.records[node],
            "boot": self.boots[node],
            "weaknesses": self.weaknesses,
        }

    def begin(self, node, _seconds, vip):
        self.writer = node if vip else self.writer

    def inject(self, node, fault, which, _seconds, target, _words):
        assert self.writer == other(target)
        self.hits.append((fault, target, "active" if target == self.active else "passive"))
        self.faulty.add(node)
        if reaction := self.reactions.get((fault, target, which)):
            reaction()
        elif fault in _FENCED_FOR:
            self.fence(target)
        elif fault == "clients":
            self.active = other(target)
        elif fault.startswith("server"):
            self.failures.append(["db-server", target, str(self.now)])

    def notice(self, _node, *_):
        self.sleep(6)
        return {"ret": self.is_noticed}

    def look(self, node):
        waiting = 0.0 if self.stalled_since is None else self.now - self.stalled_since
        self.downtime = max(self.downtime, waiting)
        commits = {"acknowledged": 1 + int(10 * (self.now - waiting)), "unanswered": [], "error": ""}
        return {
            "active": self.active,
            "lost": [],
            "unclean": [],
            "fencings": self.fencings,
            "failures": self.failures,
            "idle_devices": [],
            "commits": {**commits, "waiting": waiting, "downtime": self.downtime}
            if node == self.writer
            else None,
            "injection": {"is_starting": False, "error": self.error if node in self.faulty else ""},
        }

    def undo(self, node):
        error = self.error if node in self.faulty else ""
        self.faulty.discard(node)
        self.stalled_since = None
        return {"of_fault": error, "of_undoing": ""}

    def forget(self, _node, resource):
        self.failures = [one for one in self.failures if one[0] != resource]

    def lost(self, node, _commits):
        assert node == self.active
        return self.lost_commits

    def stop(self, node, entries):
        self.faulty.discard(node)
        self.writer, self.downtime = ("", 0.1) if node == self.writer else (self.writer, self.downtime)
        self.records[node] = [*self.records[node], *entries]
