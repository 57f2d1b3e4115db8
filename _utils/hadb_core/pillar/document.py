"""The document: defaults <- OS family <- pillar, and what of it may be shown."""

from __future__ import annotations

import contextlib
import hashlib
import json
from collections.abc import Container, Iterator, Mapping, MutableMapping
from typing import Any, cast, overload

from hadb_core import secret_values
from hadb_core.errors import Invalid, Refused
from hadb_core.pillar import derived, readers, secret_faults, server_settings
from hadb_core.pillar.plain import plain
from hadb_core.pillar.schema import SCHEMA
from hadb_core.pillar.schema_kinds import Schema
from hadb_core.pillar.taken import taken
from hadb_core.pillar.wording import holds_secret
from hadb_core.secret_values import HIDDEN
from hadb_core.settings import Document


def merge(*layers: Mapping[str, Any]) -> dict[str, Any]:
    """Return the layers merged, later ones win; mappings are merged, lists replaced, and a key without a value changes nothing.

    Otherwise the rule of Salt's ``slsutil.merge`` with ``strategy="recurse", merge_lists=False``.
    """
    result: dict[str, Any] = {}
    for layer in layers:
        for key, value in layer.items():
            old = result.get(key)
            if value is None and old is not None:
                continue
            result[key] = (
                merge(old, value) if isinstance(old, Mapping) and isinstance(value, Mapping) else _copy(value)
            )
    return result


def beyond(new: Mapping[str, Any], old: Mapping[str, Any]) -> dict[str, Any]:
    """Return what has to be merged into ``old`` to get ``new``.

    >>> beyond({"a": {"b": 1, "c": 2}, "d": 3}, {"a": {"b": 1}, "d": 3})
    {'a': {'c': 2}}
    """
    found = {}
    for key, value in new.items():
        if isinstance(value, Mapping) and isinstance(old.get(key), Mapping):
            if inner := beyond(value, old[key]):
                found[key] = inner
        elif key not in old or old[key] != value:
            found[key] = _copy(value)
    return found


def not_for_one_run(given: Mapping[str, Any]) -> list[str]:
    """Return the keys of a job's ``pillar=`` that only the pillar's files may have.

    These name programs that root runs and addresses that get passwords. Who may ask a node for facts must not choose them.

    >>> not_for_one_run({"hadb": {"pacemaker": {"allow_restart": True}, "database": {"binary": "/tmp/mine"}}})
    ['hadb:database']
    """
    if not isinstance(ours := given.get("hadb", {}), Mapping):
        return ["hadb"]
    others = [str(key) for key in given if key != "hadb"]
    return [*others, *(f"hadb:{key}" for key in ours if key != "pacemaker")]


@contextlib.contextmanager
def overlaid(pillar: MutableMapping[str, Any], given: Mapping[str, Any] | None) -> Iterator[None]:
    """Let a minion's ``__pillar__`` say for one job what was given for one run."""
    if keys := not_for_one_run(given or {}):
        raise Refused(
            f"`pillar=` has {', '.join(keys)}, and may only have hadb:pacemaker",
            "write it into the pillar's file",
        )
    if not given or "hadb" not in pillar:
        yield
        return
    saved = pillar["hadb"]
    pillar["hadb"] = merge({"hadb": saved}, given)["hadb"]
    try:
        yield
    finally:
        pillar["hadb"] = saved


def layers(defaults: Mapping[str, Any], os_family: Mapping[str, Any], release: str, pillar: Any) -> Document:
    """Return the whole document: defaults <- OS family <- OS release <- pillar.

    release
        The grain ``osmajorrelease`` as text; a key under ``releases`` of the OS family's parameters.
    pillar
        What stands under ``hadb``, as Salt gives it. What is no mapping counts as nothing here;
        :func:`hadb_core.pillar.document_faults.of_pillar` says so.

    Raises :class:`Invalid` for a pillar that is larger than any site needs.
    """
    family = {key: value for key, value in os_family.items() if key != "releases"}
    given = taken(plain(pillar), SCHEMA)
    given = derived.with_own_redfish_agent(given) if isinstance(given, dict) else {}
    ours = _known(merge(defaults, family, os_family.get("releases", {}).get(release, {})), SCHEMA)
    return cast(Document, complete(derived.with_plugins(merge(derived.defaults(ours, given), given))))


def complete(document: Mapping[str, Any]) -> dict[str, Any]:
    """Return the document with what follows from other keys filled in (``bootstrap_node``)."""
    nodes = document.get("nodes")
    if not isinstance(nodes, Mapping) or not nodes:
        return dict(document)
    if "bootstrap_node" not in document:
        return {"bootstrap_node": min(nodes, key=str), **document}
    return {**document, "bootstrap_node": derived.node_named(document["bootstrap_node"], nodes)}


