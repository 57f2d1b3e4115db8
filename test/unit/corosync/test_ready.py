"""What would keep the nodes' Corosyncs from finding each other again."""

from __future__ import annotations

from typing import Any

import pytest
from inline_snapshot import snapshot

from hadb_core.checks import table
from hadb_core.corosync import corosync_ready
from hadb_core.corosync.corosync_plan import Change, compare
from hadb_core.host import Host
from hadb_core.ops import corosync, corosync_config, corosync_key

UP = {"id": 0, "addr": "172.16.1.1", "peers": {"db2": True}}
DOWN = {"id": 1, "addr": "172.16.2.1", "peers": {"db2": False}}


def ask(membership: dict[str, Any], changes: tuple[Change, ...] = ()) -> Any:
    found = (
        *corosync_ready.links_down(membership, ["vec1", "vec2"], "db2"),
        *corosync_ready.restart_due(changes, "db2"),
    )
    return [table.returned(one) for one in found]


def member(*links: dict[str, Any], members: tuple[str, ...] = ("db1", "db2")) -> dict[str, Any]:
    return {"running": True, "members": list(members), "links": list(links)}


def test_a_link_that_is_down_is_named_by_its_interface() -> None:
    assert ask(member(UP, DOWN)) == snapshot(
        [
            {
                "code": "link-down",
                "found": "heartbeat link 1 (vec2, 172.16.2.1) has no connection to db2; 1 of 2 links left",
                "remedy": "check the cable of vec2 on both nodes, then `ip link show vec2`",
                "warning": True,
            }
        ]
    )


def test_a_change_that_needs_a_restart_is_told_before_a_node_restarts_alone() -> None:
    port = "totem.interface[0].mcastport"
    change = tuple(compare({port: "5405"}, {port: "6000"}))
    assert ask(member(UP), change) == snapshot(
        [
            {
                "code": "corosync-restart-due",
                "found": "Corosync needs a restart on both nodes for totem.interface[0].mcastport; a node that restarts alone may not find db2",
                "remedy": "in a maintenance window run `crm cluster stop` on both nodes, then `crm cluster start`; or take the change back",
                "warning": True,
            }
        ]
    )


@pytest.mark.parametrize(
    "membership",
    [{"running": False}, member(UP), member(DOWN, members=("db1",))],
    ids=["not running", "healthy", "the other node boots"],
)
def test_nothing_is_said_where_nothing_is_wrong_with_the_links(membership: dict[str, Any]) -> None:
    assert ask(membership) == []


def test_what_corosync_will_start_with_has_a_fingerprint(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(corosync_config, "configuration", lambda: "totem {\n}\n")
    monkeypatch.setattr(corosync_key, "authkey", lambda: None)
    saved = corosync.saved(Host())
    assert (len(saved["corosync.conf"]), saved["authkey"]) == (64, None)
