"""What a restore or an undo is about to put in place gets the pillar's access, while no client can reach it."""

from __future__ import annotations

import contextlib
from collections.abc import Collection
from dataclasses import replace
from pathlib import Path

from hadb_core import untrusted
from hadb_core.backup.servers import trial
from hadb_core.backup.store import binlog, instance
from hadb_core.database import db_access, db_audit
from hadb_core.database.db_accounts import Held
from hadb_core.database.db_content import Wanted
from hadb_core.effects import db_client, db_contents
from hadb_core.errors import HadbError, Refused
from hadb_core.findings import first_few
from hadb_core.process import RunAll

_LONGEST_INDEX = 1 << 24  # bytes


class Admission:
    """The pillar's accounts, and those of the live server if that answers.

    Raises Refused where the pillar would close what is in use there: the restored data has no sessions to show that.

    addresses
        The VIPs.
    allow_damaged
        Data whose accounts cannot be set is put in place as it is.
    """

    def __init__(
        self, run_all: RunAll, socket: str, target: Wanted, addresses: Collection[str], allow_damaged: bool
    ) -> None:
        self._run_all, self._target, self._addresses = run_all, target, addresses
        self._allow_damaged = allow_damaged
        self._live: list[Held] = []
        self._in_use: set[str] = set()
        held_back = []
        # A restore is also the way out of damaged grant tables.
        with contextlib.suppress(HadbError):
            if db_client.ping(run_all, socket):
                survey = db_contents.Server(run_all, socket, trial.flavour()).survey(target)
                self._live, held_back = list(survey.facts.accounts), survey.access.held_back
                self._in_use = {one.name for one in survey.facts.sessions}
        if held_back:
            found = "; ".join(one.found for one in held_back)
            raise Refused(f"the data would get the pillar's access, but {found}", held_back[0].remedy)

    def to_copy(self) -> list[str]:
        """Give the running trial server that access, and return warnings."""
        try:
            return self._apply()
        except HadbError as error:
            return self._unset("the restored data", error)

    def to_old_data(self, volume: instance.Volume, config: str) -> list[str]:
        """Do the same for the data that a restore has put aside."""
        trial.discard()
        try:
            with trial.serving_original(self._run_all, volume.datadir, config, _crashed_binlog(volume)):
                return self._apply()
        except HadbError as error:
            return self._unset(str(volume.datadir), error)

    def _unset(self, what: str, error: HadbError) -> list[str]:
        found = f"{what} cannot be given the pillar's access: {error}"
        if not self._allow_damaged:
            raise Refused(
                f"{found}. The live data is unchanged", "allow_damaged=True takes it with its own accounts"
            )
        return [f"{found}. Old passwords may work until `salt-run hadb.accounts apply=True`"]

    def _apply(self) -> list[str]:
        server = db_contents.Server(self._run_all, trial.SOCKET, trial.flavour())
        facts = server.read()[1]
        # What the live server has allowed needs no second check, and this one has no TLS and no clients.
        accounts = tuple(replace(one, examples=()) for one in self._target.accounts)
        working = db_audit.working(facts.accounts, self._live, self._in_use, self._target)
        target = replace(self._target, accounts=accounts, others=self._target.others | working)
        former = {one.name for one in accounts} | {one.name for one in self._live if one.is_marked}
        access = db_access.plan(
            db_access.Facts(facts.flavour, facts.accounts, mark=facts.mark), target, former
        )
        kept = db_audit.keepers(facts.accounts, target)
        live = {one.sql: one for one in self._live}
        differing = {
            keeper: [one for one in some if one != live.get(one.sql)] for keeper, some in kept.items()
        }
        # An earlier restore may have locked it, which no binlog shows.
        locked = {str(one) for one in self._live if one.is_locked}
        unlocked = [one for one in differing[db_audit.ADMINISTRATOR] if str(one) in locked]
        revived = [one for one in (*differing[db_audit.UNKNOWN], *unlocked) if one.name not in former]
        server.change([*access.changes, *map(db_access.locking, revived)], db_contents.UNLOGGED)
        facts = server.read()[1]
        warnings = [
            *map(str, access.held_back),
            *map(str, db_audit.stale_cells(facts, target, self._addresses)),
        ]
        if revived:
            warnings.append(
                f"locked, since the pillar does not name them: {first_few(revived)}; "
                f"`ALTER USER {revived[0].sql} ACCOUNT UNLOCK` opens one"
            )
        theirs = [
            one
            for one in (*differing[db_audit.ADMINISTRATOR], *differing[db_audit.OTHER])
            if one.name not in former and one not in revived
        ]
        if theirs:
            warnings.append(
                f"not the pillar's, so with the passwords and grants of that time: {first_few(theirs)}"
            )
        return warnings


def _crashed_binlog(volume: instance.Volume) -> str:
    """Return the name of the binlogs that a crashed server needs for its last commits; ``""`` after a clean stop."""
    own = [one for one in instance.logs_of(volume) if one.is_relative_to(volume.datadir)]
    if not own or not binlog.is_in_use(own[-1]):
        return ""
    listed = untrusted.text(own[-1].with_suffix(".index"), _LONGEST_INDEX).split()
    if not listed or any(Path(one).is_absolute() for one in listed):
        raise HadbError(
            "its server has crashed, and its binlogs are found only in the place of the live data"
        )
    return volume.basename or "binlog"
