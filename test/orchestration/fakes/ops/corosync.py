"""The running Corosync has its file's settings."""

from hadb_core.host import remote


@remote("corosync.pending")
def pending(host, *_):
    return {"file": "same", "changes": {}, "impact": None}
