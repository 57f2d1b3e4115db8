"""``hadb:database:settings`` as the server reads them: what YAML changed is changed back, units are the server's."""

from __future__ import annotations

import re
from collections.abc import Mapping
from typing import Any

from hadb_core.pillar import readers

# Its value is a name: `ON` and `OFF` would be files.
_BINLOG = "log_bin"
SIZES = ("_size", "_packet", "_capacity")
_LISTS = ("sql_mode", "optimizer_switch")
_SIZE = re.compile(r"(\d+(?:\.\d+)?)\s*([kmgtp])(i?b)?", re.IGNORECASE | re.ASCII)
# Other names of the variables that hadb has a default for; a test asks the servers for more.
ALIASES = {"expire_logs_days": "binlog_expire_logs_seconds"}
CHARSET, COLLATION = "character_set_server", "collation_server"


def bare(name: Any) -> str:
    """Return the name in the server's own spelling, without a prefix that only says how to take it."""
    return str(name).strip().lower().replace("-", "_").removeprefix("loose_")


def taken(settings: Mapping[Any, Any]) -> dict[Any, Any]:
    """Return the settings with names in small letters and values as the server reads them."""
    result: dict[Any, Any] = {}
    for key, value in settings.items():
        name = key.strip().lower() if isinstance(key, str) else key
        switch = readers.flag(value, {}) if bare(name) == _BINLOG else None
        if switch is False:
            name, value = "skip-log-bin", True
        result[readers.alone(name, key, settings, result)] = (
            None if switch is True else _value(bare(name), readers.once(value))
        )
    return result


def _value(name: str, value: Any) -> Any:
    if name.endswith("time_zone") and isinstance(value, int) and not isinstance(value, bool):
        # YAML 1.1 reads +10:00 as a number of base 60.
        hours, minutes = divmod(abs(value), 60)
        return f"{'-' if value < 0 else '+'}{hours:02}:{minutes:02}"
    if name in _LISTS:
        return readers.options(value, {})
    if not isinstance(value, str):
        return value
    value = value.strip()
    if name.endswith("_timeout"):
        return readers.duration(value, {"unit": "s"}) if not value.isdecimal() else value
    if name.endswith(SIZES) and (size := _SIZE.fullmatch(value)):
        return _size(value, size)
    return value


def _size(value: str, size: re.Match[str]) -> str:
    """Return a size in whole units, which is all that the server reads."""
    number, unit = size[1], size[2]
    if "." not in number:
        return f"{number}{unit}"
    count = readers.count_of_bytes(value, {})
    return f"{count >> 20}M" if isinstance(count, int) and not count % 2**20 else str(count)


def matched(defaults: Mapping[str, Any], settings: Any) -> dict[str, Any]:
    """Return hadb's own settings as they fit to the site's.

    A character set and a collation that do not belong together keep the server from starting. So hadb's collation goes
    with its character set, and a collation alone brings its own.
    """
    if not isinstance(settings, Mapping):
        return dict(defaults)
    theirs = {ALIASES.get(bare(key), bare(key)): value for key, value in settings.items()}
    charset, collation = theirs.get(CHARSET), theirs.get(COLLATION)
    # What the site has set counts, however it is spelt.
    result = {
        key: value for key, value in defaults.items() if key in settings or theirs.get(bare(key)) is None
    }
    if (
        isinstance(charset, str)
        and collation is None
        and not fits(charset, str(defaults.get("collation-server")))
    ):
        result.pop("collation-server", None)
    if (
        isinstance(collation, str)
        and charset is None
        and not fits(str(defaults.get("character-set-server")), collation)
    ):
        result["character-set-server"] = collation.partition("_")[0]
    return result


def fits(charset: str, collation: str) -> bool:
    """Return whether the collation is one of the character set; MariaDB's uca1400 collations belong to several."""
    own = readers.charset(collation, {}).partition("_")[0]
    return own in (readers.charset(charset, {}), "uca1400")
