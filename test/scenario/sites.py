"""Sites that differ from the lab's own, each in one thing: what `make sites` builds and breaks, and the table that it writes.

``python -m scenario.sites`` puts the results of the last `make sites` into test/results/performance.md.
"""

from __future__ import annotations

import json
import os
import sys
from collections.abc import Callable, Mapping
from dataclasses import asdict, dataclass, field, replace
from pathlib import Path
from typing import Any

from pages import filled

from hadblab import bmc, topology_file
from scenario import containers, debian, file_server
from scenario.faults import (
    booted,
    faults_checks,
    faults_past,
    faults_quorum,
    faults_san_root,
    faults_sbd,
    faults_secured,
    faults_specification,
    faults_ubuntu,
    specified_servers,
)
from scenario.formula import pillars
from scenario.lab import CHECKOUT, ORCHESTRATION_SECONDS, PILLAR, Lab, keep
from scenario.results import BUILD
from scenario.scenario import Scenario

TOPOLOGY = CHECKOUT / "test/lab/topology.toml"
PAGE = CHECKOUT / "test/results/performance.md"
RESULTS = BUILD.with_name("sites")
KEPT = CHECKOUT / "test/results/sites.json"
NODES = ("db1", "db2")
# The verbs whose time says how work grows with a site: the second run, and two that only look.
TIMED = ("hadb.deploy", "hadb.status", "hadb.verify")
_FIRST, _SECOND = 1, 2
_SBD_SERIAL = "3".ljust(32, "0")
_LUNS, _PATHS, _SMALL_MIB, _THIN_MIB = 32, 8, 256, 10 << 20


@dataclass(frozen=True)
class Site:
    """A site.

    words
        What the table calls it.
    wired
        Changes the lab's topology document for it.
    pillar
        What its pillar says besides the lab's own.
    tables
        How many tables a database of its server has before anything breaks.
    build
        Seconds that its first run may take.
    more
        What it goes through after the power cut and the frozen node.
    environment
        Salt's, in which the master has formula and pillar.
    prepared, finished, checked
        What is done to its blank nodes, what is done after its build, and what has to hold at the end.
    """

    name: str
    words: str
    wired: Callable[[dict[str, Any]], object] = lambda _doc: None
    pillar: pillars.More = field(default_factory=dict)
    distro: str = "debian13"
    salt: str = "3008.3"
    tables: int = 0
    build: float = ORCHESTRATION_SECONDS
    more: tuple[Scenario, ...] = ()
    environment: str = "base"
    prepared: Callable[[Lab], None] = lambda _lab: None
    finished: Callable[[Lab], None] = lambda _lab: None
    checked: Callable[[Lab], None] = lambda _lab: None

    def rules_out(self, scenario: Scenario) -> list[str]:
        """Return the keys of its pillar with which a scenario's fault has another outcome."""
        return [key for key in scenario.not_with if key in self.pillar]


@dataclass(frozen=True)
class Played:
    """What became of a site; outages in seconds by the fault's name.

    again
        Whether a second run changed nothing.
    took
        Seconds that the verbs of :data:`TIMED` took afterwards.
    """

    site: str
    outages: Mapping[str, float | None]
    findings: list[str]
    again: bool
    commit: str
    took: Mapping[str, float] = field(default_factory=dict)
    kernel: str = ""


def _speak_redfish(doc: dict[str, Any]) -> None:
    doc["bmc"]["speaks"] = "redfish"


def _add_witness_and_redfish(doc: dict[str, Any]) -> None:
    _speak_redfish(doc)
    _add_witness(doc)


def _add_everything(doc: dict[str, Any]) -> None:
    _add_witness(doc)
    doc["luns"].append({"name": "sbd", "size_mib": 16, "serial": _SBD_SERIAL})


def _add_own_lun(doc: dict[str, Any]) -> None:
    doc["luns"].append({"name": "own", "size_mib": _SMALL_MIB, "serial": faults_past.SERIALS["db2"]})


def _add_witness(doc: dict[str, Any]) -> None:
    cards = (("mgmt", faults_quorum.ADDRESS), ("san1", "10.30.1.30"), ("san2", "10.30.2.30"))
    interfaces = [{"network": network, "address": address} for network, address in cards]
    doc["nodes"][faults_quorum.WITNESS] = {
        "role": "node",
        "memory_mib": 512,
        "interfaces": interfaces,
        "bmc": {"address": "10.20.0.130"},
    }


def _address_one_cable(doc: dict[str, Any]) -> None:
    for number, node in enumerate(NODES, 1):
        doc["nodes"][node]["interfaces"][_FIRST]["address"] = f"172.16.1.{number}"


