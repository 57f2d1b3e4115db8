"""The monitor's memory is locked only where that cannot run into a limit."""

import ctypes
import resource
from types import SimpleNamespace

import pytest

from hadb_core.monitor import memory


@pytest.mark.parametrize(
    ("limit", "is_capable", "locks"),
    [(64 << 20, False, False), (8 << 20, True, True), (resource.RLIM_INFINITY, False, True)],
)
def test_a_limit_that_binds_prevents_the_lock(monkeypatch, capsys, limit, is_capable, locks):
    limits = [(limit, limit)]
    kernel = SimpleNamespace(mlockall=lambda _: 0 if is_capable or limits[-1][0] else -1)
    monkeypatch.setattr(resource, "getrlimit", lambda _: limits[-1])
    monkeypatch.setattr(resource, "setrlimit", lambda _, new: limits.append(new))
    monkeypatch.setattr(ctypes, "CDLL", lambda *_, **__: kernel)
    memory.lock()
    assert ("cannot be locked" not in capsys.readouterr().out) == locks
    assert limits[-1] == (limit, limit)
