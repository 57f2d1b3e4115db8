"""A cluster of 1.3.0, with Redfish and access that its pillar no longer gives, is upgraded and loses a node."""

from __future__ import annotations

import time
from functools import partial

import pytest

from scenario import budgets, sites
from scenario.client.logins import may
from scenario.formula import pillars, released
from scenario.lab import Lab, document
from scenario.marks import needs_blank
from scenario.scenario import Scenario, hold
from scenario.session import build
from scenario.stage import Stage, in_glance

pytestmark = [
    pytest.mark.upgrade,
    pytest.mark.skipif(sites.chosen().name != "redfish", reason="needs SITE=redfish"),
]

_RELEASE = "e1c597b7"  # 1.3.0
_ACCOUNTS = "hadb:database:accounts"
_FORMER = {
    f"{_ACCOUNTS}:glance:password": "lab-only-leaked",
    f"{_ACCOUNTS}:report": {"password": "lab-only-report", "grants": {"glance": "SELECT, DELETE"}},
    f"{_ACCOUNTS}:retired": {"password": "lab-only-retired", "grants": {"glance": "SELECT"}},
}
# The clients behind the router are outside of these hosts.
_TODAY = {
    f"{_ACCOUNTS}:glance:hosts": ["10.20.0.%"],
    f"{_ACCOUNTS}:report": {"password": "lab-only-report", "grants": {"glance": "SELECT"}},
}
_NAMED = ("password of glance@%", "account glance@%", "grant of report@% on glance", "account retired@%")
# Seconds after which a monitor that hears nothing from its peer has said so: three looks, 25 s apart.
_UNHEARD = 80.0
_PROCESSES = "pidof mariadbd corosync pacemakerd"


@needs_blank
@pytest.mark.parametrize("agent", ["fence_hadb", "fence_redfish"])
def test_what_the_pillar_no_longer_gives_is_closed_by_the_upgrade(agent, blank, session, record, tmp_path):
    session.touched()
    fencing = {"hadb:fencing": {"protocol": "redfish"}} if agent == "fence_hadb" else {}
    try:
        with released.in_place(released.unpack(tmp_path, _RELEASE)):
            for accounts in (_FORMER, _TODAY):
                pillars.send(blank, fencing | accounts)
                build(blank)
        in_glance(blank, "CREATE TABLE images (id INT PRIMARY KEY)")
        hold(blank, Scenario(f"upgrade closes access, with {agent}", upgrade), record)
        act = partial(lose_active, pillar=fencing | _TODAY)
        hold(
            blank, Scenario(f"power cut after that, with {agent}", act, ("active",), budgets.FAILOVER), record
        )
    finally:
        pillars.send(blank, {})


def upgrade(stage: Stage) -> None:
    """Today's formula shows what it will close, and closes it. Nothing restarts."""
    lab = stage.lab
    running = [lab.ask(node, _PROCESSES).stdout for node in lab.nodes]
    everything = _open(lab)
    assert len(everything) == 4, everything

    lab.verb("salt-run", "saltutil.sync_all")
    checked = lab.runner("check")
    assert checked["preflight"] == "passed", checked
    for preview in (lab.orchestrate("test=True").stdout, str(lab.runner("accounts"))):
        assert [one for one in _NAMED if one not in preview] == [], preview
        assert "lab-only-" not in preview
    assert _open(lab) == everything

    deployed = lab.runner("deploy")
    assert deployed["result"] == "ok", deployed
    assert [lab.ask(node, _PROCESSES).stdout for node in lab.nodes] == running
    deployed_at = time.monotonic()
    # 1.3.0 has left no trace of which accounts were the pillar's, so this one needs the operator's word.
    assert _open(lab) == {"account"}
    assert "`salt-run hadb.accounts apply=True close=retired`" in lab.runner("verify")["access"]
    lab.runner("accounts", "apply=True", "close=retired")
    assert _open(lab) == set()
    assert may(lab, "glance", "lab-only-glance", "DELETE FROM glance.images")
    assert may(lab, "report", "lab-only-report", "SELECT * FROM glance.images")
    assert lab.verified() == {"proven"}

    for node, keys in document(lab.job("ipmitool.known_keys")).items():
        assert keys[lab.peer(node)] == _key_of_bmc(lab, lab.peer(node)), (node, keys)
    stage.watch(max(0.0, deployed_at + _UNHEARD - time.monotonic()))
    for node in lab.nodes:
        assert (said := lab.ask(node, "hadb-status", check=False).stdout).startswith("OK: "), said


def lose_active(stage: Stage, pillar: pillars.More) -> None:
    """The active node's plug is pulled. While it is dead, an account gets a new password."""
    lab = stage.lab
    lab.verb("power", stage.active, "off")
    stage.wait_home(stage.passive)
    # The fencing has switched it on again, and it is still booting.
    lab.verb("power", stage.active, "off")
    assert _open(lab) == set()
    pillars.send(lab, {**pillar, f"{_ACCOUNTS}:glance:password": "lab-only-newest"})
    done = lab.runner("accounts", "apply=True")
    assert lab.power(stage.active) == "off"
    assert may(lab, "glance", "lab-only-newest"), done
    assert not may(lab, "glance", "lab-only-glance"), done


def _key_of_bmc(lab: Lab, node: str) -> str:
    """Return the fingerprint of the key that a node's BMC shows."""
    address = lab.pillar["nodes"][node]["bmc"]["address"]
    script = (
        f"openssl s_client -connect {address}:443 </dev/null | openssl x509 -pubkey -noout"
        " | openssl pkey -pubin -outform der | openssl sha256 -binary | base64"
    )
    return f"sha256//{lab.ask(lab.peer(node), script).stdout.strip()}"


def _open(lab: Lab) -> set[str]:
    """Return which kinds of access work that only the former pillar gave."""
    from_outside = partial(may, lab, "glance", behind_router=True)
    tried = {
        "password": from_outside("lab-only-leaked") or may(lab, "glance", "lab-only-leaked"),
        "host": from_outside("lab-only-leaked") or from_outside("lab-only-glance"),
        "grant": may(lab, "report", "lab-only-report", "DELETE FROM glance.images"),
        "account": may(lab, "retired", "lab-only-retired"),
    }
    return {kind for kind, works in tried.items() if works}
