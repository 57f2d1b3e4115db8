"""What is read of a node's interfaces, and what is run to change one."""

from __future__ import annotations

import json
from pathlib import Path
from typing import Any

import pytest
from inline_snapshot import snapshot

from documents import changed, document
from hadb_core.errors import CommandFailed, Refused, Unreadable
from hadb_core.host import Host
from hadb_core.ops import corosync_program, heartbeat
from refusal import refused

LINKS = (Path(__file__).parent / "fixtures/links.json").read_text()


class Node:
    def __init__(self, monkeypatch: pytest.MonkeyPatch, tmp_path: Path) -> None:
        self.ran: list[str] = []
        self.answers: dict[str, tuple[int, str]] = {
            "ip -json -details address show": (0, LINKS),
            "ip -4 -json route show default": (
                0,
                json.dumps([{"dev": "eth0"}, {"nexthops": [{"dev": "eth9"}, {}]}]),
            ),
            "ip -6 -json route show default": (1, ""),
        }
        self.host = Host(run_all=self.run_all, find=str)
        self.interfaces = tmp_path / "interfaces"
        self.drop_in = tmp_path / "interfaces.d/hadb-heartbeat"
        self.drop_in.parent.mkdir()
        self.interfaces.write_text("auto lo\niface lo inet loopback\nsource /etc/network/interfaces.d/*\n")
        (self.drop_in.parent / "other").write_text("auto eth7\niface eth7 inet dhcp\n")
        self.netplan, self.networkd = tmp_path / "etc/netplan", tmp_path / "network"
        for directory in (self.netplan, self.networkd):
            directory.mkdir(parents=True)
        monkeypatch.setattr(heartbeat, "_ROOT", tmp_path)
        monkeypatch.setattr(heartbeat.heartbeat_networkd, "NETPLAN", str(self.netplan / "90-hadb.yaml"))
        monkeypatch.setattr(heartbeat.heartbeat_networkd, "NETWORKD", str(self.networkd / "05-hadb"))
        monkeypatch.setattr(heartbeat, "_NETWORKD_AT_BOOT", tmp_path / "enabled")
        monkeypatch.setattr(heartbeat, "_ADDRESS_SECONDS", 0)
        monkeypatch.setattr(heartbeat, "_INTERFACES", self.interfaces)
        monkeypatch.setattr(heartbeat.heartbeat_ifupdown, "PATH", str(self.drop_in))
        monkeypatch.setattr(corosync_program, "running", lambda _: False)

    def run_all(self, argv: list[str], **_: Any) -> dict[str, Any]:
        self.ran.append(" ".join(argv))
        code, out = self.answers.get(self.ran[-1].partition(" --root-dir")[0], (0, ""))
        return {"retcode": code, "stdout": out, "stderr": ""}


@pytest.fixture
def node(monkeypatch, tmp_path):
    return Node(monkeypatch, tmp_path)


def test_the_facts_name_links_routes_and_who_declares_an_interface(node):
    facts = heartbeat.facts(node.host)
    assert facts["default_routes"] == ["eth0", "eth9"] and facts["files"] == {}
    assert facts["declared"]["eth7"].endswith("other") and facts["links"]
    assert facts["corosync_running"] is False


def test_a_network_that_is_not_ifupdown_s_is_refused(node, monkeypatch, tmp_path):
    node.interfaces.write_text("auto lo\n")
    with refused(
        Refused,
        "{tmp}/interfaces does not read /etc/network/interfaces.d. What to do: add Debian's line `source /etc/network/interfaces.d/*` to it",
        tmp=tmp_path,
    ):
        heartbeat.facts(node.host)
    node.interfaces.unlink()
    with refused(
        Refused,
        "this node's network is managed by none of ifupdown, Netplan and systemd-networkd. What to do: configure the direct cables by hand and set hadb:heartbeat:manage to false",
    ):
        heartbeat.facts(node.host)


def test_an_answer_of_ip_that_is_not_json_is_an_error(node):
    node.answers["ip -json -details address show"] = (0, "garbage")
    with pytest.raises(Unreadable):
        heartbeat.facts(node.host)


def test_the_drop_in_is_replaced_whole(node):
    for text in ("one\n", "two\n"):
        heartbeat.write_file(node.host, str(node.drop_in), text)
    assert node.drop_in.read_text() == "two\n"
    assert sorted(path.name for path in node.drop_in.parent.iterdir()) == ["hadb-heartbeat", "other"]


def test_the_effects_run_what_they_say(node):
    heartbeat.up(node.host, "eth1")
    heartbeat.down(node.host, "eth1")
    heartbeat.link_up(node.host, "eth1")
    heartbeat.enslave(node.host, "bond1", "eth1")
    heartbeat.bond_options(node.host, "bond1", {"arp_interval": "200"})
    assert node.ran == snapshot(
        [
            "ifup --force eth1",
            "ifdown --force eth1",
            "ip link set dev eth1 up",
            "ip link set dev eth1 down",
            "ip link set dev eth1 master bond1",
            "ip link set dev bond1 type bond arp_interval 200",
        ]
    )