def _add_network(doc: dict[str, Any]) -> None:
    doc["networks"]["cloud"] = {"kind": "bridge", "subnet": "10.40.0.0/24", "host": "10.40.0.1"}
    for number, node in enumerate(NODES, 1):
        doc["nodes"][node]["interfaces"].append({"network": "cloud", "address": f"10.40.0.1{number}"})


def _mix_cards(doc: dict[str, Any]) -> None:
    """Give the second node its cards in another order, so that each has the name that another one has on the first."""
    cards = doc["nodes"][NODES[1]]["interfaces"]
    cards.append(cards.pop(0))


def _add_ipv6(doc: dict[str, Any]) -> None:
    doc["networks"]["mgmt"]["host6"] = "2001:db8:20::1/64"
    for number, node in enumerate(NODES, 1):
        doc["nodes"][node]["interfaces"][0]["address6"] = f"2001:db8:20::1{number}/64"


def _add_memory(doc: dict[str, Any]) -> None:
    for node in NODES:
        doc["nodes"][node]["memory_mib"] = 1536


def _as_specified(doc: dict[str, Any]) -> None:
    doc["networks"]["cloud"] = specified_servers.CLIENT_NETWORK
    doc["nodes"]["san"]["interfaces"].append({"network": "cloud"})
    for node in NODES:
        # An initramfs gives /run a tenth of the memory, and MySQL's settings are tried there.
        doc["nodes"][node] |= {"memory_mib": 2560, "disks_mib": specified_servers.DISKS_MIB}


def _add_boot_luns(doc: dict[str, Any]) -> None:
    for node, serial in faults_san_root.SERIALS.items():
        doc["luns"].append(
            {"name": f"root{node}", "size_mib": booted.SYSTEM_MIB, "serial": serial, "only_for": node}
        )
        doc["nodes"][node]["disks_mib"] = [booted.BOOT_MIB]


def _enlarge(doc: dict[str, Any]) -> None:
    """Give the array 32 LUNs with eight paths each, one of them thin.

    A server is busy with its firmware while the other one takes over; here its boot, with 256 paths, would take the processor from that.
    """
    doc["bmc"]["firmware_seconds"] = 60.0
    doc["luns"] = [
        {"name": f"lun{number}", "size_mib": _SMALL_MIB if number else _THIN_MIB, "serial": _serial(number)}
        for number in range(_LUNS)
    ]
    for number in range(3, _PATHS + 1):
        network = f"san{number}"
        doc["networks"][network] = {"kind": "bridge", "subnet": f"10.30.{number}.0/24"}
        doc["iscsi"]["portals"].append(network)
        for node, host in (("san", 20), (NODES[0], 11), (NODES[1], 12)):
            doc["nodes"][node]["interfaces"].append({"network": network, "address": f"10.30.{number}.{host}"})
    _add_memory(doc)


def _serial(number: int) -> str:
    return f"{number + 16:x}".ljust(32, "0")


def _accounts() -> dict[str, Any]:
    hosts = [f"10.{number}.0.0/255.255.0.0" for number in range(1, 21)]
    return {f"app{number}": {"password": f"lab-only-{number}", "hosts": hosts, "grants": {"glance": "SELECT"}}
            for number in range(100)}  # fmt: skip


def _of_nodes(key: str, value: Callable[[int, str], Any]) -> dict[str, Any]:
    """Return a key of both nodes for :data:`scenario.formula.pillars.More`."""
    return {f"hadb:nodes:{node}:{key}": value(number, node) for number, node in enumerate(NODES, 1)}


