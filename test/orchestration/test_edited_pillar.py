"""An edited pillar needs no step before a runner: the minions answer from an older one at first."""

from __future__ import annotations

import certificates
import pytest

from documents import load
from hadb_core.pillar.document import merge

_CA = certificates.issue("ca")
_BACKUP = {"directory": "/backup"}
_OFFSITE = {
    "repository": "s3:https://s3.example.org/nova-db",
    "password": "lab-only-restic",
    "environment": {"AWS_ACCESS_KEY_ID": "hadb", "AWS_SECRET_ACCESS_KEY": "lab-only-s3"},
}
_STRIP = {"agent": "fence_apc_snmp", "options": {"ip": "10.20.0.110", "plug": 1}}
SECTIONS = {
    "sbd": {"fencing": {"sbd": {"wwid": "360014052000000000000000000000000"}}},
    "reservations": {"fencing": {"reservations": True}},
    "power strip": {"nodes": {"db1": {"fencing": {"strip": _STRIP}}}},
    "quorum device": {"corosync": {"quorum_device": {"address": "10.20.0.30"}}},
    "tls": {
        "database": {
            "tls": certificates.pillar(certificates.issue("db", _CA, ("10.20.0.50", "10.20.0.51")), _CA)
        }
    },
    "backup": {"backup": _BACKUP},
    "offsite": {"backup": {**_BACKUP, "offsite": _OFFSITE}},
    "vip": {"vips": {"cinder": {"address": "10.20.0.52", "prefix_length": 24, "interface": "vec0"}}},
}


@pytest.fixture(scope="module")
def built(running):
    running.reset()
    assert running.orchestrate()[0] == 0
    yield running
    running.pillar(load("test/lab/pillar.sls"))


def edit(site, section):
    site.pillar(merge(load("test/lab/pillar.sls"), {"hadb": section}))


def passes(site, runner):
    done = site.run(runner)
    assert done.returncode == 0, done.data
    return done.data


@pytest.mark.parametrize(
    "name", [pytest.param(name, marks=() if name == "sbd" else pytest.mark.faults) for name in SECTIONS]
)
def test_a_section_is_added_and_removed(built, name):
    for section in (SECTIONS[name], {}):
        edit(built, section)
        code, states = built.orchestrate()
        assert code == 0, [one["comment"] for one in states.values() if one["result"] is False][0]
        assert "older pillar" in states["hadb there is something to do"]["comment"]
        assert passes(built, "hadb.status")["findings"] == []
        assert passes(built, "hadb.verify")["nodes"] == "proven"


def test_status_and_verify_need_no_run_before_them(built):
    edit(built, SECTIONS["sbd"])
    assert passes(built, "hadb.verify")["sbd"] == "proven"
    edit(built, SECTIONS["vip"])
    assert passes(built, "hadb.status")["vips"]["10.20.0.52"] == "db1"