def test_a_missing_program_is_an_error(node):
    node.host = Host(find=lambda _: None)
    with refused(CommandFailed, "`ip link set dev eth1 up` exited with code 127: ip is not installed"):
        heartbeat.link_up(node.host, "eth1")


@pytest.mark.parametrize(
    ("change", "found"),
    [
        (
            {},
            snapshot(
                [
                    {
                        "found": "vec2 has the address fd00:1::1/64, which is not hadb's",
                        "remedy": "configure it by hand and set hadb:heartbeat:manage to false, or give hadb another interface",
                    }
                ]
            ),
        ),
        ({"manage": False}, snapshot([])),
        (
            {"interfaces": ["eth0", "vec2"]},
            snapshot(
                [
                    {
                        "found": "the default route goes over eth0; hadb needs interfaces of its own for the heartbeat",
                        "remedy": "configure it by hand and set hadb:heartbeat:manage to false, or give hadb another interface",
                    }
                ]
            ),
        ),
    ],
)
def test_what_stands_against_the_cables_is_told_beforehand(node, monkeypatch, change, found):
    monkeypatch.setattr(heartbeat.socket, "gethostname", lambda: "db1")
    settings = document()
    settings["heartbeat"] = {**settings["heartbeat"], **change}
    links = json.loads(LINKS)
    node.answers["ip -json -details address show"] = (
        0,
        json.dumps([*links, {"ifname": "eth0", "flags": ["UP"]}]),
    )
    assert heartbeat.check(node.host, settings) == found
    assert not any(words.startswith(("ifup", "ifdown", "ip link set")) for words in node.ran)


def test_the_cables_are_looked_for_by_the_node_s_own_names(node, monkeypatch):
    monkeypatch.setattr(heartbeat.socket, "gethostname", lambda: "db1")
    settings = changed("nodes:db1:interfaces", {"vec1": "ens2f0"})
    (told,) = heartbeat.check(node.host, settings)
    assert told["found"].startswith("interface ens2f0 does not exist")


def test_a_network_that_hadb_cannot_configure_is_found_before_anything_is_touched(node, monkeypatch):
    monkeypatch.setattr(heartbeat.socket, "gethostname", lambda: "db1")
    node.interfaces.unlink()
    assert heartbeat.check(node.host, document()) == snapshot(
        [
            {
                "found": "this node's network is managed by none of ifupdown, Netplan and systemd-networkd",
                "remedy": "configure the direct cables by hand and set hadb:heartbeat:manage to false",
            }
        ]
    )


def test_the_cables_go_to_what_configures_the_other_interfaces_and_then_stay_there(node, tmp_path):
    (node.drop_in.parent / "other").unlink()
    assert heartbeat.facts(node.host)["manager"] == "ifupdown"
    (tmp_path / "enabled").symlink_to("/nowhere")
    link = {
        "Name": "eth5",
        "NetworkFile": "/etc/systemd/network/10-lan.network",
        "AdministrativeState": "configured",
    }
    node.answers["networkctl --json=short list"] = (0, json.dumps({"Interfaces": [link]}))
    assert heartbeat.facts(node.host)["manager"] == "systemd-networkd"
    site = "network: {version: 2, ethernets: {vec1: {dhcp4: true, mtu: 9000}}}"
    (node.netplan / "50-cloud-init.yaml").write_text(site)
    node.answers["netplan get"] = (0, site)
    facts = heartbeat.facts(node.host)
    assert (facts["manager"], facts["declared"]["vec1"]) == ("Netplan", "Netplan (ethernets.vec1.dhcp4)")
    assert facts["applied"] == {"eth5": link["NetworkFile"]}
    node.drop_in.write_text("auto vec1\n")
    assert heartbeat.facts(node.host)["manager"] == "ifupdown"


def test_netplan_reads_its_file_before_it_counts_and_is_never_applied(node):
    node.interfaces.unlink()
    ours = node.netplan / "90-hadb.yaml"
    heartbeat.write_file(node.host, str(ours), "network: {version: 2}\n")
    heartbeat.up(node.host, "cable")
    heartbeat.down(node.host, "cable")
    assert ours.stat().st_mode & 0o777 == 0o600
    assert [line.partition(" --root-dir")[0] for line in node.ran] == [
        "netplan get", "netplan generate", "systemctl start systemd-networkd", "networkctl reload", "ip address flush dev cable",
    ]  # fmt: skip
    heartbeat.write_file(node.host, str(ours), "")
    assert not ours.exists()


def test_a_file_that_netplan_refuses_stops_a_build_but_no_running_cluster(node, monkeypatch):
    (node.netplan / "90-hadb.yaml").write_text("network: {version: 2}")
    node.answers["netplan get"] = (1, "")
    with pytest.raises(Refused, match="Netplan does not accept"):
        heartbeat.facts(node.host)
    monkeypatch.setattr(corosync_program, "running", lambda _: True)
    assert "Netplan does not accept" in heartbeat.facts(node.host)["unknown"][0]
