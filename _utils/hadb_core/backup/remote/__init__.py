"""The off-site copy: the backup directory in a restic repository, sent, looked after and fetched back."""
