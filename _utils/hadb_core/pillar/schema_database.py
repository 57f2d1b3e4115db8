"""The part of the pillar's schema that is about the database server, what is in it, and its backups."""

from __future__ import annotations

from hadb_core.database.db_content import PRESETS
from hadb_core.pillar.schema_kinds import (
    Schema,
    address,
    choice,
    flag,
    listing,
    mapping,
    name,
    number,
    path,
    record,
    secret,
    text,
    time,
)

_DATABASE_NAME = "letters, digits, _ and -"
_VALUE: Schema = {
    "type": ["string", "integer", "number", "boolean"],
    "description": "Value.",
    # The server takes quotes and backslashes for its own, and a # behind a blank for a comment.
    "pattern": r"^(?!.* #)[ !#$%&(-\[\]-_a-~]*$",
    "meaning": "a value on one line without quotes, backslashes and comments",
    "example": 1,
    "takes_secret": True,
}

_ACCOUNT_NAME = text("An account's name, without a host.", r"^[^\n@]{1,128}$", "a name without @", "heat")

ACCOUNT = record(
    "A database account.",
    {
        "password": secret("Its password.", 79),
        "old_password": secret("The previous password; both work until this line is removed.", 79),
        "hosts": listing(
            "The hosts that it may connect from.",
            text(
                "Host pattern.",
                r"^[A-Za-z0-9%_.:/-]{1,60}$",
                "a host pattern such as % or 10.0.0.%",
                "%",
                "host",
            ),
            minItems=1,
        ),
        "tls": flag("true: it logs in over TLS only (`REQUIRE SSL`). Left out: false."),
        "admin": flag(
            "true: a deployment tool's account, with all privileges and the right to pass them on. It needs `hosts`."
        ),
        "plugin": choice(
            "Authentication plugin. Left out: the server's usual one; an account that has ed25519 keeps it.",
            "mysql_native_password",
            "ed25519",
            "caching_sha2_password",
        ),
        "grants": {
            "type": "object",
            "description": "Database -> privileges, for instance {glance: ALL PRIVILEGES}; '*' is all of them, for a monitor's PROCESS.",
            "names": r"^(\*|[A-Za-z0-9_-]{1,64})$",
            "called": _DATABASE_NAME,
            "reads": "databases",
            "additionalProperties": text(
                "Privileges.",
                r"^[A-Z][A-Z ,]*$",
                "privileges separated by commas",
                "ALL PRIVILEGES",
                "privileges",
            ),
        },
    },
    ("password",),
)


def _charset(description: str, example: str) -> Schema:
    return text(description, r"^[a-z0-9_]{2,40}$", f"a name such as {example}", example, "charset")


def _pem(description: str, example: str) -> Schema:
    pattern = r"^(/[^\n]+|[\s\S]*-----BEGIN [\s\S]+)$"
    made = text(description, pattern, "PEM text, or the path of a file on the nodes", example)
    # Authorities hand out the certificate and its key in one text.
    return made | {"takes_secret": True}


TLS = record(
    "TLS for clients. Certificate, key and CA are PEM text, or the path of a file that both nodes have.",
    {
        "certificate": _pem(
            "The server's certificate, followed by intermediate ones.", "/etc/ssl/db/cert.pem"
        ),
        "key": _pem("Its private key, without a passphrase.", "/etc/ssl/db/key.pem") | {"secret": True},
        "ca": _pem("What clients trust.", "/etc/ssl/db/ca.pem"),
        "names": listing(
            "Host names or addresses by which clients connect; the certificate must have each. Default: the VIPs.",
            text(
                "A name.",
                r"^[A-Za-z0-9:][A-Za-z0-9.:_-]{0,252}$",
                "a host name or an address",
                "db.example.org",
            ),
            minItems=1,
        ),
    },
    ("certificate", "key", "ca"),
)

DATABASE = record(
    "The database server.",
    {
        "flavour": choice("Which server.", "mariadb", "mysql"),
        "datadir": path(
            "Data directory: below the mount point, or the mount point itself, which allows no restore of the whole instance.",
            "/dbmnt/mysql",
        ),
        "bind_address": address(
            "Address the server listens on; 0.0.0.0 serves every VIP, '*' also those of IPv6.", "0.0.0.0"
        )
        | {"words": ["*"]},
        "port": number("TCP port.", 1, 65535),
        "socket": path("Local socket.", "/run/mysqld/mysqld.sock"),
        "pid_file": path("PID file.", "/run/mysqld/mysqld.pid"),
        "error_log": path("Error log.", "/var/log/mysql/error.log"),
        "config_file": path(
            "The option file that hadb owns and the server is started with.", "/etc/hadb/my.cnf"
        ),
        "binary": path("The server's program.", "/usr/sbin/mysqld"),
        "user": record(
            "The system account, equal on both nodes.",
            {
                "name": name("User.", "mysql"),
                "group": name("Group.", "mysql"),
                "uid": number("User id.", 1, 2**31),
                "gid": number("Group id.", 1, 2**31),
                "home": path("Home directory.", "/var/lib/mysql"),
            },
        ),
        "settings": {
            "type": "object",
            "description": "[mysqld] settings of the file that hadb owns. A plugin's password or token among them is treated as a secret.",
            "names": r"^[a-z][a-z0-9_-]{1,63}$",
            "called": "letters, digits, _ and -",
            "reads": "settings",
            "open": True,
            "example": {"innodb_buffer_pool_size": "8G"},
            "additionalProperties": {
                **_VALUE,
                "type": [*_VALUE["type"], "null", "array"],
                "description": "Value; a list for an option that repeats, such as `plugin_load_add`.",
                "items": _VALUE,
            },
        },
        "tls": TLS,
        "presets": listing(
            f"Ready-made databases and accounts: {', '.join(PRESETS)}.", choice("Preset.", *PRESETS)
        ),
        "databases": {
            "type": "object",
            "description": "Further databases.",
            "names": r"^[A-Za-z0-9_-]{1,64}$",
            "called": _DATABASE_NAME,
            "reads": "names",
            "additionalProperties": record(
                "A database.",
                {
                    "charset": _charset("Character set.", "utf8mb4"),
                    "collation": _charset("Collation.", "utf8mb4_general_ci"),
                },
            ),
        },
        "accounts": mapping("Accounts; each preset needs that of its service, such as `nova`.", ACCOUNT)
        | {"example": {"nova": {"password": "..."}}},
        "other_accounts": listing(
            "Accounts that somebody else keeps; hadb leaves them alone.", _ACCOUNT_NAME
        ),
        "close": listing(
            "Accounts whose access may be closed although it is in use; those sessions end. Remove it after the run.",
            _ACCOUNT_NAME,
        ),
    },
    ("accounts",),
)


