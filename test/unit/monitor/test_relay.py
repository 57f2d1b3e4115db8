"""Which of the peer's connections a node keeps."""

import pytest

from hadb_core.monitor import relay


@pytest.mark.parametrize(
    ("sent_at", "saved_at", "kept"),
    [
        pytest.param(5000, 0, [b"a", b"b"], id="clients wait for a server"),
        pytest.param(5000, 990, [b"a", b"b"], id="the volume takes no writes"),
        pytest.param(1006, 1005.5, [b"b"], id="a handshake may not have ended"),
        pytest.param(1008, 1007, [], id="all are on the volume"),
        pytest.param(30, 0, [b"a", b"b"], id="the peer has rebooted before the failover"),
        pytest.param(60, 59, [], id="and serves again"),
    ],
)
def test_a_connection_is_kept_until_the_volume_has_it(sent_at, saved_at, kept):
    young = {b"a": 1000, b"b": 1005}
    relay.remember(young, [], sent_at, saved_at)
    assert list(young) == kept


def test_a_flood_keeps_only_the_newest():
    young, flood = {}, [str(number).encode() for number in range(20_000)]
    relay.remember(young, flood, 1, 0)
    assert list(young) == flood[-16384:]
