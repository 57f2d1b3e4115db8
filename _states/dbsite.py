"""This site as one of two. All values are read from ``hadb:other_site``."""

from hadb_core.ops import sites
from hadb_core.outcome import StateResult, converge
from hadb_minion import host

__virtualname__ = "dbsite"


def __virtual__() -> str:
    return __virtualname__


def linked(name: str) -> StateResult:
    """Ensure that this node knows the other site's address and password, readable by root only.

    .. code-block:: yaml

        hadb knows the other site:
          dbsite.linked: []
    """
    here = host(globals())
    return converge(
        name,
        plan=lambda: sites.plan_link(here),
        apply=lambda _: sites.write_link(here),
        test=__opts__["test"],
        done="This node knows the other site",
    )


def role_stored(name: str) -> StateResult:
    """Ensure that the mounted volume has a role. One that it has is never changed.

    .. code-block:: yaml

        hadb site has a role:
          dbsite.role_stored: []
    """
    here = host(globals())
    return converge(
        name,
        plan=lambda: sites.plan_first_role(here),
        apply=lambda _: sites.store_first_role(here),
        test=__opts__["test"],
        done="The volume has this site's role",
    )


def seeded(name: str) -> StateResult:
    """Ensure that a standby whose server runs on this node has had the source's data once.

    .. code-block:: yaml

        hadb standby is seeded:
          dbsite.seeded: []
    """
    here = host(globals())
    return converge(
        name,
        plan=lambda: sites.plan_seed(here),
        apply=lambda _: sites.seed(here),
        test=__opts__["test"],
        done="No standby on this node lacks the source's data",
    )
