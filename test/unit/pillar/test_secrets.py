"""A secret that stands anywhere in the pillar is refused or hidden, and no message shows a piece of it."""

from __future__ import annotations

import json
from collections.abc import Iterator
from typing import Any

import pytest
import yaml
from pillars import SMALL, at, document, faults, mended, with_

from hadb_core.database import db_password
from hadb_core.errors import Invalid
from hadb_core.pacemaker.cib_wanted import wanted
from hadb_core.pillar.document import redacted, revealed, secrets
from hadb_core.pillar.document_faults import of_one_run
from hadb_core.pillar.schema import SCHEMA
from hadb_core.pillar.schema_kinds import Schema

CANARY = "qzx7canary"
STRIP = "nodes:db1:fencing:strip"
SITE = with_(
    "backup",
    {"directory": "/backup", "offsite": {"repository": "sftp:vault:/r", "password": "long-enough"}},
    with_(STRIP, {"agent": "fence_apc_snmp", "options": {"ip": "10.20.0.210"}}),
)


def shown(pillar: Any) -> str:
    """Return all that hadb prints of a pillar."""
    return json.dumps([faults(pillar), redacted(document(pillar))])


def places(schema: Schema, path: str = "") -> Iterator[str]:
    """Yield each place of the schema, below the names that the site has."""
    if path:
        yield path.removeprefix(":")
    for key, part in schema.get("properties", {}).items():
        yield from places(part, f"{path}:{key}")
    if others := schema.get("additionalProperties"):
        name = {"nodes": "db1", "fencing": "strip", "accounts": "nova", "vips": "nova"}
        yield from places(others, f"{path}:{name.get(path.rpartition(':')[2], 'some')}")


@pytest.mark.parametrize(
    "value",
    [
        f"https://me:{CANARY}@host/path",
        f"noatime,password={CANARY}",
        f"-----BEGIN PRIVATE KEY-----\n{CANARY}",
    ],
)
def test_a_secret_inside_a_value_is_shown_at_no_place_of_the_schema(value: str) -> None:
    assert [place for place in places(SCHEMA) if CANARY in shown(with_(place, value, SITE)).lower()] == []


@pytest.mark.parametrize(
    "name", ["password", "passwd", "community", "api_key", "s3_secret_key", "vault_token"]
)
def test_a_secret_by_its_name_is_shown_below_no_place_of_the_schema(name: str) -> None:
    # The operator's own names, which hadb does not judge by their looks.
    named = ("grants", "interfaces")
    tried = (place for place in places(SCHEMA) if not place.endswith(named))
    assert [place for place in tried if CANARY in shown(with_(place, {name: CANARY}, SITE)).lower()] == []


@pytest.mark.parametrize(
    ("place", "value"),
    [
        (f"{STRIP}:options:password", CANARY),
        (f"{STRIP}:options:community", CANARY),
        (f"{STRIP}:options:snmp_priv_passwd", CANARY),
        (f"{STRIP}:options:proxy", f"http://me:{CANARY}@proxy:3128"),
        ("backup:offsite:repository", f"sftp://me:{CANARY}@vault//srv/r"),
        ("backup:offsite:repository", f"sftp:me:{CANARY}@vault:/srv/r"),
        ("backup:offsite:repository", f"s3:https://id:{CANARY}/x@rgw/bucket"),
        ("backup:offsite:repository", f"s3:id:{CANARY}@rgw/bucket"),
        ("storage:filesystem:options", f"noatime,password={CANARY}"),
        ("pacemaker:properties:stonith-password", CANARY),
        ("database:accounts:nova:password", db_password.native(CANARY)),
        ("database:accounts:nova:old_password", db_password.sha2(CANARY, b"s" * 20).decode()),
        ("database:accounts:nova:password", "0x" + db_password.sha2(CANARY, b"s" * 20).hex()),
    ],
)
def test_it_is_refused_with_a_remedy_that_passes(place: str, value: str) -> None:
    pillar = with_(place, value, SITE)
    (fault,) = faults(pillar)
    assert fault.startswith(f"hadb:{place}: ") and ("secret" in fault or "needs the password itself" in fault)
    assert CANARY not in shown(pillar) and value not in shown(pillar)
    assert faults(mended(pillar, fault)) == []


