"""What only the monitor can see: it publishes, Pacemaker decides, and nothing that is planted or stale does harm."""

from __future__ import annotations

import datetime
import re
import shlex
import time
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import NamedTuple

from cryptography import x509
from cryptography.hazmat.primitives import hashes, serialization
from cryptography.hazmat.primitives.asymmetric import ec

from hadblab import ssh
from scenario import budgets
from scenario.at_once import of_each
from scenario.budgets import Budget
from scenario.faults import count_arp, injections
from scenario.faults.faults import CALM, DEVICES, PIDS, strike
from scenario.faults.faults_network import lose_clients
from scenario.faults.faults_patience import ridden_out
from scenario.lab import ARRAY_CARD, ROUTER, Lab
from scenario.scenario import FAILOVER, Scenario
from scenario.stage import Stage, clean_up
from scenario.wait import until

# Seconds within which the status names a fault.
_REPORTED = 30.0
# A link counts as steady a minute after its return.
_STEADY = 120.0
_PATHS_AWAY = 45.0
_MOST_ARP = 5
_MIGRATION_THRESHOLD = 3
_CERTIFICATE = "/etc/hadb/expiring.pem"
_CERTIFICATE_SECONDS = 60
_CONFIG = "/etc/hadb/my.cnf"
_OF_ROOT = "/root/precious"


def status(stage: Stage, node: str) -> str:
    """Return a node's ``hadb-status``."""
    return stage.lab.ask(node, "hadb-status", check=False, timeout=60).stdout.strip()


def wait_status(stage: Stage, node: str, pattern: str, seconds: float = _REPORTED) -> None:
    """Wait until a node's ``hadb-status`` matches."""
    until(
        lambda: re.search(pattern, status(stage, node)),
        seconds,
        lambda: f"not {pattern}: {status(stage, node)}",
        1,
    )


def wait_ok(stage: Stage) -> None:
    """Wait until the pair is well, also after a scenario in which a link was lost."""
    wait_status(stage, stage.active, "^OK: ", _STEADY)


def plant_socket(stage: Stage) -> None:
    """A scratch server's socket lies on the passive node: that node speaks for no VIP."""
    lab = stage.lab
    wait_ok(stage)
    socket = lab.database["socket"]
    bind = f"import socket; socket.socket(socket.AF_UNIX).bind('{socket}')"
    lab.ask(stage.passive, f"python3 -c {shlex.quote(bind)}")
    try:
        sources = {packet.source for packet in _arp_of(stage, stage.passive, 15)}
        assert sources and sources.isdisjoint(lab.addresses), sources
        assert status(stage, stage.active).startswith("OK: ")
    finally:
        lab.ask(stage.passive, f"rm {socket}")


def count_announcements(stage: Stage) -> None:
    """After a switchover the new node announces its VIPs, and hadb sends at most five ARP packets a second."""
    lab = stage.lab
    lab.ask(stage.active, f"crm node standby {stage.active}")
    try:
        sent = _arp_of(stage, stage.passive, 30)
        stage.wait_home(stage.passive)
    finally:
        lab.ask(stage.active, f"crm node online {stage.active}")
    assert {packet.source for packet in sent} >= set(lab.addresses), sent
    # The kernel resolves the router once, to answer the first client. On the wire that looks like a reminder.
    kernels = [one for one in sent if one.source in lab.addresses and one.target == ROUTER]
    most = min(_most_in_a_second([packet for packet in sent if packet is not one]) for one in kernels)
    assert most <= _MOST_ARP, sent


class _Arp(NamedTuple):
    at: float
    source: str
    target: str


def _most_in_a_second(sent: list[_Arp]) -> int:
    return max(sum(first.at <= packet.at < first.at + 0.95 for packet in sent) for first in sent)


def _arp_of(stage: Stage, node: str, seconds: int) -> list[_Arp]:
    """Return a node's ARP broadcasts, as a third machine hears them."""
    lab = stage.lab
    mac = lab.ask(node, f"cat /sys/class/net/{lab.vip['interface']}/address").stdout.strip()
    program = shlex.quote(Path(count_arp.__file__).read_text(encoding="utf-8"))
    heard = lab.ask(
        lab.array, f"python3 -c {program} {ARRAY_CARD} {mac} {seconds}", timeout=seconds + 30
    ).stdout
    return [_Arp(float(at), source, target) for at, source, target in map(str.split, heard.splitlines())]


def drop_port(stage: Stage) -> None:
    """The active node drops what the database's port sends, as a firewall would: the status names it."""
    lab = stage.lab
    rule = f"ipproto tcp sport {lab.database['port']} blackhole"
    wait_ok(stage)
    lab.ask(stage.active, f"ip rule add {rule}")
    try:
        wait_status(stage, stage.active, f"^WARNING: .*{stage.passive} cannot connect to port")
    finally:
        lab.ask(stage.active, f"ip rule delete {rule}")
    stage.wait_served(time.monotonic())
    wait_ok(stage)


