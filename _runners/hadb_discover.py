"""A new site's pillar, written from what its two nodes tell."""

import os
from pathlib import Path
from typing import Any

import salt.utils.yaml

import hadb_remote
import hadb_salt
from hadb_core import files
from hadb_core.errors import HadbError, Refused
from hadb_core.ops import existing_cluster, network, survey
from hadb_core.pillar import discovery, living

__virtualname__ = "hadb"


def __virtual__() -> str:
    return __virtualname__


@hadb_salt.runner_command(lambda: __context__)
def discover(first: str, second: str, to: str = "", test: bool = False) -> Any:
    """
    Write the pillar of a site from what its two nodes have: addresses, cables, shared LUNs, BMCs.

    first, second
        The nodes' minion ids.
    to
        Write the pillar to this new file, such as ``/srv/pillar/hadb.sls``. Default: print it.
    test
        Print the pillar, even with ``to``.

    hadb marks the values that it cannot discover with TODO. If the nodes already run a hand-built cluster,
    the pillar describes that cluster, for ``hadb.adopt``.

    The nodes probe for direct cables for ten seconds, and bring up inactive interfaces for that time. Nothing
    else changes, and no pillar is needed.

    CLI Example:

    .. code-block:: bash

        salt-run hadb.discover db1 db2
    """
    if to and not test:
        hadb_salt.refuse_unwritable(to, f"to=/var/tmp/{Path(to).name}")
    if to and os.access(to, os.F_OK):
        raise Refused(f"{to} is there already", "name another file")
    minions = {name: name for name in (first, second)}
    if len(minions) != 2:
        raise Refused("a cluster has two nodes", f"`salt-run hadb.discover {first} OTHER`")
    master = hadb_remote.master_for(__opts__)
    lacking = master.prepare(minions).findings
    if lacking:
        raise HadbError("\n".join(lacking))
    seen = master.ask(survey.surroundings, minions)().of_all()
    told = master.ask(existing_cluster.describe, minions)().of_all()
    owners = master.ask(network.mac_addresses, {first: first})(discovery.free(seen)).found.get(first, {})
    vip = next((address for address, owner in owners.items() if owner is None), "")
    found = living.pillar(seen, told)
    text = living.commented(_yaml(found)) if found else discovery.pillar(seen, vip)
    if test or not to:
        return text
    files.replace(to, text, mode=0o600)
    return {"pillar": to, "to do": text.count("# TODO")}


def _yaml(found: dict[str, Any]) -> str:
    return str(salt.utils.yaml.safe_dump(found, default_flow_style=False, sort_keys=False, width=120))
