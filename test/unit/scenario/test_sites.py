"""The sites of `make sites`: their topologies and pillars are valid, and the table says what became of them."""

from __future__ import annotations

import json
from pathlib import Path

import jinja2
import pytest
import yaml
from scenario import sites, two_clusters
from scenario.sites import Played

from documents import document
from hadb_core.pillar.document_faults import faults
from hadblab import topology_file

PAGE = "before\n<!-- sites: begin -->\nold\n<!-- sites: end -->\nafter\n"


@pytest.mark.parametrize("site", sites.SITES, ids=lambda site: site.name)
def test_a_site_is_described_so_that_lab_and_formula_take_it(site, tmp_path: Path):
    topology, pillar = sites.described(site, tmp_path)
    assert topology_file.parse(topology_file.load(topology)).of_role("node")
    assert faults(document(str(pillar))) == []


def test_the_table_has_the_last_result_of_each_site_that_was_played(tmp_path: Path):
    page, kept = tmp_path / "README.md", tmp_path / "kept.json"
    page.write_text(PAGE)
    sites.write(Played("lan", {"power cut": 6.54, "frozen node": None}, [], True, "abc"), tmp_path)
    sites.write(Played("bond", {"power cut": 7.0, "frozen node": 9.0}, ["I5: x"], True, "abc"), tmp_path)
    sites.main(tmp_path / "results.json", page, kept)
    took = {"hadb.deploy": 20.4, "hadb.status": 3.0, "hadb.verify": 7.6}
    sites.write(
        Played("bond", {"power cut": 7.0, "frozen node": 9.0}, [], True, "abd", took, "6.12"), tmp_path
    )
    sites.main(tmp_path / "results.json", page, kept)
    assert page.read_text().splitlines()[3:7] == [
        "| site | power cut | frozen node | second run | `hadb.deploy` | `hadb.status` | `hadb.verify` | kernel |",
        "| --- | --- | --- | --- | --- | --- | --- | --- |",
        "| one heartbeat cable, and the servers' network as second link | 6.5 s | - | changes nothing | - | - | - |  |",
        "| a bond of both heartbeat cables | 7.0 s | 9.0 s | changes nothing | 20 s | 3 s | 8 s | 6.12 |",
    ]
    assert set(json.loads(kept.read_text())) == {"lan", "bond"}


def test_two_clusters_share_a_lab_and_no_address_and_no_lun(tmp_path: Path):
    topology, pillar, labs = two_clusters.described(tmp_path)
    assert len(topology_file.parse(topology_file.load(topology)).of_role("node")) == 4
    seen = []
    for name, lab in labs.items():
        own = document(str(lab.file))
        assert faults(own) == [] and own["cluster_name"] == name
        seen += [*lab.nodes, *lab.addresses, *(lun["wwid"] for lun in lab.pillar["storage"]["luns"])]
    assert len(seen) == len(set(seen))
    for minion, expected in (("db1", "north"), ("db4", "south"), ("salt_master", None)):
        rendered = yaml.safe_load(jinja2.Template(pillar.read_text()).render(grains={"id": minion}))
        assert (rendered or {}).get("hadb", {}).get("cluster_name") == expected
