"""Conditions of the Pacemaker cluster; each is applied on one node and holds for the whole cluster."""

from functools import partial

from hadb_core.errors import HadbError, Invalid, Refused
from hadb_core.ops import cib, cib_adoption, cib_write, device_secrets, moves
from hadb_core.outcome import StateResult, carry_out, converge
from hadb_core.plan import Plan, Step
from hadb_core.settings import Document
from hadb_minion import host

__virtualname__ = "pacemaker"


def __virtual__() -> str:
    return __virtualname__


def configured(name: str, document: Document) -> StateResult:
    """
    The CIB holds everything that hadb wants, in one transaction if anything is missing.

    document
        The effective settings, as ``hadb.document`` returns them: no secret is needed. With
        ``pacemaker: {allow_restart: true}`` a change may restart or move the database.

    The configuration is one document: it is read once, merged in memory, judged by ``crm_verify`` and
    ``crm_simulate``, and written as one patch that fails when somebody else was faster.

    What operators hold (standby, bans, maintenance, stopped resources) and whatever is not hadb's is
    kept and reported. In test mode, and on a node where Pacemaker is not installed yet, the changes are
    those of the real run; a run that would be refused fails in test mode too. A cluster that only lacks quorum or a
    node is no refusal in test mode: the steps of ``hadb.orch`` before this one bring them.

    .. code-block:: yaml

        hadb cluster is configured:
          pacemaker.configured:
            - document: {{ document | json }}
    """
    here = host(globals())
    allow_restart = document["pacemaker"]["allow_restart"]

    def plan() -> Plan:
        preview = cib_write.preview(here, document, allow_restart)
        remarks = list(preview.plan.remarks)
        if preview.not_ready:
            if not __opts__["test"]:
                raise Refused(preview.not_ready)
            remarks.append(f"Not before the cluster is ready: {preview.not_ready}")
        if preview.actions:
            remarks.append(f"Pacemaker will then: {'; '.join(map(str, preview.actions))}")
        return Plan(preview.plan.steps, tuple(remarks))

    return converge(
        name,
        plan=plan,
        apply=lambda _: cib_write.apply(here, document, allow_restart),
        test=__opts__["test"],
        done="The cluster is configured",
    )


def secrets_present(name: str, document: Document) -> StateResult:
    """
    This node has the secrets of fence devices that Pacemaker reads from files, for root only. None is shown.

    name
        Pacemaker's directory for them.
    document
        As for ``configured``; the secrets come from the pillar.

    Files of a device that has left the pillar are removed; those of the site's other resources stay.

    .. code-block:: yaml

        /var/lib/pacemaker/lrm/secrets:
          pacemaker.secrets_present:
            - document: {{ document | json }}
    """
    here = host(globals())
    return converge(
        name,
        plan=lambda: device_secrets.plan(here, document, name),
        apply=partial(device_secrets.apply, here, document, name),
        test=__opts__["test"],
        done="Pacemaker has the devices' secrets",
    )


def adoption_begun(name: str, document: Document) -> StateResult:
    """
    A cluster that was built by hand is in maintenance mode until ``adopted`` has given it hadb's configuration.

    document
        As for ``configured``.

    Does nothing once hadb has configured the cluster.

    .. code-block:: yaml

        hadb cluster lets everything run on:
          pacemaker.adoption_begun:
            - document: {{ document | json }}
    """
    here = host(globals())

    def plan() -> Plan:
        adoption = cib_adoption.possible_adoption(here, document)
        if not adoption["goes"] or adoption["under_way"]:
            return Plan()
        return Plan((Step("begin_adoption", "cluster maintenance mode", "off", "on"),))

    return converge(
        name,
        plan=plan,
        apply=lambda _: cib_adoption.begin_adoption(here, document),
        test=__opts__["test"],
        done="Nothing of the cluster has to wait",
    )


