"""What a run writes for the node's services is what they read, also in the middle of an upgrade."""

import json

import pytest

from documents import ROOT, document
from hadb_core import notices
from hadb_core.backup.store import settings
from hadb_core.errors import Refused
from hadb_core.monitor import node
from hadb_core.pillar import services
from hadb_core.status import reports


@pytest.fixture
def written(monkeypatch, tmp_path):
    monkeypatch.setattr(notices, "OF_SERVICE", str(tmp_path / "monitor.json"))
    return lambda name, text: (tmp_path / name).write_text(text)


@pytest.mark.parametrize("example", sorted(path.name for path in ROOT.glob("docs/examples/*.sls")))
def test_monitor_and_backups_read_the_settings_of_every_example(written, example):
    site = document(f"docs/examples/{example}")
    text = json.dumps(services.settings(site, min(site["nodes"])))
    written("monitor.json", text)
    assert node.read().nodes == sorted(site["nodes"])
    assert settings.read().directory == site["backup"].get("directory", "")
    assert "change-me" not in text


def test_the_settings_of_release_1_1_are_not_taken_for_a_site_without_backups(written):
    written("monitor.json", '{"backups": "/backup"}')
    with pytest.raises(Refused, match="hadb.deploy"):
        settings.read()
    written("monitor.json", json.dumps(services.settings(document(), "db1")))
    assert settings.read() == settings.Settings(keep_days=7)


@pytest.mark.parametrize(
    ("attribute", "codes"), [("", []), ("[archive-hole] a binlog is missing; back up", ["archive-hole"])]
)
def test_with_those_the_status_passes_on_what_the_archiver_reports(written, monkeypatch, attribute, codes):
    written("monitor.json", '{"backups": "/backup"}')
    monkeypatch.setattr(reports, "_of_monitor", lambda *_: [])
    monkeypatch.setattr(reports, "asked", lambda _, name, *__: attribute if name == notices.BACKUP else "")
    assert [one.code for one in reports.of_active(None, "db1")] == codes
