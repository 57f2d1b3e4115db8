"""The master's side of a cluster, for ``salt-run hadb.*`` and the steps of ``hadb.orch``: what it asks of the nodes."""

import contextlib
import json
import time
from collections.abc import Callable, Iterable, Mapping, Sequence
from dataclasses import dataclass, field
from typing import TYPE_CHECKING, Any, ParamSpec, TypeVar

import salt.config
import salt.fileserver
import salt.loader

import hadb_clusters
import hadb_handshake
import hadb_jobs
import hadb_turn
from hadb_core.errors import HadbError, Refused
from hadb_core.findings import MINION, MODULES, SILENT, Error, Finding
from hadb_core.host import RemoteOperation
from hadb_core.orch import due, interruption, lease, preflight, prerequisites, remote
from hadb_core.pillar import document as documents
from hadb_minion import CLUSTER, OF_A_RUNNER, Minion

# Only the type: the operation brings all others with it, which `hadb.status` has no time to import.
if TYPE_CHECKING:
    from hadb_core.ops.facts import Facts

_Arguments = ParamSpec("_Arguments")
_Result = TypeVar("_Result")
# {node: minion id}
Nodes = Mapping[str, str]

# What hadb consists of on a minion; sync_all asks for twenty other kinds too.
_KINDS = ("utils", "modules", "states", "beacons")
_FACTS = "hadb.facts"
# In the `__context__` of an orchestration: what the nodes have said a moment ago, by function.
_RECENT = "hadb_recent_answers"


@dataclass
class Synced:
    """What has come of bringing nodes up to date.

    changes
        ``{"db1 modules": {"old": None, "new": [...]}}``.
    findings
        Why hadb cannot go on, as sentences.
    other_code
        Those of them that say of a node that it still runs other code than the master.
    """

    changes: dict[str, Any] = field(default_factory=dict)
    findings: list[str] = field(default_factory=list)
    other_code: dict[str, Finding] = field(default_factory=dict)


