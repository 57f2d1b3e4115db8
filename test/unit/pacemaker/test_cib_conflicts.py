"""A cluster that is there already, with hadb's volume or address under other names."""

from __future__ import annotations

import xml.etree.ElementTree as ET

import pytest
from cib_document import captured
from inline_snapshot import snapshot

from hadb_core.errors import Refused
from hadb_core.pacemaker import cib_merge
from hadb_core.pacemaker.cib_plan import objections, plan
from hadb_core.pacemaker.cib_wanted import wanted
from refusal import refused


def site(resources: str, cib: ET.Element | None = None) -> ET.Element:
    """Return a cluster with resources of the site: a blank one, or a copy of one that hadb configured."""
    root = cib_merge.parse(cib_merge.BLANK if cib is None else ET.tostring(cib, encoding="unicode"))
    section = root.find("configuration/resources")
    assert section is not None
    section.extend(ET.fromstring(f"<resources>{resources}</resources>"))
    return root


def resource(agent: str, name: str = "p_site", kind: str = "ocf", **parameters: str) -> str:
    pairs = "".join(
        f'<nvpair id="{name}-{key}" name="{key}" value="{value}"/>' for key, value in parameters.items()
    )
    return f'<primitive id="{name}" class="{kind}" type="{agent}"><instance_attributes id="{name}-a">{pairs}</instance_attributes></primitive>'


def test_the_resource_that_has_the_volume_and_the_address_is_named() -> None:
    members = resource(
        "Filesystem", "p_fs", device="/dev/mapper/db--vg-db--vol", directory="/dbmnt/"
    ) + resource("IPaddr2", "p_ip", ip="10.20.0.50")
    with refused(
        Refused,
        snapshot("""\
the address 10.20.0.50 (hadb:vips:nova:address) belongs to the cluster resource p_ip, which is not hadb's: both nodes could use it in a split brain. What to do: if g_mysql is this database, `salt-run hadb.adopt NODE NODE` adopts it while it runs; otherwise choose another address
the device /dev/db-vg/db-vol (hadb:storage:lv) belongs to the cluster resource p_fs, which is not hadb's: both nodes could use it in a split brain. What to do: if g_mysql is this database, `salt-run hadb.adopt NODE NODE` adopts it while it runs; otherwise choose another device
the mount point /dbmnt (hadb:storage:filesystem:mount_point) belongs to the cluster resource p_fs, which is not hadb's: both nodes could use it in a split brain. What to do: if g_mysql is this database, `salt-run hadb.adopt NODE NODE` adopts it while it runs; otherwise choose another mount point\
"""),
    ):
        plan(site(f'<group id="g_mysql">{members}</group>'), wanted(captured()))


@pytest.mark.parametrize(
    "theirs",
    [
        resource("LVM", volgrpname="db-vg"),
        resource("LVM-activate", vgname="db-vg"),
        resource("mysql", datadir="/dbmnt/mysql/"),
        resource("IPaddr2", ip="10.20.0.50/24"),
        '<template id="t" class="ocf" type="IPaddr2"><instance_attributes id="a"><nvpair id="n" name="ip" value="10.20.0.51"/>'
        '</instance_attributes></template><primitive id="p_site" template="t"/>',
    ],
)
def test_whatever_uses_the_same_is_found(theirs: str) -> None:
    assert [one.code for one in objections(site(theirs), wanted(captured()))] == ["configuration"]


@pytest.mark.parametrize(
    "theirs",
    [
        resource("Filesystem", device="/dev/other/vol", directory="/srv"),
        resource("IPaddr2", ip="10.20.0.55"),
        resource("portblock", ip="10.20.0.50"),
        resource("fence_ipmilan", kind="stonith", ip="10.20.0.50"),
        '<template id="t" class="stonith" type="fence_ipmilan"><instance_attributes id="a"><nvpair id="n" name="ip" value="10.20.0.50"/>'
        '</instance_attributes></template><primitive id="p_site" template="t"/>',
    ],
)
def test_what_only_stands_beside_it_is_left_alone(theirs: str) -> None:
    assert objections(site(theirs), wanted(captured())) == []


def test_a_cluster_that_runs_with_both_is_warned_and_goes_on(running: ET.Element) -> None:
    found = plan(site(resource("IPaddr2", ip="10.20.0.50"), running), wanted(captured()))
    assert not found
    assert found.remarks[0].startswith(
        "Warning: the address 10.20.0.50 (hadb:vips:nova:address) belongs to the cluster resource p_site"
    )


def test_a_cluster_that_hadb_made_has_no_conflict_with_itself(running: ET.Element) -> None:
    assert objections(running, wanted(captured())) == []
    vips = captured()["vips"]
    renamed = {**captured(), "vips": {"other": vips["nova"], "glance": vips["glance"]}}
    assert objections(running, wanted(renamed)) == []
