"""Why a BMC lets nobody in: ipmitool's words read, and what a human can do about it."""

from __future__ import annotations

import re
from collections.abc import Mapping

from hadb_core.errors import CommandFailed, HadbError
from hadb_core.fencing import bmc_keys

PASSWORD, ACCOUNT, CIPHER, PRIVILEGE, BUSY, SILENT = (
    "password",
    "account",
    "cipher",
    "privilege",
    "busy",
    "silent",
)
SYSTEM = "system"
"""Over Redfish: the BMC has no machine under the path that the pillar names."""
FORBIDDEN = "forbidden"
"""Over Redfish: the BMC does not let the account read the machine, as when its password must be changed."""
ERROR = "error"
"""Over Redfish: the BMC answers with any other error, or without the power state."""
KEY = "key"
"""Over Redfish: whoever answers has not the known key, or no certificate of the site's CA."""
REFUSED = "refused"
"""Over IPMI: the BMC answers, and refuses for a reason that hadb has no remedy for."""
NO_CONNECTION = "connection"
"""Over Redfish: the connection is refused, or there is no route. curl does not tell these apart."""
OLD_TLS = "tls"
"""Over Redfish: the BMC offers only TLS that this node's OpenSSL does not accept."""
UNKNOWN = "unknown"
"""ipmitool or curl has failed with words that hadb does not know."""

OTHER_PASSWORD = "the BMC has a different password"  # noqa: S105 - a sentence

# ipmitool -v: src/plugins/lanplus/lanplus.c, with the status codes of IPMI 2.0, table 13-15. The first match counts.
_SAID = (
    (
        PASSWORD,
        re.compile(
            r"RAKP 2 HMAC is invalid|RAKP 4 message (has|indicates an error :) invalid integrity check"
        ),
    ),
    (ACCOUNT, re.compile(r"RAKP 2 message indicates an error : (unauthorized name|invalid name length)")),
    # Without the colon, the BMC has not answered that request.
    (PRIVILEGE, re.compile(r"unauthorized role|invalid role|Set Session Privilege Level to \w+ failed:")),
    (BUSY, re.compile(r"insufficient resources")),
    (
        CIPHER,
        re.compile(r"open session response message : .*(algorithm|payload$|cipher suite)", re.MULTILINE),
    ),
    (
        REFUSED,
        re.compile(
            r"(indicates an error|open session response message) : |(Capabilities error|Status failed): "
        ),
    ),
    # The first request of a session, which every BMC answers without a login.
    (SILENT, re.compile(r"Get Auth Capabilities error$", re.MULTILINE)),
)
# What -v also prints when all is well, and what only repeats that there is no session.
_NOISE = re.compile(
    r"IANA PEN|PICMG|VSO Capabilities|Invalid completion code received|Discovered IPMB|Error issuing Get Channel"
    r"|Unable to establish IPMI"
)
# curl's exit codes, and OpenSSL's words for a failed handshake.
_CURL_SAID = (
    (SILENT, re.compile(r"curl: \(28\)")),
    (NO_CONNECTION, re.compile(r"curl: \(7\)")),
    (
        OLD_TLS,
        re.compile(
            r"curl: \(35\).*(unsupported protocol|protocol version|legacy sigalg|legacy renegotiation|dh key too small)"
        ),
    ),
)
# The suites that BMCs know: 17 (SHA-256) the newer ones, 3 (SHA-1) all with IPMI 2.0.
_OTHER_SUITE = {"17": "3", "3": "17"}


class LoginFailed(CommandFailed):
    """A BMC did not let hadb in.

    cause
        One of the words above, by default from ipmitool's answer.
    said
        The BMC's or curl's own message, by default ipmitool's. It becomes part of the reason.
    reason, remedy
        What is wrong, and what a human can do about it.
    """

    def __init__(
        self, failed: CommandFailed, account: Mapping[str, str], why: str = "", said: str = ""
    ) -> None:
        super().__init__(failed.argv, failed.code, failed.out, failed.err)
        self.cause = why or cause(failed.err)
        self.reason, self.remedy = explain(self.cause, account)
        said = said if why else _own_words(failed.err)
        if said:
            self.reason += f" ({said})"
        HadbError.__init__(
            self, f"BMC {account['address']} of {account['node']}: {self.reason}. What to do: {self.remedy}"
        )


