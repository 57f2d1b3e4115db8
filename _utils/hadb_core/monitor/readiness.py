"""Those checks of ``hadb.verify`` that hadb-fitness.service does not make, so that the status agrees with it."""

from __future__ import annotations

import contextlib
import functools
import time
from collections.abc import Iterator

from hadb_core import files
from hadb_core.database import db_fitness
from hadb_core.effects import db_client, places
from hadb_core.errors import HadbError
from hadb_core.monitor.node import Node
from hadb_core.notices import Notice
from hadb_core.process import directly, run
from hadb_core.storage import storage_ready

_LOOK = 2  # s


class Readiness:
    """Has the first reason why this node could not run the database."""

    def __init__(self, node: Node) -> None:
        self.notice: Notice | None = None
        self._node = node

    def run(self) -> None:
        """Work for ever."""
        while True:
            with contextlib.suppress(HadbError, OSError):
                self.notice = None if self._node.has_volume() else next(self._notices(), None)
            time.sleep(_LOOK)

    def _notices(self) -> Iterator[Notice]:
        node, client = self._node, db_client.program()
        point, filled = node.mount_point, places.space(["/", "/var"])
        checks = {
            "server-older": db_fitness.other_release(
                _version(client, files.changed(client)), node.peer.release
            ),
            "apparmor": db_fitness.confined(
                node.database, node.backups, places.apparmor(node.database["flavour"])
            ),
            "mount-point": storage_ready.linked(point, places.link(point)),
            "disk-full": (one for place in filled for one in storage_ready.crowded(place, point)),
        }
        for code, reasons in checks.items():
            yield from (
                Notice(code, one["found"], one["remedy"]) for one in reasons if not one.get("warning")
            )


@functools.lru_cache(maxsize=1)
def _version(client: str, _changed: int) -> str:
    return run(directly, [client, "--version"]).out
