"""The record of an unfinished restore, which the server's account can write too."""

import pytest

from hadb_core.effects import unfinished


def remedies(datadir):
    return [one.remedy.split("`")[1] for one in unfinished.findings(unfinished.read(datadir))]


def test_each_restore_has_one_command(tmp_path):
    unfinished.write(tmp_path, {"a": "/backup/a-before-1.sql", "b": "/backup/a-before-1.sql", "c": ""})
    assert remedies(tmp_path) == [
        "salt-run hadb.restore a-before-1.sql undo=True",
        "salt-run hadb.restore database=c until=now replace=True",
    ]
    unfinished.write(tmp_path, {})
    assert list(tmp_path.iterdir()) == []


def test_a_planted_record_puts_no_command_of_its_own_into_the_remedy(tmp_path):
    unfinished.write(tmp_path, {"a`; reboot": "/backup/$(reboot).sql"})
    assert remedies(tmp_path) == ["salt-run hadb.restore database='a?? reboot' until=now replace=True"]


def test_nothing_is_written_where_the_volume_has_left(tmp_path):
    with pytest.raises(FileNotFoundError):
        unfinished.write(tmp_path / "mysql", {"a": ""})


def test_an_incomplete_dump_is_not_said_to_have_the_old_data():
    whole, incomplete = unfinished.findings({"a": "/b/a-before-1.sql", "b": "/b/b-before-1.incomplete.sql"})
    assert whole.remedy.endswith("brings the old data back")
    assert incomplete.remedy.endswith("brings that incomplete data back")
