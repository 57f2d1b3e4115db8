"""What hadb takes from the Salt process that it runs in: the pillar, the formula's parameters, and a ``Host``."""

import contextlib
import hashlib
import os
import pickle
import time
from collections.abc import Callable, Mapping, MutableMapping
from pathlib import Path
from typing import Any, NamedTuple, TypedDict, TypeVar, cast

import salt.utils.yaml
import salt.version

import hadb_handshake
from hadb_core import files
from hadb_core.errors import Invalid, Refused
from hadb_core.host import Host
from hadb_core.orch import prerequisites
from hadb_core.pillar import document as documents
from hadb_core.pillar import document_faults
from hadb_core.pillar.plain import plain
from hadb_core.resources import PROGRESS
from hadb_core.settings import Document

_Result = TypeVar("_Result")

# In a master's pillar: which cluster is meant, see hadb_clusters.py.
CLUSTER = "hadb_cluster"
# Among the options where the pillar is the files' own, see hadb_remote.py.
OF_A_RUNNER = "hadb_runner"
# Keys of Salt's `__context__`.
_PARAMETERS, _GIVEN = "hadb.parameters", "hadb.given"
_DEFAULTS = "hadb/parameters/defaults.yaml"
# Seconds for which the formula's own parameters are not read again. A minion that does not fork its jobs
# (`multiprocessing: False`) would keep them for ever.
_PARAMETERS_KEPT = 30


class RunOptions(TypedDict, total=False):
    """What the nodes have to be told for one run: ``saltenv`` unless it is ``base``, and a ``pillar`` given for it."""

    saltenv: str
    pillar: dict[str, Any]


class _Formula(NamedTuple):
    """Where the formula is on the file server, its defaults, and what differs on the nodes' family of systems.

    checksums
        Of those two files, by their places in a minion's cache.
    derived
        What has been worked out of them, and with which pillar.
    """

    environment: str
    defaults: dict[str, Any]
    of_family: dict[str, Any]
    checksums: dict[str, str]
    derived: dict[Callable[..., Any], tuple[Any, bytes]]


