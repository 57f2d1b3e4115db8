"""The copy off the site, with the real restic and OpenSSH's SFTP server; the lab has ssh between them."""

from __future__ import annotations

import json
import os
import shutil
from pathlib import Path

import pytest
from backup_site import PATIENCE, PLACE, hand_over, mariadb
from database_chroot import Failed
from scenario.wait import until

from hadb_core.backup import records

PASSWORD = "what encrypts it, ünd more"
SERVICE = ("python3", "-B", "-m", "hadb_core.backup.offsite")
REPOSITORY = "sftp:backup@vault:/run/vault"


def connect(site, password=PASSWORD, **more):
    """Give a node the repository."""
    site.pillar = {"hadb": {"backup": {"offsite": {"password": password}}}}
    site.program(
        "ssh", "[ ! -e /run/dead ] || { touch /run/hangs; exec sleep 600; }; exec /usr/lib/sftp-server"
    )
    site.set_backups(datadir="/dbmnt/mysql", offsite_every=900)
    done = site.state("dbbackup.offsite_configured", **{"name": REPOSITORY, "keep_days": 2, **more})
    assert done["result"] and password not in json.dumps(done), done
    return done


def restic(site, *words):
    return site.run(
        ["restic", "--repo=/run/vault", "--no-cache", "--password-file=/dev/stdin", *words], PASSWORD
    ).stdout


def next_day(site):
    """Let check and prune be due."""
    (path,) = site.share.glob("offsite-*.json")
    state = records.read(path)
    for chore in ("check", "prune"):
        state[chore][0] -= 86400
    records.write(path, state)


def by_timer(site):
    return site.run(["env", "PYTHONPATH=/mnt/_utils", *SERVICE], check=False)


def rebuild(site, sites, password=PASSWORD, **how):
    blank = sites(site.suite, **how)
    shutil.copytree(site.work / "run/vault", blank.work / "run/vault")
    connect(blank, password)
    return blank


@mariadb
def test_the_repository_alone_gives_the_database_back(site, sites):
    assert connect(site)["changes"] and not connect(site)["changes"]
    assert (site.work / "etc/offsite.json").stat().st_mode & 0o077 == 0
    with pytest.raises(Failed, match="no backup of this database"):
        site.call("dbbackup.offsite")
    name, neighbour = site.backup(), sites(site.suite, cluster="north")
    neighbour.backup()
    hand_over(neighbour, site)
    site.wait_told("[offsite-late]")
    site.query("INSERT INTO shop.sold VALUES (3, 'plain words')")
    site.archive()
    done = site.call("dbbackup.offsite")
    assert list(done["snapshots"]) == [done["saved"]]
    site.wait_told('"ok"')
    assert not any(b"plain words" in path.read_bytes() for path in (site.work / "run/vault").glob("data/*/*"))

    blank = rebuild(site, sites)
    assert [blank.call("dbbackup.fetch")["backups"] for _ in range(2)] == [[name], []]
    assert list(blank.call("dbbackup.available", PLACE)) == [name]
    blank.restore("now")
    assert blank.rows() == [1, 2, 3]
    blank.call("dbbackup.offsite")
    with pytest.raises(Failed, match=f"several volumes.*snapshot={done['saved']}"):
        blank.call("dbbackup.fetch")


def test_a_fetch_takes_nothing_from_an_archive_that_has_more(site):
    connect(site)
    site.backup()
    site.archive()
    site.call("dbbackup.offsite")
    site.insert(3)
    site.archive()
    site.stop_archiver()
    site.lose_volume()
    site.call("dbbackup.fetch")
    site.restore("now")
    assert site.rows() == [1, 2, 3]


@mariadb
def test_old_snapshots_of_this_volume_expire_and_no_others(site):
    connect(site)
    site.backup()
    first = site.call("dbbackup.offsite")["saved"]
    (ours,) = (",".join(one["tags"]) for one in json.loads(restic(site, "snapshots", "--json")))
    restic(site, "forget", first)
    for day, tags in ((1, "hadb,volume=other"), (2, ours), (3, ours), (4, ours)):
        restic(
            site,
            "backup",
            "--host=nova-db",
            f"--tag={tags}",
            f"--time=2020-01-0{day} 12:00:00",
            "/etc/passwd",
        )
    next_day(site)
    left = site.call("dbbackup.offsite")["snapshots"].values()
    assert [line[:10] for line in left][:-1] == ["2020-01-01", "2020-01-03", "2020-01-04"]


def test_a_dead_repository_or_a_wrong_password_stops_only_the_copy(site):
    connect(site)
    site.backup()
    site.call("dbbackup.offsite")
    (site.work / "run/dead").touch()
    with site.running(*SERVICE):
        until((site.work / "run/hangs").exists, PATIENCE, "the copy does not begin", 0.1)
        site.insert(3)
        site.backup()
        site.archive()
    (site.work / "run/dead").unlink()
    connect(site, "another-password")
    with pytest.raises(Failed, match="restic snapshots fails at sftp:.*wrong password"):
        site.call("dbbackup.offsite")
    assert "the newest off-site copy is from" in site.wait_told("[offsite-failed]")


