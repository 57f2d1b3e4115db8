# What hadb does unless the pillar says otherwise. Every key here can be set under `hadb:` in the
# pillar; docs/pillar.md explains each. Keys without a sensible default (nodes, storage:luns, vips,
# passwords) are not listed.
cluster_name: nova-db
heartbeat:
  manage: true                # configure the interfaces of the direct cables
  mode: links                 # links: one Corosync link per cable; bond: one bond over all cables
  prefix_length: 24
  bond:
    name: bond1
    mode: active-backup
    arp_interval: 100         # ms; carrier alone does not see a dead path behind a media converter
corosync:
  port: 5405
  token: 1000                 # ms, corosync.conf(5); for direct cables, docs/decisions/0062; a slow bond raises it
  consensus: 250              # ms; with two nodes less than the token is safe
  token_retransmits_before_loss_const: 10
  crypto_cipher: aes256
  crypto_hash: sha256
storage:
  vg: db-vg
  lv: db-vol
  lv_size: 100%FREE
  max_pause: 120              # s that the array may pause; no_path_retry and the operations below follow it
  failover_after: 18          # s without any path after which a node leaves the database to a peer that has them
  multipath:
    manage: true
    polling_interval: 5       # s, multipath.conf(5); each path is checked this often
    no_path_retry: 26         # polling intervals without any path until I/O fails; never queue for ever
    fast_io_fail_tmo: 5       # s until I/O on a lost path is tried on another one
    extra_wwids: []           # further LUNs that keep a map, such as a root disk on the SAN
  lvm:
    manage: true
    auto_activation_volume_list: []  # empty: not used; the volume group itself is never autoactivated
    volume_list: []           # LVM's own; not possible together with system IDs (docs/decisions/0010)
  filesystem:
    type: ext4
    mount_point: /dbmnt
    options: noatime
  modprobe_alias: ''          # such as `alias scsi_hostadapter ahci`; no current agent needs it
database:
  flavour: mariadb
  datadir: /dbmnt/mysql
  bind_address: 0.0.0.0
  port: 3306
  socket: /run/mysqld/mysqld.sock
  pid_file: /run/mysqld/mysqld.pid
  error_log: /var/log/mysql/error.log
  config_file: /etc/hadb/my.cnf   # the one file that the server is started with
  binary: /usr/sbin/mysqld        # not mysqld_safe: it would restart the server behind Pacemaker's back
  user:
    name: mysql
    group: mysql
    uid: 3306
    gid: 3306
    home: /var/lib/mysql
  settings:                   # [mysqld] of the file that hadb owns; durability is not negotiable here
    character-set-server: utf8mb3
    collation-server: utf8mb3_general_ci
    max_connections: 4096
    innodb_buffer_pool_size: 128M
    innodb_log_file_size: 96M
    innodb_max_dirty_pages_pct_lwm: 1  # MariaDB keeps what it changed in memory otherwise, and a takeover has to do it all again
    innodb_buffer_pool_dump_pct: 25    # the hottest pages, which a start loads again; clients read more slowly meanwhile
  presets: [openstack_nova]
  databases: {}
  accounts: {}
backup:                       # of the database, every night; none without `directory`
  at: '02:30'
  keep: 7                     # backups at least, and as many days unless `keep_days` is set
fencing:
  agent: fence_hadb           # or fence_ipmilan; docs/decisions/0061
  protocol: ipmi              # or redfish; what fence_hadb speaks
  action: reboot              # reboot: the fenced node comes back by itself; off: it stays off
  cipher: 17
  privlvl: operator
  monitor_interval: 60        # s
  delay: 20                   # s head start of the node with the database; more than a BMC needs to cut the power
  reservations: false         # SCSI-3 persistent reservations, second fencing level; docs/decisions/0065
pacemaker:
  agents: hadb                # or stock: those of the package resource-agents; docs/decisions/0060
  stickiness: 1000
  migration_threshold: 3
  failure_timeout: 600        # s
  cluster_recheck_interval: 300  # s; failure_timeout does not wait for it (Pacemaker >= 2.0.3)
  properties:                 # further cluster properties, checked by name and value
    load-threshold: 0%        # a takeover is not slowed down because nodes are busy: docs/decisions/0063
    node-action-limit: 16
    stonith-max-attempts: 1000  # after 10, Pacemaker's own, a BMC that has restarted is not asked for minutes
    transition-delay: 100ms   # it would wait for a whole second otherwise: docs/decisions/0063
  operations:                 # s; docs/decisions/0022 gives the reasons
    lvm:
      start: {timeout: 90}
      stop: {timeout: 210, on_fail: fence}
      monitor: {interval: 30, timeout: 210, depth: 10, on_fail: fence}
    fs:
      start: {timeout: 240}
      stop: {timeout: 180, on_fail: fence}
      monitor: {interval: 5, timeout: 300, depth: 20, on_fail: fence}
    vip:
      start: {timeout: 60}
      stop: {timeout: 60}
      monitor: {interval: 5, timeout: 60}
    server:
      start: {timeout: 300}
      stop: {timeout: 240}
      monitor: {interval: 5, timeout: 180, depth: 10}
  allow_restart: false        # may a run apply a CIB change that restarts or moves the database?