class Minion:
    """A minion, or the master in the part of one.

    dunders
        ``globals()`` of a file that Salt has loaded.
    """

    def __init__(self, dunders: Mapping[str, Any]) -> None:
        self.opts: Mapping[str, Any] = dunders["__opts__"]
        self.context: MutableMapping[Any, Any] = dunders["__context__"]
        self._salt = dunders["__salt__"]
        self._pillar = dunders["__pillar__"]
        self._grains = dunders["__grains__"]
        self._dunders = dunders

    @property
    def is_master(self) -> bool:
        """Whether this is the master, in a runner or an orchestration."""
        return self.opts.get("__role") == "master"

    def host(self) -> Host:
        """Return what operations are handed."""
        return Host(
            minion_id=self.opts.get("id", ""),
            master_address=str(self.opts.get("master_ip", "")),
            salt_version=salt.version.__version__,
            pki_dir=self.opts.get("pki_dir", ""),
            grains=self._grains,
            document=self.document,
            faults=self.faults,
            pillar=self._pillar,
            progress=lambda line: self._salt["event.fire_master"]({"line": line}, PROGRESS),
            jobs=lambda: self._salt["saltutil.running"](),
            top_environments=self._top_environments,
            code_version=lambda: hadb_handshake.version(self._dunders, None),
            expect=self.expect,
        )

    def document(self) -> Document:
        """Return the effective settings: defaults, OS family and pillar merged, secrets hidden."""
        return self._derived(_redacted)

    def faults(self) -> list[str]:
        """Return every validation error as a sentence with its path and what to do."""
        missing = self._why_no_pillar()
        if missing:
            return [missing]
        return self._derived(document_faults.of_pillar) or self._faults_of_given_pillar()

    def run_options(self) -> RunOptions:
        """Return what the nodes have to be told for this run."""
        options: RunOptions = {}
        if self._formula().environment != "base":
            options["saltenv"] = self._formula().environment
        if self._given_pillar() and not self._faults_of_given_pillar():
            options["pillar"] = self._given_pillar()
        return options

    def parameters(self) -> dict[str, str]:
        """Return the checksums of the formula's parameters, for a node's :meth:`expect`."""
        return self._formula().checksums

    def expect(self, parameters: Mapping[str, str] | None) -> None:
        """Take the formula's parameters from this minion's cache, where it has them with the master's checksums.

        A job's first question to the file server makes Salt load the minion's key, which is a third of a short job.
        """
        if parameters:
            self.context[_PARAMETERS] = (time.monotonic(), self._read_formula(parameters))

    def _top_environments(self) -> list[str]:
        if "/saltext/" in self._dunders["__file__"]:
            return []
        matches = self._salt["state.show_top"](queue=False, concurrent=True)
        # A fault of the site's top file is none of this job.
        self.context.pop("retcode", None)
        return list(matches) if isinstance(matches, Mapping) else []

    def _derived(self, work: Callable[[Any, Any, str, Any], _Result]) -> _Result:
        """Return what follows from the layers. Every SLS asks, so the answer is kept while the pillar is the same."""
        formula, pillar = self._formula(), self._pillar_in_force()[1].get("hadb")
        if work in formula.derived and formula.derived[work][0] == pillar:
            return cast(_Result, pickle.loads(formula.derived[work][1]))  # noqa: S301 - the fastest way to a copy
        # Debian's next release has no number yet.
        release = str(self._grains.get("osmajorrelease", ""))
        result = work(formula.defaults, formula.of_family, release, pillar)
        # A pillar past the limits may be endless.
        with contextlib.suppress(Invalid):
            formula.derived[work] = plain(pillar), pickle.dumps(result)
        return result

    def _pillar_in_force(self) -> tuple[str, Mapping[str, Any]]:
        """Return whose pillar counts, and that pillar: this minion's, or on a master that of the cluster that is named.

        A master goes by the files, also with ``pillar_cache``.
        """
        name = self._pillar.get(CLUSTER)
        is_cached = self.opts.get("pillar_cache") and not self.opts.get(OF_A_RUNNER)
        if not self.is_master or not (name or is_cached):
            return self.opts.get("id", "this"), self._pillar
        if (CLUSTER, name) not in self.context:
            # Only masters have what it needs, and the time for it.
            import hadb_clusters

            # First, because compiling may renew the cache.
            given = self._given_pillar()
            if name:
                minion, pillar = hadb_clusters.pillar(self.opts, str(name))
            else:
                minion = self.opts["id"]
                pillar = hadb_clusters.compiled(self.opts, minion, self.opts["grains"])
            self.context[CLUSTER, name] = minion, documents.merge(pillar, given)
        return self.context[CLUSTER, name]

    def _given_pillar(self) -> dict[str, Any]:
        """Return what an orchestration's ``pillar=`` says of hadb. Salt has merged it, and keeps no copy."""
        if not self.is_master or "hadb" not in self._pillar or self.opts.get(OF_A_RUNNER):
            return {}
        if _GIVEN not in self.context:
            import hadb_clusters

            saved = hadb_clusters.compiled(self.opts, self.opts["id"], self.opts["grains"], cached=True)
            self.context[_GIVEN] = documents.beyond({"hadb": self._pillar["hadb"]}, saved)
        return self.context[_GIVEN]

    def _faults_of_given_pillar(self) -> list[str]:
        return document_faults.of_one_run(self._given_pillar().get("hadb", {}))

    def _why_no_pillar(self) -> str:
        """Return why this minion, or the master, has no hadb pillar, ``""`` when it has one."""
        minion, pillar = self._pillar_in_force()
        is_masters_own = self.is_master and not self._pillar.get(CLUSTER)
        roots = self.opts.get("pillar_roots", {}).values() if self.is_master and "hadb" not in pillar else ()
        files = [str(file) for paths in roots for path in paths for file in Path(path).rglob("*.sls")]
        unreadable = [file for file in files if not os.access(file, os.R_OK)]
        return prerequisites.no_pillar(pillar, minion, is_masters_own, unreadable)

    def _formula(self) -> _Formula:
        """Every SLS of a run asks, and each question costs two of the master's answers."""
        read_at, formula = self.context.get(_PARAMETERS, (0, None))
        if formula is None or time.monotonic() - read_at > _PARAMETERS_KEPT:
            formula = self._read_formula({})
            self.context[_PARAMETERS] = (time.monotonic(), formula)
        return formula

    def _read_formula(self, expected: Mapping[str, str]) -> _Formula:
        checksums = {}

        def read(name: str, environment: str) -> str:
            place = f"{environment}/{name}"
            text = files.read(Path(self.opts["cachedir"], "files", place)) if place in expected else None
            if not text or _checksum(text) != expected[place]:
                text = self._salt["cp.get_file_str"](f"salt://{name}", environment) or ""
            checksums[place] = _checksum(text)
            return text

        site, own = self._pillar_in_force()[1].get("hadb"), self.opts.get("saltenv")
        named = (own != "base" and own) or (isinstance(site, Mapping) and site.get("saltenv"))
        environment = str(named or "base")
        defaults = read(_DEFAULTS, environment)
        if not defaults:
            having = self._environments_with(_DEFAULTS)
            if named or len(having) != 1 or having == ["base"]:
                is_option = environment == own != "base"
                raise Refused(*prerequisites.no_formula(_DEFAULTS, having, environment, is_option))
            (environment,) = having
            defaults = read(_DEFAULTS, environment)
        # The master may run any system.
        family = "Debian" if self.is_master else self._grains["os_family"]
        of_family = read(f"hadb/parameters/os_family/{family}.yaml", environment)
        if not of_family:
            raise Refused(f"hadb runs on Debian and its family; this node runs {family}")
        load = salt.utils.yaml.safe_load
        return _Formula(environment, load(defaults), load(of_family), checksums, {})

    def _environments_with(self, name: str) -> list[str]:
        listed = self._salt["cp.list_master"]
        return [one for one in self._salt["cp.envs"]() if name in listed(one, prefix=name)]


def _redacted(defaults: Any, of_family: Any, release: str, pillar: Any) -> Document:
    return documents.redacted(documents.layers(defaults, of_family, release, pillar))


def _checksum(text: str) -> str:
    return hashlib.sha256(text.encode()).hexdigest()


def host(dunders: Mapping[str, Any]) -> Host:
    """Return the node for an operation: ``host(globals())`` in an execution function or a state."""
    return Minion(dunders).host()