def cause(said: str) -> str:
    """Return why the BMC opened no session, from what ``ipmitool -v`` says on standard error."""
    return next((word for word, pattern in _SAID if pattern.search(said)), UNKNOWN)


def cause_of_curl(said: str) -> str:
    """Return why curl has got no answer, from its message."""
    return next((word for word, pattern in _CURL_SAID if pattern.search(said)), UNKNOWN)


def _own_words(said: str) -> str:
    """Return the lines in which ipmitool says what went wrong. A single ``-v`` prints no password and no key."""
    lines = [line.strip("> ") for line in said.splitlines() if line.strip()]
    telling = [line for line in lines if not _NOISE.search(line)] or lines[-1:]
    return ", ".join(list(dict.fromkeys(telling))[-3:])


def explain(why: str, account: Mapping[str, str]) -> tuple[str, str]:
    """Return a cause as ``(reason, remedy)``.

    why
        What :func:`cause` returned.
    account
        ``node``, ``username``, ``cipher`` and ``privlvl`` of the login; for :data:`KEY` also ``trust``, and the key ``shown``.
    """
    if why == KEY:
        if bmc_keys.is_key(account["trust"]):
            return bmc_keys.other_key(account["node"], account["trust"], account["shown"])
        return bmc_keys.not_certified(account["node"], account["address"])
    path = f"hadb:nodes:{account['node']}:bmc"
    suite = account["cipher"]
    pinned = f" --pinnedpubkey '{account['trust']}'" if bmc_keys.is_key(account.get("trust", "")) else ""
    return {
        PASSWORD: (
            OTHER_PASSWORD,
            f"set `{path}:password` to the BMC's password, then run `salt '*' saltutil.refresh_pillar` and "
            "`salt '*' state.apply hadb`",
        ),
        ACCOUNT: (
            f"the BMC has no account '{account['username']}'",
            f"correct `{path}:username`, or add the account in the BMC",
        ),
        PRIVILEGE: (
            f"the account '{account['username']}' does not have the privilege {account['privlvl'].lower()}",
            f"give it that privilege in the BMC, or correct `{path}:username`",
        ),
        BUSY: (
            "the BMC has no free session",
            "wait a minute; if it persists, restart the BMC (`ipmitool mc reset cold`)",
        ),
        CIPHER: (
            f"the BMC does not support cipher suite {suite}",
            f"set `hadb:fencing:cipher: {_OTHER_SUITE.get(suite, '3')}` in the pillar",
        ),
        SYSTEM: (
            f"the BMC has no machine at {account.get('system')}",
            f"correct `{path}:system`: `curl -kL{pinned} -u {account['username']} https://{account.get('address')}/redfish/v1/Systems` names it",
        ),
        FORBIDDEN: (
            f"the BMC denies the account '{account['username']}' access",
            "log in to the BMC's web interface with it. If that demands a new password, set one and write it to "
            f"`{path}:password`; otherwise give the account the role Operator and access to Redfish",
        ),
        ERROR: (
            "the BMC does not report the power state",
            f"check `{path}:system`; if that is right and the error persists, restart the BMC",
        ),
        REFUSED: (
            "the BMC answers, but refuses",
            f"the BMC's event log may say why; compare its account '{account['username']}' with `{path}`",
        ),
        NO_CONNECTION: (
            "the connection to the BMC is refused, or does not reach it",
            f"check `{path}:address`, the network between this node and it, and that Redfish is enabled in the BMC",
        ),
        OLD_TLS: (
            "the BMC's TLS is too old for this node",
            "update the BMC's firmware, or fence over IPMI: `hadb:fencing:protocol: ipmi`",
        ),
        UNKNOWN: (
            f"{'curl' if account.get('system') else 'ipmitool'} cannot ask the BMC",
            f"hadb does not know this message; it asked as `{path}` says",
        ),
        SILENT: (
            "the BMC does not answer",
            f"check its cable and `{path}:address`, and that "
            + (
                "Redfish is enabled in the BMC"
                if account.get("system")
                else f"IPMI over LAN is enabled in the BMC; one that speaks only Redfish needs `hadb:fencing:protocol: redfish` and `{path}:system`"
            ),
        ),
    }[why]
