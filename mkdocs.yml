# The manual as a site: `make docs` builds it in build/site. tools/site_files.py chooses its files.
site_name: hadb
site_dir: build/site
hooks: [tools/site_files.py]
use_directory_urls: false
theme:
  name: readthedocs
  highlightjs: false  # it would be loaded from the internet
  navigation_depth: 2
  prev_next_buttons_location: none
extra_css: [docs/site.css]
validation:
  omitted_files: warn
  unrecognized_links: warn
  anchors: warn
not_in_nav: |
  docs/decisions/0*
  docs/reference/*
nav:
  - Home: README.md
  - Set up:
      - Requirements and ports: docs/requirements.md
      - Install: docs/howto/install.md
      - Connect OpenStack: docs/howto/connect-openstack.md
      - Drill and qualify: docs/howto/test-fencing.md
      - Add SBD: docs/howto/sbd.md
      - Add a quorum device: docs/howto/quorum-device.md
      - Adopt a cluster: docs/howto/adopt.md
      - Move in: docs/howto/move-in.md
      - Several clusters: docs/howto/several-clusters.md
      - A master with other work: docs/howto/shared-master.md
  - On call:
      - Runbook: docs/runbook.md
      - Failover: docs/failover.md
      - What "can take over" rests on: docs/takeover.md
      - Expected downtime: docs/performance.md
      - Monitoring: docs/howto/monitoring.md
      - Switchover: docs/howto/switchover.md
      - Work by hand: docs/howto/by-hand.md
      - Waiting clients: docs/howto/slow.md
      - Support case: docs/howto/support-case.md
  - Backups:
      - Back up and restore: docs/howto/backup.md
      - Undo a mistake: docs/howto/undo-a-mistake.md
      - Off-site copy: docs/howto/offsite.md
      - Second site: docs/howto/second-site.md
      - Replica: docs/howto/replica.md
      - Restore without hadb: docs/howto/restore-without-hadb.md
  - Change:
      - The pillar: docs/howto/change-the-pillar.md
      - Server settings: docs/howto/server-settings.md
      - Paths and encryption: docs/howto/server-paths.md
      - Accounts: docs/howto/accounts.md
      - TLS: docs/howto/tls.md
      - VIPs: docs/howto/addresses.md
      - Extend the volume: docs/howto/grow.md
      - BMC password: docs/howto/bmc-password.md
      - BMC certificate: docs/howto/bmc-key.md
      - Corosync: docs/howto/corosync.md
  - Maintain:
      - Rolling upgrade: docs/howto/maintenance.md
      - Debian 12 to 13: docs/howto/upgrade-debian.md
      - Upgrade hadb: docs/howto/upgrade.md
      - Replace a node: docs/howto/replace-a-node.md
      - Remove hadb: docs/howto/remove.md
  - Reference:
      - Pillar keys: docs/pillar.md
      - Example pillars: docs/examples/README.md
      - Functions: docs/reference/README.md
      - What is on a node: docs/on-a-node.md
      - Timeouts: docs/timeouts.md
      - A finished CIB: docs/cib.md
      - Security: docs/security.md
      - Guarantees and limits: docs/guarantees.md
      - Reliability: docs/reliability.md
      - Backup format: docs/backup-format.md
      - Glossary: docs/glossary.md
      - Changelog: CHANGELOG.md
  - Project:
      - Architecture: docs/architecture.md
      - Decisions: docs/decisions/README.md
      - Development: docs/development.md
      - Contributing: CONTRIBUTING.md
      - Report a vulnerability: SECURITY.md
