"""New packages of the distribution's, brought to both nodes while a client writes."""

from __future__ import annotations

from hadblab.image_repo import PLACE
from scenario import budgets
from scenario.faults.faults_node import BOOT
from scenario.lab import ORCHESTRATION_SECONDS, Lab, document
from scenario.scenario import Scenario
from scenario.stage import Stage

_NAME = "hadb-probe"
# What an update of Salt does to the job that has asked for it.
_AS_SALT = "systemctl kill --signal=KILL salt-minion; systemctl restart salt-minion"
# The node's own repository gets a newer version of a package that is installed.
_OFFER = f"""set -e; cd "$(mktemp -d)"; mkdir -p root/DEBIAN
for version in 1 2; do
    printf 'Package: {_NAME}\\nVersion: %s\\nArchitecture: all\\nMaintainer: lab\\nDescription: probe\\n' $version >root/DEBIAN/control
    [ $version = 1 ] || {{ printf '#!/bin/sh\\n{_AS_SALT}\\n' >root/DEBIAN/postinst; chmod 755 root/DEBIAN/postinst; }}
    dpkg-deb --build root {_NAME}-$version.deb
done
dpkg --install {_NAME}-1.deb
mv {_NAME}-2.deb /{PLACE}/
cd /{PLACE}
{{ echo; dpkg-deb --field {_NAME}-2.deb; printf 'Filename: ./{_NAME}-2.deb\\nSize: %s\\nSHA256: %s\\n' \\
    $(stat -c %s {_NAME}-2.deb) $(sha256sum <{_NAME}-2.deb | cut -d ' ' -f 1); }} >>Packages"""


def upgrade_both(stage: Stage) -> None:
    """Both nodes get a new package and a reboot by one command: the database moves once, and nobody is fenced."""
    upgrade_from(stage.lab, stage.active)


def upgrade_from(lab: Lab, active: str) -> None:
    """Offer both nodes a package, and let hadb.maintain install it."""
    boots = {}
    for node in lab.nodes:
        lab.ask(node, _OFFER)
        boots[node] = lab.ask(node, BOOT).stdout
    command = ("salt-run", "--out=json", "hadb.maintain", "upgrade=True")
    told = document(lab.verb(*command, check=False, timeout=ORCHESTRATION_SECONDS))
    assert told.get("result") == f"all checks pass; {lab.peer(active)} has the database", told
    for node, boot in boots.items():
        assert lab.ask(node, f"dpkg-query --show --showformat='${{Version}}' {_NAME}").stdout == "2", (
            f"{node} has not got it"
        )
        assert lab.ask(node, BOOT).stdout != boot, f"{node} was not rebooted"


SCENARIOS = (Scenario("both nodes upgraded by one command", upgrade_both, budget=budgets.FAILOVER),)
