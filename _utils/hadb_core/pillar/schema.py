"""The pillar contract: one JSON Schema for everything under ``hadb:``.

It is plain JSON Schema (the subset that :mod:`hadb_core.pillar.validate` understands: type,
properties, additionalProperties, required, pattern, enum, minimum, maximum, minItems,
maxItems, minProperties, maxProperties, items), so editors can use it and ``docs/pillar.md``
is made from it. ``secret`` marks values that must never be shown. ``meaning`` says in words
what a pattern wants. ``open`` marks a mapping whose names are another program's, so that one may
name a secret. A secret outside its place is refused, unless the value has ``takes_secret``.
"""

from __future__ import annotations

from hadb_core.pillar.schema_database import BACKUP, DATABASE, OTHER_SITE
from hadb_core.pillar.schema_kinds import (
    Schema,
    address,
    choice,
    flag,
    interface,
    listing,
    mapping,
    name,
    number,
    path,
    record,
    text,
    time,
)
from hadb_core.pillar.schema_nodes import EXAMPLE as _NODES
from hadb_core.pillar.schema_nodes import NODE

_INTERFACE = interface()
# lvm(8): VG and LV names; a leading '-' is not allowed.
_LVM_NAME = r"^[A-Za-z0-9_+.][A-Za-z0-9_+.-]{0,126}$"
_LVM_MEANING = "an LVM name of letters, digits and _ + . -"

HEARTBEAT = record(
    "The direct cables between the nodes.",
    {
        "manage": flag("Configure the interfaces; false if the site already does."),
        "mode": choice(
            "links: every cable is a Corosync link of its own. bond: one bond over all cables, one link.",
            "links",
            "bond",
        ),
        "prefix_length": number("Prefix length of the link networks, bits; for links of IPv6 64.", 1, 127)
        | {"reads": "prefix", "example": 24},
        "interfaces": listing(
            "The interfaces that the cables are in, on both nodes; use `nodes:NODE:interfaces` if one node names them differently.",
            _INTERFACE,
            minItems=1,
            maxItems=8,
        ),
        "bond": record(
            "The bond, for `mode: bond`.",
            {
                "name": _INTERFACE,
                "mode": choice(
                    "Bonding mode; 802.3ad (LACP) is mode 4.", "active-backup", "802.3ad", "balance-rr"
                )
                # The kernel's numbers, Documentation/networking/bonding.rst.
                | {"also": {"0": "balance-rr", "1": "active-backup", "4": "802.3ad"}},
                "arp_interval": time("Interval of the ARP probes to the peer, ms.", "ms", 50, 10000),
            },
        ),
    },
    ("interfaces",),
)

COROSYNC = record(
    "Corosync, see corosync.conf(5).",
    {
        "port": number("UDP port of the first link.", 1024, 65500),
        "token": time(
            "Time until a silent node is declared lost, ms. Left out, it follows a heartbeat bond: 4500 with 802.3ad.",
            "ms",
            1000,
            60000,
        ),
        "consensus": time(
            "Time for agreement on a new membership, ms; with two nodes less than the token is safe.",
            "ms",
            100,
            120000,
        ),
        "token_retransmits_before_loss_const": number("Retransmits within one token.", 1, 50),
        "crypto_cipher": choice(
            "Encryption; there is no way to switch it off.", "aes256", "aes192", "aes128"
        ),
        "crypto_hash": choice(
            "Authentication; there is no way to switch it off.", "sha512", "sha384", "sha256"
        ),
        "authkey": text(
            "The key, base64, 128 to 4096 bytes. Left out: made once and shared by `hadb.orch`.",
            r"^[A-Za-z0-9+/\s]{170,5600}={0,2}\s*$",
            "base64 of 128 to 4096 bytes",
        )
        | {"secret": True},
        "quorum_device": record(
            "A third vote, by `corosync-qnetd` on another machine.",
            {
                "address": text(
                    "Its address or host name, as the nodes reach it.",
                    r"^[A-Za-z0-9:][A-Za-z0-9.:_-]{0,252}$",
                    "an address or a host name",
                    "10.20.0.30",
                ),
                "minion": text(
                    "Its minion id: hadb installs the daemon there and has the nodes' certificates signed. Left out: you do both yourself.",
                    r"^[A-Za-z0-9][A-Za-z0-9._-]{0,252}$",
                    "a minion id",
                    "witness",
                ),
                "port": number("Its TCP port, if your own daemon does not use 5403.", 1, 65535),
                "timeout": time(
                    "How often a node must reach it, ms; default 3000. Every failover waits 1.2 times as long, and "
                    "a node that is alone loses the vote when an answer is later than 0.8 times this.",
                    "ms",
                    2000,
                    60000,
                )
                | {"example": 10000},
                "tls": flag("false: the site's own daemon runs without TLS."),
            },
            ("address",),
        )
        | {"short": "address"},
        "settings": {
            "type": "object",
            "description": "Further settings of corosync.conf, by their path: `totem.netmtu`, `logging.to_logfile`.",
            "names": r"^[a-z]+(\.[a-z_]+\[[\w.-]+\])?\.[a-z0-9_]+$",
            "called": "a path such as totem.netmtu",
            "reads": "paths",
            "open": True,
            "example": {"totem.netmtu": 1400},
            "additionalProperties": {
                "type": ["string", "integer"],
                "description": "Value; `yes` and `no` in quotes.",
                "pattern": r"^[\w./:@+-]+$",
                "meaning": "one word",
                "example": 1400,
            },
        },
    },
)

