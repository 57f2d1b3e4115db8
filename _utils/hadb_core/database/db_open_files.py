"""How many open files a server needs, and what to say where it gets fewer. Pure.

Such a server starts all the same. It shrinks its table cache, and falls silent when clients have taken the last file.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping

from hadb_core.database import db_config, db_memory, db_settings
from hadb_core.findings import Finding, finding

LIMIT, CONNECTIONS, TABLES = "open_files_limit", "max_connections", "table_open_cache"
IN_FORCE = (
    f"SELECT JSON_OBJECT('{LIMIT}', @@{LIMIT}, '{CONNECTIONS}', @@{CONNECTIONS}, '{TABLES}', @@{TABLES});\n"
)

_DEFAULT_CONNECTIONS = 151
_DEFAULT_TABLES: Mapping[str, int] = {"mariadb": 2000, "mysql": 4000}
# How the servers count: a file for each connection, two for each of at least 400 cached tables, and some of their own.
_LEAST_TABLES, _PER_TABLE, _OWN = 400, 2, 30


def needed(settings: Mapping[str, str], flavour: str) -> int:
    """Return the files below which a server has less than its settings say."""
    connections, tables = _connections(settings), _tables(settings, flavour)
    limit = _number(settings, LIMIT, 0)
    # hadb's own limit is generous; one that the site has chosen is to be had in full.
    is_hadbs = limit == db_config.default_file_limit(connections)
    return max(connections + _PER_TABLE * tables + _OWN, 0 if is_hadbs else limit)


def faults(settings: Mapping[str, str], flavour: str, keys: Mapping[str, str], granted: int) -> list[str]:
    """Return a fault, with the lines that would fit, where the kernel grants fewer files than a server needs.

    keys
        The pillar's spelling of each setting.
    """
    if (need := needed(settings, flavour)) <= granted:
        return []
    connections, tables = _connections(settings), _tables(settings, flavour)
    fitting = {CONNECTIONS: min(connections, granted - _OWN - _PER_TABLE * _LEAST_TABLES)}
    fitting[TABLES] = min(tables, (granted - _OWN - fitting[CONNECTIONS]) // _PER_TABLE)
    now = {CONNECTIONS: connections, TABLES: tables}
    if LIMIT in keys:
        now[LIMIT], fitting[LIMIT] = _number(settings, LIMIT, 0), granted
    lines = {keys.get(name, name): value for name, value in fitting.items() if value < now[name]}
    return [
        f"{db_settings.WHERE}:{next(iter(lines))}: the server needs {need} open files for {connections} connections "
        f"and {tables} cached tables{f' and its {LIMIT}' if LIMIT in keys else ''}, and this node grants it {granted}; "
        f"write {' and '.join(f'`{key}: {value}`' for key, value in lines.items())}, "
        "or raise LimitNOFILE of pacemaker.service, and in a container that of the container"
    ]


def lacking(settings: Mapping[str, str], flavour: str, in_force: Mapping[str, object]) -> Iterator[Finding]:
    """Yield a finding where a running server has fewer files than its option file or a ``SET GLOBAL`` needs.

    in_force
        The answer to :data:`IN_FORCE`.
    """
    running = {name: str(in_force[name]) for name in (CONNECTIONS, TABLES)}
    need = max(needed(settings, flavour), needed(running, flavour))
    if int(str(in_force[LIMIT])) < need:
        yield finding(
            "open-files-low",
            f"the server may open {in_force[LIMIT]} files, and its settings need {need}",
            "run `salt-run hadb.check`, which says whether the nodes grant as many, "
            "then `salt-run hadb.pending apply=True`",
        )


def _connections(settings: Mapping[str, str]) -> int:
    return _number(settings, CONNECTIONS, _DEFAULT_CONNECTIONS)


def _tables(settings: Mapping[str, str], flavour: str) -> int:
    return max(_number(settings, TABLES, _DEFAULT_TABLES[flavour]), _LEAST_TABLES)


def _number(settings: Mapping[str, str], name: str, default: int) -> int:
    return db_memory.size(settings.get(name, "")) or default
