"""What runs on a node and says, many times a second, what the node holds. Forks nothing, writes nothing.

Sent to the node as ``python3 -c THIS SETTINGS``; settings are ``{mount, volume, addresses, interval}``.
Each line is ``[monotonic, boot, mounted, volume, server, [addresses]]``.
"""

import json
import os
import re
import socket
import sys
import time

SERVERS = ("mariadbd", "mysqld")
ERRANDS = {"--bootstrap", "--version", "--help", "--validate-config"}
# A process can become the server by exec only soon after it appeared; after as many looks it is taken as known.
LOOKS = 20
# For as many seconds, where looks are closer.
SOON = 1.4
# Except those of hadb's agent, which need seconds until their exec on a busy node.
LAUNCHERS = {"supervise", "launch"}


def read(path):
    """Return a file's text, or nothing when it is not there (any more)."""
    try:
        with open(path) as file:  # noqa: PTH123 - cheaper than pathlib, on the node
            return file.read()
    except OSError:
        return ""


def mounted(path, mounts):
    """Return whether a disk is mounted at path: a tmpfs there is no second owner of the volume."""
    return any(line.startswith("/dev/") and line.split(" ")[1] == path for line in mounts.splitlines())


def volume_active(name, block):
    """Return whether device-mapper has a device of that name."""
    return any(
        entry.startswith("dm-") and read(block + "/" + entry + "/dm/name").strip() == name
        for entry in os.listdir(block)  # noqa: PTH208 - as above
    )


def addresses_held(wanted, trie, of_ipv6=""):
    """Return those addresses that are this node's own, from /proc/net/fib_trie and /proc/net/if_inet6."""

    def is_held(address):
        if ":" in address:
            return socket.inet_pton(socket.AF_INET6, address).hex() in of_ipv6
        return re.search(r"\|-- " + re.escape(address) + r"\n\s+/32 host LOCAL", trie)

    return [address for address in wanted if is_held(address)]


class Servers:
    """Finds a running database server without reading every process's name every time."""

    def __init__(self, proc="/proc", most=LOOKS):
        self.proc, self.most = proc, most
        self.looks = {}
        self.server = None

    def running(self):
        """Return whether a database server's process is there (a zombie is not)."""
        if self.server and self._is_server(self.server):
            return True
        self.server = None
        pids = [entry for entry in os.listdir(self.proc) if entry.isdigit()]  # noqa: PTH208 - as above
        self.looks = {pid: self.looks.get(pid, 0) + 1 for pid in pids}
        for pid in pids:
            if self.looks[pid] == self.most and LAUNCHERS & self._words(pid):
                self.looks[pid] = 0
            if self.looks[pid] <= self.most and self._is_server(pid) and not self._serves_nobody(pid):
                self.server = pid
                # Also when it dies and its number goes to another.
                self.looks.pop(pid)
                return True
        return False

    def _serves_nobody(self, pid):
        """Return whether it ends by itself: it fills a local directory when its package is installed, or is only asked."""
        return bool(ERRANDS & self._words(pid))

    def _words(self, pid):
        return set(read(self.proc + "/" + pid + "/cmdline").split("\0"))

    def _is_server(self, pid):
        stat = read(self.proc + "/" + pid + "/stat")
        name, state = stat.partition("(")[2].rpartition(")")[0], stat.rpartition(") ")[2][:1]
        return name in SERVERS and state not in ("Z", "X")


def main():
    """Print one line after the other until nobody reads them."""
    settings = json.loads(sys.argv[1])
    boot = read("/proc/sys/kernel/random/boot_id").strip()
    servers = Servers(most=max(LOOKS, round(SOON / settings["interval"])))
    # The node may be busy building a database: looking on must not wait for that.
    os.nice(-15)
    while True:
        now = time.monotonic()
        line = [
            now, boot, mounted(settings["mount"], read("/proc/mounts")),
            volume_active(settings["volume"], "/sys/block"), servers.running(),
            addresses_held(settings["addresses"], read("/proc/net/fib_trie"), read("/proc/net/if_inet6")),
        ]  # fmt: skip
        sys.stdout.write(json.dumps(line) + "\n")
        sys.stdout.flush()
        time.sleep(max(0.0, now + settings["interval"] - time.monotonic()))


if __name__ == "__main__":
    main()
