"""Read, check and compare this node's corosync.conf, fingerprint its key, and ask the Corosync that runs.

No function starts or stops Corosync.
"""

from hadb_core import arguments
from hadb_core.corosync import corosync_conf, corosync_plan, corosync_runtime
from hadb_core.ops import corosync, corosync_config, corosync_key, corosync_program
from hadb_minion import host

__virtualname__ = "corosync"


def __virtual__() -> str:
    return __virtualname__


def configuration(path: str = corosync_config.PATH) -> str | None:
    """Return the text of corosync.conf, ``None`` when there is no such file.

    path
        The file.

    CLI Example:

    .. code-block:: bash

        salt 'db*' corosync.configuration
    """
    return corosync_config.configuration(path)


def parse(text: str | None = None) -> list[corosync_conf.Line]:
    """Return a corosync.conf as plain data: every line in its order, comments and repeated sections too.

    text
        The file's text; default: this node's file.

    A line is ``{"key": "token", "value": "3000"}``, ``{"section": "totem", "items": [...]}`` or ``{"comment":
    "# words"}`` (``""`` is an empty line). ``render`` makes a file of it again. Raises an error with the line
    when it is not a corosync.conf, or there is none.

    CLI Example:

    .. code-block:: bash

        salt db1 corosync.parse
    """
    return corosync_config.parse(text)


def render(items: list[corosync_conf.Line]) -> str:
    """Return the text of a corosync.conf made from plain data; nothing is written.

    items
        As ``parse`` returns them.

    Raises an error with all lines that a file cannot hold.

    CLI Example:

    .. code-block:: bash

        salt db1 corosync.render '[{"section": "totem", "items": [{"key": "version", "value": 2}]}]'
    """
    return corosync_config.render(items)


def diff(new: str, old: str | None = None) -> corosync_plan.Difference:
    """Return how two corosync.conf files differ, and what each change needs to take effect.

    new
        The text of the one.
    old
        The text of the other; default: this node's file.

    Returns ``changes`` (``{path: {"old": ..., "new": ..., "impact": ...}}``, ``None`` where it is not there),
    ``impact`` of all together and ``layout`` (only comments, order or spaces differ). An impact is ``none``,
    ``reload`` (``corosync.reload`` is enough) or ``restart``: hadb stops Corosync on all nodes for it, which takes the
    database down. Corosync itself can take some of these by a reload too, such as votes and added nodes
    (corosync.conf(5)). The order of nodes and links is no difference.

    CLI Example:

    .. code-block:: bash

        salt db1 corosync.diff "$(cat corosync.conf.new)"
    """
    return corosync_config.diff(new, old)


def validate(text: str | None = None) -> list[str]:
    """Return everything that is wrong with a corosync.conf, as sentences; nothing means that it is right.

    text
        The file's text; default: this node's file.

    Unknown keys and sections (Corosync ignores them without a word), keys and nodes given twice, and, where
    Corosync is installed, what ``corosync -t`` says of the values. Nothing is changed.

    CLI Example:

    .. code-block:: bash

        salt 'db*' corosync.validate
    """
    return corosync_config.validate(host(globals()), text)


def check(text: str) -> None:
    """Raise an error unless this text is a file that this node's Corosync would start with.

    text
        A corosync.conf.

    ``corosync -t`` finds wrong values, our own table finds unknown keys, which it lets through.
    ``validate`` tells the same without raising.

    CLI Example:

    .. code-block:: bash

        salt db1 corosync.check "$(cat corosync.conf)"
    """
    corosync_config.check(host(globals()), text)


def authkey_fingerprint() -> str | None:
    """Return the SHA-256 of this node's key in hexadecimal digits, ``None`` without a key.

    CLI Example:

    .. code-block:: bash

        salt 'db*' corosync.authkey_fingerprint
    """
    return corosync_key.authkey_fingerprint(host(globals()))


def authkey_generate() -> str:
    """Internal. Make this node's key from the kernel's random numbers and return its fingerprint.

    Refused when there is a key.

    CLI Example:

    .. code-block:: bash

        salt db1 corosync.authkey_generate
    """
    return corosync_key.authkey_generate(host(globals()))


