"""A backup or restore goes on when its minion restarts, and stays a job that Salt lists, ends and reports."""

import multiprocessing
import os
import re
import time
from collections.abc import Mapping
from pathlib import Path
from typing import Any

import salt.payload

import hadb_minion
from hadb_core.effects import own_scope
from hadb_core.host import Host
from hadb_core.orch import remote

# What a minion calls the process of a job. There is none under salt-call, or with `multiprocessing: False`.
_JOB = re.compile(r"ProcessPayload\(jid=([^)]+)\)")
# Seconds for which the job's first process stays. Who has just read its pid would take the job for dead, and unlist it.
_OVERLAP = 1


def host(dunders: Mapping[str, Any]) -> Host:
    """Return the node as ``hadb_minion.host`` does, in a process that the minion's stop does not reach.

    Call it first: connections to the master do not survive the fork.
    """
    job = _JOB.match(multiprocessing.current_process().name)
    record = Path(dunders["__opts__"]["cachedir"], "proc", job[1]) if job else None
    if record and record.is_file():
        listed = salt.payload.loads(record.read_bytes())
        # Not as a part of a job that does other things too, such as a state run.
        if remote.is_lasting(str(listed["fun"])):
            # systemd kills what is in the minion's cgroup, and Salt 3008 itself kills the processes of its jobs.
            own_scope.enter(f"hadb: {listed['fun']}, job {record.name}")
            _go_on_in_a_child(record, listed)
    return hadb_minion.host(dunders)


def _go_on_in_a_child(record: Path, listed: Mapping[str, Any]) -> None:
    """Return in a new process, which Salt's record of the job names from now on. This process ends."""
    child = os.fork()
    if not child:
        return
    # Salt reads each file beside the record, and removes one that is still empty.
    draft = record.parent.with_name(f"hadb-job-{record.name}")
    try:
        draft.write_bytes(salt.payload.dumps({**listed, "pid": child}))
        draft.replace(record)
        time.sleep(_OVERLAP)
    except OSError:
        # On a full disk the record goes on naming this process.
        draft.unlink(missing_ok=True)
        os.waitpid(child, 0)
    finally:
        os._exit(0)
