"""What an adoption would keep, change and refuse. The preview and the orchestration both ask here."""

from collections.abc import Iterator

from hadb_core.adoption import items
from hadb_core.corosync import corosync_authkey
from hadb_core.errors import HadbError, Refused
from hadb_core.ops import corosync_key, existing_cluster
from hadb_core.orch import step
from hadb_core.pillar import document as documents
from hadb_remote import Master

# What hadb.orch.adopt applies to both nodes once maintenance mode has begun.
_NODE_STATES = "hadb.cluster.adoption_foreseen"


def fates(master: Master) -> dict[str, list[str]]:
    """Return the lines that are ``refused``, ``changed`` and ``kept``. Nothing is changed."""
    of_nodes = master.ask(existing_cluster.adoption)().of_all()
    if not any(found.get(items.HAS_VOLUME) for found in of_nodes.values()):
        raise HadbError(
            "the database runs on no node, or not at the pillar's mount point: start it, or correct the pillar"
        )
    found = items.joined(of_nodes)
    # The states' remedies assume that these have been fixed: the one for `volume_list` would break a group with tags.
    if not found[items.REFUSED]:
        found[items.REFUSED] = items.by_fate(_refused_by_later_steps(master))[items.REFUSED]
    return found


def _refused_by_later_steps(master: Master) -> Iterator[items.Item]:
    """Yield what the steps would refuse that run while no failover is possible, by their own plans."""
    document = master.document()
    nodes = documents.minion_ids(document)
    dry_run = master.send("state.sls", [_NODE_STATES], {"test": True, "queue": False, **master.run_options()})
    yield from (items.refused(node, None, why) for node, why in step.failures(dry_run))
    keys = master.on(nodes, corosync_key.authkey_fingerprint)()
    try:
        corosync_authkey.plan_agreement(keys, document["bootstrap_node"])
    except Refused as error:
        yield items.refused("Corosync's key", error.reason, error.remedy)
