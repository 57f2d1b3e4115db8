"""Where a server that moves in begins to follow, by a backup of its source."""

from types import SimpleNamespace

import pytest

from hadb_core.errors import Refused
from hadb_core.sites import moving_in


def seed(folder, gtids):
    (folder / "xtrabackup_checkpoints").write_text("backup_type = log-applied\n")
    (folder / "xtrabackup_binlog_info").write_text(f"binlog.000001\t4\t{gtids}\n")
    return folder


def source(*logged):
    return SimpleNamespace(link=SimpleNamespace(flavour="mariadb"), gtids_of_other_at=lambda *_: logged)


@pytest.mark.parametrize("logged", [(), ("0-1-7",), ("2-1-3", "0-1-7")])
def test_it_begins_at_the_backups_gtids(tmp_path, logged):
    assert moving_in.position_of(None, source(*logged), seed(tmp_path, "0-1-7,2-1-3")) == "0-1-7,2-1-3"


@pytest.mark.parametrize("gtids", ["", "unknown", "unknown\t0-1-7"])
def test_a_backup_without_them_is_refused(tmp_path, gtids):
    with pytest.raises(Refused, match="no prepared backup with a GTID"):
        moving_in.position_of(None, source(), seed(tmp_path, gtids))
