"""Corosync: its configuration, its key, its membership."""
