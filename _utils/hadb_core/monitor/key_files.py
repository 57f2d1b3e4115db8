"""Whether both nodes have the same keys and other files that the server only reads."""

from __future__ import annotations

from hadb_core.database import db_paths
from hadb_core.effects import attributes, server_paths
from hadb_core.findings import Finding
from hadb_core.monitor.node import Node
from hadb_core.process import directly

ATTRIBUTE = "hadb-files"
_INTERVAL = 10  # s


class KeyFiles:
    """``own`` is the value of this node's attribute; ``findings`` are those of a passive node."""

    def __init__(self, node: Node) -> None:
        self.own = ""
        self.findings: list[Finding] = []
        self._node = node
        self._next = 0.0

    def look(self) -> None:
        """Compare them if that is due. A site without such files asks nobody."""
        node = self._node
        if node.now < self._next:
            return
        self._next = node.now + _INTERVAL
        uses = db_paths.shared_files(server_paths.configured(node.database["config_file"]), node.mount_point)
        here = server_paths.digests(uses)
        self.own = " ".join(f"{option}={digest}" for option, digest in here.items())
        said = attributes.asked(directly, ATTRIBUTE, node.other) if uses and not node.has_volume() else ""
        there = dict(word.partition("=")[::2] for word in said.split())
        # A running server has read its keys, and goes on without the file.
        known = {option: digest for option, digest in there.items() if digest != server_paths.ABSENT}
        self.findings = [
            db_paths.difference(one)
            for one in uses
            if known.get(one.option, here[one.option]) != here[one.option]
        ]
