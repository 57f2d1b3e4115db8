"""What takes the volume's space, by its files alone, and the records of sizes that follow a failover with it."""

from __future__ import annotations

import contextlib
import json
import os
import re
import time
from collections import Counter
from collections.abc import Iterator, Sequence
from pathlib import Path
from typing import NamedTuple

from hadb_core import files, space, untrusted

OF_VOLUME = ".hadb-volume-sizes"
_LARGEST_RECORD = 1 << 22  # bytes
_TABLE_FILE = re.compile(r"([^#]+)(?:#[Pp]#.*)?\.(?:ibd|MYD|MYI|MAD|MAI|CSV|ARZ)")
_ESCAPE = re.compile(r"@(00[2-7][0-9a-f])")


class TableSize(NamedTuple):
    """A table as in ``nova.instances``, its bytes on the volume, and its bytes a day of late, if they are known."""

    name: str
    size: int
    growth: float | None


def largest_tables(datadir: str | Path, mount_point: str | Path, count: int) -> list[TableSize]:
    """Return the largest tables, the largest first. This asks no server, and hangs with the volume."""
    record, tables = recorded(Path(mount_point, OF_VOLUME)), Counter[str]()
    for folder, name, status in files_below(str(Path(datadir))):
        if table := table_of(str(Path(datadir)), folder, name):
            tables[table] += status.st_blocks * 512
    largest, now = tables.most_common(count), time.time()
    return [TableSize(name, size, space.recent_growth(record, name, size, now)) for name, size in largest]


def table_of(datadir: str, folder: str, name: str) -> str:
    """Return the table that a file belongs to, with all its partitions; ``""`` for any other file."""
    parent, _, database = folder.rpartition("/")
    if parent != datadir or not (found := _TABLE_FILE.fullmatch(name)):
        return ""
    return _ESCAPE.sub(lambda code: chr(int(code[1], 16)), f"{database}.{found[1]}")


def files_below(folder: str) -> Iterator[tuple[str, str, os.stat_result]]:
    """Yield directory, name and status of each file. It follows no link, and leaves out what is removed meanwhile."""
    folders = [folder]
    for place in folders:
        with contextlib.suppress(FileNotFoundError, NotADirectoryError), os.scandir(place) as entries:
            for entry in entries:
                with contextlib.suppress(FileNotFoundError):
                    if entry.is_dir(follow_symlinks=False):
                        folders.append(entry.path)
                    else:
                        yield place, entry.name, entry.stat(follow_symlinks=False)


def recorded(path: Path) -> list[space.Sample]:
    """Return a record of sizes. One that is absent or damaged is empty, and so begins anew."""
    try:
        return [_sample(*row) for row in json.loads(untrusted.text(path, _LARGEST_RECORD))]
    except (ValueError, TypeError, AttributeError, OverflowError, RecursionError):
        return []


def record(path: Path, samples: Sequence[space.Sample]) -> None:
    """Replace a record of sizes."""
    files.replace(path, json.dumps(samples, separators=(",", ":")) + "\n", mode=0o600)


def _sample(at: int, used: int, free: int, due: int, *named: dict[str, int]) -> space.Sample:
    parts, tables = ({name: int(size) for name, size in one.items()} for one in named)
    return space.Sample(int(at), int(used), int(free), int(due), parts, tables)
