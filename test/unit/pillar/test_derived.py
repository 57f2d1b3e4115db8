"""Defaults that follow from what the site wrote."""

from __future__ import annotations

from typing import Any

import pytest
from pillars import DEFAULTS, FAMILY, SMALL, document

from hadb_core.pillar.document_faults import of_pillar


@pytest.mark.parametrize(
    ("backup", "settings", "logged"),
    [
        ({}, {}, False),
        ({"directory": "/backup"}, {}, True),
        ({"directory": "/backup", "log": None}, {}, True),
        ({"directory": "/backup", "log": "no"}, {}, False),
        ({"directory": "/backup"}, {"log-bin": "off"}, False),
        ({"directory": "/backup"}, {"disable_log_bin": None}, False),
        ({"directory": "/backup"}, {"loose-skip-log-bin": True}, False),
        ({"directory": "/backup"}, {"skip-log-bin": False}, True),
    ],
)
def test_a_server_with_backups_writes_a_binary_log_unless_the_site_has_none(
    backup: dict[str, Any], settings: dict[str, Any], logged: bool
) -> None:
    made = document({**SMALL, "backup": backup, "database": {**SMALL["database"], "settings": settings}})
    assert ("log_bin" in made["database"]["settings"]) is logged
    assert made["backup"]["log"] is (logged or not backup)


def test_a_default_of_a_later_release_is_no_fault_of_the_pillar() -> None:
    """After `git pull` a minion reads the new defaults before it has the new modules."""
    later = {**DEFAULTS, "later": {"a": 1}, "backup": {**DEFAULTS["backup"], "later": True}}
    assert of_pillar(later, FAMILY, "13", SMALL) == []
