"""The client that measures an outage: real sockets on loopback, and a server that goes away and comes back."""

from __future__ import annotations

import socket
import threading
from collections.abc import Iterator
from contextlib import contextmanager

from hadb_core.effects.outage import Outage


@contextmanager
def serving(port: int = 0) -> Iterator[int]:
    """Greet every client on a port, as a database server does."""
    listener = socket.create_server(("127.0.0.1", port))

    def greet() -> None:
        while True:
            try:
                client, _ = listener.accept()
            except OSError:
                return
            with client:
                client.sendall(b"J")

    thread = threading.Thread(target=greet)
    thread.start()
    try:
        yield listener.getsockname()[1]
    finally:
        # Closed alone, it would go on waiting for a client.
        listener.shutdown(socket.SHUT_RDWR)
        listener.close()
        thread.join()


def test_the_time_without_an_answer_is_counted_to_the_first_one() -> None:
    gone = threading.Event()
    with serving() as port:
        seen = Outage("127.0.0.1", port).__enter__()
        real = seen._answers

        def answers() -> bool:
            served = real()
            if not served:
                gone.set()
            return served

        seen._answers = answers  # type: ignore[method-assign]
    assert gone.wait(60), "nobody noticed that the server has gone"
    with serving(port):
        seen.__exit__(None, None, None)
    assert seen.seconds


def test_a_database_that_cannot_be_reached_from_here_has_no_outage() -> None:
    with serving() as port:
        pass
    with Outage("127.0.0.1", port) as seen:
        pass
    assert seen.seconds is None
