"""A cluster as the operator's verbs see it: which node has the database, whether the other one could, and both of them at their call."""

import contextlib
import functools
import shlex
import socket
import sys
from collections.abc import Callable, Collection, Mapping, Sequence
from dataclasses import dataclass
from typing import Any, ParamSpec, TypeVar, cast

import hadb_interrupts
import hadb_remote
import hadb_turn
import hadb_watch
from hadb_core import notices, resources, waiting
from hadb_core.backup.store import holder
from hadb_core.checks import table
from hadb_core.corosync import quorum
from hadb_core.effects.outage import Outage
from hadb_core.errors import HadbError, Refused
from hadb_core.findings import (
    MINION,
    SILENT,
    Error,
    Objection,
    ReturnedFinding,
    absent,
    has_other_code,
    is_error,
)
from hadb_core.host import RemoteOperation
from hadb_core.ops import backup_jobs, qdevice, readiness, server_online
from hadb_core.ops import moves as moves_ops
from hadb_core.ops.facts import Facts, Switchover, facts
from hadb_core.orch import remote
from hadb_core.pacemaker.cib_status import ClusterStatus
from hadb_core.pillar import document as documents
from hadb_core.status.forecast import NodeFinding, Takeover

_Arguments = ParamSpec("_Arguments")
_Result = TypeVar("_Result")

# Seconds until a node that was emptied has joined again and could take over.
BACK = 300
# Seconds until a node that starts anew is back: a server's firmware alone takes minutes.
BOOTED = 1800
PAUSE = 3


class Silent(HadbError):
    """No result has come from a node."""


class StillRunning(Silent):
    """The node was too busy to answer, and its job goes on."""


def ended(work: str) -> str:
    """Return the warning for a backup or restore from which the database was taken."""
    return (
        f"force=True has ended {work}, unless that was done with the server already; "
        "`salt-run hadb.status` says if it has failed"
    )


def say(line: str) -> None:
    """Tell the operator what is under way, beside the result."""
    sys.stderr.write(f"{line}\n")
    sys.stderr.flush()


@dataclass
class _Member:
    """What a node that is in the cluster has told. What is None has not been asked for yet."""

    cluster: ClusterStatus
    takeover: Takeover | None
    unfit: list[ReturnedFinding] | Error | None
    against_a_move: list[ReturnedFinding]
    is_drained: bool


def _members(answers: Mapping[str, Facts]) -> dict[str, _Member]:
    """Return the nodes that have answered and are in the cluster."""
    members = {}
    for node, known in answers.items():
        if MINION in known:
            continue
        cluster, checks = known["cluster"], known.get("switchover", Switchover())
        if is_error(checks):
            checks = Switchover()
        takeover = checks.get("takeover", known.get("takeover"))
        if is_error(cluster) or is_error(takeover) or not cluster["running"]:
            continue
        members[node] = _Member(
            cluster,
            takeover,
            checks.get("unfit"),
            checks.get("against_a_move", []),
            checks.get("is_drained", False),
        )
    return members


