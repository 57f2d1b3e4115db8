"""What of a hand-built cluster goes when it becomes hadb's, and what must not be lost with it."""

from __future__ import annotations

import xml.etree.ElementTree as ET
from pathlib import Path

import pytest
from cib_document import document
from test_cib_conflicts import resource, site

from hadb_core.pacemaker import cib_merge
from hadb_core.pacemaker.cib_adopt import named, predecessor
from hadb_core.pacemaker.cib_wanted import wanted

BY_HAND = Path(__file__).parent / "fixtures/cib-by-hand-3.0.0.xml"
FILESYSTEM = resource("Filesystem", "fs", directory="/dbmnt")


def test_everything_that_serves_the_database_goes_and_constraints_go_first() -> None:
    old = predecessor(cib_merge.parse(BY_HAND.read_text()), wanted(document()))
    assert old.labels == [
        "location loc-ipmilan-db1", "location loc-ipmilan-db2",
        "primitive ipmilan-db1-p", "primitive ipmilan-db2-p", "group lvm-fs-ip-mysql-g",
    ]  # fmt: skip
    assert (old.strangers, old.rebound) == ({}, ())


def test_a_server_that_systemd_starts_goes_with_its_group_as_pcs_users_have_it() -> None:
    service = resource("mariadb", "db", "systemd")
    old = predecessor(site(f'<group id="database">{FILESYSTEM}{service}</group>'), wanted(document()))
    assert (old.labels, old.strangers) == (["group database"], {})


def test_what_does_something_else_is_named_and_what_was_bound_to_the_database_too() -> None:
    mail = resource("MailTo", "mail", email="root")
    root = site(f'<group id="database">{FILESYSTEM}{mail}</group>{resource("Dummy", "exporter")}')
    constraints = root.find("configuration/constraints")
    assert constraints is not None
    constraints.append(
        ET.fromstring('<rsc_colocation id="with" rsc="exporter" with-rsc="database" score="INFINITY"/>')
    )
    old = predecessor(root, wanted(document()))
    assert old.strangers == {"mail": "database"}
    assert [list(named(one)) for one in old.rebound] == [["exporter", "db"]]
    assert old.labels == ["group database"]


def test_what_has_nothing_to_do_with_the_database_stays() -> None:
    others = [
        resource("haproxy", "balancer", "systemd"),
        resource("mysql", "another-server", datadir="/srv/other"),
        resource("Dummy", "pinger", host="db1"),
        resource("fence_apc", "strip-of-others", "stonith", pcmk_host_list="web1,web2"),
    ]
    ours = resource("fence_apc", "strip", "stonith", pcmk_host_list="web1,db2")
    assert predecessor(site("".join([*others, ours])), wanted(document())).labels == ["primitive strip"]


def test_nothing_that_stays_names_what_has_gone() -> None:
    strips = [
        resource("fence_apc", name, "stonith", plug=node)
        for name, node in (("ours", "db1"), ("theirs", "web1"))
    ]
    root = site(f"{FILESYSTEM}{resource('Dummy', 'exporter')}{''.join(strips)}")
    configuration = root.find("configuration")
    constraints = root.find("configuration/constraints")
    assert configuration is not None and constraints is not None
    sets = '<resource_set id="set"><resource_ref id="{}"/><resource_ref id="exporter"/></resource_set>'
    constraints.append(ET.fromstring(f'<rsc_order id="after">{sets.format("fs")}</rsc_order>'))
    constraints.append(ET.fromstring(f'<rsc_order id="apart">{sets.format("theirs")}</rsc_order>'))
    configuration.append(
        ET.fromstring(
            '<fencing-topology><fencing-level id="both" devices="theirs,ours"/><fencing-level id="other" devices="theirs"/></fencing-topology>'
        )
    )
    old = predecessor(root, wanted(document()))
    assert [item.get("id") for item in old.objects] == ["after", "both", "fs", "ours"]
    assert [list(named(one)) for one in old.rebound] == [["db-fs", "exporter"]]


@pytest.mark.parametrize("version", ["2.1.5", "3.0.0", "3.0.3"])
def test_nothing_of_a_cluster_that_hadb_has_configured_goes(version: str) -> None:
    root = cib_merge.parse((BY_HAND.parent / f"cib-running-{version}.xml").read_text())
    assert predecessor(root, wanted(document())).objects == ()
