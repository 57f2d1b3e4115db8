"""Read and change the interfaces of the direct cables between the nodes.

Only the interfaces that the pillar names are touched, through what manages the node's network
(ifupdown, Netplan or systemd-networkd), and files that belong to hadb.
"""

import json
import socket
import tempfile
import time
from collections.abc import Collection
from pathlib import Path
from typing import Any

import salt.utils.path
import salt.utils.yaml

from hadb_core import files
from hadb_core.errors import CommandFailed, Refused, Unreadable
from hadb_core.heartbeat import (
    heartbeat_ifupdown,
    heartbeat_managers,
    heartbeat_networkd,
    heartbeat_plan,
    heartbeat_wanted,
)
from hadb_core.heartbeat.heartbeat_managers import IFUPDOWN, NETPLAN, NETWORKD
from hadb_core.pillar import interfaces
from hadb_core.process import Result, run

__virtualname__ = "heartbeat"

_INTERFACES = Path("/etc/network/interfaces")
_NET = "/sys/class/net"
_NETWORKD_AT_BOOT = Path("/etc/systemd/system/multi-user.target.wants/systemd-networkd.service")
_GENERATED = "/run/systemd/network/10-netplan-{}.network"
_CONFIGURED = 30  # s


def __virtual__() -> str:
    return __virtualname__


def facts() -> dict[str, Any]:
    """Internal. Return what is known about this node's interfaces, see :func:`hadb_core.heartbeat.heartbeat_plan.plan`.

    CLI Example:

    .. code-block:: bash

        salt 'db*' heartbeat.facts
    """
    links = heartbeat_plan.read_links(_json(["ip", "-json", "-details", "address", "show"]))
    manager, declared = _manager(links)
    if manager == IFUPDOWN and not heartbeat_ifupdown.reads_drop_ins(files.text(_INTERFACES)):
        raise Refused(
            f"{_INTERFACES} does not read /etc/network/interfaces.d",
            "add Debian's line `source /etc/network/interfaces.d/*` to it",
        )
    return {
        "manager": manager,
        "files": {str(path): files.text(path) for path in _own_files()[manager]},
        "links": links,
        "default_routes": sorted(_default_routes()),
        "declared": declared,
        "corosync_running": __salt__["corosync.running"](),
    }


def check(document: dict[str, Any]) -> list[dict[str, str]]:
    """Internal. Return why this node's ends of the direct cables cannot be configured, before anything is touched.

    document
        The merged settings, as ``hadb.document`` returns them.

    ``[{"found": ..., "remedy": ...}]``; nothing means that they can, or that the site configures them itself.

    CLI Example:

    .. code-block:: bash

        salt-call heartbeat.check "$(salt-call --out=json hadb.document | jq -c .local)"
    """
    here = socket.gethostname()
    settings = interfaces.heartbeat(document, here)
    if not settings["manage"] or here not in document["nodes"]:
        return []
    links = {name: node["links"] for name, node in document["nodes"].items()}
    try:
        heartbeat_plan.plan(facts(), heartbeat_wanted.wanted(here, links, settings))
    except Refused as refused:
        return [{"found": refused.reason, "remedy": refused.remedy}]
    return []


def write_file(path: str, text: str) -> None:
    """Internal. Put one of hadb's files in place; nothing is brought up or down by it.

    path, text
        The file and what goes into it; without a text it is removed.

    CLI Example:

    .. code-block:: bash

        salt db1 heartbeat.write_file /etc/network/interfaces.d/hadb-heartbeat "$TEXT"
    """

    def judge(draft: str) -> None:
        with tempfile.TemporaryDirectory(prefix="hadb-netplan-") as root:
            files.replace(root + path, files.text(draft), mode=0o600)
            _run(["netplan", "get", f"--root-dir={root}"])

    if not text:
        Path(path).unlink(missing_ok=True)
    elif path == heartbeat_networkd.NETPLAN:
        # Netplan complains about a file that others can read.
        files.replace(path, text, mode=0o600, judge=judge)
    else:
        files.replace(path, text)


def up(interface: str) -> None:
    """Internal. Bring an interface up as its file says, also when its manager thinks that it is up already.

    interface
        Its name.

    CLI Example:

    .. code-block:: bash

        salt db1 heartbeat.up vec1
    """
    manager, _ = _manager()
    if manager == IFUPDOWN:
        # A hand that removed the address did not tell ifupdown, hence --force.
        _run(["ifup", "--force", interface])
        return
    # Not `netplan apply`, which configures every interface anew and so takes the VIPs off theirs.
    is_new = files.changed(heartbeat_networkd.NETPLAN) > files.changed(_GENERATED.format(interface))
    if manager == NETPLAN and is_new:
        _run(["netplan", "generate"])
    _run(["systemctl", "start", "systemd-networkd"])
    _run(["networkctl", "reload"])
    if Path(_NET, interface).exists():
        _run(["networkctl", "reconfigure", interface])
    # It works in the background; the state looks again.
    deadline = time.monotonic() + _CONFIGURED
    while not _has_address(interface) and time.monotonic() < deadline:
        time.sleep(0.2)


