"""What a runner that was interrupted says of the jobs that it has sent."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from typing import Any

# They leave the cluster and its data as they are. Any other function counts as a change, unless it is a dry run.
_HARMLESS = {
    # By which `Master.ask_any_release` reads.
    "cmd": {"run_stdout"},
    "corosync": {"authkey_fingerprint", "authkey_new", "minion_public_key", "pending"},
    "dbbackup": {"catalog", "running"},
    "dbcontent": {"rotations"},
    "dbinstance": {"activity", "drain", "health", "pending", "versions"},
    "file": {"file_exists", "lstat", "read"},
    "hadb": {
        *("adoption", "answering", "collect", "collected", "facts", "half_installed"),
        *("living", "look", "said", "simulated_upgrade", "surroundings", "version"),
    },
    "hadb_lease": {"turn"},
    "hadrill": {"inspect", "look", "lost", "notice"},
    "ipmitool": {"known_keys", "passwords"},
    "pacemaker": {"adoption", "headline", "takeover"},
    "qdevice": {"status"},
    "saltutil": {"is_running", "refresh_pillar", "sync_beacons", "sync_modules", "sync_states", "sync_utils"},
    "sbd": {"ping", "status"},
    "state": {"show_top"},
    "status": {"uptime"},
    "test": {"ping"},
}


@dataclass
class Job:
    """A job that was sent to minions, or that runs for them in a process of the master.

    ``jid`` is empty until Salt has taken the job. ``answered`` are the minions whose result has come.
    """

    function: str
    minions: Sequence[str]
    kwarg: Mapping[str, Any]
    is_on_master: bool = False
    jid: str = ""
    answered: set[str] = field(default_factory=set)

    @property
    def is_change(self) -> bool:
        """Whether it may change the cluster or its data."""
        module, _, name = self.function.partition(".")
        return not self.kwarg.get("test") and name not in _HARMLESS.get(module, ())


def report(verb: str, changes: Sequence[Job], remaining: str) -> dict[str, Any]:
    """Return the result of an interrupted runner.

    changes
        The jobs that it has sent to change something, in their order.
    remaining
        What the runner has said that it leaves undone, with the command that does it.
    """
    if not changes:
        return {"error": f"{verb} was interrupted, and has changed nothing"}
    *earlier, last = changes
    waiting = [minion for minion in last.minions if minion not in last.answered]
    # A minion's id names its cluster, also on a master that has several.
    cluster = "".join(f" {minion}" for minion in last.minions[:1])
    watch, result = f"`salt-run hadb.watch{cluster}`", f"`salt-run jobs.lookup_jid {last.jid}`"
    if last.is_on_master:
        what = f"but {last.function} goes on in the background on the master, as job {last.jid}"
        follow = f"{watch} shows its progress. When it has ended, {result} has its result"
    elif not last.jid:
        what = f"while it sent {_named(last)}, which may go on"
        follow = f"`{_salt(waiting)} saltutil.running` shows whether it does"
    elif waiting:
        what = f"but the work goes on: {last.function} on {' and '.join(waiting)}, job {last.jid}"
        follow = f"`{_salt(waiting)} saltutil.find_job {last.jid}` lists it until it has ended"
        follow += f", and {watch} shows its progress" if last.kwarg.get("progress") else ""
        follow += f". Then {result} has its result"
    else:
        what = f"after {_named(last)} had ended"
        follow = f"{result} has the result of that job"
    return {
        "error": f"{verb} was interrupted, {what}",
        "follow": follow,
        **({"jobs before": list(dict.fromkeys(map(_named, earlier)))} if earlier else {}),
        "then": remaining or f"`salt-run hadb.status{cluster}` says whether anything is left to do",
    }


def _named(job: Job) -> str:
    return f"{job.function} on {' and '.join(job.minions)}"


def _salt(minions: Sequence[str]) -> str:
    return f"salt {'-L ' if len(minions) > 1 else ''}{','.join(minions)}"
