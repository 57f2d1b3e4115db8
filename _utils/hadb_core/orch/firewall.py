"""What a node's own packet filter surely keeps out, from ``nft --json list ruleset``. Pure.

Only what no rule could let in is told: a rule that depends on anything else, such as an address or a set, counts as one that lets in.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator, Mapping, Sequence
from typing import Any, NamedTuple

Rule = Sequence[Mapping[str, Any]]
Place = tuple[str, str, str]
"""A chain: family, table and name."""

_REFUSE, _ELSEWHERE = ("drop", "reject"), ("jump", "goto")
# What may stand beside a verdict without a say in it.
_NOTES = ("counter", "log")


class Port(NamedTuple):
    """``udp`` or ``tcp``, and a number."""

    protocol: str
    number: int

    def __str__(self) -> str:
        return f"{self.protocol.upper()} {self.number}"


def wanted(document: Mapping[str, Any]) -> list[Port]:
    """Return what other machines have to reach on a node: Corosync's links, one port each, and the database."""
    links = max(len(node["links"]) for node in document["nodes"].values())
    first = document["corosync"]["port"]
    return [*(Port("udp", first + link) for link in range(links)), Port("tcp", document["database"]["port"])]


def closed(ruleset: Mapping[str, Any], ports: Sequence[Port]) -> dict[str, list[str]]:
    """Return the ports that are kept out by the chains that do: ``{"inet filter input": ["UDP 5405"]}``."""
    rules = _rules(ruleset)
    found = {}
    for chain in (item["chain"] for item in ruleset["nftables"] if "chain" in item):
        place = (chain["family"], chain["table"], chain["name"])
        if chain.get("hook") != "input" or chain["family"] not in ("inet", "ip", "ip6"):
            continue
        every = list(_reached(rules, place, set()))
        refuses = chain.get("policy") == "drop" or _refuses(rules, place)
        shut = [str(port) for port in ports if refuses and not any(_lets_in(rule, port) for rule in every)]
        if shut:
            found[" ".join(place)] = shut
    return found


def has_foreign_rules(ruleset: Mapping[str, Any]) -> bool:
    """Return whether something is refused, and iptables has written rules that nft shows without their meaning."""
    chains = [item["chain"] for item in ruleset["nftables"] if "chain" in item]
    statements = [one for item in ruleset["nftables"] for one in item.get("rule", {}).get("expr", ())]
    refuses = any((one.get("hook"), one.get("policy")) == ("input", "drop") for one in chains)
    refuses |= any(
        one.keys() & _REFUSE or (one.get("xt") or {}).get("name") == "REJECT" for one in statements
    )
    return refuses and any("xt" in one for one in statements)


def opening(front_end: str, port: Port) -> str:
    """Return the command that lets a port in, for ``ufw`` or ``iptables``."""
    if front_end == "ufw":
        return f"`ufw allow {port.number}/{port.protocol}`"
    return f"`iptables -I INPUT -p {port.protocol} --dport {port.number} -j ACCEPT`"


def _rules(ruleset: Mapping[str, Any]) -> Mapping[Place, list[Rule]]:
    """Return the rules of each chain; one with a verdict map is one rule for each entry of the map."""
    maps: dict[tuple[str, str], dict[str, Any]] = defaultdict(dict)
    found: dict[Place, list[Rule]] = defaultdict(list)
    for item in ruleset["nftables"]:
        if named := item.get("map"):
            maps[named["family"], named["table"]][f"@{named['name']}"] = named.get("elem", ())
    for item in ruleset["nftables"]:
        if rule := item.get("rule"):
            table = (rule["family"], rule["table"])
            found[rule["family"], rule["table"], rule["chain"]].extend(
                _without_map(rule["expr"], maps[table])
            )
    return found


def _without_map(rule: Rule, maps: Mapping[str, Any]) -> Iterator[Rule]:
    chosen = next((statement["vmap"] for statement in rule if "vmap" in statement), None)
    if not chosen:
        yield rule
        return
    others = [statement for statement in rule if "vmap" not in statement]
    data = chosen["data"]
    for value, verdict in maps[data] if isinstance(data, str) else data["set"]:
        yield [*others, {"match": {"op": "==", "left": chosen["key"], "right": value}}, verdict]


def _reached(rules: Mapping[Place, list[Rule]], place: Place, seen: set[str]) -> Iterator[Rule]:
    """Yield the rules of a chain and of those that it jumps to."""
    seen.add(place[2])
    for rule in rules.get(place, ()):
        yield rule
        for statement in rule:
            for word in _ELSEWHERE:
                target = (statement.get(word) or {}).get("target")
                if target and target not in seen:
                    yield from _reached(rules, (place[0], place[1], target), seen)


def _refuses(rules: Mapping[Place, list[Rule]], place: Place) -> bool:
    """Return whether a chain refuses what no rule has let in: by a verdict without a condition, of nftables or of iptables."""
    for rule in rules.get(place, ()):
        said = [
            (word, value) for statement in rule for word, value in statement.items() if word not in _NOTES
        ]
        if len(said) == 1:
            word, value = said[0]
            if word in _REFUSE or word in _ELSEWHERE and _refuses(rules, (*place[:2], value["target"])):
                return True
    return False


def _lets_in(rule: Rule, port: Port) -> bool:
    if not any("accept" in statement for statement in rule):
        return False
    return all(_may_be(statement["match"], port) for statement in rule if "match" in statement)


def _may_be(match: Mapping[str, Any], port: Port) -> bool:
    """Return whether the first packet to a port can be what is asked for; what is not understood can."""
    left, values = match["left"], match["right"]
    if not isinstance(left, Mapping) or match["op"] not in ("==", "in"):
        return True
    if (left.get("ct") or {}).get("key") == "state":
        return _has(values, "new")
    if (left.get("meta") or {}).get("key") in ("iif", "iifname"):
        return values != "lo"
    payload = left.get("payload") or {}
    if (left.get("meta") or {}).get("key") == "l4proto" or payload.get("field") in ("protocol", "nexthdr"):
        return _has(values, port.protocol)
    if payload.get("protocol") in ("icmp", "icmpv6", "tcp", "udp", "sctp"):
        same = payload["protocol"] == port.protocol
        return same and (payload["field"] != "dport" or _has(values, port.number))
    return True


def _has(values: Any, wanted: Any) -> bool:
    """Return whether a value of nft's is, or holds, what is wanted; a named set may hold anything."""
    if isinstance(values, Mapping):
        if "range" in values:
            low, high = values["range"]
            return isinstance(wanted, int) and isinstance(low, int) and low <= wanted <= high
        return _has(values["set"], wanted) if "set" in values else True
    if isinstance(values, list):
        return any(_has(value, wanted) for value in values)
    return bool(values == wanted) or str(values).startswith("@")
