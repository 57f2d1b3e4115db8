"""Read and change the interfaces of the direct cables between the nodes.

Only the interfaces that the pillar names are touched, through what manages the node's network
(ifupdown, Netplan or systemd-networkd), and files that belong to hadb.
"""

from __future__ import annotations

import json
import socket
import tempfile
from collections.abc import Collection, Mapping
from pathlib import Path
from typing import Any

from hadb_core import files, waiting
from hadb_core.errors import CommandFailed, Refused, Unreadable
from hadb_core.heartbeat import (
    heartbeat_ifupdown,
    heartbeat_managers,
    heartbeat_networkd,
    heartbeat_plan,
    heartbeat_wanted,
)
from hadb_core.heartbeat.heartbeat_managers import IFUPDOWN, NETPLAN, NETWORKD
from hadb_core.host import Host
from hadb_core.ops import corosync_program
from hadb_core.pillar import interfaces
from hadb_core.process import Result
from hadb_core.settings import Document

_INTERFACES = Path("/etc/network/interfaces")
_NET = "/sys/class/net"
_NETWORKD_AT_BOOT = Path("/etc/systemd/system/multi-user.target.wants/systemd-networkd.service")
_ROOT = Path("/")
_ADDRESS_SECONDS = 30


def facts(host: Host) -> heartbeat_plan.Network:
    """Return what the plan has to know of this node's interfaces."""
    links = heartbeat_plan.read_links(_json(host, "ip", "-json", "-details", "address", "show"))
    corosync_runs, unknown = corosync_program.running(host), []
    try:
        declared = _declared(host)
    except (Refused, CommandFailed) as error:
        if not (corosync_runs and any(_own_files().values())):
            raise
        declared, unknown = {name: {} for name in heartbeat_managers.MANAGERS}, [str(error)]
    manager = _manager(host, declared)
    if manager == IFUPDOWN and not heartbeat_ifupdown.reads_drop_ins(files.text(_INTERFACES)):
        raise Refused(
            f"{_INTERFACES} does not read /etc/network/interfaces.d",
            "add Debian's line `source /etc/network/interfaces.d/*` to it",
        )
    return {
        "manager": manager,
        "files": {str(path): files.text(path) for path in _own_files()[manager]},
        "links": links,
        "default_routes": sorted(_default_routes(host)),
        "declared": declared[IFUPDOWN] | declared[NETPLAN],
        "applied": declared[NETWORKD],
        "corosync_running": corosync_runs,
        "unknown": unknown,
    }


def check(host: Host, document: Document) -> list[heartbeat_plan.Obstacle]:
    """Return why this node's ends of the direct cables cannot be configured. Nothing is touched."""
    here = socket.gethostname()
    settings = interfaces.heartbeat(document, here)
    if not settings["manage"] or here not in document["nodes"]:
        return []
    links = {name: node["links"] for name, node in document["nodes"].items()}
    try:
        plan = heartbeat_plan.plan(facts(host), heartbeat_wanted.wanted(here, links, settings))
    except Refused as refused:
        return [{"found": refused.reason, "remedy": refused.remedy}]
    return [{"found": remark, "remedy": "", "warning": True} for remark in plan.remarks]


def write_file(host: Host, path: str, text: str) -> None:
    """Put one of hadb's files in place, or remove it where the text is empty. No interface notices."""
    if not text:
        Path(path).unlink(missing_ok=True)
    elif path == heartbeat_networkd.NETPLAN:
        _merged_by_netplan(host, text)
        # Netplan complains about a file that others can read.
        files.replace(path, text, mode=0o600)
    else:
        files.replace(path, text)


def up(host: Host, interface: str) -> None:
    """Bring an interface up as its file says, also when its manager thinks that it is up already."""
    manager = _manager(host)
    if manager == IFUPDOWN:
        # A hand that removed the address did not tell ifupdown, hence --force.
        _run(host, "ifup", "--force", interface)
        return
    # Not `netplan apply`, which configures every interface anew and so takes the VIPs off theirs.
    generated = heartbeat_networkd.netplan_unit(interface)
    if manager == NETPLAN and files.changed(heartbeat_networkd.NETPLAN) > files.changed(generated):
        _run(host, "netplan", "generate")
    _run(host, "systemctl", "start", "systemd-networkd")
    _run(host, "networkctl", "reload")
    if Path(_NET, interface).exists():
        _run(host, "networkctl", "reconfigure", interface)
    # It works in the background; the state looks again.
    for _ in waiting.polls(within=_ADDRESS_SECONDS, pause=0.2):
        if _has_address(host, interface):
            return


def down(host: Host, interface: str) -> None:
    """Take an interface down as its file says."""
    if _manager(host) == IFUPDOWN:
        _run(host, "ifdown", "--force", interface)
    elif Path(_NET, interface, "bonding").exists():
        _run(host, "ip", "link", "delete", interface)
    else:
        _run(host, "ip", "address", "flush", "dev", interface)


def link_up(host: Host, interface: str) -> None:
    """Switch an interface on that has its address but is off."""
    _run(host, "ip", "link", "set", "dev", interface, "up")


def enslave(host: Host, bond: str, interface: str) -> None:
    """Put an interface (back) into a bond."""
    # The kernel takes only an interface that is off.
    _run(host, "ip", "link", "set", "dev", interface, "down")
    _run(host, "ip", "link", "set", "dev", interface, "master", bond)


