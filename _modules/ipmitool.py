"""Ask and command the nodes' BMCs over IPMI 2.0 (LAN+) with ipmitool.

Where ``hadb:fencing`` says Redfish, power and identity are asked over Redfish; what only IPMI has is refused.

No password is ever on a command line: it comes from the pillar and goes to ipmitool in a file
that only root can read.

A Redfish BMC is recognised by its key or by a CA. One with another key gets no password, and is not believed.

A function that asks a BMC takes its address as in ``hadb:nodes:*:bmc:address`` of the pillar and finds
the account there. It raises :class:`~hadb_core.errors.CommandFailed` when the BMC does not answer or
refuses the account, :class:`~hadb_core.errors.Unreadable` when the answer is not understood, and
:class:`~hadb_core.errors.Refused` when the pillar has no such BMC.
"""

from hadb_core import arguments
from hadb_core.fencing import bmc_keys, ipmi_access, ipmi_answers, ipmi_passwords
from hadb_core.ops import bmc, bmc_passwords, bmc_trust
from hadb_minion import host

__virtualname__ = "ipmitool"


def __virtual__() -> str:
    return __virtualname__


def power_status(address: str) -> str:
    """Return whether the machine of this BMC has power: ``on`` or ``off``.

    address
        The BMC's address.

    CLI Example:

    .. code-block:: bash

        salt db1 ipmitool.power_status 10.20.0.102
    """
    return bmc.power_status(host(globals()), address)


def login(
    address: str, password: str = "password", directory: str = ipmi_passwords.DIRECTORY
) -> ipmi_access.Login:
    """Try to log in and return what came of it; nothing is raised when the BMC refuses or does not answer.

    ``{"power": "on", "cause": "", "reason": "", "remedy": ""}``. Without a login ``power`` is None, ``reason`` and
    ``remedy`` are sentences, and ``cause`` is one of ``password``, ``account``, ``cipher``, ``privilege``, ``busy``,
    ``refused``, ``silent`` and ``unknown``; over Redfish also ``connection``, ``tls``, ``system``, ``forbidden``,
    ``key`` and ``error``. ``reason`` ends with the words of ipmitool, curl or the BMC. ``privilege`` includes a BMC
    that lets the account in, but says that it would not cut the power.

    address
        The BMC's address.
    password
        ``password`` or ``new_password`` of the pillar, or ``file``: what this node's fence agent uses.
    directory
        Where the password files are.

    CLI Example:

    .. code-block:: bash

        salt db1 ipmitool.login 10.20.0.102 file
    """
    return bmc.login(host(globals()), address, password, directory)


@arguments.checked
def power(address: str, action: str | bool, test: bool = False) -> dict[str, str] | None:
    """Control the power of this BMC's machine.

    **Safety:** Pacemaker does not know of it; a node of the cluster is fenced with ``stonith_admin``.

    action
        ``on``, ``off``, ``cycle``, ``reset``, ``soft`` (asks the operating system) or ``diag`` (NMI).
    address
        The BMC's address.
    test
        Dry run: only say what would be done.

    CLI Example:

    .. code-block:: bash

        salt db1 ipmitool.power 10.20.0.102 on
    """
    return bmc.power(host(globals()), address, action, test)


def chassis_status(address: str) -> dict[str, str]:
    """Return what the BMC says about the chassis: power, faults, power restore policy.

    address
        The BMC's address.

    CLI Example:

    .. code-block:: bash

        salt db1 ipmitool.chassis_status 10.20.0.102
    """
    return bmc.chassis_status(host(globals()), address)


def mc_info(address: str) -> dict[str, str]:
    """Return what the BMC says about itself: firmware, manufacturer, IPMI version.

    address
        The BMC's address.

    CLI Example:

    .. code-block:: bash

        salt db1 ipmitool.mc_info 10.20.0.102
    """
    return bmc.mc_info(host(globals()), address)


@arguments.checked
def lan(address: str, channel: int = 1) -> dict[str, str]:
    """Return the BMC's LAN settings: address, VLAN, cipher suites and their privilege levels.

    channel
        LAN channel of the BMC.
    address
        The BMC's address.

    CLI Example:

    .. code-block:: bash

        salt db1 ipmitool.lan 10.20.0.102
    """
    return bmc.lan(host(globals()), address, channel)


def sel(address: str) -> list[str]:
    """Return the BMC's event log, one line per event, oldest first.

    address
        The BMC's address.

    CLI Example:

    .. code-block:: bash

        salt db1 ipmitool.sel 10.20.0.102
    """
    return bmc.sel(host(globals()), address)


def identity(address: str) -> ipmi_answers.Identity:
    """Return whether this BMC is the one of **this** machine, by the identity that both have.

    ``{"guid": ..., "own_uuid": ..., "is_own": "same" | "different" | "unknown"}``; unknown where
    the machine has no DMI or nobody set the GUID.

    address
        The BMC's address.

    CLI Example:

    .. code-block:: bash

        salt db1 ipmitool.identity 10.20.0.101
    """
    return bmc.identity(host(globals()), address)


