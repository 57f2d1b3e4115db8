"""What packages and tools write by default is adopted; a volume group that no system ID guards is not."""

from __future__ import annotations

import copy
import re
import xml.etree.ElementTree as ET

import pytest
from test_nothing_is_dropped import CIB, COROSYNC, adopted

import documents
from hadb_core.adoption import items, of_volume
from hadb_core.corosync import corosync_conf
from hadb_core.host import Host
from hadb_core.ops import server_node
from support import load

QUIET_QUORUM = {"logging.logger_subsys[QUORUM].debug": "off"}
LOG_FILE = {"logging.to_logfile": "yes", "logging.logfile": "/var/log/corosync/corosync.log"}
DEFAULT_FILES = {
    "Debian 12 and 13": {
        **QUIET_QUORUM, **LOG_FILE, "totem.crypto_cipher": "none", "totem.crypto_hash": "none",
        "logging.fileline": "off", "logging.to_stderr": "yes", "logging.debug": "off",
    },
    "crmsh 4": {
        **QUIET_QUORUM, "totem.clear_node_high_bit": "yes", "totem.transport": "knet", "totem.token": "5000",
        "totem.join": "60", "totem.max_messages": "20", "totem.token_retransmits_before_loss_const": "10",
        "logging.timestamp": "on", "quorum.expected_votes": "2",
    },
    "crmsh 5": {**LOG_FILE, "logging.timestamp": "on", "resources.watchdog_device": "off"},
    "pcs": {
        **LOG_FILE, "totem.transport": "knet", "totem.crypto_cipher": "aes256", "totem.crypto_hash": "sha256",
        "totem.cluster_uuid": "0123456789abcdef0123456789abcdef", "logging.timestamp": "on",
    },
}  # fmt: skip


def corosync_with(settings: dict[str, str]) -> corosync_conf.Section:
    tree = COROSYNC
    for path, value in settings.items():
        if not path.startswith("logging.logger_subsys"):
            tree = corosync_conf.with_value(tree, path, value)
    text = corosync_conf.render(tree)
    if debug := settings.get("logging.logger_subsys[QUORUM].debug"):
        block = f"logging {{\nlogger_subsys {{\nsubsys: QUORUM\ndebug: {debug}\n}}\n"
        text = text.replace("logging {\n", block) if "logging {" in text else f"{text}{block}}}\n"
    return corosync_conf.parse(text)


def with_volume_resource(agent: str, **parameters: str) -> ET.Element:
    cib = copy.deepcopy(CIB)
    (resource,) = cib.iterfind("configuration//primitive[@type='LVM-activate']")
    resource.set("type", agent)
    (given,) = resource.iterfind("instance_attributes")
    given[:] = [
        ET.Element("nvpair", id=f"vg-{name}", name=name, value=value) for name, value in parameters.items()
    ]
    return cib


@pytest.mark.parametrize("writer", DEFAULT_FILES)
def test_a_default_corosync_conf_is_adopted(writer: str) -> None:
    assert adopted(corosync=corosync_with(DEFAULT_FILES[writer]))[1]["refused"] == []


@pytest.mark.parametrize(
    "settings",
    [
        {"logging.logger_subsys[QUORUM].debug": "on"},
        {**QUIET_QUORUM, "logging.debug": "on"},
        {"resources.watchdog_device": "/dev/watchdog"},
    ],
)
def test_the_same_lines_with_an_effect_are_not_dropped(settings: dict[str, str]) -> None:
    assert adopted(corosync=corosync_with(settings))[1]["refused"]


def test_the_defaults_that_crmsh_gives_a_new_cluster_are_adopted() -> None:
    cib = copy.deepcopy(CIB)
    (configuration,) = cib.iterfind("configuration")
    section = ET.SubElement(ET.SubElement(configuration, "op_defaults"), "meta_attributes", id="op-options")
    for name, value in (("timeout", "600"), ("record-pending", "true")):
        ET.SubElement(section, "nvpair", id=f"op-options-{name}", name=name, value=value)
    assert adopted(cib)[1]["refused"] == []