_WWID = "36001405a1b2c3d4e5f60718293a4b5c6"

STORAGE = record(
    "The shared LUNs and what is on them.",
    {
        "luns": listing(
            "The LUNs of the volume group.",
            record(
                "One LUN.",
                {
                    "wwid": text(
                        "Its WWID as multipath prints it; the same on both nodes.",
                        r"^[A-Za-z0-9][A-Za-z0-9._:-]{7,126}$",
                        "a WWID such as 36001405...",
                        _WWID,
                        "wwid",
                    ),
                    "min_size": number("Smallest acceptable size, bytes.", 1, 2**63)
                    | {"reads": "bytes", "example": "1T"},
                    "retire": flag(
                        "Let the next `hadb.orch.grow` move what is on it to the others, and take it out of the volume group."
                    ),
                },
                ("wwid",),
            )
            | {"short": "wwid"},
            minItems=1,
        ),
        "vg": text("Volume group.", _LVM_NAME, _LVM_MEANING, "db-vg"),
        "lv": text("Logical volume.", _LVM_NAME, _LVM_MEANING, "db-vol"),
        "lv_size": text(
            "Its size: `100%FREE` or a number with unit.",
            r"^([1-9][0-9]*(\.[0-9]+)?[MGTP](i?B)?|([1-9][0-9]?|100)%(FREE|VG|PVS))$",
            "a size such as 500G or 16T, or a share such as 100%FREE",
            "100%FREE",
            "size",
        ),
        "max_pause": time(
            "Longest pause of the array that is tolerated, s. `no_path_retry` and the timeouts of the resources follow it. "
            "With `fencing:reservations` the default is 0: the second fencing level waits as long.",
            "s",
            0,
            1500,
        )
        | {"example": 120},
        "failover_after": time(
            "If only the active node has lost its LUNs, it fails over after this time, s, and after 11 s at the earliest. "
            "If I/O hangs on paths that look alive, it first waits twice the disks' command timeout. 0 waits for `max_pause`; "
            "that is the default if the pillar sets `no_path_retry` or the timeout of the filesystem's monitor.",
            "s",
            0,
            1500,
        )
        | {"example": 18},
        "multipath": record(
            "dm-multipath.",
            {
                "manage": flag("Manage multipath.conf and multipathd."),
                "polling_interval": time(
                    "Time between two checks of a path, s.",
                    "s",
                    1,
                    60,
                ),
                "no_path_retry": number(
                    "Polling intervals to wait without any path before I/O fails; follows `max_pause`.",
                    0,
                    1502,
                ),
                "fast_io_fail_tmo": time("Seconds until I/O on a lost path fails over.", "s", 1, 60),
                "extra_wwids": listing(
                    "Further LUNs with a map, such as the one that the node boots from.",
                    text(
                        "A WWID.",
                        r"^[A-Za-z0-9][A-Za-z0-9._:-]{7,126}$",
                        "a WWID such as 36001405...",
                        _WWID,
                        "wwid",
                    ),
                ),
            },
        ),
        "lvm": record(
            "LVM on the nodes.",
            {
                "manage": flag("Manage the LVM settings."),
                "auto_activation_volume_list": listing(
                    "What may be activated at boot; empty: not set. Must name the root VG.",
                    text(
                        "A VG, VG/LV or @tag.",
                        r"^@?[A-Za-z0-9_+.*-]+(/[A-Za-z0-9_+.-]+)?$",
                        "an LVM name",
                        "rootvg",
                    ),
                ),
                "volume_list": listing(
                    "`activation/volume_list` of LVM; must stay empty, LVM-activate refuses to start with it.",
                    text(
                        "A VG, VG/LV or @tag.",
                        r"^@?[A-Za-z0-9_+.*-]+(/[A-Za-z0-9_+.-]+)?$",
                        "an LVM name",
                        "rootvg",
                    ),
                ),
            },
        ),
        "filesystem": record(
            "The filesystem on the volume.",
            {
                "type": choice("Filesystem.", "ext4", "xfs"),
                "mount_point": path("Where Pacemaker mounts it.", "/dbmnt"),
                "options": text(
                    "Mount options.",
                    r"^[A-Za-z0-9=,._-]*$",
                    "mount options separated by commas",
                    "noatime",
                    "options",
                ),
            },
        )
        | {"short": "type"},
        "modprobe_alias": text(
            "A line for /etc/modprobe.d; empty: none.",
            r"^(alias [A-Za-z0-9_*:-]+ [A-Za-z0-9_-]+)?$",
            "empty or alias NAME MODULE",
            "alias scsi_hostadapter ahci",
        ),
    },
    ("luns",),
)

