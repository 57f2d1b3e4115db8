"""Server settings that would keep the server from starting, as far as the pillar alone shows it."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from typing import Any

from hadb_core.database import db_config, db_tls
from hadb_core.pillar.server_settings import CHARSET, COLLATION, SIZES, bare, fits
from hadb_core.pillar.wording import fault, line

_PATH = "hadb:database:settings"


def faults(database: Mapping[str, Any]) -> Iterator[str]:
    """Yield what is wrong with the settings, character sets and collations of ``hadb:database``."""
    settings = database["settings"]
    yield from db_config.faults(settings)
    for key, value in settings.items():
        if bare(key).endswith(SIZES) and str(value).endswith("%"):
            yield fault(
                f"{_PATH}:{key}",
                f"is {value!r}, but the server does not accept a percentage of the memory",
                f"{key}: 8G",
            )
    for key, value in settings.items() if "tls" in database else ():
        if db_tls.SETTINGS.get(bare(key), value) != value:
            yield f"{_PATH}:{key}: {db_tls.WHERE} sets this too; remove one of them"
    own = {bare(key): str(value) for key, value in settings.items()}
    yield from _collation(f"{_PATH}:collation-server", own.get(CHARSET), own.get(COLLATION))
    for name, options in database["databases"].items():
        path = f"hadb:database:databases:{name}:collation"
        yield from _collation(path, options.get("charset"), options.get("collation"))


def _collation(path: str, charset: str | None, collation: str | None) -> Iterator[str]:
    if charset and collation and not fits(charset, collation):
        right = "binary" if charset == "binary" else f"{charset}_general_ci"
        yield fault(path, f"{collation} is not a collation of the character set {charset}", line(path, right))
