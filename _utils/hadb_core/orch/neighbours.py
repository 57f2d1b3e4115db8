"""What a site's other minions, environments and top files mean for a cluster. Pure."""

from __future__ import annotations

from collections.abc import Collection, Iterator, Mapping
from typing import Any

from hadb_core.findings import Finding, first_few


def with_the_pillar(
    nodes: Collection[str], clusters: Mapping[str, Collection[str]], master: str
) -> Iterator[Finding]:
    """Yield that minions which are no nodes have the cluster's pillar.

    nodes, master
        The minion ids of the nodes, and the id under which the master compiles its own pillar.
    clusters
        For each minion with a hadb pillar, the minion ids of the nodes that it names.
    """
    others = sorted(
        one for one, named in clusters.items() if set(named) == set(nodes) and one not in (*nodes, master)
    )
    if others:
        yield Finding(
            "cluster",
            "pillar",
            "",
            f"the pillar with its passwords has reached minions that are no nodes: {first_few(others)}",
            f"in the pillar's top.sls, give it only to `{','.join([*nodes, master])}` with `- match: list`, "
            "or with several clusters only to the nodes; "
            f"then `salt -L {','.join(others)} saltutil.refresh_pillar`, and change the passwords",
        )


def without_the_modules(
    minions: Mapping[str, str], tops: Mapping[str, Any], environment: str
) -> Iterator[Finding]:
    """Yield the nodes from which a highstate would remove hadb's modules.

    minions, tops
        By node: its minion id, and the environments that it syncs from, if that is known.
    environment
        The formula's.
    """
    for node, synced in tops.items():
        if isinstance(synced, list) and synced and environment not in synced:
            yield Finding(
                node,
                "modules",
                "",
                f"the top file names it only in {', '.join(synced)}, so each highstate removes hadb's modules, "
                f"which are in {environment}",
                f"in the top.sls of the states, below `{environment}:`, add `'{minions[node]}': [hadb.pillar]`, "
                "which changes nothing",
            )
