"""What a database server stores for a password, so that no clear text ever reaches the server.

hadb computes the stored form itself. It compares it with what the server has, to see that a
password in the pillar was changed, and sets it with ``IDENTIFIED ... USING/AS``. Clear text is
then neither in the server's logs nor in its binary log, and no login attempt is needed, which
could lock an account or fail for an account that may not come from this host.
"""

from __future__ import annotations

import base64
import hashlib
import secrets
import string
from collections.abc import Sequence

NATIVE = "mysql_native_password"
SHA2 = "caching_sha2_password"
ED25519 = "ed25519"
PLUGINS = {"mariadb": (NATIVE, ED25519), "mysql": (SHA2,)}
"""What hadb can give an account; the first is the usual one."""

SALT_LENGTH = 20  # bytes; CRYPT_SALT_LENGTH in MySQL's include/crypt_genhash_impl.h
ROUNDS_UNIT = 1000  # caching_sha2_password stores thousands of rounds, "005" by default
_SALT_LETTERS = (string.ascii_letters + string.digits).encode()
_ALPHABET = b"./0123456789ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz"
# RFC 8032, 5.1: the field, the curve's constant, and its base point.
_P = 2**255 - 19
_D = -121665 * pow(121666, -1, _P) % _P
_BASE = (
    15112221349535400772501151409588531511454012693041857206046113283949847762202,
    4 * pow(5, -1, _P) % _P,
)


def native(password: str) -> str:
    """Return ``*HEX``: SHA1(SHA1(password)), what ``mysql_native_password`` stores."""
    return "*" + hashlib.sha1(hashlib.sha1(password.encode()).digest()).hexdigest().upper()


def sha2(password: str, salt: bytes | None = None, thousands: int = 5) -> bytes:
    """Return ``$A$005$<salt><digest>``, what ``caching_sha2_password`` stores.

    salt
        20 bytes without NUL and ``$``; random unless given.
    thousands
        Rounds of SHA-256 crypt, in thousands.
    """
    salt = salt or bytes(secrets.choice(_SALT_LETTERS) for _ in range(SALT_LENGTH))
    return b"$A$%03X$" % thousands + salt + _sha256_crypt(password.encode(), salt, thousands * ROUNDS_UNIT)


def ed25519(password: str) -> str:
    """Return what MariaDB's ``ed25519`` stores: the public key whose secret is the password.

    Libraries take only secrets of 32 bytes.

    >>> ed25519("secret")
    'ZIgUREUg5PVgQ6LskhXmO+eZLS0nC8be6HPjYWR4YJY'
    """
    scalar = int.from_bytes(hashlib.sha512(password.encode()).digest()[:32], "little") & (2**254 - 8) | 2**254
    point = (0, 1)
    for bit in f"{scalar:b}":
        point = _sum(_sum(point, point), _BASE if bit == "1" else (0, 1))
    return base64.b64encode((point[1] | (point[0] & 1) << 255).to_bytes(32, "little")).decode().rstrip("=")


def _sum(one: tuple[int, int], other: tuple[int, int]) -> tuple[int, int]:
    (a, b), (x, y) = one, other
    twist = _D * a * b * x * y
    return (a * y + x * b) * pow(1 + twist, -1, _P) % _P, (b * y + a * x) * pow(1 - twist, -1, _P) % _P


def stored(flavour: str, password: str, plugin: str = "") -> bytes:
    """Return what hadb makes a server of this flavour store for ``password``, by default for its usual plugin."""
    if plugin == ED25519:
        return ed25519(password).encode()
    return sha2(password) if flavour == "mysql" else native(password).encode()


def matches(plugin: str, held: bytes, password: str) -> bool:
    """Return whether ``held`` is the stored form of ``password`` under ``plugin``.

    A plugin that hadb does not set is "no": the account then gets the plugin of its flavour.
    """
    if plugin in PLUGINS["mariadb"]:
        return secrets.compare_digest(held, stored("mariadb", password, plugin))
    if plugin == SHA2:
        return _matches_sha2(held, password)
    return False


def all_match(plugin: str, held: Sequence[bytes], passwords: Sequence[str]) -> bool:
    """Return whether an account lets in with these passwords, and with no other.

    held
        The stored forms, first that of ``plugin``, then those that let in beside it.
    passwords
        In the same order; MariaDB has none.
    """
    if plugin in PLUGINS["mariadb"]:
        return set(held) == {stored("mariadb", password, plugin) for password in passwords}
    return len(held) == len(passwords) and all(
        matches(plugin, one, password) for one, password in zip(held, passwords, strict=True)
    )


def _matches_sha2(held: bytes, password: str) -> bool:
    try:
        thousands = int(held[3:6], 16)
    except ValueError:
        return False
    salt = held[7 : 7 + SALT_LENGTH]
    return secrets.compare_digest(held, sha2(password, salt, thousands))


def _sha256_crypt(key: bytes, salt: bytes, rounds: int) -> bytes:
    """Ulrich Drepper's SHA-crypt (the specification's step numbers in the comments), 43 characters."""

    def digest(data: bytes) -> bytes:
        return hashlib.sha256(data).digest()

    def stretched(block: bytes, length: int) -> bytes:
        return (block * (length // 32 + 1))[:length]

    other = digest(key + salt + key)  # 4-8
    data = key + salt + stretched(other, len(key))  # 1-3, 9-10
    count = len(key)
    while count:  # 11
        data += other if count & 1 else key
        count >>= 1
    current = digest(data)  # 12
    p = stretched(digest(key * len(key)), len(key))  # 13-16
    s = stretched(digest(salt * (16 + current[0])), len(salt))  # 17-20
    for number in range(rounds):  # 21
        data = p if number & 1 else current
        data += s if number % 3 else b""
        data += p if number % 7 else b""
        data += current if number & 1 else p
        current = digest(data)
    return _encoded(current)


def _encoded(final: bytes) -> bytes:
    order = [(i * 21 % 30, (i * 21 + 10) % 30, (i * 21 + 20) % 30) for i in range(10)]
    out = b"".join(_letters(final[a] << 16 | final[b] << 8 | final[c], 4) for a, b, c in order)
    return out + _letters(final[31] << 8 | final[30], 3)


def _letters(value: int, count: int) -> bytes:
    return bytes(_ALPHABET[value >> 6 * place & 63] for place in range(count))
