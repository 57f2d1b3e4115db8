"""What must hold before anything is changed: a pure function of the document and both nodes' facts.

The facts are what ``hadb.facts`` returns on each node. A topic that could not be read is
``{"error": text}`` there and becomes a finding: unknown is never taken for absent.
"""

from __future__ import annotations

import ipaddress
import re
from collections.abc import Callable, Iterable, Iterator, Mapping
from typing import Any

from hadb_core import restic_url, timeouts
from hadb_core.database import db_config, db_memory, db_paths
from hadb_core.errors import Refused
from hadb_core.findings import MINION, Finding, absent, is_error, unfenceable, unreadable
from hadb_core.orch import open_ports
from hadb_core.pillar import interfaces
from hadb_core.pillar.document import digest, peer_of
from hadb_core.storage import multipath_config, reservation, sbd, sbd_plan
from hadb_core.storage.block_lun import stage
from hadb_core.storage.storage_plan import staying

Document = Mapping[str, Any]
Facts = Mapping[str, Mapping[str, Any]]

# Clock skew that confuses nobody reading two logs side by side.
MAX_SKEW = 10.0
# First releases with the fixes for the 2025 master and minion holes (CVE-2025-22236 and others,
# CVE-2025-62349); the 3007 line is no longer maintained since 2026-07-31.
SALT_FLOOR = {3006: (3006, 17), 3007: (3007, 9)}
# The releases that hadb/parameters/os_family/Debian.yaml has the names of packages for.
UBUNTU = ("22", "24", "26")
_EXAMPLE = "is still the example value, which is public; write a secret of your own"


def check(document: Document, facts: Facts) -> list[Finding]:
    """Return what has to be put right before anything is changed; empty means go.

    document
        The merged document, already valid.
    facts
        ``{node: {topic: ...}}`` with the topics ``system``, ``luns``, ``bmc``, ``cipher_zero``, ``reservations``, ``sbd``,
        ``configuration`` and ``settings`` (any may be missing, then it is not looked at); a node that could not tell
        has ``minion`` instead, or is missing.
    """
    found = absent(document["nodes"], facts)
    found += [unreadable(node, topic, topic, value) for node, known in facts.items()
              for topic, value in known.items()
              if is_error(value) and topic != MINION and not (topic == "cipher_zero" and _lets_nobody_in(known))]
    usable = {
        node: {topic: value for topic, value in known.items() if not is_error(value)}
        for node, known in facts.items()
    }
    checks: tuple[Callable[[Document, Facts], Iterator[Finding]], ...] = (
        _identity,
        _versions,
        _releases,
        _clocks,
        _interfaces,
        _token,
        _clones,
        open_ports.blocked,
        _vips_free,
        _ids,
        _same_luns,
        _lun_contents,
        _writable_luns,
        _sector_sizes,
        _other_luns,
        _bmcs,
        _reserved,
        _sbd,
        _configuration,
        _settings,
        _paths,
        _repository,
        _examples,
    )
    return found + [finding for one in checks for finding in one(document, usable)]


def open_questions(facts: Facts) -> list[str]:
    """Return what nobody could look at yet, because the programs for it come with the build."""
    if not any(known.get("bmc", {}).get("not_installed") for known in facts.values()):
        return []
    return [
        "the BMCs, and whether the server takes its settings: ipmitool and the server are not installed yet. "
        "`salt-run hadb.deploy` installs them, and stops before it touches a LUN where one of these is wrong"
    ]


def warnings(document: Document, facts: Facts) -> list[str]:
    """Return what stops no run and should not stay, or is not known."""
    told = {node: system for node, system in _systems(facts) if not is_error(system)}
    examples = {key for system in told.values() for key in system.get("placeholders", ())}
    found = [f"{key}: {_EXAMPLE}" for key in sorted(examples - _new_examples(document, facts))]
    found += db_paths.remarks(db_config.wanted(document), document["storage"]["filesystem"]["mount_point"])
    found += _misspelt_repository(document, told.values(), in_use=True)
    found += dict.fromkeys(one for system in told.values() for one in system.get("certificate_warnings", ()))
    found += [f"{node}: {one['found']}" for node, system in told.items() for one in system.get("cables", ()) if one.get("warning")]
    found += [f"{one.found}; {one.remedy}" for one in _token_below_bond(document) if not _is_new(document, facts)]
    found += _small_redo(document, told)
    return found


