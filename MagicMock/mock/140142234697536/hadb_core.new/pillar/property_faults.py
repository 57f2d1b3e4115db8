"""Cluster properties that have a place of their own in the pillar; what is left Pacemaker's own list judges."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from typing import Any

from hadb_core.pacemaker import cib_wanted
from hadb_core.pacemaker.cib_values import old_property_name

# Also former ones, and defaults of resources. None: there is nothing to choose.
_OWN_KEYS = {
    "stonith-enabled": None,
    "no-quorum-policy": None,
    "stonith-action": "hadb:fencing:action",
    "stonith-timeout": "hadb:fencing:timeout",
    "priority-fencing-delay": "hadb:fencing:delay",
    "cluster-recheck-interval": "hadb:pacemaker:cluster_recheck_interval",
    "default-resource-stickiness": "hadb:pacemaker:stickiness",
    "resource-stickiness": "hadb:pacemaker:stickiness",
    "migration-threshold": "hadb:pacemaker:migration_threshold",
    "failure-timeout": "hadb:pacemaker:failure_timeout",
}


def faults(document: Mapping[str, Any]) -> Iterator[str]:
    """Yield what is wrong with ``hadb:pacemaker`` of a document whose keys and types are right."""
    policy = document["pacemaker"]
    own = {
        name: _OWN_KEYS[old] for name in policy["properties"] if (old := old_property_name(name)) in _OWN_KEYS
    }
    for name, place in own.items():
        yield f"hadb:pacemaker:properties:{name}: hadb sets this one itself; {f'move it to `{place}`' if place else 'remove it'}"
    others = {name: value for name, value in policy["properties"].items() if name not in own}
    for resource, operations in policy["operations"].items():
        for label in (label for label, settings in operations.items() if "timeout" not in settings):
            yield f"hadb:pacemaker:operations:{resource}:{label}:timeout: is missing; write `timeout: 60`"
    timed = {
        resource: {label: {"timeout": 60, **settings} for label, settings in operations.items()}
        for resource, operations in policy["operations"].items()
    }
    yield from cib_wanted.faults(
        {**document, "pacemaker": {**policy, "properties": others, "operations": timed}}
    )