@mariadb
def test_a_prune_that_is_killed_stops_no_later_copy(site):
    connect(site)
    site.backup()
    locks = site.work / "run/vault/locks"
    # The server's log says when a prune has its lock and turns to the data; its answers end there.
    stall = "{ grep -q 'opendir.*vault/data'; touch /run/hangs; kill -STOP 0; }"
    site.program(
        "ssh",
        "grep -qa prune /proc/$PPID/cmdline || exec /usr/lib/sftp-server\n"
        f"echo $PPID >/run/pruner; exec 3>&1; /usr/lib/sftp-server -e -l INFO 2>&1 >&3 | {stall}",
    )
    with site.running(*SERVICE):
        until((site.work / "run/hangs").exists, PATIENCE, "no prune begins", 0.05)
    pruner = f"/proc/{(site.work / 'run/pruner').read_text().strip()}"
    until(lambda: not Path(pruner).exists(), PATIENCE, "restic outlives hadb", 0.05)
    assert list(locks.iterdir())
    connect(site)
    assert (by_timer(site).stderr, list(locks.iterdir())) == ("", [])
    site.wait_told('"ok"')


@mariadb
def test_a_data_file_that_vanishes_is_a_finding_until_the_runbook_is_followed(site, sites):
    connect(site)
    older = site.backup()
    site.call("dbbackup.offsite")
    packs = set((site.work / "run/vault").glob("data/*/*"))
    site.query("CREATE TABLE shop.noise SELECT SHA2(seq, 512) AS text FROM shop.seq_1_to_5000")
    newer = site.backup()
    site.call("dbbackup.offsite")
    max(set((site.work / "run/vault").glob("data/*/*")) - packs, key=os.path.getsize).unlink()
    next_day(site)
    assert all("is saved, but" in by_timer(site).stderr for _ in range(2))
    assert "does not exist" in site.wait_told("[offsite-check]")

    with pytest.raises(Failed, match=f"not fetched: backup {newer}.*have arrived: {older}"):
        rebuild(site, sites).call("dbbackup.fetch")

    restic(site, "rebuild-index")
    site.call("dbbackup.offsite")
    site.wait_told('"ok"')


@mariadb
def test_a_repository_that_forbids_deleting_is_a_finding_until_it_is_the_choice(site):
    connect(site)
    site.backup()
    for _ in range(2):
        site.call("dbbackup.offsite")
    next_day(site)
    site.program(
        "ssh", "grep -qa forget /proc/$PPID/cmdline && deny='-P remove'; exec /usr/lib/sftp-server $deny"
    )
    assert all("is saved, but" in by_timer(site).stderr for _ in range(2))
    site.wait_told("[offsite-prune]")
    connect(site, append_only=True)
    assert len(site.call("dbbackup.offsite")["snapshots"]) == 5
    site.wait_told('"ok"')


@mariadb
def test_a_fetch_brings_the_newest_backup_first_and_goes_on_where_it_stopped(site, sites):
    connect(site)
    older, newer = site.backup(), site.backup()
    site.insert(3)
    site.archive()
    site.call("dbbackup.offsite")
    blank = rebuild(site, sites, disks=(900, 800))
    blank.fill(blank.share.parent, (68 << 20) + site.call("dbbackup.available", PLACE)[newer]["bytes"])
    assert "not every backup fits" in blank.call("dbbackup.fetch", test=True)["warnings"][0]
    with pytest.raises(Failed, match=f"not fetched: backup {older}: .*MiB free.*have arrived: {newer}"):
        blank.call("dbbackup.fetch")
    blank.restore("now")
    assert blank.rows() == [1, 2, 3]
    blank.make_room()
    assert blank.call("dbbackup.fetch")["backups"] == [older]


@pytest.mark.faults
def test_the_repository_of_release_1_1_is_fetched_and_continued(site, sites):
    site.use_release("aa3cc832")
    connect(site)
    site.backup()
    site.insert(3)
    site.archive()
    site.call("dbbackup.offsite")
    blank = rebuild(site, sites)
    blank.call("dbbackup.fetch")
    blank.restore("now")
    assert blank.rows() == [1, 2, 3]
    site.upgrade()
    assert not connect(site)["changes"] and site.call("dbbackup.offsite")["saved"]


def test_no_repository_is_made_where_a_port_is_taken_for_a_directory(site):
    connect(site, name="sftp:backup@vault:2222/run/vault")
    site.backup()
    with pytest.raises(Failed, match="write `repository: sftp://backup@vault:2222//run/vault`"):
        site.call("dbbackup.offsite")