def lose_gateway(stage: Stage) -> None:
    """The gateway is gone for both nodes while the rack answers: the status names it, and nothing moves."""
    lab, gateway = stage.lab, "10.20.0.254"
    server, card = stage.server(stage.active), lab.vip["interface"]
    outages = lab.runner("history")["history"]
    lab.ask(lab.array, f"ip address add {gateway}/24 dev {ARRAY_CARD}")
    # The monitor reads the routes at its start, and then once a minute.
    route = f"ip route {{}} default via {gateway} dev {card}; systemctl restart hadb-monitor"
    try:
        of_each(lab.nodes, lambda node: lab.ask(node, route.format("add")))
        stage.watch(CALM)
        wait_ok(stage)
        lab.ask(lab.array, f"ip address delete {gateway}/24 dev {ARRAY_CARD}")
        wait_status(stage, stage.active, f"^WARNING: .*{gateway} does not answer")
        stage.watch(2 * CALM)
        assert stage.server(stage.active) == server, "the server was restarted or moved"
        assert lab.runner("history")["history"] == outages, "the history has an outage that never happened"
    finally:
        of_each(lab.nodes, lambda node: lab.ask(node, route.format("delete")))


def expire_certificate(stage: Stage) -> None:
    """The server's certificate expires while it runs: clients that verify it fail, and the status names it."""
    lab, restart = stage.lab, "crm_resource --restart --resource db-server"
    verified = (
        f"mariadb --no-defaults --host=localhost --protocol=tcp --user=nobody --ssl-ca={_CERTIFICATE} "
        "--ssl-verify-server-cert 2>&1 </dev/null"
    )
    wait_ok(stage)
    ssh.send(lab.run, stage.active, _expiring(), "tee", _CERTIFICATE)
    settings = f"ssl_cert = {_CERTIFICATE}\\nssl_key = {_CERTIFICATE}\\n"
    lab.ask(stage.active, f"cp -a {_CONFIG} {_CONFIG}.was && printf '{settings}' >>{_CONFIG}")
    try:
        lab.ask(stage.active, restart, timeout=FAILOVER)
        assert "expired" not in lab.ask(stage.active, f"{verified} || true").stdout
        wait_status(stage, stage.active, f"^WARNING: .*{_CERTIFICATE} expires within a day")
        until(
            lambda: "expired" in lab.ask(stage.active, verified, check=False).stdout,
            2 * _CERTIFICATE_SECONDS,
            "clients go on accepting the certificate",
            1,
        )
        wait_status(stage, stage.passive, f"^WARNING: .*certificate {_CERTIFICATE} on {stage.active} expired")
    finally:
        lab.ask(stage.active, f"mv {_CONFIG}.was {_CONFIG}; rm {_CERTIFICATE}; {restart}", timeout=FAILOVER)
    stage.wait_home(stage.active)


def _expiring() -> bytes:
    key, now = ec.generate_private_key(ec.SECP256R1()), datetime.datetime.now(datetime.timezone.utc)
    name = x509.Name([x509.NameAttribute(x509.NameOID.COMMON_NAME, "localhost")])
    begin, end = now - datetime.timedelta(days=1), now + datetime.timedelta(seconds=_CERTIFICATE_SECONDS)
    made = x509.CertificateBuilder(name, name, key.public_key(), 1, begin, end).sign(key, hashes.SHA256())
    pem = serialization.Encoding.PEM
    private = key.private_bytes(pem, serialization.PrivateFormat.PKCS8, serialization.NoEncryption())
    return private + made.public_bytes(pem)


def lose_clients_after_a_move(stage: Stage) -> None:
    """An operator's move is named while it holds the database; once it has expired, a lost client network moves it."""
    lab = stage.lab
    wait_ok(stage)
    # Pacemaker writes no preference for the node that has the resource already.
    ending = lab.ask(stage.active, "date --date='20 seconds' '+%F %T %:z'").stdout.strip()
    preference = (
        '<rsc_location id="cli-prefer-db" rsc="db"><rule id="cli-prefer-rule-db" score="INFINITY">'
        f'<expression id="cli-prefer-expr-db" attribute="#uname" operation="eq" value="{stage.active}"/>'
        f'<date_expression id="cli-prefer-lifetime-end-db" operation="lt" end="{ending}"/></rule></rsc_location>'
    )
    lab.ask(stage.active, f"cibadmin --create --scope constraints --xml-text '{preference}'")
    try:
        wait_status(stage, stage.active, "would not move the database: `crm resource clear db`")
        wait_ok(stage)
        lose_clients(stage)
    finally:
        lab.ask(stage.passive, "crm_resource --clear --resource db")


