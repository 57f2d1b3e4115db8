"""Takes from the Python of the lab's Salt what that of Salt's onedir packages lacks. It runs at each start.

Theirs is compiled against glibc 2.17, so it has no function or constant that came later, whatever the machine has.
The names are from a comparison of Debian's Python with the headers and symbols of Salt's toolchain, ppbt 0.1.8.
"""

from __future__ import annotations

# By module, how the names begin. Those of CAN, Bluetooth and other buses are left out.
LACKING = {
    "os": ("memfd_create", "MFD_", "copy_file_range", "O_TMPFILE", "RWF_", "POSIX_SPAWN_CLOSEFROM"),
    "fcntl": ("F_OFD_", "F_ADD_SEALS", "F_GET_SEALS", "F_SEAL_"),
    "_socket": (
        "TCP_USER_TIMEOUT", "TCP_FASTOPEN", "TCP_NOTSENT_LOWAT", "TCP_REPAIR", "TCP_QUEUE_SEQ", "TCP_CC_INFO",
        "TCP_INQ", "MSG_FASTOPEN", "IP_BIND_ADDRESS_NO_PORT", "IPV6_DONTFRAG", "IPV6_PATHMTU", "IPV6_RECVPATHMTU",
    ),
    "select": ("EPOLLEXCLUSIVE",),
    "time": ("CLOCK_TAI",),
}  # fmt: skip

for _module, _beginnings in LACKING.items():
    _names = vars(__import__(_module))
    for _name in [name for name in _names if name.startswith(_beginnings)]:
        del _names[_name]
        if _name in _names.get("__all__", ()):
            _names["__all__"].remove(_name)
