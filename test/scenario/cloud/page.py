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


def block(heading: str, language: str) -> str:
    """Return the first code block of a language below a heading."""
    return re.findall(rf"```{language}\n(.*?)```", _TEXT.partition(f"# {heading}\n")[2], re.DOTALL)[0]


def pillar() -> dict:
    """Return its presets and accounts, in the place of those of the lab's pillar."""
    database = yaml.safe_load(block("The pillar", "yaml"))["hadb"]["database"]
    return {f"hadb:database:{key}": value for key, value in {"databases": {}, **database}.items()}


def urls(vips: dict | None = None) -> list[tuple[str, str, str]]:
    """Return each connection URL, after its file and its section; with a site's `hadb:vips`, for its addresses."""
    text, shown = _TEXT, yaml.safe_load(block("The pillar", "yaml"))["hadb"]["vips"]
    for name, vip in (vips or {}).items():
        text = text.replace(f"@{shown[name]['address']}/", f"@{vip['address']}/")
    return re.findall(r"^\| `(\S+\.conf)` \| `\[(\w+)\]` \| `(mysql\S+)` \|$", text, re.MULTILINE)
