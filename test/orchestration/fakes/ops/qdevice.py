"""The quorum device knows the nodes."""

from hadb_core.host import remote


@remote("qdevice.status")
def status(host, cluster_name, address, port):
    return {"connected": True}
