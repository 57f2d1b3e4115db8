"""A site's network files, given to hadb and to the real Netplan and networkd, which have to agree."""

from __future__ import annotations

import json

import host_chroot
import pytest
from scenario.wait import until

from documents import document
from hadb_core.errors import Refused
from hadb_core.heartbeat import heartbeat_networkd, heartbeat_plan, heartbeat_wanted
from hadb_core.heartbeat.heartbeat_managers import MANAGERS
from hadb_core.host import Host
from hadb_core.ops import heartbeat

SITE, LAN = "/etc/netplan/50-site.yaml", "eno1: {addresses: [192.0.2.11/24]}"
EVERY_CARD = "[Match]\nName=en*\n[Network]\nDHCP=yes\n"
NETWORKD = """netplan generate; mkdir -p /run/dbus; install -d -o systemd-network /run/systemd/netif
systemd-machine-id-setup; [ -e /run/dbus/pid ] || dbus-daemon --system
daemon="start-stop-daemon --exec /usr/lib/systemd/systemd-networkd"
$daemon --stop --oknodo --retry 30; $daemon --start --background"""


def netplan(*entries):
    return {SITE: f"network: {{version: 2, ethernets: {{{', '.join((LAN, *entries))}}}}}"}


def wanted(**settings):
    links = {name: node["links"][: 1 if settings else 2] for name, node in document()["nodes"].items()}
    return heartbeat_wanted.wanted(
        "db1", links, document()["heartbeat"] | {"interfaces": ["eno2", "eno3"]} | settings
    )


@pytest.fixture
def host(tmp_path):
    with host_chroot.running(tmp_path) as made:
        made.type(
            "for n in 1 2 3; do ip link add eno$n type veth peer name far$n; ip link set far$n up; done"
        )
        # No systemd runs here to say that networkd does.
        made.type("mkdir /run/bin; ln -s /bin/true /run/bin/systemctl")
        yield made


def boot(host, files):
    """Return what networkd says of the first cable's card, when it has started with these files."""
    for path, text in files.items():
        host.write(path, text)
    host.type(NETWORKD)

    def card():
        links = json.loads(host.run_all(["networkctl", "--json=short", "list"])["stdout"] or "{}").get(
            "Interfaces", []
        )
        is_settled = not any(one["AdministrativeState"] in ("pending", "initialized") for one in links)
        return is_settled and next((one for one in links if one["Name"] == "eno2"), None)

    return until(card, 30, "networkd does not start")


def facts(host, monkeypatch):
    node = Host(run_all=host.run_all, find=lambda name: None if name in ("ifup", "corosync") else name)
    host.type("ln -sf /nowhere /run/enabled")
    with monkeypatch.context() as patch:
        patch.setattr(heartbeat, "_ROOT", host.home)
        patch.setattr(heartbeat, "_NETWORKD_AT_BOOT", host.home / "run/enabled")
        return heartbeat.facts(node)


@pytest.mark.parametrize(
    ("files", "refusal"),
    [
        pytest.param({SITE: f"network:\n ethernets: {{{LAN}}}\n ethernets: {{eno9: {{mtu: 900}}}}"}, "", id="twice"),
        pytest.param(netplan("zz-all-en: {match: {name: en*}, dhcp4: true}"), "", id="installer's fallback"),
        pytest.param(netplan("eno2: {match: {name: eno2}, set-name: eno2, mtu: 9000}"), "", id="cloud-init's card"),
        pytest.param(netplan("eno2: {dhcp4: false}"), "", id="no dhcp"),
        pytest.param(netplan("all: {match: {name: en*}, dhcp4: true}"), "10-netplan-all.network", id="earlier pattern"),
        pytest.param(netplan("cards: {match: {driver: veth}}"), "10-netplan-cards.network", id="earlier driver"),
        pytest.param({"/etc/systemd/network/00-lan.network": EVERY_CARD}, "00-lan.network", id="networkd, earlier"),
        pytest.param({"/etc/systemd/network/80-lan.network": EVERY_CARD}, "", id="networkd, later"),
        pytest.param(netplan() | {"/run/systemd/network/08-lan.network": EVERY_CARD}, "08-lan.network", id="both"),
    ],
)  # fmt: skip
def test_hadb_refuses_the_files_that_would_leave_a_cable_without_its_address(
    host, monkeypatch, files, refusal
):
    boot(host, files)
    known = facts(host, monkeypatch)
    if refusal:
        with pytest.raises(Refused, match=f"eno2 is configured in /.*/{refusal}"):
            heartbeat_plan.plan(known, wanted())
    else:
        assert heartbeat_plan.plan(known, wanted())
    card = boot(host, MANAGERS[known["manager"]].render(wanted()))
    if refusal:
        assert card["NetworkFile"].endswith(refusal)
    else:
        until(lambda: "172.16.1.1/" in host.type("ip address show eno2"), 30, "the cable has no address")


def test_what_netplan_would_merge_into_a_cable_is_named(host, monkeypatch):
    boot(
        host, netplan() | {"/run/netplan/eno2.yaml": "network: {ethernets: {eno2: {dhcp4: yes, mtu: 9000}}}"}
    )
    with pytest.raises(Refused, match=r"eno2 is configured in Netplan \(ethernets.eno2.dhcp4\)"):
        heartbeat_plan.plan(facts(host, monkeypatch), wanted())


def test_a_file_that_netplan_refuses_is_named(host, monkeypatch):
    host.write(SITE, "network: {ethernets: {eno1: {adresses: []}}}")
    with pytest.raises(Refused, match=f" {SITE}:1.*unknown key 'adresses'"):
        facts(host, monkeypatch)


def test_the_site_may_have_a_vlan_on_a_cable(host, monkeypatch):
    vlan = {"/etc/netplan/95-vlan.yaml": "network: {vlans: {copy: {id: 7, link: eno2}}}"}
    boot(host, netplan() | vlan | heartbeat_networkd.for_netplan(wanted()))
    assert not heartbeat_plan.plan(facts(host, monkeypatch), wanted()).remarks


def test_netplan_makes_an_lacp_bond_of_hadbs_file(host):
    bond = wanted(mode="bond", bond=document()["heartbeat"]["bond"] | {"mode": "802.3ad"})
    host.write(*heartbeat_networkd.for_netplan(bond).popitem())
    made = host.type("netplan generate; cat /run/systemd/network/*").splitlines()
    assert {"Mode=802.3ad", "LACPTransmitRate=fast", "MIIMonitorSec=100ms", "Address=172.16.1.1/24"} <= set(
        made
    )
    assert made.count("Bond=bond1") == 2
