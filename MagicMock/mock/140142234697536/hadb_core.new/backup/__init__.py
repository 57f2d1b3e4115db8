"""Backups, the binlog archive, and restores: docs/backup-format.md."""
