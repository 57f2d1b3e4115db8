"""Making the standby the writer: in agreement with the other site, or on an operator's word that it is gone."""

from __future__ import annotations

from typing import TypedDict

from hadb_core.backup.store import share
from hadb_core.backup.store.progress import Tell
from hadb_core.database import db_roles
from hadb_core.database.db_roles import Role
from hadb_core.effects import site_role
from hadb_core.errors import HadbError, Refused
from hadb_core.findings import first_few
from hadb_core.sites import keeper, leftovers, moving_in, state
from hadb_core.sites.keeper import Sight
from hadb_core.sites.servers import Servers
from hadb_core.sites.state import Channel
from hadb_core.waiting import polls

_CATCHING_UP, _APPLYING = 600, 3600  # s
_ANSWER = state.REQUEST_LIFE + 70  # s; the other site may need a minute to end its clients' sessions
_CLOSE_ENOUGH = 1  # s of lag, which then are part of the pause
_STATUS = "`salt-run hadb.status` says more"


class Promoted(TypedDict):
    """Whether the role has changed, whether without the other site, and the GTIDs up to which this site has all."""

    is_changed: bool
    is_forced: bool
    commits: str
    warnings: list[str]


def promote(servers: Servers, archive: str, force: bool, test: bool, tell: Tell) -> Promoted:
    """Return when this site takes writes. Raises Refused where nothing has changed.

    archive
        The directory in which the other site's backups and binlogs may be.
    """
    if not (role := site_role.read(servers.link.datadir)):
        raise Refused("this site has no role yet", "`salt-run state.orchestrate hadb.orch`")
    sight = keeper.look(servers, role)
    other = sight.other
    is_rival = bool(other and not other.is_closed and other.term.number >= role.term.number)
    if role.is_writer and not is_rival:
        return {"is_changed": False, "is_forced": False, "commits": sight.own.commits, "warnings": []}
    if not sight.own.term.number and not role.is_writer:
        raise Refused("this site has none of the source's data yet", "`salt-run state.orchestrate hadb.orch`")
    if servers.link.is_moving_in and other and not role.is_writer and not force:
        return _move_in(servers, sight, test, tell)
    # Where both write, or neither does and no hand-over can end by itself, only an operator knows which one is to.
    is_handed_over = other is not None and other.term.writer == sight.own.server_id and _follows(sight)
    is_forced = role.is_writer or not other or (other.is_closed and not is_handed_over)
    if is_forced and not force:
        raise _needs_force(sight, servers.link.address)
    if not is_forced:
        _refuse_unfit(sight)
    if test:
        return {"is_changed": True, "is_forced": is_forced, "commits": sight.own.commits, "warnings": []}
    warnings: list[str] = []
    commits = _alone(servers, archive, warnings, tell) if is_forced else _agreed(servers, sight, tell)
    warnings += _of_events(servers)
    return {"is_changed": True, "is_forced": is_forced, "commits": commits, "warnings": warnings}


def _move_in(servers: Servers, sight: Sight, test: bool, tell: Tell) -> Promoted:
    assert sight.other
    if not sight.other.is_closed:
        raise Refused(
            f"the server at {servers.link.address} still takes writes",
            "stop its clients, and run `SET GLOBAL read_only = ON` there; with Galera on each node",
        )
    _is_close(servers)
    tell("Waiting until this site has all commits")
    if not servers.has_applied(sight.other.position, _CATCHING_UP):
        raise Refused(f"this site has not caught up within {_CATCHING_UP} s", _STATUS)
    moving_in.refuse_differing(servers.run_all, servers, tell)
    if servers.other().commits != sight.other.commits:
        raise Refused("the source has had commits although it is read-only", "stop its administrators too")
    commits = sight.own.commits if test else _alone(servers, "", [], tell)
    return {"is_changed": True, "is_forced": False, "commits": commits, "warnings": _of_events(servers)}


def _of_events(servers: Servers) -> list[str]:
    """The server disables each event that it replicates, and does not keep whether that was enabled."""
    disabled = first_few(servers.disabled_events())
    return (
        [f"replicated events are disabled: {disabled}; ALTER EVENT ... ENABLE starts one"] if disabled else []
    )


