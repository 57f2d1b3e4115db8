"""Corosync's key is a file of the test."""

from pathlib import Path

from hadb_core.host import remote


def _pretended_key(host):
    return Path(host.grains["hadb_pretend"]) / "keys" / host.minion_id


@remote("corosync.authkey_fingerprint")
def authkey_fingerprint(host):
    return _pretended_key(host).read_text() if _pretended_key(host).exists() else None


@remote("corosync.authkey_generate")
def authkey_generate(host):
    _pretended_key(host).write_text("a" * 64)


@remote("corosync.minion_public_key")
def minion_public_key(host):
    return f"key of {host.minion_id}"


@remote("corosync.authkey_export")
def authkey_export(host, recipient_pem):
    return f"{recipient_pem}|{_pretended_key(host).read_text()}"


@remote("corosync.authkey_import")
def authkey_import(host, sealed, replace=False):
    recipient, key = sealed.split("|")
    assert recipient == minion_public_key(host)
    _pretended_key(host).write_text(key)
