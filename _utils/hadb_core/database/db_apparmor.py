"""AppArmor: which profile confines the server, and which local rules it needs. Pure.

Debian 12 and 13 ship MariaDB with an empty profile on purpose. Later releases and MySQL's packages bring one that
knows only /var/lib/mysql, and includes a file in ``local/``: the place for a site's own rules, kept over upgrades.
"""

from __future__ import annotations

import fnmatch
import posixpath
import re
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass
from typing import TypedDict

from hadb_core import AGENT_STATE
from hadb_core.database import db_datadir, db_paths, db_server, db_tls
from hadb_core.errors import Refused

DIRECTORY = "/etc/apparmor.d"
BEGIN = "# hadb: begin"
END = "# hadb: end"
_OF_MYSQL = "usr.sbin.mysqld"
# `/usr/sbin/mysqld {`, or `profile mariadbd /usr/sbin/mariadbd flags=(...) {`; an indented one is a child's.
_ATTACHED = re.compile(r"""^(?:profile\s+(?:[^/\s"]\S*\s+)?)?"?(/[^\s"]+)"?\s[^\n#]*\{""", re.MULTILINE)
_LOCAL = re.compile(r"^\s*#?include\s+(?:if\s+exists\s+)?<(local/[^>]+)>", re.MULTILINE)
_CHOICE = re.compile(r"\{([^{}]*)\}")


class Confinement(TypedDict):
    """AppArmor on a node: the text of the profile that confines the server, if any, and of its local file."""

    enabled: bool
    profiles: dict[str, str]
    local: str


@dataclass(frozen=True)
class Override:
    """A local file as it should be.

    path
        The file.
    text
        All of it: what others wrote there is kept, hadb's lines stand between two marks.
    profile
        The profile to load again when the file changed.
    """

    path: str
    text: str
    profile: str


def rules(
    datadir: str,
    paths: Sequence[str],
    config: str,
    backups: str = "",
    tls: bool = False,
    settings: Mapping[str, str] | None = None,
) -> list[str]:
    """Return the rules: directories (each itself needs one too), single files, the option file.

    backups
        Where the server writes copies of itself, if anywhere.
    tls
        It has hadb's certificate.
    settings
        Of ``[mysqld]``, for the paths in them.

    The other directories are the data directory, the one in which an instance is made, and the temporary
    server's own.
    """
    places = [datadir, db_datadir.partial_of(datadir), db_server.DIRECTORY]
    if backups:
        places += [backups, db_server.OF_BACKUPS, db_server.OF_SIDE_COPY, db_server.SIDE_COPY]
        # An undo sets the accounts of the old data before that is in place.
        places += [f"{datadir}.before-*"]
    lines = [line for place in places for line in (f"  {place}/ r,", f"  {place}/** rwk,")]
    # The socket has a lock file beside it, and another name while the server starts.
    lines += [f"  {pattern} rw," for path in paths for pattern in (path, f"{path}.lock", f"{path}.new")]
    lines += [f"  {db_tls.DIRECTORY}/* r,"] if tls else []
    for use in db_paths.uses({**(settings or {}), "datadir": datadir}):
        if use.path not in paths and not use.is_in(datadir) and not use.is_in(db_tls.DIRECTORY):
            lines += _of_use(use)
    # Of ocf:hadb:server: what a server says before it opens its log, and the certificate for one that has none.
    lines += [f"  {config} r,", f"  {AGENT_STATE}/*.output w,", f"  {AGENT_STATE}/*.pem r,"]
    # The kernel goes by where a link leads.
    return list(dict.fromkeys(re.sub(r'^(  "?)/var/run/', r"\1/run/", line) for line in lines))


def confines(profile: str, program: str) -> bool:
    """Return whether the text of a profile is attached to a program, whose path has no link in it."""
    patterns = (one for attached in _ATTACHED.findall(profile) for one in _expanded(attached))
    return any(fnmatch.fnmatchcase(program, pattern) for pattern in patterns)


def local_file(flavour: str, profiles: Mapping[str, str]) -> str:
    """Return the file for local rules; ``""`` where no profile confines the server, or that includes none.

    profiles
        Name in /etc/apparmor.d and text of the one that confines it, if any.

    For MySQL the file is wanted even before the package brings the profile: it is without effect
    then, and right from the first start on.
    """
    included = [name for text in profiles.values() for name in _LOCAL.findall(text)]
    if not profiles and flavour == "mysql":
        included = [f"local/{_OF_MYSQL}"]
    return posixpath.join(DIRECTORY, included[-1]) if included else ""


def override(flavour: str, lines: Sequence[str], profiles: Mapping[str, str], local: str) -> Override | None:
    """Return the local file that is wanted, ``None`` if nothing confines the server.

    lines
        What :func:`rules` returns.
    profiles
        As for :func:`local_file`.
    local
        The local file's text now, ``""`` if it does not exist.

    Raises Refused for a profile that takes no local rules.
    """
    path, name = local_file(flavour, profiles), next(iter(profiles), _OF_MYSQL)
    if profiles and not path:
        raise Refused(
            f"{DIRECTORY}/{name} confines the server, and includes no file for local rules",
            f"add `include if exists <local/{name}>` before its last brace",
        )
    block = "\n".join([BEGIN, *lines, END])
    rest = _without_block(local)
    text = (rest + "\n" if rest else "") + block + "\n"
    return Override(path, text, posixpath.join(DIRECTORY, name)) if path else None


def _of_use(use: db_paths.Use) -> Iterator[str]:
    def rule(path: str, more: str, rights: str) -> str:
        pattern = re.sub(r"[][*?{}^]", r"\\\g<0>", path) + more
        return f'  "{pattern}" {rights},' if re.search(r"[ #,!]", path) else f"  {pattern} {rights},"

    rights = {"plugin_dir": "mr", "wsrep_provider": "mr", "secure_file_priv": "rw"}.get(
        use.option, "r" if use.role == db_paths.READ else "rwk"
    )
    if use.is_directory or use.role != db_paths.READ:
        yield rule(use.directory.rstrip("/"), "/", "r")
    if use.is_directory:
        yield rule(use.path.rstrip("/"), "/**", rights)
    elif use.role == db_paths.READ:
        yield rule(use.path, "", rights)
    else:
        # The server replaces a suffix by numbers, and adds its own for locks and rotated logs.
        yield rule(posixpath.splitext(use.path)[0], "*", rights)


def _expanded(pattern: str) -> list[str]:
    """Return the patterns that ``/usr/{bin,sbin}/x`` stands for."""
    if not (found := _CHOICE.search(pattern)):
        return [pattern]
    choices = (pattern[: found.start()] + word + pattern[found.end() :] for word in found[1].split(","))
    return [one for choice in choices for one in _expanded(choice)]


def _without_block(local: str) -> str:
    kept, inside = [], False
    for line in local.splitlines():
        if line.strip() == BEGIN:
            inside = True
        elif line.strip() == END:
            inside = False
        elif not inside:
            kept.append(line)
    return "\n".join(kept).strip("\n")
