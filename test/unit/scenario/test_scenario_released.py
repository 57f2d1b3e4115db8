"""What an upgrade changes in the cluster's configuration is seen."""

from __future__ import annotations

from pathlib import Path
from xml.etree import ElementTree

from cib_document import document
from scenario.formula import released

from hadb_core.pacemaker.cib_merge import merge
from hadb_core.pacemaker.cib_wanted import wanted
from support import ROOT

CIB = """<cib epoch="7"><configuration><crm_config><cluster_property_set id="cib-bootstrap-options">
<nvpair id="o-no-quorum-policy" name="no-quorum-policy" value="stop"/></cluster_property_set></crm_config>
<resources><primitive id="db-fs" class="ocf" type="filesystem"/></resources></configuration><status/></cib>"""


def test_each_changed_setting_is_a_line_and_the_epoch_is_none() -> None:
    before = released.settings(CIB)
    place = "/configuration/crm_config/cib-bootstrap-options/o-no-quorum-policy"
    assert released.differences(before, released.settings(CIB.replace('epoch="7"', 'epoch="9"'))) == []
    assert released.differences(before, released.settings(CIB.replace('"stop"', '"freeze"'))) == [
        f"{place}: name=no-quorum-policy value=stop -> name=no-quorum-policy value=freeze"
    ]
    gone = CIB.replace('<primitive id="db-fs" class="ocf" type="filesystem"/>', "")
    assert released.differences(before, released.settings(gone)) == [
        "/configuration/resources/db-fs: class=ocf type=filesystem -> absent"
    ]


def test_what_an_upgrade_changes_in_the_cluster_is_in_the_changelog() -> None:
    # As 90c44c6 configures a cluster.
    before = (Path(__file__).parent / "fixtures/cib-90c44c6.xml").read_text(encoding="utf-8")
    after = ElementTree.tostring(
        merge(ElementTree.fromstring(before), wanted(document())), encoding="unicode"
    )
    changed = released.differences(released.settings(before), released.settings(after))
    assert released.unannounced(changed) == []
    told = " ".join((ROOT / "CHANGELOG.md").read_text(encoding="utf-8").split())
    assert [words for words in released.CHANGES.values() if words not in told] == []
