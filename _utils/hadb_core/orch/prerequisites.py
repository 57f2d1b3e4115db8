"""What a new or upgraded site lacks before anything of hadb can work, each told by its cause."""

from __future__ import annotations

import re
from collections.abc import Collection, Mapping
from typing import Any

from hadb_core import VERSION
from hadb_core.errors import Refused
from hadb_core.findings import DIGEST, MINION, Finding, first_few
from hadb_core.pillar.document import digest

# What the master itself works with; it has no use for the other modules, and some sites keep them off it.
_MASTERS = re.compile(r"utils/hadb_|(modules|states|runners)/(hadb\w*|corosync)\.py$")
# What hadb, and what Salt, says of a question that has a topic or an argument of a later release.
_NOT_UNDERSTOOD = re.compile(r"does not know the topics |The following keyword arguments are not valid: ")


def older(outdated: Collection[str], environment: str = "base") -> Refused | None:
    """Return that the master's own copy of hadb is older than its file server's, if it is.

    outdated
        ``hadb.version(code)["outdated"]`` of the master itself: ``["modules/halvm.py", ...]``.

    >>> older(["modules/halvm.py"]) is None
    True
    """
    names = sorted(name for name in outdated if _MASTERS.match(name))
    if not names:
        return None
    where = "" if environment == "base" else f" saltenv=base,{environment}"
    return Refused(
        f"the master's own copy of hadb is older than the formula in its file_roots ({first_few(names, 1)})",
        f"`salt-run saltutil.sync_all{where}`, then run this again",
    )


def has_other_release(answer: Mapping[str, Any]) -> bool:
    """Return whether a node's facts come from other code than this. Then nothing else in them may be read."""
    return answer.get("release") != VERSION


def is_of_other_release(error: str) -> bool:
    """Return whether a node has given no facts because its code works, but does not know all that it was asked."""
    return bool(_NOT_UNDERSTOOD.search(error))


def stale(node: str, version: Mapping[str, Any]) -> Finding | None:
    """Return the finding that a minion works with other code than it was given, if it does.

    version
        What ``hadb.version`` returned there, after the sync.
    """
    parts = version["stale"]
    if version["core"] == VERSION and not parts:
        return None
    packaged = "/saltext/" in version["module_path"]
    first = (
        f"install the master's package of hadb on {node}, then "
        if packaged and version["core"] != VERSION
        else ""
    )
    held = f"hadb {version['core']}" + (f" with older {first_few(parts)}" if parts else "")
    return Finding(
        node,
        MINION,
        f"hadb {VERSION}, as on the master",
        f"{held} in the minion's memory",
        f"{first}`systemctl restart salt-minion` on {node}; the database keeps running",
    )


def has_other_pillar(facts: Mapping[str, Any], document: Mapping[str, Any]) -> bool:
    """Return whether a node has read its facts by another pillar."""
    return bool(facts[DIGEST] != digest(document))


def no_pillar(pillar: Mapping[str, Any], minion: str, master: bool, unreadable: Collection[str] = ()) -> str:
    """Return why there is no hadb pillar here, ``""`` when there is one.

    pillar
        What Salt has compiled for ``minion``.
    master
        Whether that is the master's own, as its orchestrations have it.
    unreadable
        Files that the master's user cannot read.

    >>> no_pillar({"hadb": {}}, "db1", False)
    ''
    """
    if pillar.get("_errors"):
        # The lines after the first quote the pillar, passwords too.
        why = str(pillar["_errors"][0]).partition("\n")[0]
        return (
            f"Salt cannot render the pillar of {minion}: {why}. "
            "What to do: the master's log has the line; correct the pillar"
        )
    if "hadb" in pillar:
        return ""
    who = "the master" if master else f"minion {minion}"
    lacks = f"{who} has no hadb pillar"
    if unreadable:
        return f"{lacks}: Salt's user cannot read {', '.join(sorted(unreadable))}. What to do: `chown` or `chmod` it"
    if master:
        return (
            f"{lacks} of its own. What to do: name the cluster by one of its minions, as in "
            "`salt-run hadb.check db1` and `salt-run state.orchestrate hadb.orch pillar='{hadb_cluster: db1}'`; "
            f"or give it the nodes' pillar: in the pillar's top.sls, below `base:`, add `'{minion}': [hadb]`"
        )
    return (
        f"{lacks}. What to do: in the pillar's top.sls, below `base:`, add `'{minion}': [hadb]`, "
        "with the file that the nodes get"
    )


def no_formula(
    name: str, environments: Collection[str], wanted: str = "base", is_option: bool = False
) -> tuple[str, str]:
    """Return why the formula's own files cannot be read, and what to do.

    name
        The file that was asked for, below ``salt://``.
    environments
        The Salt environments whose file server lists it.
    wanted
        The one in which it was looked for.
    is_option
        Salt's own option ``saltenv`` has chosen that one, so the pillar cannot choose another.

    >>> no_formula("hadb/parameters/defaults.yaml", ["dev", "prod"])[0]
    "the hadb formula is in the Salt environments dev, prod, not in 'base'"
    """
    if wanted in environments:
        return (
            f"Salt's master cannot read salt://{name}",
            "make the formula's folder readable for the master's user: `chmod -R a+rX`",
        )
    if environments:
        return (
            f"the hadb formula is in the Salt environments {', '.join(sorted(environments))}, not in '{wanted}'",
            f"Salt's option `saltenv` is {wanted}, so add the formula's folder to file_roots:{wanted} too"
            if is_option
            else f"write `saltenv: {max(environments)}` under hadb in the pillar",
        )
    return (
        f"Salt's master has no file salt://{name}",
        f"add the formula's folder to file_roots:{wanted} and make it readable for the master's user",
    )
