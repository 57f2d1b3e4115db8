"""What is taken for what: the one table of spellings that a pillar may use.

A row is the kind of a value, how it is read, and examples, which ``docs/pillar.md`` shows and a test plays. What stands
in no row is taken as it is written.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping
from dataclasses import dataclass
from typing import Any

from hadb_core.pillar import readers
from hadb_core.pillar.schema_kinds import Schema


@dataclass(frozen=True)
class Spelling:
    """One row.

    kind
        The schema's word for this kind of value, see :func:`kind_of`; ``""``: :mod:`hadb_core.pillar.taken` reads it, as it is
        no single value.
    reader
        Returns a value in hadb's spelling, or as it is.
    path
        The key at which the examples stand, ``storage:vg``.
    examples
        What is written there, as YAML, and what it is taken for.
    """

    what: str
    path: str
    examples: Mapping[str, Any]
    kind: str = ""
    reader: Callable[[Any, Schema], Any] | None = None


_WWID = "36001405a1b2c3d4e5f60718293a4b5c6"
_HEX = _WWID[1:]

TABLE = (
    Spelling("A key without a value counts as left out, also a whole section", "corosync:token", {"": 1000}),
    Spelling("One item is a list of one", "database:accounts:nova:hosts", {"'%'": ["%"], "'10.0.0.1, 10.0.0.2'": ["10.0.0.1", "10.0.0.2"]}),
    Spelling("An item counts once, also where Salt's merging has doubled a list", "database:accounts:nova:hosts",
             {"['%', localhost, '%', localhost]": ["%", "localhost"]}),
    Spelling("A LUN may be its WWID alone", "storage:luns", {_WWID: [{"wwid": _WWID}], f"[{_WWID}]": [{"wwid": _WWID}]}),
    Spelling("A filesystem may be its type alone", "storage:filesystem", {"xfs": {"type": "xfs", "mount_point": "/dbmnt", "options": "noatime"}}),
    Spelling("A quorum device may be its address alone", "corosync:quorum_device", {"10.20.0.30": {"address": "10.20.0.30"}}),
    Spelling("Settings of Corosync may be nested in their section", "corosync:settings", {"{totem: {netmtu: 1400}}": {"totem.netmtu": 1400}}),
    Spelling("Databases may be a list of names", "database:databases", {"[glance, cinder]": {"glance": {}, "cinder": {}}}),
    Spelling("True and false", "pacemaker:allow_restart", {"yes": True, "'on'": True, "y": True, "1": True, "'False'": False},
             "flag", readers.flag),
    Spelling("Numbers in quotes", "database:port", {"'3306'": 3306, "'3_306'": 3306}, "number", readers.number),
    Spelling("Times with a unit: ms, s, min, h", "pacemaker:failure_timeout", {"10min": 600, "'600 s'": 600, "600000ms": 600, "'600'": 600},
             "time", readers.duration),
    Spelling("Times of day", "backup:at", {"'2:30'": "02:30", "02:30:00": "02:30"}, "clock", readers.clock),
    Spelling("Sizes with a unit, a power of 1024", "storage:luns:0:min_size", {"1T": 2**40, "500 GiB": 500 * 2**30, "1e12": 10**12},
             "bytes", readers.count_of_bytes),
    Spelling("LVM's spellings of a size", "storage:lv_size", {"16t": "16T", "16 TiB": "16T", "0.5T": "512G", "100%free": "100%FREE",
             "17592186044416": "16T"}, "size", readers.volume_size),
    Spelling("A netmask for a prefix length", "vips:nova:prefix_length", {"255.255.255.0": 24, "/24": 24, "'24'": 24},
             "prefix", readers.prefix_length),
    Spelling("A prefix length after a VIP", "vips:nova", {"{address: 10.20.0.50/24, interface: eth0}":
             {"address": "10.20.0.50", "interface": "eth0", "prefix_length": 24}}),
    Spelling("A keyword, in any letter case", "fencing:action", {"off": "off", "'OFF'": "off", "Reboot": "reboot"},
             "choice", readers.choice),
    Spelling("Addresses in the brackets of a URL", "vips:nova:address", {"'[2001:db8::50]'": "2001:db8::50"}, "address", readers.address),
    Spelling("Interfaces as `ip link` prints them", "vips:nova:interface", {"eth0.100@eth0": "eth0.100"}, "interface", readers.interface),
    Spelling("An extra slash", "database:datadir", {"/dbmnt/mysql/": "/dbmnt/mysql", "/dbmnt//mysql": "/dbmnt/mysql"}, "path", readers.path),
    Spelling("WWIDs as udev, lsblk, VMware or the array print them", "storage:luns:0:wwid", {_WWID.upper(): _WWID, f"'0x{_HEX}'": _WWID,
             f"0x{_HEX}": _WWID, f"wwn-0x{_HEX}": _WWID, f"/dev/disk/by-id/scsi-{_WWID}": _WWID, f"naa.{_HEX}": _WWID,
             "60:01:40:5a:1b:2c:3d:4e:5f:60:71:82:93:a4:b5:c6": _WWID}, "wwid", readers.wwid),
    Spelling("Mount options with spaces or as a list", "storage:filesystem:options", {"'noatime, nodiratime'": "noatime,nodiratime",
             "[noatime, nodiratime]": "noatime,nodiratime"}, "options", readers.options),
    Spelling("The bootstrap node, with its domain or in another letter case", "bootstrap_node", {"DB1.example.org": "db1"}),
    Spelling("A network of clients, which the server knows as a netmask", "database:accounts:nova:hosts",
             {"[10.20.0.0/24]": ["10.20.0.0/255.255.255.0"], "[10.20.0.7/32]": ["10.20.0.7"]}, "host", readers.host),
    Spelling("Privileges in lower case or as a list", "database:accounts:nova:grants:nova", {"all privileges": "ALL PRIVILEGES",
             "[select, insert]": "SELECT, INSERT"}, "privileges", readers.privileges),
    Spelling("utf8 is utf8mb3, as the server calls it", "database:databases:glance:charset", {"utf8": "utf8mb3", "UTF8MB4": "utf8mb4"},
             "charset", readers.charset),
    Spelling("A newline after a secret is removed", "nodes:db1:bmc:password", {'"change-me-bmc-1\\n"': "change-me-bmc-1"}, "secret", readers.secret),
    Spelling("Spaces around a value", "cluster_name", {"' nova-db '": "nova-db"}, "text", readers.text),
    Spelling("Names of server settings in any letter case", "database:settings", {"{Long_Query_Time: 0.5}": {"long_query_time": 0.5}}),
    Spelling("Sizes of the server in whole units", "database:settings:innodb_buffer_pool_size", {"1.5G": "1536M", "8 GiB": "8G"}),
    Spelling("Times of the server with a unit", "database:settings:wait_timeout", {"1h": 3600}),
    Spelling("A time zone that YAML reads as a number", "database:settings:default-time-zone", {"+10:00": "+10:00", "-03:30": "-03:30"}),
    Spelling("No binary log; `off` would be the name of one", "database:settings", {"{log_bin: off}": {"skip-log-bin": True}}),
)  # fmt: skip

_READERS = {row.kind: row.reader for row in TABLE if row.reader}


def kind_of(schema: Schema) -> str:
    """Return which row of the table reads a single value: the schema's word ``reads``, or what its other words say."""
    if schema.get("secret"):
        return "secret"
    if "enum" in schema:
        return "choice"
    kind = {"boolean": "flag", "integer": "number"}.get(str(schema.get("type")), "text")
    return str(schema.get("reads", "address" if schema.get("format") == "ip" else kind))


def read(value: Any, schema: Schema) -> Any:
    """Return a single value of the pillar in hadb's spelling."""
    return _READERS[kind_of(schema)](value, schema)
