"""``hadb-monitor.service``: measures what Pacemaker cannot see, and publishes it. docs/failover.md."""
