"""TCP sockets: opening listeners, sharing another process's, and having the kernel drop chosen packets."""

from __future__ import annotations

import contextlib
import ctypes
import errno
import os
import select
import socket
import struct
from collections.abc import Collection, Container, Iterable, Iterator, Sequence

from hadb_core.effects import netlink
from hadb_core.port.bpf import Instruction

_PIDFD_GETFD = 438  # the same on every architecture
PTRACE_SCOPE = "/proc/sys/kernel/yama/ptrace_scope"
FILTER, CHOICE = 26, 51  # SO_ATTACH_FILTER, SO_ATTACH_REUSEPORT_CBPF
_DETACH_FILTER, _IP_FREEBIND = 27, 15
# The kernel cuts it down to net.core.somaxconn.
BACKLOG = 65535
_RESET_AT_CLOSE = struct.pack("ii", 1, 0)


def tcp(address: str) -> socket.socket:
    """Return an unbound socket for an address, which this node need not have yet."""
    made = socket.socket(socket.AF_INET6 if ":" in address else socket.AF_INET)
    made.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
    made.setsockopt(socket.IPPROTO_IP, _IP_FREEBIND, 1)
    if ":" in address:
        made.setsockopt(socket.IPPROTO_IPV6, socket.IPV6_V6ONLY, 1)
    return made


def is_local(address: str) -> bool:
    """Return whether this node has an address."""
    if ":" in address:
        # With net.ipv6.ip_nonlocal_bind, a socket takes any address.
        return netlink.has_ipv6_address(address)
    with socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as probe:
        try:
            probe.bind((address, 0))
            # With net.ipv4.ip_nonlocal_bind only this fails. No packet is sent.
            probe.connect((address, 9))
        except OSError:
            return False
        return True


def is_taken(address: str, port: int) -> bool:
    """Return whether a listener is in the way of a new one. The probe does not listen, so it is in nobody's way."""
    try:
        with tcp(address) as probe:
            probe.bind((address, port))
    except OSError as error:
        return error.errno == errno.EADDRINUSE
    return False


def canonical(address: str) -> str:
    """Return an address as the kernel spells it; an IPv4 client of an IPv6 socket is one of IPv4."""
    if ":" not in address:
        return address
    text = socket.inet_ntop(socket.AF_INET6, socket.inet_pton(socket.AF_INET6, address.partition("%")[0]))
    return text.removeprefix("::ffff:") if "." in text else text


def endpoint(one: socket.socket) -> tuple[str, int]:
    """Return a socket's own address and port."""
    address, port = one.getsockname()[:2]
    return canonical(address), port


def listeners_of(pid: int, ports: Collection[int]) -> list[socket.socket]:
    """Return copies of a process's listeners on some ports."""
    found = []
    for _, one in copies(pid):
        if listens(one) and endpoint(one)[1] in ports:
            found.append(one)
        else:
            one.close()
    return found


def why_no_copies() -> str:
    """Return why the kernel does not let root copy another process's sockets; ``""`` where it does."""
    # Yama logs each attempt that it refuses.
    with contextlib.suppress(FileNotFoundError), open(PTRACE_SCOPE, "rb") as scope:
        if int(scope.read()) == 3:
            return "kernel.yama.ptrace_scope is 3, which forbids pidfd_getfd(2)"
    try:
        with open(os.pidfd_open(os.getppid()), "rb", buffering=0) as parent:
            # The kernel checks the permission before it looks for the file.
            ctypes.CDLL(None, use_errno=True).syscall(_PIDFD_GETFD, parent.fileno(), -1, 0)
            code = ctypes.get_errno()
    except OSError as error:
        code = error.errno or 0
    is_refused = code in (errno.EPERM, errno.EACCES, errno.ENOSYS)
    return f"the kernel refuses pidfd_getfd(2): {os.strerror(code)}" if is_refused else ""


def copies(pid: int, known: Container[str] = ()) -> Iterator[tuple[str, socket.socket]]:
    """Yield a process's TCP sockets by their names in ``/proc``, but for known ones; see pidfd_getfd(2)."""
    libc = ctypes.CDLL(None)
    # A process may end, and close its files, at any moment.
    with contextlib.suppress(OSError), open(os.pidfd_open(pid), "rb", buffering=0) as process:
        for number in os.listdir(f"/proc/{pid}/fd"):
            with contextlib.suppress(OSError):
                name = os.readlink(f"/proc/{pid}/fd/{number}")
                is_new = name.startswith("socket:") and name not in known
                if is_new and (copy := libc.syscall(_PIDFD_GETFD, process.fileno(), int(number), 0)) >= 0:
                    if (one := socket.socket(fileno=copy)).proto == socket.IPPROTO_TCP:
                        yield name, one
                    else:
                        one.close()


def listens(one: socket.socket) -> bool:
    """Return whether a socket is a listener."""
    return bool(one.getsockopt(socket.SOL_SOCKET, socket.SO_ACCEPTCONN))


def attach(one: socket.socket, program: Sequence[Instruction], kind: int = FILTER) -> None:
    """Give a socket a program for each packet.

    kind
        A :data:`FILTER` sees the packet from the TCP header on, and drops it by returning 0. A :data:`CHOICE` returns
        which of the listeners on one address gets it.
    """
    code = ctypes.create_string_buffer(b"".join(struct.pack("HBBI", *line) for line in program))
    one.setsockopt(socket.SOL_SOCKET, kind, struct.pack("HP", len(program), ctypes.addressof(code)))


def detach(one: socket.socket) -> None:
    """Remove a socket's :data:`FILTER`, if it has one."""
    with contextlib.suppress(FileNotFoundError):
        one.setsockopt(socket.SOL_SOCKET, _DETACH_FILTER, 0)


def with_waiting(listeners: Iterable[socket.socket]) -> list[socket.socket]:
    """Return the listeners at which a connection waits."""
    ready, by_number = select.poll(), {one.fileno(): one for one in listeners}
    for number in by_number:
        ready.register(number, select.POLLIN)
    return [by_number[number] for number, events in ready.poll(0) if events & select.POLLIN]


def reset_waiting(listeners: Sequence[socket.socket]) -> None:
    """Reset the connections that no server has accepted. Their clients send nothing, and would never find out."""
    while pending := with_waiting(listeners):
        for listener in pending:
            # The server may be quicker.
            with contextlib.suppress(BlockingIOError, ConnectionError), listener.accept()[0] as connection:
                connection.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, _RESET_AT_CLOSE)
