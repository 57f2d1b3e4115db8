"""kolla-ansible is the administrator, as "Connect OpenStack" says, and hadb leaves its services' accounts alone."""

from __future__ import annotations

import pytest

from scenario import budgets, file_server
from scenario.client.logins import may
from scenario.cloud import kolla, page
from scenario.faults.faults import switch_over_unrefused
from scenario.formula import pillars
from scenario.scenario import Scenario, hold
from scenario.stage import home_of

pytestmark = pytest.mark.faults

_SECTION = "With a deployment tool"
_CONTROLLER = "10.20.0.1"
_ADMIN = page.database(_SECTION)["accounts"]["deploy"]["password"]
_DATABASES = {
    "keystone": ["keystone"],
    "glance": ["glance"],
    "nova": ["nova", "nova_cell0"],
    "nova_api": ["nova_api"],
}
# Nova's is that of the lab's writing client.
_PASSWORDS = {
    "database_password": _ADMIN,
    **{f"{name}_database_password": f"lab-only-{name}" for name in _DATABASES},
}
_TABLE = ("CREATE TABLE tried (id INT PRIMARY KEY)", "INSERT INTO tried VALUES (1)", "DROP TABLE tried")
_TRIGGER = (
    "CREATE OR REPLACE TABLE migrated (id INT PRIMARY KEY)",
    "CREATE TRIGGER copying BEFORE INSERT ON migrated FOR EACH ROW DO 0",
)
_TRIGGERS_OFF = "Disable log_bin_trust_function_creators function"


@pytest.fixture(scope="module")
def site(pair):
    """A cluster with backups, and so with a binlog, whose only account is the administrator."""
    drops = "".join(f"DROP DATABASE {name};" for name in ("nova", "nova_api", "nova_cell0", "glance"))
    pair.ask(home_of(pair), f"mariadb -e '{drops} DROP USER nova, nova@localhost, glance'")
    file_server.mount(pair)
    with pillars.saying(pair, _pillar(_ADMIN)):
        _deploy(pair)
        assert "error" not in pair.runner("pending", "apply=True")
        assert "verified" in pair.runner("backup")["result"]
        yield pair


def test_its_accounts_outlive_a_switchover_a_deploy_and_a_restore(site, record, tmp_path):
    assert not may(site, "deploy", _ADMIN, behind_router=True)
    assert _TRIGGERS_OFF in kolla.run(site, tmp_path, _PASSWORDS)
    _services_work(site)
    assert not may(site, "glance", "lab-only-glance", *_TRIGGER, database="glance")
    told = site.runner("verify")
    assert told["access"] == "proven" and "create a trigger" in told["warnings"], told
    assert "outage" not in site.runner("pending", "apply=True")
    assert may(site, "glance", "lab-only-glance", *_TRIGGER, database="glance")

    hold(
        site,
        Scenario("switchover after kolla-ansible", switch_over_unrefused, budget=budgets.FAILOVER),
        record,
    )
    _deploy(site)
    _services_work(site)
    listed = site.runner("accounts")
    assert set(listed["accounts"]["administrator"]) == {f"{name}@%" for name in _DATABASES}, listed
    assert listed["would change"] == "nothing", listed
    assert site.verified() == {"proven"}

    # The data that each of these brings back has the administrator's password before.
    passwords = [_ADMIN]
    for words in (site.runner("backup")["result"].split()[1], "undo=True"):
        passwords.append(f"{passwords[-1]}-new")
        pillars.send(site, _pillar(passwords[-1]))
        assert "changed" in site.runner("accounts", "apply=True")
        restored = site.runner("restore", words, "replace=True")
        assert "downtime" in restored, restored
        assert [one for one in passwords if may(site, "deploy", one)] == passwords[-1:]
        _services_work(site)
    assert kolla.run(site, tmp_path, _PASSWORDS | {"database_password": passwords[-1]}) == [_TRIGGERS_OFF]


def _pillar(password):
    return page.pillar(_SECTION) | {
        "hadb:database:accounts:deploy:hosts": [_CONTROLLER],
        "hadb:database:accounts:deploy:password": password,
        "hadb:backup": {"directory": "/backup"},
    }


def _deploy(lab):
    done = lab.runner("deploy")
    assert done["result"] == "ok", done


def _services_work(lab):
    for name, databases in _DATABASES.items():
        for database in databases:
            assert may(lab, name, f"lab-only-{name}", *_TABLE, database=database), (name, database)
    assert not may(lab, "glance", "lab-only-glance", database="keystone")
