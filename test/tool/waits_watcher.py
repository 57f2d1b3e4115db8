"""The monitor's own code beside a chroot's server. Each line of input is a look, ten seconds after the one before."""

import json
import sys
from types import SimpleNamespace

from hadb_core.monitor.server import Server

DATABASE = {"socket": "/run/mysqld/mysqld.sock", "config_file": "/etc/hadb/my.cnf", "datadir": "/dbmnt/mysql"}

node = SimpleNamespace(now=0.0, database=DATABASE, mount_point="/dbmnt", server=lambda: 0)
server = Server(node)
server._next_dump = float("inf")
for _ in sys.stdin:
    node.now += 10
    server._next_probe = node.now
    assert server._answers()
    found = {one.code: [one.found, one.remedy] for one in server.findings() if one.code != "off-volume"}
    print(json.dumps(found), flush=True)
