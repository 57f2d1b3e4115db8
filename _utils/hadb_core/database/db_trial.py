"""Would a server start with an option file? It is asked, and started once in a directory of its own.

Nothing of the real instance is touched: data, logs and sockets of the trial are in that directory,
there is no network, and memory is small, so that a server that runs on the node goes on undisturbed.
"""

from __future__ import annotations

import re
from collections.abc import Iterator, Mapping

from hadb_core import secret_values
from hadb_core.database import db_config, db_paths, db_settings

NAME = "hadb-trial"  # of the process
NO_ZONES = "no running database was found that has this time zone; write an offset such as '+01:00'"
SECONDS_TO_ANSWER = 60
SECONDS_TO_START = 120  # 0.5 s on an idle machine, 17 s were seen on one with ten times too much to do
NEEDED: Mapping[str, int] = {
    "mariadb": 64,
    "mysql": 192,
}  # MiB of room: 35 and 110 are written, with pages of 16 KiB

# What needs the keys of encryption at rest.
_ENCRYPTION = re.compile(r"file_key_management\w*|(innodb_|aria_)?encrypt_\w+")
# Where the server keeps things, how it listens, and what would speak to other machines.
_LEFT_OUT = re.compile(
    r"datadir|socket|pid_file|log_error|port|bind_address|init_file|wsrep_(on|provider)|default_time_zone"
)
_FOR_A_TRIAL = (
    "--skip-networking",
    "--loose-skip-slave-start",
    "--loose-performance-schema=OFF",
    "--loose-large-pages=OFF",
    "--innodb-buffer-pool-size=32M",
    "--loose-innodb-buffer-pool-chunk-size=1M",
    "--loose-innodb-buffer-pool-instances=1",
    "--innodb-log-buffer-size=2M",
    "--innodb-data-file-path=ibdata1:12M:autoextend",
    "--key-buffer-size=8M",
)
_FOR_A_TRIAL_OF: Mapping[str, tuple[str, ...]] = {
    "mariadb": (
        "--skip-grant-tables",
        "--innodb-log-file-size=8M",
        "--innodb-undo-tablespaces=0",
        "--aria-pagecache-buffer-size=8M",
        "--query-cache-size=0",
        "--max-statement-time=0",
    ),
    "mysql": (
        "--innodb-redo-log-capacity=8M",
        # Each makes a key, which takes seconds.
        "--loose-auto-generate-certs=OFF",
        "--loose-caching-sha2-password-auto-generate-rsa-keys=OFF",
        "--loose-sha256-password-auto-generate-rsa-keys=OFF",
    ),
}
# Variables of which a trial tells nothing: it sets them itself, or they are of one machine, instance or moment.
_OF_THE_TRIAL = re.compile(
    r"skip_(networking|grant_tables|slave_start|replica_start)|performance_schema\w*|large_pages?\w*|key_buffer_size"
    r"|innodb_(buffer_pool_(size\w*|chunk_size|instances|load_at_startup)|adaptive_hash_index_cells|log_(buffer_size|file_size)|redo_log_capacity|data_file_path|undo_tablespaces)"
    r"|innodb_\w+_(buffering|write_through|threads|cleaners|pages|mmap)|aria_pagecache_buffer_size|query_cache_(size|type)|\w+_auto_generate_\w+"
    r"|auto_generate_certs|(have_)?(open)?ssl(_\w+)?|\w*(file|dir|path|basename|index|priv)|log_bin|sql_log_bin|relay_log|gtid_\w+"
    r"|server_uu?id|report_port|time_zone|event_scheduler|max_statement_time|open_files_limit|basedir|mysqlx\w*|wsrep_\w+"
)
# With a time, or before the log is open: "2026-12-19 18:30:46 0 [ERROR] mariadbd: ...", "/usr/sbin/mysqld: ...".
_ERROR = re.compile(
    r"(?:.*\[ERROR\]\s+(?:\[MY-\d+\] \[\w+\] )?(?:Buffered error: )?(?:\S*(?:mariadbd|mysqld|hadb-trial): )?"
    r"|\S*(?:mariadbd|mysqld|hadb-trial): |(?=SSL error))(.*)"
)
# What follows from the first error, or from the trial itself.
_CONSEQUENCES = ("Aborting", "Event Scheduler will not function", "Data Dictionary initialization failed")


def text(config: str, directory: str, absent: str = "") -> str:
    """Return the option file for a trial: as ``config``, with everything that is written in ``directory``.

    absent
        Where the volume would be mounted, if it is not: files that are read from there are left out.
    """
    lines = [
        "[mysqld]",
        f"datadir = {directory}/data",
        f"socket = {directory}/socket",
        f"pid_file = {directory}/pid",
    ]
    uses = db_paths.uses(db_config.of_server(config))
    unread = {one.option for one in uses if one.role == db_paths.READ and one.is_in(absent)}
    written = {one.option for one in uses if one.role != db_paths.READ}
    lacks_keys = any(map(_ENCRYPTION.fullmatch, unread))
    for line, name, value in _lines(config):
        # A plain name is one in the trial's own data directory.
        is_elsewhere = name in written and ("/" in value or name in db_paths.DIRECTORIES)
        if not (
            _LEFT_OUT.fullmatch(name)
            or is_elsewhere
            or name in unread
            or (lacks_keys and _ENCRYPTION.fullmatch(name))
        ):
            lines.append(line)
    return "\n".join(lines) + "\n"


