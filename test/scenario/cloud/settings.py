"""The configuration of the control plane. All of it listens on the loopback of the lab's network."""

from __future__ import annotations

import configparser
from pathlib import Path

from scenario.client.api_users import NOVA
from scenario.cloud import page

ENDPOINTS = {
    "identity": "http://127.0.0.1:5000/v3",
    "placement": "http://127.0.0.1:8778",
    "image": "http://127.0.0.1:9292",
    "network": "http://127.0.0.1:9696",
    "compute": "http://127.0.0.1:8774/v2.1",
}
ADMIN = {
    "auth_type": "password",
    "auth_url": ENDPOINTS["identity"],
    "username": "admin",
    "password": "lab-only-admin",
    "project_name": "admin",
    "user_domain_name": "Default",
    "project_domain_name": "Default",
}
COMPUTES = ("compute1", "compute2")
DEFAULT, KOLLA, PATIENT = "default", "kolla-ansible's", "`connect_timeout=60`"
_POOLS = {
    DEFAULT: {},
    PATIENT: {"connection_parameters": "connect_timeout=60"},
    KOLLA: {"max_pool_size": 1, "connection_recycle_time": 10, "max_retries": -1, "max_overflow": 1000},
}


def write(folder: Path, pools: str, vips: dict) -> None:
    """Write each service's file, with the page's URLs."""
    every = _without_databases(folder)
    for name, section, url in page.urls(vips):
        every.setdefault(name, {})[section] = {"connection": url, **_POOLS[pools]}
    for name, sections in every.items():
        parser = configparser.RawConfigParser()
        parser.read_dict(sections)
        with (folder / name).open("w", encoding="utf-8") as file:
            parser.write(file)


def _without_databases(folder: Path) -> dict[str, dict]:
    keys, shipped = {"key_repository": folder / "fernet"}, NOVA.parent / "etc"
    stores = ("fs", "os_glance_staging_store", "os_glance_tasks_store")
    fake = {"compute_driver": "fake.FakeDriverWithoutFakeNodes"}
    return {
        "keystone.conf": {
            **dict.fromkeys(("fernet_tokens", "fernet_receipts", "credential"), keys),
            # Two cores carry the nodes too.
            "identity": {"password_hash_rounds": 4},
        },
        "placement.conf": {"keystone_authtoken": ADMIN},
        "glance-api.conf": {
            "DEFAULT": {"enabled_backends": "fs:file"},
            "glance_store": {"default_backend": "fs"},
            **{store: {"filesystem_store_datadir": folder / store} for store in stores},
            "paste_deploy": {"flavor": "keystone", "config_file": shipped / "glance/glance-api-paste.ini"},
            "keystone_authtoken": ADMIN,
        },
        "nova.conf": {
            "DEFAULT": {
                "transport_url": "rabbit://guest:guest@127.0.0.1/",
                "my_ip": "127.0.0.1",
                "state_path": folder,
            },
            **{section: {"workers": 1} for section in ("conductor", "scheduler")},
            **dict.fromkeys(("keystone_authtoken", "placement"), ADMIN),
            "neutron": {**ADMIN, "endpoint_override": ENDPOINTS["network"]},
            "quota": dict.fromkeys(("instances", "cores", "ram"), -1),
            "oslo_concurrency": {"lock_path": folder / "locks"},
            "oslo_messaging_notifications": {"driver": "noop"},
            "vnc": {"enabled": False},
        },
        **{
            f"{host}.conf": {"DEFAULT": {"host": host, "state_path": folder / host, **fake}}
            for host in COMPUTES
        },
    }
