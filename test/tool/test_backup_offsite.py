"""The copy off the site, with the real restic and OpenSSH's SFTP server; the lab has ssh between them."""

from __future__ import annotations

import json
import shutil

import pytest
from backup_site import PATIENCE, PLACE, hand_over, mariadb
from database_chroot import Failed
from scenario.wait import until

PASSWORD = "what-encrypts-it"
REPOSITORY = "sftp:backup@vault:/run/vault"


def connect(site, password=PASSWORD):
    """Give a node the repository."""
    site.pillar = {"hadb": {"backup": {"offsite": {"password": password}}}}
    site.program(
        "ssh", "[ ! -e /run/dead ] || { touch /run/hangs; exec sleep 600; }; exec /usr/lib/sftp-server"
    )
    site.set_backups(datadir="/dbmnt/mysql", offsite_every=900)
    done = site.state("dbbackup.offsite_configured", name=REPOSITORY, keep_days=2)
    assert done["result"] and password not in json.dumps(done), done
    return done


def restic(site, *words):
    return site.run(
        ["restic", "--repo=/run/vault", "--no-cache", "--password-file=/dev/stdin", *words], PASSWORD
    ).stdout


def rebuild(site, sites, password=PASSWORD):
    blank = sites(site.suite)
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
    left = site.call("dbbackup.offsite")["snapshots"].values()
    assert [line[:10] for line in left][:-1] == ["2020-01-01", "2020-01-03", "2020-01-04"]


def test_a_dead_repository_or_a_wrong_password_stops_only_the_copy(site):
    connect(site)
    site.backup()
    site.call("dbbackup.offsite")
    (site.work / "run/dead").touch()
    with site.running("python3", "-B", "-m", "hadb_core.backup.offsite"):
        until((site.work / "run/hangs").exists, PATIENCE, "the copy does not begin", 0.1)
        site.insert(3)
        site.backup()
        site.archive()
    (site.work / "run/dead").unlink()
    connect(site, "another-password")
    with pytest.raises(Failed, match="restic snapshots fails at sftp:.*wrong password"):
        site.call("dbbackup.offsite")
    assert "the newest off-site copy is from" in site.wait_told("[offsite-failed]")
