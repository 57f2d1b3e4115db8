"""What each path in the server's option file is for, and what follows from that. Pure.

A test compares the table with the options that the servers themselves list.
"""

from __future__ import annotations

import posixpath
import re
from collections.abc import Callable, Iterator, Mapping
from pathlib import PurePosixPath
from typing import NamedTuple

from hadb_core.database import db_settings
from hadb_core.findings import Finding, finding

INSTANCE = "instance"
"""The server writes it and a recovery needs it, so it has to be on the volume."""
SCRATCH = "scratch"
"""The server makes files in its directory, and nobody misses them after a failover."""
READ = "read"
"""The server only reads it."""
LOG = "log"
"""One file that the server appends to, perhaps in somebody else's directory."""

HOWTO = "docs/howto/server-paths.md"
_FILES = {
    INSTANCE: """log_bin log_bin_index log_tc log_ddl_recovery innodb_data_file_path relay_log relay_log_index
        relay_log_info_file master_info_file keyring_file_data keyring_encrypted_file_data""",
    SCRATCH: """socket pid_file mysqlx_socket innodb_temp_data_file_path innodb_buffer_pool_filename
        wsrep_status_file""",
    READ: """file_key_management_filename file_key_management_filekey des_key_file ft_stopword_file init_file
        ssl_ca ssl_cert ssl_key ssl_crl admin_ssl_ca admin_ssl_cert admin_ssl_key admin_ssl_crl
        mysqlx_ssl_ca mysqlx_ssl_cert mysqlx_ssl_key mysqlx_ssl_crl
        caching_sha2_password_private_key_path caching_sha2_password_public_key_path
        sha256_password_private_key_path sha256_password_public_key_path keyring_migration_socket wsrep_provider
        cracklib_password_check_dictionary gssapi_keytab_path hashicorp_key_management_vault_ca
        validate_password_dictionary_file""",
    LOG: """log_error general_log_file slow_query_log_file log_slow_query_file log_isam server_audit_file_path
        sql_error_log_filename""",
}
_DIRECTORIES = {
    INSTANCE: """datadir aria_log_dir_path innodb_data_home_dir innodb_log_group_home_dir innodb_undo_directory
        innodb_doublewrite_dir innodb_directories binlog_directory rocksdb_datadir rocksdb_wal_dir""",
    SCRATCH: """tmpdir innodb_tmpdir slave_load_tmpdir replica_load_tmpdir innodb_temp_tablespaces_dir
        innodb_redo_log_archive_dirs wsrep_data_home_dir""",
    # Sessions may also write to the last one, if its owner lets them.
    READ: """basedir plugin_dir character_sets_dir lc_messages_dir language ndb_tls_search_path
        ssl_capath ssl_crlpath admin_ssl_capath admin_ssl_crlpath mysqlx_ssl_capath mysqlx_ssl_crlpath
        secure_file_priv""",
}
ROLES = {
    name: role for table in (_FILES, _DIRECTORIES) for role, names in table.items() for name in names.split()
}
DIRECTORIES = frozenset(" ".join(_DIRECTORIES.values()).split())
KEYS = ("file_key_management_filename", "des_key_file")
"""With another such file a server cannot read the data."""
_FILEKEY = "file_key_management_filekey"
# Certificates may be each node's own. The digest of a password could be tried out, so a trial server proves that one.
_SAME_ON_BOTH = re.compile(rf"{'|'.join(KEYS)}|ft_stopword_file|init_file|\w+_(private|public)_key_path")
# Of a value that is more than a path: where its paths are.
_PARTS = {
    "tmpdir": r"[^:]+",
    "innodb_directories": r"[^;]+",
    "innodb_data_file_path": r"(?:^|;)([^:;]+)",
    "innodb_temp_data_file_path": r"(?:^|;)([^:;]+)",
    "innodb_redo_log_archive_dirs": r":([^;]+)",
    _FILEKEY: r"^FILE:(.+)",
    "language": r".*/.*",
    "secure_file_priv": r"^/.*",
    "wsrep_provider": r"^/.*",
}
_IN_DATA_HOME = ("innodb_data_file_path", "innodb_temp_data_file_path", "innodb_buffer_pool_filename")


class Use(NamedTuple):
    """An absolute path that an option gives the server."""

    option: str
    role: str
    path: str

    @property
    def is_directory(self) -> bool:
        """Whether it is a directory, and not a file or the beginning of files' names."""
        return self.option in DIRECTORIES

    @property
    def directory(self) -> str:
        """The directory that has to be there."""
        return self.path if self.is_directory else posixpath.dirname(self.path)

    def is_in(self, place: str) -> bool:
        """Return whether it is a directory, or below it; nothing is in ``""``."""
        return bool(place) and PurePosixPath(self.path).is_relative_to(place)


