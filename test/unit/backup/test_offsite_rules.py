"""How repository URLs are read, which repository is the right one, and when check and prune run."""

import contextlib
import re
from types import SimpleNamespace

import pytest

from hadb_core import restic_url
from hadb_core.backup import offsite
from hadb_core.backup.remote import known_repository, restic, upkeep
from hadb_core.backup.remote.known_repository import Identity
from hadb_core.backup.store import timelines
from hadb_core.backup.store.health import Chore, Offsite, of_chores
from hadb_core.backup.store.settings import Settings
from hadb_core.errors import HadbError
from hadb_core.pillar import validate
from hadb_core.pillar.schema_database import OFFSITE
from hadb_core.process import Result

DAY, HOUR = 86400, 3600


@pytest.mark.parametrize(
    ("written", "meant"),
    [
        ("sftp:me@vault:2222/srv/r", "sftp://me@vault:2222//srv/r"),
        ("sftp:me@vault:2222:/srv/r", "sftp://me@vault:2222//srv/r"),
        ("sftp://me@vault:/srv/r", "sftp://me@vault//srv/r"),
        ("sftp:me@[fd00::1]:/srv/r", "sftp://me@[fd00::1]//srv/r"),
        ("sftp:me@vault/srv/r", "sftp:me@vault:/srv/r"),
        ("sftp:vault:~/my backups", "sftp:vault:my backups"),
        ("swift:backups", "swift:backups:/"),
        ("swift:backups/nova", "swift:backups:/nova"),
        ("s3://backups", "s3:https://s3.example.org/backups"),
        ("s3:https://rgw:7480/", "s3:https://rgw:7480/nova-db"),
    ],
)
def test_a_misspelt_url_is_told_with_one_that_passes(written, meant):
    fault = restic_url.fault(written)
    assert re.findall("`repository: (.*)`", fault) == [meant]
    assert not restic_url.fault(meant) and not validate.faults(
        {"repository": meant, "password": "x"}, OFFSITE
    )


@pytest.mark.parametrize(
    "url",
    [
        "sftp:vault:./2222/r",
        "sftp://me@[::1]:22//r",
        "sftp:me@corp@vault:/r",
        "s3:s3.amazonaws.com/b",
        "s3://rgw/b",
    ],
)
def test_restics_own_spellings_pass(url):
    assert not restic_url.fault(url)


def test_credentials_are_any_line_and_a_urls_password_is_not_shown():
    given = {
        "repository": "swift:c:/",
        "password": "drei grüne Äpfel",
        "environment": {"OS_PROJECT_NAME": "Cloud Ops"},
    }
    assert validate.faults(given, OFFSITE) == []
    faults = validate.faults(
        given | {"repository": "s3:https://id:s3cret@rgw/b", "password": "a\nb"}, OFFSITE
    )
    assert len(faults) == 2 and "s3cret" not in str(faults)


OURS, NONE = Identity("a1", "here"), Identity("", "here")


@pytest.mark.parametrize(
    ("known", "found", "copied", "volumes", "why"),
    [
        pytest.param(None, NONE, 0, "", "", id="the first copy"),
        pytest.param(None, OURS, 0, "w", "", id="a rebuilt cluster"),
        pytest.param(None, OURS, 1, "v", "", id="of 1.3"),
        pytest.param(OURS, Identity("a1", "there"), 1, "v", "", id="moved"),
        (OURS, NONE, 0, "", "here has no repository, but the copies went to repository a1 there"),
        (OURS, Identity("b2", "there"), 1, "v", "there has repository b2, but the copies went to .* at here"),
        (OURS, OURS, 1, "w", "here has no snapshot of volume v, but a copy was made at .*"),
        (None, NONE, 1, "", "here has no repository, but a copy was made at .*"),
    ],
)
def test_when_earlier_copies_are_lost(known, found, copied, volumes, why):
    snapshots = [restic.Snapshot("id", 0, volume) for volume in volumes]
    assert re.fullmatch(why, offsite.loss(known, found, copied, snapshots, "v"))


