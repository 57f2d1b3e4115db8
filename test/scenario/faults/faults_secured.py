"""A pair with TLS and XFS; ``make sites`` plays these."""

from __future__ import annotations

import certificates

from hadblab import ssh
from scenario import budgets
from scenario.faults.faults import power_off_active
from scenario.formula import pillars
from scenario.functions.function_call import SPARE
from scenario.lab import ORCHESTRATION_SECONDS, Lab
from scenario.scenario import Scenario
from scenario.stage import Stage

KEY = "hadb:database:tls"
_CA = certificates.issue("lab")
_FIRST, _RENEWED = (certificates.issue("db", _CA, ("10.20.0.50", "10.20.0.51"), days) for days in (90, 400))
TLS = certificates.pillar(_FIRST, _CA)
_CLIENT = """cat >/tmp/ca.pem; MYSQL_PWD={password} mariadb --host={vip} --user=glance \
--ssl-ca=/tmp/ca.pem --ssl-verify-server-cert \
    --skip-column-names --execute="SHOW STATUS LIKE 'Ssl_server_not_after'" 2>&1 || true"""


def renew(stage: Stage) -> None:
    """The certificate is renewed without a restart; a verifying client sees the new one, also after a power cut."""
    lab, server = stage.lab, stage.server(stage.active)
    assert _shows(lab, _FIRST) and not _shows(lab, _FIRST, certificates.issue("stranger"))
    with pillars.saying(lab, {KEY: certificates.pillar(_RENEWED, _CA)}):
        done = lab.runner("deploy")
        assert done["result"] == "ok", done
        assert _shows(lab, _RENEWED) and stage.server(stage.active) == server
        power_off_active(stage)
        assert _shows(lab, _RENEWED)
    assert lab.runner("deploy")["result"] == "ok" and _shows(lab, _FIRST)


def grow_and_shut_down(stage: Stage) -> None:
    """XFS grows by a LUN; then it shuts down, as after an error.

    Its node is fenced unless the server ends before the monitor looks.
    """
    lab, size = stage.lab, f"df --output=size {stage.lab.mount} | tail -1"
    before = int(lab.ask(stage.active, size).stdout)
    pillars.send(lab, {"hadb:storage:luns": [*lab.storage["luns"], {"wwid": SPARE}]})
    lab.verb("salt-run", "state.orchestrate", "hadb.orch.grow", "saltenv=prod", timeout=ORCHESTRATION_SECONDS)
    assert int(lab.ask(stage.active, size).stdout) > 1.9 * before
    lab.ask(stage.active, f"xfs_io -x -c shutdown {lab.mount}")
    stage.wait_home(stage.passive)


def _shows(lab: Lab, server: certificates.Issued, ca: certificates.Issued = _CA) -> bool:
    """Return whether a client on the master that trusts this CA is let in, and meets this certificate."""
    client = _CLIENT.format(
        password=lab.pillar["database"]["accounts"]["glance"]["password"], vip=lab.vip["address"]
    )
    ssh.send(lab.run, "salt", ca.certificate.encode(), "sh", "-c", f"({client}) >/tmp/said")
    return f"{server.made.not_valid_after_utc:%b %e %H:%M:%S %Y}" in lab.ask("salt", "cat /tmp/said").stdout


SCENARIOS = (
    Scenario("certificate renewed", renew, fenced=("active",), budget=budgets.FAILOVER),
    Scenario(
        "xfs grown and shut down",
        grow_and_shut_down,
        perhaps=("active",),
        budget=budgets.FAILOVER,
        explained=("db-fs", "db-server"),
    ),
)
