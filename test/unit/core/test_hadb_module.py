"""``hadb``: the merged document, faults and versions."""

from __future__ import annotations

import hashlib
import json
import sys
import types

import pytest
from fake_node import PILLAR, Node
from inline_snapshot import snapshot

from hadb_core import VERSION
from hadb_core.errors import Refused
from refusal import refused


@pytest.fixture
def node(monkeypatch):
    return Node(monkeypatch)


def test_the_document_is_merged_and_shows_no_secret(node):
    shown = node.module.document()
    assert shown["database"]["port"] == 3306 and shown["bootstrap_node"] == "db1"
    text = json.dumps(shown)
    secrets = [PILLAR["hadb"]["nodes"]["db1"]["bmc"]["password"], "lab-only-nova"]
    assert shown["nodes"]["db1"]["bmc"]["password"] == "(hidden)"
    assert not [secret for secret in secrets if secret in text]


def test_a_valid_pillar_has_no_fault_and_a_broken_one_all_of_them(node):
    assert node.module.faults() == []
    broken = json.loads(json.dumps(PILLAR))
    broken["hadb"]["nodez"], broken["hadb"]["database"]["prot"] = {}, 1
    node.module.__pillar__ = broken
    assert {fault.partition(": ")[0] for fault in node.module.faults()} == {
        "hadb:database:prot",
        "hadb:nodez",
    }


def test_the_formula_s_files_are_read_once_in_a_run_and_the_pillar_each_time(node, monkeypatch):
    read = node.functions["cp.get_file_str"]
    asked, now = [], [0.0]
    node.functions["cp.get_file_str"] = lambda url, saltenv: asked.append(url) or read(url, saltenv)
    monkeypatch.setattr(node.module.time, "monotonic", lambda: now[0])
    before = node.module.document()
    node.module.__pillar__ = {}
    assert "nodes" in before and "nodes" not in node.module.document() and len(asked) == 2
    # A minion that does not fork its jobs lives on, and the formula's files may change.
    now[0] = 31.0
    node.module.document()
    assert len(asked) == 4


def test_a_formula_that_cannot_be_read_is_told_with_where_it_is(node):
    node.functions["cp.get_file_str"] = lambda url, saltenv: False
    node.functions["cp.envs"] = lambda: ["base", "dev", "prod"]
    node.functions["cp.list_master"] = lambda env, prefix: [prefix] if env != "base" else []
    with refused(
        Refused,
        snapshot(
            "the hadb formula is in the Salt environments dev, prod, not in 'base'. What to do: write `saltenv: prod` under hadb in the pillar"
        ),
    ):
        node.module.document()
    node.functions["cp.list_master"] = lambda env, prefix: [prefix]
    with refused(
        Refused,
        snapshot(
            "Salt's master cannot read salt://hadb/parameters/defaults.yaml. What to do: make the formula's folder readable for the master's user: `chmod -R a+rX`"
        ),
    ):
        node.module.document()
    node.functions["cp.list_master"] = lambda env, prefix: []
    with refused(
        Refused,
        snapshot(
            "Salt's master has no file salt://hadb/parameters/defaults.yaml. What to do: add the formula's folder to file_roots:base and make it readable for the master's user"
        ),
    ):
        node.module.document()


def test_a_master_may_be_of_any_system_and_a_node_may_not(node):
    node.module.__grains__["os_family"] = "RedHat"
    with refused(Refused, snapshot("hadb runs on Debian and its family; this node runs RedHat")):
        node.module.document()
    node.module.__opts__ = {"__role": "master", "hadb_runner": True}
    assert node.module.document()["packages"]["base"] and node.module.faults() == []


def test_a_release_without_a_number_is_the_newest(node):
    newest = node.module.document()["packages"]
    del node.module.__grains__["osmajorrelease"]
    assert node.module.document()["packages"] == newest and node.module.faults() == []


def test_a_missing_pillar_is_the_only_fault(node, tmp_path):
    node.module.__pillar__ = {}
    node.module.__opts__ = {"id": "db1.example.org"}
    assert node.module.faults() == snapshot(
        [
            "minion db1.example.org has no hadb pillar. What to do: in the pillar's top.sls, below `base:`, add `'db1.example.org': [hadb]`, with the file that the nodes get"
        ]
    )
    node.module.__opts__ = {
        "id": "salt_master",
        "__role": "master",
        "pillar_roots": {"base": [str(tmp_path)]},
    }
    assert node.module.faults() == snapshot(
        [
            "the master has no hadb pillar of its own. What to do: name the cluster by one of its minions, as in `salt-run hadb.check db1` and `salt-run state.orchestrate hadb.orch pillar='{hadb_cluster: db1}'`; or give it the nodes' pillar: in the pillar's top.sls, below `base:`, add `'salt_master': [hadb]`"
        ]
    )


def test_a_pillar_that_salt_cannot_render_is_told_without_its_lines(node):
    node.module.__pillar__ = {"_errors": ["Rendering SLS 'hadb' failed: bad\npassword: x"]}
    assert node.module.faults() == snapshot(
        [
            "Salt cannot render the pillar of this: Rendering SLS 'hadb' failed: bad. What to do: the master's log has the line; correct the pillar"
        ]
    )


def test_the_version_says_what_runs_and_that_nothing_is_stale(node):
    told = node.module.version()
    assert (told["core"], told["stale"]) == (VERSION, [])
    assert told["core_path"].endswith("hadb_core")


OLD = "import dataclasses\n\nLIMIT = 1\n\n\ndef answer():\n    return 1\n\n\nclass Thing:\n    def method(self):\n        return 1\n"


def test_the_files_that_a_minion_has_otherwise_or_not_at_all_are_named(node, tmp_path):
    (tmp_path / "modules").mkdir()
    (tmp_path / "modules/a.py").write_bytes(b"a")
    of_a = hashlib.sha256(b"a").hexdigest()
    node.module.__opts__ = {"extension_modules": str(tmp_path), "hash_type": "sha256"}
    assert node.module.version({"modules/a.py": of_a})["outdated"] == []
    assert node.module.version({"modules/b.py": of_a, "modules/a.py": "0" * 64, "modules": of_a})[
        "outdated"
    ] == ["modules", "modules/a.py", "modules/b.py"]


def test_a_minion_takes_its_pillar_once_its_modules_are_right(node):
    waited = []
    node.module.__opts__ = {"extension_modules": "/nowhere", "hash_type": "sha256"}
    node.module.__salt__ = {"saltutil.refresh_pillar": lambda wait: waited.append(wait)}
    node.module.version(refresh=True)
    node.module.version({"modules/nowhere.py": "0"}, refresh=True)
    assert waited == [True]


@pytest.mark.parametrize(
    ("new", "stale"),
    [
        (OLD, False),
        (OLD.replace("return 1", "return 2", 1), True),
        (OLD.replace("        return 1", "        return 2"), True),
        (None, True),
        ("", True),
    ],
)
def test_a_helper_that_was_replaced_under_a_running_minion_is_named(node, monkeypatch, tmp_path, new, stale):
    file = tmp_path / "fake.py"
    file.write_text(OLD)
    module = types.ModuleType("hadb_core.fake")
    module.__file__ = str(file)
    exec(compile(OLD, str(file), "exec", dont_inherit=True), module.__dict__)
    monkeypatch.setitem(sys.modules, "hadb_core.fake", module)
    if new is None:
        file.unlink()
    else:
        file.write_text(new)
    assert ("hadb_core.fake" in node.module.version()["stale"]) is stale
