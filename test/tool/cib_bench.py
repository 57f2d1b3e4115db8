"""A file that stands for the live CIB, and one release's tools around it."""

from __future__ import annotations

import subprocess
import xml.etree.ElementTree as ET
from pathlib import Path
from typing import Any

from chroots import chroot
from cib_chroot import agents_layer, run_all
from cib_document import AGENT_SETS
from cib_document import document as shipped
from cib_host import with_pacemaker

from hadb_core.ops import cib_write
from hadb_core.pacemaker import cib_change, cib_merge
from support import load


class Bench:
    """One release's tools around a file that stands for the live CIB, and one set of agents that the pillar chose."""

    def __init__(self, suite: str, agents: str, home: Path) -> None:
        self.suite, self.agents, self.cib = suite, agents, home / "cib.xml"
        self.run_all = run_all(chroot(suite), self.cib, agents_layer(home / "layer"))
        self.host = with_pacemaker(self._counted)
        self.module = load("_modules/pacemaker.py", host=self.host)
        self.calls: list[list[str]] = []

    def document(self, **changes: Any) -> dict[str, Any]:
        """Return the shipped defaults with this set of agents."""
        return shipped(AGENT_SETS[self.agents], **changes)

    def apply(self, document: Any, allow_restart: bool = False) -> list[str]:
        """Configure the cluster, and return what Pacemaker does then."""
        return [str(action) for action in cib_write.apply(self.host, document, allow_restart)]

    def changes(self, document: Any) -> dict[str, Any]:
        """Return what would be configured."""
        return cib_write.preview(self.host, document).plan.changes()

    def _counted(self, argv: list[str], **how: Any) -> dict[str, Any]:
        self.calls.append(argv)
        return self.run_all(argv, **how)

    def tool(self, *argv: str, stdin: str = "") -> subprocess.CompletedProcess[str]:
        done = self.run_all(list(argv), stdin=stdin)
        return subprocess.CompletedProcess(argv, done["retcode"], done["stdout"], done["stderr"])

    def root(self) -> ET.Element:
        return cib_merge.parse(self.cib.read_text(encoding="utf-8"))

    def epoch(self) -> int:
        return int(self.root().get("epoch", "0"))

    def two_nodes_online(self) -> None:
        """Make the CIB that of two nodes that have just joined, with a controller and quorum."""
        self.cib.write_text(self.tool("cibadmin", "--empty").stdout, encoding="utf-8")
        self._simulate("--quorum=true", "--node-up=db1", "--node-up=db2")
        root = self.root()
        node = root.find("configuration/nodes/node")
        assert node is not None
        root.set("dc-uuid", node.get("id", ""))
        self.cib.write_text(ET.tostring(root, encoding="unicode"), encoding="utf-8")
        # A controller writes its version; by it hadb chooses between the old and the new names of properties.
        version = self.tool("pacemakerd", "--version").stdout.split()[1]
        assert self.tool("crm_attribute", "--name=dc-version", f"--update={version}").returncode == 0

    def fencing_delays(self, lost: str) -> list[int]:
        """Return the delays (s) of the fencing that the survivor plans when a node is lost."""
        fences = self.graph(cib_change.lost(self.root(), lost)).iterfind(
            "synapse/action_set/crm_event[@operation='stonith']/attributes"
        )
        return [int(item.get("CRM_meta_priority_fencing_delay", "0")) for item in fences]

    def graph(self, root: ET.Element) -> ET.Element:
        """Return the transition that Pacemaker plans for a CIB."""
        cib, graph = self.cib.with_suffix(".asked"), self.cib.with_suffix(".graph")
        cib.write_text(ET.tostring(root, encoding="unicode"), encoding="utf-8")
        done = self.tool("crm_simulate", "--simulate", f"--xml-file={cib}", f"--save-graph={graph}")
        assert done.returncode == 0, done.stderr
        return ET.parse(graph).getroot()

    @staticmethod
    def waits_for(graph: ET.Element, operation: str) -> set[str]:
        """Return the operations that have to end before one of a transition begins."""
        synapse = next(
            item
            for item in graph.iter("synapse")
            if item.find(f"action_set/rsc_op[@operation_key='{operation}']") is not None
        )
        return {item.get("operation_key", "") for item in synapse.iterfind("inputs/trigger/rsc_op")}

    def summary(self, *how: str) -> list[str]:
        """Return what Pacemaker would do after something is injected, a line for each resource."""
        told = self.tool("crm_simulate", "--simulate", f"--xml-file={self.cib}", *how).stdout
        lines = told.partition("Transition Summary:")[2].partition("\n\n")[0].splitlines()
        return [" ".join(line.strip(" *").split()) for line in lines if line.strip()]

    def head_start(self) -> int:
        """Return for how long (s) Pacemaker itself has to wait with the fencing of the better node."""
        return self.document()["fencing"]["delay"] if self.agents == "stock" else 0

    def let_pacemaker_work(self) -> None:
        """Let the simulated cluster carry out its transition."""
        self._simulate("--simulate")

    def _simulate(self, *how: str) -> None:
        done = self.tool("crm_simulate", f"--xml-file={self.cib}", *how, f"--save-output={self.cib}")
        assert done.returncode == 0, done.stderr
