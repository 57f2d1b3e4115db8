"""Units of systemd. Where all is well one question says so; anything else is left to Salt's own ``service``."""

from typing import Any

from hadb_core.errors import HadbError
from hadb_core.ops import units
from hadb_core.outcome import StateResult
from hadb_minion import host

__virtualname__ = "hadb_unit"


def __virtual__() -> str:
    return __virtualname__


def enabled(name: str) -> StateResult:
    """Ensure that a unit starts at boot, whether it runs or not.

    name
        The unit.

    .. code-block:: yaml

        corosync:
          hadb_unit.enabled: []
    """
    if units.is_enabled(host(globals()), name):
        return _unchanged(name, f"{name} starts at boot")
    return _service("enabled", name)


def running(name: str) -> StateResult:
    """Ensure that a unit runs and starts at boot; a change of what it watches restarts it.

    name
        The unit.

    .. code-block:: yaml

        blk-availability:
          hadb_unit.running: []
    """
    if units.is_enabled(host(globals()), name, running=True):
        return _unchanged(name, f"{name} runs, and starts at boot")
    if not __opts__["test"]:
        # A unit that this one triggers may have been removed and written again; Salt only looks at this one.
        __salt__["service.systemctl_reload"]()
    return _service("running", name, enable=True)


def told(name: str) -> StateResult:
    """Have a unit read its configuration again (SIGHUP), if it runs; for use with ``onchanges``.

    name
        The unit. Not every one that takes the signal has a reload.

    .. code-block:: yaml

        systemd-logind:
          hadb_unit.told: []
    """
    if not __opts__["test"]:
        try:
            units.send_sighup(host(globals()), name)
        except HadbError as error:
            return {"name": name, "result": False, "changes": {}, "comment": str(error)}
    return _unchanged(name, f"{name} reads its configuration again")


def mod_watch(name: str, sfun: str = "running", __reqs__: Any = None) -> StateResult:
    """Restart a unit; Salt calls this when something has changed that the unit watches.

    name
        The unit.
    sfun
        The function above that watches.
    __reqs__
        What has changed, as Salt names it. Salt's own state does not need it.

    .. code-block:: yaml

        blk-availability:
          hadb_unit.mod_watch: []
    """
    return _service("mod_watch", name, sfun=sfun)


def _unchanged(name: str, comment: str) -> StateResult:
    return {"name": name, "result": True, "changes": {}, "comment": comment}


def _service(function: str, name: str, **how: Any) -> StateResult:
    done: StateResult = __states__[f"service.{function}"](name, **how)
    return done