class Master:
    """The master with the pillar of one cluster. Wherever ``nodes`` may be left out, that cluster's two are meant."""

    def __init__(self, own: Minion) -> None:
        self._own, self._jobs = own, hadb_jobs.Jobs(own.opts)
        self.document, self.faults, self.run_options = own.document, own.faults, own.run_options

    def nodes(self) -> dict[str, str]:
        """Return ``{node: minion id}``. Faults elsewhere in the pillar do not keep anybody from looking."""
        document = self.document()
        if not document.get("nodes"):
            raise Refused("\n".join(self.faults()))
        return documents.minion_ids(document)

    def take_turn(self, opts: Mapping[str, Any], within: float = 0, is_urgent: bool = False) -> str:
        """Keep other runs off the cluster, until the runner returns or ``hadb_turn.give_back`` is called.

        opts
            The runner's or the state's ``__opts__``.
        within
            Seconds to wait for another run.
        is_urgent
            Do not wait for the jobs that an earlier run has left, and go on where no node can keep the lease.

        Returns which run of this master was waited for. Those of other masters show with the next :meth:`facts` or
        :meth:`look`, or before the first job that changes something. Each of these raises Refused then.
        """
        return hadb_turn.take(opts, self._jobs, self.nodes(), within, is_urgent)

    def send(
        self,
        function: str,
        arg: Sequence[Any] = (),
        kwarg: Mapping[str, Any] | None = None,
        nodes: Nodes | None = None,
        quick: bool = False,
    ) -> remote.Answers[Any]:
        """Call a function by its name, see :meth:`hadb_jobs.Jobs.send`. For hadb's own there is :meth:`ask`."""
        # A minion on the master's machine would publish the job as root.
        if not self._own.is_master:
            raise Refused(
                "this state runs on the master",
                "call it from an orchestration: salt-run state.orchestrate hadb.orch",
            )
        recent = self._own.context.get(_RECENT, {})
        if not arg and function in recent:
            return remote.Answers(recent.pop(function), {})
        nodes = nodes or self.nodes()
        turn = hadb_turn.of(nodes.values())
        if not turn or not interruption.Job(function, [], kwarg or {}).is_change:
            return self._jobs.send(nodes, function, arg, kwarg, quick)
        turn.before_change()
        return self._jobs.send(nodes, function, arg, kwarg, quick, {lease.JOB_MARK: turn.who})

    def ask(
        self, operation: RemoteOperation[_Arguments, _Result], nodes: Nodes | None = None
    ) -> Callable[_Arguments, remote.Answers[_Result]]:
        """Return what has nodes carry out an operation, and gives every answer and every failure."""
        return lambda *arg, **kwarg: self.send(operation.salt_name, arg, kwarg, nodes)

    def answers(self, nodes: Nodes, function: str, arg: Sequence[Any] = (), **kwarg: Any) -> dict[str, Any]:
        """Call one of Salt's functions and return ``{node: answer}``. Raises HadbError unless all nodes give one."""
        answered = self.send(function, arg, kwarg or None, nodes)
        if answered.failed:
            raise HadbError(f"{function} failed on {remote.describe_failures(answered.failed)}")
        return answered.found

    def on(
        self, nodes: Nodes, operation: RemoteOperation[_Arguments, _Result]
    ) -> Callable[_Arguments, dict[str, _Result]]:
        """Return what has nodes carry out an operation, as :meth:`answers` does for Salt's functions."""
        return lambda *arg, **kwarg: self.answers(nodes, operation.salt_name, arg, **kwarg)

    def look(self, nodes: Nodes) -> remote.Answers[due.Look]:
        """Return what tells whether a run has anything to do."""

        def ask(claim: lease.Claim | None) -> tuple[remote.Answers[due.Look], hadb_turn.Answers]:
            given = {
                "code": self._checksums(_KINDS),
                "parameters": self._own.parameters(),
                **self.run_options(),
                **({"turn": claim} if claim else {}),
            }
            answered = self.send("hadb.look", kwarg=given, nodes=nodes)
            return answered, _without_turn(answered.found)

        turn = hadb_turn.of(nodes.values())
        return turn.with_question(ask) if turn else ask(None)[0]

    def remember(self, operation: RemoteOperation[..., _Result], answers: Mapping[str, _Result]) -> None:
        """Let a later step of this run use what the nodes have just told. Each answer counts once."""
        self._own.context.setdefault(_RECENT, {})[operation.salt_name] = answers

    def refresh_pillar(self, nodes: Nodes | None = None, quick: bool = False) -> None:
        """Have nodes take their present pillar. One that does not answer is missed by the question that follows."""
        self.send("saltutil.refresh_pillar", kwarg={"wait": True}, nodes=nodes, quick=quick)

    def facts(self, topics: Iterable[str], quick: bool = False, upgrades: bool = True) -> "dict[str, Facts]":
        """Return what both nodes know about the topics. This is the handshake with which each command begins.

        A node that fails, or answers with another release, gets the master's modules and is asked again. One with an
        older pillar gets the master's, unless that is invalid. Clocks that seem to differ are read again.

        Without ``upgrades`` a node that works with another release keeps it. Its minion may hold that in memory, and
        would load none of hadb's functions from the sync until its restart.

        A node that cannot tell has the one topic ``minion``, which says why. Its ``code`` is ``minion-silent`` where no
        answer came, and ``modules`` where the minion goes on with other code than the master's.
        """
        topics = list(topics)
        recent = self._own.context.get(_RECENT, {}).pop(_FACTS, None)
        if recent and all(topic in known for known in recent.values() for topic in topics):
            return dict(recent)
        nodes = self.nodes()

        def ask(
            claim: lease.Claim | None,
        ) -> tuple[tuple[remote.Answers[Any], dict[str, Error]], hadb_turn.Answers]:
            answered = self._facts_of(nodes, topics, quick, claim)
            other_code = self._mend_and_ask_again(answered, topics, quick, upgrades, claim)
            return (answered, other_code), _without_turn(answered.found)

        turn = hadb_turn.of(nodes.values())
        answered, other_code = turn.with_question(ask) if turn else ask(None)[0]
        found = {node: known for node, known in answered.found.items() if node not in other_code}
        if preflight.clock_gap(found) > preflight.MAX_SKEW:
            found = self._with_clocks_read_again(found)
        untold = {node: _as_topic(why) for node, why in answered.failed.items()} | other_code
        return {**{node: {"minion": why} for node, why in untold.items()}, **found}

    def with_ports_tried(self, topics: Iterable[str]) -> "dict[str, Facts]":
        """Return :meth:`facts`, and for a new cluster the topic ``ports`` too: a trial could disturb one that runs."""
        known = self.facts([*topics, "unbuilt"])
        if not all(one.get("unbuilt") is True for one in known.values()):
            return known
        return {node: {**known[node], **tried} for node, tried in self.facts(["ports"]).items()}

    def ask_any_release(
        self, operation: RemoteOperation[_Arguments, _Result], nodes: Nodes | None = None, quick: bool = False
    ) -> Callable[_Arguments, remote.Answers[_Result]]:
        """Return what :meth:`ask` does, for an operation that only reads, and that every release has in the same form.

        A minion with another release in its memory cannot load it. There it is run by a ``salt-call`` of its own.
        """

        def call(*arg: _Arguments.args, **kwarg: _Arguments.kwargs) -> remote.Answers[_Result]:
            asked = nodes or self.nodes()
            answered = self.send(operation.salt_name, arg, kwarg, asked, quick)
            broken = {node: asked[node] for node, why in answered.failed.items() if not why["silent"]}
            words = [*map(json.dumps, arg), *(f"{name}={json.dumps(value)}" for name, value in kwarg.items())]
            argv = ["salt-call", "--out=json", "--log-level=quiet", operation.salt_name, *words]
            how = {"python_shell": False, "output_loglevel": "quiet"}
            printed = self.send("cmd.run_stdout", [argv], how, broken).found if broken else {}
            for node, text in printed.items():
                # A site's own grain or module may print there too. The minion's failure then stands.
                with contextlib.suppress(json.JSONDecodeError):
                    answered.found[node] = json.loads(text)["local"]
                    del answered.failed[node]
            return answered

        return call

    def older(self) -> Refused | None:
        """Return that the master's own copy of hadb is older than its file server's, if it is."""
        if not self._own.is_master:
            return None
        outdated = hadb_handshake.outdated(self._own.opts, self._checksums((*_KINDS, "runners")))
        return prerequisites.older(outdated, self._environment())

    def prepare(self, nodes: Nodes | None = None) -> Synced:
        """Bring the modules and the pillar of the nodes up to date.

        The master's own modules are compared first: a process cannot renew what it runs on, so that is left to
        ``salt-run saltutil.sync_all``.
        """
        older = self.older()
        if older:
            return Synced(findings=[str(older)])
        # Without a new pillar a minion goes on with that which it had when it started.
        return self._sync(nodes or self.nodes(), refresh=True)

    def _facts_of(
        self, nodes: Nodes, topics: list[str], quick: bool, claim: lease.Claim | None
    ) -> remote.Answers[Any]:
        given = {key: value for key, value in self.run_options().items() if key == "pillar"}
        given["parameters"] = self._own.parameters()
        if claim:
            given["turn"] = claim
        return self.send(_FACTS, [topics], given, nodes, quick)

    def _mend_and_ask_again(
        self,
        answered: remote.Answers[Any],
        topics: list[str],
        quick: bool,
        upgrades: bool,
        claim: lease.Claim | None,
    ) -> dict[str, Error]:
        """Replace the answers of nodes that lacked code or pillar, and return those whose code is still another."""
        other = _with_other_release(answered)
        older = self.older() if other else None
        if older:
            # A sync would give the nodes the file server's release, not this one.
            return {node: {"error": older.reason, "remedy": older.remedy, "code": MODULES} for node in other}
        document = self.document()
        failing = [node for node, why in answered.failed.items() if not why["silent"] and node not in other]
        broken = [*other, *failing]
        behind = [
            node
            for node, known in answered.found.items()
            if node not in other and prerequisites.has_other_pillar(known, document)
        ]
        # A pillar that is half edited stays on the master.
        refresh = bool(broken or behind) and not self.faults()
        if not broken and not refresh:
            return {}
        again = {node: minion for node, minion in self.nodes().items() if node in (*broken, *behind)}
        synced = self._sync(again, refresh, copies=upgrades or bool(failing)) if broken else Synced()
        if not broken:
            self.refresh_pillar(again)
        second = self._facts_of(again, topics, quick, claim)
        for node in again:
            answered.found.pop(node, None)
            answered.failed.pop(node, None)
        answered.found.update(second.found)
        answered.failed.update(second.failed)
        unusable = [*_with_other_release(answered), *synced.other_code.keys() & answered.failed.keys()]
        return {node: _why_other_code(synced.other_code.get(node)) for node in unusable}

    def _with_clocks_read_again(self, known: Mapping[str, Any]) -> dict[str, Any]:
        """Return the facts with times that were read within a known span; of a node that fails this time, only why.

        A minion that is busy, or had to be synced first, reads its clock many seconds after the other.
        """
        began = time.monotonic()
        answers = self.facts(["clock"])
        span = time.monotonic() - began
        renewed = dict(answers)
        for node, answer in answers.items():
            if MINION not in answer:
                system = known[node]["system"] | {"time": answer["clock"], "time_read_within": span}
                renewed[node] = known[node] | {"system": system}
        return renewed

    def _sync(self, nodes: Nodes, refresh: bool, copies: bool = True) -> Synced:
        """Sync the nodes if one lacks some of the code; with ``refresh`` they also take their present pillar."""
        synced, how = Synced(), {"refresh": True} if refresh else {}
        # A sync that finds nothing new takes 6 s in the lab, this question 1 s.
        versions = self.send("hadb.version", [self._checksums(_KINDS)], how, nodes)
        silent = {node: why for node, why in versions.failed.items() if why["silent"]}
        if silent:
            # To ask it again would take as long again.
            return Synced(findings=_as_sentences(silent))
        if versions.failed or any(version["outdated"] for version in versions.found.values()):
            if not copies:
                return Synced()
            # `force`: also where the pillar of another formula has errors.
            tops = self.send("state.show_top", (), {"queue": False, "concurrent": True, "force": True}, nodes)
            if tops.failed:
                return Synced(findings=_as_sentences(tops.failed))
            where = {"saltenv": ",".join(self._environments_to_sync(tops.found.values()))}
            for kind in _KINDS:
                copied = self.send(f"saltutil.sync_{kind}", (), {"refresh": True, **where}, nodes)
                if copied.failed:
                    return Synced(synced.changes, _as_sentences(copied.failed))
                for node, names in copied.found.items():
                    if names:
                        synced.changes[f"{node} {kind}"] = {"old": None, "new": sorted(names)}
            versions = self.send("hadb.version", (), how, nodes)
        stale = {node: prerequisites.stale(node, version) for node, version in versions.found.items()}
        synced.other_code = {node: finding for node, finding in stale.items() if finding}
        synced.findings = [*_as_sentences(versions.failed), *map(str, synced.other_code.values())]
        return synced

    def _environments_to_sync(self, tops: Iterable[Iterable[str]]) -> list[str]:
        """Return those of the nodes' highstate, then the formula's. A sync removes what none has; the last one wins."""
        of_site, ours = [environment for top in tops for environment in top] or ["base"], self._environment()
        return [*dict.fromkeys(one for one in of_site if one != ours), ours]

    def _environment(self) -> str:
        """Return the formula's; where it is not found, :meth:`faults` says so."""
        with contextlib.suppress(Refused):
            return self.run_options().get("saltenv", "base")
        return "base"

    def _checksums(self, kinds: Iterable[str]) -> dict[str, str]:
        """Return those of what the master's file server would sync: ``{"modules/halvm.py": checksum}``."""
        files = salt.fileserver.Fileserver(self._own.opts)
        where = {"saltenv": self._environment()}
        paths = [path for kind in kinds for path in files.file_list({**where, "prefix": f"_{kind}/"})]
        return {
            path.removeprefix("_"): files.file_hash({**where, "path": path})["hsum"]
            for path in paths
            if path.endswith(".py")
        }


