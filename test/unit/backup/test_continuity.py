"""Following binlogs that move from the volume to the archive meanwhile."""

import struct

from hadb_core.backup.store import binlog, continuity, share, timelines
from hadb_core.backup.store.binlog import Position
from hadb_core.backup.store.instance import Instance, Volume

TIMELINE = timelines.by_name("log-a-first")
# A format description without checksums.
HEAD = b"\xfebin" + struct.pack("<IBIIIH", 1, 15, 1, 39, 43, 0) + bytes(20)


def test_a_binlog_that_is_purged_after_it_was_listed_is_read_from_the_archive(tmp_path, monkeypatch):
    logs = [tmp_path / f"binlog.00000{number}" for number in (1, 2, 3)]
    for log in logs:
        log.write_bytes(HEAD + binlog.stop_event(HEAD, len(HEAD), 1))
    archive, scan = tmp_path / TIMELINE.name, binlog.scan
    archive.mkdir()

    def scan_while_the_second_is_purged(path, **how):
        if path == logs[0]:
            logs[1].rename(archive / logs[1].name)
        return scan(path, **how)

    monkeypatch.setattr(binlog, "scan", scan_while_the_second_is_purged)
    here = Instance(Volume(tmp_path, "a"), 0, 2, TIMELINE, {}, logs)
    leg = timelines.Leg(TIMELINE.name, Position(1, 0), None)
    found = continuity.Logs(share.Catalog(tmp_path), here).follow(leg)
    assert (found.hole, [one.path for one in found.segments]) == (
        "",
        [logs[0], archive / logs[1].name, logs[2]],
    )
