"""All faults of a pillar: what the schema says, then how the parts of the document have to fit together."""

from __future__ import annotations

import re
from collections.abc import Iterable, Iterator, Mapping
from itertools import islice
from pathlib import PurePosixPath
from typing import Any

from hadb_core.corosync import corosync_wanted
from hadb_core.database import db_content
from hadb_core.errors import Invalid
from hadb_core.fencing import ipmi_access
from hadb_core.pillar import (
    account_faults,
    interfaces,
    network_faults,
    other_site,
    property_faults,
    setting_faults,
)
from hadb_core.pillar.document import layers, not_for_one_run, redacted
from hadb_core.pillar.key_faults import missing
from hadb_core.pillar.schema import SCHEMA
from hadb_core.pillar.schema_nodes import NODE
from hadb_core.pillar.secret_faults import NOT_ITS_HASH
from hadb_core.pillar.validate import walk
from hadb_core.pillar.wording import fault, line, shown
from hadb_core.storage import reservation, sbd

Document = Mapping[str, Any]
# More than a human reads at once.
_MOST, _LONGEST = 100, 1000
_SYSTEM = ("/etc", "/usr", "/var", "/boot", "/home", "/root", "/run", "/tmp", "/var/lib")
# Mount options that the other filesystem refuses: ext4(5), xfs(5).
_ONLY_OF = {
    "ext4": {
        "acl",
        "barrier",
        "commit",
        "data",
        "errors",
        "journal_checksum",
        "nobarrier",
        "stripe",
        "user_xattr",
    },
    "xfs": {"allocsize", "inode32", "inode64", "largeio", "logbsize", "logbufs", "nouuid", "sunit", "swidth"},
}
_MOVED = re.compile(r"; move it to `([^`]+)`")
_RENAMED = re.compile(r"(\S+):[^:\s]+: .*; rename it to `([^`]+)`")


def of_pillar(defaults: Document, os_family: Document, release: str, pillar: Any) -> list[str]:
    """Return all faults of what stands under ``hadb`` in the pillar, whatever it is.

    The arguments are those of :func:`hadb_core.pillar.document.layers`.
    """
    if not pillar or not isinstance(pillar, Mapping):
        found = shown(pillar, SCHEMA) if pillar else "empty"
        return [f"hadb: is {found}; write the keys below it indented by two spaces, as in pillar.example"]
    try:
        faulty = faults(layers(defaults, os_family, release, pillar))
    except Invalid as error:
        return list(error.faults)
    empty = tuple(f"hadb:{key}:" for key, value in pillar.items() if value is None)
    wiped = ". Its section is empty in the pillar, which also removes what another pillar file says"
    return [one + wiped if one.startswith(empty) and ": is missing" in one else one for one in faulty]


def of_one_run(given: Any) -> list[str]:
    """Return why what ``pillar=`` says below ``hadb`` cannot be passed on to the nodes."""
    if redacted(given) != given:
        return [
            "hadb: `pillar=` has a secret, which would stay in the job cache; write it into the pillar's file"
        ]
    return [
        f"{key}: `pillar=` may only have hadb:pacemaker; write it into the pillar's file"
        for key in not_for_one_run({"hadb": given})
    ]


def faults(document: Document) -> list[str]:
    """Return all faults of a merged document: first the schema's, then how the parts fit.

    The second kind is looked for only when the first kind is absent, because it has to rely on
    keys and types being right.
    """
    return _first(walk(document, SCHEMA, "hadb")) or _first(_unfit(document))


def _first(found: Iterable[str]) -> list[str]:
    """Return as many faults as a human reads, each cause once: what has another name or place is not missing as well."""
    listed = list(islice(found, _MOST + 1))
    there = {match[1] for one in listed if (match := _MOVED.search(one))}
    there |= {
        f"{one.partition(': ')[0].rpartition(':')[0]}:password" for one in listed if NOT_ITS_HASH in one
    }
    there |= {f"{match[1]}:{match[2]}" for one in listed if (match := _RENAMED.match(one))}
    kept = [_cut(one) for one in listed if ": is missing" not in one or one.partition(": ")[0] not in there]
    return [*kept[:_MOST], "hadb: has more errors; correct these first"] if len(listed) > _MOST else kept


def _cut(sentence: str) -> str:
    """Return a fault without the middle of the long values that it quotes."""
    half = _LONGEST // 2
    return sentence if len(sentence) <= _LONGEST else f"{sentence[:half]} ... {sentence[-half:]}"


def _unfit(document: Document) -> Iterator[str]:
    yield from _bootstrap(document)
    yield from network_faults.faults(document)
    yield from interfaces.faults(document)
    yield from corosync_wanted.timing_faults(document["corosync"])
    yield from corosync_wanted.setting_faults(document)
    yield from _storage(document["storage"])
    yield from _mount_options(document["storage"]["filesystem"])
    yield from _paths(document)
    yield from _database(document["database"])
    yield from _backup(document)
    yield from other_site.faults(document)
    yield from _reservations(document)
    yield from _sbd(document)
    yield from _one_bmc(document["nodes"])
    yield from _redfish(document)
    yield from property_faults.faults(document)


def _bootstrap(document: Document) -> Iterator[str]:
    nodes = sorted(document["nodes"])
    if document["bootstrap_node"] not in nodes:
        wrong = f"is {document['bootstrap_node']!r}, but must be one of the nodes {' and '.join(nodes)}"
        yield fault("hadb:bootstrap_node", wrong, f"bootstrap_node: {nodes[0]}")


def _one_bmc(nodes: Mapping[str, Any]) -> Iterator[str]:
    """Each node asks both BMCs, to tell them apart."""
    without = [name for name, node in nodes.items() if "bmc" not in node]
    if len(without) == 1:
        yield missing("bmc", NODE, f"hadb:nodes:{without[0]}")


