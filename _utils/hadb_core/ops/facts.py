"""What a node knows about itself, its storage and the cluster, for the master's checks; see ``hadb.facts``.

Reads only. Salt knows its functions as ``hadb``, like those of ``hadb.py``.
"""

from __future__ import annotations

import contextlib
import grp
import json
import os
import pathlib
import pwd
import re
import socket
import time
from collections.abc import Callable, Iterable, Mapping
from typing import Any

import salt.version

from hadb_core import VERSION, files, notices
from hadb_core.backup.remote import restic
from hadb_core.checks import fresh
from hadb_core.database import db_audit, db_config, db_paths, db_settings, db_tls
from hadb_core.effects import (
    attributes,
    block,
    db_client,
    db_contents,
    db_drain,
    ports,
    redfish,
    server_paths,
    write_protection,
)
from hadb_core.errors import HadbError, Refused
from hadb_core.fencing import ipmi_access, ipmi_passwords
from hadb_core.findings import DIGEST
from hadb_core.host import Host, remote
from hadb_core.monitor import packets
from hadb_core.ops import (
    backups,
    bmc,
    cib,
    corosync,
    heartbeat,
    readiness,
    sbd,
    server_node,
    server_tls,
    server_trial,
    volume,
)
from hadb_core.ops import server as server_ops
from hadb_core.orch import firewall
from hadb_core.pillar import access
from hadb_core.pillar import document as documents
from hadb_core.process import asking_once
from hadb_core.storage import read_only, reservation

Settings = Mapping[str, Any]

_LEGACY_TABLES = ("/proc/net/ip_tables_names", "/proc/net/ip6_tables_names")
_UFW = "/etc/ufw/ufw.conf"
_FENCED = "/var/lib/hadb/fenced"


@remote("hadb.facts")
def facts(host: Host, topics: Iterable[str], pillar: Mapping[str, Any] | None = None) -> dict[str, Any]:
    """Return what this node knows about the given topics.

    topics
        A list out of ``system``, ``luns``, ``volume``, ``bmc``, ``fenced``, ``cipher_zero``, ``corosync``, ``cluster``, ``clients``, ``access``,
        ``reservations``, ``sbd``, ``configuration``, ``settings``, ``takeover``, ``unfit``, ``certificates``, ``backup``,
        ``offsite``, ``feature_set``, ``switchover``, ``top``, ``clock``.
    pillar
        What counts besides the minion's own for this job. It may only have keys under ``hadb:pacemaker``.

    Each topic's value is its facts, or ``{"error": text}`` when it could not be read. ``digest`` is added: the
    fingerprint of the pillar that they were read by.
    """
    unknown = [topic for topic in topics if topic not in _TOPICS]
    if unknown:
        # The master takes a failure for a reason to compare the modules, and asks again.
        raise Refused(
            f"hadb on this minion does not know the topics {', '.join(unknown)}", "`salt-run hadb.check`"
        )
    with documents.overlaid(host.pillar, pillar):
        settings = host.document()
        if not settings.get("nodes"):
            raise Refused(host.faults()[0])
        with asking_once("crm_mon", "cibadmin", "crm_simulate"):
            found = {topic: _gather(host, topic, settings) for topic in topics}
        return {**found, DIGEST: documents.digest(settings)}


@remote("hadb.answering")
def answering(host: Host, addresses: list[str]) -> dict[str, str | None]:
    """Return the MAC address that answers for each address in this node's networks, None where nobody does.

    addresses
        A list; the kernel is made to ask by ARP, or by neighbour discovery.
    """
    for address in addresses:
        family = socket.AF_INET6 if ":" in address else socket.AF_INET
        # Port 9 is discard (RFC 863); the datagram itself does not matter. Without a route nobody can answer.
        with socket.socket(family, socket.SOCK_DGRAM) as probe, contextlib.suppress(OSError):
            probe.sendto(b"", (address, 9))
    # The kernel asks three times, one second apart (mcast_solicit, retrans_time_ms), before it gives up.
    deadline = time.monotonic() + 4
    while True:
        table = json.loads(host.run("ip", "-json", "neighbour", "show").out or "[]")
        known = [one for one in table if one["dst"] in addresses]
        waiting = any("INCOMPLETE" in one.get("state", ()) for one in known)
        if not waiting or time.monotonic() > deadline:
            found = {
                one["dst"]: one["lladdr"]
                for one in known
                if "lladdr" in one and "FAILED" not in one.get("state", ())
            }
            return {address: found.get(address) for address in addresses}
        time.sleep(0.2)


def _gather(host, topic: str, settings: Settings) -> Any:
    try:
        return _TOPICS[topic](host, settings)
    except HadbError as error:
        return {"error": str(error)}
    except Exception as error:  # what goes wrong with one topic must not hide the others
        return {"error": f"{type(error).__name__}: {error}"}


