"""Settings that a server starts with and does not heed: it ignores them, or takes another value. Pure.

Of some it warns. Others show only in the values that it reports.
"""

from __future__ import annotations

import re
from collections.abc import Iterator, Mapping

from hadb_core import secret_values
from hadb_core.database import db_memory, db_open_files, db_settings

_NO_SWITCH = re.compile(r"option '([\w-]+)': boolean value '.*' was(?:n't| not) recognized\. Set to OFF")
_ADJUSTED = re.compile(r"option '([\w-]+)': (?:(?:un)?signed )?value \S+ adjusted to (-?\d+(?:\.\d+)?)")
_REMOVED = re.compile(r"'([\w-]+)' was removed\. It does nothing now")
# Without the value, which may be a secret. A name with a dot is of a component, which only MySQL's instance loads.
_UNKNOWN = re.compile(r"unknown (?:variable|option) '(?:--)?loose[-_]([\w-]+)(?=[='])")
# What hadb writes or advises for every server, because one that lacks the setting behaves like that anyway.
_FOR_LATER_SERVERS = frozenset(
    {
        "character_set_collations",
        "innodb_snapshot_isolation",
        "slave_connections_needed_for_purge",
        "ignore_db_dirs",
    }
)
# What a trial cuts down that has got too few files itself, since it has the minion's limit: with fewer than it needs,
# and with fewer than it has asked for.
_CUT_BY_NEED = frozenset({db_open_files.CONNECTIONS, db_open_files.TABLES})
_CUT_BY_LIMIT = frozenset({"table_open_cache_instances", "innodb_open_files"})
# The blocks that servers round sizes to, in bytes.
_LEAST_BLOCK, _LARGEST_BLOCK = 512, 8 << 20
_FRACTION = re.compile(r"\d+\.\d+")


def listed(help_text: str) -> dict[str, str]:
    """Return the table at the end of ``--help --verbose``: each option's value once the option file is read."""
    rows = (line.partition(" ") for line in help_text.partition("\n----------")[2].splitlines()[1:])
    return {name.replace("-", "_"): value.strip() for name, _, value in rows if name}


def warned(
    output: str, known: Mapping[str, str], settings: Mapping[str, str], keys: Mapping[str, str]
) -> dict[str, str]:
    """Return by setting the faults that a server has warned of.

    known
        What :func:`listed` returns. Unlike MySQL's warnings it knows of plugins.
    settings, keys
        By name: the value in the option file, and the pillar's spelling.
    """
    found = {}
    for line in output.splitlines():
        said = (
            _NO_SWITCH.search(line)
            or _ADJUSTED.search(line)
            or _REMOVED.search(line)
            or _UNKNOWN.search(line)
        )
        name = said[1].replace("-", "_") if said else ""
        if not said or name not in settings or name not in keys:
            continue
        key, words = keys[name], said[0]
        if secret_values.is_secret(name, settings[name]) and said.re is not _UNKNOWN:
            words = secret_values.HIDDEN
        if said.re is _NO_SWITCH:
            remedy = f"write `{key}: true` or `{key}: false`"
        elif said.re is _ADJUSTED:
            remedy = f"write `{key}: {said[2]}`"
        elif said.re is _REMOVED:
            remedy = "remove this line"
        elif name in _FOR_LATER_SERVERS or name.removeprefix("maximum_") in known:
            continue
        else:
            words, remedy = (
                f"{words}'",
                "correct or remove this line, or load its plugin with `plugin_load_add`",
            )
        found[name] = f'{db_settings.WHERE}:{key}: the server would not heed this: "{words}"; {remedy}'
    return found


def replaced(
    reported: Mapping[str, str], settings: Mapping[str, str], keys: Mapping[str, str], flavour: str
) -> dict[str, str]:
    """Return by setting a fault for each number for which a server has ``reported`` another.

    Whether the real server gets its files is for :mod:`~hadb_core.database.db_open_files` to say.
    """
    files = _number(reported.get(db_open_files.LIMIT, ""))
    excused: set[str] = set()
    if files < db_open_files.needed(settings, flavour):
        excused |= _CUT_BY_NEED | _CUT_BY_LIMIT
    if files < _number(settings.get(db_open_files.LIMIT, "")):
        excused |= _CUT_BY_LIMIT
    return {
        name: f"{db_settings.WHERE}:{keys[name]}: the server takes {taken} instead of "
        f"{secret_values.shown(name, settings[name])}; write `{keys[name]}: {taken}`"
        for name, wanted, taken in _differences(reported, settings)
        # A server that needs more files takes more.
        if name in keys and name != db_open_files.LIMIT and not (name in excused and taken < wanted)
    }


def _differences(
    reported: Mapping[str, str], settings: Mapping[str, str]
) -> Iterator[tuple[str, float, float]]:
    for name, value in settings.items():
        wanted, taken = _number(value), _number(reported.get(name, ""))
        # With 0 or less the server is to choose. A word for a number is a switch, or one of several choices.
        if wanted > 0 and taken >= 0 and not _is_rounded(wanted, taken):
            yield name, wanted, taken


def _is_rounded(wanted: float, taken: float) -> bool:
    """Return whether a value is as good as the wanted one: within a hundredth, or at the next block and near."""
    off = abs(wanted - taken)
    block = min(int(taken) & -int(taken), _LARGEST_BLOCK)
    return off <= wanted / 100 or (block >= _LEAST_BLOCK and off < block and off <= wanted / 4)


def _number(value: str) -> float:
    """Return a number with or without a unit, and -1 for anything else."""
    if _FRACTION.fullmatch(value):
        return int(float(value)) if float(value).is_integer() else float(value)
    return 0 if value == "0" else db_memory.size(value) or -1