def test_a_damaged_record_still_says_that_there_is_a_repository(tmp_path):
    site = Settings(str(tmp_path), "nova-db", datadir=str(tmp_path / "mysql"))
    (tmp_path / "mysql").mkdir()
    known_repository.record(site, OURS)
    (tmp_path / ".hadb-offsite").write_text("{")
    assert known_repository.read(site) == OURS
    (tmp_path / "repository-nova-db.json").write_text("{")
    known = known_repository.read(site)
    assert known_repository.difference(known, NONE) and not known_repository.difference(known, OURS)
    known_repository.record(site, OURS)
    assert known_repository.read(site) == OURS


def test_a_nodes_own_backup_directory_does_not_overrule_the_volume(tmp_path):
    for name in ("mysql", "db1", "db2"):
        (tmp_path / name).mkdir()
    db1, db2 = (Settings(str(tmp_path / name), datadir=str(tmp_path / "mysql")) for name in ("db1", "db2"))
    known_repository.record(db1, Identity("old", "here"))
    known_repository.record(db2, OURS)
    assert known_repository.read(db1) == OURS


class Repository:
    def __init__(self):
        self.remote, self.fails, self.ran = SimpleNamespace(append_only=False, keep_days=30), "", []

    sending_binlogs = sending_binlogs_afterwards = contextlib.nullcontext

    def unlock(self):
        pass

    def snapshots(self):
        return [restic.Snapshot(name, 0, "volume") for name in ("earlier", "later")]

    def run(self, *words):
        self.ran.append(words[-1].removeprefix("--read-data-subset=") if words[0] == "check" else words[0])
        if words[0] == self.fails:
            raise HadbError("denied")
        return Result(0, "", "")

    def states(self, state, now):
        self.ran.clear()
        return [state, *upkeep.states(self, "volume", state, now, by_hand=False, sender=self)]


@pytest.fixture
def repository(monkeypatch, tmp_path):
    monkeypatch.setattr(restic, "CACHE", tmp_path)
    return Repository()


@pytest.mark.parametrize(("chore", "retried"), [("check", "1/30"), ("prune", "prune")])
def test_a_failure_stands_until_the_same_work_passes(repository, chore, retried):
    repository.fails = chore
    state = repository.states(Offsite(), DAY)[-1]
    assert repository.ran[-1] == retried
    repository.fails = ""
    state = repository.states(state, DAY + HOUR)[-1]
    assert (repository.ran, of_chores(state).code) == ([], f"offsite-{chore}")
    state = repository.states(state, DAY + 7 * HOUR)[-1]
    assert retried in repository.ran and not of_chores(state)
    repository.states(state, 2 * DAY)
    assert repository.ran == ["2/30", "forget", "prune"]


def test_a_prune_that_is_killed_twice_is_a_finding(repository):
    once = repository.states(Offsite(check=Chore(DAY)), DAY)[1]
    twice = repository.states(once, DAY)[1]
    assert not of_chores(once) and "interrupted" in of_chores(twice).found


@pytest.mark.parametrize(
    ("history", "gone"),
    [
        pytest.param("1:a 2:ab 2:ab 5:bc 5:bc", [0, 1, 3], id="the last of each day that has any"),
        pytest.param("1:a 2:a 2:ab 2:a 2:ab", [1, 2, 3], id="an upload with a quick one beside it"),
        pytest.param("1:a 2:ab 2:ab 2:c 2:c", [1, 3], id="the last before the directory was emptied"),
        pytest.param("1:ab 1:c 2:c 3:c", [0, 1], id="which expires with its day"),
    ],
)
def test_which_snapshots_expire(history, gone):
    snapshots = []
    for index, (day, backups) in enumerate(one.split(":") for one in history.split()):
        names = frozenset(timelines.stamp(ord(letter)) for letter in backups)
        snapshots.append(restic.Snapshot(str(index), int(day) * DAY + 12 * HOUR + index, "volume", names))
    assert sorted(map(int, upkeep.expired(snapshots, keep_days=1))) == gone