def adopted(name: str, document: Document) -> StateResult:
    """
    A cluster that was built by hand has hadb's configuration; its database goes on running meanwhile.

    document
        As for ``configured``.

    Until the end nobody would take over: the cluster is in maintenance mode. Does nothing once hadb has
    configured the cluster.

    .. code-block:: yaml

        hadb cluster is hadb's:
          pacemaker.adopted:
            - document: {{ document | json }}
    """
    here = host(globals())

    def plan() -> Plan:
        adoption = cib_adoption.possible_adoption(here, document)
        if not adoption["goes"] and not adoption["under_way"]:
            return Plan()
        old = ", ".join(adoption["goes"]) or "half changed"
        return Plan((Step("adopt", "cluster configuration", old, "hadb's"),), tuple(adoption["remarks"]))

    return converge(
        name,
        plan=plan,
        apply=lambda _: cib_adoption.adopt(here, document),
        test=__opts__["test"],
        done="The cluster's configuration is hadb's",
    )


def settled(name: str, timeout: float = 120, expected: list[str] | None = None) -> StateResult:
    """
    Pacemaker has nothing left to do and the resources are active. Changes nothing.

    timeout
        Seconds to wait for it; in test mode it is only looked at.
    expected
        Ids of the resources that must be active; default: all that nobody holds.

    .. code-block:: yaml

        hadb cluster is settled:
          pacemaker.settled:
            - timeout: 180
    """
    test = __opts__["test"]
    ret: StateResult = {"name": name, "result": True, "changes": {}, "comment": "The cluster is settled"}
    try:
        answer = moves.settled(host(globals()), 0 if test else timeout, expected)
    except HadbError as error:
        return {**ret, "result": False, "comment": str(error)}
    if not answer["settled"]:
        lacking = "; ".join(answer["lacking"])
        ret["result"] = None if test else False
        ret["comment"] = (
            f"Would wait: {lacking}" if test else f"Not settled after {answer['waited']} s: {lacking}"
        )
    return ret


def node_online(name: str, node: str | None = None) -> StateResult:
    """
    A node takes part in the cluster and is not in standby.

    node
        The node's name; default: ``name``.

    For procedures that put a node into standby themselves; nothing in ``hadb`` applies it, because a
    standby is an operator's decision.

    .. code-block:: yaml

        db2 takes part in the cluster:
          pacemaker.node_online:
            - node: db2
    """
    here, node = host(globals()), node or name

    def plan() -> Plan:
        state = cib.status(here)
        if not state["running"]:
            raise HadbError(f"cannot tell whether {node} is online: {state['reason']}")
        known = state["nodes"].get(node)
        if known is None or not known["online"]:
            raise Refused(f"node {node} is not in the cluster", "run `systemctl start pacemaker` there")
        step = Step("online", f"node {node} standby", True, False, {"node": node})
        return Plan((step,) if known["standby"] else ())

    return converge(
        name,
        plan=plan,
        apply=partial(carry_out, here, moves),
        test=__opts__["test"],
        done=f"{node} is online",
    )


def maintenance(name: str, enabled: bool = True) -> StateResult:
    """
    The cluster is in maintenance mode, or is not; in it Pacemaker starts, stops and monitors nothing.

    enabled
        ``True`` or ``False``.

    For procedures that need it around a step of their own; nothing in ``hadb`` applies it, because
    maintenance is an operator's decision.

    .. code-block:: yaml

        database may be touched by hand:
          pacemaker.maintenance:
            - enabled: true
    """
    here = host(globals())

    def plan() -> Plan:
        if not isinstance(enabled, bool):
            raise Invalid([f"maintenance takes true or false, not {enabled!r}"])
        state = cib.status(here)
        if not state["running"]:
            raise HadbError(f"cannot tell whether the cluster is in maintenance mode: {state['reason']}")
        now = state["cluster"]["maintenance"]
        step = Step("maintenance", "cluster maintenance-mode", now, enabled, {"enabled": enabled})
        return Plan((step,) if now != enabled else ())

    return converge(
        name,
        plan=plan,
        apply=partial(carry_out, here, moves),
        test=__opts__["test"],
        done="The cluster is in maintenance mode" if enabled else "The cluster is not in maintenance mode",
    )
