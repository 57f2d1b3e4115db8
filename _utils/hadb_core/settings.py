"""The types of the merged pillar, as ``hadb.document`` returns it once it is valid.

Made from pillar/schema.py by tools/settings_types.py; do not edit. docs/pillar.md explains each key.
The keys of a class with ``total=False`` may be absent; those of its base are always there.
"""

from typing import TypedDict


class _Bmc(TypedDict):
    address: str
    username: str
    password: str


class Bmc(_Bmc, total=False):
    """The node's BMC."""

    system: str
    ca: str
    new_password: str


class _FenceDevice(TypedDict):
    agent: str


class FenceDevice(_FenceDevice, total=False):
    """A fence device: a PDU, a chassis, a hypervisor."""

    options: dict[str, str | int | bool]
    secrets: dict[str, str]


class _Node(TypedDict):
    address: str
    links: list[str]


class Node(_Node, total=False):
    """One of the two database nodes."""

    minion_id: str
    interfaces: dict[str, str]
    bmc: Bmc
    fencing: dict[str, FenceDevice]


class Bond(TypedDict):
    """The bond, for `mode: bond`."""

    name: str
    mode: str
    arp_interval: int


class Heartbeat(TypedDict):
    """The direct cables between the nodes."""

    manage: bool
    mode: str
    prefix_length: int
    interfaces: list[str]
    bond: Bond


class _QuorumDevice(TypedDict):
    address: str


class QuorumDevice(_QuorumDevice, total=False):
    """A third vote, by `corosync-qnetd` on another machine."""

    minion: str
    port: int
    timeout: int
    tls: bool


class _Corosync(TypedDict):
    port: int
    token: int
    consensus: int
    token_retransmits_before_loss_const: int
    crypto_cipher: str
    crypto_hash: str


class Corosync(_Corosync, total=False):
    """Corosync, see corosync.conf(5)."""

    authkey: str
    quorum_device: QuorumDevice
    settings: dict[str, str | int]


class _WantedLun(TypedDict):
    wwid: str


class WantedLun(_WantedLun, total=False):
    """One LUN."""

    min_size: int
    retire: bool


class Multipath(TypedDict):
    """dm-multipath."""

    manage: bool
    polling_interval: int
    no_path_retry: int
    fast_io_fail_tmo: int
    extra_wwids: list[str]


class Lvm(TypedDict):
    """LVM on the nodes."""

    manage: bool
    auto_activation_volume_list: list[str]
    volume_list: list[str]


class Filesystem(TypedDict):
    """The filesystem on the volume."""

    type: str
    mount_point: str
    options: str


class Storage(TypedDict):
    """The shared LUNs and what is on them."""

    luns: list[WantedLun]
    vg: str
    lv: str
    lv_size: str
    max_pause: int
    failover_after: int
    multipath: Multipath
    lvm: Lvm
    filesystem: Filesystem
    modprobe_alias: str


class SystemUser(TypedDict):
    """The system account, equal on both nodes."""

    name: str
    group: str
    uid: int
    gid: int
    home: str


class _Tls(TypedDict):
    certificate: str
    key: str
    ca: str


class Tls(_Tls, total=False):
    """TLS for clients. Certificate, key and CA are PEM text, or the path of a file that both nodes have."""

    names: list[str]


class WantedDatabase(TypedDict, total=False):
    """A database."""

    charset: str
    collation: str


class _Account(TypedDict):
    password: str


class Account(_Account, total=False):
    """A database account."""

    old_password: str
    hosts: list[str]
    tls: bool
    admin: bool
    plugin: str
    grants: dict[str, str]


class _Database(TypedDict):
    flavour: str
    datadir: str
    bind_address: str
    port: int
    socket: str
    pid_file: str
    error_log: str
    config_file: str
    binary: str
    user: SystemUser
    settings: dict[str, str | int | float | bool | None | list[str | int | float | bool]]
    presets: list[str]
    databases: dict[str, WantedDatabase]
    accounts: dict[str, Account]


class Database(_Database, total=False):
    """The database server."""

    tls: Tls
    other_accounts: list[str]
    close: list[str]


class _Offsite(TypedDict):
    repository: str
    password: str


class Offsite(_Offsite, total=False):
    """An encrypted copy of backups and binlogs off the site, by restic."""

    environment: dict[str, str]
    ssh_key: str
    ssh_host_key: str
    every: int
    keep_days: int
    append_only: bool


class _Backup(TypedDict):
    at: str
    keep: int
    log: bool


class Backup(_Backup, total=False):
    """A nightly backup of the database, by the server's own tool."""

    directory: str
    keep_days: int
    offsite: Offsite


class _OtherSite(TypedDict):
    begins_as: str
    address: str
    password: str


class OtherSite(_OtherSite, total=False):
    """A second cluster, of which one is the standby of the other. Both have this section."""

    cluster_name: str
    port: int
    nodes: list[str]
    without_hadb: bool
    seed: str
    old_password: str
    backups: str


class _Vip(TypedDict):
    address: str
    prefix_length: int
    interface: str


class Vip(_Vip, total=False):
    """A VIP that follows the database."""

    witnesses: list[str]


class _Sbd(TypedDict):
    wwid: str


class Sbd(_Sbd, total=False):
    """SBD, the fencing level after the BMC, for a server that loses its power together with its BMC."""

    watchdog: str
    timeout: int


class _Fencing(TypedDict):
    agent: str
    protocol: str
    action: str
    cipher: int
    privlvl: str
    monitor_interval: int
    delay: int
    reservations: bool


class Fencing(_Fencing, total=False):
    """Fencing by the nodes' BMCs, over IPMI or Redfish."""

    timeout: int
    sbd: Sbd


class Operation(TypedDict, total=False):
    """One operation."""

    timeout: int
    interval: int
    depth: int
    query_timeout: int
    on_fail: str


class Operations(TypedDict):
    """Operations of the resources."""

    lvm: dict[str, Operation]
    fs: dict[str, Operation]
    vip: dict[str, Operation]
    server: dict[str, Operation]


class Pacemaker(TypedDict):
    """Policies of the cluster."""

    agents: str
    stickiness: int
    migration_threshold: int
    failure_timeout: int
    cluster_recheck_interval: int
    properties: dict[str, str | int | bool]
    operations: Operations
    allow_restart: bool


class Packages(TypedDict):
    """Package names, where they differ from parameters/os_family."""

    base: list[str]
    storage: list[str]
    reservations: list[str]
    sbd: list[str]
    cluster: list[str]
    fencing: list[str]
    fencing_redfish: list[str]
    fencing_curl: list[str]
    database_mariadb: list[str]
    database_mysql: list[str]
    bond: list[str]
    backup: list[str]
    offsite: list[str]
    xfs: list[str]
    quorum_device: list[str]


class _Document(TypedDict):
    cluster_name: str
    nodes: dict[str, Node]
    bootstrap_node: str
    heartbeat: Heartbeat
    corosync: Corosync
    storage: Storage
    database: Database
    backup: Backup
    vips: dict[str, Vip]
    fencing: Fencing
    pacemaker: Pacemaker
    packages: Packages


class Document(_Document, total=False):
    """Everything under the pillar key `hadb`."""

    saltenv: str
    other_site: OtherSite