def _system(host: Host, settings: Settings) -> dict[str, Any]:
    links = json.loads(host.run("ip", "-json", "address", "show").out)
    return {
        "hostname": socket.gethostname(),
        "machine_id": host.grains.get("machine_id", ""),
        "time": time.time(),
        "salt": salt.version.__version__,
        "core": VERSION,
        "cpus": os.cpu_count(),
        "digest": documents.digest(settings),
        "interfaces": _interfaces(links),
        "unlinked": [link["ifname"] for link in links if "LOWER_UP" not in link["flags"]],
        "hardware": [link["address"] for link in links if "address" in link],
        "neighbours": _at_vips(host, [vip["address"] for vip in settings["vips"].values()], links),
        "ids": _ids(settings["database"]["user"]),
        "cables": heartbeat.check(host, settings),
        "certificate_warnings": _tls(host, settings).get("warnings", []),
        **_firewall(host, settings),
        "peer_port": _peer_port(settings),
        "os": [host.grains.get("os", ""), str(host.grains.get("osmajorrelease", ""))],
        "has_own_packages": "packages" in (host.pillar.get("hadb") or {}),
        "placeholders": documents.placeholders(host.pillar.get("hadb")),
        "new_placeholders": documents.placeholders(host.pillar.get("hadb"), _secrets_in_use(settings)),
        "uses_repository": restic.is_configured(settings["backup"].get("offsite", {}).get("repository")),
        **_paths(settings),
    }


def _secrets_in_use(settings: Settings) -> set[str]:
    """Return the secrets that this node has been given already, but for the accounts', which it has as hashes."""
    offsite = {}
    with contextlib.suppress(ValueError):  # the run that asks is the one that would repair it
        offsite = json.loads(files.read(restic.PATH) or "{}")
    return {
        *(
            files.stripped(file)
            for file in pathlib.Path(ipmi_passwords.DIRECTORY).glob("*")
            if file.is_file()
        ),
        *offsite.get("environment", {}).values(),
        *db_config.secrets(files.read(settings["database"]["config_file"]) or ""),
    }


def _at_vips(host: Host, vips: list[str], links: list[dict[str, Any]]) -> dict[str, str | None]:
    """Return who else answers for each VIP. A neighbour's entry names only who spoke last; the node that holds one hears only rivals."""
    found = answering(host, vips)
    for link in links:
        held = [one["local"] for one in link.get("addr_info", ()) if one.get("local") in vips]
        # The kernel never asks again for an address of its own, so that entry may name a rival that is long gone.
        found |= dict.fromkeys(held)
        found |= packets.neighbours(link["ifname"], [one for one in held if ":" not in one])
    return found


def _firewall(host: Host, settings: Settings) -> dict[str, Any]:
    """Return which of hadb's ports this node's packet filter surely keeps out, and whose rules cannot be read."""
    which = host.find
    ruleset = (
        json.loads(host.run("nft", "--json", "list", "ruleset").out) if which("nft") else {"nftables": []}
    )
    has_legacy = any("filter" in (files.read(table) or "") for table in _LEGACY_TABLES)
    is_unread = has_legacy or firewall.has_foreign_rules(ruleset)
    if not is_unread and not which("nft") and which("iptables-save"):
        is_unread = bool(re.search(r"\b(DROP|REJECT)\b", host.run("iptables-save").out))
    uses_ufw = re.search(r"^ENABLED=yes", files.read(_UFW) or "", re.MULTILINE)
    return {
        "firewall": firewall.closed(ruleset, firewall.wanted(settings)),
        "unread_firewall": ("ufw" if uses_ufw else "iptables") if is_unread else "",
    }


def _peer_port(settings: Settings) -> str:
    """Return why the database's port on the other node cannot be reached from here, ``""`` where it can."""
    peer = settings["nodes"][documents.peer_of(settings, socket.gethostname())]
    return ports.connect(peer["address"], settings["database"]["port"], needs_listener=False)


def _paths(settings: Settings) -> dict[str, Any]:
    """Return the paths that the pair's server has already, and what tells the files that it reads from others."""
    read = db_paths.shared_files(db_config.wanted(settings), settings["storage"]["filesystem"]["mount_point"])
    there = server_paths.in_force(settings["database"]["config_file"])
    return {"paths": [one.path for one in there], "digests": server_paths.digests(read)}


def _top(host: Host, _settings: Settings) -> list[str]:
    """Return the environments from which a highstate syncs hadb's modules; none if they come from the Python package."""
    if "/saltext/" in __file__:
        return []
    matches = __salt__["state.show_top"](queue=False, concurrent=True)
    # A fault of the site's top file is none of this job.
    __context__.pop("retcode", None)
    return list(matches) if isinstance(matches, Mapping) else []