_BOND = {
    "hadb:heartbeat": {"interfaces": ["vec1", "vec2"], "mode": "bond", "bond": {"mode": "active-backup"}},
    **_of_nodes("links", lambda number, _: [f"172.16.1.{number}"]),
}
SITES = (
    Site("lab", "the lab's own: two cables, IPMI, MariaDB"),
    Site("redfish", "BMCs that speak Redfish", _speak_redfish, {
        "hadb:fencing": {"agent": "fence_redfish", "delay": 10},
        **_of_nodes("bmc:system", lambda _, node: f"/redfish/v1/Systems/{bmc.machine(node)}"),
    }),
    Site("agents", "fence agents of the site's own choice, and no BMC that hadb knows", _speak_redfish, {
        **_of_nodes("bmc", lambda _, __: pillars.GONE),
        **_of_nodes("fencing", lambda number, node: {"chassis": {
            "agent": "fence_redfish", "secrets": {"password": "lab-only-bmc"},
            "options": {"ip": f"10.20.0.10{number}", "username": "hadb", "ssl_insecure": True,
                        "systems_uri": f"/redfish/v1/Systems/{bmc.machine(node)}"},
        }}),
    }),
    Site("lan", "one heartbeat cable, and the servers' network as second link", _address_one_cable, {
        "hadb:heartbeat": {"interfaces": ["vec1", "vec0"], "manage": False},
        **_of_nodes("links", lambda number, _: [f"172.16.1.{number}", f"10.20.0.1{number}"]),
    }),
    Site("networks", "clients in a network of their own", _add_network, {
        "hadb:vips:nova": {"address": "10.40.0.50", "prefix_length": 24, "interface": "vec5"},
    }),
    Site("cards", "servers that name their NICs differently", _mix_cards, {
        f"hadb:nodes:{NODES[1]}:interfaces": {"vec0": "vec4", "vec1": "vec0", "vec2": "vec1"},
    }),
    Site("ipv6", "heartbeat and clients over IPv6", _add_ipv6, {
        "hadb:vips:nova": {"address": "2001:db8:20::50", "prefix_length": 64, "interface": "vec0"},
        **_of_nodes("links", lambda number, _: [f"fd00:0:0:{cable}::{number}" for cable in (_FIRST, _SECOND)]),
    }),
    Site("bond", "a bond of both heartbeat cables", pillar=_BOND, more=faults_checks.OF_A_BOND),
    Site("networkd", "a bond by systemd-networkd, and no ifupdown", pillar=_BOND, prepared=faults_ubuntu.with_networkd),
    Site("netplan", "Netplan, AppArmor enforced, encryption at rest, a vendor's `multipath.conf`", pillar=faults_ubuntu.PILLAR,
         more=faults_ubuntu.SCENARIOS, prepared=faults_ubuntu.as_ubuntu, checked=faults_ubuntu.is_as_it_was_given),
    Site("secured", "TLS, ed25519, XFS with the data right in `/var/lib/mysql`, the Salt environment `prod`", pillar={
        faults_secured.KEY: faults_secured.TLS,
        "hadb:database:accounts:glance:tls": True, "hadb:database:accounts:glance:plugin": "ed25519",
        "hadb:database:datadir": "/var/lib/mysql", "hadb:storage:filesystem": {"type": "xfs", "mount_point": "/var/lib/mysql"},
    }, more=faults_secured.SCENARIOS, environment="prod"),
    Site("witness", "a quorum device, and `fence_hadb` over Redfish", _add_witness_and_redfish, {
        faults_quorum.KEY: {"address": faults_quorum.ADDRESS, "minion": faults_quorum.WITNESS},
        "hadb:fencing": {"protocol": "redfish"},
        **_of_nodes("bmc:system", lambda _, node: f"/redfish/v1/Systems/{bmc.machine(node)}"),
    }, more=faults_quorum.SCENARIOS),
    Site("everything", "SBD, a quorum device, TLS, backups, an off-site copy and a bond", _add_everything, {
        **_BOND,
        faults_sbd.KEY: {"wwid": f"36001405{_SBD_SERIAL[:25]}", "watchdog": "softdog"},
        faults_quorum.KEY: {"address": faults_quorum.ADDRESS, "minion": faults_quorum.WITNESS},
        faults_secured.KEY: faults_secured.TLS,
        **file_server.PILLAR,
    }, more=faults_sbd.SCENARIOS, prepared=file_server.prepare, finished=file_server.fill),
    Site("debian12", "Debian 12 with Salt 3006.24", distro="debian12", salt="3006.24"),
    Site("mysql", "MySQL, from Debian's unstable suite", _add_memory, {
        "hadb:database:flavour": "mysql", "hadb:backup:directory": "/backup",
    }, "unstable", "3006.24"),
    Site("mysql84", "MySQL 8.4 on Debian 13", _add_memory, {"hadb:database:flavour": "mysql"}, prepared=debian.offer_mysql),
    Site("specification", "a root on LVM, an LACP bond and a VLAN by Netplan, MySQL 8.4 under AppArmor, unattended upgrades",
         _as_specified, _BOND | faults_specification.PILLAR, build=1200.0, more=faults_specification.SCENARIOS,
         prepared=faults_specification.prepare, checked=faults_specification.check),
    Site("past", "nodes with a volume group and a LUN of their own, `skip_kpartx`, dracut, Rust's coreutils", _add_own_lun,
         faults_past.PILLAR, build=1200.0, more=faults_past.SCENARIOS, prepared=faults_past.prepare,
         finished=faults_past.use_rust_coreutils, checked=faults_past.is_as_it_was),
    Site("sanroot", "a root on the SAN, over iSCSI", _add_boot_luns, faults_san_root.PILLAR, build=1200.0,
         more=faults_san_root.SCENARIOS, prepared=faults_san_root.prepare, checked=faults_san_root.check),
    Site("large", "32 LUNs with 8 paths each, a thin volume of 10 TB, 100 accounts with 20 addresses each, 20,000 tables", _enlarge, {
        "hadb:storage:luns": [{"wwid": f"36001405{_serial(number)[:25]}"} for number in range(_LUNS)],
        **{f"hadb:database:accounts:{name}": account for name, account in _accounts().items()},
    }, tables=20_000, build=1800.0),
)  # fmt: skip