def master_of(dunders: Mapping[str, Any]) -> Master:
    """Return the master for a state of an orchestration: ``master_of(globals())``."""
    return Master(Minion(dunders))


def master_for(opts: Mapping[str, Any], cluster: str | None = None) -> Master:
    """Return the master for a runner, as an orchestration would have it.

    opts
        The runner's ``__opts__``.
    cluster
        As in ``hadb_clusters``; default: that of the master's own pillar.
    """
    # The options of Salt's MasterMinion, without its seven loaders.
    own = salt.config.mminion_config(opts["conf_file"], dict(opts, file_client="local"))
    grains = own["grains"]
    pillar = own["pillar"] = hadb_clusters.compiled(own, opts["id"], grains)
    own[OF_A_RUNNER] = True
    if cluster:
        pillar[CLUSTER] = str(cluster)
    functions = salt.loader.minion_mods(own)
    return master_of(
        {
            "__opts__": own,
            "__context__": {},
            "__salt__": functions,
            "__pillar__": pillar,
            "__grains__": grains,
        }
    )


def _without_turn(found: Mapping[str, Any]) -> hadb_turn.Answers:
    """Take the answers to a claim out of what nodes have told, and return them."""
    return {node: known.pop("turn") for node, known in found.items() if "turn" in known}


def _with_other_release(answered: remote.Answers[Any]) -> list[str]:
    return [
        *(node for node, known in answered.found.items() if prerequisites.has_other_release(known)),
        *(node for node, why in answered.failed.items() if prerequisites.is_of_other_release(why["error"])),
    ]


def _why_other_code(stale: Finding | None) -> Error:
    """Without a finding, the node has yet to be synced."""
    if stale is None:
        error, remedy = (
            "its minion has other modules of hadb than the master",
            "`salt-run hadb.check` syncs them",
        )
    else:
        error, remedy = f"expected {stale.expected}; found {stale.found}", stale.remedy
    return {"error": error, "remedy": remedy, "code": MODULES}


def _as_topic(why: remote.Failure) -> Error:
    topic: Error = {"error": why["error"], "remedy": why["remedy"]}
    if why["silent"] and why["error"] not in remote.ANSWERS_AGAIN:
        topic["code"] = SILENT
    return topic


def _as_sentences(failed: Mapping[str, remote.Failure]) -> list[str]:
    return [str(Finding(node, MINION, "", why["error"], why["remedy"])) for node, why in failed.items()]
