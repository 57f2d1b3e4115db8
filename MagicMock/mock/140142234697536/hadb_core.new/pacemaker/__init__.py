"""Pacemaker: the CIB as one document, what it does, why it stands still."""
