"""Nodes that boot from the array, as in docs/examples/root-on-san.sls: a root on LVM, on multipath, over iSCSI."""

from __future__ import annotations

import time

from documents import load
from hadblab import ssh
from scenario import budgets, debian
from scenario.at_once import of_each
from scenario.faults import booted, faults
from scenario.faults.faults_monitor import wait_ok
from scenario.faults.faults_node import reboot
from scenario.lab import Lab
from scenario.scenario import FAILOVER, Scenario
from scenario.stage import Stage

_EXAMPLE = load("docs/examples/root-on-san.sls")["hadb"]["storage"]
PILLAR = {f"hadb:storage:{key}": _EXAMPLE[key] for key in ("multipath", "lvm")}
_WWIDS = dict(zip(("db1", "db2"), _EXAMPLE["multipath"]["extra_wwids"], strict=True))
SERIALS = {node: wwid.removeprefix("36001405").ljust(32, "0") for node, wwid in _WWIDS.items()}
(_GROUP,) = _EXAMPLE["lvm"]["auto_activation_volume_list"]
_NETWORKS = ("san1", "san2")
# Seconds: longer than a node rides out, and than iSCSI holds I/O back.
_AWAY = 130.0
# What a server's firmware would tell the initramfs about its storage NICs.
_STORAGE_NICS = """#!/bin/sh
[ "$1" != prereqs ] || exit 0
ip link set vec3 up; ip address add 10.30.1.{host}/24 dev vec3
ip link set vec4 up; ip address add 10.30.2.{host}/24 dev vec4
echo DEVICE=vec3 >/run/net-vec3.conf
"""
_FILES = {
    "/etc/iscsi/iscsi.initramfs": "ISCSI_TARGET_NAME=iqn.2026-11.org.lab:san\n"
    'ISCSI_TARGET_IP="10.30.1.20 10.30.2.20"\n',
    # As the arrays' makers ask for a boot LUN.
    "/etc/multipath.conf": "defaults {{\n find_multipaths yes\n}}\noverrides {{\n no_path_retry queue\n}}\n",
    "/etc/initramfs-tools/modules": "iscsi_tcp\nsd_mod\ndm_multipath\ndm_service_time\nscsi_dh_alua\n",
    "/etc/initramfs-tools/scripts/init-premount/storage-nics": _STORAGE_NICS,
}
_PACKAGES = ("open-iscsi", "multipath-tools-boot")


def prepare(lab: Lab) -> None:
    """Move the system of blank nodes to their own LUNs, and boot them from there."""
    debian.offer(lab, "trixie", "install", *booted.OFFERED, *_PACKAGES)

    def rebuild(node: str) -> None:
        host = lab.pillar["nodes"][node]["address"].rpartition(".")[2]
        for path, text in _FILES.items():
            ssh.send(lab.run, node, text.format(host=host).encode(), "install", "-D", "/dev/stdin", path)
        disk = f"/dev/disk/by-id/dm-uuid-mpath-{_WWIDS[node]}"
        lab.ask(node, debian.using("trixie"), timeout=booted.SECONDS)
        booted.install(lab, node, *_PACKAGES)
        lab.ask(
            node, f"systemctl restart multipathd; udevadm wait --timeout=60 {disk}", timeout=booted.SECONDS
        )
        booted.move_root(lab, node, disk, _GROUP)

    of_each(lab.nodes, rebuild)
    booted.boot(lab, _GROUP)


def check(lab: Lab) -> None:
    """Each root has both of its paths, and the nodes boot."""
    for node, wwid in _WWIDS.items():
        assert f"{wwid} 2 on" in lab.ask(node, "multipathd show maps raw format '%w %N %Q'").stdout
    booted.boot_as_hadb_leaves_them(lab, _GROUP)


def lose_array_of_active(stage: Stage) -> None:
    """The active node loses its system disk with the database's LUN. Its peer takes over."""
    wait_ok(stage)
    for network in _NETWORKS:
        stage.lab.verb("cut", network, stage.active)
    stage.writer.wait_writing(time.monotonic() + faults.CALM, FAILOVER)
    assert stage.home(stage.passive) == stage.passive


def lose_array_of_passive(stage: Stage) -> None:
    """The passive node is without its system disk for two minutes. The client must not notice."""
    wait_ok(stage)
    for network in _NETWORKS:
        stage.lab.verb("cut", network, stage.passive)
    time.sleep(_AWAY)
    for network in _NETWORKS:
        stage.lab.verb("heal", network, stage.passive)


SCENARIOS = (
    Scenario("one path of the root lost", faults.cut_one_path, budget=budgets.LOST_PATH),
    Scenario("all paths of the active root lost", lose_array_of_active, fenced=("active",),
             budget=budgets.LOST_LUNS + budgets.FAILOVER, explained=("db-lvm", "db-fs", "db-server")),
    Scenario("all paths of the passive root lost", lose_array_of_passive, perhaps=("passive",)),
    Scenario("reboot of the active", reboot, budget=budgets.FAILOVER),
)  # fmt: skip
