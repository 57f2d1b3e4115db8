"""The lab's array as a file server: an NFS export for backups, and an SFTP account for the off-site copy."""

from __future__ import annotations

from scenario.at_once import of_each
from scenario.lab import Lab

ADDRESS, EXPORT = "10.20.0.20", "/srv/backup"
OFFSITE = {"repository": f"sftp:vault@{ADDRESS}:/home/vault/restic", "password": "what-encrypts-it"}
KEY = "/root/.ssh/vault"
PILLAR = {"hadb:backup": {"directory": "/backup", "offsite": {**OFFSITE, "ssh_key": KEY}}}
"""For nodes that :func:`prepare` has seen."""
_SECONDS = 150
_EXPORTING = f"""set -e
rm -rf {EXPORT}/*; mkdir -p {EXPORT}
echo '{EXPORT} 10.20.0.0/24(rw,no_root_squash,no_subtree_check)' >/etc/exports
systemctl enable --now nfs-server; exportfs -r; sync"""
_MOUNTING = f"""set -e
apt-get -qq update; apt-get -qq install nfs-common
mountpoint -q /backup && exit
mkdir -p /backup; echo '{ADDRESS}:{EXPORT} /backup nfs4 hard,nofail 0 0' >>/etc/fstab; mount /backup; sync"""


def mount(lab: Lab) -> None:
    """Export an empty directory, and mount it at /backup on both nodes."""
    lab.ask(lab.array, _EXPORTING, timeout=_SECONDS)
    of_each(lab.nodes, lambda node: lab.ask(node, _MOUNTING, timeout=2 * _SECONDS))


def add_account(lab: Lab, public_key: str) -> str:
    """Let a key log in to the SFTP account, and return the server's host key."""
    lab.ask(lab.array, "useradd -m -p '*' vault; mkdir -p ~vault/.ssh")
    lab.ask(lab.array, f"echo '{public_key.strip()}' >>~vault/.ssh/authorized_keys; sync")
    return lab.ask(lab.array, "cat /etc/ssh/ssh_host_ed25519_key.pub").stdout.strip()


def prepare(lab: Lab) -> None:
    """Give blank nodes the share, and a key each for the SFTP account."""
    mount(lab)
    give_keys(lab)


def give_keys(lab: Lab) -> None:
    """Give each node a key for the SFTP account."""
    for node in lab.nodes:
        public_key = lab.ask(node, f"ssh-keygen -q -t ed25519 -N '' -f {KEY} && cat {KEY}.pub").stdout
        lab.ask(node, f"echo '{ADDRESS} {add_account(lab, public_key)}' >>/root/.ssh/known_hosts")


def fill(lab: Lab) -> None:
    """Make the first backup and the first off-site copy, without which the status is a warning."""
    for command in ("backup", "offsite"):
        done = lab.runner(command)
        assert "error" not in done, done
