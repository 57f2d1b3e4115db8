"""Eight users who each get a token, boot a server, wait for it and delete it, again and again."""

from __future__ import annotations

import contextlib
import threading
import time
from collections.abc import Iterator

from scenario.client import network
from scenario.cloud import api
from scenario.lab import Lab
from scenario.wait import TooLateError, until

USERS = 8
_PATIENCE = 90  # s after which a user leaves a server as it is
_LOOK = 2  # s between two looks at a server; the `openstack` client takes 5
_SERVER = {"server": {"name": "load", "imageRef": api.IMAGE, "flavorRef": api.FLAVOR, "networks": "none"}}


class Users:
    """What they have seen. `boots` has when each began whose server became ACTIVE."""

    def __init__(self) -> None:
        self.boots: list[float] = []
        self.answers: list[str] = []
        self.is_over = threading.Event()
        self._waiting: dict[int, tuple[float, str]] = {}

    @property
    def failed(self) -> list[str]:
        return list(filter(None, self.answers))

    def waiting(self, since: float) -> list[str]:
        """Return the requests that began before a moment, and have no answer."""
        return [what for began, what in list(self._waiting.values()) if began < since]

    def wait_boot(self) -> None:
        """Wait until a boot has succeeded that begins from now on."""
        since = time.monotonic()
        until(
            lambda: any(began > since for began in self.boots),
            2 * _PATIENCE,
            lambda: f"no boot: {self.failed}",
        )

    def work(self, user: int) -> None:
        while not self.is_over.wait(user / USERS):
            with contextlib.suppress(TooLateError):
                self._boot_and_delete()

    def _boot_and_delete(self) -> None:
        began = time.monotonic()
        if not (token := self._ask("POST", "identity", "/auth/tokens", "", api.LOGIN).token):
            return
        if not (created := self._ask("POST", "compute", "/servers", token, _SERVER)).is_good:
            return
        server = ("compute", f"/servers/{created.body['server']['id']}", token)

        def built() -> str:
            shown = self._ask("GET", *server)
            return shown.body["server"]["status"].removeprefix("BUILD") if shown.is_good else ""

        if until(built, _PATIENCE, "", _LOOK) == "ACTIVE":
            self.boots.append(began)
            until(lambda: self._ask("DELETE", *server, also=404).status in (204, 404), _PATIENCE, "", _LOOK)
            until(lambda: self._ask("GET", *server, also=404).status == 404, _PATIENCE, "", _LOOK)

    def _ask(self, *request, also: int = 200) -> api.Answer:
        what = " ".join(request[:3])
        self._waiting[threading.get_ident()] = time.monotonic(), what
        answer = api.request(*request)
        del self._waiting[threading.get_ident()]
        is_good = answer.is_good or answer.status == also
        self.answers.append(
            "" if is_good else f"{time.strftime('%T')} {what}: {answer.status} {answer.body[:300]}"
        )
        return answer


@contextlib.contextmanager
def working(lab: Lab, count: int = USERS) -> Iterator[Users]:
    """Let them work, from their first boot on. At the end each finishes with its server."""
    users = Users()
    with network.threads(lab, count) as threads:
        work = threads.map(users.work, range(count))
        try:
            users.wait_boot()
            # A Keystone that has just started may refuse a request while it loads its policy.
            users.answers.clear()
            yield users
        finally:
            users.is_over.set()
        list(work)
