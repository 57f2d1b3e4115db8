"""sbd is as the pillar that it is asked by says. Without SBD the real function too returns only `wwid`."""

from hadb_core.host import remote
from hadb_core.storage.sbd import wanted as wanted_sbd


@remote("sbd.status")
def status(host, document):
    """Return a healthy node's answer."""
    if not (wanted := wanted_sbd(document)):
        return {"wwid": ""}
    header = {"timeout": 20, "msgwait": 40, "slots": list(wanted.nodes)}
    daemon = {"running": True, "corosync": True, "configured": True, "other_device": "", "own_watchdog": ""}
    daemon |= {"watchdog_in_use": True, "path_failover": 15, "write_error": ""}
    watchdog = {"no_reset": "", "software": False, "nowayout": False, "holder": ""}
    return {"wwid": wanted.wwid, **daemon, "watchdog": watchdog, "lun": {"header": header, "content": []}}
