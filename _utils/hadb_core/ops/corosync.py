"""Ask and steer the Corosync that runs on this node, as ``corosync.status``, ``corosync.reload``, ..."""

from __future__ import annotations

import hashlib
from collections.abc import Callable
from pathlib import Path
from typing import Any

from hadb_core.checks import fresh, heartbeat
from hadb_core.corosync import corosync_conf, corosync_plan, corosync_runtime
from hadb_core.errors import CommandFailed, Refused, Unreadable
from hadb_core.host import Host, remote
from hadb_core.ops import corosync_files
from hadb_core.process import Result, run

# systemd removes its directory when the daemon ends, however it does.
_DEVICE_RUNS = "/run/corosync-qdevice/corosync-qdevice.sock"


def installed(host: Host) -> bool:
    """Return whether the program ``corosync`` is there."""
    return bool(host.find("corosync"))


def running(host: Host) -> bool:
    """Return whether Corosync runs on this node, whoever started it.

    The process table is asked and not Corosync, because one that hangs is running too. A blank node has no
    Corosync, and perhaps not even pgrep.
    """
    return installed(host) and _run(host, ["pgrep", "-x", "corosync"], answers=(0, 1)).code == 0


@remote("corosync.pending")
def pending(host: Host) -> dict[str, Any]:
    """Return what the file says and the running Corosync does not do yet.

    ``{"running": True, "version": "3.1.9", "file": "<sha256>", "impact": "none" | "reload" | "restart", "changes":
    {path: {"old": ..., "new": ...}}}``. The version is that of the running program, which may be older than the installed
    one. ``device_due`` is added where ``corosync-qdevice`` has to start or to end. When Corosync does not run nothing is pending.
    """
    text = corosync_files.configuration(host)
    facts: dict[str, Any] = {
        "running": running(host),
        "file": None if text is None else hashlib.sha256(text.encode()).hexdigest(),
    }
    changes = []
    if facts["running"]:
        if text is None:
            raise Unreadable("corosync.conf", "there is no such file, but Corosync runs")
        changes = corosync_runtime.pending(_cmap(host, "icmap"), corosync_conf.parse(text))
        facts["version"] = _version(host)
        has_device = "quorum.device.model" in corosync_conf.flatten(corosync_conf.parse(text))
        if has_device != Path(_DEVICE_RUNS).exists():
            facts["device_due"] = True
    return {
        **facts,
        "impact": corosync_plan.impact(changes),
        "changes": {change.path: {"old": change.old, "new": change.new} for change in changes},
    }


@remote("corosync.reload")
def reload(host: Host) -> None:
    """Make Corosync read its file again, **on every node of the cluster** (corosync-cfgtool(8), ``-R``).

    Refused while the file asks for something that only a restart can do. Raises an error when Corosync does not take
    the file. Both nodes must run the same version of Corosync; the state ``corosync.loaded`` looks at that first.
    """
    found = pending(host)
    if not found["running"]:
        raise Refused("Corosync is not running on this node", "run it on a node where it is")
    if found["impact"] == corosync_plan.RESTART:
        raise Refused(
            f"Corosync needs a restart on both nodes for {', '.join(found['changes'])}",
            "in a maintenance window run `crm cluster stop` on both nodes, then `crm cluster start`",
        )
    corosync_files.check(host, corosync_files.configuration(host) or "")
    argv = ["corosync-cfgtool", "-R"]
    told = _run(host, argv)
    # Since 3.1.9 it ends with 0 after most failures; "Done" is what it prints of a success, and only then.
    if "Done" not in told.out.split():
        raise CommandFailed(argv, told.code, told.out, told.err)


@remote("corosync.membership")
def membership(host: Host) -> dict[str, Any]:
    """Return who is in the cluster and over which links, as this node sees it.

    ``{"running": False}`` when Corosync does not run, else see
    :func:`hadb_core.corosync.corosync_runtime.membership`. Raises an error when Corosync runs and does not answer.
    """
    if not running(host):
        return {"running": False}
    quorate = _quorumtool(host).code == 0
    return _read(
        host, corosync_runtime.membership, _cmap(host, "icmap"), _cmap(host, "stats"), quorate=quorate
    )


def status(host: Host) -> dict[str, Any]:
    """Return everything that Corosync says about itself: who is in the cluster, links, ring and quorum.

    ``{"running": False}`` when Corosync does not run, else what ``membership`` returns and ``ring_id``, ``votes``
    (``expected``, ``highest_expected``, ``total``, ``quorum``), ``flags``, ``token_lost`` (how often since its
    start) and ``version``; each link's ``peers`` have ``connected``, ``mtu`` (bytes), ``latency``
    (microseconds) and ``down_count``. Raises an error when Corosync runs and does not answer.
    """
    if not running(host):
        return {"running": False}
    found = _read(
        host, corosync_runtime.status, _cmap(host, "icmap"), _cmap(host, "stats"), _quorumtool(host).out
    )
    return {**found, "version": _version(host)}


def _quorumtool(host: Host) -> Result:
    # corosync-quorumtool(8): 0 quorate, 2 not quorate; 1 is an error and no answer.
    return _run(host, ["corosync-quorumtool", "-s"], answers=(0, 2))


def _cmap(host: Host, name: str) -> corosync_runtime.Cmap:
    return _read(host, corosync_runtime.parse_cmap, _run(host, ["corosync-cmapctl", "-m", name]).out)


def _version(host: Host) -> str:
    """Return the version of the Corosync that runs; an upgrade leaves the old one running."""
    running = _run(host, ["pgrep", "-x", "corosync"], answers=(0, 1)).out.split()
    program = f"/proc/{running[0]}/exe" if running else "corosync"
    # "Corosync Cluster Engine, version '3.1.9'", and a copyright.
    said = run(host.run_all, [program, "-v"], timeout=30).out
    return said.partition("version ")[2].partition("\n")[0].strip("' ")


def _read(host: Host, reader: Callable[..., dict[str, Any]], *said: Any, **told: Any) -> dict[str, Any]:
    """Return what a reader makes of the tools' output; when it cannot, the error names the version."""
    try:
        return reader(*said, **told)
    except Unreadable as error:
        raise error.of(f"Corosync {_version(host)}") from error


def _run(host: Host, argv: list[str], answers: tuple[int, ...] = (0,)) -> Result:
    if not host.find(argv[0]):
        raise CommandFailed(argv, 127, err=f"{argv[0]} is not installed")
    # A hanging Corosync hangs its tools; 30 s is ten token times at the default of 3 s.
    return run(host.run_all, argv, answers=answers, timeout=30)


def unfit(host: Host, document: dict[str, Any]) -> list[dict[str, Any]]:
    """Return what is wrong with the links between the nodes, for the check ``takeover``.

    document
        The merged settings, as ``hadb.document`` returns them.

    ``[{"found": ..., "remedy": ..., "warning": True}]``: links that are down by number, interface and address, and changes
    of corosync.conf that wait for a restart. Nothing means that all is well, or that Corosync does not run here.
    """
    return fresh.findings(host.run_all, document, only=heartbeat)


def saved(host: Host) -> dict[str, str | None]:
    """Return the SHA-256 of what Corosync will start with: ``{"corosync.conf": ..., "authkey": ...}``.

    Both have to be the same on both nodes, or a node that restarts cannot join.
    """
    text = corosync_files.configuration(host)
    return {
        "corosync.conf": None if text is None else hashlib.sha256(text.encode()).hexdigest(),
        "authkey": corosync_files.authkey_fingerprint(host),
    }
