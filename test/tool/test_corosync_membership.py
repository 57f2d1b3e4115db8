"""Two real Corosync daemons with hadb's own file: membership, cut cables, reload, a wrong key."""

from __future__ import annotations

import os
import re
import shutil
import time
from collections.abc import Callable, Iterator
from pathlib import Path
from types import ModuleType

import chroots
import pytest
from corosync_pair import NODES, Pair, pair, until

from hadb_core import timeouts
from hadb_core.corosync import corosync_conf, corosync_runtime, corosync_wanted
from hadb_core.errors import CommandFailed, Refused
from hadb_core.ops import corosync as corosync_ops
from hadb_core.ops import corosync_config
from hadb_core.status import reports
from support import load

pytestmark = [
    pytest.mark.timed,
    pytest.mark.skipif(
        not shutil.which("mmdebstrap") or os.geteuid() != 0,
        reason="needs root, mmdebstrap and network namespaces",
    ),
]

SETTINGS = {"port": 5405, "token": 1000, "crypto_cipher": "aes256", "crypto_hash": "sha256"}
KEY = bytes(range(256))


def wanted(**settings: object) -> str:
    return corosync_conf.render(corosync_wanted.wanted("nova-db", NODES, {**SETTINGS, **settings}))


@pytest.fixture(params=chroots.AFFORDED)
def nodes(request: pytest.FixtureRequest, tmp_path: Path) -> Iterator[Pair]:
    with pair(chroots.chroot(request.param), tmp_path) as both:
        for node in NODES:
            both.configure(node, wanted(), KEY)
        yield both


@pytest.fixture
def corosync(nodes: Pair, monkeypatch: pytest.MonkeyPatch) -> ModuleType:
    monkeypatch.setattr(corosync_config, "configuration", (nodes.scratch / "db1/corosync.conf").read_text)
    return load("_modules/corosync.py", host=nodes.host("db1"))


def icmap(nodes: Pair, node: str) -> corosync_runtime.Cmap:
    return corosync_ops._cmap(nodes.host(node), "icmap")


def stats(nodes: Pair) -> corosync_runtime.Cmap:
    return corosync_ops._cmap(nodes.host("db1"), "stats")


def formed(nodes: Pair, corosync: ModuleType) -> None:
    for node in NODES:
        nodes.start(node)
    until(lambda: members(corosync) == ["db1", "db2"] and all(peers(corosync)))


def members(corosync: ModuleType) -> list[str]:
    try:
        return corosync.membership().get("members", [])
    except CommandFailed:
        return []  # it is starting and does not answer yet


def peers(corosync: ModuleType) -> list[bool]:
    return [link["peers"]["db2"] for link in corosync.membership()["links"]]


def test_two_nodes_form_a_quorate_membership_over_both_links(nodes: Pair, corosync: ModuleType) -> None:
    formed(nodes, corosync)
    assert corosync.membership() == {
        "running": True, "node_id": 1, "name": "db1", "members": ["db1", "db2"], "quorate": True,
        "two_node": True, "wait_for_all": True, "waiting_for_all": False,
        "links": [
            {"id": 0, "addr": "172.16.1.1", "peers": {"db2": True}},
            {"id": 1, "addr": "172.16.2.1", "peers": {"db2": True}},
        ],
    }  # fmt: skip
    assert corosync.pending()["changes"] == {}


def test_the_status_tells_ring_votes_and_what_the_links_are_like(nodes: Pair, corosync: ModuleType) -> None:
    formed(nodes, corosync)
    found = corosync.status()
    assert found["votes"] == {"expected": 2, "highest_expected": 2, "total": 2, "quorum": 1}
    assert {"2Node", "Quorate", "WaitForAll"} <= set(found["flags"])
    assert found["ring_id"].startswith("1.") and found["version"].startswith("3.1.")
    for link in found["links"]:
        assert link["peers"]["db2"]["connected"] and link["peers"]["db2"]["mtu"] > 400


@pytest.mark.parametrize("linked", [True, False])
def test_a_disk_that_takes_no_writes_does_not_end_corosync_when_the_other_node_is_lost(
    linked: bool, nodes: Pair, corosync: ModuleType
) -> None:
    formed(nodes, corosync)
    run, folder = nodes.run_all("db1"), "/var/lib/corosync"
    if linked:
        # As hadb.corosync.ring does it, below a Corosync that runs.
        assert run(["ln", "-sf", "/run/corosync-ringid", f"{folder}/ringid_1"])["retcode"] == 0
    assert run(["mount", "-o", "remount,ro", folder])["retcode"] == 0
    nodes.kill("db2")
    until(lambda: members(corosync) == ["db1"] if linked else nodes.daemons["db1"].poll() is not None)


def test_a_cut_cable_shows_its_link_down_and_costs_no_member(nodes: Pair, corosync: ModuleType) -> None:
    formed(nodes, corosync)
    rounds = stats(nodes)["stats.srp.gather_entered"]
    # At once: libknet is slowest to give up a link that has just come up.
    nodes.cut(0)
    until(lambda: peers(corosync) == [False, True])
    assert corosync.membership()["members"] == ["db1", "db2"]
    nodes.heal(0)
    until(lambda: peers(corosync) == [True, True])
    assert stats(nodes)["stats.srp.gather_entered"] == rounds, "the token was lost"


