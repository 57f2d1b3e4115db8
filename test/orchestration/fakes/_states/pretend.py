"""A step of the formula that touches nothing but a folder of the test."""

import time
from pathlib import Path


def done(name):
    """Do what the test wants of this step on this node: succeed, fail, or take its time; log when it ran."""
    place, step = Path(__grains__["hadb_pretend"]), f"{__opts__['id']} {name}"
    if (place / "fail" / step).exists():
        return {"name": name, "result": False, "changes": {}, "comment": "it was told to fail"}
    # What one node configures is there for both.
    marker = place / "done" / (name if name == "hadb.cluster.cib" else step)
    if marker.exists():
        return {"name": name, "result": True, "changes": {}, "comment": "was done before"}
    changes = {name: {"old": None, "new": "done"}}
    if __opts__["test"]:
        return {"name": name, "result": None, "changes": changes, "comment": "would be done"}
    began = time.time()
    (place / f"begun {step}").touch()
    while (place / "hold").exists():
        time.sleep(0.2)
    time.sleep(float((place / "seconds").read_text()))
    with (place / "log").open("a") as log:
        log.write(f"{began} {time.time()} {step}\n")
    marker.touch()
    (place / f"pillar of {__opts__['id']}").write_text(str(dict(__pillar__["hadb"].get("pacemaker", {}))))
    return {"name": name, "result": True, "changes": changes, "comment": "done"}
