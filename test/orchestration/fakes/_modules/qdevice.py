"""The quorum device knows the nodes."""


def status(cluster_name, address, port):
    """Return that this node is connected."""
    return {"connected": True}