def _needs_force(sight: Sight, address: str) -> Refused:
    if not sight.other:
        return Refused(
            f"the other site does not answer at {address}: {sight.silence}",
            "make sure that it takes no writes, or that its clients are stopped; then force=True. "
            "What it has not sent is lost",
        )
    found = "both sites take writes" if sight.role.is_writer else "neither site takes writes"
    return Refused(found, "force=True at the site that is to go on; it keeps only the commits that it has")


def _follows(sight: Sight) -> bool:
    channel = sight.own.channel
    return channel is not None and channel.is_applying and channel.is_trying


def _refuse_unfit(sight: Sight) -> None:
    channel = sight.own.channel
    if lacking := sight.unreplicated:
        raise Refused(f"this site has commits that the other lacks: {', '.join(lacking)}", _STATUS)
    if not _follows(sight):
        raise Refused(
            f"this site does not follow the other: {channel.error if channel else 'not yet'}", _STATUS
        )
    if not (sight.own.passes_on and sight.other and sight.other.passes_on):
        raise Refused(
            "a server does not yet write to its binlog what it replicates",
            "`salt-run hadb.pending apply=True` at both sites",
        )


def _agreed(servers: Servers, sight: Sight, tell: Tell) -> str:
    assert sight.other
    if not sight.other.is_closed:
        tell("Waiting until this site has caught up")
        if not any(_is_close(servers) for _ in polls(_CATCHING_UP, 0.2)):
            raise Refused(f"this site has not caught up within {_CATCHING_UP} s", "try again under less load")
        tell("Asking the other site to stop its writes")
        servers.ask_to_hand_over(sight.other.term, sight.own.server_id)
    for _ in polls(_ANSWER, 0.02):
        own = servers.own()
        if own.term.writer == own.server_id and (now := keeper.keep(servers, tell)) and now.role.is_writer:
            return now.own.commits
    raise HadbError(
        f"the other site has not handed over within {_ANSWER} s. If it has stopped its writes, this site takes over "
        f"as soon as it has its last commit; {_STATUS}"
    )


def _is_close(servers: Servers) -> bool:
    channel = servers.own().channel
    if not channel or not channel.is_applying:
        raise Refused(f"this site has stopped following: {channel.error if channel else ''}", _STATUS)
    return channel.lag is not None and channel.lag <= _CLOSE_ENOUGH


def _alone(servers: Servers, archive: str, warnings: list[str], tell: Tell) -> str:
    with site_role.changing():
        if channel := servers.own().channel:
            tell("Applying what has arrived")
            warnings += _apply_the_rest(servers, channel)
            warnings += _complete_from(archive, servers, tell) if archive else []
            servers.stop_following()
        stored = site_role.read(servers.link.datadir)
        assert stored
        sight = keeper.look(servers, stored)
        term = db_roles.following(stored, sight.seen, sight.own.server_id)
        role = Role(term, is_writer=True, is_announced_here=True)
        site_role.write(servers.link.datadir, role)
        keeper.conform(servers, sight._replace(role=role))
        return sight.own.commits


def _apply_the_rest(servers: Servers, channel: Channel) -> list[str]:
    """End the replication when its relay log is applied. Returns warnings."""
    # First, because MariaDB discards that log when a thread starts after both were stopped.
    if not (channel.is_applying or channel.has_failed):
        servers.replica("START", "SQL_THREAD")
    servers.replica("STOP", "IO_THREAD")
    if not any(_has_applied_all(servers) for _ in polls(_APPLYING, 0.1)):
        raise HadbError(f"what has arrived is not applied after {_APPLYING} s; run this again")
    last = servers.own().channel
    # Half a transaction may have arrived, whose locks the applier keeps. MySQL takes its end for a failure.
    servers.replica("STOP")
    return [f"not all that had arrived is applied: {last.error}"] if last and last.has_failed else []


def _complete_from(archive: str, servers: Servers, tell: Tell) -> list[str]:
    """Apply what the archive has beyond that. Returns warnings: a lost archive must not keep a site down."""
    own = servers.own()
    try:
        if not (logs := leftovers.archived(share.catalog(archive), own)):
            return [f"{archive} has no later binlogs of the other site"]
        tell("Applying what the archive has beyond that")
        servers.close()
        leftovers.apply(servers.link, own, logs)
    except (HadbError, OSError) as error:
        return [f"not all of the archive is applied: {error}"]
    return []


def _has_applied_all(servers: Servers) -> bool:
    channel = servers.own().channel
    return not channel or not channel.is_applying or channel.has_applied_all