def bond_options(host: Host, bond: str, options: Mapping[str, str]) -> None:
    """Set options of a bond that is up, by their kernel names. The mode cannot be changed this way."""
    words = [word for pair in options.items() for word in pair]
    _run(host, "ip", "link", "set", "dev", bond, "type", "bond", *words)


def _own_files() -> dict[str, list[Path]]:
    """Return the files that hadb has written, by manager."""
    patterns = {
        IFUPDOWN: heartbeat_ifupdown.PATH,
        NETPLAN: heartbeat_networkd.NETPLAN,
        NETWORKD: f"{heartbeat_networkd.NETWORKD}-*",
    }
    return {manager: sorted(Path(glob).parent.glob(Path(glob).name)) for manager, glob in patterns.items()}


def _manager(host: Host, declared: Mapping[str, Mapping[str, str]] | None = None) -> str:
    """Return who gets the cables; once hadb has written a file, that decides and nobody is asked.

    Raises :class:`~hadb_core.errors.Refused` when none of them manages this node's network.
    """
    ours, usable = _own_files(), _usable_managers(host)
    if declared is None:
        declared = {name: {} for name in usable} if any(ours.values()) else _declared(host)
    return heartbeat_managers.chosen(usable, ours, declared)


def _usable_managers(host: Host) -> list[str]:
    is_usable = {
        IFUPDOWN: _INTERFACES.exists() and host.find("ifup"),
        NETPLAN: _netplan_files() and host.find("netplan"),
        NETWORKD: _NETWORKD_AT_BOOT.is_symlink(),
    }
    return [name for name, usable in is_usable.items() if usable]


def _declared(host: Host) -> dict[str, dict[str, str]]:
    """Return, by manager, where each interface is configured."""
    usable, own = _usable_managers(host), Path(heartbeat_ifupdown.PATH)
    of_ifupdown = [_INTERFACES, *sorted(own.parent.glob("*"))] if IFUPDOWN in usable else []
    return {
        IFUPDOWN: {
            name: str(file)
            for file in of_ifupdown
            if file.is_file() and file != own
            for name in heartbeat_ifupdown.declared(files.text(file))
        },
        NETPLAN: _declared_by_netplan(host) if NETPLAN in usable else {},
        NETWORKD: _applied_by_networkd(host) if NETPLAN in usable or NETWORKD in usable else {},
    }


def _declared_by_netplan(host: Host) -> dict[str, str]:
    try:
        return heartbeat_networkd.declared_by_netplan(_merged_by_netplan(host))
    except Refused:
        # A VLAN of the site on hadb's bond is valid only with hadb's file. Any other fault is raised again.
        _merged_by_netplan(host, _netplan_files().get(heartbeat_networkd.NETPLAN, ""))
        return {}


def _netplan_files() -> dict[str, str]:
    """Return the text of each by its path."""
    found = (file for top in ("lib", "etc", "run") for file in _ROOT.glob(f"{top}/netplan/*.yaml"))
    return {f"/{file.relative_to(_ROOT)}": files.text(file) for file in found if file.is_file()}


def _merged_by_netplan(host: Host, ours: str = "") -> Mapping[str, object] | None:
    """Return what Netplan makes of the site's files, with this text in the place of hadb's."""
    texts = _netplan_files() | {heartbeat_networkd.NETPLAN: ours}
    with tempfile.TemporaryDirectory(prefix="hadb-netplan-") as root:
        for path in filter(texts.get, texts):
            files.replace(root + path, texts[path], mode=0o600)
        result = _run(host, "netplan", "get", f"--root-dir={root}", answers=(0, 1))
    # Netplan 1.1 exits with 0 also after an error.
    if result.code or "Command failed" in result.err:
        why = " ".join(result.err.replace(root, "").split())
        raise Refused(f"Netplan does not accept its files: {why}", "correct that; `netplan get` checks it")
    # Salt brings it; the node's own Python may lack it.
    import yaml

    return yaml.safe_load(result.out)


def _applied_by_networkd(host: Host) -> dict[str, str]:
    """Return the file that networkd applies to each interface. One that does not run is asked after its start."""
    if _run(host, "systemctl", "--quiet", "is-active", "systemd-networkd", answers=(0, 3, 4)).code:
        return {}
    links = _json(host, "networkctl", "--json=short", "list")["Interfaces"]
    return {
        link["Name"]: link["NetworkFile"]
        for link in links
        if link.get("NetworkFile") and link["AdministrativeState"] != "unmanaged"
    }


def _has_address(host: Host, interface: str) -> bool:
    argv = ("ip", "-oneline", "address", "show", "dev", interface, "scope", "global")
    return Path(_NET, interface).exists() and bool(_run(host, *argv).out)


def _default_routes(host: Host) -> set[str]:
    routes = []
    for family in ("-4", "-6"):
        # Without IPv6 in the kernel `ip -6` ends with 1 or prints nothing; both mean no such route.
        answers = (0, 1, 2) if family == "-6" else (0,)
        out = _run(host, "ip", family, "-json", "route", "show", "default", answers=answers).out
        routes += json.loads(out or "[]")
    hops = [hop for route in routes for hop in (route, *route.get("nexthops", ()))]
    return {hop["dev"] for hop in hops if "dev" in hop}


def _json(host: Host, *argv: str) -> Any:
    out = _run(host, *argv).out
    try:
        return json.loads(out)
    except ValueError:
        raise Unreadable(" ".join(argv), "not JSON", out[:200]) from None


def _run(host: Host, *argv: str, answers: Collection[int] = (0,)) -> Result:
    host.require(*argv)
    return host.run(*argv, answers=answers, timeout=60)
