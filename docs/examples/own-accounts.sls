# Databases and accounts of other services; without the preset, none are created for Nova.
hadb:
  nodes:
    db1:
      address: 10.20.0.11
      links: [172.16.1.1, 172.16.2.1]
      bmc: {address: 10.20.0.101, username: hadb, password: change-me-bmc-1}
    db2:
      address: 10.20.0.12
      links: [172.16.1.2, 172.16.2.2]
      bmc: {address: 10.20.0.102, username: hadb, password: change-me-bmc-2}
  heartbeat:
    interfaces: [eth2, eth3]
  storage:
    luns:
      - wwid: 36001405a1b2c3d4e5f60718293a4b5c6
  database:
    presets: []
    databases:
      keystone: {charset: utf8mb4}
      glance: {}
    accounts:
      keystone:
        password: change-me-keystone
        hosts: [10.20.0.0/24]
        grants: {keystone: ALL PRIVILEGES}
      glance:
        password: change-me-glance
        grants: {glance: ALL PRIVILEGES}
      report:
        password: change-me-report
        grants: {keystone: SELECT, glance: SELECT}
  vips:
    db: {address: 10.20.0.50, prefix_length: 24, interface: eth0}
