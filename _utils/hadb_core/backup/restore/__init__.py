"""Restores from beginning to end: of the whole database, of some databases, and into a read-only copy."""
