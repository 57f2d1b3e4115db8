"""What hadb takes from Salt: the merged document, and what is wrong with the pillar or the formula's place."""

from __future__ import annotations

import json

import pytest
from inline_snapshot import snapshot

import documents
import hadb_minion
from hadb_core.errors import Refused
from refusal import refused

PILLAR = documents.load("test/lab/pillar.sls")


class Node:
    """db1 of the lab, whose file server has the formula."""

    def __init__(self):
        self.functions = {"cp.get_file_str": documents.formula_file}
        self.dunders = {
            "__salt__": self.functions,
            "__opts__": {},
            "__context__": {},
            "__pillar__": PILLAR,
            "__grains__": {"os_family": "Debian", "osmajorrelease": 13},
        }

    @property
    def minion(self):
        return hadb_minion.Minion(self.dunders)


@pytest.fixture
def node():
    return Node()


def test_the_document_is_merged_and_shows_no_secret(node):
    shown = node.minion.document()
    assert shown["database"]["port"] == 3306 and shown["bootstrap_node"] == "db1"
    text = json.dumps(shown)
    secrets = [PILLAR["hadb"]["nodes"]["db1"]["bmc"]["password"], "lab-only-nova"]
    assert shown["nodes"]["db1"]["bmc"]["password"] == "(hidden)"
    assert not [secret for secret in secrets if secret in text]


def test_a_valid_pillar_has_no_fault_and_a_broken_one_all_of_them(node):
    assert node.minion.faults() == []
    broken = json.loads(json.dumps(PILLAR))
    broken["hadb"]["nodez"], broken["hadb"]["database"]["prot"] = {}, 1
    node.dunders["__pillar__"] = broken
    assert {fault.partition(": ")[0] for fault in node.minion.faults()} == {
        "hadb:database:prot",
        "hadb:nodez",
    }


def test_the_formula_s_files_are_read_once_in_a_run_and_the_pillar_each_time(node, monkeypatch):
    read = node.functions["cp.get_file_str"]
    asked, now = [], [0.0]
    node.functions["cp.get_file_str"] = lambda url, saltenv: asked.append(url) or read(url, saltenv)
    monkeypatch.setattr(hadb_minion.time, "monotonic", lambda: now[0])
    before = node.minion.document()
    node.dunders["__pillar__"] = {}
    assert "nodes" in before and "nodes" not in node.minion.document() and len(asked) == 2
    # A minion that does not fork its jobs lives on, and the formula's files may change.
    now[0] = 31.0
    node.minion.document()
    assert len(asked) == 4


def test_a_pillar_that_changes_in_its_place_counts_at_once_and_a_caller_s_changes_never(node):
    pillar = node.dunders["__pillar__"] = json.loads(json.dumps(PILLAR))
    for _ in range(3):
        assert node.minion.faults() == [] and node.minion.document()["nodes"]
        node.minion.faults().append("mine")
        node.minion.document()["nodes"].clear()
    pillar["hadb"]["database"]["port"] = 70000
    assert node.minion.document()["database"]["port"] == 70000 and len(node.minion.faults()) == 1


def test_an_endless_pillar_is_refused_each_time(node):
    node.minion.faults()
    endless = {}
    endless["database"] = endless
    node.dunders["__pillar__"] = {"hadb": endless}
    assert node.minion.faults() == node.minion.faults() != []


@pytest.mark.parametrize("cached", ["the master's", "older", "none"])
def test_parameters_are_fetched_unless_the_cache_has_the_master_s(node, tmp_path, cached):
    of_master, wanted = Node().minion.parameters(), Node().minion.document()
    for place in of_master if cached != "none" else ():
        file = tmp_path / "files" / place
        file.parent.mkdir(parents=True, exist_ok=True)
        text = documents.formula_file(f"salt://{place.removeprefix('base/')}", "base")
        file.write_text(text if cached == "the master's" else text.replace("3306", "3307") + "#")
    asked = []
    node.functions["cp.get_file_str"] = lambda *url: asked.append(url) or documents.formula_file(*url)
    node.dunders["__opts__"]["cachedir"] = str(tmp_path)
    node.minion.expect(of_master)
    assert node.minion.document() == wanted
    assert len(asked) == (0 if cached == "the master's" else 2)


def test_a_formula_that_cannot_be_read_is_told_with_where_it_is(node):
    node.functions["cp.get_file_str"] = lambda url, saltenv: False
    node.functions["cp.envs"] = lambda: ["base", "dev", "prod"]
    node.functions["cp.list_master"] = lambda env, prefix: [prefix] if env != "base" else []
    with refused(
        Refused,
        snapshot(
            "the hadb formula is in the Salt environments dev, prod, not in 'base'. What to do: write `saltenv: "
            "prod` under hadb in the pillar"
        ),
    ):
        node.minion.document()
    node.functions["cp.list_master"] = lambda env, prefix: [prefix]
    with refused(
        Refused,
        snapshot(
            "Salt's master cannot read salt://hadb/parameters/defaults.yaml. What to do: make the formula's "
            "folder readable for the master's user: `chmod -R a+rX`"
        ),
    ):
        node.minion.document()
    node.functions["cp.list_master"] = lambda env, prefix: []
    with refused(
        Refused,
        snapshot(
            "Salt's master has no file salt://hadb/parameters/defaults.yaml. What to do: add the formula's folder"
            " to file_roots:base and make it readable for the master's user"
        ),
    ):
        node.minion.document()


def test_a_master_may_be_of_any_system_and_a_node_may_not(node):
    node.dunders["__grains__"]["os_family"] = "RedHat"
    with refused(Refused, snapshot("hadb runs on Debian and its family; this node runs RedHat")):
        node.minion.document()
    node.dunders["__opts__"] = {"__role": "master", "hadb_runner": True}
    assert node.minion.document()["packages"]["base"] and node.minion.faults() == []


def test_a_release_without_a_number_is_the_newest(node):
    newest = node.minion.document()["packages"]
    del node.dunders["__grains__"]["osmajorrelease"]
    assert node.minion.document()["packages"] == newest and node.minion.faults() == []


def test_a_missing_pillar_is_the_only_fault(node, tmp_path):
    node.dunders["__pillar__"] = {}
    node.dunders["__opts__"] = {"id": "db1.example.org"}
    assert node.minion.faults() == snapshot(
        [
            "minion db1.example.org has no hadb pillar. What to do: in the pillar's top.sls, below `base:`, add "
            "`'db1.example.org': [hadb]`, with the file that the nodes get"
        ]
    )
    node.dunders["__opts__"] = {
        "id": "salt_master",
        "__role": "master",
        "pillar_roots": {"base": [str(tmp_path)]},
    }
    assert node.minion.faults() == snapshot(
        [
            "the master has no hadb pillar of its own. What to do: name the cluster by one of its minions, as in "
            "`salt-run hadb.check db1` and `salt-run state.orchestrate hadb.orch pillar='{hadb_cluster: db1}'`; "
            "or give it the nodes' pillar: in the pillar's top.sls, below `base:`, add `'salt_master': [hadb]`"
        ]
    )


def test_a_pillar_that_salt_cannot_render_is_told_without_its_lines(node):
    node.dunders["__pillar__"] = {"_errors": ["Rendering SLS 'hadb' failed: bad\npassword: x"]}
    assert node.minion.faults() == snapshot(
        [
            "Salt cannot render the pillar of this: Rendering SLS 'hadb' failed: bad. What to do: the master's "
            "log has the line; correct the pillar"
        ]
    )
