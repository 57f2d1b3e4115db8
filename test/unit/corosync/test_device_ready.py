"""The master readies the quorum device, on minions that read their arguments as Salt's own functions do."""

from __future__ import annotations

import inspect
from typing import Any

import salt.modules.state

from hadb_core.orch.remote import Answers
from hadb_minion import Minion
from hadb_remote import Master, Synced
from support import load

NODES = {"db1": "db1", "db2": "db2"}
DEVICE = {"address": "10.20.0.30", "minion": "witness"}


class Site:
    def __init__(self, package_makes: str = "CA") -> None:
        self.package_makes, self.ca, self.environment = package_makes, "", ""
        self.trusted = dict.fromkeys(NODES, "")

    def send(self, function: str, arg: list[Any], kwarg: Any, nodes: dict[str, str]) -> Answers[Any]:
        return Answers({node: self.answer(node, function, arg, kwarg or {}) for node in nodes}, {})

    def answer(self, node: str, function: str, arg: list[Any], kwarg: dict[str, Any]) -> Any:
        if function == "state.sls":
            given = inspect.signature(salt.modules.state.sls).bind(*arg, **kwarg).arguments
            if not given.get("test"):
                self.ca, self.environment = self.package_makes, given["kwargs"]["saltenv"]
        elif function == "qdevice.status":
            return {"connected": False, "reachable": bool(self.environment), "ca": self.trusted[node]}
        elif function == "qdevice.request":
            self.trusted[node] = arg[1]
        return self.ca

    def ready(self, test: bool = False) -> dict[str, Any]:
        module = load("_states/corosync.py", opts={"test": test})
        master = Master(Minion(vars(module)))
        master.send, master.prepare = self.send, lambda _nodes: Synced()
        master.run_options = lambda: {"saltenv": "prod"}
        module.master_of = lambda _dunders: master
        return module.device_ready("ready", NODES, "nova-db", DEVICE)


def test_a_blank_machine_gets_the_daemon_from_the_runs_environment_and_signs_once() -> None:
    site = Site()
    assert (site.ready(test=True)["result"], site.environment) == (None, "")
    assert (site.ready()["result"], site.environment) == (True, "prod")
    assert site.trusted == {"db1": "CA", "db2": "CA"}
    assert site.ready()["changes"] == {}


def test_a_daemon_without_a_ca_costs_the_nodes_no_certificate() -> None:
    site = Site(package_makes="")
    site.trusted = dict.fromkeys(NODES, "old CA")
    said = site.ready()
    assert said["result"] is False and "corosync-qnetd-certutil -i" in said["comment"]
    assert set(site.trusted.values()) == {"old CA"}