def _redfish(document: Document) -> Iterator[str]:
    """Without the machine's own path the agent switches the last one that a BMC lists."""
    fencing = document["fencing"]
    if fencing.get("protocol") == "redfish" and fencing["agent"] == "fence_ipmilan":
        yield fault(
            "hadb:fencing:agent", "is fence_ipmilan, which does not support Redfish", "agent: fence_hadb"
        )
    for name, node in document["nodes"].items():
        ca, path = node.get("bmc", {}).get("ca", ""), f"hadb:nodes:{name}:bmc:ca"
        if ca and not ipmi_access.speaks_redfish(fencing):
            yield f"{path}: has no effect over IPMI; remove it, or write `protocol: redfish` under hadb:fencing"
    if not ipmi_access.speaks_redfish(fencing):
        return
    for name, node in document["nodes"].items():
        if "bmc" in node and "system" not in node["bmc"]:
            ask = f"curl -kL -u {node['bmc']['username']} https://{node['bmc']['address']}/redfish/v1/Systems"
            wrong = "is missing, which fencing over Redfish needs"
            mended = fault(f"hadb:nodes:{name}:bmc:system", wrong, "system: /redfish/v1/Systems/1")
            yield f"{mended}, with the path that `{ask}` names"


def _storage(storage: Mapping[str, Any]) -> Iterator[str]:
    wwids = [lun["wwid"] for lun in storage["luns"]]
    for wwid in sorted({wwid for wwid in wwids if wwids.count(wwid) > 1}):
        yield f"hadb:storage:luns: {wwid} is listed more than once; remove all but one"
    lvm, path = storage["lvm"], "hadb:storage:lvm"
    if lvm["volume_list"]:
        wrong = "keeps the cluster from starting, as its volumes have a system ID"
        yield fault(f"{path}:volume_list", wrong, "volume_list: []")
    others = [name for name in lvm["auto_activation_volume_list"] if name.partition("/")[0] != storage["vg"]]
    if others != lvm["auto_activation_volume_list"]:
        path = f"{path}:auto_activation_volume_list"
        wrong = f"has the cluster's volume group {storage['vg']}, which a booting node would then activate"
        yield fault(path, wrong, line(path, others))


def _mount_options(filesystem: Mapping[str, Any]) -> Iterator[str]:
    other = next(kind for kind in _ONLY_OF if kind != filesystem["type"])
    options = filesystem["options"].split(",")
    if refused := [one for one in options if one.partition("=")[0] in _ONLY_OF[other]]:
        wrong = f"has {', '.join(refused)} of {other}, with which {filesystem['type']} does not mount"
        kept = ",".join(one for one in options if one not in refused)
        yield fault("hadb:storage:filesystem:options", wrong, f"options: {kept or 'noatime'}")


def _paths(document: Document) -> Iterator[str]:
    mount, datadir = document["storage"]["filesystem"]["mount_point"], document["database"]["datadir"]
    if not PurePosixPath(datadir).is_relative_to(mount):
        wrong = f"is {datadir}, which is not on the shared volume (hadb:storage:filesystem:mount_point is {mount})"
        yield fault(
            "hadb:database:datadir",
            wrong,
            f"datadir: {mount}" + ("" if mount.endswith("/mysql") else "/mysql"),
        )
    if mount in _SYSTEM:
        wrong = f"is {mount}, which belongs to the system"
        yield fault("hadb:storage:filesystem:mount_point", wrong, "mount_point: /dbmnt")


def _database(database: Mapping[str, Any]) -> Iterator[str]:
    accounts = list(account_faults.faults(database))
    yield from accounts
    yield from setting_faults.faults(database)
    # It would name a missing account once more.
    yield from () if accounts else db_content.faults(database)


def _backup(document: Document) -> Iterator[str]:
    directory, mount = document["backup"].get("directory"), document["storage"]["filesystem"]["mount_point"]
    path = "hadb:backup:directory"
    if directory is None:
        if "offsite" in document["backup"]:
            yield fault(
                path, "is missing, and hadb:backup:offsite copies what is in it", "directory: /backup"
            )
        return
    if PurePosixPath(mount) in (PurePosixPath(directory), *PurePosixPath(directory).parents):
        wrong = f"is {directory}, on the volume that it is a backup of"
        yield fault(path, wrong, "directory: /backup")


def _sbd(document: Document) -> Iterator[str]:
    wanted, storage = sbd.wanted(document), document["storage"]
    if wanted is None:
        return
    if wanted.wwid in (*(lun["wwid"] for lun in storage["luns"]), *storage["multipath"]["extra_wwids"]):
        yield f"{sbd.KEY}: {wanted.wwid} is also under hadb:storage; SBD needs a small LUN of its own"
    for name in (name for name, node in document["nodes"].items() if "sbd" in node.get("fencing", {})):
        yield f"hadb:nodes:{name}:fencing:sbd: has the name of the device that {sbd.KEY} adds; rename or remove it"


def _reservations(document: Document) -> Iterator[str]:
    if not reservation.wanted(document):
        return
    path = "hadb:fencing:reservations"
    if document["pacemaker"]["agents"] != "hadb":
        yield f"{path}: the stock agents reserve nothing; write `reservations: false`, or `agents: hadb` under hadb:pacemaker"
    if not document["storage"]["multipath"]["manage"]:
        yield (
            f"{path}: multipathd has to know the key, or writes over a path that comes back are refused; "
            "write `reservations: false`, or `manage: true` under hadb:storage:multipath"
        )
    if len(set(reservation.keys(document).values())) != len(document["nodes"]):
        yield "hadb:cluster_name: gives both nodes the same reservation key; write another name"
