"""What is stored and how it is read: the backup directory, binlogs, timelines, manifests and settings.

Also what every job needs: the node's lock, free space, and progress reports.
"""
