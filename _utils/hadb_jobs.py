"""How the master sends a job to minions, and for how long it waits. ``hadb_remote.Master`` decides what is sent."""

import contextlib
import copy
import json
import threading
import time
from collections.abc import Collection, Generator, Iterator, Mapping, Sequence
from typing import Any

import salt.client
import salt.exceptions

import hadb_clusters
import hadb_interrupts
from hadb_core import waiting
from hadb_core.errors import MasterDown
from hadb_core.orch import interruption, remote

# Seconds until the master asks a silent minion whether it is still at it, and until it gives that minion up. One that
# says yes may take as long as it likes. That question is a job too, and a busy minion needs over 10 s to start one.
_PATIENT = {"timeout": 15, "gather_job_timeout": 30}
# A node that installs packages on a slow disk may not answer for this long.
_PATIENT_WITH_STATES = {**_PATIENT, "timeout": 60}
# A quick question gives one slow node up after 15 s. To ask that node at the same moment would only burden it.
_PATIENT_WHEN_QUICK = {"timeout": 20, "gather_job_timeout": 25}
# For the question what has become of a job. A minion that is down costs this much more.
_BRIEF = {"timeout": 5, "gather_job_timeout": 5}
# Seconds that states wait for a minion's other states at most, and between two looks at those.
_LONGEST_WAIT, _WAIT_POLL = 1800, 5
# Seconds between two looks for answers.
_POLL = 0.01


@contextlib.contextmanager
def closing(client: Any) -> Iterator[Any]:
    """Use one of Salt's clients and close it; 3008 complains of those that are not, 3006 cannot close them."""
    try:
        yield client
    finally:
        getattr(client, "destroy", lambda: None)()


