"""Every message that a page quotes is one of hadb's, word for word; ``...`` stands for what changes."""

from __future__ import annotations

from documented import Code, code, exists

# A span of three words or more that begins with one of these is a command.
PROGRAMS = {
    "apt", "apt-get", "blkdiscard", "dpkg-divert", "e2fsck", "fsfreeze", "blockdev", "corosync-cfgtool", "corosync-cmapctl", "corosync-quorumtool", "crm", "crm_mon", "crm_resource",
    "crm_simulate", "df", "du", "echo", "for", "git", "grep", "ip", "ipmitool", "journalctl", "kill", "kpartx", "lab", "make", "mariadb",
    "mariadb-dump", "mariadb-upgrade", "mariadb-tzinfo-to-sql", "nova-manage", "openstack", "python3", "restic", "multipath", "multipathd", "mysqld", "parted", "pvs", "salt", "salt-call", "salt-key", "salt-run",
    "sg_persist", "spm", "stonith_admin", "systemctl", "tune2fs", "vgchange", "vgs", "lvs", "zcat", "reboot", "sha256sum", "touch",
    "/usr/libexec/heartbeat/send_arp", "CIB_file=/var/lib/pacemaker/cib/cib.xml", "ALTER", "CREATE", "DROP", "GRANT", "INSTALL", "KILL", "PURGE", "SHOW",
}  # fmt: skip
# Messages of other programs, which pages quote so that they are found.
FOREIGN = {
    "does not support adding files": "pygit2",
    "Could not initiate start action ... No such device": "Pacemaker",
    "Configuration errors found during scheduler processing": "Pacemaker",
    "Disabling CIB disk writes after failure": "Pacemaker",
    "Minion did not return": "Salt",
    "UNCLEAN (offline)": "Pacemaker",
    "partition WITHOUT quorum": "Pacemaker",
    "pmtud: possible MTU misconfiguration": "Corosync",
}

# Pages that are made from the source, and decisions, which quote what else there was.
MADE = ("docs/pillar", "docs/reference/", "docs/decisions/")


def messages() -> list[Code]:
    """Return the spans that quote a message: three words or more that are no command and no setting."""
    spans = [
        one
        for one in code()
        if not one.block and len(one.text.split()) >= 3 and not one.page.startswith(MADE)
    ]
    return [one for one in spans if one.text.split()[0] not in PROGRAMS and " = " not in one.text]


def test_every_quoted_message_exists() -> None:
    found = [str(one) for one in messages() if one.text not in FOREIGN and not exists(one.text)]
    assert not found, "pages quote messages that hadb does not have (write ... for values):\n" + "\n".join(
        found
    )


def test_the_runbook_quotes_messages() -> None:
    assert sum(one.page == "docs/runbook.md" and one.text not in FOREIGN for one in messages()) >= 10


def test_a_changed_word_is_found() -> None:
    assert exists("this node does not have ...")
    assert not exists("this node does not own ...")


def test_parts_of_two_messages_are_none() -> None:
    assert exists("volume group ... belongs to ...")
    assert not exists("volume group ... does not answer on ...")
