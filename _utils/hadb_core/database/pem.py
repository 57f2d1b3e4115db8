"""The objects in a PEM file, and until when a chain of certificates holds. Pure."""

from __future__ import annotations

import re
from typing import NamedTuple

_OBJECT = re.compile(r"-----BEGIN ([A-Z0-9 #]+)-----\s*(.*?)\s*-----END \1-----", re.DOTALL)
_DESCRIBED = re.compile(
    r"^ +Issuer: ?(.*)\n.*\n +Not Before: (.*)\n +Not After : (.*)\n +Subject: ?(.*)$", re.MULTILINE
)
DESCRIBE = ("openssl", "storeutl", "-noout", "-text", "-certs", "/dev/stdin")
"""Prints what :func:`described` reads of the certificates on its standard input."""


class Certificate(NamedTuple):
    """``end`` and ``start`` are in seconds since 1970."""

    subject: str
    issuer: str
    end: float
    start: float = 0.0


def certificates(text: str) -> list[str]:
    """Return the certificates in a text, and nothing else of it."""
    return _objects(text, r"(TRUSTED |X509 )?CERTIFICATE")


def revocations(text: str) -> list[str]:
    """Return the revocation lists in a text."""
    return _objects(text, "X509 CRL")


def keys(text: str) -> list[str]:
    """Return the private keys in a text."""
    return _objects(text, r"(\w+ )?PRIVATE KEY")


def conversion(text: str, of_key: bool = False) -> str:
    """Return what form a file has that is not PEM, with the command that converts it; ``""`` if that is not known.

    text
        The file, read as Latin-1 where it is no UTF-8.
    """
    if "-----BEGIN PKCS7-----" in text:
        return "is PKCS#7; `openssl pkcs7 -print_certs -in OLD -out NEW` converts it"
    # Each of these is an ASN.1 sequence, and its first member tells them apart.
    head = re.match(
        r"0(?:[\0-\x7f]|\x81.|\x82..|\x83...|\x80)(\x02\x01\x03|\x06\x09|\x02\x01|0)", text, re.DOTALL
    )
    if not head or "-----BEGIN" in text:
        return ""
    if head[1] == "\x02\x01\x03":
        return f"is PKCS#12; `openssl pkcs12 {'-nocerts -noenc' if of_key else '-nokeys'} -in OLD -out NEW` converts it"
    if head[1] == "\x06\x09":
        return "is PKCS#7; `openssl pkcs7 -inform DER -print_certs -in OLD -out NEW` converts it"
    return f"is DER; `openssl {'pkey' if of_key else 'x509'} -inform DER -in OLD -out NEW` converts it"


def described(said: str) -> list[Certificate]:
    """Return the certificates in what :data:`DESCRIBE` has printed."""
    # It takes longer to import than all of hadb-status.
    import ssl

    found = _DESCRIBED.findall(said)
    seconds = ssl.cert_time_to_seconds
    return [
        Certificate(subject, issuer, seconds(end), seconds(start)) for issuer, start, end, subject in found
    ]


def chain(presented: list[Certificate], trusted: list[Certificate]) -> list[Certificate]:
    """Return the certificates that a client verifies, from the server's own up to a root, as far as they are there.

    As OpenSSL does, it takes a trusted one before one that the server presents, and a renewed one before an older one.
    """
    found = presented[:1]
    while found and found[-1].issuer != found[-1].subject:
        fitting = (
            [one for one in some if one.subject == found[-1].issuer and one not in found]
            for some in (trusted, presented)
        )
        if not (issuers := next(filter(None, fitting), None)):
            break
        found.append(max(issuers, key=lambda one: one.end))
    return found


def _objects(text: str, label: str) -> list[str]:
    """Return each object as OpenSSL writes it: editors indent, and `cat` joins files without a line end."""
    return [
        "\n".join([f"-----BEGIN {name}-----", *map(str.strip, body.splitlines()), f"-----END {name}-----\n"])
        for name, body in _OBJECT.findall(text)
        if re.fullmatch(label, name)
    ]