def test_a_short_silence_or_an_interface_that_goes_down_costs_no_token(nodes: Pair, corosync: ModuleType) -> None:
    def count(what: str) -> int:
        return stats(nodes)[f"stats.{what}"]

    def wait_for_pongs(many: int) -> None:
        pongs = "knet.node2.link1.rx_pong_packets"
        enough = count(pongs) + many
        until(lambda: count(pongs) >= enough)

    def costs_the_token(fault: Callable[[], None], pongs_a_second: float) -> bool:
        # libknet is more patient with a link in its first ten seconds.
        wait_for_pongs(int(11 * pongs_a_second))
        before = count("srp.gather_entered")
        fault()
        wait_for_pongs(int(4 * pongs_a_second))
        return count("srp.gather_entered") > before

    ours = wanted(token=3000, token_retransmits_before_loss_const=10)
    for node in NODES:
        nodes.configure(node, re.sub(r".*knet_p[io]ng.*\n", "", ours), KEY)
    formed(nodes, corosync)
    assert costs_the_token(lambda: nodes.disturb(1800), 1.25), "with Corosync's own ping times it does"
    for node in NODES:
        nodes.configure(node, ours, KEY)
    corosync.reload()
    assert not costs_the_token(lambda: nodes.disturb(1800), 5)
    assert not costs_the_token(lambda: nodes.switch_off(0), 5)


def test_a_node_alone_after_boot_waits_for_the_other(nodes: Pair, corosync: ModuleType) -> None:
    nodes.start("db1")
    until(lambda: members(corosync) == ["db1"])
    alone = corosync.membership()
    assert (alone["quorate"], alone["waiting_for_all"]) == (False, True)


def test_a_node_whose_peer_died_goes_on_with_quorum(nodes: Pair, corosync: ModuleType) -> None:
    formed(nodes, corosync)
    nodes.kill("db2")
    until(lambda: members(corosync) == ["db1"])
    assert corosync.membership()["quorate"] is True


def test_a_node_with_another_key_is_not_let_in(nodes: Pair, corosync: ModuleType) -> None:
    nodes.configure("db2", wanted(), bytes(256))
    nodes.start("db1")
    nodes.start("db2")
    until(lambda: members(corosync) == ["db1"])
    with pytest.raises(AssertionError):
        until(lambda: members(corosync) == ["db1", "db2"], 5)


def test_a_token_change_waits_for_a_reload_which_reaches_both_nodes(
    nodes: Pair, corosync: ModuleType
) -> None:
    formed(nodes, corosync)
    for node in NODES:
        nodes.configure(node, wanted(token=2000), KEY)
    assert corosync.pending()["changes"]["totem.token"] == {"old": "1000", "new": "2000"}
    corosync.reload()
    until(lambda: corosync.pending()["changes"] == {})
    assert icmap(nodes, "db2")["runtime.config.totem.token"] == 2000
    assert members(corosync) == ["db1", "db2"]


def test_a_cipher_change_is_taken_by_a_reload_without_losing_a_member(
    nodes: Pair, corosync: ModuleType
) -> None:
    formed(nodes, corosync)
    for node in NODES:
        nodes.configure(node, wanted(crypto_cipher="aes128", crypto_hash="sha512"), KEY)
    corosync.reload()
    until(lambda: corosync.pending()["changes"] == {})
    assert members(corosync) == ["db1", "db2"]


def test_a_port_change_is_refused_as_a_reload(nodes: Pair, corosync: ModuleType) -> None:
    formed(nodes, corosync)
    for node in NODES:
        nodes.configure(node, wanted(port=6000), KEY)
    assert corosync.pending()["impact"] == "restart"
    with pytest.raises(Refused, match=r"mcastport"):
        corosync.reload()


def test_a_silent_node_is_told_while_a_long_token_still_waits_for_it(nodes: Pair, corosync: ModuleType) -> None:
    for node in NODES:
        nodes.configure(node, wanted(token=12_000, consensus=60_000), KEY)
    formed(nodes, corosync)

    def told() -> list[str]:
        return [one.code for one in reports.of_heartbeat(nodes.run_all("db1"), str(nodes.scratch / "db1/corosync.conf"))]

    assert told() == []
    nodes.kill("db2")
    assert until(told) == ["heartbeat-silent"] and members(corosync) == ["db1", "db2"]


def test_a_reload_to_the_token_of_an_lacp_bond_keeps_the_membership_and_outlasts_a_silent_cable(
    nodes: Pair, corosync: ModuleType
) -> None:
    bond = timeouts.Bond("bond1", "802.3ad")
    needed = timeouts.token_for(bond, 10)

    def configure(node: str, token: int | None) -> None:
        settings = {**SETTINGS, "token": token, "consensus": 250, "token_retransmits_before_loss_const": 10}
        one_link = {name: links[:1] for name, links in NODES.items()}
        nodes.configure(node, corosync_conf.render(corosync_wanted.wanted("nova-db", one_link, settings)), KEY)

    def reload(*tokens: int | None) -> None:
        for node, token in zip(NODES, tokens, strict=True):
            configure(node, token)
        corosync.reload()
        until(lambda: tuple(corosync_runtime.token(icmap(nodes, node)).timeout_ms for node in NODES) == tokens)

    def losses() -> list[int]:
        keys = ("stats.srp.gather_entered", "stats.knet.node2.link0.down_count")
        return [stats(nodes)[key] for key in keys]

    def silence() -> None:
        nodes.disturb(bond.failover_ms)
        time.sleep(bond.failover_ms / 1000 + 2)

    for node in NODES:
        configure(node, 1000)
    formed(nodes, corosync)
    time.sleep(2)
    before = losses()
    # Only one of the two nodes rests with the token, so each has the longer one in turn.
    for tokens in ((needed, 1000), (1000, needed), (needed, needed)):
        reload(*tokens)
        time.sleep(4)
    # libknet is more patient with a link in its first ten seconds, which are over.
    silence()
    assert losses() == before
    reload(1000, 1000)
    time.sleep(2)
    silence()
    assert all(now > then for now, then in zip(losses(), before, strict=True)), "the old token and pings do not"
