"""What "Connect OpenStack" says, for the control plane to follow."""

from __future__ import annotations

import re

import yaml

from scenario.lab import CHECKOUT

_TEXT = (
    (CHECKOUT / "docs/howto/connect-openstack.md")
    .read_text(encoding="utf-8")
    .replace("change-me-", "lab-only-")
)


def block(heading: str, language: str, vips: dict | None = None) -> str:
    """Return the first code block of a language below a heading; with a site's `hadb:vips`, for its addresses."""
    below = _for_site(vips).partition(f"# {heading}\n")[2]
    return re.findall(rf"```{language}\n(.*?)```", below, re.DOTALL)[0]


def database(heading: str) -> dict:
    """Return what the pillar below a heading says of the database."""
    return yaml.safe_load(block(heading, "yaml"))["hadb"]["database"]


def pillar(heading: str = "The pillar") -> dict:
    """Return its presets and accounts, in the place of those of the lab's pillar."""
    return {f"hadb:database:{key}": value for key, value in {"databases": {}, **database(heading)}.items()}


def urls(vips: dict | None = None) -> list[tuple[str, str, str]]:
    """Return each connection URL, after its file and its section; with a site's `hadb:vips`, for its addresses."""
    return re.findall(r"^\| `(\S+\.conf)` \| `\[(\w+)\]` \| `(mysql\S+)` \|$", _for_site(vips), re.MULTILINE)


def _for_site(vips: dict | None) -> str:
    text = _TEXT
    for name, vip in (vips or {}).items():
        shown = yaml.safe_load(block("The pillar", "yaml"))["hadb"]["vips"][name]
        text = text.replace(f"@{shown['address']}/", f"@{vip['address']}/")
    return text