@contextmanager
def without_salt(lab: Lab) -> Iterator[None]:
    """Have no minion run on either node, and its cache out of the way."""
    away = "systemctl stop salt-minion && mv /var/cache/salt /var/cache/salt.away"
    back = "rm -rf /var/cache/salt && mv /var/cache/salt.away /var/cache/salt && systemctl start salt-minion"
    of_each(lab.nodes, lambda node: lab.ask(node, away, timeout=FAILOVER))
    try:
        yield
    finally:
        of_each(lab.nodes, lambda node: lab.ask(node, back))
        lab.wait_minions()


def lose_clients_without_salt(stage: Stage) -> None:
    """No minion runs and its cache is gone: the monitor starts, the status is true, and a lost client network moves."""
    with without_salt(stage.lab):
        of_each(stage.lab.nodes, lambda node: stage.lab.ask(node, "systemctl restart hadb-monitor"))
        stage.watch(CALM)
        wait_ok(stage)
        lose_clients(stage)


def crash_beside_a_cut_off_peer(stage: Stage) -> None:
    """The server crashes as often as would move it, while the passive node has no client network: it stays."""
    lab = stage.lab
    wait_ok(stage)
    lab.verb("cut", "mgmt", stage.passive)
    wait_status(stage, stage.active, f"{stage.passive} cannot take over: the client network")
    # Pacemaker counts a crash once or twice, so only this many are sure to reach the threshold.
    for _ in range(_MIGRATION_THRESHOLD):
        strike(stage, injections.killed_server(stage.lab))
        stage.wait_home(stage.active)
    stage.watch(CALM)
    assert not any(one.held for one in stage.seen(stage.passive)), "it was on the passive node"
    lab.verb("heal", "mgmt")
    clean_up(lab, lab.fences)


def lose_paths_without_a_bmc(stage: Stage) -> None:
    """The active node's BMC is down, so nobody could take over: the loss of its paths for 45 s is ridden out."""
    lab = stage.lab
    wait_ok(stage)
    with ridden_out(stage, "lost every path"):
        lab.verb("cut", "bmc", stage.active)
        for network in ("san1", "san2"):
            lab.verb("cut", network, stage.active)
        time.sleep(_PATHS_AWAY)
        for network in ("san1", "san2"):
            lab.verb("heal", network, stage.active)
    lab.verb("heal", "bmc", stage.active)
    clean_up(lab, lab.fences)


def plant_links(stage: Stage) -> None:
    """The server's account leaves links and FIFOs under the names that root uses, and the server hangs."""
    lab = stage.lab
    links = " ".join(f"{lab.datadir}/{name}" for name in (".hadb-monitor", ".hadb-backup"))
    plant = (
        f"for name in {links}; do ln -sf {_OF_ROOT} $name; done; ln -sf {_OF_ROOT}.new {lab.datadir}/.hadb-unlogged; "
        f"rm {lab.database['pid_file']}; mkfifo {lab.database['pid_file']}"
    )
    lab.ask(stage.active, f"echo precious >{_OF_ROOT}; runuser -u mysql -- sh -ec {shlex.quote(plant)}")
    try:
        # Not the drill's fault, which finds the server by the pid file.
        strike(stage, f"kill -STOP {PIDS}")
        stage.wait_home(stage.active)
        assert lab.ask(stage.active, f"head -c 99 {_OF_ROOT}*").stdout == "precious\n"
    finally:
        lab.ask(
            stage.active,
            f"rm -f {links} {_OF_ROOT}*; rm {lab.datadir}/.hadb-unlogged; touch {lab.datadir}/.hadb-unlogged",
        )


_BY_SAN = {"explained": DEVICES, "cases": ("N5",), "eyes": "san1"}
SCENARIOS = (
    Scenario("socket file on the passive", plant_socket),
    Scenario("announcements after a switchover", count_announcements, budget=budgets.FAILOVER),
    Scenario("port dropped by the active", drop_port, budget=budgets.FAILOVER),
    Scenario("gateway of both lost", lose_gateway),
    Scenario("certificate expires", expire_certificate, budget=budgets.FAILOVER),
    Scenario("links in the data directory", plant_links, budget=budgets.FAILOVER, explained=("db-server",)),
    Scenario(
        "paths of the active lost, its bmc too",
        lose_paths_without_a_bmc,
        budget=Budget(work=45, fault=_PATHS_AWAY),
        explained=DEVICES,
    ),
    Scenario(
        "clients of the active lost after a move",
        lose_clients_after_a_move,
        budget=budgets.LOST_CLIENTS,
        **_BY_SAN,
    ),
    Scenario(
        "clients of the active lost without salt",
        lose_clients_without_salt,
        budget=budgets.LOST_CLIENTS,
        **_BY_SAN,
    ),
    Scenario(
        "crashes beside a cut-off passive",
        crash_beside_a_cut_off_peer,
        budget=Budget(work=45),
        explained=("db-server", *DEVICES),
        eyes="san1",
    ),
)
