"""hadb beside Galera behind HAProxy, under load and measured at the clients."""
