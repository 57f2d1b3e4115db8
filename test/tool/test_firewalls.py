"""Packets between two network namespaces, through real rules and through Debian's own firewalld and ufw."""

from __future__ import annotations

import re
import socket
import subprocess
import threading

import chroots
import pytest
import relay_pair
from scenario.wait import until

from documents import document
from hadb_core import host, process
from hadb_core.effects import ports
from hadb_core.ops import port_trial
from hadb_core.orch import open_ports
from hadb_core.port import sockets

_FRONT_ENDS = ("firewalld", "ufw", "dbus-daemon", "dbus-system-bus-common", "iproute2", "procps")
# A machine of its own: what it writes goes to a layer, and its processes end with this one.
_BOOT = """
mount -t tmpfs none "$2" && mkdir "$2/upper" "$2/work" "$2/root"
mount -t overlay none -o "lowerdir=$1,upperdir=$2/upper,workdir=$2/work" "$2/root"
mount -t proc none "$2/root/proc" && mount --rbind /dev "$2/root/dev" && mkdir -p "$2/root/run/dbus"
exec chroot "$2/root" sh -c 'dbus-daemon --system --fork && echo up && exec sleep 900'
"""
ALL = {"TCP 3306", "UDP 5404", "UDP 5405", "UDP 5406"}


class Pair:
    """db1 and db2, with a client network and two heartbeat links, of which the second has IPv6."""

    def __init__(self, monkeypatch) -> None:
        self.nodes = {"db1": relay_pair.Host(), "db2": relay_pair.Host()}
        self.run_all = dict.fromkeys(self.nodes, process.directly)
        self.settings = document()
        names = {node.id: name for name, node in self.nodes.items()}
        monkeypatch.setattr(socket, "gethostname", lambda: names.get(threading.get_native_id(), "db1"))
        for nic in ("vec0", "vec1", "vec2"):
            self.nodes["db1"].ip(f"link add {nic} type veth peer name {nic} netns {self.nodes['db2'].id}")
        for number, (name, node) in enumerate(self.nodes.items(), 1):
            node.ip(*(f"link set {nic} up" for nic in ("lo", "vec0", "vec1", "vec2")))
            node.ip(f"address add 192.0.2.{number}/24 dev vec0")
            self.settings["nodes"][name] |= {
                "address": f"192.0.2.{number}",
                "links": [f"10.0.1.{number}", f"fd02::{number}"],
            }

    def with_links(self) -> Pair:
        for number, node in enumerate(self.nodes.values(), 1):
            node.ip(
                f"address add 10.0.1.{number}/30 dev vec1", f"address add fd02::{number}/64 dev vec2 nodad"
            )
        return self

    def filter(self, name: str, *rules: str) -> None:
        chain = "type filter hook input priority 0; meta l4proto ipv6-icmp accept; " + "; ".join(rules)
        self.nodes[name].does(
            subprocess.check_call, ["nft", f"table inet site {{ chain input {{ {chain}; }}; }}"]
        )

    def tried(self):
        jobs = {
            name: node.thread.submit(port_trial.trial, host.Host(run_all=self.run_all[name]), self.settings)
            for name, node in self.nodes.items()
        }
        return {name: {"ports": job.result(120)} for name, job in jobs.items()}

    def not_open(self):
        """Return the outcomes other than "open", by node and port."""
        return {
            (name, one["port"]): one["outcome"]
            for name, known in self.tried().items()
            for one in known["ports"]["tried"]
            if one["outcome"] != "open"
        }

    def remedy(self) -> str:
        """Return the command of the one finding."""
        (found,) = open_ports.blocked(self.settings, self.tried())
        assert found.node == "db2"
        return re.findall("`(.*?)`", found.remedy)[0]


@pytest.fixture
def pair(monkeypatch):
    made = Pair(monkeypatch)
    yield made
    for node in made.nodes.values():
        node.thread.shutdown()


@pytest.fixture
def shell(pair, tmp_path):
    """Give db2 Debian's firewalls, none of them running, and return what runs a command there."""
    root = chroots.with_packages("trixie", _FRONT_ENDS)
    argv = ["unshare", "--mount", "--pid", "--fork", "--kill-child", "sh", "-ec", _BOOT, "-", root, tmp_path]
    with pair.nodes["db2"].does(lambda: subprocess.Popen(argv, stdout=subprocess.PIPE)) as machine:
        try:
            assert machine.stdout.readline() == b"up\n"
            first = subprocess.check_output(["pgrep", "-P", str(machine.pid)], text=True).strip()
            enter = ["nsenter", "--target", first, "--mount", "--pid", "--net", "--root", "--wd"]
            pair.run_all["db2"] = lambda words, **how: process.directly([*enter, *words], **how)
            yield lambda command: subprocess.run([*enter, "sh", "-c", command], check=True, timeout=120)
        finally:
            machine.kill()


