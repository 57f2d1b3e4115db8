"""The copy off the site, with the real restic and OpenSSH's SFTP server; the lab has ssh between them."""

from __future__ import annotations

import contextlib
import json
import os
import shutil
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import pytest
from backup_site import NO_DAYS, PATIENCE, PLACE, hand_over, mariadb
from database_chroot import Failed
from scenario.wait import until

from hadb_core.backup.store import records

PASSWORD = "what encrypts it, ünd more"
SERVICE = ("python3", "-B", "-m", "hadb_core.backup.offsite")
REPOSITORY = "sftp:backup@vault:/run/vault"
RELEASE_1_1, RELEASE_1_2, RELEASE_1_3 = "aa3cc832", "93bbbd37", "755beb37"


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
    # The snapshots first, because a copy that is under way writes them last.
    for part in ("snapshots", "index", ""):
        ignored = shutil.ignore_patterns("snapshots", "index", "locks", "*-restic-temp-*")
        shutil.copytree(
            site.work / "run/vault" / part,
            blank.work / "run/vault" / part,
            ignore=ignored,
            dirs_exist_ok=True,
        )
    connect(blank, password)
    return blank


def rows_after_total_loss(site, sites, release=""):
    blank = rebuild(site, sites)
    if release:
        blank.use_release(release)
    blank.call("dbbackup.fetch")
    blank.restore("now")
    return blank.rows()


def snapshots(site):
    """Return them as restic lists them, the oldest first."""
    return json.loads(restic(site, "snapshots", "--json", "--no-lock"))


def add_noise(site, table="noise"):
    """Add 300 KiB that restic can neither compress nor deduplicate."""
    site.query(
        f"CREATE TABLE shop.{table} SELECT SHA2(CONCAT('{table}', seq), 512) AS text FROM shop.seq_1_to_5000"
    )


def count_starts(site):
    """Return the file that gets restic's command at each start."""
    site.program(
        "ssh",
        "tr '\\0' '\\n' </proc/$PPID/cmdline | grep -v ^- | sed -n 2p >>/run/starts; exec /usr/lib/sftp-server",
    )
    return site.work / "run/starts"


@contextlib.contextmanager
def stalled(site, word, after=0):
    """Run the timer's job; the first restic with a word in its command line stalls after so many bytes, for a block."""
    slow, hangs = site.work / "run/slow", site.work / "run/hangs"
    gate = f"stdbuf -o0 head -c {after}; touch /run/hangs; while [ -e /run/slow ]; do sleep 0.05; done; cat"
    site.program(
        "ssh",
        f"[ ! -e /run/hangs ] && grep -qaz -e '{word}' /proc/$PPID/cmdline || exec /usr/lib/sftp-server\n"
        f"exec 2>/dev/null; {{ {gate}; }} | /usr/lib/sftp-server",
    )
    slow.touch()
    with ThreadPoolExecutor() as pool:
        job = pool.submit(by_timer, site)
        try:
            until(hangs.exists, PATIENCE, f"no restic runs with {word}", 0.05)
            yield job
        finally:
            slow.unlink()


def commit_and_wait_for_copy(site, row):
    site.insert(row)
    site.archive()
    archived = time.time()
    (path,) = site.share.glob("offsite-*.json")
    until(lambda: records.read(path)["copied"] > archived, PATIENCE, "the binlog does not leave", 0.1)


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
    with pytest.raises(Failed, match="restic cat fails at sftp:.*wrong password"):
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
    add_noise(site)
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
@pytest.mark.parametrize("release", [RELEASE_1_1, RELEASE_1_2])
def test_the_repository_of_a_release_is_fetched_and_continued(site, sites, release):
    site.use_release(release)
    connect(site)
    site.backup()
    site.insert(3)
    site.archive()
    site.call("dbbackup.offsite")
    blank = rebuild(site, sites)
    blank.call("dbbackup.fetch")
    blank.restore("now")
    assert blank.rows() == [1, 2, 3]
    # With the credentials as that release has written them.
    site.upgrade()
    site.set_backups(datadir="/dbmnt/mysql", offsite_every=1)
    with stalled(site, site.backup()) as job:
        commit_and_wait_for_copy(site, 4)
    assert job.result().stderr == ""
    connect(site)
    assert not connect(site)["changes"]
    # The way back runs that release's states.
    site.use_release(release)
    connect(site)
    assert site.call("dbbackup.offsite")["saved"]


def test_no_repository_is_made_where_a_port_is_taken_for_a_directory(site):
    connect(site, name="sftp:backup@vault:2222/run/vault")
    site.backup()
    with pytest.raises(Failed, match="write `repository: sftp://backup@vault:2222//run/vault`"):
        site.call("dbbackup.offsite")


