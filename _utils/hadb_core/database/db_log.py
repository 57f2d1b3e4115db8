"""The database server's own log: when a line was written, and which lines are errors. Pure."""

from __future__ import annotations

import datetime
import re
from collections.abc import Iterator

# MariaDB: "2026-12-19  9:31:17 12 [ERROR] ...", and when it crashes "261219  9:31:17 [ERROR] ...".
# MySQL: "2026-12-19T09:31:17.123456Z 12 [ERROR] [MY-010119] ...".
WRITTEN = r"((?:\d{4}-\d\d-\d\d|\d{6})[ T]\s?\d?\d:\d\d:\d\d\S*)"
_SIX_DIGITS = re.compile(r"^(\d\d)(\d\d)(\d\d) ")
# A server that waits for room, or tries again, only warns. Other warnings may quote what a client has sent.
_OF_THE_SYSTEM = (
    r"(?:\[MY-\d+\] \[Server\] )?(?:\S+: )?(?:Disk|Can't|Error writing|Error in accept|Out of memory)"
    r"|InnoDB: |\[MY-\d+\] \[InnoDB\] "
)
# A server's last words have no level.
_LAST_WORDS = r"UTC - (?=\S+ got signal)|(?=InnoDB: Assertion failure)"
_ERROR = re.compile(
    rf"{WRITTEN} +(?:\w+ +)?(?:\[ERROR\] |\[Warning\] (?={_OF_THE_SYSTEM})|{_LAST_WORDS})(.*)"
)
_HOUR = re.compile(r"[ T]\s?(\d?\d):")


def moment(written: str, zone: datetime.tzinfo | None = None) -> datetime.datetime | None:
    """Return when a line was written, None where that is no time.

    zone
        Of MariaDB, which writes none; default: left open, which Python takes for the machine's own. MySQL writes UTC.
    """
    dated = _SIX_DIGITS.sub(r"20\1-\2-\3 ", written)
    padded = _HOUR.sub(lambda found: f"T{found[1]:0>2}:", dated, count=1)
    try:
        read = datetime.datetime.fromisoformat(re.sub(r"\.\d+", "", padded).replace("Z", "+00:00"))
    except ValueError:
        return None
    return read if read.tzinfo else read.replace(tzinfo=zone)


def errors(log: str, oldest: float) -> Iterator[tuple[float, str, str]]:
    """Yield (seconds since 1970, ``mariadbd``, message) for each error, crash, and warning of the system.

    oldest
        In seconds since 1970: what was written before is left out.
    """
    for found in _ERROR.finditer(log):
        if (at := moment(found[1])) and at.timestamp() >= oldest:
            yield at.timestamp(), "mariadbd", found[2]
