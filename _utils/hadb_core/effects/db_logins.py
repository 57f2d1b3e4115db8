"""Trying the logins of many accounts. The client program takes 20 ms for each, so hadb speaks the protocol itself.

The packets are those of "Connecting" in MariaDB's description of the client/server protocol; MySQL's are the same.
"""

from __future__ import annotations

import contextlib
import hashlib
import re
import socket
import ssl
import struct
from collections.abc import Collection, Mapping

from hadb_core.database.db_password import NATIVE, SHA2
from hadb_core.effects import db_client
from hadb_core.process import RunAll

_SECONDS = 5
# What the client says when it has not come as far as naming the account.
_UNGREETED = re.compile(r"ERROR 200[23] |initial communication packet")
# CLIENT_LONG_PASSWORD, CLIENT_PROTOCOL_41, CLIENT_SECURE_CONNECTION and CLIENT_PLUGIN_AUTH; CLIENT_SSL
_ABILITIES, _TLS = 0x1 | 0x200 | 0x8000 | 0x80000, 0x800
_LONGEST, _UTF8MB4 = 1 << 16, 45
_OK, _SWITCH, _ERROR = b"\x00", b"\xfe", b"\xff"
# caching_sha2_password: the proof fits what the server has cached; it has nothing cached, and wants the password.
_FITS, _UNCACHED = b"\x01\x03", b"\x01\x04"
_QUERY, _QUIT = b"\x03DO 1", b"\x01"
_MOST_ANSWERS = 8  # in one login; an account with two passwords needs three


class _Denied(Exception):
    """The server's error, in the client's words."""


def errors(
    run_all: RunAll,
    address: str,
    port: int,
    passwords: Mapping[str, str],
    by_client: Collection[str] = (),
    needs_tls: bool = True,
) -> dict[str, str]:
    """Log in by TCP as each account, and return why that has failed, or ``""``.

    The client program tries the first account, those of ``by_client``, and each that hadb cannot tell of.
    It takes TLS wherever that is offered. Without ``needs_tls`` hadb does so only after a refusal: a handshake is
    most of a login's cost, and an account that gets in without it also gets in with it.
    """
    found: dict[str, str] = {}
    logins = _Logins(address, port, needs_tls)
    for account, password in passwords.items():
        error = logins.error(account, password) if found and account not in by_client else None
        if error is None:
            error = db_client.reachable(run_all, address, port, account, password, _SECONDS)["error"]
        if _UNGREETED.search(error):
            # Each of the others would wait as long for the same.
            return dict.fromkeys(passwords, error) | found
        found[account] = error
    return found


class _Logins:
    """Logins at one address, each on a connection of its own."""

    def __init__(self, address: str, port: int, needs_tls: bool) -> None:
        self._server, self._needs_tls = (address, port), needs_tls
        # As the client program is told: other checks judge the certificate.
        self._tls = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
        self._tls.check_hostname, self._tls.verify_mode = False, ssl.CERT_NONE
        self._session: ssl.SSLSession | None = None

    def error(self, account: str, password: str) -> str | None:
        """Return why the server refuses the account or its statement, ``""`` if it does not, None if unknown."""
        try:
            with contextlib.closing(_Link(socket.create_connection(self._server, _SECONDS))) as link:
                self._log_in(link, account, password)
                link.send(_QUERY, is_command=True)
                link.receive()
                link.send(_QUIT, is_command=True)
        except _Denied as denied:
            if self._needs_tls:
                return str(denied)
            self._needs_tls = True
            return self.error(account, password)
        except (OSError, ValueError, struct.error):
            return None
        return ""

    def _log_in(self, link: _Link, account: str, password: str) -> None:
        _, _, greeting = link.receive().partition(b"\0")
        first, abilities, second, *_ = struct.unpack_from("<4x8sxH16x12sx", greeting)
        plugin, nonce = greeting[44:].partition(b"\0")[0], first + second
        tls = abilities & _TLS if self._needs_tls else 0
        head = struct.pack("<IIB23x", _ABILITIES | tls, _LONGEST, _UTF8MB4)
        if tls:
            link.send(head)
            link.socket = self._tls.wrap_socket(link.socket, session=self._session)
        proof = _proof(plugin, password, nonce)
        link.send(b"%b%b\0%c%b%b\0" % (head, account.encode(), len(proof), proof, plugin))
        for _ in range(_MOST_ANSWERS):
            answer = link.receive()
            if answer.startswith(_OK):
                # It spares MySQL a signature for each login.
                self._session = getattr(link.socket, "session", None)
                return
            if answer.startswith(_SWITCH):
                plugin, _, nonce = answer[1:].partition(b"\0")
                link.send(_proof(plugin, password, nonce[:20]))
            elif answer == _UNCACHED and tls:
                link.send(password.encode() + b"\0")
            elif answer != _FITS:
                break
        raise ValueError("the server wants another way of logging in")


class _Link:
    """A connection that carries numbered packets."""

    def __init__(self, connection: socket.socket) -> None:
        # Two small writes in a row would wait for a delayed ACK.
        connection.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        self.socket, self._number = connection, 0

    def close(self) -> None:
        self.socket.close()

    def send(self, packet: bytes, is_command: bool = False) -> None:
        number = 0 if is_command else self._number + 1
        self.socket.sendall(struct.pack("<I", len(packet) | number << 24) + packet)
        self._number = number

    def receive(self) -> bytes:
        """Raise _Denied where the packet is an error."""
        head = self._read(4)
        packet, self._number = self._read(int.from_bytes(head[:3], "little")), head[3]
        if not packet.startswith(_ERROR):
            return packet
        said = packet[3:].decode(errors="replace")
        state, words = (said[1:6], said[6:]) if said.startswith("#") else ("HY000", said)
        raise _Denied(f"ERROR {int.from_bytes(packet[1:3], 'little')} ({state}): {words}")

    def _read(self, size: int) -> bytes:
        data = b""
        while len(data) < size:
            if not (more := self.socket.recv(size - len(data))):
                raise ConnectionResetError
            data += more
        return data


def _proof(plugin: bytes, password: str, nonce: bytes) -> bytes:
    """Return what shows the server that the password is known. Raises ValueError for any other plugin."""
    name = plugin.decode()
    if name not in (NATIVE, SHA2):
        raise ValueError(f"hadb does not speak {name}")
    digest = hashlib.sha1 if name == NATIVE else hashlib.sha256
    once = digest(password.encode()).digest()
    twice = digest(once).digest()
    mask = digest(nonce + twice if name == NATIVE else twice + nonce).digest()
    return bytes(a ^ b for a, b in zip(once, mask, strict=True))
