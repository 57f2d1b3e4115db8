"""SQL and option-file text that cannot be broken out of: the only place where either is quoted.

Statements travel to the client by standard input. The client's session sets a known ``sql_mode``
first (see :data:`PREAMBLE`), because ``NO_BACKSLASH_ESCAPES`` and ``ANSI_QUOTES`` change what a
quote is.
"""

from __future__ import annotations

import re
from collections.abc import Iterable

from hadb_core.database import db_password
from hadb_core.errors import Invalid

# Without NO_AUTO_CREATE_USER, which MySQL 8 no longer knows, MariaDB's GRANT makes a missing account,
# one without a password. Only MariaDB reads what is in /*M! */.
PREAMBLE = (
    "SET SESSION sql_mode = 'STRICT_TRANS_TABLES,NO_ENGINE_SUBSTITUTION' /*M! ',NO_AUTO_CREATE_USER' */;\n"
)

LONGEST_IDENTIFIER = 64  # characters, both servers ("Identifier Names")
ALL = "ALL PRIVILEGES"
GRANT_OPTION = "GRANT OPTION"
EVERYWHERE = "*"  # as the database of a grant: *.*
# What a server takes, and calls otherwise.
_SPELT = {"ALL": ALL, "REPLICA MONITOR": "SLAVE MONITOR"}

# For a server that was started before its option file loaded the plugin.
_INSTALL_ED25519 = "INSTALL PLUGIN IF NOT EXISTS ed25519 SONAME 'auth_ed25519';\n"

_ESCAPES = {"\\": "\\\\", "'": "''", "\n": "\\n", "\r": "\\r", "\x1a": "\\Z"}
_OPTION_ESCAPES = {"\\": "\\\\", '"': '\\"', "\n": "\\n", "\r": "\\r", "\t": "\\t"}
_CHARSET = re.compile(r"[a-z0-9_]+")
_PRIVILEGE = re.compile(r"[A-Z]+(?: [A-Z]+)*")


def text(value: str) -> str:
    """Return ``value`` as a quoted SQL string. A NUL is refused: the client cuts the line there."""
    _refuse_nul(value)
    return "'" + "".join(_ESCAPES.get(char, char) for char in value) + "'"


def identifier(name: str) -> str:
    """Return a database name in backquotes; an impossible name raises :class:`Invalid`."""
    _refuse_nul(name)
    if not name or len(name) > LONGEST_IDENTIFIER or name.endswith(" "):
        raise Invalid(
            [
                f"{name!r} cannot be the name of a database: 1 to {LONGEST_IDENTIFIER} characters, "
                "not ending in a space"
            ]
        )
    return quoted(name)


def quoted(name: str) -> str:
    """Return a name or pattern that the server has given, in backquotes."""
    return "`" + name.replace("`", "``") + "`"


def account(name: str, host: str) -> str:
    """Return ``'name'@'host'``. An anonymous account is refused: hadb never makes one."""
    if not name or not host:
        raise Invalid([f"account {name!r}@{host!r} needs a name and a host"])
    return f"{text(name)}@{text(host)}"


def scope(database: str) -> str:
    """Return what a grant is on: ``*.*`` or one database, in which ``_`` and ``%`` are escaped.

    Unescaped, a grant on ``nova_api`` also covers ``novaXapi``.
    """
    if database == EVERYWHERE:
        return "*.*"
    return identifier(database)[:-1].replace("_", "\\_").replace("%", "\\%") + "`.*"


def charset_word(value: str) -> str:
    """Return a character set or collation name if it can be one, else raise :class:`Invalid`."""
    if not _CHARSET.fullmatch(value):
        raise Invalid([f"{value!r} is not the name of a character set or collation"])
    return value


def privileges(wanted: str | Iterable[str]) -> tuple[str, ...]:
    """Return privileges in the server's spelling, sorted: ``("INSERT", "SELECT")``.

    wanted
        A list, or one string with commas. ``ALL`` is ``ALL PRIVILEGES``.
    """
    words = wanted.split(",") if isinstance(wanted, str) else list(wanted)
    named = {" ".join(str(word).upper().split()) for word in words}
    named = {_SPELT.get(word, word) for word in named}
    faults = [f"{word!r} is not a privilege" for word in sorted(named) if not _PRIVILEGE.fullmatch(word)]
    faults += [
        f"{word} is not granted by hadb: only an account with `admin: true` passes its privileges on"
        for word in sorted(named & {GRANT_OPTION, "PROXY"})
    ]
    if faults or not named:
        raise Invalid(faults or ["a grant needs at least one privilege"])
    return (ALL,) if ALL in named else tuple(sorted(named))


def create_database(name: str, charset: str = "", collation: str = "") -> str:
    """Return ``CREATE DATABASE IF NOT EXISTS ...;``."""
    return f"CREATE DATABASE IF NOT EXISTS {identifier(name)}{_charset(charset, collation)};\n"