VIP = record(
    "A VIP that follows the database.",
    {
        "address": address("The address."),
        "prefix_length": number("Prefix length of its network, bits.", 1, 128)
        | {"reads": "prefix", "example": 24},
        "interface": _INTERFACE | {"example": "eth0"},
        "witnesses": listing(
            "Hosts on that link, of which one must answer ARP or neighbour discovery for a node to have the client "
            "network. Left out: the interface's gateway; without one, any neighbour.",
            address("A router, or a host that is always on.", "10.20.0.1"),
            minItems=1,
            maxItems=4,
        ),
    },
    ("address", "prefix_length", "interface"),
)

FENCING = record(
    "Fencing by the nodes' BMCs, over IPMI or Redfish.",
    {
        "agent": choice(
            "Fence agent. fence_hadb succeeds as soon as the node is off and applies the fencing delay only if the peer is alive. fence_redfish stands for fence_hadb with `protocol: redfish` and `timeout: 60`.",
            "fence_hadb",
            "fence_ipmilan",
            "fence_redfish",
        ),
        "protocol": choice(
            "The protocol that fence_hadb uses for the BMCs; redfish needs `bmc:system`.", "ipmi", "redfish"
        ),
        "action": choice(
            "reboot: the fenced node comes back by itself. off: it stays off until an operator powers it on.",
            "reboot",
            "off",
        ),
        # IPMI 2.0 table 22-20; 0 (no authentication) is deliberately not to be had.
        "cipher": {
            "type": "integer",
            "description": "Cipher suite: 17 (SHA-256) or 3 (SHA-1).",
            "enum": [3, 17],
            "example": 17,
        },
        "privlvl": choice("IPMI privilege level.", "operator", "administrator")
        | {"also": {"admin": "administrator"}},
        "monitor_interval": time("Interval of each BMC's monitor, s.", "s", 10, 3600),
        "timeout": time(
            "Time limit of one power command, s; default: 20 for fence_hadb, 60 for the others.",
            "s",
            10,
            600,
        ),
        "delay": time(
            "Fencing delay of the passive node in a split brain, s; 5 more than a BMC needs to cut the power.",
            "s",
            1,
            120,
        ),
        "reservations": flag(
            "Reserve the LUNs for the node with the volume (SCSI-3 persistent reservations), and fence by them where the BMC fails."
        ),
        "sbd": record(
            "SBD, the fencing level after the BMC, for a server that loses its power together with its BMC.",
            {
                "wwid": text(
                    "A small blank LUN that both nodes see; 10 MiB are enough.",
                    r"^[A-Za-z0-9][A-Za-z0-9._:-]{7,126}$",
                    "a WWID such as 36001405...",
                    _WWID,
                    "wwid",
                ),
                "watchdog": text(
                    "The watchdog; default: /dev/watchdog. `softdog` is the kernel's own, which freezes with it.",
                    r"^(softdog|/dev/watchdog[0-9]*)$",
                    "/dev/watchdog, /dev/watchdog1 or softdog",
                    "/dev/watchdog",
                ),
                "timeout": time(
                    "Watchdog timeout, s; fencing takes twice as long. Default: the shortest that is safe with the "
                    "nodes' paths and watchdogs, such as 20 on iSCSI. A shorter one is refused.",
                    "s",
                    5,
                    300,
                )
                | {"example": 35},
            },
            ("wwid",),
        )
        | {"short": "wwid"},
    },
)

