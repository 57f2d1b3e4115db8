"""Nodes that had a life before hadb: a volume group, a LUN in fstab, dracut on one, and Rust's coreutils."""

from __future__ import annotations

import time

from hadblab import ssh
from scenario import budgets, debian
from scenario.at_once import of_each
from scenario.faults.faults_database import hang_server
from scenario.formula import pillars
from scenario.lab import Lab
from scenario.scenario import COLD_START, Scenario
from scenario.stage import Stage

SERIALS = {"db1": "2".ljust(32, "0"), "db2": "4".ljust(32, "0")}
_WWIDS = {node: f"36001405{serial[:25]}" for node, serial in SERIALS.items()}
_EXTRA = "hadb:storage:multipath:extra_wwids"
# Twice, as Salt's merging may leave it.
PILLAR = {_EXTRA: [*_WWIDS.values()] * 2, "hadb:heartbeat:interfaces": ["vec1", "vec2"] * 2}
_SECONDS = 900
_GENERATORS = {"db1": "multipath-tools-boot", "db2": "dracut"}
_FILES = {
    "/etc/multipath.conf": "defaults {\n user_friendly_names yes\n find_multipaths yes\n skip_kpartx yes\n}\n"
    "overrides {\n no_path_retry queue\n}\n",
    "/etc/dracut.conf.d/site.conf": 'dracutmodules="base multipath lvm"\nno_kernel=yes\nhostonly=no\ncompress=cat\n',
    # A node of the lab has one disk.
    "/etc/systemd/system/second-disk.service": "[Unit]\nDefaultDependencies=no\n"
    "After=systemd-remount-fs.service systemd-udevd.service\n"
    "[Service]\nType=oneshot\nExecStart=losetup --find /second-disk\n[Install]\nWantedBy=local-fs.target\n",
}
_PAST = """set -e; apt-get -qq install lvm2 multipath-tools rust-coreutils {generator}
truncate --size=64M /second-disk; systemctl enable --now second-disk
vgcreate system /dev/loop0; lvcreate --name home --extents 100%FREE system; mkfs.ext4 -q /dev/system/home
systemctl restart multipathd; udevadm wait --timeout=60 /dev/disk/by-id/dm-uuid-mpath-{wwid}
map=/dev/mapper/$(dmsetup info -c --noheadings -o name -u mpath-{wwid}); mkfs.ext4 -q $map; mkdir /srv/other
printf '%s\\n' '/dev/system/home /home ext4 defaults 0 2' "$map /srv/other ext4 _netdev 0 2" >>/etc/fstab
systemctl daemon-reload; mount --all"""
# That build lacks stdbuf, which stays GNU's.
_RUST = """for one in $(dpkg -L coreutils | sed -n '/stdbuf/!s,^/usr/bin/,/usr/lib/cargo/bin/coreutils/,p'); do
[ ! -e $one ] || echo $one; done"""
_IN_THE_IMAGE = {
    "db1": "cd $(mktemp -d); unmkinitramfs /boot/initrd.img-$(uname -r) .",
    "db2": "cd $(mktemp -d); lsinitrd --unpack /boot/initrd.img-$(uname -r)",
}
_COPIED = ("etc/multipath.conf", "etc/multipath/conf.d/00-before-hadb.conf")


def prepare(lab: Lab) -> None:
    """Give blank nodes that past. A pillar that forgets their LUNs is refused."""
    for generator in _GENERATORS.values():
        debian.offer(lab, "trixie", "install", "rust-coreutils", generator)
        of_one = [node for node in lab.nodes if _GENERATORS[node] == generator]
        lab.ask(*of_one, debian.using("trixie"), timeout=_SECONDS)

    def change(node: str) -> None:
        for path, text in _FILES.items():
            ssh.send(lab.run, node, text.encode(), "install", "-Dm644", "/dev/stdin", path)
        lab.ask(node, _PAST.format(generator=_GENERATORS[node], wwid=_WWIDS[node]), timeout=_SECONDS)

    of_each(lab.nodes, change)
    with pillars.saying(lab, {_EXTRA: pillars.GONE}):
        assert _EXTRA in str(said := lab.runner("check")), said


def use_rust_coreutils(lab: Lab) -> None:
    """Only after the build: those of Debian 13 lack `mkdir -Z`, which MariaDB's package needs."""
    script = f"ln --symbolic --force $({_RUST}) /usr/bin && sync"
    of_each(lab.nodes, lambda node: lab.ask(node, script, timeout=_SECONDS))


def is_as_it_was(lab: Lab) -> None:
    """Fail unless the nodes' own volumes are mounted under their old names, and the initramfs has multipath's files."""
    for node in lab.nodes:
        home, other = lab.ask(node, "findmnt -no SOURCE /home; findmnt -no SOURCE /srv/other").stdout.split()
        assert (home, other[:-1]) == ("/dev/mapper/system-home", "/dev/mapper/mpath")
        maps = lab.ask(node, "multipathd show maps raw format '%w %Q'").stdout
        assert f"{_WWIDS[node]} on" in maps and f"{lab.storage['luns'][0]['wwid']} on" not in maps, maps
        assert lab.ask(node, "readlink -f /usr/bin/timeout").stdout == "/usr/bin/coreutils\n"
        same = " && ".join(f"cmp {file} /{file}" for file in _COPIED)
        lab.ask(node, f"{_IN_THE_IMAGE[node]} && {same}", timeout=_SECONDS)
    _overrule(lab)


def _overrule(lab: Lab) -> None:
    """A drop-in that comes after the build is a warning, and stops no run."""
    file, wwid = "/etc/multipath/conf.d/late.conf", lab.storage["luns"][0]["wwid"]
    ssh.send(
        lab.run,
        "db1",
        f"multipaths {{\nmultipath {{\nwwid {wwid}\nskip_kpartx yes\n}}\n}}\n".encode(),
        "tee",
        file,
    )
    assert f"is yes and not no, because of {file}" in str(said := lab.runner("verify")), said
    assert (said := lab.runner("deploy"))["result"] == "ok", said
    lab.ask("db1", f"rm {file}")


def reboot_both(stage: Stage) -> None:
    """Both nodes are rebooted together, and everything returns without Salt."""
    lab = stage.lab
    of_each(lab.nodes, lambda node: lab.ask(node, "systemctl reboot", check=False))
    of_each(lab.nodes, lab.wait_reboot)
    stage.writer.wait_writing(time.monotonic(), COLD_START)


SCENARIOS = (
    Scenario("both rebooted together", reboot_both, budget=budgets.COLD_START),
    Scenario("server hung", hang_server, budget=budgets.FAILOVER, explained=("db-server",)),
)
