"""Whatever the server's account leaves under a file's name, root neither follows it, waits for it nor dies of it."""

from __future__ import annotations

import base64
import json
import os
import socket
import zlib

import pytest

from hadb_core import files, untrusted
from hadb_core.backup.store import attempts, binlog, instance, records, share
from hadb_core.monitor import clients
from hadb_core.monitor.packets import Connection

SECRET = "only root may read this"


def _endless(path, _):
    path.touch()
    os.truncate(path, 1 << 40)


def _socket(path, _):
    with socket.socket(socket.AF_UNIX) as made, pytest.MonkeyPatch.context() as patch:
        patch.chdir(path.parent)
        made.bind(path.name)


PLANTS = {
    "link": lambda path, secret: path.symlink_to(secret),
    "dangling link": lambda path, secret: path.symlink_to(secret.with_name("new")),
    "fifo": lambda path, _: os.mkfifo(path),
    "socket": _socket,
    "directory": lambda path, _: path.mkdir(),
    "endless": _endless,
    "malformed": lambda path, _: path.write_text("[" * 100_000),
}


@pytest.fixture(params=PLANTS)
def plant(request, tmp_path):
    """Leave something under a name in a data directory; root's own directory must be unchanged afterwards."""
    outside, datadir = tmp_path / "outside", tmp_path / "datadir"
    for directory in (outside, datadir / "mysql"):
        directory.mkdir(parents=True)
    (outside / "secret").write_text(SECRET)

    def planted(name):
        PLANTS[request.param](datadir / name, outside / "secret")
        return datadir / name

    yield planted
    assert {path.name: path.read_text() for path in outside.iterdir()} == {"secret": SECRET}


def test_nothing_outside_is_read_or_made(plant):
    path = plant("error.log")
    assert set(untrusted.text(path)) <= {"["}
    assert set(files.end(path, 100)) <= {"[", "\0"}
    assert untrusted.strings(path) == {}
    untrusted.touch(path)


def test_the_record_of_the_last_backup_counts_as_absent(plant):
    assert attempts.last(plant(".hadb-backup").parent) == {}


def test_a_binlog_is_none(plant):
    try:
        assert binlog.head(plant("binlog.000001")) == b""
    except untrusted.Unsafe as error:
        assert "is not a regular file" in str(error)


def _timeline(datadir, monkeypatch, tmp_path):
    monkeypatch.setattr(instance, "LOCK", str(tmp_path / "lock"))
    (datadir / "mysql/global_priv.frm").touch()
    found = instance.look(
        instance.Volume(datadir, "uuid"), share.catalog(str(tmp_path / "share")), note=False
    )
    return found.timeline.name


@pytest.mark.parametrize("name", [".hadb-timeline", ".hadb-instance"])
def test_a_timeline_counts_as_not_recorded(plant, name, monkeypatch, tmp_path):
    datadir = plant(name).parent
    assert _timeline(datadir, monkeypatch, tmp_path) == "log-uuid-first"


LATER = "log-uuid-2026-12-20T023000Z"
SOUND = {"timeline": LATER, "basename": "binlog", "anchor": None, "history": [{"name": LATER, "began": 5.0}]}


@pytest.mark.parametrize(
    ("forged", "timeline"),
    [
        ({}, LATER),
        ({"timeline": "another"}, "log-uuid-first"),
        ({"basename": 7}, "log-uuid-first"),
        ({"anchor": [1]}, "log-uuid-first"),
        ({"history": 7}, "log-uuid-first"),
        ({"history": [{"name": LATER, "began": "late"}]}, "log-uuid-first"),
        ({"history": [{"name": LATER, "parent": LATER}]}, "log-uuid-first"),
    ],
)
def test_a_forged_timeline_with_a_right_checksum_too(forged, timeline, monkeypatch, tmp_path):
    datadir = tmp_path / "datadir"
    (datadir / "mysql").mkdir(parents=True)
    records.write(datadir / instance.RECORD, SOUND | forged)
    assert _timeline(datadir, monkeypatch, tmp_path) == timeline


def _word(data):
    return base64.b64encode(zlib.compress(data)).decode()


@pytest.mark.parametrize(
    "entry",
    [
        ["10.0.0.50", 3306, "no address", 1],
        ["10.0.0.50", 3306, "fd00::1", 1],
        ["10.0.0.50", 3306, "10.0.0.1", 1 << 16],
        ["10.0.0.50", 3306, 7, 1],
        ["10.0.0.50", 3306],
    ],
)
def test_a_list_of_connections_with_a_wrong_entry_is_empty(entry):
    assert clients.unpacked(_word(json.dumps([entry]).encode())) == frozenset()


def test_the_list_of_connections_reads_back_and_a_torn_or_endless_one_is_empty():
    some = {
        Connection("10.0.0.50", 3306, f"10.0.1.{host}", 40000 + port)
        for host in range(64)
        for port in range(64)
    }
    word = clients.packed(some)
    assert clients.unpacked(word) == some and len(word) < 64_000
    for other in (word[:-40], "", _word(b" " * (1 << 25) + json.dumps(list(some)).encode())):
        assert clients.unpacked(other) == frozenset()
