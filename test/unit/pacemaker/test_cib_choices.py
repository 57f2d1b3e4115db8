"""Choices that Pacemaker takes and that cost the database: a new one is refused, one in force is warned of."""

from __future__ import annotations

import xml.etree.ElementTree as ET
from typing import Any

import pytest
from cib_document import captured
from inline_snapshot import snapshot

from hadb_core.errors import Invalid, Refused
from hadb_core.pacemaker import cib_merge
from hadb_core.pacemaker.cib_plan import plan
from hadb_core.pacemaker.cib_wanted import wanted
from refusal import refused

IGNORED_STOP = {
    "operations": {"fs": {"stop": {"on_fail": "ignore"}}, "lvm": {"stop": {"on_fail": "restart"}}}
}
UNTIMED = {"operations": {"server": {"monitor-ask": {"timeout": 60, "depth": 10}}}}


@pytest.mark.parametrize(
    ("policy", "words"),
    [
        (
            {"properties": {"stonith-watchdog-timeout": 10}},
            snapshot(
                "hadb:pacemaker:properties:stonith-watchdog-timeout: 10 is for diskless SBD, which hadb does not run; on a node without sbd it stops Pacemaker and Corosync for good. What to do: remove the line"
            ),
        ),
        (
            {"properties": {"fencing-watchdog-timeout": "5s"}},
            snapshot(
                "hadb:pacemaker:properties:fencing-watchdog-timeout: 5s is for diskless SBD, which hadb does not run; on a node without sbd it stops Pacemaker and Corosync for good. What to do: remove the line"
            ),
        ),
        (
            IGNORED_STOP,
            snapshot(
                """\
hadb:pacemaker:operations:fs:stop:on_fail: with 'ignore' both nodes can write to the volume after a failed stop, which destroys the data. What to do: write `on_fail: fence`
hadb:pacemaker:operations:lvm:stop:on_fail: with 'restart' both nodes can write to the volume after a failed stop, which destroys the data. What to do: write `on_fail: fence`\
"""
            ),
        ),
        (
            UNTIMED,
            snapshot(
                "hadb:pacemaker:operations:server:monitor-ask: this check never runs, because it has no interval. What to do: add one, for instance `interval: 30`"
            ),
        ),
        (
            {"properties": {"load-threshold": "banana"}},
            snapshot(
                "hadb:pacemaker:properties:load-threshold: 'banana' is not a percentage, so Pacemaker uses its default. What to do: write for instance 80%"
            ),
        ),
        (
            {"properties": {"node-health-red": "-inf"}},
            snapshot(
                "hadb:pacemaker:properties:node-health-red: '-inf' is not a score for Pacemaker. What to do: write INFINITY or -INFINITY"
            ),
        ),
    ],
)
def test_a_new_choice_that_costs_the_database_is_refused(
    running: ET.Element, policy: dict[str, Any], words: str
) -> None:
    with refused(Refused, words):
        plan(running, wanted(captured(pacemaker=policy)))


@pytest.mark.parametrize(
    "policy",
    [
        {
            "properties": {
                "stonith-watchdog-timeout": 0,
                "load-threshold": "120%",
                "node-health-red": "-INFINITY",
            }
        },
        {"operations": {"fs": {"stop": {"on_fail": "block"}}, "server": {"stop": {"on_fail": "ignore"}}}},
        {"operations": {"server": {"monitor-ask": {"timeout": 60, "interval": 45}}}},
    ],
)
def test_what_is_harmless_is_taken(running: ET.Element, policy: dict[str, Any]) -> None:
    found = plan(running, wanted(captured(pacemaker=policy)))
    assert found
    assert not [remark for remark in found.remarks if remark.startswith("Warning")]


@pytest.mark.parametrize("policy", [{"properties": {"stonith-watchdog-timeout": 10}}, IGNORED_STOP, UNTIMED])
def test_a_cluster_that_has_it_already_is_warned_and_goes_on(
    running: ET.Element, policy: dict[str, Any]
) -> None:
    asked = wanted(captured(pacemaker=policy))
    found = plan(cib_merge.merge(running, asked), asked)
    assert not found
    assert [remark.split(":")[0] for remark in found.remarks if "hadb:pacemaker" in remark] == [
        "Warning"
    ] * len(asked.choices)
    assert asked.choices


@pytest.mark.parametrize("action", ["standby", "stop"])
def test_what_pacemaker_does_not_allow_for_a_stop_is_a_fault_of_the_pillar(action: str) -> None:
    with pytest.raises(
        Invalid,
        match=f"hadb:pacemaker:operations:vip:stop:on_fail: Pacemaker does not allow '{action}' for a stop",
    ):
        wanted(captured(pacemaker={"operations": {"vip": {"stop": {"on_fail": action}}}}))


def test_a_property_that_this_pacemaker_is_too_old_for_is_told(running: ET.Element, version: str) -> None:
    found = plan(running, wanted(captured(pacemaker={"properties": {"node-pending-timeout": "2h"}})))
    told = [remark for remark in found.remarks if "does not know this property" in remark]
    assert len(told) == (version == "2.1.5")


def test_a_depth_among_the_meta_attributes_reaches_no_agent_and_is_put_right(running: ET.Element) -> None:
    for operation in running.iter("op"):
        for attributes in operation.findall("instance_attributes"):
            attributes.tag = "meta_attributes"
    changes = plan(running, wanted(captured())).changes()
    depths = {name: change for name, change in changes.items() if name.startswith("primitive db-fs")}
    assert [(change["old"], change["new"]) for change in depths.values()] == [(None, "20"), ("20", None)]
    assert not plan(cib_merge.merge(running, wanted(captured())), wanted(captured()))