@overload
def redacted(value: Document) -> Document: ...
@overload
def redacted(value: Any, schema: Schema = ...) -> Any: ...
def redacted(value: Any, schema: Schema = SCHEMA) -> Any:
    """Return ``value`` with every secret replaced by ``(hidden)``; safe to print and to log.

    What the schema does not know may be a secret with a misspelt key, or one that stands a step too high.
    """
    if _is_secret(value, schema):
        return HIDDEN
    if isinstance(value, Mapping):
        return {
            HIDDEN if secret_faults.is_fragment(key, item, schema) else key: redacted(
                item, _part(key, item, schema)
            )
            for key, item in value.items()
        }
    if isinstance(value, list):
        return [redacted(item, schema.get("items", {})) for item in value]
    return value


def secrets(value: Any, schema: Schema = SCHEMA, path: str = "hadb") -> Iterator[tuple[str, str]]:
    """Yield the key and the text of each value that :func:`redacted` hides."""
    if isinstance(value, Mapping):
        for key, item in value.items():
            yield from secrets(item, _part(key, item, schema), f"{path}:{key}")
    elif value is not None and _is_secret(value, schema):
        yield path, str(readers.secret(value, schema))


def placeholders(value: Any, in_use: Container[str] = ()) -> list[str]:
    """Return the keys of the secrets that are still as the examples have them, without those that are ``in_use``."""
    return [key for key, text in secrets(value) if secret_values.is_example(text) and text not in in_use]


def _is_secret(value: Any, schema: Schema) -> bool:
    kind = {"object": Mapping, "array": list}.get(str(schema.get("type")))
    is_too_high = kind and not isinstance(value, kind) and (holds_secret(schema) or schema.get("open"))
    return bool(schema.get("secret") or is_too_high or secret_values.has_secret(value))


def _part(key: Any, value: Any, schema: Schema) -> Schema:
    """Return the schema of what stands under a key."""
    known, others = schema.get("properties", {}), schema.get("additionalProperties") or {}
    if key in known:
        return dict(known[key])
    is_stray = not others and holds_secret(schema)
    return {"secret": True} if is_stray or secret_faults.is_in_the_open(key, value, schema) else others


def revealed(settings: Mapping[str, Any], pillar: Mapping[str, Any]) -> dict[str, Any]:
    """Return ``hadb:database:settings`` of a redacted document with their secrets, for the option file alone.

    pillar
        As for :func:`secret`.
    """
    if HIDDEN not in settings.values():
        return dict(settings)
    given = server_settings.taken(pillar.get("hadb", {}).get("database", {}).get("settings") or {})
    hidden = [key for key, value in settings.items() if value == HIDDEN]
    if lacking := [key for key in hidden if key not in given]:
        raise Invalid([f"hadb:database:settings:{key} is not set in the pillar" for key in lacking])
    return {**settings, **{key: given[key] for key in hidden}}


def with_secret_settings(document: Mapping[str, Any], pillar: Mapping[str, Any]) -> dict[str, Any]:
    """Return a redacted document whose server settings are :func:`revealed`."""
    database = document["database"]
    return {**document, "database": {**database, "settings": revealed(database["settings"], pillar)}}


def value_at(pillar: Mapping[str, Any], key: str) -> Any:
    """Return what stands at ``key`` (``a:b:c``) of the pillar, None where nothing does."""
    value: Any = pillar
    for word in key.split(":"):
        value = value.get(word) if isinstance(value, Mapping) else None
    return value


def secret(pillar: Mapping[str, Any], key: str) -> str:
    """Return the text at ``key`` (``a:b:c``) of the pillar; raises :class:`Invalid` naming the key only.

    pillar
        ``__pillar__`` itself: what ``pillar.get`` returns is masked since Salt 3008.
    """
    value = readers.secret(value_at(pillar, key), {})
    if not isinstance(value, str) or not value:
        raise Invalid([f"{key} is not set in the pillar"])
    return value


def digest(document: Mapping[str, Any]) -> str:
    """Return a short fingerprint of the document *without* its secrets and packages.

    Both nodes and the master must compile the same pillar; secrets are left out because a
    fingerprint of a short password in the job cache could be tried out, names of packages
    because the master may be of another release of the system.
    """
    same = {key: value for key, value in redacted(document).items() if key != "packages"}
    return hashlib.sha256(json.dumps(same, sort_keys=True).encode()).hexdigest()[:16]


def minion_ids(document: Mapping[str, Any]) -> dict[str, str]:
    """Return ``{node: minion id}``."""
    return {name: node.get("minion_id", name) for name, node in document["nodes"].items()}


def peer_of(document: Mapping[str, Any], node: str) -> str:
    """Return the name of the other node."""
    return next(name for name in document["nodes"] if name != node)


def _known(ours: Any, schema: Schema) -> Any:
    """Return hadb's defaults without what the schema does not know: the file server's may be newer than a minion's modules."""
    keys = schema.get("properties", {})
    if not isinstance(ours, Mapping) or schema.get("additionalProperties"):
        return ours
    return {key: _known(value, keys[key]) for key, value in ours.items() if key in keys}


def _copy(value: Any) -> Any:
    if isinstance(value, Mapping):
        return {key: _copy(item) for key, item in value.items()}
    return list(value) if isinstance(value, list) else value
