"""Which datagrams a monitor believes: through restarts, a change of the key, and a recording of the cable."""

import os
import random
import threading
from types import SimpleNamespace

import pytest

from hadb_core.monitor import relay, signatures
from hadb_core.monitor.packets import Connection
from hadb_core.monitor.relay import CONSENT, REQUEST, STALL

VIP = "192.0.2.50"
OLD, NEW, THIRD = (letter * 256 for letter in (b"o", b"n", b"t"))
ONE = Connection(VIP, 3306, "192.0.2.1", 40000)


class Monitor:
    """A relay whose datagrams stay in ``sent`` until the test delivers them."""

    def __init__(self, key=OLD):
        signatures.KEY_FILE.write_bytes(key)
        self.relay, self.sent, self.recorded = relay.Relay([VIP], [], []), [], []
        self.relay._links = {"own": SimpleNamespace(send=self._send)}

    def _send(self, datagram):
        self.sent.append(datagram)
        self.recorded.append(datagram)

    def gets(self, key):
        signatures.KEY_FILE.write_bytes(key)
        self.relay.signatures.read_key()

    def says(self, word=STALL):
        self.relay.tell(word, 0, 0)
        said, self.sent = self.sent, []
        return said

    def believes(self, datagrams, word=STALL):
        for datagram in datagrams:
            self.relay.hear(datagram)
        return self.relay.heard(word) is not None


@pytest.fixture(autouse=True)
def _own_key(key_file):
    """No test touches this machine's key."""


def settle(one, other):
    for _ in range(5):
        for sender, receiver in ((one, other), (other, one)):
            while sender.sent:
                receiver.relay.hear(sender.sent.pop(0))
    assert not one.sent and not other.sent, "they greet each other for ever"


def meet(one, other):
    """Let the first greet once, as it does every second."""
    one.relay._send([])
    settle(one, other)
    return one, other


def hear_each_other(one, other):
    return [other.believes(one.says()), one.believes(other.says())]


@pytest.fixture
def pair(key_file):
    return meet(Monitor(), Monitor())


@pytest.mark.parametrize("word", [STALL, REQUEST, CONSENT])
def test_a_word_counts_once_and_only_at_the_peer(pair, word):
    db1, db2 = pair
    said = db1.says(word)
    assert [db1.believes(said, word), db2.believes(said, word), db2.believes(said, word)] == [
        False,
        True,
        False,
    ]


@pytest.mark.parametrize("word", [b"hadb1", b"hadb-", STALL, REQUEST, CONSENT])
def test_an_unsigned_datagram_changes_nothing_also_before_the_peer_has_signed_one(word):
    db2 = Monitor()
    db2.relay.hear(relay._HEADER.pack(word, 1000, 0) + relay._entry(ONE))
    assert (db2.relay.peek(), db2.relay.unanswered.connections(), db2.sent) == ([], set(), [])
    assert not any(map(db2.relay.heard, db2.relay.told))
    assert db2.relay.heard_at < 0 < db2.relay.rejected_at


def test_no_byte_can_be_changed_added_or_left_out(pair):
    db1, db2 = pair
    (said,) = db1.says()
    changed = [said[:at] + bytes([said[at] ^ 1]) + said[at + 1 :] for at in range(len(said))]
    cut = [part for at in range(1, len(said) + 1) for part in (said[:-at], said[at:])]
    assert not db2.believes([*changed, *cut, said + b"\0", b"\0" + said])
    assert db2.believes([said])


def test_a_monitor_that_hears_all_its_own_datagrams_believes_none():
    db1 = Monitor()
    db1.relay._send([])
    settle(db1, db1)
    assert not db1.believes(db1.says()) and db1.relay.heard_at < 0


@pytest.mark.parametrize("restarted", [0, 1], ids=["sender", "receiver"])
def test_after_a_restart_a_recording_is_not_believed_and_does_not_part_the_two(pair, restarted):
    db1, db2 = before = list(pair)
    assert db2.believes(db1.says())
    both = before.copy()
    both[restarted] = Monitor()
    meet(both[restarted], both[1 - restarted])
    for one in both:
        assert not one.believes([*db1.recorded, *db2.recorded])
    settle(*both)
    assert hear_each_other(*both) == [True, True]


def test_datagrams_may_overtake_each_other_but_not_by_any_number(pair):
    db1, db2 = pair
    withheld, *said = (db1.says() for _ in range(1025))
    random.Random(0).shuffle(said)
    assert all(map(db2.believes, said))
    assert not any(map(db2.believes, [withheld, *said]))


def test_the_key_changes_on_one_node_after_the_other_and_the_old_one_then_counts_no_more(pair):
    db1, db2 = pair
    # The first change is interrupted, and done again.
    for node, key in ((db1, THIRD), (db1, NEW), (db2, NEW)):
        node.gets(key)
        assert hear_each_other(db1, db2) == [True, True]
    thief = Monitor(OLD)
    for node in pair:
        assert not node.believes(thief.relay.signatures.signed(thief.says()[0], node.relay.signatures._name))
        assert len(node.says()) == 1


def test_the_node_with_the_old_key_may_restart_in_between(pair):
    db1, _ = pair
    db1.gets(NEW)
    assert hear_each_other(*meet(Monitor(OLD), db1)) == [True, True]


@pytest.mark.parametrize("key", [NEW, b"", b"short"], ids=["another key", "empty", "short"])
def test_monitors_that_began_with_different_keys_say_so_and_meet_once_they_have_the_same(key):
    db1, db2 = meet(Monitor(key), Monitor())
    assert hear_each_other(db1, db2) == [False, False]
    assert db1.relay.rejected_at > 0 and db2.relay.rejected_at > 0
    db1.gets(OLD)
    assert hear_each_other(*meet(db1, db2)) == [True, True]


def test_an_empty_file_is_no_key_that_anybody_could_use():
    assert hear_each_other(*meet(Monitor(b""), Monitor(b""))) == [False, False]


def test_a_key_whose_file_hangs_or_is_gone_is_kept(pair, key_file):
    db1, db2 = pair
    key_file.unlink()
    db1.relay.signatures.read_key()
    os.mkfifo(key_file)
    reader = threading.Thread(target=db1.relay.signatures.read_key, daemon=True)
    reader.start()
    with key_file.open("wb"):
        assert hear_each_other(db1, db2) == [True, True] and reader.is_alive()
    reader.join(30)


@pytest.mark.parametrize("count", [0, 1, relay._IN_A_DATAGRAM])
def test_a_monitor_of_release_1_3_reads_the_entries_and_takes_the_signature_for_none(count):
    """It reads a whole datagram as this one reads a message."""
    db1, earlier = Monitor(), Monitor()
    db1.relay._send([relay._entry(ONE._replace(client_port=1 + port)) for port in range(count)])
    (datagram,) = db1.sent
    earlier.relay._believe(datagram)
    assert len(earlier.relay.peek()) == count == (len(datagram) - relay._HEADER.size) // relay._ENTRY.size
    assert len(datagram) + 48 <= 1280, "IPv6 and UDP would have to fragment it"
