"""Which of the peer's connections a node keeps, whatever the relay and the list on the volume are fed."""

import base64
import json
import math
import random
import socket
import zlib

import pytest

from hadb_core.monitor import clients, relay
from hadb_core.monitor.packets import Connection

VIPS = ("192.0.2.50", "2001:db8::50")
GOOD = [Connection(VIPS[0], 3306, "192.0.2.1", 40000), Connection(VIPS[1], 3306, "2001:db8::1", 40000)]
BAD = [
    GOOD[0]._replace(client="2001:db8::1"),
    GOOD[1]._replace(client="192.0.2.1"),
    GOOD[0]._replace(client="224.0.0.1"),
    GOOD[1]._replace(client="::"),
    GOOD[0]._replace(client_port=0),
]
TIMES = (0, 1, 1000, -1, 1e308, math.inf, -math.inf, math.nan)
ODD = (None, True, -1, 1 << 16, 1.5, "", "3306", [], {}, "fe80::1%\0", "fe80::1%\ud800", "2001:DB8::1")
seeds = pytest.mark.parametrize("seed", range(5))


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


def datagram(entries, sent_at=1000, saved_at=0):
    return relay._HEADER.pack(b"hadb1", sent_at, saved_at) + b"".join(map(relay._entry, entries))


def damaged(chance, data):
    """Return bytes with a random stretch replaced, from none of them to all."""
    start, end = sorted(chance.randrange(len(data) + 1) for _ in range(2))
    return data[:start] + chance.randbytes(chance.choice((end - start, chance.randrange(80)))) + data[end:]


def stored(data):
    return base64.b64encode(zlib.compress(data)).decode()


def assert_usable(connections):
    """Each can be put in a packet, and survives the list on the volume."""
    for one in connections:
        family = socket.AF_INET6 if ":" in one.vip else socket.AF_INET
        assert socket.inet_ntop(family, socket.inet_pton(family, one.client)) == one.client
        assert relay._connection(relay._entry(one)) == one
    assert clients.unpacked(clients.packed(connections)) == set(connections)


def test_a_message_has_the_form_of_release_1_2():
    peer = relay.Relay(VIPS, [], [])
    mapped = "00000000000000000000ffff"
    peer._believe(
        b"hadb1" + bytes.fromhex(f"408f400000000000 {0:016} {mapped}c0000232 0cea {mapped}c0000201 9c40")
    )
    assert peer.take() == GOOD[:1]


@pytest.mark.parametrize("bad", [*BAD, GOOD[0]._replace(vip="192.0.2.51")])
def test_a_bad_or_cut_entry_spoils_no_other_of_its_datagram(bad):
    peer = relay.Relay(VIPS, [], [])
    peer._believe(datagram([GOOD[0], bad, GOOD[1], bad])[:-1])
    assert peer.take() == GOOD


@pytest.mark.parametrize("times", [(math.nan, 0), (math.inf, 0), (1000, math.nan), (1000, 2000), (-1, 0)])
def test_a_datagram_with_impossible_times_neither_adds_nor_expires_anything(times):
    peer = relay.Relay(VIPS, [], [])
    peer._believe(datagram(GOOD[:1]))
    peer._believe(datagram(GOOD[1:], *times))
    assert peer.take() == GOOD[:1]


def test_a_client_that_has_connected_after_all_is_not_spared_the_tickles():
    peer = relay.Relay(VIPS, [], [])
    peer._believe(b"hadb-" + datagram(GOOD)[5:])
    assert (peer.peek(), peer.unanswered.connections()) == ([], set(GOOD))
    peer._believe(datagram(GOOD[:1]))
    assert (peer.peek(), peer.unanswered.connections()) == (GOOD[:1], set(GOOD[1:]))


@seeds
def test_after_any_datagrams_the_relay_keeps_only_usable_entries_and_expires_them(seed):
    chance, peer = random.Random(seed), relay.Relay(VIPS, [], [])
    for _ in range(300):
        data = datagram(chance.choices(GOOD + BAD, k=4), *chance.choices(TIMES, k=2))
        word = chance.choice((b"hadb1", b"hadb1", b"hadb-", relay.REQUEST, relay.CONSENT))
        peer._believe(
            chance.choice((data, damaged(chance, word + data[5:]), chance.randbytes(chance.randrange(99))))
        )
        assert_usable([*peer.peek(), *peer.unanswered.connections()])
    assert_usable(relay.successors(peer.peek()))
    peer._believe(datagram(GOOD, 5000, 4999))
    assert peer.take() == GOOD


@seeds
def test_any_entries_in_the_list_spoil_no_other(seed):
    chance = random.Random(seed)
    for _ in range(200):
        changed = chance.choice(GOOD)._replace(**{chance.choice(Connection._fields): chance.choice(ODD)})
        listed = [
            *GOOD,
            changed,
            chance.choice(BAD),
            chance.choice(ODD),
            chance.choices(ODD, k=chance.randrange(6)),
        ]
        chance.shuffle(listed)
        assert clients.unpacked(stored(json.dumps(listed).encode())) == set(GOOD)


@seeds
def test_any_bytes_in_the_list_yield_only_usable_entries(seed):
    chance, text = random.Random(seed), json.dumps(GOOD).encode()
    for _ in range(300):
        assert_usable(clients.unpacked(stored(damaged(chance, text))))
        assert_usable(clients.unpacked(stored(json.dumps(chance.choice(ODD)).encode())))
        assert_usable(clients.unpacked(damaged(chance, stored(text).encode()).decode("utf-8", "replace")))
