"""Requests to the control plane. Only for threads inside the lab's network."""

from __future__ import annotations

import http.client
import json
import urllib.parse
from typing import Any, NamedTuple

from scenario.cloud.settings import ADMIN, ENDPOINTS

IMAGE, FLAVOR = "00000000-0000-4000-8000-000000000001", "tiny"
_PATIENCE = 150  # s
_DOMAIN = {"domain": {"name": "Default"}}
LOGIN = {
    "auth": {
        "identity": {
            "methods": ["password"],
            "password": {"user": {"name": "admin", "password": ADMIN["password"], **_DOMAIN}},
        },
        "scope": {"project": {"name": "admin", **_DOMAIN}},
    }
}


class Answer(NamedTuple):
    """`status` is 0 where none came; `body` is text unless the request succeeded."""

    status: int
    body: Any
    token: str = ""

    @property
    def is_good(self) -> bool:
        return 200 <= self.status < 300


def request(
    method: str, service: str, path: str, token: str = "", body: dict | bytes | None = None
) -> Answer:
    url = urllib.parse.urlsplit(ENDPOINTS[service])
    headers = {
        "X-Auth-Token": token,
        "Content-Type": "application/octet-stream" if isinstance(body, bytes) else "application/json",
        "X-OpenStack-Nova-API-Version": "2.37",
    }
    connection = http.client.HTTPConnection(url.netloc, timeout=_PATIENCE)
    try:
        connection.request(
            method, url.path + path, json.dumps(body) if isinstance(body, dict) else body, headers
        )
        response = connection.getresponse()
        answer = Answer(response.status, response.read().decode(), response.getheader("X-Subject-Token", ""))
        return answer._replace(body=json.loads(answer.body or "{}")) if answer.is_good else answer
    except (OSError, http.client.HTTPException) as error:
        return Answer(0, str(error))
    finally:
        connection.close()