def _small_redo(document: Document, systems: Facts) -> Iterator[str]:
    """Only for a cluster that is yet to be built: the check ``redo-log-small`` reports it for one that exists."""
    if len(systems) == len(document["nodes"]) and not any(system.get("paths") for system in systems.values()):
        for hint in db_memory.small_redo(db_config.wanted(document), is_built=False):
            yield f"{hint.found}; {hint.remedy}"


def _is_new(document: Document, facts: Facts) -> bool:
    """Return whether both nodes report that they have no database yet."""
    systems = [system for _, system in _systems(facts) if not is_error(system)]
    return len(systems) == len(document["nodes"]) and not any(system.get("paths") for system in systems)


def _token_below_bond(document: Document) -> list[Finding]:
    """Only for a bond that hadb manages: the nodes judge a site's own by its real timers."""
    bond = timeouts.bond_of_pillar(document["heartbeat"])
    if not bond or not document["heartbeat"]["manage"]:
        return []
    return timeouts.token_below_bond(bond, timeouts.token_of_pillar(document["corosync"]))


def _token(document: Document, facts: Facts) -> Iterator[Finding]:
    """A cluster that exists is only warned: it must stay possible to upgrade and repair it."""
    if _is_new(document, facts):
        for one in _token_below_bond(document):
            yield Finding("cluster", "pillar", "", one.found, one.remedy)


def _clones(document: Document, facts: Facts) -> Iterator[Finding]:
    """systemd derives a bond's MAC address from its name and the machine ID."""
    bond = document["heartbeat"]["manage"] and timeouts.bond_of_pillar(document["heartbeat"])
    ids = [system.get("machine_id") for _, system in _systems(facts) if not is_error(system)]
    if bond and _is_new(document, facts) and all(ids) and len(set(ids)) < len(ids):
        found = f"both nodes have the same /etc/machine-id, so both ends of the bond {bond.name} would get one MAC address"
        remedy = "on one node, `rm -f /etc/machine-id /var/lib/dbus/machine-id; systemd-machine-id-setup`, and reboot it"
        yield Finding("cluster", "network", "", found, remedy)


def lasting(document: Document, facts: Facts) -> Iterator[Finding]:
    """Yield what of the preflight has to hold for ever: names, the pillar, versions, clocks, and that clients get in on either node."""
    for one in (_identity, _versions, _clocks, _interfaces, _links):
        yield from one(document, facts)


def _systems(facts: Facts) -> Iterator[tuple[str, Mapping[str, Any]]]:
    for node, known in facts.items():
        if "system" in known:
            yield node, known["system"]


def _identity(document: Document, facts: Facts) -> Iterator[Finding]:
    wanted = digest(document)
    for node, system in _systems(facts):
        if system["hostname"] != node:
            yield Finding(
                node,
                "name",
                f"host name {node}",
                system["hostname"],
                "the key under hadb:nodes must be what `uname -n` prints; rename one of the two",
            )
        if system["digest"] != wanted:
            yield Finding(
                node,
                "pillar",
                f"the pillar that the master has (fingerprint {wanted})",
                system["digest"],
                "in the pillar's top.sls, give both nodes and the master (`salt-run config.get id`) the same hadb pillar; "
                "if the minions have a `pillarenv`, give the master the same",
            )


def _versions(document: Document, facts: Facts) -> Iterator[Finding]:
    for node, system in _systems(facts):
        version = tuple(int(part) for part in re.findall(r"\d+", system["salt"])[:2]) or (0,)
        floor = SALT_FLOOR.get(version[0], (3006, 17))
        if version < floor:
            yield Finding(
                node,
                "salt",
                f"Salt {'.'.join(map(str, floor))} or newer",
                system["salt"],
                "upgrade: older releases have known remote vulnerabilities",
            )
    cores = {system["core"] for _, system in _systems(facts)}
    if len(cores) > 1:
        yield Finding(
            "cluster",
            "modules",
            "one version of hadb's modules on both nodes",
            " and ".join(sorted(cores)),
            "`salt-run hadb.deploy test=True` syncs them; then restart salt-minion on both nodes",
        )


