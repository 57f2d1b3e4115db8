# One direct cable. If it is pulled, the passive node is fenced, so two are better.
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
    interfaces: [eth2]
  storage:
    luns:
      - wwid: 36001405a1b2c3d4e5f60718293a4b5c6
  database:
    accounts:
      nova: {password: change-me-nova}
  vips:
    nova: {address: 10.20.0.50, prefix_length: 24, interface: eth0}
