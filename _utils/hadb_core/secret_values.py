"""Which values are secrets although nothing declares them so: a server setting, an agent's parameter, a URL. Pure."""

from __future__ import annotations

import re

HIDDEN = "(hidden)"

# How the server, its plugins, the fence agents and Corosync call what is secret. Corosync's token is a time.
_NAME = re.compile(
    r"(?:passw(?:or)?d|passphrase|(?<![a-z])(?:pass|pwd)|secret(?:_key|_id)?|(?<!totem\.)token|api_?key"
    r"|community|hexadecimal_kg|sst_auth|filekey|totem\.key)$"
)
# What such a name may have instead: `mysql_native_password: ON` is a switch, `FILE:/key` says where the secret is.
_NO_SECRET = re.compile(
    r"|none|on|off|true|false|0|1|force(?:_plus_permanent)?|(?:file:/|env:).+", re.IGNORECASE
)
_PRINTS_ONE = re.compile(r"\s*\S*\b(?:echo|printf)\s")
# USER:PASSWORD@ behind //, but no port before a path that has an @. restic's own schemes go without the slashes.
_IN_URL = re.compile(
    r"(//[^/:@\s\[]+):(?!\d*/).+@|^((?:s3|swift):(?:https?://)?[^/:@\s]+):.+@|^(sftp:[^/:@\s]+):(?!/).+@(?=[^/:]+:)"
)
_IN_TEXT = re.compile(r"(?i:passw(?:or)?d|secret|token)=\S|PRIVATE KEY-----")
# No URL with a password is longer, and the search takes quadratic time.
_LONGEST_URL = 2000


def is_secret(name: object, value: object) -> bool:
    """Return whether the value of a setting or parameter must not be shown, by its name or by what is in it.

    >>> is_secret("s3-secret-key", "abc"), is_secret("proxy", "http://a:b@c"), is_secret("passwd_script", "echo abc")
    (True, True, True)
    >>> is_secret("disconnect_on_expired_password", True), is_secret("file_key_management_filekey", "FILE:/key")
    (False, False)
    """
    if isinstance(value, list):
        return any(is_secret(name, one) for one in value)
    if str(name).endswith("_script") and _PRINTS_ONE.match(str(value)):
        return True
    return has_secret(value) or (names_secret(name) and not _NO_SECRET.fullmatch(str(value).strip()))


def names_secret(name: object) -> bool:
    """Return whether a setting or parameter of this name takes a secret."""
    return bool(_NAME.search(str(name).strip().lower().replace("-", "_")))


def has_secret(value: object) -> bool:
    """Return whether a text has a secret in it, wherever it stands; also one that is hidden already."""
    if not isinstance(value, str):
        return False
    return value == HIDDEN or bool(_IN_TEXT.search(value) or _IN_URL.search(value[:_LONGEST_URL]))


def is_example(password: str) -> bool:
    """Return whether a password is one of the manual's, which everybody knows.

    >>> is_example("change-me-nova"), is_example("CHANGE_ME"), is_example("exchange-menu")
    (True, True, False)
    """
    return bool(re.match(r"change[-_ ]?me", password, re.IGNORECASE))


def shown(name: object, value: str | None) -> str | None:
    """Return a value as it may be shown."""
    return HIDDEN if is_secret(name, value) else value


def without_password(url: str) -> str:
    """Return a URL with its user alone.

    >>> without_password("sftp://me:p@ss@vault//srv")
    'sftp://me@vault//srv'
    """
    return _IN_URL.sub(r"\1\2\3@", url[:_LONGEST_URL])
