"""This node's lease of the turn. It is kept in memory, so it needs no disk and ends with a reboot."""

from __future__ import annotations

import fcntl
import json
import os
import time
from collections.abc import Mapping
from pathlib import Path

from hadb_core.errors import Refused
from hadb_core.host import Host, remote
from hadb_core.orch import lease

_FIELDS = {"who": str, "lock": str, "number": float, "has_begun": bool, "is_urgent": bool}
# Bytes. The file keeps this size, so that a /run that has filled up meanwhile does not stop a renewal.
_SIZE = 2048


@remote("hadb_lease.turn")
def turn(host: Host, claim: lease.Claim, give_back: bool = False) -> lease.Answer:
    """Take or renew the lease for a run, or give it back."""
    _refuse_malformed(claim)
    jobs = [] if claim["has_begun"] or give_back else _jobs_of_others(host, claim)
    try:
        with os.fdopen(os.open(_file(), os.O_RDWR | os.O_CREAT, 0o600), "r+b", buffering=0) as file:
            fcntl.flock(file, fcntl.LOCK_EX)
            held, now = json.loads(file.read() or "null"), time.monotonic()
            answer: lease.Answer = {}
            if give_back:
                held = lease.given_back(held, claim, now)
            else:
                held, answer = lease.claimed(held, claim, jobs, now)
            os.pwrite(file.fileno(), json.dumps(held).ljust(_SIZE).encode(), 0)
    except (OSError, ValueError) as error:
        # Not raised: the answer is part of the node's facts, and the other node's lease is enough.
        return {"error": f"{_file()}: {error}"}
    return answer


def _file() -> Path:
    return Path("/run/hadb-turn.json")


def _refuse_malformed(claim: object) -> None:
    kinds = {name: type(value) for name, value in claim.items()} if isinstance(claim, Mapping) else {}
    if kinds != _FIELDS or len(json.dumps(claim)) > _SIZE // 2:
        raise Refused(f"{str(claim)[:200]} is no claim to the turn", "leave that to `salt-run hadb.*`")


def _jobs_of_others(host: Host, claim: lease.Claim) -> list[lease.LeftJob]:
    found: list[lease.LeftJob] = []
    for job in host.jobs():
        # Other jobs have whatever their sender likes there.
        metadata = job.get("metadata")
        who = metadata.get(lease.JOB_MARK) if isinstance(metadata, Mapping) else None
        if who and who != claim["who"]:
            found.append({"function": job["fun"], "jid": job["jid"], "who": who})
    return found
