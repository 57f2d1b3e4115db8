"""Nodes that do things as Ubuntu does, played by Debian's packages; ``make sites`` builds them."""

from __future__ import annotations

import time

from hadblab import ssh
from scenario import budgets, debian
from scenario.at_once import of_each
from scenario.budgets import Budget
from scenario.faults.faults import CALM
from scenario.faults.faults_node import reboot
from scenario.lab import BEHIND, ROUTER, Lab
from scenario.scenario import Scenario
from scenario.stage import Stage

_KEYS, _PROFILE = "/etc/mysql/keys/keys", "/etc/apparmor.d/mariadbd"
PILLAR = {
    "hadb:backup:directory": "/backup",
    "hadb:database:error_log": "/var/log/mysqld.log",
    "hadb:database:settings": {
        "plugin_load_add": "file_key_management",
        "file_key_management_filename": _KEYS,
        "innodb_encrypt_tables": "ON",
        "innodb_encrypt_log": "ON",
        "tmpdir": "/dbmnt/mysql/#tmp",
        "ignore_db_dirs": "#tmp",
        "expire_logs_days": 14,
    },
}
_SECONDS = 300
_NO_IFUPDOWN = "rm -r /etc/network/interfaces*; apt-get -qq purge ifupdown"
_NETPLAN = """set -e; apt-get -qq install netplan.io; {no_ifupdown}
umask 077
echo 'network: {{version: 2, ethernets: {{vec0: {{addresses: [{address}/24],
  routes: [{{to: {behind}, via: {router}}}]}}}}}}' >/etc/netplan/50-site.yaml
netplan apply"""
_NETWORKD = """set -e; {no_ifupdown}
printf '[Match]\\nName=vec0\\n[Network]\\nAddress={address}/24\\n' >/etc/systemd/network/50-site.network
printf '[Route]\\nDestination={behind}\\nGateway={router}\\n' >>/etc/systemd/network/50-site.network
systemctl enable --now systemd-networkd"""
_OF_THE_VENDOR = """defaults {
    user_friendly_names yes
}
devices {
    device {
        vendor "LIO-ORG"
        product ".*"
        path_selector "queue-length 0"
        no_path_retry queue
    }
}
"""
_DENIED = "journalctl --quiet _TRANSPORT=kernel + _TRANSPORT=audit | grep 'apparmor=\"DENIED\"' || true"


def with_networkd(lab: Lab) -> None:
    """Have systemd-networkd manage the network of blank nodes."""
    _manage(lab, _NETWORKD)


def with_netplan(lab: Lab, *offered: str) -> None:
    """Have Netplan manage the network of blank nodes, and offer them further packages."""
    debian.offer(lab, "trixie", "install", "netplan.io", *offered)
    _manage(lab, f"{debian.using('trixie')}; {_NETPLAN}")


def as_ubuntu(lab: Lab) -> None:
    """Give blank nodes Netplan, MariaDB's real AppArmor profile, keys for encryption, and a vendor's multipath.conf."""
    with_netplan(lab)
    profile = debian.file_of("sid", "mariadb-server", _PROFILE)
    for node in lab.nodes:
        ssh.send(lab.run, node, profile, "tee", _PROFILE)
        ssh.send(lab.run, node, _OF_THE_VENDOR.encode(), "tee", "/etc/multipath.conf")
        key = f"echo '1;{'5a' * 32}' | install -D -m 640 -g 3306 /dev/stdin {_KEYS}"
        lab.ask(node, f"apparmor_parser --replace {_PROFILE} && {key}", timeout=_SECONDS)


def is_as_it_was_given(lab: Lab) -> None:
    """Fail unless the site's own things have held: confinement, encryption, /var/log and the vendor's settings."""
    home = lab.status(lab.nodes[0]).home("db-server") or ""
    assert (
        lab.ask(home, "cat /proc/$(pidof mariadbd mysqld | cut -d' ' -f1)/attr/current").stdout.strip()
        == "mariadbd (enforce)"
    )
    spaces = "information_schema.INNODB_TABLESPACES_ENCRYPTION"
    encrypted = f"SELECT MIN(ENCRYPTION_SCHEME) FROM {spaces} WHERE NAME LIKE 'nova/%'"
    assert lab.ask(home, f'mariadb -Ne "{encrypted}"').stdout.strip() == "1"
    for node in lab.nodes:
        assert lab.ask(node, _DENIED).stdout == ""
        assert lab.ask(node, "stat -c '%U %a' /var/log; command -v ifup || true").stdout == "root 755\n"
        assert "queue-length" in lab.ask(node, "dmsetup table --target multipath").stdout
        assert lab.ask(node, "cat /etc/multipath.conf.before-hadb").stdout == _OF_THE_VENDOR
    # A denial would have been seen.
    lab.ask(
        home,
        "touch /root/other.cnf; mariadbd --defaults-file=/root/other.cnf --help; journalctl --sync",
        check=False,
    )
    assert "/root/other.cnf" in lab.ask(home, _DENIED).stdout


def apply_netplan(stage: Stage) -> None:
    """``netplan apply`` on the active node: the server runs on, and its VIPs come back."""
    server = stage.server(stage.active)
    stage.lab.ask(stage.active, "netplan apply", timeout=_SECONDS)
    stage.wait_served(time.monotonic())
    stage.watch(CALM)
    assert stage.server(stage.active) == server


def change_key(stage: Stage) -> None:
    """The standby gets another key, which the status names, and its own again."""
    stage.lab.ask(stage.passive, f"sed -i s/5a/a5/ {_KEYS}")
    try:
        stage.wait_told(
            f"cannot take over: {_KEYS} (file_key_management_filename) is not the same on both nodes"
        )
    finally:
        stage.lab.ask(stage.passive, f"sed -i s/a5/5a/ {_KEYS}")
    stage.wait_told(f"{stage.passive} can take over")


def _manage(lab: Lab, script: str) -> None:
    def change(node: str) -> None:
        address = lab.pillar["nodes"][node]["address"]
        words = script.format(no_ifupdown=_NO_IFUPDOWN, address=address, behind=BEHIND, router=ROUTER)
        lab.ask(node, words, timeout=_SECONDS)

    of_each(lab.nodes, change)


SCENARIOS = (
    # The monitor of a VIP looks every 5 s.
    Scenario("netplan apply", apply_netplan, budget=Budget(work=15), explained=("vip-nova", "vip-glance")),
    Scenario("another key on the standby", change_key),
    Scenario("reboot of the active", reboot, budget=budgets.FAILOVER),
)
