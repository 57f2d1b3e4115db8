"""hadb's own code on a node. Salt knows its function as ``hadb``, like those of ``hadb.py``."""

from pathlib import Path

from hadb_core.effects import installation
from hadb_core.errors import HadbError
from hadb_core.outcome import StateResult, converge
from hadb_core.plan import Plan, Step
from hadb_minion import host

__virtualname__ = "hadb"


def __virtual__() -> str:
    return __virtualname__


def code_installed(name: str) -> StateResult:
    """
    A directory holds the ``hadb_core`` of this minion's modules, for the services that run without Salt.

    name
        The directory.

    .. code-block:: yaml

        hadb code is installed:
          hadb.code_installed:
            - name: /usr/lib/hadb/VERSION
    """
    package = Path(name, "hadb_core")

    def plan() -> Plan:
        installed, wanted = installation.digest(package), installation.digest(installation.SOURCE)
        return Plan(() if installed == wanted else (Step("install", str(package), installed, wanted),))

    def apply(_: Plan) -> None:
        try:
            installation.install(host(globals()).run_all, package)
        except OSError as error:
            raise HadbError(f"cannot install {package}: {error}") from None

    return converge(name, plan=plan, apply=apply, test=__opts__["test"], done=f"{package} is installed")