def _releases(document: Document, facts: Facts) -> Iterator[Finding]:
    for node, system in _systems(facts):
        name, release = system.get("os", ("", ""))
        # A pair that has gone on to a later release has its packages.
        is_settled = system.get("has_own_packages") or system.get("paths")
        if name == "Ubuntu" and release not in UBUNTU and not is_settled:
            # The LVM of 22.04 is too old.
            known = ", ".join(f"{one}.04" for one in UBUNTU[1:])
            remedy = f"install one of {known}, or write the names under hadb:packages"
            yield Finding(node, "packages", "", f"hadb does not know the package names of Ubuntu {release}", remedy)


def clock_gap(facts: Facts) -> float:
    """Return by how many seconds the readings of the nodes' clocks differ. A node that was late to read adds to that."""
    times = [system["time"] for _, system in _systems(facts) if "time" in system]
    return float(max(times) - min(times)) if times else 0.0


def _clocks(document: Document, facts: Facts) -> Iterator[Finding]:
    gap = clock_gap(facts)
    lateness = max((system.get("time_read_within", 0.0) for _, system in _systems(facts)), default=0.0)
    if gap - lateness > MAX_SKEW:
        yield Finding(
            "cluster",
            "clocks",
            f"clocks at most {MAX_SKEW:.0f} s apart",
            f"{gap:.0f} s",
            "make both nodes follow the same time server",
        )


def _interfaces(document: Document, facts: Facts) -> Iterator[Finding]:
    for node, system in _systems(facts):
        known, words = system["interfaces"], interfaces.own(document, node)
        for name, path in interfaces.named(document).items():
            if words[name] not in known:
                yield Finding(
                    node,
                    "network",
                    f"the interface {words[name]}",
                    f"only {', '.join(sorted(known))}",
                    f"correct {path} or the node's network; if only this node names it differently, write `interfaces: {{{name}: ...}}` under hadb:nodes:{node}",
                )
        if known.keys() >= set(words.values()):
            for fault in (one for one in system.get("cables", ()) if not one.get("warning")):
                yield Finding(node, "network", "heartbeat interfaces that can be configured", fault["found"], fault["remedy"])
        for name, vip in document["vips"].items():
            address, here = ipaddress.ip_address(vip["address"]), known.get(words[vip["interface"]], [])
            if here and not any(address in ipaddress.ip_interface(one).network for one in here):
                yield Finding(
                    node,
                    "network",
                    f"{vip['address']} in a network of {words[vip['interface']]}",
                    ", ".join(here),
                    f"correct hadb:vips:{name}",
                )


def _links(document: Document, facts: Facts) -> Iterator[Finding]:
    """Clients reach the virtual addresses on either node; of the cables between the nodes Corosync tells more."""
    for node, system in _systems(facts):
        words = interfaces.own(document, node)
        for name in sorted({words[vip["interface"]] for vip in document["vips"].values()}):
            if name in system.get("unlinked", ()):
                yield Finding(
                    node,
                    "network",
                    f"a link on {name}, where clients come in",
                    "none",
                    f"`ip link show {name}` there, then its cable and its switch",
                )


def _vips_free(document: Document, facts: Facts) -> Iterator[Finding]:
    """A VIP may be on one of the nodes, or be remembered from when it was; anybody else at it is foreign.

    A node that has not told its hardware addresses could be that somebody.
    """
    if len(dict(_systems(facts))) < len(document["nodes"]):
        return
    ours = {hardware for _, system in _systems(facts) for hardware in system["hardware"]}
    for node, system in _systems(facts):
        for name, vip in document["vips"].items():
            hardware = system["neighbours"].get(vip["address"])
            if hardware and hardware not in ours:
                yield Finding(
                    node,
                    "vip",
                    f"nobody else at {vip['address']}",
                    f"an answer from {hardware}",
                    f"free the address or change hadb:vips:{name}:address",
                )


def _ids(document: Document, facts: Facts) -> Iterator[Finding]:
    user = document["database"]["user"]
    for node, system in _systems(facts):
        for kind, name, number in (
            ("user", user["name"], user["uid"]),
            ("group", user["group"], user["gid"]),
        ):
            seen = system["ids"][kind]
            if seen["number_of_name"] not in (None, number):
                yield Finding(
                    node,
                    kind,
                    f"{kind} {name} with id {number}",
                    f"id {seen['number_of_name']}",
                    f"set hadb:database:user to the id that both nodes can have, or remove the {kind} where it is unused",
                )
            if seen["name_of_number"] not in (None, name):
                yield Finding(
                    node,
                    kind,
                    f"id {number} free for {kind} {name}",
                    f"it belongs to {seen['name_of_number']}",
                    "choose another id under hadb:database:user",
                )


