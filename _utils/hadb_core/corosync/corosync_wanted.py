"""The corosync.conf that hadb wants, made from the pillar's document."""

from __future__ import annotations

import ipaddress
import re
from collections.abc import Mapping, Sequence
from typing import Any

from hadb_core.corosync import corosync_plan, quorum
from hadb_core.corosync.corosync_conf import Comment, Entry, Section, with_value
from hadb_core.errors import Invalid

HEADER = "# Managed by Salt (hadb, state corosync.configured). Changes made here are overwritten."

# Keys under hadb:corosync that go into the totem section under their own name.
_TOTEM = ("crypto_cipher", "crypto_hash", "token", "consensus", "token_retransmits_before_loss_const")

_FREE = re.compile(
    rf"totem\.(?!(?:version|cluster_name|transport|secauth|key|keyfile|{'|'.join(_TOTEM)})$)\w+"
    r"|totem\.interface\[\d\]\.(?:knet_\w+|mcastport)|(?:logging|system)\.\w+|nodelist\.node\[.+\]\.nodeid"
)

# Rounds of the token. It rests after 3 without a message, not after 30; a message that was lost is asked for before it
# rests (docs/decisions/0062).
_ROUNDS = (Entry("seqno_unchanged_const", "3"), Entry("miss_count_const", "2"))

# ms. Corosync's own bounds (exec/totemconfig.c): its join timeout, and the shortest time between two retransmits.
_JOIN, _RETRANSMIT = 50, 30

# ms. How often knet's heartbeat thread wakes; any other interval between pings is rounded up to a multiple of it.
_PING = 200

# knet can have eight links, numbered 0 to 7 (corosync.conf(5), "linknumber").
MAX_LINKS = 8


def wanted(cluster_name: str, nodes: Mapping[str, Sequence[str]], settings: Mapping[str, Any]) -> Section:
    """Return the whole file.

    cluster_name
        The cluster's name.
    nodes
        The addresses of each node, one per link in the order of the links:
        ``{"db1": ["172.16.1.1", "172.16.2.1"], "db2": [...]}``.
    settings
        ``hadb:corosync`` of the pillar without the key: ``port`` (UDP port of link 0, each
        further link takes the next), ``token`` and ``consensus`` (ms),
        ``token_retransmits_before_loss_const``, ``crypto_cipher``, ``crypto_hash``; perhaps further ``settings``, and a
        ``quorum_device`` with the site's ``mount_point`` and ``sbd`` added.

    Node ids follow the sorted names, so that both nodes write the same file. Several links are
    all used at once (``active``): knet needs up to ten seconds to give up a link that has just
    come up, so with Corosync's default (``passive``) a cable cut then costs the token and with
    it the membership; see docs/decisions/0031. Red Hat supports ``passive`` only.

    Raises :class:`~hadb_core.errors.Invalid` with every fault of the input.
    """
    faults = _faults(nodes, settings)
    if faults:
        raise Invalid(faults)
    links = len(next(iter(nodes.values())))
    totem = [
        Entry("version", "2"),
        Entry("cluster_name", cluster_name),
        Entry("transport", "knet"),
        *([Entry("link_mode", "active")] if links > 1 else []),
        *(Entry(key, str(settings[key])) for key in _TOTEM if key in settings),
        *_ROUNDS,
        *(_interface(link, settings["port"], _pings(settings["token"], links)) for link in range(links)),
    ]
    # The journal is syslog on Debian; a log file of its own would be a second place to look.
    logging = (
        Entry("to_stderr", "no"), Entry("to_logfile", "no"), Entry("to_syslog", "yes"),
        Entry("syslog_facility", "daemon"), Entry("debug", "off"),
    )  # fmt: skip
    file = Section("", (
        Comment(HEADER),
        Section("totem", tuple(totem)),
        Section("nodelist", tuple(_node(name, nodes[name], number) for number, name in enumerate(sorted(nodes), 1))),
        quorum.section(settings.get("quorum_device")),
        Section("logging", logging),
    ))  # fmt: skip
    for path, value in settings.get("settings", {}).items():
        file = with_value(file, path, str(value))
    return file


def of_document(document: Mapping[str, Any]) -> Section:
    """Return the file that ``hadb.corosync.config`` writes for a merged document."""
    settings = dict(document["corosync"])
    if "quorum_device" in settings:
        mount_point = document["storage"]["filesystem"]["mount_point"]
        settings["quorum_device"] = {**settings["quorum_device"], "mount_point": mount_point, "sbd": document["fencing"].get("sbd")}
    links = 1 if document["heartbeat"]["mode"] == "bond" else None
    return wanted(document["cluster_name"], {name: node["links"][:links] for name, node in document["nodes"].items()}, settings)


def is_free(path: str) -> bool:
    """Return whether ``hadb:corosync:settings`` may have a setting: Corosync knows it, and no other key of the pillar sets it."""
    return bool(_FREE.fullmatch(path)) and not corosync_plan.unknown_keys(with_value(Section(""), path, "0"))