class Jobs:
    """The master's way to its minions; ``opts`` are the master's."""

    def __init__(self, opts: Mapping[str, Any]) -> None:
        self._opts, self._called_off = opts, threading.Event()

    def until(self, event: threading.Event) -> "Jobs":
        """Return a way to the minions that waits for no answer once an event is set."""
        jobs = copy.copy(self)
        jobs._called_off = event
        return jobs

    def post(self, minions: Collection[str], function: str, kwarg: Mapping[str, Any]) -> None:
        """Send a job and wait for no answer. It is sent also after Ctrl-C."""
        try:
            with closing(salt.client.get_local_client(self._opts["conf_file"])) as client:
                client.run_job(
                    list(minions), function, tgt_type="list", kwarg=dict(kwarg), timeout=_BRIEF["timeout"]
                )
        except salt.exceptions.SaltClientError as error:
            raise MasterDown from error

    def send(
        self,
        nodes: Mapping[str, str],
        function: str,
        arg: Sequence[Any] = (),
        kwarg: Mapping[str, Any] | None = None,
        quick: bool = False,
        metadata: Mapping[str, str] | None = None,
    ) -> remote.Answers[Any]:
        """Call a function on ``{node: minion id}``, and return every answer and every failure by node.

        quick
            Give up a silent minion when it takes twice as long as the others, after 4 seconds at the earliest; after
            15 while no answer has come from a running cluster, or where that cluster is healthy. If no minion
            answers, the wait is 45 seconds, as without ``quick``.
        metadata
            What ``saltutil.running`` shows of the job besides.

        States that meet others on a minion wait for these, for up to half an hour.
        """
        accepted = self._accepted()
        known = [minion for minion in nodes.values() if minion in accepted or not accepted]
        usual = _PATIENT_WHEN_QUICK if quick else _PATIENT
        patience = _PATIENT_WITH_STATES if function == "state.sls" else usual
        how = {"arg": list(arg), "kwarg": kwarg, "tgt_type": "list", **patience}
        if metadata:
            how["metadata"] = metadata
        ask = self._in_time if quick else self._after_other_states
        try:
            returned = ask(known, function, **how) if known else {}
            read = remote.read(nodes.values(), returned)
            silent = [minion for minion, why in read.failed.items() if why == remote.SILENT]
            if not quick and function != "test.ping":
                read.failed.update(self._fate([one for one in silent if one in known], function, list(arg)))
        except salt.exceptions.SaltClientError as error:
            raise MasterDown from error
        answers: remote.Answers[Any] = remote.Answers({}, {})
        for node, minion in nodes.items():
            if minion in read.found:
                # What Salt brings back may be a mapping of its own kind.
                answers.found[node] = json.loads(json.dumps(read.found[minion]))
                continue
            why = remote.explained(node, minion, read.failed[minion], accepted)
            answers.failed[node] = {
                "error": why["error"],
                "remedy": why["remedy"],
                "silent": minion in silent,
            }
            if (
                minion not in silent
                and returned[minion]["ret"]
                and remote.are_states(returned[minion]["ret"])
            ):
                answers.failed[node]["states"] = returned[minion]["ret"]
        return answers

    def _accepted(self) -> set[str]:
        """Return the minions that the master has accepted; nothing where others do that for it (``order_masters``)."""
        return set() if self._opts.get("order_masters") else hadb_clusters.accepted(self._opts)

    def _after_other_states(self, minions: Collection[str], function: str, **how: Any) -> dict[str, Any]:
        """Ask, and ask a minion again that has refused states because others run.

        Salt's ``queue`` cannot do that: with a number it deadlocks with a parked job, and with True the result is lost.
        """
        returned: dict[str, Any] = {}

        def refusing(asked: Collection[str]) -> list[str]:
            answers = self._patiently(asked, function, **how)
            returned.update({minion: answers.get(minion) for minion in asked})
            return [minion for minion in asked if remote.rival((returned[minion] or {}).get("ret"))]

        left = refusing(minions)
        for _ in waiting.polls(_LONGEST_WAIT, _WAIT_POLL):
            if left and not self._are_all_busy(left):
                left = refusing(left)
            if not left:
                break
        return returned

    def _are_all_busy(self, minions: Collection[str]) -> bool:
        """Return False also for a minion that does not answer: the next try then finds out more."""
        running = self._running(minions, "state.*")
        return all(running.get(minion) for minion in minions)

    def _fate(self, minions: Collection[str], function: str, arg: list[Any]) -> dict[str, str]:
        """Return what has become of a job without a result, for those of the minions that answer again."""
        running = self._running(minions, function) if minions else {}
        return {
            minion: remote.GOES_ON
            if any(job.get("arg", [])[: len(arg)] == arg for job in jobs)
            else remote.ENDED
            for minion, jobs in running.items()
        }

    def _running(self, minions: Collection[str], pattern: str) -> dict[str, Any]:
        """Return the jobs whose function fits a pattern, of the minions that answer."""
        answers = self._patiently(minions, "saltutil.is_running", arg=[pattern], tgt_type="list", **_BRIEF)
        return remote.read(minions, answers).found

    def _patiently(self, minions: Collection[str], function: str, **how: Any) -> dict[str, Any]:
        """Ask, and wait for each minion for as long as it says that it is at the job."""
        found: dict[str, Any] = {}
        with contextlib.closing(self._answers(minions, function, **how)) as answers:
            for answer in answers:
                found.update(answer or {})
                if len(found) >= len(minions):
                    break
        return found

    def _in_time(self, minions: Collection[str], function: str, **how: Any) -> dict[str, Any]:
        """Ask, and do not wait for a minion much longer than for the others."""
        began = time.monotonic()
        with contextlib.closing(self._answers(minions, function, **how)) as answers:
            return remote.in_time(answers, minions, lambda: time.monotonic() - began)

    def _answers(
        self, minions: Collection[str], function: str, arg: Sequence[Any], kwarg: Any = None, **how: Any
    ) -> Generator[Any, None, None]:
        """Send a job, and yield what comes in, or None whenever nothing does.

        Not by ``saltutil.cmd``, which tells no job id and cannot be left while it waits.
        """
        with closing(salt.client.get_local_client(self._opts["conf_file"])) as client:
            job = hadb_interrupts.about_to_send(interruption.Job(function, list(minions), kwarg or {}))
            # Not left in `how`: Salt would put it on its own questions about the job too.
            marks = {"metadata": how.pop("metadata")} if "metadata" in how else {}
            sent = client.run_job(list(minions), function, arg, kwarg=kwarg, listen=True, **marks, **how)
            if not sent:
                return
            job.jid = sent["jid"]
            answers = self._returns(client, job, sent["minions"], how)
            # Left open, it would want to end its work after the client.
            with contextlib.closing(answers):
                for answer in answers:
                    if answer:
                        job.answered.update(minion for minion, result in answer.items() if "ret" in result)
                    elif self._called_off.is_set():
                        return
                    else:
                        hadb_interrupts.check()
                        time.sleep(_POLL)
                    yield answer

    def _returns(
        self, client: Any, job: interruption.Job, minions: Collection[str], how: Mapping[str, Any]
    ) -> Generator[Any, None, None]:
        """Yield what Salt's client does. That gives a minion up which has missed one question, as in its restart."""
        yield from client.get_iter_returns(job.jid, minions, tgt=list(job.minions), block=False, **how)
        goes_on = remote.is_lasting(job.function)
        while goes_on and not job.answered.issuperset(minions):
            silent = [one for one in minions if one not in job.answered]
            running = self._running(silent, job.function)
            goes_on = any(one["jid"] == job.jid for jobs in running.values() for one in jobs)
            if running:
                # Also for a job that has just ended: its result waits in the client.
                yield from client.get_iter_returns(
                    job.jid, list(running), tgt=list(running), block=False, **how
                )