def _feature_set(host: Host, _settings: Settings) -> str:
    """Return the installed Pacemaker's feature set, such as ``3.16.2``."""
    return "".join(re.findall(r"Supporting v([\d.]+)", host.run("pacemakerd", "--features").out))


def _interfaces(links: list[dict[str, Any]]) -> dict[str, list[str]]:
    return {
        link["ifname"]: [
            f"{one['local']}/{one['prefixlen']}"
            for one in link.get("addr_info", ())
            if one.get("scope") == "global"
        ]
        for link in links
    }


def _ids(user: Mapping[str, Any]) -> dict[str, Any]:
    def of(lookup: Callable[[Any], Any], key: str | int, field: str) -> Any:
        try:
            return getattr(lookup(key), field)
        except KeyError:
            return None

    return {
        "user": {
            "number_of_name": of(pwd.getpwnam, user["name"], "pw_uid"),
            "name_of_number": of(pwd.getpwuid, user["uid"], "pw_name"),
        },
        "group": {
            "number_of_name": of(grp.getgrnam, user["group"], "gr_gid"),
            "name_of_number": of(grp.getgrgid, user["gid"], "gr_name"),
        },
    }


def _bmc(host: Host, settings: Settings) -> dict[str, Any]:
    """Ask the other node's BMC and its other fence devices, which is what fencing will have to do."""
    peer = documents.peer_of(settings, socket.gethostname())
    node = settings["nodes"][peer]
    agents = [device["agent"] for device in node.get("fencing", {}).values()]
    if _lacks_bmc_client(host, settings, peer) or not all(map(host.find, agents)):
        return {"not_installed": True}
    known = bmc.access(host, node["bmc"]["address"]) if "bmc" in node else {"power": "on", "faults": []}
    others = readiness.device_faults(host, peer) if agents else []
    return {**known, "faults": [*known["faults"], *others]}


def _lacks_bmc_client(host: Host, settings: Settings, peer: str) -> bool:
    if "bmc" not in settings["nodes"][peer]:
        return False
    if ipmi_access.speaks_redfish(settings["fencing"]):
        return not redfish.is_installed()
    return host.find("ipmitool") is None


def _fenced(settings: Settings) -> dict[str, Any]:
    """Return when this node has last switched the other one off, and how long the BMC took; the fence agent leaves a file."""
    peer = documents.peer_of(settings, socket.gethostname())
    left = pathlib.Path(f"{_FENCED}-{settings['nodes'][peer]['bmc']['address']}")
    if not left.exists():
        return {"node": peer, "at": None}
    return {"node": peer, "at": left.stat().st_mtime, "seconds": int(files.text(left).strip() or 0)}


def _cipher_zero(host: Host, settings: Settings) -> dict[str, Any]:
    peer = documents.peer_of(settings, socket.gethostname())
    if _lacks_bmc_client(host, settings, peer):
        return {"not_installed": True}
    if "bmc" not in settings["nodes"][peer]:
        return {"refused": True}
    return {"refused": bmc.cipher_zero_refused(host, settings["nodes"][peer]["bmc"]["address"])}


def _corosync(host: Host, settings: Settings) -> dict[str, Any]:
    found = corosync.membership(host)
    return {**found, "saved": corosync.saved(host)} if found["running"] else found


def _clients(host: Host, settings: Settings) -> list[dict[str, Any]]:
    """Try every account that may come from anywhere; the others may rightly be refused here."""
    port = settings["database"]["port"]
    accounts = [
        name
        for name, account in settings["database"]["accounts"].items()
        if "%" in account.get("hosts", ["%"])
    ]
    return [
        {
            "account": account,
            "address": vip["address"],
            **server_ops.reachable(
                host, vip["address"], port, account, f"hadb:database:accounts:{account}:password"
            ),
        }
        for vip in settings["vips"].values()
        for account in accounts
    ]


def _access(host: Host, settings: Settings) -> list[dict[str, Any]]:
    """Return where access is not as the pillar says; nothing on a node without a running server."""
    database = settings["database"]
    server = db_contents.Server(host.run_all, database["socket"], database["flavour"])
    if not db_client.ping(server.run_all, server.socket):
        return []
    vips = [vip["address"] for vip in settings["vips"].values()]
    survey = server.survey(access.wanted(database, host.pillar))
    found = [
        *survey.access.held_back,
        *db_audit.undone(survey.access.changes),
        *server.findings(survey, vips),
    ]
    tried = list(server.rehearsal()) if survey.target.has_admin else []
    # kolla-ansible switches that on for its migrations, and off behind them. It must not leave verify failing.
    is_passing = not db_settings.is_off(
        db_config.wanted(settings).get("log_bin_trust_function_creators", "OFF")
    )
    return [
        {
            "found": one.found,
            "remedy": one.remedy,
            "warning": is_passing and one in tried and "ERROR 1419 " in one.found,
        }
        for one in (*found, *tried)
    ]


