"""What somebody can make a node run whom Salt's ACL gives ``hadb.*``. That is a regular expression."""

from __future__ import annotations

import inspect
import re

import pytest
import salt.utils.minions
import yaml

from documents import ROOT, load

# Before you add one: it must name no function, SLS, program, or place that gets a secret.
HARMLESS = {
    "hadb.answering": {"addresses"},
    "hadb.collect": {"hours"},
    "hadb.collected": {"offset"},
    "hadb.facts": {"topics", "turn", "parameters"},
    "hadb.half_installed": {"progress"},
    "hadb.look": {"code", "turn", "parameters"},
    "hadb.said": {"days"},
    "hadb.simulated_upgrade": {"progress"},
    "hadb.surroundings": {"seconds"},
    "hadb.version": {"code", "refresh"},
    "hadb_lease.turn": {"claim", "give_back"},
}
# A test here or in test_hadb_look.py shows that each is refused or has no effect.
GUARDED = {
    "hadb.facts": {"pillar"},
    "hadb.look": {"saltenv", "pillar"},
}


@pytest.fixture
def node(minion):
    return minion(load("test/lab/pillar.sls"))


def admitted(node, master, acl: list[str]) -> list[str]:
    matcher = salt.utils.minions.CkMinions(master.opts)
    return [name for name in node.functions if matcher.auth_check(acl, name, [], "db1")]


def test_every_argument_that_the_pattern_admits_has_been_judged(node, master) -> None:
    found = {
        (name, argument)
        for name in admitted(node, master, ["hadb.*"])
        for argument in inspect.signature(node.functions[name]).parameters
    }
    assert found == {(name, one) for table in (HARMLESS, GUARDED) for name in table for one in table[name]}


@pytest.mark.parametrize("call", [("hadb.facts", []), ("hadb.look",)], ids=["facts", "look"])
@pytest.mark.parametrize(
    "given",
    [
        {"hadb": {"database": {"binary": "/nowhere/mine"}}},
        {"hadb": {"nodes": {"db2": {"bmc": {"address": "192.0.2.66"}}}}},
        {"hadb": {"saltenv": "mine"}},
        {"other": "formula"},
    ],
    ids=["program", "address", "environment", "beside hadb"],
)
def test_a_job_cannot_name_them_by_a_pillar_of_its_own(node, call, given) -> None:
    with pytest.raises(Exception, match="may only have hadb:pacemaker"):
        node.cmd(*call, pillar=given)


def test_the_manuals_acl_admits_the_module_hadb_and_no_other(node, master) -> None:
    page = (ROOT / "docs/howto/shared-master.md").read_text(encoding="utf-8")
    (recipe,) = re.findall(r"(?s)```yaml\n(publisher_acl:.*?)```", page)
    (acl,) = yaml.safe_load(recipe)["publisher_acl"].values()
    assert admitted(node, master, acl) == [name for name in node.functions if name.startswith("hadb.")]
