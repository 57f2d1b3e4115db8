"""The specification's site: its servers, with MySQL 8.4 under AppArmor, Netplan and unattended upgrades."""

from __future__ import annotations

import tempfile
from functools import partial
from pathlib import Path

import mysql8

from scenario import budgets, debian, results
from scenario.at_once import of_each
from scenario.cloud import events, plane
from scenario.cloud.settings import DEFAULT, PATIENT
from scenario.faults import booted, faults, faults_ubuntu, specified_servers
from scenario.faults.faults_node import reboot
from scenario.lab import Lab
from scenario.scenario import Scenario
from scenario.stage import Stage
from scenario.wait import until

PILLAR = {
    "hadb:database:flavour": "mysql",
    "hadb:backup:directory": "/backup",
    "hadb:heartbeat": {
        "interfaces": list(specified_servers.HEARTBEAT),
        "mode": "bond",
        "bond": {"mode": "802.3ad"},
    },
    **{
        f"hadb:vips:{name}": {"address": address, "prefix_length": 24, "interface": specified_servers.VLAN}
        for name, address in (("nova", "10.40.0.50"), ("glance", "10.40.0.51"))
    },
}
_SECONDS = 300
_UNATTENDED = """set -e; apt-get -qq install unattended-upgrades logrotate bystander
echo 'Unattended-Upgrade::Origins-Pattern { "site=*"; };' >/etc/apt/apt.conf.d/52site
systemctl unmask apt-daily-upgrade.timer; systemctl enable --now apt-daily-upgrade.timer"""
# As cloud-init and Ubuntu's installer leave them.
_NETPLAN = """umask 077; echo 'network: {version: 2, ethernets: {hb1: {match: {name: hb1}, set-name: hb1, mtu: 1500},
  zz-all: {match: {name: "hb[12]"}, dhcp4: true, optional: true}}}' >/etc/netplan/60-installer.yaml; netplan apply"""
_LOG = "/var/log/mysql/error.log"


def prepare(lab: Lab) -> None:
    """Offer blank nodes MySQL 8.4, and give them the rest."""
    faults_ubuntu.with_netplan(
        lab, "unattended-upgrades", "logrotate", *specified_servers.OFFERED, *mysql8.DEPENDS
    )
    specified_servers.prepare(lab)
    debian.send(lab, "mysql", mysql8.packages("mysql-8.4"))
    _offer_empty(lab, "1", "bystander")
    script = f"{debian.using('mysql')}; {_UNATTENDED}; {_NETPLAN}"
    of_each(lab.nodes, lambda node: lab.ask(node, script, timeout=_SECONDS))


def check(lab: Lab) -> None:
    """The site serves a cloud, and its nodes boot."""
    serves_a_cloud(lab)
    booted.boot_as_hadb_leaves_them(lab, specified_servers.GROUP)


def serves_a_cloud(lab: Lab) -> None:
    """Switch over and cut the power under a real control plane. AppArmor confines the server."""
    with plane.running(lab, results.BUILD / "cloud", print) as cloud:
        for event, pools in (
            (events.SWITCHOVER, DEFAULT),
            (events.SWITCHOVER, PATIENT),
            (events.POWER_CUT, PATIENT),
        ):
            failed, left = events.under_load(cloud, event, pools, 1, " on MySQL 8.4")
            assert (event, pools) != (events.SWITCHOVER, PATIENT) or (failed, left) == ([], {})
    assert "(enforce)" in lab.ask(events.ready(lab), "cat /proc/$(pidof mysqld)/attr/current").stdout


def lose_each_cable(stage: Stage) -> None:
    """Each cable of the LACP bond goes silent, and then loses its carrier: Corosync keeps its token."""
    lab, ring = stage.lab, "corosync-quorumtool -s | grep 'Ring ID'"
    before = lab.ask(stage.active, ring).stdout

    def is_aggregated(node: str) -> bool:
        # Collecting and distributing, at both ends of both cables.
        return (
            lab.ask(
                node, "cat /sys/class/net/bond1/lower_*/bonding_slave/ad_*_oper_port_state"
            ).stdout.split()
            == ["63"] * 4
        )

    def of_both(script: str) -> None:
        of_each(lab.nodes, lambda node: lab.ask(node, script))

    for number in (1, 2):
        silent = [partial(lab.verb, verb, f"hb{number}") for verb in ("cut", "heal")]
        unplugged = [partial(of_both, f"ip link set far{number} {state}") for state in ("down", "up")]
        for (cut, heal), told in ((silent, "hears no LACP partner"), (unplugged, "has no link")):
            until(lambda: all(map(is_aggregated, lab.nodes)), faults.SEEN_SECONDS, "the bond lacks a port")
            cut()
            stage.watch(faults.CALM)
            assert lab.ask(stage.active, ring).stdout == before, f"the loss of hb{number} cost the token"
            stage.wait_told(f"hb{number} of the bond bond1 {told}")
            heal()


def upgrade_unattended(stage: Stage) -> None:
    """Unattended upgrades run on the active node: others' updates are installed, and verify names the cluster's."""
    lab, held = stage.lab, ("corosync", "mysql-server", "pacemaker")
    _offer_empty(lab, "99", "bystander", *held)
    lab.ask(stage.active, "unattended-upgrade", timeout=_SECONDS)
    upgraded = lab.ask(stage.active, "dpkg-query --show | awk '$2 == 99 { print $1 }'").stdout.split()
    assert upgraded == ["bystander"]
    assert f"the updates of {', '.join(held)}" in str(said := lab.runner("verify")), said
    _offer_empty(lab, "99", "bystander")


def rotate_logs(stage: Stage) -> None:
    """The package's rule rotates the error log, and the server writes to the new one."""
    lab, server = stage.lab, stage.server(stage.active)
    lab.ask(stage.active, f"logrotate --force /etc/logrotate.d/mysql-server && ls {_LOG}.1.gz")
    until(
        lambda: lab.ask(stage.active, f"readlink /proc/{server}/fd/2").stdout.strip() == _LOG,
        faults.SEEN_SECONDS,
        "the server writes to a deleted file",
    )


def _offer_empty(lab: Lab, version: str, *names: str) -> None:
    with tempfile.TemporaryDirectory() as folder:
        for name in names:
            debian.pack(Path(folder, name), Path(folder), name, version)
        debian.send(lab, "updates", Path(folder))
    of_each(lab.nodes, lambda node: lab.ask(node, debian.using("updates"), timeout=_SECONDS))


SCENARIOS = (
    Scenario("planned switchover", faults.switch_over_unrefused, budget=budgets.FAILOVER),
    Scenario("each cable of the lacp bond cut", lose_each_cable),
    Scenario("logs rotated", rotate_logs),
    Scenario("unattended upgrades", upgrade_unattended),
    Scenario("reboot of the active", reboot, budget=budgets.FAILOVER),
)