def _luns(host: Host, settings: Settings) -> list[dict[str, Any]]:
    """Return ``halvm.luns``. While a LUN has yet to join the volume group, the pillar's also say whether it can."""
    luns: list[dict[str, Any]] = volume.luns(host)
    storage = settings["storage"]
    wanted = {one["wwid"]: one for one in storage["luns"]}
    ours = [lun for lun in luns if lun["wwid"] in wanted and lun["paths"] and "error" not in lun]
    # A blank node that replaces a lost one has no lvm2 to name the group.
    members = [lun for lun in ours if lun["pv"] and lun["pv"]["vg"] in (storage["vg"], None)]
    joining = [lun for lun in ours if lun not in members and not wanted[lun["wwid"]].get("retire")]
    # What a cluster has already is the status's to report: it must not keep anybody from upgrading or repairing it.
    if not joining:
        return luns
    for lun in (*members, *joining):
        lun["sector_size"] = block.sector_size(lun["paths"][0])
    paths = block.paths(host.run_all, [lun["wwid"] for lun in joining])
    protections = write_protection.read(paths)
    for lun in joining:
        found = read_only.findings(lun["wwid"], protections[lun["wwid"]])
        lun["read_only"] = [{"found": one.found, "remedy": one.remedy} for one in found]
    return luns


def _volume(host: Host, settings: Settings) -> dict[str, Any]:
    return volume.volume(host, settings["storage"]["vg"], settings["storage"]["lv"])


def _reservations(host: Host, settings: Settings) -> dict[str, Any]:
    """Nothing is asked where nothing is reserved: not every array knows the question."""
    if not reservation.wanted(settings):
        return {}
    seen = {
        lun["wwid"]: len(lun["paths"])
        for lun in volume.paths(host, [lun["wwid"] for lun in settings["storage"]["luns"]])
    }
    return {wwid: {**volume.reservations(host, wwid), "paths": paths} for wwid, paths in seen.items()}


def _settings(host: Host, settings: Settings) -> list[str]:
    return [*server_trial.of_pillar(host, settings), *_tls(host, settings).get("faults", ())]


def _tls(host: Host, settings: Settings) -> Mapping[str, Any]:
    database = settings["database"]
    return server_tls.status(host, db_tls.names(settings), database["socket"]) if "tls" in database else {}


def _configuration(host: Host, settings: Settings) -> list[dict[str, str]]:
    return [*cib.objections(host, settings), *fresh.refusals(host.run_all, settings)]


def _backup(host: Host, settings: Settings) -> dict[str, Any]:
    logged = settings["backup"].get("log")
    unsaved = backups.unsaved(host, settings["database"]["socket"]) if logged else []
    return {"last": backups.last(), "unsaved": unsaved}


def _switchover(host: Host, settings: Settings) -> dict[str, Any]:
    """Each node's share of the checks before a move. The active one's is small: it shares its CPU with the clients."""
    run_all = host.run_all
    if fresh.node(run_all, settings).has_volume():
        is_drained = db_drain.is_drained(run_all, settings["database"]["socket"])
        return {"is_drained": is_drained, "against_a_move": fresh.against_a_move(run_all)}
    return {topic: _gather(host, topic, settings) for topic in ("takeover", "unfit")}


_TOPICS: dict[str, Callable[[Settings], Any]] = {
    "system": _system,
    "clock": lambda host, settings: time.time(),
    "luns": _luns,
    "volume": _volume,
    "bmc": _bmc,
    "cipher_zero": _cipher_zero,
    "fenced": _fenced,
    "corosync": _corosync,
    "cluster": lambda host, settings: cib.status(host),
    "clients": _clients,
    "access": _access,
    "reservations": _reservations,
    "sbd": lambda host, settings: sbd.status(host, settings),
    "takeover": lambda host, settings: readiness.takeover(host),
    "unfit": lambda host, settings: fresh.findings(host.run_all, settings, host.pillar),
    "switchover": _switchover,
    "certificates": lambda host, settings: server_node.certificates(
        host, settings["database"]["config_file"]
    ),
    "backup": _backup,
    "feature_set": _feature_set,
    "top": _top,
    "offsite": lambda host, settings: attributes.asked(host.run_all, notices.OFFSITE),
    "configuration": _configuration,
    "settings": _settings,
}