def _credential(description: str) -> Schema:
    """Return the schema of a secret that others have issued, by rules of their own."""
    one_line = r"^[^\x00-\x1f“„‘«][^\x00-\x1f]{0,8191}$"
    return text(description, one_line, "one line of at most 8192 characters") | {"secret": True}


OFFSITE = record(
    "An encrypted copy of backups and binlogs off the site, by restic.",
    {
        "repository": text(
            "The repository, in restic's syntax. The first copy initialises it if there is none.",
            r"^(s3:[^\s@]+|swift:[^\n@]+|sftp:(//)?[A-Za-z0-9\[][^\s\"',]*[:/][^\n\"',]+)$",
            "sftp:USER@HOST:/PATH, s3:https://HOST/BUCKET or swift:CONTAINER:/PATH, with credentials under environment",
            "sftp:backup@vault.example.org:/srv/restic",
        ),
        "password": _credential("It encrypts the repository; without it nothing can be restored from there.")
        | {
            # restic drops blanks around its password, and a byte order mark.
            "pattern": r"^[^\x00-\x1f\s\ufeff“„‘«]([^\x00-\x1f]{0,8190}[^\x00-\x1f\s])?$",
            "meaning": "one line of at most 8192 characters without blanks around it",
        },
        "environment": {
            "type": "object",
            "description": "restic's variables for S3 or Swift, such as AWS_ACCESS_KEY_ID or OS_AUTH_URL.",
            "names": r"^[A-Z][A-Z0-9_]{1,63}$",
            "called": "capital letters, digits and _",
            "example": {"AWS_SECRET_ACCESS_KEY": "..."},
            "additionalProperties": _credential("Value."),
        },
        "ssh_key": _pem(
            "For SFTP: the private key, without a passphrase. Left out: root's own.", "/root/.ssh/vault"
        )
        | {"secret": True},
        "ssh_host_key": text(
            "For SFTP: the server's public key. Left out: root's known_hosts has it.",
            r"^(ssh|ecdsa)-[a-z0-9-]+ [A-Za-z0-9+/=]+( .*)?$",
            "a public key, as in the server's /etc/ssh/ssh_host_ed25519_key.pub",
            "ssh-ed25519 AAAA",
        ),
        "every": time("Interval between two copies; default 15 minutes.", "s", 60, 86400),
        "keep_days": number("Retention: the last snapshot of so many days is kept; default 30.", 1, 3660),
        "append_only": flag(
            "The repository lets the nodes delete only locks, so hadb never prunes it; default false."
        ),
    },
    ("repository", "password"),
)

BACKUP = record(
    "A nightly backup of the database, by the server's own tool.",
    {
        "directory": path(
            "The backup directory: a share that both nodes mount, or a local disk on each. Left out: no backups.",
            "/backup",
        ),
        "at": text(
            "Time of the nightly backup, in the nodes' time zone.",
            r"^([01][0-9]|2[0-3]):[0-5][0-9]$",
            "a time of day such as '02:30'",
            "'02:30'",
            "clock",
        ),
        "keep": number("Retention: how many backups are kept at least.", 1, 1000),
        "keep_days": number(
            "Retention: every moment of so many days stays restorable; default: as many as `keep`.", 1, 3660
        ),
        "log": flag(
            "Archive the binlog for point-in-time recovery; true, unless the "
            "settings have `skip-log-bin`. Each commit then waits for a second write to the disk."
        ),
        "offsite": OFFSITE,
    },
)

OTHER_SITE = record(
    "A second cluster, of which one is the standby of the other. Both have this section.",
    {
        "begins_as": choice(
            "This site's first role. From then on the role is stored with the data.", "source", "standby"
        ),
        "cluster_name": name("The other cluster's name.", "south"),
        "address": address("A VIP of the other site, which its certificate is valid for.", "10.30.0.50"),
        "port": number("The other server's port; default: that of this one.", 1, 65535),
        "nodes": listing(
            "The addresses of its nodes.", address("An address.", "10.30.0.11"), minItems=1, maxItems=20
        ),
        "password": secret("Of the account `hadb_site`; the same at both sites.", 32),
        "without_hadb": flag("true: it is a single server or a Galera node, which moves in or is a replica."),
        "seed": path(
            "Only for a source without hadb: its dump or its prepared mariadb-backup, on both nodes.",
            "/backup/old.sql",
        ),
        "old_password": secret("The previous one; both work until this line is removed.", 32),
        "backups": path(
            "Where the other site's backups are on this site's nodes; default: the backup directory.",
            "/backup-north",
        ),
    },
    ("begins_as", "address", "password"),
)
