"""Keeping the monitor in memory. A page that is read again would wait for the disk whose hang it is to report."""

from __future__ import annotations

import ctypes
import os
import resource

_CURRENT, _FUTURE, _ON_FAULT = 1, 2, 4  # of mlockall(2)


def lock() -> None:
    """Lock the program and its libraries whole, and later memory once it is used. Call it before threads start."""
    libc = ctypes.CDLL(None, use_errno=True)
    limit = resource.getrlimit(resource.RLIMIT_MEMLOCK)
    # Where a limit counts, as in a container, threads could not start once it is reached. With 0 the kernel refuses
    # the lock there, and grants it to a process that no limit binds.
    if limit[0] != resource.RLIM_INFINITY:
        resource.setrlimit(resource.RLIMIT_MEMLOCK, (0, limit[1]))
    # In two steps, because each thread reserves 8 MiB for a stack that it hardly uses.
    if libc.mlockall(_CURRENT) or libc.mlockall(_FUTURE | _ON_FAULT):
        print(f"the monitor's memory cannot be locked: {os.strerror(ctypes.get_errno())}", flush=True)
    resource.setrlimit(resource.RLIMIT_MEMLOCK, limit)
