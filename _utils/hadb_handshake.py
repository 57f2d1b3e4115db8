"""Which code of hadb a process runs.

Of hadb this imports ``hadb_core`` itself and nothing else, so that it loads while another release is in memory.
Every release answers in the same form.
"""

import importlib.machinery
import importlib.util
import inspect
import sys
from collections.abc import Iterator, Mapping
from pathlib import Path
from types import CodeType, ModuleType
from typing import Any, TypedDict

import salt.utils.hashutils

import hadb_core


class Version(TypedDict):
    """What ``hadb.version`` returns."""

    core: str
    core_path: str
    module_path: str
    outdated: list[str]
    stale: list[str]


def version(dunders: Mapping[str, Any], code: Mapping[str, str] | None, refresh: bool = False) -> Version:
    """Return what ``hadb.version`` describes. ``dunders`` is ``globals()`` of the execution module."""
    missing = outdated(dunders["__opts__"], code or {})
    if refresh and not missing:
        dunders["__salt__"]["saltutil.refresh_pillar"](wait=True)
    loaded = {name: module for name, module in list(sys.modules.items()) if name.startswith("hadb_")}
    return {
        "core": hadb_core.VERSION,
        "core_path": str(Path(hadb_core.__file__).parent),
        "module_path": dunders["__file__"],
        "outdated": missing,
        "stale": sorted(name for name, module in loaded.items() if _is_stale(module)),
    }


def outdated(opts: Mapping[str, Any], code: Mapping[str, str]) -> list[str]:
    """Return the files of ``{"modules/halvm.py": checksum}`` that have not been synced here like that."""

    def checksum(name: str) -> str | None:
        file = Path(opts["extension_modules"], name)
        return salt.utils.hashutils.get_hash(file, opts["hash_type"]) if file.is_file() else None

    return sorted(name for name, wanted in code.items() if checksum(name) != wanted)


def _is_stale(module: ModuleType) -> bool:
    """Return whether a function or method of a loaded module is not what its file holds now."""
    path = getattr(module, "__file__", None) or ""
    if not Path(path).is_file():
        return True
    places = [module, *(value for value in vars(module).values() if inspect.isclass(value))]
    functions = (value for place in places for value in vars(place).values() if inspect.isfunction(value))
    # What a decorator or a dataclass made comes from another file.
    in_memory = {function.__code__ for function in functions if function.__code__.co_filename == path}
    return not in_memory <= set(_nested(_on_disk(path)))


def _on_disk(path: str) -> CodeType:
    """Return a file's code. To compile all of hadb takes most of a second, so Python's cache comes first."""
    source, cache = Path(path), Path(importlib.util.cache_from_source(path))
    # Python itself goes by size and whole seconds, and so overlooks some changes.
    is_cached = cache.is_file() and cache.stat().st_mtime_ns > source.stat().st_ctime_ns
    cached = is_cached and importlib.machinery.SourceFileLoader(source.stem, path).get_code(source.stem)
    return cached or compile(source.read_text(encoding="utf-8"), path, "exec", dont_inherit=True)


def _nested(code: CodeType) -> Iterator[CodeType]:
    for value in code.co_consts:
        if inspect.iscode(value):
            yield value
            yield from _nested(value)
