"""Two sites, of which one writes and the other follows by the server's own replication: docs/decisions/0087."""
