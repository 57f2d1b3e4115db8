"""What ``hadb:other_site`` adds to the document, and what it needs of it."""

import json

import certificates
import pytest

import documents
from hadb_core.database import db_config, db_pending
from hadb_core.pillar import access, document_faults, services
from hadb_core.pillar.document import merge, redacted

SECTION = {
    "begins_as": "source",
    "cluster_name": "south",
    "address": "10.30.0.50",
    "nodes": ["10.30.0.11", "10.30.0.12"],
    "password": "lab-only-site",
}
_CA = certificates.issue("lab")
_NEEDED = {"backup": {"directory": "/backup"}, "database": {"tls": certificates.pillar(_CA, _CA)}}


def pillar(section=SECTION, **more):
    return merge(
        documents.load("test/lab/pillar.sls"), {"hadb": merge(_NEEDED, {"other_site": section}, more)}
    )


@pytest.mark.parametrize("flavour", ["mariadb", "mysql"])
def test_the_account_is_for_the_four_nodes_over_tls_and_its_password_is_in_no_document(flavour):
    given = pillar(database={"flavour": flavour})
    document = documents.completed(given)
    assert document_faults.faults(document) == []
    account = document["database"]["accounts"]["hadb_site"]
    assert (account["hosts"], account["tls"]) == (["10.20.0.11", "10.20.0.12", *SECTION["nodes"]], True)
    hidden = redacted(document)
    assert SECTION["password"] not in json.dumps([hidden, services.settings(document, "db1")])
    (wanted,) = (one for one in access.wanted(hidden["database"], given).accounts if one.name == "hadb_site")
    assert wanted.passwords == {"password": SECTION["password"]}


def test_sites_of_different_names_have_different_ids_and_a_site_alone_gets_nothing():
    ids = {
        db_config.wanted(documents.completed(pillar(cluster_name=name)))["server_id"] for name in ("a", "b")
    }
    alone = documents.document()
    assert len(ids) == 2 and "server_id" not in db_config.wanted(alone)
    assert "hadb_site" not in alone["database"]["accounts"]


@pytest.mark.parametrize(
    ("section", "more", "fault"),
    [
        ({"cluster_name": "nova-db"}, {}, "hadb:other_site:cluster_name: is this cluster's own"),
        ({"address": "10.20.0.50"}, {}, "hadb:other_site:address: is 10.20.0.50, a VIP of this site"),
        ({"without_hadb": True, "begins_as": "standby"}, {}, "hadb:other_site:seed: is missing"),
        ({"seed": "/root/old.sql"}, {}, "hadb:other_site:seed: is only for"),
        ({}, {"backup": {"log": False}}, "hadb:backup: has no directory or no binlog"),
        ({}, {"pacemaker": {"agents": "stock"}}, "hadb:pacemaker:agents: is stock"),
        ({}, {"database": {"settings": {"server-id": 5}}}, "hadb:database:settings:server_id: is 5"),
    ],
)
def test_what_cannot_work_is_refused_with_its_line(section, more, fault):
    (found,) = document_faults.faults(documents.completed(pillar(SECTION | section, **more)))
    assert found.startswith(fault)


def test_mysqls_settings_for_it_wait_for_a_switchover_and_none_counts_as_removed_by_its_old_name():
    assert (
        db_pending.cost("ERROR 1788 (HY000) at line 2: can only be changed one step at a time")
        == db_pending.BY_SWITCHOVER
    )
    in_force = {"replica_net_timeout": "5", "slave_net_timeout": "5"}
    assert db_pending.removed("[mysqld]\nreplica_net_timeout = 5\n", in_force, in_force) == {}
