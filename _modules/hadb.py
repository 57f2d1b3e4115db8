"""The merged pillar, the code that runs, and this node's part in the cluster, as the orchestration and operators need them.

Reads only; ``hadb_write`` changes. What the node knows about itself is in ``hadb_facts.py``.
"""

import inspect
import os
import socket
import sys
import time
from collections.abc import Mapping
from pathlib import Path

import salt.utils.hashutils
import salt.utils.yaml

import hadb_core
from hadb_core import VERSION, resources
from hadb_core.errors import Refused
from hadb_core.orch import first_look
from hadb_core.orch.duty import duty as decide_duty
from hadb_core.pillar import document as documents
from hadb_core.pillar import document_faults, services
from hadb_core.pillar import interfaces as named_interfaces
from hadb_core.process import runner
from hadb_core.storage import lvm_report

__virtualname__ = "hadb"

_PARAMETERS = "hadb.parameters"
# On a master: which cluster is meant, see hadb_clusters.py.
_CLUSTER = "hadb_cluster"
_GIVEN = "hadb.given"
# Among the options where the pillar is the files' own, see hadb_salt.py.
_OF_A_RUNNER = "hadb_runner"
_DEFAULTS = "hadb/parameters/defaults.yaml"
# Seconds for which the formula's own parameters are not read again. A minion that does not fork its jobs
# (`multiprocessing: False`) would keep them for ever.
_RUN = 30
_run = runner(lambda: __salt__)


def __virtual__():
    return __virtualname__


def _document():
    """Return the merged document with its secrets; for use inside this process only."""
    return documents.layers(*_parameters(), _release(), _pillar()[1].get("hadb"))


def _release():
    """Return the system's release; Debian's next one has no number yet."""
    return str(__grains__.get("osmajorrelease", ""))


def _pillar():
    """Return whose pillar is in force, and that pillar: this minion's, or on a master that of the cluster that is named.

    A master goes by the files, also with ``pillar_cache``.
    """
    name = __pillar__.get(_CLUSTER)
    is_cached = __opts__.get("pillar_cache") and not __opts__.get(_OF_A_RUNNER)
    if not _on_master() or not (name or is_cached):
        return __opts__.get("id", "this"), __pillar__
    if (_CLUSTER, name) not in __context__:
        # Only masters have what it needs, and the time for it.
        import hadb_clusters

        # First, because compiling may renew the cache.
        given = _given()
        if name:
            minion, pillar = hadb_clusters.pillar(__opts__, str(name))
        else:
            minion, pillar = __opts__["id"], hadb_clusters.compiled(__opts__, __opts__["id"], __opts__["grains"])
        __context__[_CLUSTER, name] = minion, documents.merge(pillar, given)
    return __context__[_CLUSTER, name]


def _given():
    """Return what an orchestration's ``pillar=`` says of hadb. Salt has merged it already, and does not tell what it was."""
    if not _on_master() or "hadb" not in __pillar__ or __opts__.get(_OF_A_RUNNER):
        return {}
    if _GIVEN not in __context__:
        import hadb_clusters

        saved = hadb_clusters.compiled(__opts__, __opts__["id"], __opts__["grains"], cached=True)
        __context__[_GIVEN] = documents.beyond({"hadb": __pillar__["hadb"]}, saved)
    return __context__[_GIVEN]


def _formula():
    """Return the formula's environment and its own layers; every SLS of a run asks, and each question costs two of the master's answers."""
    read, found = __context__.get(_PARAMETERS, (0, None))
    if found is None or time.monotonic() - read > _RUN:
        found = _read_formula()
        __context__[_PARAMETERS] = (time.monotonic(), found)
    return found


def _parameters():
    return _formula()[1]


