"""The queries of the manual's Grafana dashboard, with its variables filled in as Grafana does."""

from __future__ import annotations

import json
import re
from collections.abc import Callable, Mapping, Sequence
from typing import Any

from documents import ROOT

FILE = ROOT / "docs/howto/dashboard.json"


def queries() -> list[tuple[str, str]]:
    """Return each query with the title of its panel."""
    panels = json.loads(FILE.read_bytes())["panels"]
    return [(panel["title"], target["expr"]) for panel in panels for target in panel.get("targets", [])]


def choose(cluster: str, ask: Callable[[str], list[dict[str, Any]]]) -> dict[str, list[str]]:
    """Return the values of each variable once a user has picked a cluster, which the dashboard has to offer."""
    chosen: dict[str, list[str]] = {}
    for variable in json.loads(FILE.read_bytes())["templating"]["list"]:
        if variable["type"] == "query":
            ((series, label),) = re.findall(r"^label_values\((.+), (\w+)\)$", variable["query"])
            offered = sorted({one["metric"][label] for one in ask(filled(series, chosen))})
            chosen[variable["name"]] = offered if chosen else [offered[offered.index(cluster)]]
    return chosen


def filled(query: str, chosen: Mapping[str, Sequence[str]]) -> str:
    """Return a query as Prometheus gets it."""
    for name, values in chosen.items():
        query = query.replace(f"${{{name}:regex}}", f"({'|'.join(map(re.escape, values))})")
        query = query.replace(f"${name}", values[0])
    return query.replace("$__rate_interval", "1m")
