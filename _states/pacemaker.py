"""Conditions of the Pacemaker cluster; each is applied on one node and holds for the whole cluster."""

from pathlib import Path

from hadb_core import files
from hadb_core.errors import HadbError, Invalid, Refused
from hadb_core.ops import cib, cib_adoption, cib_write, moves
from hadb_core.outcome import carry_out, converge
from hadb_core.pacemaker import cib_devices
from hadb_core.pillar import document as documents
from hadb_core.plan import Plan, Step
from hadb_minion import host

__virtualname__ = "pacemaker"


def __virtual__():
    return __virtualname__


def configured(name, document):
    """
    The CIB holds everything that hadb wants, in one transaction if anything is missing.

    document
        The effective settings, as ``hadb.document`` returns them: no secret is needed. With
        ``pacemaker: {allow_restart: true}`` a change may restart or move the database.

    What operators hold (standby, bans, maintenance, stopped resources) and whatever is not hadb's is
    kept and reported. In test mode, and on a node where Pacemaker is not installed yet, the changes are
    those of the real run; a run that would be refused fails in test mode too. A cluster that only lacks quorum or a
    node is no refusal in test mode: the steps of ``hadb.orch`` before this one bring them.

    .. code-block:: yaml

        hadb cluster is configured:
          pacemaker.configured:
            - document: {{ document | json }}
    """
    allow_restart = document["pacemaker"]["allow_restart"]

    def plan():
        preview = cib_write.preview(host(globals()), document, allow_restart)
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
        apply=lambda _: cib_write.apply(host(globals()), document, allow_restart),
        test=__opts__["test"],
        done="The cluster is configured",
    )


def secrets_present(name, document):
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

    def wanted():
        return {
            Path(name, file): text
            for place, key in cib_devices.stored(document).items()
            for file, text in cib_devices.store_files(place, documents.secret(__pillar__, key)).items()
        }

    def plan():
        texts = wanted()
        # Of each secret that hadb has stored it has a file of its own too, which the next state removes.
        there = {
            path for path in Path(name).glob("fence-*/*")
            if Path(cib_devices.SECRETS, f"{path.parent.name.removeprefix('fence-')}-{path.stem}").exists()
        }
        wrong = [path for path in texts if files.read(path) != texts[path] or path.stat().st_mode & 0o077]
        return Plan((
            *(Step("write", str(path), "not as in the pillar" if path.exists() else None, "as in the pillar") for path in wrong),
            *(Step("remove", str(path), "not in the pillar", None) for path in sorted(there - set(texts))),
        ))

    def apply(planned):
        for step in planned.steps:
            if step.do == "write":
                files.replace(step.path, wanted()[Path(step.path)], mode=0o600)
            else:
                Path(step.path).unlink()

    return converge(name, plan=plan, apply=apply, test=__opts__["test"], done="Pacemaker has the devices' secrets")


def adoption_begun(name, document):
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

    def plan():
        answer = _adoption(document)
        if not answer["goes"] or answer["under_way"]:
            return Plan()
        return Plan((Step("begin_adoption", "cluster maintenance mode", "off", "on"),))

    return converge(
        name,
        plan=plan,
        apply=lambda _: cib_adoption.begin_adoption(host(globals()), document),
        test=__opts__["test"],
        done="Nothing of the cluster has to wait",
    )


def _adoption(document):
    answer = cib_adoption.adoption(host(globals()), document)
    if answer["refused"]:
        raise Refused(answer["refused"])
    return answer


def adopted(name, document):
    """
    A cluster that was built by hand has hadb's configuration; its database goes on running meanwhile.

    document
        As for ``configured``.

    Until the end nobody would take over: the cluster is in maintenance mode. Does nothing once hadb has configured the cluster.

    .. code-block:: yaml

        hadb cluster is hadb's:
          pacemaker.adopted:
            - document: {{ document | json }}
    """

    def plan():
        answer = _adoption(document)
        if not answer["goes"] and not answer["under_way"]:
            return Plan()
        old = ", ".join(answer["goes"]) or "half changed"
        return Plan((Step("adopt", "cluster configuration", old, "hadb's"),), tuple(answer["remarks"]))

    return converge(
        name,
        plan=plan,
        apply=lambda _: cib_adoption.adopt(host(globals()), document),
        test=__opts__["test"],
        done="The cluster's configuration is hadb's",
    )


def settled(name, timeout=120, expected=None):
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
    ret = {"name": name, "result": True, "changes": {}, "comment": "The cluster is settled"}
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


def node_online(name, node=None):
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
    node = node or name

    def plan():
        state = cib.status(host(globals()))
        if not state["running"]:
            raise HadbError(f"cannot tell whether {node} is online: {state['reason']}")
        known = state["nodes"].get(node)
        if known is None or not known["online"]:
            raise Refused(f"node {node} is not in the cluster", "run `systemctl start pacemaker` there")
        steps = [Step("online", f"node {node} standby", True, False, {"node": node})] if known["standby"] else []
        return Plan(tuple(steps))

    return converge(
        name,
        plan=plan,
        apply=lambda steps: carry_out(host(globals()), moves, steps),
        test=__opts__["test"],
        done=f"{node} is online",
    )


def maintenance(name, enabled=True):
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

    def plan():
        if not isinstance(enabled, bool):
            raise Invalid([f"maintenance takes true or false, not {enabled!r}"])
        state = cib.status(host(globals()))
        if not state["running"]:
            raise HadbError(f"cannot tell whether the cluster is in maintenance mode: {state['reason']}")
        now = state["cluster"]["maintenance"]
        step = Step("maintenance", "cluster maintenance-mode", now, enabled, {"enabled": enabled})
        return Plan((step,) if now != enabled else ())

    return converge(
        name,
        plan=plan,
        apply=lambda steps: carry_out(host(globals()), moves, steps),
        test=__opts__["test"],
        done="The cluster is in maintenance mode" if enabled else "The cluster is not in maintenance mode",
    )
