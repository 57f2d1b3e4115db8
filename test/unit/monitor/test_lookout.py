"""What the fence agents are told of the client network."""

import pytest

from hadb_core.monitor import bridge, lookout, netlink, network, packets

GATEWAY, CLIENT, VIP = "10.0.0.1", "10.0.0.77", "10.0.0.51"


@pytest.mark.parametrize(
    ("site", "answering", "expected"),
    [
        ({}, {GATEWAY}, ("ok", "silent")),
        ({}, {CLIENT}, ("ok", "silent")),
        ({}, {VIP}, ("ok", "answers")),
        ({"greets": True}, {GATEWAY, VIP}, ("ok", "serves")),
        ({"greets": True, "own": [VIP]}, {GATEWAY, VIP}, ("ok", "silent")),
        ({}, set(), ("lost", "silent")),
        ({"carrier": False}, {GATEWAY}, ("lost", "silent")),
        ({"route": []}, set(), ("unknown", "silent")),
        ({"route": [], "report": f"ok ok - glance={CLIENT}"}, set(), ("lost", "silent")),
    ],
)
def test_only_answers_of_this_moment_count(node, cluster, monkeypatch, site, answering, expected):
    kernel = {
        "route": [{"dst": "default", "gateway": GATEWAY}],
        "neighbour": [{"dst": CLIENT, "lladdr": "aa"}],
    } | site
    node.run_all, cluster.attributes["hadb-reach", "db1"] = cluster, site.get("report")
    monkeypatch.setattr(network.Segment, "_ip", lambda _, what: kernel[what])
    monkeypatch.setattr(bridge, "has_carrier", lambda _: site.get("carrier", True))
    monkeypatch.setattr(bridge, "guests", lambda _: set())
    monkeypatch.setattr(lookout, "_greets", lambda *_: site.get("greets"))
    monkeypatch.setattr(netlink, "addresses", lambda _: ["10.0.0.11", *site.get("own", [])])
    monkeypatch.setattr(
        packets, "neighbours", lambda _nic, asked, _source: dict.fromkeys(answering & asked, "aa")
    )
    assert lookout.look(node, for_peer=True) == expected
    assert lookout.look(node, for_peer=False)[1] == "unknown"
