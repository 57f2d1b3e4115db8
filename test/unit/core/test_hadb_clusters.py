"""Several clusters on one master: which one a name means, and whose pillar counts then. Salt's own functions are faked by their signatures."""

from __future__ import annotations

import inspect
from typing import Any

import pytest
import salt.pillar
import salt.utils.minions
from inline_snapshot import snapshot

import documents
import hadb_clusters
from hadb_core.errors import Refused
from hadb_minion import Minion
from support import load

OPTS = {
    "id": "salt_master",
    "__role": "master",
    "extension_modules": "/x",
    "pillar": {"hadb": "the master's own"},
}


def pair(cluster: str, *minions: str) -> dict[str, Any]:
    """Return the pillar of both nodes of a cluster by their minions; a minion id is given where it is no node's name."""
    nodes = {minion.partition(".")[0]: {"minion_id": minion} if "." in minion else None for minion in minions}
    return dict.fromkeys(minions, {"hadb": {"cluster_name": cluster, "nodes": nodes}})


@pytest.fixture
def pillars(monkeypatch: pytest.MonkeyPatch) -> dict[str, Any]:
    """Four clusters, two of the same name; a machine that has nothing to do with hadb, and one that never asked for a pillar."""
    every = {
        **pair("south", "a1", "a2"),
        **pair("north", "b1.example.org", "b2.example.org"),
        **pair("nova-db", "c1", "c2"),
        **pair("nova-db", "d1", "d2"),
        "web": {"nginx": {}},
        "new": None,
    }

    def data(minion: str, opts: Any) -> Any:
        return minion, {"id": minion, "os_family": "Debian"}, every[minion]

    class Compiler:
        def __init__(self, minion: str) -> None:
            self.minion = minion

        def compile_pillar(self) -> Any:
            return every[self.minion]

    def compiler(opts: Any, grains: Any, minion_id: str, saltenv: str) -> Compiler:
        assert opts["pillar"] == {}, "the master's own pillar would turn up in the result"
        assert (grains["id"], saltenv) == (minion_id, "base")
        return Compiler(minion_id)

    for real, fake in ((salt.utils.minions.get_minion_data, data), (salt.pillar.get_pillar, compiler)):
        assert list(inspect.signature(real).parameters)[: len(inspect.signature(fake).parameters)] == list(
            inspect.signature(fake).parameters
        )
    monkeypatch.setattr(salt.utils.minions, "get_minion_data", data)
    monkeypatch.setattr(salt.pillar, "get_pillar", compiler)
    monkeypatch.setattr(hadb_clusters, "accepted", lambda opts: set(every))
    return every


@pytest.mark.parametrize(
    ("name", "minion"), [("a2", "a2"), ("b1.example.org", "b1.example.org"), ("b1", "b1.example.org"), ("south", "a1"), ("north", "b1.example.org")]
)  # fmt: skip
def test_a_cluster_is_named_by_its_name_or_by_a_minion(
    pillars: dict[str, Any], name: str, minion: str
) -> None:
    assert hadb_clusters.pillar(OPTS, name) == (minion, pillars[minion])


def test_what_names_no_cluster_or_two_is_refused_with_what_there_is(pillars: dict[str, Any]) -> None:
    with pytest.raises(Refused) as two:
        hadb_clusters.pillar(OPTS, "nova-db")
    assert str(two.value) == snapshot(
        "2 clusters are called nova-db. What to do: name one by a minion: c1, d1"
    )
    with pytest.raises(Refused) as none:
        hadb_clusters.pillar(OPTS, "sout")
    assert str(none.value) == snapshot(
        "this master has no minion or cluster named 'sout'. What to do: name one of north (b1.example.org and b2.example.org), nova-db (c1 and c2), nova-db (d1 and d2), south (a1 and a2)"
    )


def test_all_clusters_are_known_by_what_their_minions_were_given(pillars: dict[str, Any]) -> None:
    assert sorted(hadb_clusters.known(OPTS).values()) == ["north", "nova-db", "nova-db", "south"]


def test_on_the_master_the_pillar_of_the_named_cluster_counts(pillars: dict[str, Any]) -> None:
    def minion(cluster: str, opts: dict[str, Any]) -> Minion:
        grains = {"os_family": "Debian", "osmajorrelease": 13}
        salts = {"cp.get_file_str": documents.formula_file}
        pillar = {"hadb_cluster": cluster}
        return Minion(
            vars(load("_modules/hadb_version.py", salt=salts, opts=opts, pillar=pillar, grains=grains))
        )

    for name, cluster in (("a1", "south"), ("north", "north")):
        assert minion(name, OPTS).document()["cluster_name"] == cluster
    # A minion cannot ask for another one's.
    assert "nodes" not in minion("north", {"id": "a1"}).document()
    assert minion("web", OPTS).faults()[0].startswith("minion web has no hadb pillar")
