"""Whether the quorum device votes, where there is one: without it neither node has quorum alone."""

from __future__ import annotations

import contextlib
import time

from hadb_core import files
from hadb_core.corosync import corosync_conf, quorum
from hadb_core.errors import HadbError
from hadb_core.notices import NO_VOTE, OF_COROSYNC, Notice
from hadb_core.process import directly, run

_LOOK = 5  # s


class Votes:
    """Has what is wrong with the device's vote."""

    def __init__(self) -> None:
        self.notice: Notice | None = None

    def run(self) -> None:
        """Work for ever."""
        before = None
        while True:
            with contextlib.suppress(HadbError, OSError):
                found = _look()
                # Each change of the membership takes the vote away for a moment.
                self.notice, before = found if before else None, found
            time.sleep(_LOOK)


def _look() -> Notice | None:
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
    return Notice(
        NO_VOTE,
        f"the quorum device {host} does not vote for {' and '.join(lacking)}, "
        "so the loss of a node would stop the database",
        "`corosync-qdevice-tool -s` there, and corosync-qnetd on the device; or take hadb:corosync:quorum_device out",
    )
