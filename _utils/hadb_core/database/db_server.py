"""Command lines of the server and its clients, for both flavours, and what their errors mean."""

from __future__ import annotations

import re

# The temporary server's own place; only root and the server's group can enter it.
DIRECTORY = "/run/hadb/database"
SOCKET = f"{DIRECTORY}/mysqld.sock"
OF_BACKUPS = "/run/hadb/backup"  # the same for the server that runs from a copy
# And for the copy of `hadb.copy`, with its data directory.
OF_SIDE_COPY, SIDE_COPY = "/run/hadb/copy", "/var/lib/hadb/copy"
TRIAL = "trial."  # how directories of trials in it begin
NAMES = ("mariadbd", "mysqld")
LIFETIME = 1800  # s; far more than a run needs, so a server that was left behind does not stay
GRACE = 60  # s from TERM to KILL at the end of it

# cibadmin's "not found" (CRM_EX_NOSUCH) and "no cluster runs here" (CRM_EX_DISCONNECT), crm/common/results.h
NOT_MANAGED = (105, 102)

_UNREACHABLE = re.compile(r"\b(?:ERROR )?(?:2002|2003)\b")  # CR_CONNECTION_ERROR, CR_CONN_HOST_ERROR

_ESCAPED = re.compile(r"\\(.)")
_ESCAPES = {"0": "\0", "n": "\n", "t": "\t"}
_VALUES = re.compile(r"(?<=Duplicate entry )'.*'(?= for key )|(?<=Query: ).*", re.DOTALL)
_STORED = re.compile(r"\*[0-9A-Fa-f]{8,}|0x[0-9A-Fa-f]{8,}")

ROOT_BY_SOCKET = "ALTER USER 'root'@'localhost' IDENTIFIED WITH auth_socket;\n"


def unreachable(err: str) -> bool:
    """Return whether a client's error says that no server listens there (the number, not the words)."""
    return bool(_UNREACHABLE.search(err))


def without_values(error: str) -> str:
    """Return a server's error without the statement and the value of a key that it may quote."""
    return _VALUES.sub("?", error)


def unescaped(cell: str) -> str:
    """Return a value that the client has printed without ``raw``."""
    return _ESCAPED.sub(lambda found: _ESCAPES.get(found[1], found[1]), cell)


def is_full(err: str) -> bool:
    """Return whether a client's error says that the server has no connection left."""
    return bool(re.search(r"\b1040\b", err))


def said(err: str) -> str:
    """Return the error lines of a client's output, without statements and stored forms of passwords.

    MariaDB's client repeats the statement that failed, with the form of the password in it.
    """
    lines = [line for line in err.splitlines() if line.startswith("ERROR")]
    return _STORED.sub("(hidden)", "\n".join(lines) or "the client gave no error message")


def local_client(program: str, socket: str, *, raw: bool = True) -> list[str]:
    """Return the client's command line for SQL by standard input, answers one a line.

    Without ``raw`` it escapes the tabs and line breaks in values.
    """
    return [
        program,
        "--no-defaults",
        "--protocol=socket",
        f"--socket={socket}",
        "--user=root",
        "--batch",
        *(["--raw"] if raw else []),
        "--skip-column-names",
        "--binary-mode",
        "--default-character-set=utf8mb4",
        *_without_tls(program),
    ]


def _without_tls(program: str) -> list[str]:
    """A socket needs no TLS, and since 11.4 MariaDB's client refuses a server that has none."""
    return ["--skip-ssl"] if program.endswith("mariadb") else []


def remote_client(program: str, host: str, port: int, seconds: int, sql: str) -> list[str]:
    """Return the client's command line for one query by TCP; the login comes as an option file by stdin."""
    return [
        *_tcp_client(program, host, port, "/dev/stdin"),
        f"--connect-timeout={seconds}",
        f"--execute={sql}",
    ]


def lasting_client(program: str, host: str, port: int, login: str) -> list[str]:
    """Return the same for statements by stdin, each answered at once; ``login`` is an option file."""
    return [*_tcp_client(program, host, port, login), "--unbuffered", "--skip-reconnect"]


def _tcp_client(program: str, host: str, port: int, login: str) -> list[str]:
    return [
        program,
        f"--defaults-file={login}",
        "--protocol=tcp",
        f"--host={host}",
        f"--port={port}",
        # TLS if the server offers it. Since 11.4 this client would refuse one that does not, such as 10.11.
        *(["--skip-ssl-verify-server-cert"] if program.endswith("mariadb") else []),
        "--batch",
        "--raw",
        "--skip-column-names",
    ]


def account_client(program: str, socket: str, sql: str) -> list[str]:
    """Return the same for the local socket."""
    return [
        program,
        "--defaults-file=/dev/stdin",
        "--protocol=socket",
        f"--socket={socket}",
        *_without_tls(program),
        f"--execute={sql}",
    ]


def initialise(flavour: str, datadir: str, user: str, config: str) -> list[str]:
    """Return the command line that makes an instance in an empty directory."""
    if flavour == "mysql":
        # root has no password until ROOT_BY_SOCKET is run, before the directory gets its name.
        return [
            "mysqld",
            f"--defaults-file={config}",
            "--initialize-insecure",
            f"--user={user}",
            f"--datadir={datadir}",
        ]
    # --force: the host's name need not resolve. The installer would otherwise stop on such a node.
    return [
        "mariadb-install-db",
        f"--defaults-file={config}",
        f"--user={user}",
        f"--datadir={datadir}",
        "--skip-test-db",
        "--auth-root-authentication-method=socket",
        "--skip-name-resolve",
        "--force",
    ]