def _same_luns(document: Document, facts: Facts) -> Iterator[Finding]:
    seen = {
        node: {lun["wwid"]: lun for lun in known["luns"]} for node, known in facts.items() if "luns" in known
    }
    for wanted in staying(document["storage"]["luns"]):
        wwid, sizes = wanted["wwid"], {}
        for node, luns in seen.items():
            if wwid not in luns:
                yield Finding(
                    node,
                    "storage",
                    f"the LUN {wwid}",
                    f"only {', '.join(sorted(luns)) or 'no SAN device'}",
                    "check zoning and LUN masking, rescan the HBA, or correct hadb:storage:luns",
                )
                continue
            sizes[node] = luns[wwid]["size"]
            if sizes[node] < wanted.get("min_size", 0):
                yield Finding(
                    node,
                    "storage",
                    f"{wwid} with at least {wanted['min_size']} bytes",
                    f"{sizes[node]} bytes",
                    "present a larger LUN or lower min_size",
                )
        if len(set(sizes.values())) > 1:
            yield Finding(
                "cluster",
                "storage",
                f"one size of {wwid} on both nodes",
                str(sizes),
                "rescan the LUN on both nodes",
            )


def _lun_contents(document: Document, facts: Facts) -> Iterator[Finding]:
    wanted = [lun["wwid"] for lun in document["storage"]["luns"]]
    for node, known in facts.items():
        if "luns" not in known:
            continue
        for lun in known["luns"]:
            if lun["wwid"] in wanted:
                try:
                    stage(lun, document["storage"]["vg"])
                except Refused as refused:
                    yield Finding(
                        node, "storage", f"{lun['wwid']} blank, or ours", refused.reason, refused.remedy
                    )


def _writable_luns(document: Document, facts: Facts) -> Iterator[Finding]:
    for node, known in facts.items():
        for lun in known.get("luns", ()):
            for one in lun.get("read_only", ()):
                yield Finding(node, "storage", "", one["found"], one["remedy"])


def _sector_sizes(document: Document, facts: Facts) -> Iterator[Finding]:
    """LVM refuses mixed sizes only when the LUN is already partitioned. A node reports them while a LUN has yet to join."""
    sizes = {
        lun["wwid"]: lun["sector_size"] for known in facts.values() for lun in known.get("luns", ()) if "sector_size" in lun
    }
    if len(set(sizes.values())) > 1:
        by_size = (
            f"{size} bytes on {', '.join(wwid for wwid in sorted(sizes) if sizes[wwid] == size)}"
            for size in sorted(set(sizes.values()))
        )
        yield Finding(
            "cluster",
            "storage",
            f"one logical sector size in volume group {document['storage']['vg']}, because LVM does not mix them",
            " and ".join(by_size),
            "present the new LUN with the sector size of the others, or remove it from hadb:storage:luns",
        )


def _other_luns(document: Document, facts: Facts) -> Iterator[Finding]:
    """A LUN of the host's own keeps its map."""
    multipath = document["storage"]["multipath"]
    listed = {*multipath_config.shared(document), *multipath["extra_wwids"]}
    for node, system in _systems(facts):
        luns = facts[node].get("luns", []) if multipath["manage"] and not system.get("paths") else []
        used = [lun["wwid"] for lun in luns if lun["multipath"] and _seems_used(lun) and lun["wwid"] not in listed]
        try:
            multipath_config.check_left_out(used, luns)
        except Refused as refused:
            yield Finding(node, "storage", "", refused.reason, refused.remedy)


def _seems_used(lun: Mapping[str, Any]) -> bool:
    """Of a LUN that cannot be read, only the kernel's use of it is known."""
    return bool(lun["holders"] or lun["mounts"] if "error" in lun else lun["signatures"])


def _bmcs(document: Document, facts: Facts) -> Iterator[Finding]:
    for node, known in facts.items():
        peer = peer_of(document, node)
        yield from unfenceable(node, peer, known.get("bmc", {}))
        if known.get("cipher_zero", {}).get("refused") is False:
            yield Finding(
                node,
                "fencing",
                f"the BMC of {peer} to refuse cipher suite 0",
                "it lets anyone in without a password",
                "switch cipher suite 0 off in the BMC (`ipmitool lan set 1 cipher_privs ...`); until then anyone on its network can power the node off",
            )


