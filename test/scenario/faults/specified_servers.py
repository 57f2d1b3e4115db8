"""Blank nodes become the specification's servers: a root on LVM, NICs that can form an LACP bond, and a VLAN."""

from __future__ import annotations

from hadblab import ssh, uml
from scenario import debian
from scenario.at_once import of_each
from scenario.formula.interrupt import wait_minions
from scenario.formula.salt_result import failed
from scenario.lab import ARRAY_CARD, BEHIND, Lab
from scenario.stage import WHOLE_SECONDS, wait_whole
from scenario.wait import until

DISKS_MIB = [256, 6144]
CLIENT_NETWORK = {"kind": "bridge", "subnet": "10.40.0.0/24", "host": "10.40.0.1"}
VLAN, HEARTBEAT = "vlan40", ("hb1", "hb2")
PACKAGES = ("busybox", "ethtool")
# The lab's image has removed their hooks.
_WITH_HOOKS = "udev kmod initramfs-tools-core klibc-utils"
_ROOT = "/dev/mapper/sys--vg-root"
_SECONDS = 600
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
_MOVE_ROOT = f"""set -e; apt-get -qq install lvm2; apt-get -qq install --reinstall {_WITH_HOOKS}
release=$(uname -r); touch /boot/vmlinuz-$release
vgcreate sys-vg /dev/ubdd
lvcreate --name root --size 5G sys-vg; lvcreate --name home --extents 100%FREE sys-vg
mkfs.ext4 -q /dev/sys-vg/root; mkfs.ext4 -q /dev/sys-vg/home; mkfs.ext2 -q /dev/ubdc
printf '%s\\n' '{_ROOT} / ext4 noatime,errors=remount-ro 0 0' '/dev/sys-vg/home /home ext4 defaults 0 2' \\
  '/dev/ubdc /boot ext2 defaults 0 2' >/etc/fstab
update-initramfs -u
echo "initrd.img-$release root={_ROOT}" >/boot/{uml.LOADER}
mount /dev/sys-vg/root /mnt; mkdir /mnt/boot; mount /dev/ubdc /mnt/boot
cp --archive --one-file-system /. /mnt; umount --recursive /mnt"""


def prepare(lab: Lab) -> None:
    """Rebuild blank nodes that have Netplan and are offered :data:`PACKAGES`, and boot them."""
    debian.offer(lab, "trixie", "install", "--reinstall", *_WITH_HOOKS.split())
    _wire(lab, lab.array, _TRUNK)
    lab.ask(lab.array, "systemctl start lab-wiring")

    def rebuild(node: str) -> None:
        lab.ask(node, f"{debian.using('trixie')}; apt-get -qq install {' '.join(PACKAGES)}", timeout=_SECONDS)
        _wire(lab, node, _CABLES)
        lab.ask(node, _NETPLAN.replace("NUMBER", lab.pillar["nodes"][node]["address"].rpartition(".")[2]))
        lab.ask(node, _MOVE_ROOT, timeout=_SECONDS)

    of_each(lab.nodes, rebuild)
    _boot(lab)


def boot_as_hadb_leaves_them(lab: Lab) -> None:
    """Both nodes boot from their initramfs, with hadb and after its removal. Only Pacemaker activates the volume."""
    _stop_cluster(lab, "systemctl disable pacemaker")
    _boot(lab)
    of_each(lab.nodes, lambda node: lab.ask(node, "systemctl enable --now pacemaker", timeout=_SECONDS))
    until(lambda: all(map(lab.view, lab.nodes)), WHOLE_SECONDS, "Pacemaker does not start")
    lab.ask(lab.nodes[0], "crm --wait resource start db", timeout=_SECONDS)
    wait_whole(lab)
    _stop_cluster(lab, "true")
    for node in lab.nodes:
        assert not failed(states := lab.sls(node, "hadb.removed")), states
    _boot(lab)


def _stop_cluster(lab: Lab, then: str) -> None:
    lab.ask(lab.nodes[0], "crm --wait resource stop db", timeout=_SECONDS)
    for node in lab.nodes:
        lab.ask(node, f"systemctl stop pacemaker corosync; {then}", timeout=_SECONDS)


def _wire(lab: Lab, node: str, script: str) -> None:
    for path, text in {
        "/etc/hadb-lab/wiring": script,
        "/etc/systemd/system/lab-wiring.service": _UNIT,
    }.items():
        ssh.send(lab.run, node, text.encode(), "install", "-Dm644", "/dev/stdin", path)
    lab.ask(node, "systemctl enable lab-wiring")


def _boot(lab: Lab) -> None:
    """Cut the power of both nodes. Fail unless they return on their own volume group, and on no other."""
    for node in lab.nodes:
        lab.ask(node, "sync", timeout=_SECONDS)
        lab.verb("power", node, "reset")

    def check(node: str) -> None:
        booted = "systemctl is-system-running --wait; udevadm settle && findmnt /home"
        until(
            lambda: not lab.ask(node, booted, check=False, timeout=_SECONDS).returncode,
            WHOLE_SECONDS,
            f"{node} does not boot",
        )
        assert lab.ask(node, "findmnt --noheadings --output SOURCE /").stdout.strip() == _ROOT
        volumes = lab.ask(node, "dmsetup info -c --noheadings -o name -S 'uuid =~ ^LVM-'").stdout.split()
        assert sorted(volumes) == ["sys--vg-home", "sys--vg-root"], volumes

    wait_minions(lab)
    of_each(lab.nodes, check)
