"""When clients that verify the server's certificate begin to refuse it."""

from __future__ import annotations

from collections.abc import Mapping
from pathlib import Path

from hadb_core import untrusted
from hadb_core.database import pem
from hadb_core.process import RunAll, run


def files_of(settings: Mapping[str, str]) -> dict[str, Path]:
    """Return the files of certificate and authorities in the settings of ``[mysqld]``."""
    return {
        name: Path(settings.get("datadir", "/"), settings[name])
        for name in ("ssl_cert", "ssl_ca")
        if settings.get(name)
    }


def read(settings: Mapping[str, str]) -> dict[str, str]:
    """Return the certificates in those files, without keys."""
    # Resolved, because certbot and its like keep links; only the date of what they lead to is told.
    return {
        name: "".join(pem.certificates(untrusted.text(path.resolve())))
        for name, path in files_of(settings).items()
    }


def first_end(run_all: RunAll, texts: Mapping[str, str]) -> tuple[str, pem.Certificate] | None:
    """Return the setting and the certificate that expires first; ``texts`` as of :func:`read`."""
    presented, trusted = (
        pem.described(run(run_all, pem.DESCRIBE, stdin=texts[name]).out) if texts.get(name) else []
        for name in ("ssl_cert", "ssl_ca")
    )
    first = min(pem.chain(presented, trusted), key=lambda one: one.end, default=None)
    return ("ssl_cert" if first in presented else "ssl_ca", first) if first else None
