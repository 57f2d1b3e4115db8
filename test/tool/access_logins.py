"""What clients can really do on a server: logins from several addresses, and statements that change nothing."""

from __future__ import annotations

import base64
import contextlib
import functools
import hashlib
import ssl
from collections.abc import Iterable, Mapping
from typing import Any, NamedTuple

import pymysql
from backup_site import Site

from hadb_core.database import db_password

SOCKET = "localhost"
ADDRESSES = (
    "10.1.0.5",
    "10.1.0.200",
    "10.1.7.5",
    "10.2.0.5",
    "192.0.2.9",
    "fd00:ab::5",
    "fd00:ab::6",
    SOCKET,
)
NETWORK = "link set lo up\n" + "".join(f"address add {one} dev lo\n" for one in ADDRESSES if one != SOCKET)
# No pillar names the last two. A grant on nova_api whose _ is not escaped covers novaXapi.
DATABASES = ("nova", "nova_api", "shop", "novaXapi", "vault")
ROLE, MARK = "keepers", "hadb_pillar"

_ON_A_DATABASE = {
    "SELECT": "SELECT id FROM {}.t",
    "UPDATE": "UPDATE {}.t SET id = 1",
    "CREATE": "CREATE TABLE {}.t (id INT)",
    "GRANT": "GRANT USAGE ON {}.* TO nobody",
}
STATEMENTS = {
    **{f"{right} {one}": sql.format(one) for one in DATABASES for right, sql in _ON_A_DATABASE.items()},
    "SELECT mysql": "SELECT 1 FROM mysql.db LIMIT 1",
    "EXECUTE vault": "CALL vault.p()",
    "GRANT vault.t": "GRANT USAGE ON vault.t TO nobody",
    "PROCESS": "SELECT 1 FROM information_schema.INNODB_TRX",
    "SET GLOBAL": "SET GLOBAL max_connect_errors = 100",
    "CREATE USER": "CREATE USER root@localhost",
}
# The server has let the statement pass, and then found that the table or account exists, or does not.
_PASSED = {1050, 1133, 1396, 1410, 4006}
_DENIED = {1044, 1045, 1142, 1143, 1227, 1370, 1820, 1959, 3530}
# Wrong password or host, locked, expired. To an unknown name MySQL may pretend a plugin that it has not loaded.
_KEPT_OUT = {1045, 1130, 1524, 1698, 1820, 1862, 3118, 4151}
_ANY_CERTIFICATE = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
_ANY_CERTIFICATE.check_hostname, _ANY_CERTIFICATE.verify_mode = False, ssl.CERT_NONE


class Login(NamedTuple):
    """One way to try the door."""

    name: str
    address: str
    password: str
    tls: bool


Access = dict[Login, frozenset[str]]
"""The logins that succeed, each with what it can do."""


def furnish(site: Site) -> None:
    """Make what the statements need. The tables stay empty."""
    site.query(
        *(f"CREATE DATABASE IF NOT EXISTS {one}" for one in (*DATABASES, "nova_cell0")),
        *(f"CREATE TABLE {one}.t (id INT)" for one in DATABASES),
        "CREATE TABLE nova_api.cell_mappings (uuid CHAR(36), database_connection TEXT)",
        "CREATE PROCEDURE vault.p() SQL SECURITY INVOKER DO 1",
        f"CREATE ROLE {ROLE}",
        f"GRANT UPDATE ON vault.* TO {ROLE}",
    )


def logins(passwords: Mapping[str, Iterable[str]]) -> list[Login]:
    """Return every login with each name's passwords, and with none."""
    return [
        Login(name, address, password, tls)
        for name, some in passwords.items()
        for password in ("", *some)
        for address in ADDRESSES
        for tls in (False, True)
    ]