def copied_once(site, every=900, **more):
    """Return the name of a backup that the repository has, with its binlogs."""
    connect(site, **more)
    name = site.backup()
    site.archive()
    site.call("dbbackup.offsite")
    site.set_backups(offsite_every=every)
    return name


def next_binlog(site):
    site.query("FLUSH BINARY LOGS")
    site.archive()


@mariadb
def test_binlogs_leave_during_a_long_upload(site, sites):
    older = copied_once(site, every=1)
    add_noise(site)
    newer = site.backup()
    with stalled(site, newer, after=100_000) as job:
        commit_and_wait_for_copy(site, 3)
        commit_and_wait_for_copy(site, 4)
        assert rows_after_total_loss(site, sites, RELEASE_1_2) == [1, 2, 3, 4]
    assert job.result().stderr == ""
    assert rebuild(site, sites).call("dbbackup.fetch")["backups"] == [older, newer]


@mariadb
def test_the_snapshot_after_an_upload_does_not_read_the_backup_again(site):
    copied_once(site, every=1)
    newer = site.backup()
    with stalled(site, newer):
        commit_and_wait_for_copy(site, 3)
    upload, closing = [one for one in snapshots(site) if newer in str(one["excludes"])][:2]
    assert closing["parent"] == upload["id"]


@mariadb
def test_binlogs_leave_during_a_long_check(site, sites):
    copied_once(site, every=1)
    next_day(site)
    with stalled(site, "^check$") as job:
        commit_and_wait_for_copy(site, 3)
        assert rows_after_total_loss(site, sites) == [1, 2, 3]
    assert job.result().stderr == ""


@mariadb
def test_binlogs_leave_between_the_rounds_of_a_prune(site):
    copied_once(site)
    # Packs of which a half is unused once the first of two snapshots is forgotten.
    for pack in range(3):
        (folder := site.work / f"run/other{pack}").mkdir()
        for name in ("stays", "goes"):
            (folder / name).write_bytes(os.urandom(1 << 20))
        for excluded in ("nothing", "goes"):
            restic(site, "backup", "--host=other", f"--exclude={excluded}", f"/run/other{pack}")
    restic(site, "forget", "--host=other", "--keep-last=1")
    next_day(site)
    starts = count_starts(site)
    small = (
        "from hadb_core.backup import offsite\n"
        "from hadb_core.backup.remote import sending, upkeep\n"
        "upkeep._ROUND, sending._LONG = 5 << 19, 0.01; offsite.main()"
    )
    site.run(["env", "PYTHONPATH=/mnt/_utils", "python3", "-Bc", small])
    assert "prune backup prune backup prune" in " ".join(starts.read_text().split())


@mariadb
def test_binlogs_whose_backup_has_not_left_hide_no_snapshot(site, sites):
    copied_once(site, every=1)
    next_binlog(site)
    site.insert(3)
    site.set_backups(keep_days=NO_DAYS)
    with stalled(site, site.backup(keep=1)) as job:
        site.archive()
        assert rows_after_total_loss(site, sites) == [1, 2]
        assert len(snapshots(site)) == 1
    assert job.result().stderr == ""
    assert rows_after_total_loss(site, sites) == [1, 2, 3]


@mariadb
@pytest.mark.parametrize("append_only", [False, True])
def test_a_copy_that_overlaps_retention_is_finished(site, sites, append_only):
    oldest = copied_once(site, append_only=append_only)
    first_binlog = site.share / site.timeline() / site.log()
    next_binlog(site)
    site.set_backups(keep_days=NO_DAYS)
    with stalled(site, older := site.backup()) as job:
        site.insert(3)
        newer = site.backup(keep=2)
        site.archive()
        assert not (site.share / oldest).exists()
        first_binlog.unlink(missing_ok=True)
    assert job.result().stderr == ""
    blank = rebuild(site, sites)
    assert blank.call("dbbackup.fetch")["backups"] == [older, newer]
    blank.restore("now")
    assert blank.rows() == [1, 2, 3]


@mariadb
def test_backups_that_vanish_during_an_upload_leave_no_snapshot(site, sites):
    copied_once(site, append_only=True)
    site.stop_archiver()
    with stalled(site, site.backup()) as job:
        site.run(["sh", "-c", f"rm -r {PLACE}/2*"])
    assert rows_after_total_loss(site, sites) == [1, 2]
    assert "no backup of this database" in job.result().stderr


@mariadb
def test_the_last_snapshot_before_the_directory_was_emptied_is_kept(site):
    copied_once(site)
    before = site.call("dbbackup.offsite")["saved"]
    site.stop_archiver()
    shutil.rmtree(site.share)
    with pytest.raises(Failed, match="no backup of this database"):
        site.call("dbbackup.offsite")
    site.backup()
    site.archive()
    done = site.call("dbbackup.offsite")
    assert list(done["snapshots"]) == [before, done["saved"]]