@arguments.checked
def users(address: str, channel: int = 1) -> list[ipmi_answers.User]:
    """Return the BMC's accounts: ``[{"id", "name", "callin", "link_auth", "messaging", "privilege"}]``.

    ``messaging`` is whether the account may log in over IPMI. Slots without a name that may not are left out;
    one without a name that may lets anybody in who knows its password.

    address
        The BMC's address.
    channel
        LAN channel of the BMC.

    CLI Example:

    .. code-block:: bash

        salt db1 ipmitool.users 10.20.0.102
    """
    return bmc.users(host(globals()), address, channel)


def cipher_zero_refused(address: str) -> bool:
    """Return whether the BMC refuses cipher suite 0, which asks for no password at all.

    A BMC says so or stays silent. Silence counts only when a proper login succeeds before and after it with as
    little patience, so that neither the network nor a slow BMC can be its reason. Takes 0.3 s where the BMC
    answers, 4 s where it is silent.

    address
        The BMC's address.

    Raises :class:`~hadb_core.errors.CommandFailed` when the BMC does not answer a proper login either.

    CLI Example:

    .. code-block:: bash

        salt db1 ipmitool.cipher_zero_refused 10.20.0.102
    """
    return bmc.cipher_zero_refused(host(globals()), address)


@arguments.checked
def change_password(address: str, channel: int = 1) -> ipmi_passwords.PasswordChange:
    """Give the account that the pillar names another password, prove it by a login, or put the old one back.

    The old password is ``hadb:nodes:NODE:bmc:password``, the new one ``...:bmc:new_password``. Needs
    ``hadb:fencing:privlvl: administrator``, and the cluster's other node should be well: until every node
    has the new password in its file, that node cannot fence.

    On success this node's password file gets the new one as well, so that its fence agent goes on working.
    Then make ``new_password`` the ``password`` in the pillar and run ``state.apply hadb`` on both nodes.

    address
        The BMC's address.
    channel
        LAN channel of the BMC.

    Returns ``{"user_id": number, "proven": True, "file": whether this node's file was replaced}``.

    Raises :class:`~hadb_core.errors.NotProven` when the BMC does not let the new password in; the message
    says whether the old one counts again. Many BMCs keep only 16 characters of a longer one.

    CLI Example:

    .. code-block:: bash

        salt db1 ipmitool.change_password 10.20.0.102
    """
    return bmc.change_password(host(globals()), address, channel)


def access(address: str) -> ipmi_access.Access:
    """Return whether this node could fence the machine of a BMC, and everything that would prevent it.

    It logs in as the fence agent does, with the password in this node's file; without a file, with the pillar's.

    address
        The address of the *other* node's BMC.

    ``{"power": "on" | "off" | "unknown", "faults": [{"code": ..., "found": ..., "remedy": ..., "warning": False}]}``.
    A fault with ``warning`` does not prevent fencing. One with ``"for": node`` is about what that node could not do.

    CLI Example:

    .. code-block:: bash

        salt db1 ipmitool.access 10.20.0.102
    """
    return bmc.access(host(globals()), address)


def local_address() -> str | None:
    """Return the address that this machine's own BMC has, asked inside the machine; None where it cannot be asked.

    Loads the kernel's module ``ipmi_devintf`` where the machine has a BMC and nobody has loaded it yet.

    CLI Example:

    .. code-block:: bash

        salt 'db*' ipmitool.local_address
    """
    return bmc.local_address(host(globals()))


def known_keys() -> dict[str, str]:
    """Return by what this node recognises each node's Redfish BMC: the fingerprint of its key, or ``a CA``.

    CLI Example:

    .. code-block:: bash

        salt 'db*' ipmitool.known_keys
    """
    return bmc_trust.known_keys(host(globals()))


@arguments.checked
def accept_key(node: str, fingerprint: str | None = None, test: bool = False) -> bmc_keys.KeyChange:
    """Recognise a Redfish BMC by a new key, as ``salt-run hadb.rotate bmc=NODE`` does from the master.

    The BMC has to show that key, let the account in, and pass the checks of its identity. The key of this node's own
    BMC is only noted, as a copy for its peer.

    **Safety:** whoever has that key gets the BMC's password, and is believed when it says that the node is off.

    node
        Whose BMC it is.
    fingerprint
        Of the key, as the finding has it. Without one, nothing changes and no password is sent.
    test
        Dry run: nothing changes, and no password is sent.

    Returns the fingerprints ``{"old": ..., "new": ...}``.

    CLI Example:

    .. code-block:: bash

        salt db1 ipmitool.accept_key db2
    """
    return bmc_trust.accept_key(host(globals()), node, fingerprint, test)


def passwords(wanted: dict[str, str], directory: str = ipmi_passwords.DIRECTORY) -> dict[str, str | None]:
    """Internal. Return how the password files compare with the pillar; never a password.

    wanted
        Address -> the pillar key of its password.
    directory
        Where the files are.

    Address -> ``the pillar's password``, ``the pillar's new_password``, ``another password``, ``readable by others``
    or ``None``; the directory itself under ``"."``.

    CLI Example:

    .. code-block:: bash

        salt db1 ipmitool.passwords '{10.20.0.101: "hadb:nodes:db1:bmc:password"}'
    """
    return bmc_passwords.passwords(host(globals()), wanted, directory)
