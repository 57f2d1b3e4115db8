"""The server's certificate: where hadb keeps it, and whether a client would accept it.

OpenSSL judges, by a handshake in memory.
"""

from __future__ import annotations

import contextlib
import ipaddress
import ssl
import tempfile
from collections.abc import Iterator, Mapping, Sequence
from typing import Any, NamedTuple, TypedDict

from hadb_core.database import pem

WHERE = "hadb:database:tls"
DIRECTORY = "/etc/hadb/tls"
# Key and certificate are one file, so that a renewal replaces both or neither.
IDENTITY, CA = f"{DIRECTORY}/server.pem", f"{DIRECTORY}/ca.pem"
SETTINGS = {"ssl_cert": IDENTITY, "ssl_key": IDENTITY, "ssl_ca": CA}
RELOAD = {"mariadb": "FLUSH LOCAL SSL;\n", "mysql": "ALTER INSTANCE RELOAD TLS;\n"}

# X509_V_ERR_* of OpenSSL's x509_vfy.h
_NO_ROOT, _NOT_YET_VALID, _EXPIRED, _OTHER_NAME, _OTHER_ADDRESS = 2, 9, 10, 62, 64
# X509_V_FLAG_* of the same file
_PARTIAL_CHAIN, _NO_CHECK_TIME = 0x80000, 0x200000
_SHORT = {
    "commonName": "CN",
    "organizationalUnitName": "OU",
    "organizationName": "O",
    "localityName": "L",
    "stateOrProvinceName": "ST",
    "countryName": "C",
    "domainComponent": "DC",
}
# A certificate as `ssl` gives it.
_Decoded = Mapping[str, Any]
_NO_CERTIFICATE = "holds no certificate; give it as PEM, from -----BEGIN CERTIFICATE----- on"
_NO_KEY = "holds no private key; give it as PEM, from -----BEGIN PRIVATE KEY----- on"
_ROUNDS = 5  # a handshake takes two or three


class _Status(TypedDict):
    faults: list[str]
    outdated: list[str]
    reload: bool


class Status(_Status, total=False):
    """The result of ``dbtls.status``."""

    warnings: list[str]
    exposed: str


class Material(NamedTuple):
    """What the pillar gives, as PEM text."""

    certificate: str
    key: str
    ca: str

    @property
    def files(self) -> dict[str, str]:
        """What each of hadb's files has to hold. Each part may have the others too, and everybody can read the CA."""
        return {
            CA: "".join([*pem.certificates(self.ca), *pem.revocations(self.ca)]),
            IDENTITY: "".join([*pem.keys(self.key)[:1], *pem.certificates(self.certificate)]),
        }


def names(document: Mapping[str, Any]) -> list[str]:
    """Return by what clients reach the database."""
    return list(
        document["database"]["tls"].get("names") or (vip["address"] for vip in document["vips"].values())
    )


def faults(material: Material, wanted: Sequence[str]) -> list[str]:
    """Return why a client that trusts the CA and connects by one of the ``wanted`` names would refuse the server."""
    client, server = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT), ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    found = [*_trust(client, material.ca), *_present(server, material)]
    if found:
        return found
    for name in wanted:
        try:
            _shake_hands(client, server, name)
        except ssl.SSLCertVerificationError as error:
            found.append(_refusal(error, name, material))
        except ssl.SSLError as error:
            found.append(
                f"{WHERE}:certificate: OpenSSL cannot serve with it ({error.reason}); get another one"
            )
    return list(dict.fromkeys(found))


def warnings(material: Material, wanted: Sequence[str]) -> list[str]:
    """Return why a strict client would refuse the server. Call it only for what has no :func:`faults`."""
    client, server = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT), ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    client.verify_flags |= ssl.VERIFY_X509_STRICT
    if not wanted or [*_trust(client, material.ca), *_present(server, material)]:
        return []
    try:
        _shake_hands(client, server, wanted[0])
    except ssl.SSLCertVerificationError as error:
        return [
            f"{WHERE}: strict clients, such as PyMySQL on Python 3.13, refuse it ({error.verify_message}); "
            "issue it again with the extensions of docs/howto/tls.md"
        ]
    return []


def _trust(client: ssl.SSLContext, ca: str) -> Iterator[str]:
    try:
        client.load_verify_locations(cadata="".join(pem.certificates(ca)))
    except (ssl.SSLError, ValueError, TypeError):
        yield f"{WHERE}:ca: {pem.conversion(ca) or _NO_CERTIFICATE}"


