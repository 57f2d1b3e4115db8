"""What gunicorn serves: an API of OpenStack, or a Neutron whose lists are all empty."""

import importlib
import json
import sys


def api(module):
    # Nova would read gunicorn's arguments as its own.
    del sys.argv[1:]
    return importlib.import_module(module).application


def neutron(request, respond):
    """Nova lists the ports of a server even if it has no network."""
    name = request["PATH_INFO"].rpartition("/")[2].removesuffix(".json").replace("-", "_")
    respond("200 OK", [("Content-Type", "application/json")])
    return [json.dumps({name: []}).encode()]
