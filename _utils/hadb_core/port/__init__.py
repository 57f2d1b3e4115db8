"""The database's port through a failover: connections wait for the next server, and a planned stop drains.

The resource agents start these modules while clients wait, so they import as little as they can.
"""
