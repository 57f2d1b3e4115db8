"""What makes a datagram of the relay the peer's own, meant for this process, and new. No clock takes part.

Each monitor draws a random name when it starts. A datagram ends with the names of its sender and its receiver, a serial
number, and an HMAC of all that by a key derived from Corosync's.
"""

from __future__ import annotations

import contextlib
import hmac
import itertools
import os
import struct
import time
from pathlib import Path
from typing import NamedTuple

from hadb_core.corosync import corosync_authkey

KEY_FILE = Path(corosync_authkey.PATH)
_NAME, _MAC = 6, 15  # bytes
_ENVELOPE = struct.Struct(f"!{_NAME}s{_NAME}sQ")
# Less than one entry of the relay, so a monitor of release 1.3.0 reads the datagram and ignores this end.
SIZE = _ENVELOPE.size + _MAC
_NOBODY = bytes(_NAME)
_WINDOW = 1024  # datagrams by which one may be overtaken, on the other link or by another thread's


class Opened(NamedTuple):
    """A datagram that was signed with this cluster's key.

    message
        Empty unless it is to be believed.
    stranger
        The name of a sender that has yet to learn that this monitor knows it, and is owed a greeting.
    """

    message: bytes = b""
    stranger: bytes = b""


class Signatures:
    """Any thread may sign, and one opens. Neither touches a disk: :meth:`follow_key` has a thread of its own."""

    def __init__(self) -> None:
        self._name, self._peer = os.urandom(_NAME), _NOBODY
        self._serials = itertools.count(1)
        # By key and sender: the highest serial number, and a bit for it and for each one below that has come.
        self._seen: dict[tuple[bytes, bytes], tuple[int, int]] = {}
        # The file's key. Without one, the peer still sees that datagrams come, and says that it cannot believe them.
        self._newest = os.urandom(corosync_authkey.LEAST_BYTES)
        self.read_key()
        # The nodes get a new key one after the other. The one that they have shared counts until both have the next.
        self._shared = self._newest

    def read_key(self) -> None:
        """Take the key from its file. Like Corosync, keep the one in memory where the file has none."""
        with contextlib.suppress(OSError):
            if len(key := KEY_FILE.read_bytes()) >= corosync_authkey.LEAST_BYTES:
                self._newest = hmac.digest(key, b"hadb relay", "sha256")

    def follow_key(self) -> None:
        """Read the key every second, for ever. This may hang with the system disk."""
        while True:
            time.sleep(1)
            self.read_key()

    def signed(self, message: bytes, receiver: bytes = b"") -> list[bytes]:
        """Return a datagram for each key that the peer may have: for its present monitor, or the one named."""
        text = message + _ENVELOPE.pack(self._name, receiver or self._peer, next(self._serials))
        return [text + _mac(key, text) for key in self._keys()]

    def opened(self, datagram: bytes) -> Opened | None:
        """Return what any bytes say; None unless they were signed with this cluster's key."""
        text, mac = datagram[:-_MAC], datagram[-_MAC:]
        key = next((key for key in self._keys() if hmac.compare_digest(mac, _mac(key, text))), None)
        if key is None or len(datagram) < SIZE:
            return None
        sender, receiver, serial = _ENVELOPE.unpack(text[-_ENVELOPE.size :])
        if sender == self._name:
            return Opened()
        # It may be a recording, so it changes nothing. A monitor that is alive answers the greeting.
        if receiver != self._name:
            return Opened(stranger=sender)
        if not self._is_new(key, sender, serial):
            return Opened()
        known, self._peer, self._shared = self._peer, sender, key
        return Opened(datagram[:-SIZE], b"" if sender == known else sender)

    def _keys(self) -> list[bytes]:
        return list(dict.fromkeys((self._newest, self._shared)))

    def _is_new(self, key: bytes, sender: bytes, serial: int) -> bool:
        """Note a serial number, as IPsec does (RFC 4303, 3.4.3)."""
        highest, bits = self._seen.get((key, sender), (0, 0))
        if serial > highest:
            highest, bits = serial, (bits << min(serial - highest, _WINDOW)) % (1 << _WINDOW)
        if highest - serial >= _WINDOW or bits >> (highest - serial) & 1:
            return False
        self._seen[key, sender] = highest, bits | 1 << (highest - serial)
        return True


def _mac(key: bytes, text: bytes) -> bytes:
    return hmac.digest(key, text, "sha256")[:_MAC]
