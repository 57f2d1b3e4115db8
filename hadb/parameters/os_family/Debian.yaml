# Where Debian keeps things; `releases` holds what differs, by the grain osmajorrelease. Ubuntu's releases have other numbers.
packages:
  base: [ipmitool, iputils-ping]
  storage: [lvm2, multipath-tools, parted]
  reservations: [sg3-utils]
  sbd: [sbd]
  cluster: [pacemaker, corosync, crmsh, pacemaker-cli-utils, resource-agents]
  fencing: [fence-agents-ipmilan]
  fencing_redfish: [fence-agents-redfish]
  fencing_curl: [curl]
  database_mariadb: [mariadb-server, mariadb-client, openssl]
  database_mysql: [mysql-server, mysql-client, openssl]
  bond: [ifenslave]
  backup: [mariadb-backup]
  offsite: [restic, openssh-client]
  xfs: [xfsprogs]
  quorum_device: [corosync-qdevice]
releases:
  '12':
    packages:
      fencing: [fence-agents]   # one package for all agents
      fencing_redfish: []
  '22':
    packages:
      cluster: &of_ubuntu [pacemaker, corosync, crmsh, pacemaker-cli-utils, resource-agents-base, resource-agents-extra]
      fencing: [fence-agents-base]   # with fence_ipmilan
      fencing_redfish: [fence-agents-extra]
  '24': &ubuntu
    packages:
      cluster: *of_ubuntu
  '26': *ubuntu