def _read_formula():
    """Return the environment, the defaults and what differs on the nodes' family of systems; the master may be of any."""
    site, own = _pillar()[1].get("hadb"), __opts__.get("saltenv")
    named = (own != "base" and own) or (isinstance(site, Mapping) and site.get("saltenv"))
    environment = str(named or "base")
    defaults = __salt__["cp.get_file_str"](f"salt://{_DEFAULTS}", environment)
    if not defaults:
        having = _environments(_DEFAULTS)
        if named or len(having) != 1 or having == ["base"]:
            raise Refused(*first_look.no_formula(_DEFAULTS, having, environment, is_option=environment == own != "base"))
        (environment,) = having
        defaults = __salt__["cp.get_file_str"](f"salt://{_DEFAULTS}", environment)
    family = "Debian" if _on_master() else __grains__["os_family"]
    differs = __salt__["cp.get_file_str"](f"salt://hadb/parameters/os_family/{family}.yaml", environment)
    if not differs:
        raise Refused(f"hadb runs on Debian and its family; this node runs {family}")
    return environment, [salt.utils.yaml.safe_load(text) for text in (defaults, differs)]


def _environments(name):
    """Return the environments of the file server that list a file."""
    return [env for env in __salt__["cp.envs"]() if name in __salt__["cp.list_master"](env, prefix=name)]


def _on_master():
    return __opts__.get("__role") == "master"


def _no_pillar():
    """Return why this minion, or the master, has no hadb pillar, ``""`` when it has one."""
    minion, pillar = _pillar()
    own = _on_master() and not __pillar__.get(_CLUSTER)
    roots = __opts__.get("pillar_roots", {}).values() if _on_master() and "hadb" not in pillar else ()
    files = [str(file) for paths in roots for path in paths for file in Path(path).rglob("*.sls")]
    unreadable = [file for file in files if not os.access(file, os.R_OK)]
    return first_look.no_pillar(pillar, minion, own, unreadable)


def document():
    """
    Return the effective settings: defaults, OS family and pillar merged, secrets hidden.

    CLI Example:

    .. code-block:: bash

        salt db1 hadb.document
    """
    return documents.redacted(_document())


def interfaces():
    """
    Internal. Return what this node calls each interface that the pillar names, as ``{"eth2": "ens2f0"}``.

    CLI Example:

    .. code-block:: bash

        salt 'db*' hadb.interfaces
    """
    settings = _document()
    return named_interfaces.own(settings, _own_name(settings))


def _own_name(settings):
    return next((name for name, minion in documents.minion_ids(settings).items() if minion == __grains__["id"]), "")


def service_settings():
    """
    Return the settings of hadb's services on this node, as ``state.apply hadb`` writes them to ``/etc/hadb/monitor.json``.

    CLI Example:

    .. code-block:: bash

        salt db1 hadb.service_settings
    """
    settings = document()
    return services.settings(settings, _own_name(settings))


def faults():
    """
    Return every validation error as a sentence with its path and what to do; empty means valid.

    CLI Example:

    .. code-block:: bash

        salt db1 hadb.faults
    """
    missing = _no_pillar()
    if missing:
        return [missing]
    found = document_faults.of_pillar(*_parameters(), _release(), _pillar()[1].get("hadb"))
    return found or document_faults.of_one_run(_given().get("hadb", {}))


def this_run():
    """
    Internal. Return what the nodes have to be told for this run: ``saltenv`` unless it is ``base``, and a ``pillar`` that was given for it.

    CLI Example:

    .. code-block:: bash

        salt db1 hadb.this_run
    """
    environment, given = _formula()[0], _given()
    is_refused = document_faults.of_one_run(given.get("hadb", {}))
    return {
        **({"saltenv": environment} if environment != "base" else {}),
        **({"pillar": given} if given and not is_refused else {}),
    }


def release():
    """
    Return the hadb release of this minion's modules.

    CLI Example:

    .. code-block:: bash

        salt '*' hadb.release
    """
    return VERSION