def test_ports_without_a_listener_or_a_firewall_are_open(pair):
    assert pair.with_links().not_open() == {}


@pytest.mark.parametrize(
    "verdict",
    ["drop", "reject", "reject with icmpx admin-prohibited", "meta l4proto tcp reject with tcp reset; drop"],
)
def test_each_way_to_refuse_is_found_on_the_node_that_refuses(pair, verdict):
    pair.with_links().filter("db2", verdict)
    assert pair.not_open() == {("db2", port): "blocked" for port in ALL}


def test_stateful_firewalls_need_no_rule_for_the_relay(pair):
    for name in pair.with_links().nodes:
        pair.filter(
            name, "ct state established accept", "tcp dport 3306 accept", "udp dport 5405 accept", "drop"
        )
    assert pair.not_open() == {(name, "UDP 5406"): "blocked" for name in pair.nodes}


def test_links_without_addresses_are_said_not_to_be_tried(pair):
    assert pair.not_open() == {
        (name, port): "no address" for name in pair.nodes for port in ALL - {"TCP 3306"}
    }


def test_a_link_that_carries_nothing_is_not_taken_for_a_firewall(pair, monkeypatch):
    monkeypatch.setattr(port_trial, "PEER_BEGINS", 3)
    # Both then send to a MAC address that the other does not have.
    for node in pair.with_links().nodes.values():
        node.ip("link set vec1 arp off")
    facts = pair.tried()
    assert not list(open_ports.blocked(pair.settings, facts))
    assert [one.node for one in open_ports.silent_links(pair.settings, facts)] == ["db1", "db2"]


def test_a_server_on_the_port_keeps_it_and_sees_nothing(pair):
    with pair.nodes["db2"].does(socket.create_server, ("", 3306)) as server:
        assert pair.with_links().not_open() == {}
        assert not sockets.with_waiting([server])


def test_a_node_with_corosync_on_a_link_is_left_alone(pair):
    node = pair.with_links().nodes["db2"]
    assert node.does(port_trial.is_unbuilt, pair.settings)
    with node.does(socket.socket, socket.AF_INET, socket.SOCK_DGRAM) as corosync:
        corosync.bind(("10.0.1.2", 5405))
        assert not node.does(port_trial.is_unbuilt, pair.settings)


@pytest.mark.parametrize(("verdict", "why"), [("accept", ""), ("drop", "no answer"), ("reject", "rejected")])
def test_a_quorum_device_without_its_daemon_is_told_from_one_behind_a_filter(pair, verdict, why):
    pair.with_links().filter("db2", f"tcp dport 5403 {verdict}")
    for address in ("10.0.1.2", "fd02::2"):
        assert pair.nodes["db1"].does(ports.connect, address, 5403, False) == why


def test_the_remedy_for_nftables_works(pair):
    pair.with_links().filter("db2", "drop")
    pair.nodes["db2"].does(subprocess.check_call, ["sh", "-c", pair.remedy()])
    assert pair.not_open() == {}


@pytest.mark.parametrize(
    ("start", "reload", "begins"),
    [
        (
            "firewall-offline-cmd --zone=internal --add-interface=vec2 && firewalld && "
            "until firewall-cmd --state; do sleep 1; done",
            "firewall-cmd --reload",
            "firewall-cmd --permanent --add-port=3306/tcp",
        ),
        ("ufw --force enable", "ufw reload", "ufw allow 3306/tcp"),
    ],
    ids=["firewalld", "ufw"],
)
def test_a_stock_firewall_is_refused_and_its_remedy_outlasts_a_reload(pair, shell, start, reload, begins):
    pair.with_links()
    shell(start)
    assert pair.not_open() == {("db2", port): "blocked" for port in ALL - {"UDP 5404"}}
    remedy = pair.remedy()
    assert remedy.startswith(begins)
    shell(remedy)
    assert pair.not_open() == {}
    shell(reload)
    assert pair.not_open() == {}


def test_a_node_has_only_its_own_ipv6_addresses_although_it_may_bind_any(pair):
    node = pair.with_links().nodes["db1"]
    node.does(
        subprocess.check_call, ["sysctl", "-q", "net.ipv6.ip_nonlocal_bind=1", "net.ipv4.ip_nonlocal_bind=1"]
    )
    asked = ("fd02::1", "fd02:0::1", "fd02::50", "10.0.1.1", "192.0.2.50")
    assert [node.does(sockets.is_local, one) for one in asked] == [True, True, False, True, False]
    node.ip("address add fd02::50/64 dev vec2")
    until(lambda: node.does(sockets.is_local, "fd02::50"), 30, "the address stays tentative", 0.05)
