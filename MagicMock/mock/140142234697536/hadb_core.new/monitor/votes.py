"""Whether the quorum device votes, where there is one: without it neither node has quorum alone."""

from __future__ import annotations

import contextlib
import time

from hadb_core import files
from hadb_core.corosync import corosync_conf, quorum
from hadb_core.errors import HadbError
from hadb_core.findings import Finding, finding
from hadb_core.notices import NO_VOTE, OF_COROSYNC
from hadb_core.process import directly, run

_LOOK = 5  # s


class Votes:
    """Has what is wrong with the device's vote."""

    def __init__(self) -> None:
        self.finding: Finding | None = None

    def run(self) -> None:
        """Work for ever."""
        before = None
        while True:
            with contextlib.suppress(HadbError, OSError):
                found = missing_vote()
                # Each change of the membership takes the vote away for a moment.
                self.finding, before = found if before else None, found
            time.sleep(_LOOK)


def missing_vote() -> Finding | None:
    """Ask Corosync, and return that the quorum device does not vote. Raises HadbError where it cannot tell."""
    host = corosync_conf.flatten(corosync_conf.parse(files.read(OF_COROSYNC) or "")).get(
        "quorum.device.net.host"
    )
    lacking = (
        quorum.without_vote(run(directly, ["corosync-quorumtool", "-s"], answers=(0, 2), timeout=30).out)
        if host
        else []
    )
    if not lacking:
        return None
    return finding(
        NO_VOTE,
        f"the quorum device {host} does not vote for {' and '.join(lacking)}, "
        "so the loss of a node would stop the database",
        "`corosync-qdevice-tool -s` there, and corosync-qnetd on the device; or take hadb:corosync:quorum_device out",
    )
