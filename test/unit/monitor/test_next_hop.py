"""The next hop, from answers that are laid out as in rtnetlink(7)."""

import errno
import socket
import struct
from unittest import mock

import pytest

from hadb_core.monitor import next_hop

VIP, CLIENT, GATEWAY, MAC = bytes([192, 0, 2, 50]), bytes([198, 51, 100, 1]), bytes([192, 0, 2, 1]), b"\2" * 6


def message(kind, payload):
    return struct.pack("=IHHII", 16 + len(payload), kind, 0, 0, 0) + payload


def error(code):
    return message(2, struct.pack("=i16x", -code))


ROUTE = message(24, bytes(12) + struct.pack("=HHiHH4s", 8, 4, 7, 8, 5, GATEWAY))
NEIGHBOUR = message(28, bytes(12) + struct.pack("=HH6s2x", 10, 2, MAC))


@pytest.fixture
def kernel(monkeypatch):
    opened = mock.MagicMock()
    monkeypatch.setattr(socket, "socket", lambda *_: opened)
    monkeypatch.setattr(socket, "if_indextoname", {7: "eth0"}.get)
    opened.__exit__.return_value = False
    return opened.__enter__.return_value


def flags(kernel):
    return [struct.unpack_from("=6xH", call.args[0])[0] for call in kernel.send.call_args_list]


def test_each_answer_is_one_message(kernel):
    kernel.recv.side_effect = [ROUTE, NEIGHBOUR]
    assert next_hop.find(socket.AF_INET, VIP, CLIENT) == ("eth0", MAC)
    assert kernel.send.call_args.args[0].endswith(GATEWAY)
    assert flags(kernel) == [1, 1]


def test_an_unknown_neighbour_is_resolved_for_the_next_time(kernel):
    kernel.recv.side_effect = [ROUTE, error(errno.ENOENT), error(0)]
    with pytest.raises(OSError, match="not resolved"):
        next_hop.find(socket.AF_INET, VIP, CLIENT)
    assert flags(kernel) == [1, 1, 0x405]
