"""The master's part in ``hadb.drill``: each step from a healthy pair to a healthy pair."""

import contextlib
import datetime
import time
from collections.abc import Callable

import hadb_interrupts
from hadb_core import waiting
from hadb_core.drill import record, signs, steps, verdict
from hadb_core.drill.record import Entry
from hadb_core.drill.steps import ACTIVE, Step
from hadb_core.drill.verdict import FAIL, NOT_TRIED, PASS, Result
from hadb_core.errors import HadbError, Refused
from hadb_core.findings import Objection
from hadb_core.ops import backup_jobs, drill, readiness, sbd
from hadb_core.ops.drill import Inspection, Sight
from hadb_core.orch import remote
from hadb_core.pillar import document as documents
from hadb_pair import BACK, BOOTED, PAUSE, Pair, Silent, StillRunning, ended, say

# Seconds until the database runs again after its node was lost, a long recovery included.
_SERVED = 900
# Seconds for the writer's first commit, and for a backup that has begun since the first step.
_FIRST_COMMIT, _BACKUP = 30, 3600
# So many commits, some seconds' worth, show that the database works under a fault.
_PROOF = 40


class _Failed(Exception):
    """The site has not done what a step expects."""


class Rehearsal:
    """A pair that is drilled. Raises Refused unless it is healthy.

    is_strict
        See :func:`hadb_core.drill.verdict.objections`.
    force
        Do not wait for a backup. ``warnings`` names those that were not waited for.
    """

    def __init__(self, pair: Pair, is_strict: bool, force: bool) -> None:
        self.pair, self._is_strict, self._force = pair, is_strict, force
        self.inspections: dict[str, Inspection] = {}
        self.fencings: list[list[str]] = []
        self.warnings: list[str] = []
        objections = self.objections(pair.active)
        if objections:
            raise Refused(f"no step was begun: {_found(objections)}", _remedies(objections))
        self.record = record.latest(entry for seen in self.inspections.values() for entry in seen["record"])

    def objections(self, through: str, view: Sight | None = None) -> list[Objection]:
        """Return why the pair is not healthy. If it is, roles, ``inspections`` and ``fencings`` are up to date."""
        pair = self.pair
        takeover = pair.do(readiness.takeover, through)()
        view = view or pair.do(drill.look, through)()
        found = verdict.objections(takeover, view, self._is_strict)
        if found:
            return found
        self.fencings = view["fencings"]
        pair.active, pair.passive = takeover["active"], takeover["node"]
        inspected = pair.on_both(drill.inspect)()
        # After a boot the cluster may be there before the minion.
        if inspected.failed:
            return [
                {"found": f"{node}: {why['error']}", "remedy": why["remedy"]}
                for node, why in inspected.failed.items()
            ]
        self.inspections = inspected.found
        return [one for seen in self.inspections.values() for one in seen["weaknesses"] if self._is_strict]

    def run(self, step: Step) -> Result:
        """Carry out a step, and record its result on the nodes. Raises HadbError where it could not be begun."""
        pair = self.pair
        for name in steps.relied_on(pair.settings, step):
            if name in self.record and self.record[name]["verdict"] == FAIL:
                again = pair.command("drill", f"steps={name}", yes=True)
                raise Refused(
                    f"{step.name} relies on fencing, and {name} has failed", f"mend that, then {again}"
                )
        if step.role == ACTIVE or not self._has_role(step):
            self._mind_backup()
        if not self._has_role(step):
            say(f"{step.name} needs {step.node} {step.role}.")
            pair.move(pair.passive, by="hadb.drill")
            self.await_health()
        return _Attempt(
            self, step, step.node or (pair.active if step.role == ACTIVE else pair.passive)
        ).result()

    def await_health(self) -> None:
        """Raise HadbError unless the pair is healthy soon. Whatever has taken time ends with this."""
        objections = _until_none(lambda: self.objections(self.pair.active), BACK)
        if objections:
            raise HadbError(f"the pair is not healthy: {_found(objections)}")

    def _has_role(self, step: Step) -> bool:
        return not step.node or (step.node == self.pair.active) == (step.role == ACTIVE)

    def _mind_backup(self) -> None:
        running = self.pair.do(backup_jobs.running, self.pair.active)
        work = running()
        if work:
            if self._force:
                self.warnings.append(ended(work["found"]))
                return
            say(f"Waiting for {work['found']} ...")
            running(_BACKUP)
            self.await_health()
            self.pair.refuse_during_backup()