def _lets_nobody_in(known: Mapping[str, Any]) -> bool:
    """Return whether a finding about the login says already why a BMC told nothing."""
    return any(unfenceable("", "", known.get("bmc", {})))


def _reserved(document: Document, facts: Facts) -> Iterator[Finding]:
    for node, known in facts.items():
        for wwid, lun in known.get("reservations", {}).items():
            others = reservation.foreign(lun["keys"], document)
            if others:
                yield Finding(
                    node,
                    "reservations",
                    f"nobody but this cluster's nodes registered on LUN {wwid}",
                    ", ".join(others),
                    "another host has registered on this LUN: find out which, before you remove its key (docs/runbook.md)",
                )


def _sbd(document: Document, facts: Facts) -> Iterator[Finding]:
    if wanted := sbd.wanted(document):
        yield from sbd_plan.refusals(wanted, {node: known["sbd"] for node, known in facts.items() if "sbd" in known})


def _configuration(document: Document, facts: Facts) -> Iterator[Finding]:
    """The cluster's configuration is one document: why it cannot be changed is the same on both nodes."""
    objections = [one for known in facts.values() for one in known.get("configuration", ())]
    if not _is_new(document, facts):
        # A reinstalled node takes its cluster for a new one.
        objections = [one for one in objections if one.get("code") != "token-below-bond"]
    told = {(one["found"], one["remedy"]): None for one in objections}
    for found, remedy in told:
        yield Finding("cluster", "configuration", "a pillar that this cluster can take", found, remedy)


def _settings(document: Document, facts: Facts) -> Iterator[Finding]:
    """A node's own server was asked; both refuse a setting alike, but for what one of them has not."""
    told = [fault for known in facts.values() for fault in known.get("settings", ())]
    for fault in dict.fromkeys(told):
        nodes = [node for node, known in facts.items() if fault in known.get("settings", ())]
        yield Finding(nodes[0] if len(nodes) == 1 else "cluster", "settings", "", fault, "")


def _repository(document: Document, facts: Facts) -> Iterator[Finding]:
    """One that a node uses already is only a warning: the cluster's snapshots may be there."""
    told = [system for _, system in _systems(facts)]
    if len(told) == len(document["nodes"]):
        for fault in _misspelt_repository(document, told, in_use=False):
            yield Finding("cluster", "pillar", "", fault, "")


def _examples(document: Document, facts: Facts) -> Iterator[Finding]:
    for key in sorted(_new_examples(document, facts)):
        yield Finding("cluster", "pillar", "", f"{key}: {_EXAMPLE}", "")


def _new_examples(document: Document, facts: Facts) -> set[str]:
    """Return the keys of the examples' secrets that neither node has yet. One in use must not stop an upgrade or a repair."""
    told = [set(system.get("new_placeholders", ())) for _, system in _systems(facts) if not is_error(system)]
    if len(told) < len(document["nodes"]):
        return set()
    # Only the server knows which account is new, and only the repository whether it is: it may be the one to restore from.
    judged_later = ("hadb:backup:offsite:password", *(() if _is_new(document, facts) else ("hadb:database:accounts:",)))
    return {key for key in set.intersection(*told) if not key.startswith(judged_later)}


def _misspelt_repository(document: Document, systems: Iterable[Mapping[str, Any]], *, in_use: bool) -> list[str]:
    fault = restic_url.fault(document["backup"].get("offsite", {}).get("repository", ""))
    return [fault] if fault and any(system.get("uses_repository") for system in systems) == in_use else []


def _paths(document: Document, facts: Facts) -> Iterator[Finding]:
    """What a pair has already is the status's to name: it must not keep anybody from upgrading or repairing it."""
    told = [system for _, system in _systems(facts)]
    if len(told) < len(document["nodes"]):
        return
    database, mount_point = document["database"], document["storage"]["filesystem"]["mount_point"]
    settings, in_force = db_config.wanted(document), {path for system in told for path in system.get("paths", ())}
    keys = db_config.keys(database["flavour"], database["settings"])
    for one in db_paths.misplaced(settings, mount_point):
        if one.path not in in_force:
            yield Finding("cluster", "settings", "", db_paths.refusal(one, mount_point, keys), "")
    for one in db_paths.shared_files(settings, mount_point):
        if one.path not in in_force and len({system.get("digests", {}).get(one.option) for system in told}) > 1:
            yield Finding("cluster", "settings", "", db_paths.difference(one).found, "put the same file on both")