def alter_database(name: str, charset: str = "", collation: str = "") -> str:
    """Return ``ALTER DATABASE ...;``: the defaults of tables made later, existing ones stay as they are."""
    return f"ALTER DATABASE {identifier(name)}{_charset(charset, collation)};\n"


def grant(who: str, on: str, rights: Iterable[str]) -> str:
    """Return ``GRANT ... ON ... TO ...;``. ``who`` and ``on`` are SQL, as from :func:`account` and :func:`scope`."""
    named = sorted(set(rights) - {GRANT_OPTION}) or ["USAGE"]
    return f"GRANT {', '.join(named)} ON {on} TO {who}{' WITH GRANT OPTION' if GRANT_OPTION in rights else ''};\n"


def revoke(who: str, on: str, rights: Iterable[str]) -> str:
    """Return the opposite of :func:`grant`."""
    # One by one: MySQL takes a list of all global privileges for ALL, and revokes those on databases too.
    # The option last: after it, MySQL would revoke a dynamic privilege from its tables, and keep it in memory.
    ordered = sorted(rights, key=lambda right: (right == GRANT_OPTION, right))
    return "".join(f"REVOKE {right} ON {on} FROM {who};\n" for right in ordered)


def revoke_role(name: str, host: str, role: str, role_host: str | None) -> str:
    """Return what takes a role from an account. Only MySQL's roles have a host."""
    if role_host is not None:
        return f"REVOKE {text(role)}@{text(role_host)} FROM {text(name)}@{text(host)};\n"
    # MariaDB lets only a role's own administrators revoke it, and root may be none of them.
    row = f"User = {text(name)} AND Host = {text(host)} AND Role = {text(role)}"
    return f"DELETE FROM mysql.roles_mapping WHERE {row};\nFLUSH PRIVILEGES;\n"


def lock(who: str, is_locked: bool) -> str:
    """Return what refuses an account's logins, or admits them again."""
    return f"ALTER USER {who} ACCOUNT {'LOCK' if is_locked else 'UNLOCK'};\n"


def option_file(group: str, options: dict[str, str]) -> str:
    """Return an option file with one group, for ``--defaults-extra-file``."""
    lines = [f"[{group}]"] + [f"{key}={_option_value(value)}" for key, value in options.items()]
    return "\n".join(lines) + "\n"


def require_tls(who: str, required: bool) -> str:
    """Return what lets an account log in over TLS only, or in any way."""
    return f"ALTER USER {who} REQUIRE {'SSL' if required else 'NONE'};\n"


def create_account(flavour: str, who: str, stored: bytes, *before: bytes, plugin: str = "") -> str:
    """Return what makes an account. It fails for one that exists: somebody made it meanwhile.

    stored, before
        The stored form of its password (see :mod:`hadb_core.database.db_password`), and of the one before where that also lets in.
    plugin
        That the first is of; by default the server's usual one, as the one before always is.
    """
    return _let_in("CREATE", flavour, who, plugin, stored, *before)


def alter_account(flavour: str, who: str, stored: bytes, *before: bytes, plugin: str = "") -> str:
    """Return what gives an account these passwords and no other; as :func:`create_account`."""
    return _let_in("ALTER", flavour, who, plugin, stored, *before)


def _let_in(verb: str, flavour: str, who: str, plugin: str, stored: bytes, *before: bytes) -> str:
    if flavour != "mysql":
        # In this order a client is asked to change its plugin once at most. PyMySQL refuses a second time.
        methods = [*((db_password.NATIVE, one) for one in before), (plugin or db_password.NATIVE, stored)]
        ways = (f"{name} USING {text(one.decode())}" for name, one in methods)
        install = _INSTALL_ED25519 if plugin == db_password.ED25519 else ""
        return f"{install}{verb} USER {who} IDENTIFIED VIA {' OR '.join(ways)};\n"
    # The one before is that which the account has when it gets the new one.
    first, *then = (
        f"USER {who} IDENTIFIED WITH caching_sha2_password AS 0x{one.hex()}" for one in (*before, stored)
    )
    only = [] if before or verb == "CREATE" else [f"ALTER USER {who} DISCARD OLD PASSWORD"]
    steps = [f"{verb} {first}", *(f"ALTER {one} RETAIN CURRENT PASSWORD" for one in then), *only]
    return "".join(f"{one};\n" for one in steps)


def _option_value(value: str) -> str:
    # my_default.c strips the outer quotes, then reads these. A quote inside must be escaped too:
    # it would end the quoting, and a # after it would begin a comment.
    _refuse_nul(value)
    return '"' + "".join(_OPTION_ESCAPES.get(char, char) for char in value) + '"'


def _charset(charset: str, collation: str) -> str:
    return (f" CHARACTER SET {charset_word(charset)}" if charset else "") + (
        f" COLLATE {charset_word(collation)}" if collation else ""
    )


def _refuse_nul(value: str) -> None:
    if "\0" in value:
        raise Invalid(["a NUL character cannot be part of a name or password"])
