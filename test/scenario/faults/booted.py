"""Nodes that boot as real servers do: from an initramfs of their own, with the root on LVM."""

from __future__ import annotations

from hadblab import uml
from scenario.at_once import of_each
from scenario.formula.salt_result import failed
from scenario.lab import Lab
from scenario.stage import WHOLE_SECONDS, wait_whole
from scenario.wait import until

BOOT_MIB, SYSTEM_MIB = 256, 4096
# They are installed anew, because the lab's image has removed all initramfs hooks.
_FOR_INITRAMFS = ("udev", "kmod", "initramfs-tools-core", "klibc-utils", "busybox")
OFFERED = ("--reinstall", *_FOR_INITRAMFS)
"""What `apt-get install` has to fetch for :func:`install`."""
SECONDS = 600
_MOVE_ROOT = """set -e; release=$(uname -r); touch /boot/vmlinuz-$release
vgcreate {group} {disk}
lvcreate --name home --size 64M {group}; lvcreate --name root --extents 100%FREE {group}
mkfs.ext4 -q /dev/{group}/root; mkfs.ext4 -q /dev/{group}/home; mkfs.ext2 -q /dev/ubdc
printf '%s\\n' '{root} / ext4 noatime,errors=remount-ro 0 0' '/dev/{group}/home /home ext4 defaults 0 2' \\
  '/dev/ubdc /boot ext2 defaults 0 2' >/etc/fstab
update-initramfs -u
echo "initrd.img-$release root={root}" >/boot/{loader}
mount {root} /mnt; mkdir /mnt/boot; mount /dev/ubdc /mnt/boot
cp --archive --one-file-system /. /mnt; umount --recursive /mnt"""


def install(lab: Lab, node: str, *packages: str) -> None:
    """Install what an initramfs with LVM needs, and further packages. The node's apt has to offer them."""
    lab.ask(
        node,
        f"apt-get -qq install --reinstall lvm2 {' '.join((*_FOR_INITRAMFS, *packages))}",
        timeout=SECONDS,
    )


def move_root(lab: Lab, node: str, disk: str, group: str) -> None:
    """Copy a node's system to a new volume group on a disk, from which it boots next. Its first own disk is /boot."""
    script = _MOVE_ROOT.format(group=group, disk=disk, root=_path(group, "root"), loader=uml.LOADER)
    lab.ask(node, script, timeout=SECONDS)


def boot(lab: Lab, group: str) -> None:
    """Reset both nodes. Fail unless they return on their own volume group, and have activated no other."""
    for node in lab.nodes:
        lab.ask(node, "sync", timeout=SECONDS)
        lab.verb("power", node, "reset")

    def check(node: str) -> None:
        is_up = "systemctl is-system-running --wait; udevadm settle && findmnt /home"
        until(
            lambda: not lab.ask(node, is_up, check=False, timeout=SECONDS).returncode,
            WHOLE_SECONDS,
            f"{node} does not boot",
        )
        assert lab.ask(node, "findmnt --noheadings --output SOURCE /").stdout.strip() == _path(group, "root")
        names = lab.ask(node, "dmsetup info -c --noheadings -o name -S 'uuid =~ ^LVM-'").stdout.split()
        assert sorted(f"/dev/mapper/{name}" for name in names) == [
            _path(group, "home"),
            _path(group, "root"),
        ], names

    of_each(lab.nodes, check)
    lab.wait_minions()


def boot_as_hadb_leaves_them(lab: Lab, group: str) -> None:
    """Both nodes boot from their initramfs, with hadb and after its removal. Only Pacemaker activates the volume."""
    _stop_cluster(lab)
    of_each(lab.nodes, lambda node: lab.ask(node, "systemctl disable pacemaker", timeout=SECONDS))
    boot(lab, group)
    of_each(lab.nodes, lambda node: lab.ask(node, "systemctl enable --now pacemaker", timeout=SECONDS))
    until(lambda: all(map(lab.view, lab.nodes)), WHOLE_SECONDS, "Pacemaker does not start")
    lab.ask(lab.nodes[0], "crm --wait resource start db", timeout=SECONDS)
    wait_whole(lab)
    _stop_cluster(lab)
    for node in lab.nodes:
        assert not failed(states := lab.sls(node, "hadb.removed")), states
    boot(lab, group)


def _stop_cluster(lab: Lab) -> None:
    lab.ask(lab.nodes[0], "crm --wait resource stop db", timeout=SECONDS)
    for node in lab.nodes:
        lab.ask(node, "systemctl stop pacemaker corosync", timeout=SECONDS)


def _path(group: str, volume: str) -> str:
    return f"/dev/mapper/{group.replace('-', '--')}-{volume}"
