# BMCs with Redfish and no IPMI. `system` is the machine's own path in its BMC.
hadb:
  nodes:
    db1:
      address: 10.20.0.11
      links: [172.16.1.1, 172.16.2.1]
      bmc:
        address: 10.20.0.101
        username: hadb
        password: change-me-bmc-1
        system: /redfish/v1/Systems/System.Embedded.1
    db2:
      address: 10.20.0.12
      links: [172.16.1.2, 172.16.2.2]
      bmc:
        address: 10.20.0.102
        username: hadb
        password: change-me-bmc-2
        system: /redfish/v1/Systems/System.Embedded.1
  heartbeat:
    interfaces: [eth2, eth3]
  storage:
    luns:
      - wwid: 36001405a1b2c3d4e5f60718293a4b5c6
  database:
    accounts:
      nova: {password: change-me-nova}
  vips:
    nova: {address: 10.20.0.50, prefix_length: 24, interface: eth0}
  fencing:
    protocol: redfish