class Pair:
    """The cluster as both nodes know it, and what is done to it through one of them.

    opts
        The runner's ``__opts__``.
    cluster, node
        What the operator has named; a node that is not the master's own cluster's says which cluster is meant.
    alone
        Nobody else configures the cluster until the runner ends; a backup does not mind.
    moves
        The database is about to move, so the first job also makes the checks for that, on both nodes at once.
    asks
        False where Pacemaker need not run. Then only the pillar is known, and :meth:`do` needs its ``through``.
    is_emergency
        Go on without a node whose minion runs other code of hadb, as if that minion were down, and
        beside a job that an interrupted command has left.
    """

    def __init__(
        self,
        opts: Mapping[str, Any],
        cluster: str | None,
        node: str | None = None,
        alone: bool = True,
        moves: bool = False,
        asks: bool = True,
        is_emergency: bool = False,
    ) -> None:
        self._opts = opts
        self._open(cluster)
        if node and not cluster and node not in {*self._minions, *self._minions.values()}:
            self._open(node)
        if not self._minions:
            raise HadbError("\n".join(self._master.faults()))
        if alone:
            self._master.take_turn(opts, is_urgent=is_emergency)
        if not asks:
            return
        answers = self._asked(moves)
        self._members = _members(answers)
        other_code = absent([node for node, known in answers.items() if has_other_code(known)], answers)
        if other_code and not (is_emergency and self._members):
            raise Refused(
                f"nothing was changed: {'; '.join(f'{one.node}: {one.found}' for one in other_code)}",
                f"{'; '.join(dict.fromkeys(one.remedy for one in other_code))}. "
                "In an emergency, `salt-call --local pacemaker.move NODE` on a node moves the database",
            )
        if not self._members:
            raise HadbError("no node reports the cluster's status: `salt-run hadb.status` says why")
        seen = max(self._members.values(), key=lambda member: member.takeover is not None)
        self._cluster, self._takeover = seen.cluster, seen.takeover or self.do(readiness.takeover)()
        self.active = self._takeover["active"]
        self.passive = self.other(self.active) if self.active else ""

    def _open(self, cluster: str | None) -> None:
        self.name, self._master = cluster, hadb_remote.master_for(self._opts, cluster)
        self.settings = self._master.document()
        self._minions = documents.minion_ids(self.settings) if self.settings.get("nodes") else {}

    def _asked(self, moves: bool) -> dict[str, Facts]:
        """Return what both nodes know. A lost node is given up soon; one that is in the cluster may only be busy."""
        topics = ["cluster", "switchover" if moves else "takeover"]
        answers = self._master.facts(topics, quick=True)
        silent = [
            node
            for node, known in answers.items()
            if MINION in known and known["minion"].get("code") == SILENT
        ]
        for member in _members(answers).values():
            for node, state in member.cluster["nodes"].items():
                if node in silent and state["online"] and not state["unclean"]:
                    say(
                        f"{node} is in the cluster, but its Salt minion has not answered. Asking it again ..."
                    )
                    return self._master.facts(topics)
        return answers

    @property
    def members(self) -> list[str]:
        """The nodes that answer and are in the cluster."""
        return list(self._members)

    @property
    def emptied(self) -> str:
        """The node that is in standby, ``""`` when none is."""
        nodes = self._cluster["nodes"]
        return next((name for name, state in nodes.items() if state.get("standby")), "")

    @property
    def with_volume(self) -> str:
        """The node that has the volume, ``""`` when none has: it may have no running database."""
        filesystem = self._cluster["resources"].get(resources.FILESYSTEM)
        return (filesystem and filesystem["node"]) or ""

    def known(self, node: str) -> str:
        """Return a node's name, also for its minion's. Raises Refused when the cluster has no such node."""
        nodes = list(self.settings["nodes"])
        node = next((name for name, minion in self._minions.items() if minion == node), node)
        if node not in nodes:
            what = f"there is no node {node}" if node else "no node was given, and there is no obvious choice"
            raise Refused(what, f"name one of {', '.join(nodes)}")
        return node

    def other(self, node: str) -> str:
        """Return the other node."""
        return documents.peer_of(self.settings, node)

    def command(self, verb: str, *words: str, **flags: bool) -> str:
        """Return a runner's command line for this cluster, with those of the flags that are set."""
        named = [f"{flag}=True" for flag, is_set in flags.items() if is_set]
        cluster = [f"cluster={self.name}"] if self.name and self.name not in words else []
        return f"`{shlex.join(['salt-run', f'hadb.{verb}', *words, *named, *cluster])}`"

    def refresh_pillar(self, node: str) -> list[str]:
        """Give a node the master's pillar, unless that has faults; return those."""
        faults = self._master.faults()
        if not faults:
            self.salt(node, "saltutil.refresh_pillar", wait=True)
        return faults

    def require_database(self) -> None:
        """Raise HadbError unless the database runs."""
        if not self.active:
            raise HadbError("the database is not running: `salt-run hadb.status` says why")

    def refuse_to_end(self, nodes: Collection[str], by_hand: str) -> None:
        """Raise Refused where a command must not reboot these nodes; ``by_hand`` is the way for the master's own, ``{}`` its name."""
        own = socket.gethostname()
        if own in nodes:
            raise Refused(
                f"the Salt master runs on {own}, and this command would not survive that", by_hand.format(own)
            )
        self.refuse_without_vote()

    def refuse_without_vote(self) -> None:
        """Raise Refused where one node alone would have no quorum."""
        for one in self._takeover["findings"]:
            if one["code"] == notices.NO_VOTE:
                raise Refused(one["found"], one["remedy"])
        # The monitor may not run, so the nodes are asked too.
        device = self.settings["corosync"].get("quorum_device")
        if device:
            where = (self.settings["cluster_name"], device["address"], device.get("port", quorum.PORT))
            for node in self.members:
                if not self.do(qdevice.status, node)(*where)["connected"]:
                    raise Refused(
                        f"{node} is not connected to the quorum device {device['address']}, "
                        "so the loss of a node would stop the database",
                        "`corosync-qdevice-tool -s` there, and corosync-qnetd on the device",
                    )

    def refuse_unable(self, node: str) -> None:
        """Raise Refused with the reasons why a node could not run the database, or it could not get there."""
        foreseen = self._takeover
        if node != foreseen["node"]:
            return
        reasons: Sequence[Objection] = foreseen["obstacles"] or [
            one for one in self._unfit(node) if not one.get("warning")
        ]
        if reasons:
            raise Refused(
                f"{node} cannot take over, so nothing was moved: "
                + "; ".join(one["found"] for one in reasons),
                ", ".join(one["remedy"] for one in reasons),
            )
        reported = [one for one in foreseen["findings"] if one["code"] in table.AGAINST_A_MOVE]
        active = self._members.get(self.active)
        reasons = (active and active.against_a_move) or reported
        if reasons:
            raise Refused(
                f"the database cannot leave {self.active}, so nothing was moved: "
                + "; ".join(one["found"] for one in reasons),
                ", ".join(one["remedy"] for one in reasons),
            )
        for one in self._unfit(node):
            say(f"Warning: {node}, {one['code']}: {one['found']}")

    def _unfit(self, node: str) -> list[ReturnedFinding]:
        """Return what ``hadb.verify`` has against a node at this moment; the cluster knows it some seconds later."""
        member = self._members.get(node)
        if member is None:
            return []
        if member.unfit is None:
            member.unfit = self.do(facts, node)(["unfit"])["unfit"]
        return [] if is_error(member.unfit) else member.unfit

    def newer_server(self, node: str) -> str:
        """Return in words that a node has a later series of the server than the one that ran when this command began."""
        found: list[ReturnedFinding | NodeFinding] = [*self._takeover["findings"]]
        # A move that is forced must not depend on one more answer.
        with contextlib.suppress(HadbError):
            found = [*self._unfit(node), *found]
        return next((one["found"] for one in found if one["code"] == "server-newer"), "")

    def refuse_newer_server(self, node: str, instead: str) -> None:
        """Raise Refused where the database could not come back from a node; ``instead`` is the way to consent."""
        found = self.newer_server(node)
        if found:
            raise Refused(f"nothing was moved: {found}", instead)

    def refuse_during_backup(self, force: bool = False) -> str:
        """Raise Refused while a backup or restore runs on the active node; with ``force``, return which, or ``""``.

        A move needs no such question before it: ``pacemaker.move`` asks by itself, at the moment that counts.
        """
        work = self.active in self._members and self.do(backup_jobs.running, self.active)()
        if work and not force:
            raise holder.Work(**work).refusal()
        return str(work["found"]) if work else ""

    def drain(self, test: bool = False) -> None:
        """Prepare the server for its stop. Raises HadbError while a long transaction runs, or may."""
        active = self._members.get(self.active)
        if self.active and not active:
            raise Refused(
                f"nothing was moved: {self.active} cannot be asked, so a transaction, a backup or a restore there "
                "could be cut off",
                f"`salt-run hadb.status` says why; or run `salt-call --local pacemaker.move {self.passive}` there; "
                "or force=True",
            )
        if active and active.is_drained:
            # That was so when the command began, and counts once.
            active.is_drained = False
        elif active:
            self.do(server_online.drain, self.active)(self.settings["database"]["socket"], test=test)

    def move(self, to: str, by: str, force: bool = False) -> dict[str, Any]:
        """Move the database and return ``{"outage": "7.4 s"}``. Raises HadbError when it is not there afterwards.

        by
            The command that ``hadb.history`` is to name.
        """
        if not force:
            self.drain()
        say(f"{to} can take over. Moving the database there ...")
        results: list[moves_ops.Moved] = []
        outage = self.outage(lambda: results.append(self._carry(to, by, force)))
        (done,) = results
        self.active, self.passive = to, self.other(to)
        killed = (
            f"the server on {self.passive} did not stop in time and was killed; {to} has recovered from that. "
            "Its error log shows what it was doing; hadb:pacemaker:operations:server:stop:timeout gives it more time"
        )
        warnings = [killed] if done.get("killed") else []
        if done.get("ended"):
            warnings.append(ended(done["ended"]))
        if done.get("cut_off"):
            warnings.append(f"the move has cut off {done['cut_off']}")
        return {"outage": outage, **({"warning": "; ".join(warnings)} if warnings else {})}

    def _carry(self, to: str, by: str, force: bool) -> moves_ops.Moved:
        # Through the node that loses the database: should the other one die meanwhile, the preference is lifted, which would
        # take the database there again as soon as it returns.
        through = self.other(to) if self.other(to) in self._members else to
        try:
            if through == to:
                say(
                    f"Warning: {self.other(to)} does not answer, so a transaction or a backup there may be cut off"
                )
            # Only a dry run returns anything else.
            return cast(moves_ops.Moved, self.do(moves_ops.move, through)(to, force=force, by=by))
        except StillRunning:
            raise
        except Silent:
            # It may have died itself before that; the preference ends after minutes in any case.
            with contextlib.suppress(HadbError):
                self.do(moves_ops.clear, self.other(through))(resources.GROUP, to)
            raise

    def outage(self, act: Callable[[], object]) -> str:
        """Do something, and return in words for how long clients were without the database meanwhile."""
        vip = next(iter(self.settings["vips"].values()))["address"]
        with Outage(vip, self.settings["database"]["port"]) as seen:
            act()
        return (
            f"{seen.seconds:.1f} s"
            if seen.seconds is not None
            else f"not seen: {vip} cannot be reached from this master"
        )

    def wait_able(self, node: str) -> str:
        """Wait until a node is back, and return which one could take over then. Raises HadbError when none can."""
        say(f"Waiting until {node} could take over ...")
        for waited in waiting.polls(BACK, PAUSE):  # noqa: B007
            foreseen = self.do(readiness.takeover, self.other(node))()
            if foreseen["ready"]:
                break
        if not foreseen["ready"]:
            reasons = "; ".join(f"{one['found']}: {one['remedy']}" for one in foreseen["obstacles"])
            raise HadbError(f"{foreseen['node']} cannot take over: {reasons}")
        # After a boot the cluster may be there before the minion.
        for _ in waiting.polls(BACK - waited, PAUSE):
            with contextlib.suppress(HadbError):
                self.salt(node, "test.ping")
                break
        self.renew_turn()
        return str(foreseen["node"])

    def renew_turn(self) -> None:
        """Take the lease on a node that has booted: the other one may be the next to go."""
        turn = hadb_turn.of(self._minions.values())
        if turn:
            turn.renew()

    def do(
        self, operation: RemoteOperation[_Arguments, _Result], through: str = ""
    ) -> Callable[_Arguments, _Result]:
        """Return what has a node carry out an operation: ``pair.do(moves.standby)("db2")``.

        through
            The node; default: any that is in the cluster.

        That raises HadbError when the operation fails, or has not finished; Silent when the node does not answer.
        """
        return functools.partial(self.salt, through or self.members[0], operation.salt_name)

    def on_both(
        self, operation: RemoteOperation[_Arguments, _Result]
    ) -> Callable[_Arguments, remote.Answers[_Result]]:
        """Return what has both nodes carry out an operation at once, and gives every answer and every failure."""
        return self._master.ask(operation, self._minions)

    def watch(
        self, operation: RemoteOperation[_Arguments, _Result], through: str
    ) -> Callable[_Arguments, _Result]:
        """Return what :meth:`do` does, for an operation that takes long. Its progress is printed."""

        def call(*arg: _Arguments.args, **kwarg: _Arguments.kwargs) -> _Result:
            with hadb_watch.shown(self._opts, [self._minions[through]]):
                return self.salt(through, operation.salt_name, *arg, progress=True, **kwarg)

        return call

    def salt(self, through: str, function: str, *arg: Any, **kwarg: Any) -> Any:
        """Call one of Salt's own functions on a node. It fails as :meth:`do` does."""
        try:
            answered = self._master.send(function, arg, kwarg, {through: self._minions[through]})
        except hadb_turn.Lost as lost:
            raise hadb_interrupts.because(str(lost)) from None
        if answered.failed:
            why = answered.failed[through]
            silent = StillRunning if why["error"] == remote.GOES_ON else Silent
            raise (silent if why["silent"] else HadbError)(remote.describe_failures(answered.failed))
        found = answered.found[through]
        if isinstance(found, dict) and found.get("lacking"):
            raise HadbError(f"{function} has not finished: {'; '.join(found['lacking'])}")
        return found
