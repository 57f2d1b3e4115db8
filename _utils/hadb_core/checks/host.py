"""Checks of what the host brings along: its multipath settings, its LVM, its unattended upgrades, its kdump."""

from __future__ import annotations

import re
from collections.abc import Iterator, Mapping
from typing import Any

from hadb_core import MANAGED, files, process
from hadb_core.checks.node import Node
from hadb_core.effects import block, multipath_trial
from hadb_core.errors import Refused
from hadb_core.findings import Finding, finding, first_few
from hadb_core.process import RunAll, run
from hadb_core.storage import lvm_site, multipath_carried, multipath_config, multipath_site

CRASH_KERNEL = "/sys/kernel/kexec_crash_loaded"


def multipath(node: Node) -> Iterator[Finding]:
    """No file of the site overrules hadb's multipath.conf."""
    content = files.read(multipath_config.PATH) or ""
    if node.multipath and content.startswith(MANAGED):
        try:
            multipath_trial.check(node.run_all, content)
        except multipath_site.Overruled as overruled:
            yield finding("multipath-overruled", overruled.reason, overruled.remedy)


def lvm(node: Node) -> Iterator[Finding]:
    """LVM leaves the volume inactive at boot."""
    return (finding("lvm-old", one.reason, one.remedy) for one in _of_lvm(node.run_all))


def updates(node: Node) -> Iterator[Finding]:
    """No update is waiting that unattended upgrades leave alone."""
    if not process.find("unattended-upgrade"):
        return
    blacklist = ["apt-config", "dump", "--format=%v%n", "Unattended-Upgrade::Package-Blacklist"]
    patterns = run(node.run_all, blacklist).out.split()
    planned = run(node.run_all, ["apt-get", "--simulate", "dist-upgrade"]).out
    offered = re.findall(r"^Inst (\S+) \[", planned, re.MULTILINE)
    if waiting := sorted(name for name in offered if any(re.match(one, name) for one in patterns)):
        yield finding(
            "updates-waiting",
            f"unattended upgrades leave out the updates of {first_few(waiting)}",
            "`salt-run hadb.maintain upgrade=True` installs them, one node at a time",
        )


def crash_kernel(node: Node) -> Iterator[Finding]:
    """Nobody counts on a dump that fencing would cut off."""
    if files.stripped(CRASH_KERNEL) == "1":
        yield finding(
            "kdump-cut-off",
            f"{node.name} has a crash kernel loaded, but after a panic it is fenced before that can save a dump",
            "record panics with pstore, netconsole or a serial console: docs/runbook.md#kdump-cut-off",
        )


def refusals(run_all: RunAll, document: Mapping[str, Any]) -> Iterator[Refused]:
    """Yield why a new cluster cannot be built here, as far as the programs are installed to tell."""
    yield from _of_lvm(run_all)
    if (settings := document["storage"]["multipath"])["manage"]:
        shared = multipath_config.shared(document)
        carried = multipath_carried.carried(files.read(multipath_config.PATH) or "", shared)
        try:
            multipath_trial.check(run_all, multipath_config.render(shared, settings), carried)
        except Refused as refused:
            yield refused


def _of_lvm(run_all: RunAll) -> Iterator[Refused]:
    if process.find("lvm") and not block.is_lvm_able(run_all):
        yield lvm_site.too_old()
