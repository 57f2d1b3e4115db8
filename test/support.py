"""Load a loader file (``_modules``, ``_states``, ``_runners``) with the dunders that Salt would give it."""

from __future__ import annotations

import importlib.util
import subprocess
import sys
from collections.abc import Callable
from inspect import isfunction
from pathlib import Path
from types import ModuleType, SimpleNamespace
from typing import Any

from hadb_core.host import Host

ROOT = Path(__file__).resolve().parent.parent


def _no_program(argv: list[str], **_how: Any) -> Any:
    raise AssertionError(f"this test has given no Host that could run {argv}")


def imported_by(path: str) -> list[str]:
    """Return the modules that a new Python has after it has run a loader file, sorted."""
    script = "import runpy, sys; runpy.run_path(sys.argv[1]); print(*sorted(sys.modules))"
    return subprocess.check_output(
        [sys.executable, "-c", script, path], cwd=ROOT, env={"PYTHONPATH": "_utils"}, text=True
    ).split()


def load(
    path: str,
    *,
    salt: dict[str, Any] | None = None,
    opts: dict[str, Any] | None = None,
    pillar: dict[str, Any] | None = None,
    grains: dict[str, Any] | None = None,
    host: Any = None,
) -> ModuleType:
    """Return the module at ``path`` (relative to the checkout) with its dunders set.

    salt, opts, pillar, grains
        Become ``__salt__``, ``__opts__`` (``test`` is False unless given), ``__pillar__``, ``__grains__``.
    host
        The ``Host`` that its functions hand to the operations. Without it no program can be run.
    """
    spec = importlib.util.spec_from_file_location(Path(path).stem + "_under_test", ROOT / path)
    assert spec and spec.loader
    module = importlib.util.module_from_spec(spec)
    module.__dict__.update(
        __salt__=salt or {},
        __opts__={"test": False, **(opts or {})},
        __pillar__=pillar or {},
        __grains__=grains or {},
        __context__={},
    )
    spec.loader.exec_module(module)
    if hasattr(module, "host"):
        module.host = lambda _dunders: host or Host(run_all=_no_program)
    return module


def offered(module: ModuleType, name: str) -> dict[str, Callable[..., Any]]:
    """Return every public function of a loaded module, as ``__salt__`` knows them."""
    return {
        f"{name}.{function}": value
        for function, value in vars(module).items()
        if isfunction(value) and function[0] != "_"
    }


def own_clock(monkeypatch: Any, module: ModuleType, **functions: Any) -> None:
    """Replace functions of ``time`` for one module alone: threads that Salt has left in this process use them too."""
    monkeypatch.setattr(module, "time", SimpleNamespace(**{**vars(module.time), **functions}))