class _Attempt:
    """One step. The ``witness`` is the node that is not hit: it writes, and says what becomes of the cluster."""

    def __init__(self, rehearsal: Rehearsal, step: Step, target: str) -> None:
        self._rehearsal, self._pair, self._step = rehearsal, rehearsal.pair, step
        self._target, self._witness = target, self._pair.other(target)
        self._injector = self._witness if step.fault == "fence" else target
        self._inspected = rehearsal.inspections
        self._words = step.words.format(target)
        self._noticed_within = step.seconds
        self._result = verdict.untried(step, "")
        self._look = self._pair.do(drill.look, self._witness)

    def result(self) -> Result:
        """Raises HadbError where the fault could not be begun, or has not come and the pair is not healthy."""
        try:
            self._begin()
        except HadbError:
            self._stop([])
            raise
        try:
            if self._notice():
                self._await_outcome()
                self._recover()
                self._result["verdict"] = PASS
        except (_Failed, HadbError) as error:
            self._result.update({"verdict": FAIL, "why": str(error)})
            self._limit_harm()
        if self._result["verdict"] == NOT_TRIED:
            self._stop([])
            self._rehearsal.await_health()
            return verdict.untried(self._step, f"no fault was seen within {self._step.seconds} s")
        self._count()
        at = f"{datetime.datetime.now(datetime.timezone.utc):%Y-%m-%dT%H:%M:%SZ}"
        setup = {node: seen["survey"]["setup"] for node, seen in self._inspected.items()}
        self._rehearsal.record[self._step.name] = {**self._result, "at": at, "setup": setup}
        self._stop(list(self._rehearsal.record.values()))
        return self._result

    def _begin(self) -> None:
        """Start the writer, and then the fault."""
        pair, step = self._pair, self._step
        lasts = step.seconds
        if step.fault == "watchdog":
            # SBD takes a node for dead after msgwait, so that is all the time that its watchdog has.
            self._noticed_within = pair.do(sbd.ping, self._witness)(self._target)
            # A resumed sbd resets its node itself, which must not pass for the watchdog.
            lasts += self._noticed_within
        minions = ",".join(documents.minion_ids(pair.settings).values())
        hadb_interrupts.leaves(
            f"a fault of the step {step.name} ends by itself within {lasts} s, and a fenced node rejoins. "
            f"`salt -L {minions} hadrill.stop` ends the fault and the writer at once. "
            f"{pair.command('status')} shows the pair, and which steps are still unproven"
        )
        vips = pair.settings["vips"]
        vip = vips[str(step.which) if step.fault == "clients" else next(iter(vips))]["address"]
        for node in (pair.active, pair.passive):
            pair.do(drill.begin, node)(lasts + _SERVED + BOOTED, vip if node == self._witness else "")
        for _ in waiting.polls(_FIRST_COMMIT, 1):
            self._before = self._look()
            commits = self._before["commits"]
            if commits and commits["acknowledged"]:
                break
        else:
            raise HadbError(f"from {self._witness} to {vip}, {verdict.no_commits(commits)}")
        # A witness that has just booted hears of the earlier fencings only seconds after it has joined.
        self._before["fencings"] = [*self._before["fencings"], *self._rehearsal.fencings]
        if self._before["lost"] or self._before["active"] != pair.active:
            raise HadbError(f"the cluster has changed since it was found healthy: {pair.command('status')}")
        if step.needs_operator:
            say(f"{step.name}: please {self._words} now. Waiting for up to {step.seconds // 60} minutes ...")
        else:
            say(f"{step.name}: {self._words} ...")
            pair.do(drill.inject, self._injector)(step.fault, step.which, lasts, self._target, self._words)
        self._began = time.monotonic() + drill.LEAD

    def _notice(self) -> bool:
        """Wait for the step's sign. Return False where the operator has not acted."""
        step, within = self._step, self._noticed_within
        node = self._target if step.sign in signs.SEEN_BY_TARGET else self._witness
        if not step.sign:
            time.sleep(step.seconds / 2)
            return True
        try:
            notice = self._pair.do(drill.notice, node)
            is_seen = notice(step.sign, self._target, within + drill.LEAD, self._before["failures"])
        except StillRunning:
            raise
        except Silent as error:
            raise _Failed(verdict.silence(step, self._target, node)) from error
        if step.needs_operator:
            return is_seen
        if not is_seen:
            raise _Failed(self._undo() or f"{self._words}, but that was not noticed within {within} s")
        self._result["noticed"] = round(max(time.monotonic() - self._began, 0), 1)
        return True

    def _await_outcome(self) -> None:
        """Wait until the cluster has done what the step expects, and the writer is served under the fault."""
        step, reached_at, lacks = self._step, None, ""
        for waited in waiting.polls(_SERVED, PAUSE):
            now = self._look_unharmed()
            commits = now["commits"]
            assert commits
            lacks = verdict.lacking(step, self._target, self._before, now)
            if lacks and waited > step.seconds and commits["waiting"] < PAUSE:
                break
            if lacks or now["injection"]["is_starting"]:
                reached_at = None
            elif reached_at is None:
                reached_at = commits["acknowledged"]
            elif commits["acknowledged"] >= reached_at + _PROOF:
                return
        raise _Failed(lacks or verdict.no_commits(commits))

    def _look_unharmed(self) -> Sight:
        now = self._look()
        harm = now["injection"]["error"] or verdict.harm(self._step, self._target, self._before, now)
        if harm:
            raise _Failed(harm)
        return now

    def _recover(self) -> None:
        """Undo the fault, and wait until the pair is healthy."""
        step, forgotten = self._step, set[str]()
        error = self._undo()
        if error:
            raise _Failed(error)
        if step.needs_operator or (step.is_fenced and self._pair.settings["fencing"]["action"] == "off"):
            undoing = f"switch {self._target} on" if step.is_fenced else "give the controller its work back"
            say(f"{step.name}: please {undoing}, unless that happens by itself.")
        say("Waiting until the pair is healthy ...")

        def objections() -> list[Objection]:
            now = self._look_unharmed()
            for resource in () if now["lost"] else verdict.failed_resources(self._before, now) - forgotten:
                self._pair.do(drill.forget, self._witness)(resource)
                forgotten.add(resource)
            away: list[Objection] = [{"found": f"{node} is not back", "remedy": ""} for node in now["lost"]]
            return away or self._rehearsal.objections(self._witness, now)

        patience = BOOTED if step.is_fenced or step.needs_operator else BACK
        left = _until_none(objections, patience)
        if left:
            raise _Failed(f"the pair is not healthy after {patience} s: {_found(left)}")
        self._pair.renew_turn()
        boots = {seen[self._target]["boot"] for seen in (self._inspected, self._rehearsal.inspections)}
        if step.is_fenced and len(boots) == 1:
            raise _Failed(f"the cluster took {self._target} for fenced, but it went on running")

    def _undo(self) -> str:
        """Return the words of a command of the fault that has failed. A node that is lost forgets its fault."""
        if self._step.needs_operator or self._injector in self._look()["lost"]:
            return ""
        # Salt has no way to a node without its client link, until that fault ends by itself.
        for _ in waiting.polls(self._step.seconds + BACK, PAUSE):
            with contextlib.suppress(Silent):
                undone = self._pair.do(drill.undo, self._injector)()
                if undone["of_undoing"]:
                    say(f"Warning: {self._injector}, while it undid the fault: {undone['of_undoing']}")
                return undone["of_fault"]
            if self._injector in self._look()["lost"]:
                return ""
        return f"{self._injector} does not answer Salt"

    def _limit_harm(self) -> None:
        """Undo the fault of a step that has failed, and wait for the database, so that its commits can be counted."""
        say(f"{self._step.name} has failed: {self._result['why']}. Undoing it ...")
        with contextlib.suppress(HadbError):
            self._undo()
            for _ in waiting.polls(_SERVED, PAUSE):
                now = self._look()
                if not now["commits"] or (
                    now["active"] and not now["unclean"] and now["commits"]["waiting"] < 1
                ):
                    return

    def _count(self) -> None:
        """Fill in what the writer has seen. A step whose commits cannot be counted has failed."""
        result, why = self._result, "its commits cannot be counted"
        try:
            now = self._look()
            result["fenced"] = verdict.fenced(self._before, now)
            commits = now["commits"]
            if commits and now["active"]:
                result["downtime"] = round(commits["downtime"], 1)
                result["lost"] = self._pair.do(drill.lost, now["active"])(commits)
                why = f"{result['lost']} confirmed commits are lost" if result["lost"] else ""
        except HadbError as error:
            why += f": {error}"
        if why:
            result.update({"verdict": FAIL, "why": "; ".join(filter(None, (result["why"], why)))})

    def _stop(self, entries: list[Entry]) -> None:
        """A node that is away gets the entries with a later step, or never."""
        failed = self._pair.on_both(drill.stop)(entries).failed
        if failed:
            say(f"Warning: the step was not ended or recorded on {remote.describe_failures(failed)}")


def _until_none(objections: Callable[[], list[Objection]], within: float) -> list[Objection]:
    for _ in waiting.polls(within, PAUSE):
        found = objections()
        if not found:
            break
    return found


def _found(objections: list[Objection]) -> str:
    return "; ".join(dict.fromkeys(one["found"] for one in objections))


def _remedies(objections: list[Objection]) -> str:
    return ", ".join(dict.fromkeys(one["remedy"] for one in objections if one["remedy"]))