def setting_faults(document: Mapping[str, Any]) -> list[str]:
    """Return what is wrong with ``hadb:corosync:settings`` and ``quorum_device``."""
    settings, nodes = document["corosync"], document["nodes"]
    sections = {f"[{name}]" for name in (*nodes, *range(max(len(node["links"]) for node in nodes.values())))}
    own_keys = {f"totem.{key}": f"has a key of its own; move it to `hadb:corosync:{key}`" for key in _TOTEM}
    found = [
        f"hadb:corosync:settings:{path}: " + own_keys.get(path, "Corosync has no such setting here, or another key of the pillar sets it; remove it")
        for path in settings.get("settings", ())
        if not is_free(path) or ("[" in path and not any(name in path for name in sections))
    ]
    device = settings.get("quorum_device", {})
    own = {word for name, node in nodes.items() for word in (name, node.get("minion_id"), node["address"], *node["links"])}
    for key in (key for key in ("address", "minion") if device.get(key) and device[key] in own):
        found.append(f"hadb:corosync:quorum_device:{key}: is {device[key]}, one of the two nodes, with which it would fail; write the {key} of a third machine")
    address = device.get("address", "")
    if address in (vip["address"] for vip in document["vips"].values()):
        found.append(f"hadb:corosync:quorum_device:address: is {address}, a VIP of this cluster; write the address of a third machine")
    if address.count(":") == 1:
        found.append(f"hadb:corosync:quorum_device:address: is {address}, but the port has a key of its own, `port`; write `address: {address.partition(':')[0]}`")
    return found


def timing_faults(settings: Mapping[str, Any]) -> list[str]:
    """Return what is wrong with token, consensus and retransmits of ``hadb:corosync``, as sentences.

    A consensus below the token is right for two nodes (corosync.conf(5)); below the join timeout none is.
    """
    faults = []
    token, count = settings["token"], settings.get("token_retransmits_before_loss_const", 4)
    if token / (count + 0.2) < _RETRANSMIT:
        faults.append(
            f"hadb:corosync:token_retransmits_before_loss_const: {count} within a token of {token} ms are less than "
            f"{_RETRANSMIT} ms apart, which Corosync refuses; at most {int(token / _RETRANSMIT - 0.2)} fit"
        )
    if "consensus" in settings and settings["consensus"] <= _JOIN:
        faults.append(
            f"hadb:corosync:consensus: {settings['consensus']} ms is not more than the join timeout of {_JOIN} ms"
        )
    return faults


def _pings(token: int, links: int) -> tuple[Entry, ...]:
    """Return when knet gives a link up and takes it back; meanwhile it sends nothing on it (docs/decisions/0031)."""
    # One of several has to go within the token: an interface that is switched off holds up the others. The only one need not.
    timeout = token * 7 // 10 if links > 1 else token * 2
    return (
        Entry("knet_ping_interval", str(_PING)),
        Entry("knet_ping_timeout", str(timeout)),
        Entry("knet_pong_count", "1"),
    )


def _interface(link: int, port: int, pings: Sequence[Entry]) -> Section:
    return Section("interface", (Entry("linknumber", str(link)), Entry("mcastport", str(port + link)), *pings))


def _node(name: str, addresses: Sequence[str], number: int) -> Section:
    rings = (Entry(f"ring{link}_addr", address) for link, address in enumerate(addresses))
    return Section("node", (Entry("name", name), Entry("nodeid", str(number)), *rings))


def _faults(nodes: Mapping[str, Sequence[str]], settings: Mapping[str, Any]) -> list[str]:
    faults = []
    if len(nodes) != 2:
        faults.append(f"hadb:nodes: two_node quorum needs exactly two nodes, but there are {len(nodes)}")
    if len({len(addresses) for addresses in nodes.values()}) > 1:
        faults.append("hadb:nodes: every node needs the same number of links")
    for name, addresses in nodes.items():
        if not 1 <= len(addresses) <= MAX_LINKS:
            faults.append(
                f"hadb:nodes:{name}:links: must have 1 to {MAX_LINKS} addresses, but has {len(addresses)}"
            )
        faults += [
            f"hadb:nodes:{name}:links: {address!r} is not an IP address"
            for address in addresses
            if not _is_ip(address)
        ]
    used = [address for addresses in nodes.values() for address in addresses]
    faults += [
        f"hadb:nodes: {twice} is the address of two links" for twice in {a for a in used if used.count(a) > 1}
    ]
    if "none" in (settings.get("crypto_cipher", "none"), settings.get("crypto_hash", "none")):
        faults.append(
            "hadb:corosync: crypto_cipher and crypto_hash must both be set and not `none`; without them anyone who can "
            "send UDP to a link can take the cluster over"
        )
    faults += [
        f"hadb:corosync:{key}: must be a number"
        for key, left_out in (("port", None), ("token", None), ("consensus", 0), ("token_retransmits_before_loss_const", 0))
        if not isinstance(settings.get(key, left_out), int)
    ]
    return faults or timing_faults(settings)


def _is_ip(address: str) -> bool:
    try:
        ipaddress.ip_address(address)
    except ValueError:
        return False
    return True
