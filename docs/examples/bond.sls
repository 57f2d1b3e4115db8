# One bond over both cables, so one Corosync link, with LACP.
# LACP takes 3.5 s to drop a silent cable, so Corosync's token is 4500 ms, and a failover takes 3.5 s longer than
# with separate links or active-backup (docs/timeouts.md).
hadb:
  nodes:
    db1:
      address: 10.20.0.11
      links: [172.16.1.1]
      bmc: {address: 10.20.0.101, username: hadb, password: change-me-bmc-1}
    db2:
      address: 10.20.0.12
      links: [172.16.1.2]
      bmc: {address: 10.20.0.102, username: hadb, password: change-me-bmc-2}
  heartbeat:
    interfaces: [eth2, eth3]
    mode: bond
    bond: {mode: 802.3ad}
  storage:
    luns:
      - wwid: 36001405a1b2c3d4e5f60718293a4b5c6
  database:
    accounts:
      nova: {password: change-me-nova}
  vips:
    nova: {address: 10.20.0.50, prefix_length: 24, interface: eth0}