def connect(site: Site, login: Login) -> pymysql.Connection | None:
    """Return a session, or None if the server keeps this login out."""
    pid = (site.work / "run/mysqld/mysqld.pid").read_text().strip()
    way: dict[str, Any] = (
        {"unix_socket": f"/proc/{pid}/root/run/mysqld/mysqld.sock"}
        if login.address == SOCKET
        else {"host": login.address, "bind_address": login.address, "port": site.port}
    )
    way |= {"ssl": _ANY_CERTIFICATE} if login.tls else {"ssl_disabled": True}
    try:
        return pymysql.connect(
            user=login.name, password=login.password.encode(), autocommit=True, read_timeout=60,
            auth_plugin_map={"client_ed25519": Ed25519}, **way,
        )  # fmt: skip
    except pymysql.OperationalError as error:
        if error.args[0] not in _KEPT_OUT:
            raise
        return None


def abilities(session: pymysql.Connection) -> frozenset[str]:
    """Return the names of the statements that a session may run, and whether it has a role or is a proxy."""
    # Whatever somebody has granted to hadb's own role counts too.
    _may(session, f"SET ROLE {MARK}")
    found = {name for name, sql in STATEMENTS.items() if _may(session, sql)}
    if not _may(session, "DO 1"):
        return frozenset({"nothing but change its expired password"})
    with session.cursor() as cursor:
        cursor.execute("SHOW GRANTS")
        found |= {"PROXY" for (line,) in cursor if line.startswith("GRANT PROXY")}
    found |= {"SET ROLE"} if _may(session, f"SET ROLE {ROLE}") else set()
    return frozenset(found)


def access(site: Site, tried: Iterable[Login]) -> Access:
    """Try logins. The server picks the account by name and address alone, which saves statements and handshakes."""
    found: Access = {}
    known: dict[tuple[str, str], frozenset[str]] = {}
    plain = set()
    for login in sorted(tried, key=lambda one: one.tls):
        way = login.name, login.address
        # This account needs no TLS, and has just refused the password.
        if login.tls and way in plain and login._replace(tls=False) not in found:
            continue
        if session := connect(site, login):
            with session:
                found[login] = known[way] = known[way] if way in known else abilities(session)
            plain |= set() if login.tls else {way}
    return found


def is_alive(session: pymysql.Connection) -> bool:
    with contextlib.suppress(pymysql.Error):
        session.ping(reconnect=False)
        return True
    return False


def differences(found: Access, wanted: Access) -> list[str]:
    lines = [f"{one} gets in, and can {sorted(found[one])}" for one in found.keys() - wanted.keys()]
    lines += [f"{one} is kept out" for one in wanted.keys() - found.keys()]
    for one in found.keys() & wanted.keys():
        lines += [f"{one} can {sorted(more)}"] if (more := found[one] - wanted[one]) else []
        lines += [f"{one} cannot {sorted(less)}"] if (less := wanted[one] - found[one]) else []
    return sorted(lines)


def _may(session: pymysql.Connection, statement: str) -> bool:
    try:
        with session.cursor() as cursor:
            cursor.execute(statement)
    except pymysql.Error as error:
        if error.args[0] not in _PASSED | _DENIED:
            raise
        return error.args[0] in _PASSED
    return True


class Ed25519:
    """MariaDB's login by signature, for which PyMySQL would need PyNaCl. Like PyMySQL, it answers once."""

    _ORDER = 2**252 + 27742317777372353535851937790883648493
    _BASE = b"\x58" + b"\x66" * 31

    def __init__(self, connection: Any) -> None:
        self._connection = connection

    def authenticate(self, packet: Any) -> Any:
        self._connection.write_packet(self._signed(packet.read_all()))
        return self._connection._read_packet()

    def _signed(self, challenge: bytes) -> bytes:
        """RFC 8032, 5.1.6, with 1 as the nonce. It is valid only if hadb's public key is that of the password."""
        password = self._connection.password
        secret = int.from_bytes(hashlib.sha512(password).digest()[:32], "little") & (2**254 - 8) | 2**254
        digest = hashlib.sha512(self._BASE + _public_key(password) + challenge).digest()
        return self._BASE + ((1 + int.from_bytes(digest, "little") * secret) % self._ORDER).to_bytes(
            32, "little"
        )


@functools.cache
def _public_key(password: bytes) -> bytes:
    return base64.b64decode(db_password.ed25519(password.decode()) + "=")
