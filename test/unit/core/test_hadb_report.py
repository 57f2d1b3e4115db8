"""One archive of both nodes: all that was asked for, whatever failed, and no secret."""

from __future__ import annotations

import dataclasses
import io
import tarfile
from pathlib import Path
from typing import Any

import pytest
from fake_master import SILENT, FakeMaster, both

from documents import document
from documents import load as pillar
from hadb_core.host import Host
from hadb_core.ops import support_data
from hadb_core.orch import support_case
from hadb_core.pillar.document import secrets
from support import load

SITE = pillar("pillar.example")["hadb"]


@pytest.fixture(autouse=True)
def clusters(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("hadb_clusters.known", lambda _: {frozenset(("db3", "db4")): "north"})


@pytest.fixture
def node(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Host:
    def run_all(argv: list[str], **_how: Any) -> dict[str, Any]:
        if argv[0] == "multipath":
            return {"retcode": 1, "stdout": "", "stderr": "no multipathd"}
        return {
            "retcode": 0,
            "stdout": f"{' '.join(argv)} said change-me-nova and change-me-bmc-1",
            "stderr": "",
        }

    monkeypatch.setattr(support_data, "ARCHIVE", str(tmp_path / "report.tar.gz"))
    monkeypatch.setattr(support_data, "PART_BYTES", 1000)
    return Host(run_all=run_all, document=document, pillar={"hadb": SITE}, code_version=lambda: {"core": "1"})


def test_every_secret_of_the_pillar_is_found() -> None:
    assert {text for _, text in secrets(SITE)} == {
        "change-me-bmc-1",
        "change-me-bmc-2",
        "change-me-nova",
        "change-me-placement",
        "change-me-glance",
    }


def test_secrets_that_the_pillar_does_not_have_are_left_out_of_the_cib_and_the_option_file() -> None:
    cib = '<nvpair id="a" name="community" value="a&amp;b"/><nvpair value="c" name="passwd"/>'
    cib += '<nvpair name="ip" value="d"/>'
    assert support_case.cleaned(cib) == cib.replace("a&amp;b", "(hidden)").replace('"c"', '"(hidden)"')
    options = "[mysqld]\ns3_secret_key = abc\nold_passwords = 2\n"
    assert support_case.cleaned(options) == options.replace("abc", "(hidden)")


def test_both_nodes_are_in_one_archive_without_a_secret(
    node: Host, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    made = support_data.collect(node, 2)
    parts = [support_data.read_part(node, at) for at in range(0, made["bytes"], 1000)]
    assert len(parts) > 1
    assert support_data.read_part(node, made["bytes"]) == ""
    nodes = FakeMaster(
        hadb_collect={"db1": made, "db2": SILENT}, hadb_collected=[{"db1": part} for part in parts]
    )
    monkeypatch.setattr("hadb_remote.master_for", lambda opts, cluster: nodes.master)
    runner = load("_runners/hadb_report.py", opts={})
    answer = runner.report(str(tmp_path / "case-1"))
    assert answer["files"] == made["files"] and "db2" in answer["not in it"]
    with tarfile.open(answer["archive"]) as archive:
        texts = {one.name: (archive.extractfile(one) or io.BytesIO()).read().decode() for one in archive}
    assert "--since=-2h" in texts["case-1/db1/journal.txt"]
    assert '"core": "1"' in texts["case-1/db1/version.json"]
    assert "no multipathd" in texts["case-1/db1/storage/multipath.txt"]
    assert "(hidden) and (hidden)" in texts["case-1/db1/journal.txt"]
    assert not any("change-me" in text for text in texts.values())
    assert "is there already" in runner.report(str(tmp_path / "case-1"))["error"]


def test_the_servers_options_are_in_it_wherever_the_site_keeps_them(node: Host, tmp_path: Path) -> None:
    options = tmp_path / "site.cnf"
    options.write_text("[mysqld]\n", encoding="utf-8")
    settings = document()
    settings["database"]["config_file"] = str(options)
    support_data.collect(dataclasses.replace(node, document=lambda: settings))
    with tarfile.open(support_data.ARCHIVE) as archive:
        assert f"files{options}" in archive.getnames()


def test_a_site_that_is_silent_gets_no_archive(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    nodes = FakeMaster(hadb_collect=both(SILENT))
    monkeypatch.setattr("hadb_remote.master_for", lambda opts, cluster: nodes.master)
    assert "no answer" in load("_runners/hadb_report.py", opts={}).report(str(tmp_path / "case-2"))["error"]
    assert list(tmp_path.iterdir()) == []
