"""What is wrong between two sites, as each of them sees it. Pure."""

from __future__ import annotations

from collections.abc import Iterator

from hadb_core.findings import Finding, finding, first_few
from hadb_core.sites.keeper import Sight
from hadb_core.sites.state import Channel

LAGGING, _STEADY = 60, 2  # s
SEED = "`salt-run hadb.restore standby=True replace=True` at the standby seeds it again"


def lag(sight: Sight) -> int | None:
    """Return the seconds by which the standby is behind, whichever site that is; None where that is unknown."""
    channel = _of_standby(sight)
    return channel.lag if channel else None


def summary(sight: Sight) -> str:
    """Return this site's role, and the lag."""
    seconds = lag(sight)
    # Under load it changes at each look, and Pacemaker notes each change of these words in both journals.
    by = f"at most {_STEADY}" if (seconds or 0) <= _STEADY else seconds
    behind = "does not follow" if seconds is None else f"is {by} s behind"
    return f"the source; its standby {behind}" if sight.role.is_writer else f"the standby, and {behind}"


def findings(sight: Sight, address: str, is_moving_in: bool = False) -> Iterator[Finding]:
    """Yield what is wrong now. Most of it is also seen for some seconds in each failover."""
    role, other, channel = sight.role, sight.other, _of_standby(sight)
    # A server that has moved in is not to follow.
    if is_moving_in and role.is_writer and (not other or other.is_closed):
        return
    if not other:
        what = "standby" if role.is_writer else "source"
        yield finding(
            "site-silent",
            f"the {what} does not answer at {address}: {sight.silence}",
            "`salt-run hadb.status` there"
            + ("" if role.is_writer else "; if it is lost, `salt-run hadb.promote`"),
        )
    elif role.is_writer and not other.is_closed and other.term.number:
        yield finding(
            "two-writers",
            f"the site at {address} takes writes too",
            "`salt-run hadb.promote force=True` at the site that is to go on",
        )
    elif not role.is_writer and other.is_closed:
        yield finding(
            "no-writer", "neither site takes writes", "`salt-run hadb.promote` at the one that is to"
        )
    elif not (other if role.is_writer else sight.own).term.number:
        yield finding(
            "standby-stopped", "the standby has no data yet", "`salt-run state.orchestrate hadb.orch` there"
        )
    elif lacking := sight.unreplicated:
        yield finding(
            "standby-diverged",
            f"this site has commits that the source lacks, so it does not follow: {first_few(lacking)}",
            f"{SEED}, and keeps them as SQL",
        )
    elif not channel or not (channel.is_applying and channel.is_receiving):
        why = channel.error or "a thread was stopped" if channel else "it has no source"
        may_resume = channel and not channel.error
        yield finding(
            "standby-stopped",
            f"the standby does not follow: {why}",
            "`START REPLICA` on its active node" if may_resume else f"if that does not pass, {SEED}",
        )
    elif (channel.lag or 0) >= LAGGING:
        yield finding(
            "standby-behind",
            f"the standby is more than {LAGGING} s behind",
            "`salt-run hadb.activity` at both sites",
        )


def _of_standby(sight: Sight) -> Channel | None:
    standby = sight.other if sight.role.is_writer else sight.own
    return standby.channel if standby else None
