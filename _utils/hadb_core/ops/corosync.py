"""Ask the Corosync that runs on this node, and make it read its file again. Nothing here starts or stops it."""

from __future__ import annotations

import contextlib
import hashlib
from collections.abc import Iterator
from pathlib import Path

from hadb_core.corosync import corosync_conf, corosync_plan, corosync_runtime
from hadb_core.corosync.corosync_runtime import Membership, Pending, Saved, Status
from hadb_core.errors import CommandFailed, Refused, Unreadable
from hadb_core.host import Host, remote
from hadb_core.ops import corosync_config, corosync_key, corosync_program
from hadb_core.process import Result

# systemd removes its directory when the daemon ends, however it does.
_DEVICE_SOCKET = "/run/corosync-qdevice/corosync-qdevice.sock"


@remote("corosync.pending")
def pending(host: Host) -> Pending:
    """Return what the file says and the running Corosync does not do yet."""
    text = corosync_config.configuration()
    if not corosync_program.running(host):
        return {"running": False, "file": _fingerprint(text), "impact": corosync_plan.NONE, "changes": {}}
    if text is None:
        raise Unreadable("corosync.conf", "there is no such file, but Corosync runs")
    icmap, tree = _cmap(host, "icmap"), corosync_conf.parse(text)
    changes = corosync_runtime.pending(icmap, tree)
    result: Pending = {
        "running": True,
        "file": _fingerprint(text),
        "version": corosync_program.version(host),
        "impact": corosync_plan.impact(changes),
        "changes": {change.path: {"old": change.old, "new": change.new} for change in changes},
    }
    wants_device = "quorum.device.model" in corosync_conf.flatten(tree)
    if wants_device != Path(_DEVICE_SOCKET).exists():
        result["device_due"] = True
    return result


@remote("corosync.reload")
def reload(host: Host) -> None:
    """Make Corosync read its file again, on every node of the cluster. Refused where only a restart would do."""
    waiting = pending(host)
    if not waiting["running"]:
        raise Refused("Corosync is not running on this node", "run it on a node where it is")
    if waiting["impact"] == corosync_plan.RESTART:
        raise Refused(
            f"Corosync needs a restart on both nodes for {', '.join(waiting['changes'])}",
            "in a maintenance window run `crm cluster stop` on both nodes, then `crm cluster start`",
        )
    corosync_config.check(host, corosync_config.configuration() or "")
    argv = ["corosync-cfgtool", "-R"]
    result = corosync_program.run_tool(host, *argv)
    # Since 3.1.9 it ends with 0 after most failures; "Done" is what it prints of a success, and only then.
    if "Done" not in result.out.split():
        raise CommandFailed(argv, result.code, result.out, result.err)


def membership(host: Host) -> Membership:
    """Return who is in the cluster and over which links, as this node sees it."""
    if not corosync_program.running(host):
        return {"running": False}
    quorate = _quorumtool(host).code == 0
    icmap, stats = _cmap(host, "icmap"), _cmap(host, "stats")
    with _naming_version(host):
        return corosync_runtime.membership(icmap, stats, quorate=quorate)


def status(host: Host) -> Status:
    """Return the membership with all that Corosync knows of links, ring and quorum."""
    if not corosync_program.running(host):
        return {"running": False}
    icmap, stats, quorum = _cmap(host, "icmap"), _cmap(host, "stats"), _quorumtool(host).out
    with _naming_version(host):
        result = corosync_runtime.status(icmap, stats, quorum)
    result["version"] = corosync_program.version(host)
    return result


def saved(host: Host) -> Saved:
    """Return the fingerprints of what Corosync will start with. A node with others than its peer cannot join."""
    return {
        "corosync.conf": _fingerprint(corosync_config.configuration()),
        "authkey": corosync_key.authkey_fingerprint(host),
    }


def _fingerprint(text: str | None) -> str | None:
    return None if text is None else hashlib.sha256(text.encode()).hexdigest()


def _quorumtool(host: Host) -> Result:
    # corosync-quorumtool(8): 0 quorate, 2 not quorate; 1 is an error and no answer.
    return corosync_program.run_tool(host, "corosync-quorumtool", "-s", answers=(0, 2))


def _cmap(host: Host, name: str) -> corosync_runtime.Cmap:
    output = corosync_program.run_tool(host, "corosync-cmapctl", "-m", name).out
    with _naming_version(host):
        return corosync_runtime.parse_cmap(output)


@contextlib.contextmanager
def _naming_version(host: Host) -> Iterator[None]:
    """Let an error about output that cannot be read name the version of the running Corosync."""
    try:
        yield
    except Unreadable as error:
        raise error.of(f"Corosync {corosync_program.version(host)}") from error
