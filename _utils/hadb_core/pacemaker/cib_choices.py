"""Choices of the pillar that Pacemaker takes and that cost a site its database, or a watch over it. Pure."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from typing import Any, NamedTuple

from hadb_core.findings import Finding
from hadb_core.pacemaker.cib_facts import Facts, same
from hadb_core.pacemaker.cib_objections import objection
from hadb_core.pacemaker.cib_primitive import text
from hadb_core.pacemaker.cib_values import milliseconds, old_property_name, property_doubt

# How objects are labelled in a snapshot of the CIB, by the keys of hadb:pacemaker:operations.
_LABELS = {"lvm": "primitive db-lvm", "fs": "primitive db-fs", "server": "primitive db-server"}
# What Pacemaker may do when the volume or the filesystem cannot be released: anything else starts it on the other node too.
_SAFE_STOPS = ("fence", "block")


class Choice(NamedTuple):
    """One choice that is not good.

    path, why, remedy
        Where it stands in the pillar, what is wrong with it, and what to do.
    label, fact, value
        How a cluster looks that has it in force, in the words of ``cib_plan.snapshot``.
    """

    path: str
    why: str
    remedy: str
    label: str
    fact: str
    value: str

    def objection(self, live: Mapping[str, Facts]) -> Finding:
        """Return why it is refused in a cluster of which ``live`` is the snapshot."""
        value = live.get(self.label, {}).get(self.fact)
        in_force = value is not None and same(self.fact, value, self.value)
        return objection(f"{self.path}: {self.why}", self.remedy, in_force)


def choices(document: Mapping[str, Any]) -> tuple[Choice, ...]:
    """Return the bad choices of a document; see :func:`hadb_core.pacemaker.cib_wanted.wanted`."""
    policy = document["pacemaker"]
    return (*_properties(policy.get("properties", {})), *_operations(policy["operations"], document["vips"]))


def _properties(properties: Mapping[str, Any]) -> Iterator[Choice]:
    for name, value in properties.items():
        old, given = old_property_name(name), text(value)
        why, remedy = property_doubt(old, given)
        if old == "stonith-watchdog-timeout" and milliseconds(given) != 0:
            why = f"{given} is for diskless SBD, which hadb does not run; on a node without sbd it stops Pacemaker and Corosync for good"
            remedy = "remove the line"
        if why:
            yield Choice(f"hadb:pacemaker:properties:{name}", why, remedy, "property", old, given)


def _operations(
    operations: Mapping[str, Mapping[str, Mapping[str, Any]]], vips: Mapping[str, Any]
) -> Iterator[Choice]:
    for resource, settings in operations.items():
        label = _LABELS.get(resource) or f"primitive vip-{min(vips, default='')}"
        for name, operation in settings.items():
            path, action = f"hadb:pacemaker:operations:{resource}:{name}", name.partition("-")[0]
            if action == "monitor" and not operation.get("interval") and "timeout" in operation:
                why, remedy = (
                    "this check never runs, because it has no interval",
                    "add one, for instance `interval: 30`",
                )
                yield Choice(path, why, remedy, label, "op monitor timeout", f"{operation['timeout']}s")
            on_fail = operation.get("on_fail")
            if action == "stop" and resource in ("lvm", "fs") and on_fail and on_fail not in _SAFE_STOPS:
                why = f"with '{on_fail}' both nodes can write to the volume after a failed stop, which destroys the data"
                yield Choice(
                    f"{path}:on_fail", why, "write `on_fail: fence`", label, "op stop on-fail", on_fail
                )