def authkey_new(recipients: dict[str, str]) -> dict[str, str]:
    """Internal. Make a key for a whole cluster and return it sealed for each node. Nothing is written.

    recipients
        Node -> what :func:`minion_public_key` answered there.

    CLI Example:

    .. code-block:: bash

        salt db1 corosync.authkey_new "{db2: '$(cat db2.pub)'}"
    """
    return corosync_key.authkey_new(host(globals()), recipients)


def minion_public_key() -> str:
    """Internal. Return the public half of this minion's own key (PEM), for :func:`authkey_export` elsewhere.

    CLI Example:

    .. code-block:: bash

        salt db2 corosync.minion_public_key
    """
    return corosync_key.minion_public_key(host(globals()))


def authkey_export(recipient_pem: str) -> str:
    """Internal. Return this node's key, sealed so that only the recipient can read it.

    recipient_pem
        What :func:`minion_public_key` answered on the recipient.

    CLI Example:

    .. code-block:: bash

        salt db1 corosync.authkey_export "$(cat db2.pub)"
    """
    return corosync_key.authkey_export(host(globals()), recipient_pem)


@arguments.checked
def authkey_import(sealed: str, replace: bool = False) -> str:
    """Internal. Take over the key that another node exported for this minion; refused when this node has another one.

    sealed
        What :func:`authkey_export` or :func:`authkey_new` answered on the other node.
    replace
        Also where this node has another one. A running Corosync goes on with that until all nodes have the new one
        and one is told to read its files again: :func:`reload`.

    CLI Example:

    .. code-block:: bash

        salt db2 corosync.authkey_import "$SEALED"
    """
    return corosync_key.authkey_import(host(globals()), sealed, replace)


def running() -> bool:
    """Return whether Corosync runs on this node, whoever started it.

    The process table is asked and not Corosync, because one that hangs is running too. A blank node has no
    Corosync, and perhaps not even pgrep.

    CLI Example:

    .. code-block:: bash

        salt 'db*' corosync.running
    """
    return corosync_program.running(host(globals()))


def pending() -> corosync_runtime.Pending:
    """Return what the file says and the running Corosync does not do yet.

    ``{"running": True, "version": "3.1.9", "file": "<sha256>", "impact": "none" | "reload" | "restart", "changes":
    {path: {"old": ..., "new": ...}}}``. The version is that of the running program, which may be older than the
    installed one. ``device_due`` is added where ``corosync-qdevice`` has to start or to end. When Corosync does not run
    nothing is pending.

    CLI Example:

    .. code-block:: bash

        salt 'db*' corosync.pending
    """
    return corosync.pending(host(globals()))


def reload() -> None:
    """Make Corosync read its file again, **on every node of the cluster** (corosync-cfgtool(8), ``-R``).

    Refused while the file asks for something that only a restart can do. Raises an error when Corosync does not take
    the file. Both nodes must run the same version of Corosync; the state ``corosync.loaded`` looks at that first.

    CLI Example:

    .. code-block:: bash

        salt db1 corosync.reload
    """
    corosync.reload(host(globals()))


def membership() -> corosync_runtime.Membership:
    """Return who is in the cluster and over which links, as this node sees it.

    ``{"running": False}`` when Corosync does not run, else see
    :func:`hadb_core.corosync.corosync_runtime.membership`. Raises an error when Corosync runs and does not answer.

    CLI Example:

    .. code-block:: bash

        salt 'db*' corosync.membership
    """
    return corosync.membership(host(globals()))


def status() -> corosync_runtime.Status:
    """Return everything that Corosync says about itself: who is in the cluster, links, ring and quorum.

    ``{"running": False}`` when Corosync does not run, else what ``membership`` returns and ``ring_id``, ``votes``
    (``expected``, ``highest_expected``, ``total``, ``quorum``), ``flags``, ``token_lost`` (how often since its
    start) and ``version``; each link's ``peers`` have ``connected``, ``mtu`` (bytes), ``latency``
    (microseconds) and ``down_count``. Raises an error when Corosync runs and does not answer.

    CLI Example:

    .. code-block:: bash

        salt 'db*' corosync.status
    """
    return corosync.status(host(globals()))
