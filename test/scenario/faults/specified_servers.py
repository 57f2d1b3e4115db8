"""Blank nodes become the specification's servers: a root on LVM, NICs that can form an LACP bond, and a VLAN."""

from __future__ import annotations

from hadblab import ssh
from scenario.at_once import of_each
from scenario.faults import booted
from scenario.lab import ARRAY_CARD, BEHIND, Lab

DISKS_MIB = [booted.BOOT_MIB, booted.SYSTEM_MIB]
CLIENT_NETWORK = {"kind": "bridge", "subnet": "10.40.0.0/24", "host": "10.40.0.1"}
VLAN, HEARTBEAT = "vlan40", ("hb1", "hb2")
GROUP = "sys-vg"
OFFERED = (*booted.OFFERED, "ethtool")
_UNIT = """[Unit]
DefaultDependencies=no
After=systemd-modules-load.service systemd-udevd.service
Before=network-pre.target
Wants=network-pre.target
[Service]
Type=oneshot
RemainAfterExit=yes
ExecStart=/bin/sh -e /etc/hadb-lab/wiring
[Install]
WantedBy=multi-user.target
"""
# The kernel's own cards report no speed, so they do not aggregate. A veth does, and tc joins its far end to the card.
_CABLES = """for n in 1 2; do
  ip link add name hb$n type veth peer name far$n
  ethtool --offload hb$n tx off
  sysctl -q net.ipv6.conf.vec$n.disable_ipv6=1 net.ipv6.conf.far$n.disable_ipv6=1
  for way in "vec$n far$n" "far$n vec$n"; do
    set -- $way
    ip link set $1 up
    tc qdisc add dev $1 ingress
    tc filter add dev $1 ingress matchall action mirred egress redirect dev $2
  done
done
"""
# This machine's kernel has no VLANs, so the array is the switch that tags the clients' network.
_TRUNK = f"""ip link add link {ARRAY_CARD} name tagged type vlan id 40
ip link add name switch type bridge forward_delay 0 mcast_snooping 0
for port in tagged vec3; do ip link set $port master switch; done
for nic in {ARRAY_CARD} tagged vec3 switch; do ip link set $nic up; done
"""
_NETPLAN = f"""umask 077; sed -i 's/routes: .*\\]/dhcp4: false/' /etc/netplan/50-site.yaml
echo 'network: {{version: 2, vlans: {{{VLAN}: {{id: 40, link: vec0, addresses: [10.40.0.NUMBER/24],
  routes: [{{to: {BEHIND}, via: 10.40.0.2}}]}}}}}}' >/etc/netplan/55-vlan.yaml"""


def prepare(lab: Lab) -> None:
    """Rebuild blank nodes that have Netplan and are offered :data:`OFFERED`, and boot them."""
    _wire(lab, lab.array, _TRUNK)
    lab.ask(lab.array, "systemctl start lab-wiring")

    def rebuild(node: str) -> None:
        booted.install(lab, node, "ethtool")
        _wire(lab, node, _CABLES)
        lab.ask(node, _NETPLAN.replace("NUMBER", lab.pillar["nodes"][node]["address"].rpartition(".")[2]))
        booted.move_root(lab, node, "/dev/ubdd", GROUP)

    of_each(lab.nodes, rebuild)
    booted.boot(lab, GROUP)


def _wire(lab: Lab, node: str, script: str) -> None:
    for path, text in {
        "/etc/hadb-lab/wiring": script,
        "/etc/systemd/system/lab-wiring.service": _UNIT,
    }.items():
        ssh.send(lab.run, node, text.encode(), "install", "-Dm644", "/dev/stdin", path)
    lab.ask(node, "systemctl enable lab-wiring")