@mariadb
@pytest.mark.parametrize("lost", ["log-*/*1", "log-*", "2*/ibdata1"])
def test_a_directory_that_has_lost_files_is_not_copied_until_the_next_backup(site, lost):
    copied_once(site)
    next_binlog(site)
    site.stop_archiver()
    before = snapshots(site)
    site.run(["sh", "-c", f"rm -r {PLACE}/{lost}"])
    with pytest.raises(Failed, match="the backup directory lacks.*hadb.backup"):
        site.call("dbbackup.offsite")
    assert snapshots(site) == before
    site.backup()
    site.archive()
    assert site.call("dbbackup.offsite")["saved"]


@mariadb
def test_an_ordinary_copy_starts_restic_three_times(site):
    copied_once(site)
    site.backup()
    starts = count_starts(site)
    assert [by_timer(site).stderr for _ in range(2)] == ["", ""]
    assert starts.read_text().split() == ["cat", "snapshots", "backup"] * 2


@mariadb
def test_a_repository_that_has_vanished_is_a_finding_until_it_is_back(site):
    copied_once(site)
    away = (site.work / "run/vault").rename(site.work / "run/away")
    assert all("has no repository, but" in by_timer(site).stderr for _ in range(2))
    assert not (site.work / "run/vault").exists()
    # No answer says nothing about the copies.
    site.program("ssh", "exit 255")
    assert "restic cat fails" in by_timer(site).stderr
    site.wait_told("[offsite-lost]")
    connect(site)
    away.rename(site.work / "run/vault")
    assert by_timer(site).stderr == ""
    site.wait_told('"ok"')


@pytest.mark.faults
def test_the_pillar_names_a_moved_repository_and_then_a_new_one(site):
    copied_once(site)
    (site.work / "run/vault").rename(site.work / "run/moved")
    connect(site, name="sftp:backup@vault:/run/moved")
    assert by_timer(site).stderr == ""
    connect(site)
    with pytest.raises(Failed, match="vault has no repository, but .* at sftp:.*moved.*new_repository=True"):
        site.call("dbbackup.offsite")
    # The finding ends when the upload begins, and the operator is not asked again if that is killed.
    site.program(
        "ssh", "! grep -qaz '^backup$' /proc/$PPID/cmdline || kill -KILL $PPID; exec /usr/lib/sftp-server"
    )
    with pytest.raises(Failed, match="restic backup fails"):
        site.call("dbbackup.offsite", new_repository=True)
    assert "no off-site copy yet" in site.wait_told("[offsite-failed]")
    connect(site)
    assert by_timer(site).stderr == ""

    connect(site, name="sftp:backup@vault:/run/moved")
    assert "moved has repository" in site.call("dbbackup.offsite", test=True)["warnings"][0]
    assert "moved has repository" in site.call("dbbackup.fetch")["warnings"][0]
    assert "moved has repository" in by_timer(site).stderr
    assert site.call("dbbackup.offsite", new_repository=True)["saved"]
    assert by_timer(site).stderr == ""


@pytest.mark.faults
@pytest.mark.parametrize("left", ["the volume", "the volume, restored", "the share", "a fetch"])
def test_the_repository_is_known_from_what_is_left(site, sites, left):
    """The volume alone is also what the other node has, if the backup directory is on a local disk."""
    copied_once(site)
    if left.startswith("the volume"):
        if "restored" in left:
            site.restore("now")
        site.stop_archiver()
        shutil.rmtree(site.share)
    else:
        old, site = site, rebuild(site, sites)
        hand_over(old, site) if left == "the share" else site.call("dbbackup.fetch")
    site.backup()
    shutil.rmtree(site.work / "run/vault")
    assert "has no repository, but the copies went to repository" in by_timer(site).stderr


@pytest.mark.faults
def test_the_repository_of_1_3_is_learned_unless_it_lacks_the_copies(site):
    site.use_release(RELEASE_1_3)
    copied_once(site)
    site.upgrade()
    vault = site.work / "run/vault"
    away = vault.rename(site.work / "run/away")
    assert "has no repository, but a copy was made" in by_timer(site).stderr
    restic(site, "init")
    assert "has no snapshot of volume" in by_timer(site).stderr
    other = vault.rename(site.work / "run/other")
    away.rename(vault)
    assert by_timer(site).stderr == ""
    site.use_release(RELEASE_1_3)
    assert site.call("dbbackup.offsite")["saved"]
    site.upgrade()
    shutil.rmtree(vault)
    other.rename(vault)
    assert "but the copies went to repository" in by_timer(site).stderr