def is_named(zone: str) -> bool:
    """Return whether a time zone is looked up in tables: neither the system's own nor an offset."""
    return bool(zone) and zone.upper() != "SYSTEM" and not re.fullmatch(r"[+-]\d{1,2}:\d\d", zone)


def tells(variable: str) -> bool:
    """Return whether a trial server has the value that the real one would."""
    return not _OF_THE_TRIAL.fullmatch(variable) and not _LEFT_OUT.fullmatch(variable)


def dump(flavour: str, file: str) -> str:
    """Return the statement by which a trial server writes its variables for :func:`variables`."""
    table = "performance_schema" if flavour == "mysql" else "information_schema"
    # The site's settings could make the statement fail, and the server would then not come to its SHUTDOWN.
    return (
        "SET SESSION sql_mode = 0, sql_big_selects = 1, sql_select_limit = 100000;\n"
        f"SELECT LOWER(VARIABLE_NAME), HEX(COALESCE(VARIABLE_VALUE, '')) FROM {table}.global_variables "
        f"INTO OUTFILE '{file}';\n"
    )


def variables(dumped: str) -> dict[str, str]:
    """Return what :func:`dump` has written."""
    rows = (line.split("\t") for line in dumped.splitlines())
    return {name: bytes.fromhex(value).decode("utf-8", "replace") for name, value in rows}


def question(flavour: str, program: str, file: str) -> list[str]:
    """Return the command line that asks a server whether it understands an option file."""
    if flavour == "mysql":
        return [program, f"--defaults-file={file}", "--validate-config", "--log-error-verbosity=2"]
    return listing(program, file)


def listing(program: str, file: str) -> list[str]:
    """Return the command line that lists the value of each option, as a server has read it from an option file."""
    return [program, f"--defaults-file={file}", "--help", "--verbose"]


def start(flavour: str, program: str, file: str, init_file: str, config: str) -> list[str]:
    """Return the command line of the trial: a server that ends by itself once it has started.

    init_file
        A file with ``SHUTDOWN;``.
    config
        What is in ``file``. Without a certificate in it MariaDB would make a key first, which takes seconds.
    """
    tls = [] if re.search(r"^(?:loose_)?ssl_", config, re.MULTILINE) else ["--loose-skip-ssl"]
    own = ["--initialize-insecure"] if flavour == "mysql" else [f"--init-file={init_file}"]
    return [
        "timeout",
        "--kill-after=10",
        str(SECONDS_TO_START),
        "nice",
        program,
        f"--defaults-file={file}",
        *_FOR_A_TRIAL,
        *_FOR_A_TRIAL_OF[flavour],
        *tls,
        *own,
    ]


def mutters(output: str) -> bool:
    """Return whether a server that was content all the same had told a value that it cannot read."""
    return bool(re.search(r"\[ERROR\].*(?:Unknown suffix|Error while setting value)", output))


def innodb_warns(output: str) -> bool:
    """Return whether MySQL's InnoDB has warned of one of its settings."""
    return bool(re.search(r"\[Warning\] \S+ \[InnoDB\] .*innodb[_-]\w", output))


def complaint(output: str, settings: Mapping[str, str]) -> tuple[str, str]:
    """Return a server's error and the setting that it is about, ``""`` for what is not known.

    settings
        Name to value, as in the option file; only these are looked for.
    """
    errors = [found[1].strip(" .") for line in output.splitlines() if (found := _ERROR.match(line))]
    errors = [error for error in errors if error and not error.startswith(_CONSEQUENCES)]
    named = ((name, error) for error in errors if (name := _blamed(error, settings)))
    return next(named, ("", errors[0] if errors else ""))


def _blamed(words: str, settings: Mapping[str, str]) -> str:
    said = words.lower().replace("-", "_")
    by_name = [name for name in settings if re.search(rf"\b{re.escape(name)}\b", said)]
    by_value = [name for name, value in settings.items() if len(value) > 2 and value.lower() in words.lower()]
    return max(by_name, key=len, default="") or next(iter(by_value), "")


def sentence(name: str, why: str, value: str, keys: Mapping[str, str]) -> str:
    """Return a fault as the operator reads it.

    name, value
        The setting in the option file, ``""`` if none is known.
    keys
        What :func:`hadb_core.database.db_config.keys` returns.
    """
    if secret_values.is_secret(name, value):
        # The server repeats the line, and may cut it short.
        value, why = secret_values.HIDDEN, why.partition("=")[0]
    if name in db_settings.OWNED:
        return (
            f"hadb:database:{db_settings.OWNED[name]}: the server would not start: {why}. Write another path"
        )
    if name not in keys:
        return (
            f"{db_settings.WHERE}: the server would not start: {why}. Correct the setting that is named here"
        )
    return f"{db_settings.WHERE}:{keys[name]}: the server would not start with {value!r}: {why}. Correct or remove this line"


def without(config: str, name: str) -> str:
    """Return an option file without a setting, and without what counts together with it only."""
    gone = {name, "collation_server"} if name == "character_set_server" else {name}
    return "[mysqld]\n" + "".join(f"{line}\n" for line, named, _ in _lines(config) if named not in gone)


def _lines(config: str) -> Iterator[tuple[str, str, str]]:
    """Yield each line of ``[mysqld]`` with the setting's name and value: ``name`` and ``name =`` are not the same."""
    section = ""
    for line in config.splitlines():
        name, _, value = line.partition("=")
        if line.startswith("["):
            section = line.strip()
        elif section == "[mysqld]" and line.strip() and line[0] not in "#;":
            yield line, name.strip().replace("-", "_").removeprefix("loose_"), db_config.value_of(value)
