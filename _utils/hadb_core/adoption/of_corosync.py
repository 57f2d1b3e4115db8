"""Each key of the old corosync.conf."""

from __future__ import annotations

import re
from collections.abc import Iterator, Mapping
from typing import Any

from hadb_core.adoption.items import Item, changed, kept, refused
from hadb_core.corosync import corosync_conf, corosync_wanted, quorum

_WHEN = "when Corosync reloads or restarts in the adoption"
# Corosync 3 over knet has no use for these, or hadb says the same in another way.
_REPLACED = re.compile(
    r"totem\.(secauth|rrp_mode|cluster_uuid|config_version|link_mode)|quorum\.expected_votes"
    r"|totem\.interface\[\d\]\.(bindnetaddr|mcastaddr|broadcast|ttl|ringnumber)"
    r"|quorum\.device\.(sync_timeout|net\.(tie_breaker|connect_timeout))"
)
# corosync.conf(5) and votequorum(5), for keys that the pillar cannot set.
_DEFAULTS = {
    "logging.debug": "off",
    "resources.watchdog_device": "off",
    "quorum.two_node": "0",
    "quorum.last_man_standing": "0",
    "quorum.auto_tie_breaker": "0",
    "quorum.allow_downscale": "0",
}


def items(text: str, document: Mapping[str, Any]) -> Iterator[Item]:
    """Yield what becomes of a node's file."""
    old = corosync_conf.flatten(corosync_conf.named(corosync_conf.parse(text)))
    new = corosync_conf.flatten(corosync_wanted.of_document(document))
    for path in {**old, **new}:
        if path not in new and _is_default(path, old):
            yield changed(f"corosync.conf {path}", old[path], None, "without effect: it repeats the default")
        else:
            yield _item(path, old.get(path), new.get(path), "quorum_device" in document["corosync"])


def _is_default(path: str, old: Mapping[str, str]) -> bool:
    """Return whether Corosync does the same without this line. Debian's, crmsh's and pcs's files have such lines."""
    if of_subsystem := re.fullmatch(r"logging\.logger_subsys\[.*\]\.(\w+)", path):
        key = of_subsystem[1]
        return key == "subsys" or old[path] == old.get(f"logging.{key}", _DEFAULTS.get(f"logging.{key}"))
    return old[path] == _DEFAULTS.get(path)


def _item(path: str, old: str | None, new: str | None, has_device: bool) -> Item:
    name = f"corosync.conf {path}"
    keep = f"write `{path}: '{old}'` under hadb:corosync:settings"
    if old == new:
        return kept(name, old or "")
    if path.endswith(".nodeid") and old and new:
        return refused(name, old, f"Pacemaker knows the node by this number; {keep}")
    if new is not None or _REPLACED.fullmatch(path) or (path.endswith(".quorum_votes") and old == "1"):
        return changed(name, old, new, _WHEN)
    if path.startswith("quorum.device.") and not has_device:
        return refused(name, old, f"the pillar has no quorum device; write {quorum.WHERE}")
    if corosync_wanted.is_free(path):
        return refused(name, old, f"the pillar lacks it; {keep}, or take it out of the file")
    return refused(name, old, "hadb cannot write this; take it out of the file on both nodes")
