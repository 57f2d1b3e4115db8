"""Each link is judged, or said not to be."""

from __future__ import annotations

from types import SimpleNamespace

import pytest

from hadb_core.checks import heartbeat, network
from hadb_core.effects import netlink


@pytest.fixture
def found(tmp_path, monkeypatch):
    """Return what is found of the VIP's interface `top`, given each interface's kind and those below it."""

    def look(nics, unplugged=()):
        for name, (kind, *lower) in nics.items():
            for folder in (
                {"bond": "bonding", "bridge": "bridge"}.get(kind, ""),
                *(f"lower_{one}" for one in lower),
            ):
                (tmp_path / name / folder).mkdir(parents=True, exist_ok=True)
            (tmp_path / name / "carrier").write_text("0\n" if name in unplugged else "1\n")
        monkeypatch.setattr(network, "NICS", tmp_path)
        monkeypatch.setattr(netlink, "kinds", lambda: [(name, kind) for name, (kind, *_) in nics.items()])
        node = SimpleNamespace(links=[], nics=["top"])
        return "\n".join(
            f"{one.code}: {one.found}" for one in (*heartbeat.bond_monitoring(node), *network.bonds(node))
        )

    return look


CARDS = {"a": [""], "b": [""]}


@pytest.mark.parametrize(
    "nics",
    [
        {"top": [""]},
        {"top": ["veth"]},
        {"top": ["macvlan", "a"]},
        {"top": ["vlan", "br"], "br": ["bridge", "bond", "vm"], "bond": ["bond", "a", "b"], "vm": ["tun"]},
    ],
)
def test_cards_and_what_passes_on_to_them_are_silent(found, nics):
    assert found(CARDS | nics) == ""


@pytest.mark.parametrize(
    ("nics", "words"),
    [
        ({"top": ["openvswitch"]}, "top is of the kind openvswitch"),
        ({"top": ["vlan", "t"], "t": ["team", "a", "b"]}, "t is of the kind team"),
        ({"top": ["bridge", "x"], "x": ["vxlan", "a"]}, "x is of the kind vxlan"),
        ({"top": ["bond", "a", "w"], "w": ["wireguard"]}, "w is of the kind wireguard"),
        ({"top": ["macvlan"]}, "top is of the kind macvlan"),
        ({"top": ["bridge", "a", "b"]}, "several uplinks (a, b)"),
        ({"top": ["future"]}, "top is of the kind future"),
    ],
)
def test_anything_else_is_named(found, nics, words):
    said = found(CARDS | nics)
    assert said.startswith("link-unwatched: hadb cannot watch the link top: ") and words in said


def test_a_lost_cable_of_a_team_is_found(found):
    assert "bond-cable-lost: b of top has no link" in found(
        CARDS | {"top": ["team", "a", "b"]}, unplugged="b"
    )


def test_a_lost_cable_of_open_vswitch_is_named_but_not_charged_to_a_link(found):
    said = found(CARDS | {"top": ["openvswitch"], "ovs-system": ["openvswitch", "a", "b"]}, unplugged="b")
    assert "b had a link and lost it" in said and "bond-cable-lost" not in said
