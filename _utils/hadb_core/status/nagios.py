"""The status line with performance data, as the Monitoring Plugins' guidelines have it. Pure."""

from __future__ import annotations

from collections.abc import Mapping


def output(line: str, gauges: Mapping[str, float | None], volume_used: float | None, now: float) -> str:
    """Return what the plugin prints, given the services' gauges and the percent of the volume that is in use.

    The labels are the same on both nodes and at all times, because a graph's file keeps those that it began with.
    There are no thresholds: the findings decide the status.
    """

    def since(name: str) -> float | None:
        return max(0, now - moment) if (moment := gauges.get(f"{name}_timestamp_seconds")) else None

    def until(name: str) -> float | None:
        return max(0, moment - now) if (moment := gauges.get(f"{name}_timestamp_seconds")) else None

    data = (
        _datum("serving", gauges.get("serving"), most="1"),
        _datum("paths_failed", gauges.get("paths_failed")),
        _datum("clients_waiting", gauges.get("clients_waiting")),
        _datum("longest_wait", gauges.get("longest_wait_seconds"), "s"),
        _datum("volume_used", volume_used, "%", most="100"),
        _datum("volume_full_in", until("volume_full"), "s"),
        _datum("share_full_in", until("share_full"), "s"),
        _datum("backup_age", since("backup"), "s"),
        _datum("archive_age", since("archive"), "s"),
        _datum("replay_age", since("replay"), "s"),
        _datum("standby_lag", gauges.get("standby_lag_seconds"), "s"),
    )
    # Nagios ends the text at the first bar, and some remedies have a pipe.
    return f"{line.replace('|', '¦')} | {' '.join(data)}"


def _datum(label: str, value: float | None, unit: str = "", most: str = "") -> str:
    """Return ``label=value;warning;critical;minimum;maximum``. ``U`` is the guidelines' word for unknown."""
    return f"{label}=U" if value is None else f"{label}={value:.0f}{unit};;;0;{most}".removesuffix(";")