@pytest.mark.parametrize(
    ("agent", "parameters", "way"),
    [
        ("LVM", {"volgrpname": "db-vg", "exclusive": "yes", "tag": "ha"}, "--systemid $(uname -n) db-vg"),
        ("LVM", {"volgrpname": "db-vg"}, "--systemid $(uname -n) db-vg"),
        (
            "LVM-activate",
            {"vgname": "db-vg", "vg_access_mode": "tagging", "tag": "ha"},
            "--systemid $(uname -n) db-vg",
        ),
        ("LVM-activate", {"vgname": "db-vg"}, "--systemid $(uname -n) db-vg"),
        (
            "LVM-activate",
            {"vgname": "db-vg", "vg_access_mode": "lvmlockd"},
            "only while the database is stopped",
        ),
    ],
)
def test_a_resource_that_goes_by_no_system_id_is_refused_once(
    agent: str, parameters: dict[str, str], way: str
) -> None:
    (refusal,) = adopted(with_volume_resource(agent, **parameters))[1]["refused"]
    assert "by a system ID" in refusal and way in refusal and " delete " not in refusal


@pytest.mark.parametrize(
    ("guards", "told"),
    [
        (of_volume.Guards(), "has no system ID: "),
        (of_volume.Guards(tags=("ha",)), "but the tag ha: .*`vgchange --deltag ha db-vg`"),
        (of_volume.Guards(lock_type="dlm"), "but the lock type dlm: "),
        (of_volume.Guards("4f1c"), r'not the name of a node: .*extra_system_ids=\["4f1c"\]'),
    ],
)
def test_a_group_that_belongs_to_no_node_is_refused(guards: of_volume.Guards, told: str) -> None:
    (refusal,) = items.by_fate(of_volume.items("db-vg", guards, ["db1", "db2"]))["refused"]
    assert re.search(told, refusal)


def test_a_group_of_a_node_is_kept_whatever_its_tags() -> None:
    found = of_volume.items("db-vg", of_volume.Guards("db2", tags=("san",)), ["db1", "db2"])
    assert [item.fate for item in found] == [items.KEPT]


@pytest.mark.parametrize(
    ("test", "before_adoption", "result"), [(True, True, None), (True, False, False), (False, True, False)]
)
def test_only_the_preview_looks_past_the_unit_by_which_pacemaker_starts_the_server(
    monkeypatch: pytest.MonkeyPatch, test: bool, before_adoption: bool, result: bool | None
) -> None:
    monkeypatch.setattr(
        server_node, "units", lambda *_: {"mariadb.service": {"masked": False, "active": True}}
    )
    monkeypatch.setattr(
        server_node, "unit_of_cluster", lambda: {"needed": "mariadb.service", "started": True}
    )
    states = load("_states/dbnode.py", host=Host(run_all=pytest.fail), opts={"test": test})
    assert states.units_masked("x", before_adoption=before_adoption)["result"] is result


@pytest.mark.parametrize(
    ("resource", "vg", "maintenance", "is_refused"),
    [
        ("p_lvm", "db-vg", "false", True),
        ("p_lvm", "db-vg", "true", False),
        ("p_lvm", "another", "false", False),
        ("db-lvm", "db-vg", "false", False),
    ],
)
def test_a_highstate_stops_on_a_pair_that_is_not_adopted(
    monkeypatch, tmp_path, resource, vg, maintenance, is_refused
):
    (tmp_path / "cib.xml").write_text(
        f"""<cib><configuration><crm_config><cluster_property_set>
        <nvpair name="maintenance-mode" value="{maintenance}"/></cluster_property_set></crm_config>
        <resources><primitive id="{resource}" class="ocf" type="LVM-activate">
        <instance_attributes><nvpair name="vgname" value="{vg}"/></instance_attributes>
        </primitive></resources></configuration></cib>"""
    )
    monkeypatch.setattr(server_node, "CIB_FILE", tmp_path / "cib.xml")
    monkeypatch.setattr(server_node, "units", lambda *_: {})
    host = Host(run_all=pytest.fail, document=documents.document)
    states = load("_states/dbnode.py", host=host, opts={"test": True})
    assert ("hadb.adopt" in states.units_masked("x")["comment"]) == is_refused
    assert states.units_masked("x", before_adoption=True)["result"] is True
