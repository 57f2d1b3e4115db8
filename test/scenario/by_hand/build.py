"""Builds such a pair in the lab, with the commands that an administrator would type."""

from __future__ import annotations

import shlex
from pathlib import Path
from string import Template

from hadblab import ssh
from scenario.at_once import of_each
from scenario.lab import Lab
from scenario.stage import WHOLE_SECONDS
from scenario.wait import until

_HERE = Path(__file__).parent
PASSWORD = "lab-only-other"  # noqa: S105 - of the plain pair's further accounts
_USUAL = {
    "RECOMMENDED": "--no-install-recommends", "TYPE": "ext4", "MOUNT": "/dbmnt", "DATADIR": "/dbmnt/mysql", "ACCOUNTS": "",
    "TOKEN": "3000", "FIRST": "10.20.0.11", "SECOND": "10.20.0.12",
}  # fmt: skip
_PLAIN = {
    "RECOMMENDED": "--install-recommends", "TYPE": "xfs", "MOUNT": "/var/lib/mysql", "DATADIR": "/var/lib/mysql",
    "TOKEN": "10000", "FIRST": "db1", "SECOND": "db2",
    # The lab's nodes know the master as `salt`.
    "ACCOUNTS": f"""CREATE USER keystone@salt IDENTIFIED BY '{PASSWORD}';
GRANT SELECT ON nova.* TO keystone@salt;
CREATE USER neutron@'10.20.0.%' IDENTIFIED BY '{PASSWORD}' REQUIRE SSL;""",
}  # fmt: skip
KINDS = {"appendix": _USUAL, "pcs": _USUAL, "plain": _PLAIN, "sbd": _USUAL}
_SBD_DEVICE = "/dev/disk/by-id/dm-uuid-mpath-360014052000000000000000000000000"
_SBD = f"primitive pill stonith:fence_sbd params devices={_SBD_DEVICE} op monitor interval=60\n"
_INSTALL_SECONDS = 400.0
_PROPERTIES = "property stonith-enabled=true\nrsc_defaults resource-stickiness=1000\n"


def build(lab: Lab, kind: str) -> None:
    """Build a pair out of blank nodes, and wait until its database runs.

    lab
        With the pillar that the pair would have; only addresses and passwords are taken from it.
    kind
        One of :data:`KINDS`: the specification's appendix with today's agents, as ``pcs`` users build them, or with
        the package's own data directory on XFS, host names, TLS grants and a second service; or the appendix with SBD.
    """
    first, wwid = lab.nodes[0], lab.pillar["storage"]["luns"][0]["wwid"]
    agents = "fence-agents-ipmilan" if "debian13" in str(lab.run.record.read_text()) else "fence-agents"
    chosen = KINDS[kind]
    of_each(lab.nodes, lambda node: _script(lab, node, "packages", WWID=wwid, FENCING=agents, **chosen))
    password = lab.pillar["database"]["accounts"]["nova"]["password"]
    key = _script(lab, first, "volume", WWID=wwid, PASSWORD=password, **chosen).splitlines()[-1]
    for node in lab.nodes if kind == "sbd" else ():
        _script(lab, node, "sbd", DEVICE=_SBD_DEVICE, FENCING=agents.replace("ipmilan", "sbd"))
    of_each(lab.nodes, lambda node: _script(lab, node, "cluster", KEY=key, **chosen))
    until(
        lambda: len(_online(lab, first)) == len(lab.nodes), WHOLE_SECONDS, "the nodes do not find each other"
    )
    resources = _filled("appendix" if kind == "sbd" else kind, VIP=lab.vip["address"])
    resources += _SBD if kind == "sbd" else ""
    for node, known in lab.pillar["nodes"].items():
        bmc = known["bmc"]
        resources += _filled(
            "fencing", NODE=node, ADDRESS=bmc["address"], USER=bmc["username"], PASSWORD=bmc["password"]
        )
    ssh.send(lab.run, first, (resources + _PROPERTIES).encode(), "crm", "configure", "load", "update", "-")
    until(lambda: any(lab.ask(node, "pidof mariadbd mysqld", check=False).stdout for node in lab.nodes), WHOLE_SECONDS,
          "the database does not start")  # fmt: skip


def _online(lab: Lab, node: str) -> list[str]:
    view = lab.view(node)
    return [member.name for member in view.members.values() if member.online] if view else []


def _filled(name: str, **values: str) -> str:
    return Template((_HERE / f"{name}.crm").read_text(encoding="utf-8")).substitute(values)


def _script(lab: Lab, node: str, name: str, **values: str) -> str:
    given = "".join(f"{key}={shlex.quote(value)}\n" for key, value in values.items())
    return lab.ask(
        node, given + (_HERE / f"{name}.sh").read_text(encoding="utf-8"), timeout=_INSTALL_SECONDS
    ).stdout
