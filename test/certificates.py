"""Certificates for tests of TLS, made on the spot."""

from __future__ import annotations

import datetime
import ipaddress
from typing import Any, NamedTuple

from cryptography import x509
from cryptography.hazmat.primitives import hashes, serialization
from cryptography.hazmat.primitives.asymmetric import ec


class Issued(NamedTuple):
    """A certificate with its key."""

    made: x509.Certificate
    private: Any

    @property
    def certificate(self) -> str:
        return self.made.public_bytes(serialization.Encoding.PEM).decode()

    @property
    def key(self) -> str:
        how = serialization.Encoding.PEM, serialization.PrivateFormat.PKCS8, serialization.NoEncryption()
        return self.private.private_bytes(*how).decode()


def issue(
    subject: str,
    by: Issued | None = None,
    names: tuple[str, ...] = (),
    days: int = 90,
    without: type | None = None,
) -> Issued:
    """Return a server's certificate, or without ``names`` a CA's; ``without`` is an extension that it lacks."""
    key, name = ec.generate_private_key(ec.SECP256R1()), x509.Name.from_rfc4514_string(f"CN={subject}")
    now, signer = datetime.datetime.now(datetime.timezone.utc), by.private if by else key
    draft = x509.CertificateBuilder(
        by.made.subject if by else name, name, key.public_key(), x509.random_serial_number(),
        now - datetime.timedelta(days=30), now + datetime.timedelta(days=days),
    ).add_extension(x509.BasicConstraints(ca=not names, path_length=None), critical=True)  # fmt: skip
    if names:
        draft = draft.add_extension(
            x509.SubjectAlternativeName([_name(one) for one in names]), critical=False
        )
    for extension in (
        x509.KeyUsage(True, False, False, False, False, not names, not names, False, False),
        x509.SubjectKeyIdentifier.from_public_key(key.public_key()),
        x509.AuthorityKeyIdentifier.from_issuer_public_key(signer.public_key()),
    ):
        if type(extension) is not without:
            draft = draft.add_extension(extension, critical=False)
    return Issued(draft.sign(signer, hashes.SHA256()), key)


def pillar(server: Issued, ca: Issued) -> dict[str, str]:
    """Return ``hadb:database:tls``."""
    return {"certificate": server.certificate, "key": server.key, "ca": ca.certificate}


def _name(word: str) -> x509.GeneralName:
    return x509.IPAddress(ipaddress.ip_address(word)) if word[0].isdigit() else x509.DNSName(word)