def down(interface: str) -> None:
    """Internal. Take an interface down as its file says.

    interface
        Its name.

    CLI Example:

    .. code-block:: bash

        salt db1 heartbeat.down vec1
    """
    if _manager()[0] == IFUPDOWN:
        _run(["ifdown", "--force", interface])
    elif Path(_NET, interface, "bonding").exists():
        _run(["ip", "link", "delete", interface])
    else:
        _run(["ip", "address", "flush", "dev", interface])


def link_up(interface: str) -> None:
    """Internal. Switch an interface on that has its address but is off.

    interface
        Its name.

    CLI Example:

    .. code-block:: bash

        salt db1 heartbeat.link_up vec1
    """
    _run(["ip", "link", "set", "dev", interface, "up"])


def enslave(bond: str, interface: str) -> None:
    """Internal. Put an interface (back) into a bond.

    bond, interface
        Their names.

    CLI Example:

    .. code-block:: bash

        salt db1 heartbeat.enslave bond1 vec1
    """
    # The kernel takes only an interface that is off.
    _run(["ip", "link", "set", "dev", interface, "down"])
    _run(["ip", "link", "set", "dev", interface, "master", bond])


def bond_options(bond: str, options: dict[str, str]) -> None:
    """Internal. Set options of a bond that is up.

    bond
        Its name.
    options
        Kernel name -> value; the mode cannot be changed this way.

    CLI Example:

    .. code-block:: bash

        salt db1 heartbeat.bond_options bond1 '{arp_interval: 200}'
    """
    # On the command line a number arrives as one.
    words = [str(word) for pair in options.items() for word in pair]
    _run(["ip", "link", "set", "dev", bond, "type", "bond", *words])


def _own_files() -> dict[str, list[Path]]:
    """Return the files that hadb has written, by manager."""
    patterns = {
        IFUPDOWN: heartbeat_ifupdown.PATH,
        NETPLAN: heartbeat_networkd.NETPLAN,
        NETWORKD: f"{heartbeat_networkd.NETWORKD}-*",
    }
    return {manager: sorted(Path(one).parent.glob(Path(one).name)) for manager, one in patterns.items()}


def _manager(links: Collection[str] = ()) -> tuple[str, dict[str, str]]:
    """Return who gets the cables, and the file of each interface that any of them knows from elsewhere.

    Raises :class:`~hadb_core.errors.Refused` when none of them manages this node's network.
    """
    ours, which = _own_files(), salt.utils.path.which

    def others(manager: str, beside: str, pattern: str) -> dict[str, str]:
        found = sorted(Path(beside).parent.glob(pattern))
        return {str(file): files.text(file) for file in found if file.is_file() and file not in ours[manager]}

    of_ifupdown = {
        str(_INTERFACES): files.read(_INTERFACES) or "",
        **others(IFUPDOWN, heartbeat_ifupdown.PATH, "*"),
    }
    declared = {
        IFUPDOWN: {
            name: file for file, text in of_ifupdown.items() for name in heartbeat_ifupdown.declared(text)
        },
        NETPLAN: {
            name: file
            for file, text in others(NETPLAN, heartbeat_networkd.NETPLAN, "*.yaml").items()
            for name in heartbeat_networkd.declared_by_netplan(salt.utils.yaml.safe_load(text), links)
        },
        NETWORKD: {
            name: file
            for file, text in others(NETWORKD, heartbeat_networkd.NETWORKD, "*.net[wd]*").items()
            for name in heartbeat_networkd.declared_by_networkd(text)
        },
    }
    is_usable = {
        IFUPDOWN: _INTERFACES.exists() and which("ifup"),
        NETPLAN: (declared[NETPLAN] or ours[NETPLAN]) and which("netplan"),
        NETWORKD: _NETWORKD_AT_BOOT.is_symlink(),
    }
    usable = [name for name, known in is_usable.items() if known]
    everywhere = {name: file for manager in usable for name, file in declared[manager].items()}
    return heartbeat_managers.chosen(usable, ours, declared), everywhere


def _has_address(interface: str) -> bool:
    shown = ["ip", "-oneline", "address", "show", "dev", interface, "scope", "global"]
    return Path(_NET, interface).exists() and bool(_run(shown).out)


def _default_routes() -> set[str]:
    routes = []
    for family in ("-4", "-6"):
        # Without IPv6 in the kernel `ip -6` ends with 1 or prints nothing; both mean no such route.
        out = _run(
            ["ip", family, "-json", "route", "show", "default"], answers=(0, 1, 2) if family == "-6" else (0,)
        ).out
        routes += json.loads(out or "[]")
    hops = [hop for route in routes for hop in (route, *route.get("nexthops", ()))]
    return {hop["dev"] for hop in hops if "dev" in hop}


def _json(argv: list[str]) -> Any:
    out = _run(argv).out
    try:
        return json.loads(out)
    except ValueError:
        raise Unreadable(" ".join(argv), "not JSON", out[:200]) from None


def _run(argv: list[str], answers: tuple[int, ...] = (0,)) -> Result:
    program = salt.utils.path.which(argv[0])
    if not program:
        raise CommandFailed(argv, 127, err=f"{argv[0]} is not installed")
    return run(__salt__["cmd.run_all"], argv, answers=answers, timeout=60)