def _present(server: ssl.SSLContext, material: Material) -> Iterator[str]:
    has_certificate, keys = bool(pem.certificates(material.certificate)), pem.keys(material.key)
    if not has_certificate:
        yield f"{WHERE}:certificate: {pem.conversion(material.certificate) or _NO_CERTIFICATE}"
    if not keys:
        yield f"{WHERE}:key: {pem.conversion(material.key, of_key=True) or _NO_KEY}"
    elif "ENCRYPTED" in keys[0]:
        yield (
            f"{WHERE}:key: has a passphrase, which nobody types at a failover; "
            "`openssl pkey -in OLD -out NEW` takes it off"
        )
    elif has_certificate:
        try:
            with _in_memory(material.files[IDENTITY]) as path:
                server.load_cert_chain(path)
        except ssl.SSLError as error:
            if error.reason in ("KEY_VALUES_MISMATCH", "KEY_TYPE_MISMATCH", "NO_CERTIFICATE_ASSIGNED"):
                yield (
                    f"{WHERE}:key: is not the key of the certificate; "
                    "the server's own certificate comes first, then intermediate ones"
                )
            else:
                yield (
                    f"{WHERE}:certificate: OpenSSL does not take it with this key ({error.reason or 'no PEM'}); "
                    "correct one of them"
                )


def _shake_hands(client: ssl.SSLContext, server: ssl.SSLContext, name: str | None) -> ssl.SSLObject:
    """Return the client's end."""
    up, down = ssl.MemoryBIO(), ssl.MemoryBIO()
    ends = client.wrap_bio(down, up, server_hostname=name), server.wrap_bio(up, down, server_side=True)
    for end in ends * _ROUNDS:
        with contextlib.suppress(ssl.SSLWantReadError):
            end.do_handshake()
    return ends[0]


def _refusal(error: ssl.SSLCertVerificationError, name: str, material: Material) -> str:
    where = f"{WHERE}:certificate"
    if error.verify_code in (_OTHER_NAME, _OTHER_ADDRESS):
        has = ", ".join(_alternatives(material))
        instead = f", or write the names by which clients connect: `names: [{has}]`" if has else ""
        return f"{where}: is not valid for {name}; get one that has this subjectAltName{instead}"
    if error.verify_code in (_NOT_YET_VALID, _EXPIRED):
        return f"{where}: {error.verify_message}, or one above it; renew it, or correct this node's clock"
    if error.verify_code == _NO_ROOT:
        roots = " or ".join(sorted(_absent_issuers(_authorities(material.ca))))
        return (
            f"{WHERE}:ca: has an intermediate authority, and clients need its root too; add that of {roots}"
        )
    return f"{where}: is not trusted by {WHERE}:ca ({error.verify_message}){_why_untrusted(material)}"


def _why_untrusted(material: Material) -> str:
    """Return a cause with its remedy where the certificates' names show one, else ``""``."""
    own, trusted = _own(material), _authorities(material.ca)
    if not own or pem.certificates(material.certificate)[0] in pem.certificates(material.ca):
        return ""
    subject = _spelled(own["subject"])
    if own["subject"] == own["issuer"]:
        if any(one["subject"] == own["subject"] for one in trusted):
            return (
                f": it has the same subject as its CA, {subject}, so OpenSSL takes it for self-signed; "
                "issue it with another subject"
            )
        return f": {subject} is its own issuer; have the CA issue it, or give it as `ca`"
    given = [own, *_authorities(material.certificate), *trusted]
    if lacking := sorted(_absent_issuers(given) - _absent_issuers(trusted)):
        return (
            f": the certificate of its issuer {' and '.join(lacking)} is missing; "
            "add it after the server's own, or to `ca` if it is the root"
        )
    return ""


def _own(material: Material) -> _Decoded:
    """Return the server's certificate, or nothing. Python decodes only one that a client has accepted."""
    client, server = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT), ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    client.check_hostname = False
    client.verify_flags |= _PARTIAL_CHAIN | _NO_CHECK_TIME
    if not [*_trust(client, material.certificate), *_present(server, material)]:
        with contextlib.suppress(ssl.SSLError):
            return _shake_hands(client, server, None).getpeercert() or {}
    return {}


def _authorities(text: str) -> Sequence[_Decoded]:
    """Return those certificates of a text that may issue others."""
    client = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    return [] if list(_trust(client, text)) else client.get_ca_certs()


def _alternatives(material: Material) -> list[str]:
    return [
        str(ipaddress.ip_address(name.strip())) if kind == "IP Address" else name
        for kind, name in _own(material).get("subjectAltName", ())
        if kind in ("DNS", "IP Address")
    ]


def _absent_issuers(certificates: Sequence[_Decoded]) -> set[str]:
    absent = {one["issuer"] for one in certificates} - {one["subject"] for one in certificates}
    return set(map(_spelled, absent))


def _spelled(name: Sequence[Sequence[tuple[str, str]]]) -> str:
    """Return a subject or an issuer as in ``CN=db,O=Example``."""
    return ",".join(f"{_SHORT.get(key, key)}={value}" for part in reversed(name) for key, value in part)


@contextlib.contextmanager
def _in_memory(text: str) -> Iterator[str]:
    """Give the path of a file that is on no disk. The Python of Salt's onedir packages has no ``os.memfd_create``."""
    with tempfile.TemporaryFile("w", encoding="utf-8", dir="/dev/shm") as file:
        file.write(text)
        file.flush()
        yield f"/proc/self/fd/{file.fileno()}"
