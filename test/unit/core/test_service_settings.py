"""What a run writes for the node's services is what they read, also in the middle of an upgrade."""

import json

import pytest

from documents import ROOT, document
from hadb_core import notices
from hadb_core.backup.store import settings
from hadb_core.monitor import node
from hadb_core.pillar import services

OF_1_1 = """# Managed by Salt (hadb). Read by hadb-backup.service, hadb-log.service and the module dbbackup.
directory=/backup
keep=14
keep_days=30
log=False
cluster=nova-db
nodes=db1 db2
config=/etc/hadb/my.cnf
datadir=/dbmnt/mysql
socket=/run/mysqld/mysqld.sock
offsite_every=900
"""


@pytest.fixture
def written(monkeypatch, tmp_path):
    monkeypatch.setattr(notices, "OF_SERVICE", str(tmp_path / "monitor.json"))
    monkeypatch.setattr(notices, "OF_BACKUP", str(tmp_path / "backup.conf"))
    return lambda name, text: (tmp_path / name).write_text(text)


@pytest.mark.parametrize("example", sorted(path.name for path in ROOT.glob("docs/examples/*.sls")))
def test_monitor_and_backups_read_the_settings_of_every_example(written, example):
    site = document(f"docs/examples/{example}")
    text = json.dumps(services.settings(site, min(site["nodes"])))
    written("monitor.json", text)
    assert node.read().nodes == sorted(site["nodes"])
    assert settings.read().directory == site["backup"].get("directory", "")
    assert "change-me" not in text


def test_the_file_of_release_1_1_counts_until_a_run_has_written_the_settings(written):
    written("backup.conf", OF_1_1)
    written("monitor.json", '{"backups": "/backup"}')
    assert settings.read() == settings.Settings(
        "/backup", "nova-db", ["db1", "db2"], 30, False, keep=14, datadir="/dbmnt/mysql", offsite_every=900
    )
    written("monitor.json", json.dumps(services.settings(document(), "db1")))
    assert settings.read() == settings.Settings(keep_days=7)
