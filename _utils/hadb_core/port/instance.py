"""Where the server of this node listens, and which processes have its port."""

from __future__ import annotations

import fcntl
import json
import mmap
import os

from hadb_core import AGENT_STATE

STATE = os.environ.get("HADB_AGENT_STATE", AGENT_STATE)
HOLDER_FILE = f"{STATE}/port.holder"
CUT_OFF_FILE = f"{STATE}/port.cut-off"
HOLDER_NAME = "hadb-port"
_SERVER_FILE = f"{STATE}/db-server.pid"
_HUNG_FILE = f"{STATE}/db-server.hung"
_SETTINGS = os.environ.get("HADB_SETTINGS", "/etc/hadb/monitor.json")
_AGENT = f"{os.environ.get('OCF_ROOT', '/usr/lib/ocf')}/resource.d/hadb/server"


class Instance:
    """What the monitor's settings and the server's option file say."""

    def __init__(self) -> None:
        self._installed = _installed()
        settings = json.loads(_text(_SETTINGS))
        self._has_stock_agents = settings.get("agents") == "stock"
        self._database = settings["database"]
        self.vips: list[str] = [address for address, _ in settings["vips"].values()]
        self._mount_point: str = settings["mount_point"]
        self.socket: str = self._database["socket"]
        # hadb writes the option file, so each line is `name = value` in one spelling.
        lines = (line.partition("=") for line in _text(self._database["config_file"]).splitlines())
        options = {
            name.strip().removeprefix("loose_"): value.partition("#")[0].strip() for name, _, value in lines
        }
        self.port = int(options["port"])
        self.extra_port = int(options.get("extra_port", 0))
        self._bind_address = options["bind_address"]

    def endpoints(self) -> list[tuple[str, int]]:
        """Return the addresses and ports that the server would listen on."""
        addresses = ("0.0.0.0", "::") if self._bind_address == "*" else (self._bind_address,)
        return [(address, port) for port in (self.port, self.extra_port) if port for address in addresses]

    def takes_sockets(self) -> bool:
        """Return whether the next server is given sockets: MariaDB since 10.6, with systemd, by hadb's agent."""
        if self._database["flavour"] != "mariadb" or self._has_stock_agents:
            return False
        binary = self._database["binary"]
        program = binary if os.path.exists(binary) else f"{binary.removesuffix('mysqld')}mariadbd"
        with open(program, "rb") as file, mmap.mmap(file.fileno(), 0, prot=mmap.PROT_READ) as content:
            return content.find(b"sd_listen_fds") >= 0

    def is_outdated(self) -> bool:
        """Return whether the settings or the server's agent have been replaced since they were read."""
        return _installed() != self._installed

    def is_served(self) -> bool:
        """Return whether a server answers. Its Unix socket has its name only for that time."""
        return bool(server()) and os.path.exists(self.socket)

    def has_lost_its_volume(self) -> bool:
        """Return whether the LUNs were given up or an agent's write was refused. The node is about to be fenced."""
        return any(os.path.exists(f"{STATE}/{name}") for name in ("storage-given-up", "volume-failed"))

    def may_run(self) -> bool:
        """Return whether a server of this database can be running here, also one that was started by hand."""
        mounts = (line.split() for line in _text("/proc/self/mounts").splitlines())
        return bool(server()) or any(mount[1] == self._mount_point for mount in mounts)


def server() -> int:
    """Return the process that ocf:hadb:server has started, 0 where it has ended."""
    return _process(_SERVER_FILE)[0]


def server_hangs() -> bool:
    """Return whether the monitor of ocf:hadb:server has found the running server hung."""
    return _process(_HUNG_FILE)[0] == server() != 0


def leaving() -> list[str]:
    """Return the VIPs that ocf:hadb:address is stopping."""
    names = os.listdir(STATE) if os.path.isdir(STATE) else []
    return [name.removesuffix(".leaving") for name in names if name.endswith(".leaving")]


def gate_file(vip: str) -> str:
    """Return the file that exists while a drain drops a VIP's SYNs."""
    return f"{STATE}/{vip}.gate"


def is_gated(vip: str) -> bool:
    """Return whether a drain drops the SYNs for a VIP."""
    return os.path.exists(gate_file(vip))


def detach() -> None:
    """Let this process outlast the action of the agent that has started it."""
    os.setsid()
    os.chdir("/")
    # Pacemaker waits for whoever has an agent's pipes.
    nothing = os.open(os.devnull, os.O_RDWR)
    for number in (0, 1, 2):
        os.dup2(nothing, number)


def holder() -> int:
    """Return the process that holds the port, 0 where there is none."""
    pid, name = _process(HOLDER_FILE)
    return pid if name == HOLDER_NAME else 0


def is_held() -> bool:
    """Return whether a listener that was just seen can be the holder's, which listens before its number is noted."""
    try:
        turn = os.open(STATE, os.O_RDONLY)
    except FileNotFoundError:
        return False
    try:
        # Whoever starts a holder has this lock until the number is noted.
        fcntl.flock(turn, fcntl.LOCK_SH | fcntl.LOCK_NB)
    except BlockingIOError:
        return True
    finally:
        os.close(turn)
    return bool(holder())


def _installed() -> list[int]:
    return [os.stat(path).st_mtime_ns for path in (_SETTINGS, _AGENT) if os.path.exists(path)]


def _process(file: str) -> tuple[int, str]:
    try:
        pid = int(_text(file))
        name, _, rest = _text(f"/proc/{pid}/stat").partition("(")[2].rpartition(") ")
    except (OSError, ValueError):
        return 0, ""
    return (0, "") if rest.startswith("Z") else (pid, name)


def _text(path: str) -> str:
    with open(path, encoding="utf-8", errors="replace") as file:
        return file.read()