def version(code=None, refresh=False):
    """
    Return which code of hadb this minion runs, where it comes from, and whether that is what it should be.

    code
        ``{"modules/halvm.py": checksum}`` by the minion's ``hash_type``, of files below its ``extension_modules``. Nothing is
        compared without it.
    refresh
        Where that finds nothing to sync, this minion also takes its present pillar.

    ``{"core": version of hadb_core, "core_path": its directory, "module_path": this module's file, "outdated":
    ["modules/halvm.py", ...], "stale": [hadb_core.NAME, ...]}``. ``outdated`` names those of the given files that this minion
    does not have like that, so that a sync is needed. ``stale`` names the parts of hadb_core whose files were replaced while the
    minion goes on with what it has in memory; restart salt-minion then.

    CLI Example:

    .. code-block:: bash

        salt '*' hadb.version
    """
    outdated = sorted(name for name, checksum in (code or {}).items() if _checksum(name) != checksum)
    if refresh and not outdated:
        __salt__["saltutil.refresh_pillar"](wait=True)
    return {
        "core": VERSION,
        "core_path": str(Path(hadb_core.__file__).parent),
        "module_path": __file__,
        "outdated": outdated,
        "stale": sorted(name for name, module in list(sys.modules.items())
                        if name.partition(".")[0] == "hadb_core" and _is_stale(module)),
    }


def _checksum(name):
    """Return that of a file that was synced to this minion, None when there is none."""
    file = Path(__opts__["extension_modules"], name)
    return salt.utils.hashutils.get_hash(file, __opts__["hash_type"]) if file.is_file() else None


def _is_stale(module):
    """Return whether a function or method of a loaded module is not what its file holds now."""
    file = Path(getattr(module, "__file__", None) or "")
    if not file.is_file():
        return True
    places = [module, *(value for value in vars(module).values() if inspect.isclass(value))]
    held = {
        value.__code__ for place in places for value in vars(place).values()
        # What a decorator or a dataclass made comes from another file.
        if inspect.isfunction(value) and value.__code__.co_filename == module.__file__
    }
    return not held <= set(_codes(compile(file.read_text(encoding="utf-8"), module.__file__, "exec", dont_inherit=True)))


def _codes(code):
    for value in code.co_consts:
        if inspect.iscode(value):
            yield value
            yield from _codes(value)


def duty():
    """
    Internal. Return whether the once-only steps are this node's job: ``{"here": bool, "reason": str}``.

    CLI Example:

    .. code-block:: bash

        salt '*' hadb.duty
    """
    settings, cluster = _document(), __salt__["pacemaker.status"]()
    storage = settings["storage"]
    configured = __salt__["halvm.managed_by_cluster"](storage["vg"], storage["filesystem"]["mount_point"])
    # A cluster that has the volume knows where it is; to read LVM takes longer than all the rest.
    owner = "" if resources.in_cluster(cluster) else _owner(storage["vg"])
    return decide_duty(socket.gethostname(), settings["bootstrap_node"], cluster, configured, owner)._asdict()


def _owner(vg):
    """Return the system ID of the host that a volume group belongs to, ``""`` without one."""
    found = lvm_report.find_vg(__salt__["halvm.report"](), vg)
    return found["system_id"] if found else ""


def lacking():
    """
    Internal. Return what this node still lacks until it is part of the cluster, as sentences.

    CLI Example:

    .. code-block:: bash

        salt '*' hadb.lacking
    """
    settings = _document()
    missing = []
    if __salt__["corosync.authkey_fingerprint"]() is None:
        missing.append("the Corosync key, which `salt-run state.orchestrate hadb.orch` makes and shares")
    cluster = __salt__["pacemaker.status"]()
    configured = resources.SERVER in cluster["resources"]
    # A cluster with a database has its volume; that this node cannot see it would be another matter.
    if not configured and not __salt__["halvm.volume"](settings["storage"]["vg"], settings["storage"]["lv"])["exists"]:
        missing.append(
            f"the volume {settings['storage']['vg']}/{settings['storage']['lv']}, which hadb.orch makes"
        )
    if not cluster["running"]:
        missing.append("Pacemaker does not run here")
    elif not configured:
        missing.append("the database is not in the cluster's configuration, which hadb.orch adds")
    return missing


def half_installed():
    """
    Internal. Return whether an installation was interrupted, so that dpkg refuses to go on by itself.

    CLI Example:

    .. code-block:: bash

        salt '*' hadb.half_installed
    """
    # dpkg journals into this directory and empties it when it ends; `--audit` knows the packages between.
    journal = any(Path("/var/lib/dpkg/updates").iterdir())
    return journal or bool(_run(["dpkg", "--audit"], answers=(0, 1)).out.strip())
