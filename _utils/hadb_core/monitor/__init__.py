"""``hadb-monitor.service``: whether clients are served, which Pacemaker cannot see. docs/failover.md."""