def described(site: Site, folder: Path) -> tuple[Path, Path]:
    """Write a site's topology and pillar into a folder, as the lab's ``up`` takes them, and return both files."""
    doc = topology_file.load(TOPOLOGY)
    site.wired(doc)
    folder.mkdir(parents=True, exist_ok=True)
    topology, pillar = folder / "topology.json", folder / "pillar.sls"
    topology.write_text(json.dumps(doc, indent=1), encoding="utf-8")
    pillar.write_text(pillars.text(site.pillar, PILLAR.read_text(encoding="utf-8")), encoding="utf-8")
    return topology, pillar


def chosen() -> Site:
    """Return the site that ``SITE`` names for the scenarios and for chaos; by default the lab's own."""
    name, known = os.environ.get("SITE") or SITES[0].name, {site.name: site for site in SITES}
    if name not in known:
        raise SystemExit(f"SITE={name}: there is no such site; choose from {', '.join(known)}")
    return known[name]


def _in_containers(site: Site) -> Site:
    def wired(doc: dict[str, Any]) -> None:
        site.wired(doc)
        containers.wire(doc)

    def prepared(lab: Lab) -> None:
        containers.stand_in(lab)
        site.prepared(lab)

    pillar = {**containers.WITHOUT_A_SAN, **site.pillar}
    return replace(site, name=f"containers-{site.name}", wired=wired, pillar=pillar, prepared=prepared)


def as_played() -> Site:
    """Return the chosen site as the lab has it: on kernels of its own, or in containers."""
    return _in_containers(chosen()) if os.environ.get(containers.CHOSEN) else chosen()


def chosen_lab() -> Lab:
    """Return the lab with the chosen site's pillar and topology."""
    site = as_played()
    if site is SITES[0]:
        return Lab()
    pillar = RESULTS / site.name / "pillar.sls"
    # A kept cluster has the certificates of the pillar that built it.
    if not (keep() and pillar.exists()):
        described(site, pillar.parent)
    return Lab(pillar, pillar.with_name("topology.json"))


def write(played: Played, folder: Path = RESULTS) -> None:
    """Keep what became of a site, beside what is known of others."""
    file = folder / "results.json"
    known = json.loads(file.read_text(encoding="utf-8")) if file.exists() else {}
    folder.mkdir(parents=True, exist_ok=True)
    file.write_text(json.dumps({**known, played.site: asdict(played)}, indent=1) + "\n", encoding="utf-8")


def table(known: Mapping[str, Mapping[str, Any]]) -> str:
    """Return the table of those sites that were played."""
    rows = [(site.words, known[site.name]) for site in SITES if site.name in known]
    faults = list(dict.fromkeys(fault for _, one in rows for fault in one["outages"]))
    lines = [
        ("site", *faults, "second run", *(f"`{verb}`" for verb in TIMED), "kernel"),
        ("---",) * (len(faults) + len(TIMED) + 3),
    ]
    for words, one in rows:
        held = [f"{one['outages'][fault]:.1f} s" if one["outages"].get(fault) else "-" for fault in faults]
        took = [f"{one['took'][verb]:.0f} s" if verb in one.get("took", {}) else "-" for verb in TIMED]
        verdict = "changes nothing" if one["again"] and not one["findings"] else "FAILED"
        lines.append((words, *held, verdict, *took, one.get("kernel", "")))
    return "\n".join(f"| {' | '.join(line)} |" for line in lines)


def main(results: Path = RESULTS / "results.json", page: Path = PAGE, kept: Path = KEPT) -> None:
    """Put the last results, and older ones of sites that were not played since, into a page."""
    known = json.loads(kept.read_text(encoding="utf-8")) if kept.exists() else {}
    known |= json.loads(results.read_text(encoding="utf-8"))
    kept.write_text(json.dumps(known, indent=1) + "\n", encoding="utf-8")
    page.write_text(filled(page.read_text(encoding="utf-8"), "sites", table(known)), encoding="utf-8")


if __name__ == "__main__":
    sys.exit(main())
