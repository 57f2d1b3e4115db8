"""When fencing was last seen to work: one node's BMC has switched it off at the other's command. Pure."""

from __future__ import annotations

import datetime
from collections.abc import Mapping
from typing import Any

from hadb_core.findings import is_error

# Twice a year, as docs/howto/test-fencing.md has it, and some patience.
_DUE = datetime.timedelta(days=200)
# Seconds that a busy node needs until it has given the command.
_BEGINNING = 5


def too_slow(facts: Mapping[str, Mapping[str, Any]], delay: int) -> list[str]:
    """Return a warning for each BMC that needed so long to cut the power that both nodes would lose theirs in a split brain.

    facts
        As for :func:`proven`, with ``seconds`` beside ``at``.
    """
    told = (known.get("fenced", {}) for known in facts.values())
    return [
        f"the BMC of {one['node']} needs {one['seconds']} s to cut the power, and the fencing delay is {delay} s: in a "
        f"split brain both nodes may reboot. Write `delay: {one['seconds'] + _BEGINNING}` under hadb:fencing"
        for one in told
        if one.get("seconds") and one["seconds"] + _BEGINNING > delay + 1
    ]


def proven(facts: Mapping[str, Mapping[str, Any]], now: datetime.datetime) -> dict[str, str]:
    """Return for each node when it was last fenced, and whether it is time for a rehearsal.

    facts
        ``{node: {"fenced": {"node": the other one, "at": seconds since the epoch, or None}}}``; nodes that cannot tell are left out.
    now
        With a time zone.
    """
    told = [
        known["fenced"] for known in facts.values() if "fenced" in known and not is_error(known["fenced"])
    ]
    return {one["node"]: _when(one["at"], now) for one in told}


def _when(at: float | None, now: datetime.datetime) -> str:
    if at is None:
        return "never; `salt-run hadb.drill`"
    then = datetime.datetime.fromtimestamp(at, now.tzinfo)
    return f"{then:%Y-%m-%d}" + ("; `salt-run hadb.drill` is due" if now - then > _DUE else "")
