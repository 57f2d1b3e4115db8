"""Operations on a node that a test has made up."""

from __future__ import annotations

from collections.abc import Callable
from functools import partial
from types import ModuleType
from typing import Any

import pytest

from hadb_core.host import Host


class OnHost:
    """The operations of a module, each with its host."""

    def __init__(self, operations: ModuleType, host: Host) -> None:
        self.operations, self.host = operations, host

    def __getattr__(self, name: str) -> Callable[..., Any]:
        return partial(getattr(self.operations, name), self.host)


def pretend(monkeypatch: pytest.MonkeyPatch, operations: ModuleType, **functions: Callable[..., Any]) -> None:
    """Replace operations that take a host by functions that need none."""
    for name, function in functions.items():
        monkeypatch.setattr(operations, name, partial(_without_host, function))


def _without_host(function: Callable[..., Any], _host: Host, /, *args: Any, **kwargs: Any) -> Any:
    return function(*args, **kwargs)