_OPERATIONS = mapping(
    "Operations of one resource: start, stop, monitor, and further monitors as monitor-NAME.",
    record(
        "One operation.",
        {
            "timeout": time("Time limit, s.", "s", 1, 3600),
            "interval": time("How often, s; monitors only.", "s", 1, 3600),
            "depth": number("OCF_CHECK_LEVEL of a monitor.", 0, 30),
            "query_timeout": time(
                "Monitors only. The server counts as hung if it neither answers nor waits for its disk for this long, s; default 6.",
                "s",
                2,
                600,
            )
            | {"example": 6},
            "on_fail": choice(
                "Pacemaker's response to a failure.", "restart", "fence", "block", "ignore", "stop", "standby"
            ),
        },
    ),
)

PACEMAKER = record(
    "Policies of the cluster.",
    {
        "agents": choice(
            "Resource agents: hadb's own, or those of the package resource-agents. A change restarts the database, on either node.",
            "hadb",
            "stock",
        ),
        "stickiness": number(
            "resource-stickiness: a recovered node does not pull the database back.", 0, 1000000
        ),
        "migration_threshold": number("Failures after which a resource moves.", 1, 1000000),
        "failure_timeout": time("After this time a failure is forgotten, s.", "s", 0, 604800),
        "cluster_recheck_interval": time("cluster-recheck-interval, s.", "s", 30, 3600),
        "properties": {
            "type": "object",
            "description": "Further cluster properties; checked by name and value against Pacemaker's own list.",
            "names": r"^[a-z][a-z0-9-]{1,63}$",
            "called": "letters, digits and -",
            "reads": "properties",
            "open": True,
            "example": {"maintenance-mode": False},
            "additionalProperties": {
                "type": ["string", "integer", "boolean"],
                "description": "Value.",
                "pattern": r"^[A-Za-z0-9_.:%+-]*$",
                "meaning": "a value without spaces or quotes",
                "example": "600s",
            },
        },
        "operations": record(
            "Operations of the resources.",
            dict.fromkeys(("lvm", "fs", "vip", "server"), _OPERATIONS),
        ),
        "allow_restart": flag("May a run apply a CIB change that restarts or moves the database?"),
    },
)

# What installs them, hadb/package/, knows these groups.
_PACKAGES = {
    "base": "the preflight",
    "storage": "LVM and multipath",
    "reservations": "SCSI-3 reservations",
    "sbd": "SBD",
    "cluster": "Pacemaker and Corosync",
    "fencing": "fence_ipmilan",
    "fencing_redfish": "other fence devices on Ubuntu 22.04",
    "fencing_curl": "BMCs that are asked over Redfish",
    "database_mariadb": "MariaDB",
    "database_mysql": "MySQL",
    "bond": "a heartbeat bond",
    "backup": "backups of MariaDB",
    "offsite": "the copy of backups off the site",
    "xfs": "XFS",
    "quorum_device": "the quorum device",
}

SCHEMA: Schema = {
    "$schema": "https://json-schema.org/draft/2020-12/schema",
    "title": "hadb pillar",
    **record(
        "Everything under the pillar key `hadb`.",
        {
            "cluster_name": text(
                "Name of the cluster.",
                r"^[A-Za-z0-9][A-Za-z0-9_-]{0,14}$",
                "at most 15 letters, digits, _ and -",
                "nova-db",
            ),
            "nodes": mapping("The two database nodes.", NODE, minProperties=2, maxProperties=2)
            | {"example": _NODES},
            "bootstrap_node": name(
                "The node that runs the once-only steps of a new cluster; default: the first node by name.",
                "db1",
            ),
            "saltenv": name("Salt environment of the formula; needed only where several have it.", "prod"),
            "heartbeat": HEARTBEAT,
            "corosync": COROSYNC,
            "storage": STORAGE,
            "database": DATABASE,
            "backup": BACKUP,
            "other_site": OTHER_SITE,
            "vips": mapping("The VIPs.", VIP, minProperties=1, maxProperties=20)
            | {"example": {"nova": {"address": "10.20.0.50", "prefix_length": 24, "interface": "eth0"}}},
            "fencing": FENCING,
            "pacemaker": PACEMAKER,
            "packages": record(
                "Package names, where they differ from parameters/os_family.",
                {
                    group: listing(f"For {purpose}.", name("Package.", "mariadb-server"))
                    for group, purpose in _PACKAGES.items()
                },
            ),
        },
        ("nodes", "heartbeat", "storage", "database", "vips"),
    ),
}
