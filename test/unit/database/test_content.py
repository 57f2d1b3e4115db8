"""What the pillar wants of databases and accounts."""

from __future__ import annotations

import pytest
from inline_snapshot import snapshot

from hadb_core.database import db_content
from hadb_core.errors import Invalid

NOVA = {"nova": {"password": "x"}}


def test_the_nova_preset_is_the_installation_guides() -> None:
    target = db_content.wanted(["openstack_nova"], {}, NOVA)
    assert list(target.databases) == ["nova_api", "nova", "nova_cell0"]
    (nova,) = target.accounts
    assert nova.hosts == ("%", "localhost")
    assert nova.grants == dict.fromkeys(target.databases, ("ALL PRIVILEGES",))


def test_a_character_set_that_differs_is_changed_and_one_not_asked_for_is_not() -> None:
    target = db_content.wanted([], {"a": {"charset": "utf8mb4"}, "b": {}}, {})
    latin = {"charset": "latin1", "collation": "latin1_swedish_ci"}
    (step,) = db_content.database_steps({"databases": {"a": latin, "b": latin, "other": latin}}, target)
    assert (step.path, step.old, step.new) == ("database a", {"charset": "latin1"}, {"charset": "utf8mb4"})
    assert step.args["sql"] == "ALTER DATABASE `a` CHARACTER SET utf8mb4;\n"


def test_an_account_of_the_pillar_has_one_host_and_no_grants_unless_told() -> None:
    target = db_content.wanted([], {}, {"mon": {"hosts": [], "grants": None, "password": "x"}, "a": None})
    assert target.accounts == tuple(db_content.Account(name, ("%",)) for name in ("mon", "a"))


def test_hosts_are_as_the_server_stores_them() -> None:
    (account,) = db_content.wanted([], {}, {"a": {"hosts": ["2001:DB8::%", "2001:db8::%"]}}).accounts
    assert account.hosts == ("2001:db8::%",)


def test_the_pillar_may_widen_or_narrow_the_preset() -> None:
    target = db_content.wanted(["openstack_nova"], {}, {"nova": {"hosts": ["10.20.0.%"]}})
    assert target.accounts[0].hosts == ("10.20.0.%",)
    assert target.accounts[0].grants["nova"] == ("ALL PRIVILEGES",)


def test_all_faults_are_named_at_once() -> None:
    with pytest.raises(Invalid) as error:
        db_content.wanted(
            ["openstack_heat", "openstack_nova"],
            {
                "x" * 65: {},
                "nova": {"size": 1, "charset": "utf8mb4", "age": 2},
                "y": {"charset": "a b"},
                "z": {"collation": "c d"},
            },
            {"a": {"hosts": "%"}, "b": {"grants": {"c": "no;"}}},
        )
    assert error.value.faults == snapshot(
        (
            "hadb:database:presets: 'openstack_heat' is unknown, there is openstack_nova, openstack_placement, openstack_keystone, openstack_glance, openstack_neutron, openstack_cinder",
            "hadb:database:databases:nova: unknown age, size; there is charset and collation",
            "hadb:database:databases:xxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxx: 'xxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxx' cannot be the name of a database: 1 to 64 characters, not ending in a space",
            "hadb:database:databases:y: 'a b' is not the name of a character set or collation",
            "hadb:database:databases:z: 'c d' is not the name of a character set or collation",
            "hadb:database:accounts:a: hadb:database:accounts:a:hosts must be a list of host patterns",
            "hadb:database:accounts:b: 'NO;' is not a privilege",
        )
    )


def test_a_missing_password_is_a_fault_of_the_pillar() -> None:
    for account in ({}, {"password": ""}, {"password": 5}):
        (fault,) = db_content.faults({"presets": ["openstack_nova"], "accounts": {"nova": account}})
        assert fault.startswith("hadb:database:accounts:nova:password must be a text")
    assert db_content.faults({"presets": ["openstack_nova"], "accounts": NOVA}) == []
    assert db_content.faults({"presets": ["openstack_nova"]}) == snapshot([
        "hadb:database:accounts:nova:password must be a text: the account needs a password"])  # fmt: skip
    (fault,) = db_content.faults({"databases": {"a": {"size": 1}}})
    assert fault.startswith("hadb:database:databases:a: unknown size")


def test_faults_show_no_password() -> None:
    faults = db_content.faults({"accounts": {"nova": {"password": "s3cret", "hosts": "%"}}})
    assert faults and "s3cret" not in repr(faults)


def _remarks(**facts) -> tuple[str, ...]:
    return tuple(db_content.collations(facts))


def test_tables_of_an_older_mariadb_are_told_before_nova_fails_on_them() -> None:
    new = "utf8mb3=utf8mb3_uca1400_ai_ci,utf8mb4=utf8mb4_uca1400_ai_ci"
    assert _remarks(general=["nova"], new_tables=new) == snapshot(
        (
            "Tables of nova have the collation utf8mb3_general_ci, but new ones get utf8mb3_uca1400_ai_ci. `nova-manage db sync` fails then. Write `loose-character-set-collations: utf8mb3=utf8mb3_general_ci` under hadb:database:settings. Until the next restart: SET GLOBAL character_set_collations = 'utf8mb3=utf8mb3_general_ci';",
        )
    )
    assert _remarks(new_tables=new) == _remarks(general=["nova"]) == ()
    assert _remarks(general=["nova"], new_tables="utf8mb3=utf8mb3_general_ci") == ()
