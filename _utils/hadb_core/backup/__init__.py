"""Backups, the binlog archive, and restores: docs/backup-format.md.

The files here are the services, whose module paths are in systemd units. Of the folders, each imports only those to its
right: ``remote``, ``restore``, ``save``, ``tables``, ``servers``, ``routes``, ``store``.
"""
