"""What nova-conductor does to its database, with Nova's own code: heartbeats of services, and updates of one instance.

Run by Nova's Python inside the lab's network as ``conductor.py NOVA.CONF LOG``. The log is that of ``pooled.py``, with
further lines ``{refused}`` for each error of the server, also one that Nova retries, and ``{lost}``.
"""

from __future__ import annotations

import itertools
import json
import os
import sys
import threading
import time
import uuid
from pathlib import Path

# Each worker has a column of the same row.
COLUMNS = ("display_name", "display_description", "key_name", "launched_on", "kernel_id", "ramdisk_id")


def main(config: str, path: Path) -> None:
    """Work until the process is ended."""
    os.environ |= {"SSL_CERT_FILE": os.devnull, "OS_NOVA_DISABLE_EVENTLET_PATCHING": "true"}
    import pymysql.err
    from nova import config as nova_config
    from nova import context, objects

    log, refuse = path.open("a", buffering=1, encoding="utf-8"), pymysql.err.raise_mysql_exception

    def put(**line: object) -> None:
        log.write(json.dumps(line) + "\n")

    def noted(packet: bytes) -> None:
        put(refused=int.from_bytes(packet[1:3], "little"))
        refuse(packet)

    pymysql.err.raise_mysql_exception = noted
    objects.register_all()
    nova_config.parse_args(["conductor"], default_config_files=[config])
    shared = objects.Instance(
        context.get_admin_context(), uuid=str(uuid.uuid4()), project_id="p", user_id="u"
    )
    shared.create()

    def work(number: int, column: str) -> None:
        admin, done = context.get_admin_context(), 0
        own = objects.Service(admin, host=f"{shared.uuid}-{number}", binary="nova-conductor", report_count=0)
        own.create()
        for count in itertools.count(1):
            began, error = time.monotonic(), ""
            try:
                service = objects.Service.get_by_id(admin, own.id)
                instance = objects.Instance.get_by_uuid(admin, shared.uuid, expected_attrs=[])
                if min(service.report_count, int(getattr(instance, column) or 0)) < done:
                    put(lost=done)
                service.report_count = count
                service.save()
                setattr(instance, column, str(count))
                instance.save()
                done = count
            except Exception as failure:
                error = repr(failure)[:200]
            put(worker=number, began=began, ended=time.monotonic(), error=error)
            time.sleep(0.2)

    workers = [threading.Thread(target=work, args=one) for one in enumerate(COLUMNS)]
    for worker in workers:
        worker.start()
    for worker in workers:
        worker.join()


if __name__ == "__main__":
    main(sys.argv[1], Path(sys.argv[2]))