@pytest.mark.parametrize(
    ("place", "value", "remedy"),
    [
        (f"{STRIP}:options:password_script", f"/bin/echo {CANARY}", f"under `hadb:{STRIP}:secrets:password`"),
        ("database:settings:file-key-management-filekey", CANARY, "FILE:/etc/mysql/keys/password"),
        ("database:settings:report_password", CANARY, "Remove this line"),
        ("database:settings:s3_secret_key", f'{CANARY}"', "without quotes"),
        ("backup:offsite:password", f" {CANARY}", "begins or ends with a blank"),
        ("backup:offsite:password", f"{CANARY}\u00a0", "begins or ends with a blank"),
    ],
)
def test_it_is_refused_with_what_to_do(place: str, value: str, remedy: str) -> None:
    pillar = with_(place, value, SITE)
    (fault,) = faults(pillar)
    assert remedy in fault and CANARY not in shown(pillar)


def test_a_hash_under_a_key_of_its_own_is_not_renamed_to_the_password() -> None:
    pillar = with_("database:accounts:reports", {"password_hash": db_password.native(CANARY)})
    (fault,) = faults(pillar)
    assert "needs the password itself" in fault and faults(mended(pillar, fault)) == []


@pytest.mark.parametrize("written", [f"{{password: long-enough,{CANARY}}}", f"{{password:{CANARY}}}"])
@pytest.mark.parametrize("place", ["database:accounts:nova", f"{STRIP}:secrets"])
def test_a_piece_of_a_password_that_yaml_takes_for_a_key_is_not_shown(place: str, written: str) -> None:
    pillar = with_(place, yaml.safe_load(written), SITE)
    assert "put each password in quotes" in faults(pillar)[0] and CANARY not in shown(pillar)


def test_a_plugins_secret_is_hidden_but_for_the_option_file() -> None:
    settings = {"Wsrep_SST_Auth": f"sst:{CANARY}", "loose-hashicorp-key-management-token": CANARY}
    pillar = with_("database:settings", settings)
    assert faults(pillar) == [] and CANARY not in shown(pillar)
    whole = document(pillar)
    assert (
        revealed(redacted(whole)["database"]["settings"], {"hadb": pillar}) == whole["database"]["settings"]
    )
    assert {CANARY, f"sst:{CANARY}"} <= {text for _, text in secrets(pillar)}
    assert of_one_run({"database": {"settings": settings}})


def test_galera_is_refused() -> None:
    settings = {
        "wsrep_on": "ON",
        "wsrep_provider": "/usr/lib/galera/libgalera_smm.so",
        "wsrep_sst_method": "rsync",
    }
    assert ["Galera" in one for one in faults(with_("database:settings", settings))] == [True, True]
    assert faults(with_("database:settings", {"wsrep_on": False, "wsrep_provider": "none"})) == []


@pytest.mark.parametrize(
    ("place", "value"),
    [
        ("database:settings:disconnect_on_expired_password", True),
        ("database:settings:mysql_native_password", "ON"),
        ("database:settings:default_authentication_plugin", "mysql_native_password"),
        ("database:settings:innodb_ft_min_token_size", 2),
        ("database:settings:file_key_management_filekey", "FILE:/etc/mysql/keys/password"),
        ("database:accounts:nova:grants:token", "SELECT"),
        ("database:databases:secret", {}),
        ("corosync:token", 3000),
        (f"{STRIP}:options:password_script", "cat /root/strip"),
        ("backup:offsite:repository", "sftp://me@vault:2222//srv/a@b"),
        ("backup:offsite:repository", "sftp://vault:2222/a@b"),
        ("backup:offsite:repository", "sftp:vault:/srv/a@b"),
    ],
)
def test_what_only_resembles_a_secret_stays(place: str, value: Any) -> None:
    pillar = with_(place, value, SITE)
    assert faults(pillar) == [] and at(redacted(document(pillar)), place) == value


def test_a_device_keeps_its_password_where_the_cib_is_applied_without_a_look_at_the_pillar() -> None:
    with pytest.raises(Invalid, match="options:password: has a secret"):
        wanted(redacted(document(with_(f"{STRIP}:options:password", CANARY, SITE))))
    assert wanted(redacted(document(SMALL)))
