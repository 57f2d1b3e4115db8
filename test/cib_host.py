"""A node that has Pacemaker's tools wherever a test runs its commands."""

from __future__ import annotations

from hadb_core.host import Host
from hadb_core.process import RunAll


def with_pacemaker(run_all: RunAll) -> Host:
    """Return db1, with the programs in the places where Debian has them."""
    return Host(
        run_all=run_all,
        find=lambda program: None if program.startswith("/usr/libexec") else program,
        minion_id="db1",
    )
