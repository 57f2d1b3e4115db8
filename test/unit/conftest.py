"""Property tests are judged by what they find, not by the time that it takes."""

from __future__ import annotations

from hypothesis import HealthCheck, settings

# The same code gets the same examples on every machine.
settings.register_profile(
    "patient",
    settings(derandomize=True, database=None, deadline=None, suppress_health_check=[HealthCheck.too_slow]),
)
settings.load_profile("patient")
