"""Switchovers and crashes under clients, and what they leave. The figures go to cloud.json."""

from __future__ import annotations

import json
import shlex
import time

from hadb_core import files
from scenario import results
from scenario.client import pulse
from scenario.cloud import page, users
from scenario.faults.faults import PIDS
from scenario.results import KEPT
from scenario.scenario import FAILOVER
from scenario.stage import clean_up, wait_whole
from scenario.wait import until

SWITCHOVER, POWER_CUT, FROZEN, CRASH = "planned switchover", "power cut", "frozen node", "server crash"
FREED = 15  # s after the database is back, in which nothing may hang any more
LEFT_OVER = {
    "build requests": "nova_api.build_requests",
    "allocations": "placement.consumers WHERE uuid IN (SELECT consumer_id FROM placement.allocations)",
    "servers": "nova.instances WHERE deleted = 0",
    "servers without a host": "nova_cell0.instances WHERE deleted = 0",
}


def keep(lab, event, clients, pauses, **counts):
    file = results.BUILD / "cloud.json"
    row = {"event": event, "clients": clients, "pauses": [round(one, 1) for one in pauses], **counts}
    row["kernel"] = lab.kernel
    print(row)
    # The rows of MySQL come from another site's run, and must outlast this one.
    known = json.loads(files.read(file) or files.text(KEPT / file.name))
    files.replace(file, json.dumps(known | {f"{event}, {clients}": row}, indent=1) + "\n")


def ready(lab):
    """Return the active node, once the other can take over."""
    active = wait_whole(lab).home("db-server")
    # A node's own backup directory lacks the other's backups, which is a warning after a move.
    may_warn = "directory" in lab.pillar.get("backup", {})

    def is_ready():
        status = lab.ask(active, "hadb-status", check=False)
        return not status.returncode or (may_warn and "can take over" in status.stdout)

    until(is_ready, FAILOVER, "the cluster is not OK", 2)
    return active


def play(lab, event, waiting=lambda _: [], by_crm=False):
    """Return the pause of an event, which leaves no connection open that is lost, and no request `waiting`."""
    active = ready(lab)
    with pulse.taken(lab) as beats:
        began = time.monotonic()
        if event == SWITCHOVER and by_crm:
            move = f"crm_resource --move --resource db --node {lab.peer(active)}"
            lab.ask(
                active,
                f"{move} && crm_resource --wait && crm_resource --clear --resource db",
                timeout=FAILOVER,
            )
        elif event == SWITCHOVER:
            done = lab.runner("switchover")
            assert "outage" in done, done
        elif event == CRASH:
            lab.ask(active, f"kill -9 {PIDS}")
        else:
            lab.verb(*(("freeze", active) if event == FROZEN else ("power", active, "off")))
        back, home = beats.wait_answer(), active if event == CRASH else lab.peer(active)

        def hanging():
            return [*waiting(back), *pulse.orphans(lab, home)][:10]

        until(lambda: not hanging(), FREED, lambda: f"these hang: {hanging()}", 1)
        pause = beats.pause(began)
    print(f"{time.strftime('%T')} {event}: {pause:.1f} s")
    if event == CRASH:
        clean_up(lab, ["db-server"])
    elif event != SWITCHOVER:
        lab.verb("mend")
    return pause


def left_over(lab):
    sql = "".join(f"SELECT COUNT(*) FROM {rows};" for rows in LEFT_OVER.values())
    counts = map(int, lab.ask(wait_whole(lab).home("db-server"), f"mysql -Ne '{sql}'").stdout.split())
    return {name: count for name, count in zip(LEFT_OVER, counts, strict=True) if count}


def clear(cloud):
    """Type the page's steps, and return how many servers they have found."""
    deleting, *others = (
        cloud.type(line).split() for line in page.block("After a crash", "sh").strip().splitlines()
    )
    for server in deleting:
        cloud.type(page.block("If the deletion is stuck", "sh").replace("ID", server))
    query = f"mysql -Ne {shlex.quote(page.block('After a crash', 'sql'))}"
    undeleted = cloud.lab.ask(wait_whole(cloud.lab).home("db-server"), query).stdout.split()
    if stuck := set(deleting).union(undeleted, *others):
        cloud.type(page.block("Delete them", "sh").replace("ID", " ".join(stuck)))
    cloud.type(page.block("Free their resources", "sh").strip() + " || [ $? = 4 ]")
    return len(stuck)


def under_load(cloud, event, pools, times, server=""):
    """Play an event while users boot servers. Return their failed requests, and what the page's steps had to clear."""
    lab, pauses = cloud.lab, []
    cloud.use(pools)
    with users.working(lab) as load:
        for number in range(times):
            pauses.append(play(lab, event, load.waiting, by_crm=number > 0))
        load.wait_boot()
    left = left_over(lab)
    stuck = clear(cloud) if left else 0
    print(left, *load.failed, sep="\n")
    counts = {
        "boots": len(load.boots),
        "requests": len(load.answers),
        "failed": len(load.failed),
        "stuck": stuck,
    }
    keep(lab, event, f"a cloud{server} with {pools} pools", pauses, **counts)
    assert left_over(lab) == {}
    return load.failed, left
