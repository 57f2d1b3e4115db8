"""What the monitor asks the server."""

from __future__ import annotations

from hadb_core.database import db_paths
from hadb_core.effects.db_session import DbSession
from hadb_core.monitor.commits import Sample

_CHANGES = ("Handler_write", "Handler_update", "Handler_delete")
_COUNTERS = (
    "Innodb_os_log_written",
    "Innodb_row_lock_current_waits",
    "Threads_connected",
    "Threads_running",
    *_CHANGES,
)
_SAMPLE = f"""SHOW GLOBAL STATUS WHERE Variable_name IN {_COUNTERS};
SELECT VERSION(), @@read_only, @@max_connections"""
_OF_THE_INSTANCE = (
    *(name for name, role in db_paths.ROLES.items() if role == db_paths.INSTANCE),
    "log_bin_basename",
)
_PLACES = f"SHOW GLOBAL VARIABLES WHERE Variable_name IN {_OF_THE_INSTANCE}"


class Session(DbSession):
    """The monitor's lasting connection."""

    def sample(self) -> Sample:
        """Return the server's counters."""
        *status, (version, read_only, max_connections) = self.rows(_SAMPLE)
        counters = {name: int(value) for name, value in status}
        return Sample(
            version=version,
            read_only=read_only not in ("0", "OFF"),
            max_connections=int(max_connections),
            connections=counters["Threads_connected"],
            running=counters["Threads_running"],
            logged=counters["Innodb_os_log_written"],
            changed=sum(counters[name] for name in _CHANGES),
            row_waits=counters["Innodb_row_lock_current_waits"],
        )

    def places(self) -> dict[str, str]:
        """Return where the server has the parts of its instance, by the names of the options."""
        found = {row[0]: row[1] for row in self.rows(_PLACES)}
        found["log_bin"] = found.pop("log_bin_basename", "")
        return found
