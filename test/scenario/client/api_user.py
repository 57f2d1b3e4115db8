"""Users of Nova's real API, without Keystone or a message queue: each lists servers and creates flavors in turn.

Run by Nova's Python inside the lab's network as ``api_user.py FOLDER``; the folder has ``nova.conf``, and gets a log
like that of ``pooled.py``. A 5xx and a list that is too short are errors.
"""

from __future__ import annotations

import configparser
import itertools
import json
import os
import sys
import threading
import time
import uuid
from pathlib import Path
from typing import Any

USERS = 16
LOG = "users.jsonl"
_SERVERS = 3
_PACE_SECONDS = 1.0


def main(folder: Path) -> None:
    """Work until the process is ended."""
    application, project = _application(folder), uuid.uuid4().hex
    _make_servers(project)
    log = (folder / LOG).open("a", buffering=1, encoding="utf-8")
    # The first calls load plugins and make the engines.
    for request in (_list_servers, _create_flavor):
        assert not (error := request(application, project)), error

    def work(number: int) -> None:
        time.sleep(number * _PACE_SECONDS / USERS)
        for request in itertools.cycle((_list_servers, _create_flavor)[:: 1 if number % 2 else -1]):
            began = time.monotonic()
            error = request(application, project)
            line = {"worker": number, "began": began, "ended": time.monotonic(), "error": error}
            log.write(json.dumps(line) + "\n")
            time.sleep(max(0.0, began + _PACE_SECONDS - time.monotonic()))

    users = [threading.Thread(target=work, args=(number,)) for number in range(USERS)]
    for user in users:
        user.start()
    for user in users:
        user.join()


def _application(folder: Path) -> Any:
    paste = configparser.ConfigParser(interpolation=None)
    paste.read(Path(sys.prefix, "etc/nova/api-paste.ini"))
    pipeline = paste["composite:openstack_compute_api_v21"]
    pipeline["keystone"] = pipeline["keystone"].replace(" authtoken", "")
    with (folder / "api-paste.ini").open("w", encoding="utf-8") as file:
        paste.write(file)
    os.environ |= {
        "OS_NOVA_CONFIG_DIR": str(folder),
        "OS_NOVA_DISABLE_EVENTLET_PATCHING": "true",
        "SSL_CERT_FILE": os.devnull,
    }
    sys.argv[1:] = []
    from nova.wsgi import osapi_compute

    return osapi_compute.application


def _make_servers(project: str) -> None:
    from nova import context, objects

    admin = context.get_admin_context()
    (cell,) = (one for one in objects.CellMappingList.get_all(admin) if not one.is_cell0())
    for number in range(_SERVERS):
        owner = {"project_id": project, "user_id": "user"}
        name = str(uuid.uuid4())
        with context.target_cell(admin, cell) as inside:
            objects.Instance(inside, uuid=name, display_name=f"server-{number}", **owner).create()
        objects.InstanceMapping(admin, instance_uuid=name, cell_mapping=cell, **owner).create()


def _list_servers(application: Any, project: str) -> str:
    answer = _call(application, project, "/v2.1/servers")
    if answer.status_int != 200:
        return f"list: {answer.status} {answer.text[-120:]}"
    return "" if len(answer.json["servers"]) == _SERVERS else "list: servers are missing"


def _create_flavor(application: Any, project: str) -> str:
    flavor = {"name": uuid.uuid4().hex, "ram": 64, "vcpus": 1, "disk": 1}
    answer = _call(application, project, "/v2.1/flavors", method="POST", json={"flavor": flavor})
    return "" if answer.status_int == 200 else f"create: {answer.status} {answer.text[-120:]}"


def _call(application: Any, project: str, path: str, **how: Any) -> Any:
    import webob

    who = {"X-User-Id": "user", "X-Project-Id": project, "X-Roles": "admin,member,reader"}
    request = webob.Request.blank(path, headers=who, content_type="application/json", **how)
    return request.get_response(application)


if __name__ == "__main__":
    main(Path(sys.argv[1]))
