"""Real Corosync, corosync-qdevice and corosync-qnetd with hadb's file and certificates; only systemd is faked."""

from __future__ import annotations

import os
from pathlib import Path

import chroots
import pytest
from corosync_pair import _START, NODES, Pair, _ip, pair, until

from hadb_core.corosync import corosync_conf, corosync_wanted, quorum
from hadb_core.host import Host
from hadb_core.ops import corosync, corosync_config
from support import load

pytestmark = [pytest.mark.timed, pytest.mark.skipif(os.geteuid() != 0, reason="needs root")]

ADDRESS, KEY = "10.40.0.30", bytes(range(256))
SETTINGS = {"port": 5405, "token": 1000, "consensus": 250, "crypto_cipher": "aes256", "crypto_hash": "sha256"}
RUN = "/run/corosync-qdevice"
LOG = {"logging.to_logfile": "yes", "logging.logfile": "/etc/corosync/log"}
DEVICE = {"quorum_device": {"address": ADDRESS, "mount_point": "/dbmnt"}}


class Site:
    """Both nodes, and a third machine that each reaches over a cable of its own."""

    def __init__(self, nodes: Pair) -> None:
        self.nodes = nodes
        third = nodes.namespace["third"] = f"corotest-{os.getpid()}-third"
        _ip("netns", "add", third)
        _ip("-n", third, "link", "add", "lan", "up", "type", "bridge")
        _ip("-n", third, "address", "add", f"{ADDRESS}/24", "dev", "lan")
        for number, node in enumerate(NODES, 1):
            own = nodes.namespace[node]
            _ip(
                "-n",
                third,
                "link",
                "add",
                node,
                "up",
                "master",
                "lan",
                "type",
                "veth",
                "peer",
                "name",
                "lan",
                "netns",
                own,
            )
            _ip("-n", own, "address", "add", f"10.40.0.{number}/24", "dev", "lan")
            _ip("-n", own, "link", "set", "lan", "up")
        (nodes.scratch / "third/qnetd").mkdir(parents=True)
        nodes.start(
            "third",
            _START.replace(
                "corosync -f",
                "sh -c 'mkdir /run/corosync-qnetd; corosync-qnetd-certutil -i && corosync-qnetd -f'",
            ),
        )
        del nodes.namespace["third"]
        self.third = third
        until(lambda: nodes.run_all("third")(["corosync-qnetd-tool", "-s"])["retcode"] == 0)

    def module(self, node: str):
        inside = self.nodes.run_all(node)

        def run_all(argv, **how):
            if argv[0] != "systemctl":
                return inside(argv, **how)
            if pid := inside(["cat", f"{RUN}/corosync-qdevice.pid"])["stdout"].strip():
                inside(["kill", pid])
                # Nobody collects it: the first process of the node is Corosync.
                until(lambda: inside(["ps", "-o", "state=", "-p", pid])["stdout"].strip() in ("", "Z"))
            inside(["mkdir", "-p", RUN])
            return inside(["corosync-qdevice" if argv[1] == "restart" else "true"], **how)

        found = load("_modules/qdevice.py", host=Host(run_all=run_all, find=str))
        # A copy for each node, which has its certificates in a folder of its own.
        found.qdevice = load("_utils/hadb_core/ops/qdevice.py")
        found.qdevice._NODE_DATABASE = self.nodes.scratch / node / "qdevice/net/nssdb"
        found.qdevice._DEVICE_DATABASE = self.nodes.scratch / node / "qnetd/nssdb"
        found.qdevice._listens = lambda *_: False
        return found

    def configure(self, **more) -> None:
        wanted = corosync_wanted.wanted("nova-db", NODES, {**SETTINGS, "settings": LOG, **more})
        for node in NODES:
            self.nodes.configure(node, corosync_conf.render(wanted), KEY)

    def reload(self, **more) -> None:
        self.configure(**more)
        corosync.reload(self.nodes.host("db1"))
        for node in NODES:
            self.module(node).follow()
        assert corosync.pending(self.nodes.host("db1"))["changes"] == {}

    def told(self, node: str) -> str:
        return self.nodes.run_all(node)(["corosync-quorumtool", "-s"])["stdout"]

    def has(self, node: str, members: int, quorate: bool) -> bool:
        said = " ".join(self.told(node).split())
        return f"Nodes: {members} " in said and f"Quorate: {'Yes' if quorate else 'No'}" in said

    def losses(self, node: str) -> int:
        return (self.nodes.scratch / node / "log").read_text().count("non-primary component")


@pytest.fixture(params=chroots.AFFORDED)
def site(request, tmp_path: Path, monkeypatch: pytest.MonkeyPatch):
    with pair(chroots.chroot(request.param), tmp_path) as nodes:
        monkeypatch.setattr(corosync_config, "configuration", (nodes.scratch / "db1/corosync.conf").read_text)
        made = Site(nodes)
        try:
            made.configure()
            for node in NODES:
                nodes.start(node)
            until(lambda: all(made.has(node, 2, True) for node in NODES))
            yield made
        finally:
            _ip("netns", "delete", made.third)


def certify(site: Site) -> None:
    third = site.module("third")
    for node in map(site.module, NODES):
        assert node.status("nova-db", ADDRESS)["ca"] == ""
        node.accept(third.sign("nova-db", node.request("nova-db", third.authority())))
        assert node.status("nova-db", ADDRESS)["ca"] == third.authority() != ""
        assert node.status("another", ADDRESS)["ca"] == ""


def test_it_comes_and_goes_twice_and_quorum_is_never_lost(site):
    before = [site.losses(node) for node in NODES]
    certify(site)
    for _ in range(2):
        site.reload(**DEVICE)
        until(lambda: "Total votes:      3" in site.told("db1") and not quorum.without_vote(site.told("db1")))
        assert site.module("db2").status("nova-db", ADDRESS)["connected"]
        site.reload()
    assert [site.losses(node) for node in NODES] == before
    site.nodes.kill("db2")
    until(lambda: site.has("db1", 1, True))


def test_in_a_split_the_node_with_the_database_keeps_quorum_and_a_lost_device_is_told(site):
    certify(site)
    site.reload(**DEVICE)
    # Not the lower id, which would win without the heuristics.
    assert site.nodes.run_all("db2")(["mount", "-t", "tmpfs", "none", "/dbmnt"])["retcode"] == 0
    before = site.losses("db2")
    for link in (0, 1):
        site.nodes.cut(link)
    until(lambda: site.has("db1", 1, False) and site.has("db2", 1, True))
    for link in (0, 1):
        site.nodes.heal(link)
    until(lambda: site.has("db1", 2, True) and not quorum.without_vote(site.told("db2")))
    site.nodes.kill("third")
    until(lambda: sorted(quorum.without_vote(site.told("db2"))) == ["db1", "db2"])
    assert site.has("db2", 2, True) and site.losses("db2") == before
