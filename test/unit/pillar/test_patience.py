"""What follows from hadb:storage:max_pause and from the preset for Nova; a site's own values stay."""

import pytest

from documents import load
from hadb_core import timeouts
from hadb_core.pacemaker.cib_wanted import wanted
from hadb_core.pillar import document_faults
from hadb_core.pillar.document import layers, merge

DEFAULTS, FAMILY = (load(f"hadb/parameters/{name}.yaml") for name in ("defaults", "os_family/Debian"))


def site(**more):
    found = layers(DEFAULTS, FAMILY, "13", merge(load("test/lab/pillar.sls")["hadb"], more))
    assert document_faults.faults(found) == [] and wanted(found)
    return found


def times(found):
    operations, storage = found["pacemaker"]["operations"], found["storage"]
    monitors = (operations[name]["monitor"]["timeout"] for name in ("fs", "server"))
    return storage["multipath"]["no_path_retry"], *monitors, storage["failover_after"]


def test_the_defaults_are_those_of_their_own_pause():
    assert (site()["pacemaker"], site()["storage"]["multipath"]) == (
        DEFAULTS["pacemaker"],
        DEFAULTS["storage"]["multipath"],
    )


@pytest.mark.parametrize(
    ("more", "expected"),
    [
        ({"storage": {"max_pause": "5min"}}, (62, 660, 360, 18)),
        ({"storage": {"max_pause": 1500, "multipath": {"polling_interval": 1}}}, (1502, 3060, 1560, 18)),
        ({"storage": {"max_pause": 0}}, (2, 60, 60, 0)),
        ({"storage": {"multipath": {"no_path_retry": 40}}}, (40, 300, 180, 0)),
        ({"storage": {"multipath": {"no_path_retry": 40}, "failover_after": 30}}, (40, 300, 180, 30)),
        ({"pacemaker": {"operations": {"fs": {"monitor": {"timeout": 600}}}}}, (26, 600, 180, 0)),
    ],
)
def test_multipath_and_monitors_follow_the_pause(more, expected):
    assert times(site(**more)) == expected


def test_a_property_that_the_site_has_set_by_its_new_name_has_no_default_by_its_old_one():
    properties = site(pacemaker={"properties": {"fencing-max-attempts": 5}})["pacemaker"]["properties"]
    assert {name: value for name, value in properties.items() if "attempts" in name} == {
        "fencing-max-attempts": 5
    }


def test_a_pair_with_reservations_keeps_the_patience_that_its_volume_was_started_with():
    assert timeouts.reservation_patience(site(fencing={"reservations": True})) == 30
    assert (
        timeouts.reservation_patience(site(fencing={"reservations": True}, storage={"max_pause": 60})) == 90
    )


@pytest.mark.parametrize(
    ("database", "values"),
    [
        ({}, ["OFF"]),
        ({"settings": {"innodb_snapshot_isolation": "ON"}}, ["ON"]),
        ({"flavour": "mysql"}, []),
        ({"presets": [], "accounts": {"nova": {"grants": {"glance": "SELECT"}}}}, []),
    ],
)
def test_nova_gets_no_snapshot_isolation_unless_the_site_wants_it(database, values):
    settings = site(database=database)["database"]["settings"]
    assert [value for name, value in settings.items() if "snapshot" in name] == values