def uses(settings: Mapping[str, str]) -> list[Use]:
    """Return the paths in the settings of ``[mysqld]``.

    An absolute path of an option that the table lacks, such as a plugin's, counts as a log.
    """
    datadir, found = settings.get("datadir", "/"), []
    home = posixpath.join(datadir, settings.get("innodb_data_home_dir", ""))
    for option, value in settings.items():
        if option.startswith("log_bin") and "skip_log_bin" in settings:
            continue
        if option in ROLES or value.startswith("/"):
            base = home if option in _IN_DATA_HOME else datadir
            paths = (posixpath.join(base, part) for part in re.findall(_PARTS.get(option, r".+"), value))
            found += [Use(option, ROLES.get(option, LOG), _plain(path)) for path in paths]
    return found


def misplaced(
    settings: Mapping[str, str], mount_point: str, resolve: Callable[[str], str] = str
) -> list[Use]:
    """Return the parts of the instance that would not follow a failover; ``resolve`` follows a path's links."""
    parts = (one._replace(path=resolve(one.path)) for one in uses(settings) if one.role == INSTANCE)
    return [one for one in parts if not one.is_in(mount_point)]


def refusal(use: Use, mount_point: str, keys: Mapping[str, str]) -> str:
    """Return why a misplaced part is not accepted; ``keys`` has the pillar's spelling of each option."""
    key = keys.get(use.option, use.option)
    remedy = "remove this line" if use.is_directory else "write the file's name without its directory"
    return (
        f"{db_settings.WHERE}:{key}: {use.path} is on a node's own disk, "
        f"so a failover would lose commits or not start; {remedy}, or write a path below {mount_point}"
    )


def off_volume(found: list[Use]) -> Finding:
    """Return that a running server has such parts."""
    listed = ", ".join(f"{one.option} ({one.path})" for one in found)
    return finding(
        "off-volume",
        f"{listed} is not on the shared volume, so a failover can lose commits or not start",
        f"move the files, see {HOWTO}",
    )


def shared_files(settings: Mapping[str, str], mount_point: str) -> list[Use]:
    """Return the files on the nodes' own disks that have to be the same on both."""
    return [
        one for one in uses(settings) if _SAME_ON_BOTH.fullmatch(one.option) and not one.is_in(mount_point)
    ]


def site_files(settings: Mapping[str, str], mount_point: str) -> list[Use]:
    """Return the files that the site has to put on both nodes: the shared ones, and the password of the keys."""
    return shared_files(settings, mount_point) + [
        one for one in uses(settings) if one.option == _FILEKEY and not one.is_in(mount_point)
    ]


def difference(use: Use) -> Finding:
    """Return that such a file is not the same."""
    return finding(
        "key-differs" if use.option in KEYS else "file-differs",
        f"{use.path} ({use.option}) is not the same on both nodes",
        "copy it from the node that runs the database",
    )


def on_volume(settings: Mapping[str, str], mount_point: str) -> list[str]:
    """Return the directories below the mount point that the server writes to and does not make, parents first."""
    written = {one.directory for one in uses(settings) if one.role != READ and one.is_in(mount_point)}
    return sorted(written - {_plain(settings.get("datadir", "/")), mount_point})


def refusals_of_new(
    settings: Mapping[str, str], mount_point: str, flavour: str, keys: Mapping[str, str]
) -> list[str]:
    """Return why no instance can be made with some settings; ``keys`` as for :func:`refusal`."""
    found, datadir = (
        [refusal(one, mount_point, keys) for one in misplaced(settings, mount_point)],
        settings.get("datadir", ""),
    )
    return found + [
        f"{db_settings.WHERE}:{keys.get(one.option, one.option)}: {one.directory} is in the data directory, "
        "and MySQL makes its instance only in an empty one; write a directory beside it"
        for one in uses(settings)
        if flavour == "mysql" and one.role == INSTANCE and one.is_in(datadir) and one.directory != datadir
    ]


def remarks(settings: Mapping[str, str], mount_point: str) -> Iterator[str]:
    """Yield what is accepted, and may not be meant."""
    for one in uses(settings):
        if one.option not in ROLES and not one.is_in(mount_point):
            yield (
                f"{db_settings.WHERE}:{one.option}: hadb does not know what the server keeps in {one.path}; "
                f"if a recovery needs it, write a path below {mount_point}"
            )
        elif one.option.endswith("tmpdir") and not one.is_in(mount_point):
            yield (
                f"{db_settings.WHERE}:{one.option}: {one.path} is on a node's own disk, so queries fail or hang when "
                f"that is full or hangs; remove this line, or write a path below {mount_point}"
            )


def _plain(path: str) -> str:
    return "/" + posixpath.normpath(path).lstrip("/")
