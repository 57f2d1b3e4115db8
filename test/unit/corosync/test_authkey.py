"""The Corosync key: sealed on its way, agreed by two nodes, never shown, never taken from a running Corosync."""

from __future__ import annotations

import base64
import hashlib
import json
import os
import stat
from collections.abc import Callable
from pathlib import Path
from types import ModuleType
from typing import Any

import pytest
from cryptography.hazmat.primitives import serialization
from cryptography.hazmat.primitives.asymmetric import ec, rsa
from inline_snapshot import snapshot

from hadb_core.corosync import corosync_authkey, sealing
from hadb_core.corosync import corosync_authkey as authkey
from hadb_core.corosync.corosync_authkey import check_size, plan_agreement, plan_node, short
from hadb_core.errors import Refused
from hadb_core.host import Host
from hadb_core.ops import corosync_key, corosync_program
from hadb_core.plan import Plan, Step
from refusal import refused
from support import load

SECRET = bytes(range(256))
A, B = "a" * 64, "b" * 64


def private_key() -> bytes:
    key = rsa.generate_private_key(public_exponent=65537, key_size=2048)
    # Salt writes its minion keys in this form.
    return key.private_bytes(
        serialization.Encoding.PEM,
        serialization.PrivateFormat.TraditionalOpenSSL,
        serialization.NoEncryption(),
    )


@pytest.fixture(scope="module")
def minions() -> dict[str, bytes]:
    return {"one": private_key(), "other": private_key()}


@pytest.mark.parametrize("size", [128, 256, 4096])
def test_a_sealed_key_comes_out_whole(minions: dict[str, bytes], size: int) -> None:
    secret = os.urandom(size)
    sealed = sealing.seal(secret, sealing.public_key(minions["one"]))
    assert sealing.unseal(sealed, minions["one"]) == secret
    assert base64.b64encode(secret).decode()[:20] not in sealed


def test_nobody_else_can_open_it(minions: dict[str, bytes]) -> None:
    sealed = sealing.seal(SECRET, sealing.public_key(minions["one"]))
    with refused(
        Refused,
        "the sealed key cannot be opened with this minion's key. What to do: seal it again for this minion's public key",
    ):
        sealing.unseal(sealed, minions["other"])


@pytest.mark.parametrize("part", ["key", "nonce", "sealed"])
def test_a_changed_seal_is_refused(minions: dict[str, bytes], part: str) -> None:
    parts = json.loads(sealing.seal(SECRET, sealing.public_key(minions["one"])))
    raw = bytearray(base64.b64decode(parts[part]))
    raw[-1] ^= 1
    parts[part] = base64.b64encode(bytes(raw)).decode()
    with pytest.raises(Refused):
        sealing.unseal(json.dumps(parts), minions["one"])


@pytest.mark.parametrize("text", ["", "{}", "[]", "no json", '{"key": 1}'])
def test_what_is_no_seal_is_refused(minions: dict[str, bytes], text: str) -> None:
    with pytest.raises(Refused):
        sealing.unseal(text, minions["one"])


def test_a_recipient_without_an_rsa_key_is_refused() -> None:
    other = ec.generate_private_key(ec.SECP256R1())
    pem = other.public_key().public_bytes(
        serialization.Encoding.PEM, serialization.PublicFormat.SubjectPublicKeyInfo
    )
    for recipient in ("no pem", pem.decode()):
        with pytest.raises(Refused):
            sealing.seal(SECRET, recipient)


def test_equal_keys_need_nothing() -> None:
    assert not plan_agreement({"db1": A, "db2": A}, "db1")


@pytest.mark.parametrize(("have", "source", "target"), [("db1", "db1", "db2"), ("db2", "db2", "db1")])
def test_the_only_key_is_given_to_the_other_node(have: str, source: str, target: str) -> None:
    plan = plan_agreement({"db1": None, "db2": None, have: A}, "db1")
    assert [(step.do, dict(step.args)) for step in plan.steps] == [
        ("copy", {"source": source, "target": target})
    ]


def test_without_a_key_one_is_made_on_the_bootstrap_node_and_copied() -> None:
    plan = plan_agreement({"db1": None, "db2": None}, "db2")
    assert [step.do for step in plan.steps] == ["generate", "copy"]
    assert dict(plan.steps[1].args) == {"source": "db2", "target": "db1"}


def test_different_keys_are_refused_with_a_remedy() -> None:
    with refused(
        Refused,
        "the nodes have different Corosync keys (db1 sha256 aaaaaaaaaaaa, db2 sha256 bbbbbbbbbbbb). What to do: on the node with the wrong key, stop pacemaker and corosync, move /etc/corosync/authkey away, run hadb.orch again",
    ):
        plan_agreement({"db1": A, "db2": B}, "db1")


def test_every_interruption_of_the_agreement_can_be_taken_up_again() -> None:
    keys: dict[str, str | None] = {"db1": None, "db2": None}
    for _ in range(2):
        (step, *_rest) = plan_agreement(keys, "db1").steps
        keys[step.args.get("node") or step.args["target"]] = A
    assert not plan_agreement(keys, "db1")


def have(fingerprint: str = A, mode: int = 0o400, root: bool = True) -> dict[str, Any]:
    return {"fingerprint": fingerprint, "mode": mode, "root": root}


def test_a_node_takes_the_pillars_key() -> None:
    plan = plan_node(None, A, "hadb:corosync:authkey")
    assert [step.do for step in plan.steps] == ["authkey_from_pillar"]
    assert plan.changes()["/etc/corosync/authkey"]["new"] == short(A)


def test_a_stopped_node_changes_to_the_pillars_key_and_a_running_one_refuses() -> None:
    assert plan_node(have(B), A, "k", running=False)
    with refused(
        Refused,
        "Corosync runs with another key (sha256 bbbbbbbbbbbb) than the pillar has (sha256 aaaaaaaaaaaa). What to do: stop pacemaker and corosync on both nodes, apply again, start them; or take the pillar's key back",
    ):
        plan_node(have(B), A, "k", running=True)


def test_without_a_pillar_key_an_existing_one_is_kept() -> None:
    assert not plan_node(have(B), None, "k", running=True)


def test_a_key_that_others_can_read_is_secured() -> None:
    (step,) = plan_node(have(mode=0o644), None, "k").steps
    assert (step.do, step.old) == ("authkey_secure", "mode 0644")


def test_no_key_anywhere_is_a_remark() -> None:
    plan = plan_node(None, None, "k")
    assert not plan
    assert "hadb.orch" in plan.remarks[0]


@pytest.mark.parametrize("size", [0, 127, 4097])
def test_a_key_that_corosync_would_not_take_is_refused(size: int) -> None:
    with pytest.raises(Refused):
        check_size(bytes(size))


@pytest.fixture
def host(tmp_path: Path, monkeypatch: pytest.MonkeyPatch, minions: dict[str, bytes]) -> Host:
    (tmp_path / "minion.pem").write_bytes(minions["one"])
    pillar = {"hadb": {"corosync": {"authkey": base64.encodebytes(SECRET).decode(), "broken": "%%%"}}}
    monkeypatch.setattr(corosync_authkey, "PATH", str(tmp_path / "corosync/authkey"))
    return Host(find=lambda _: None, pki_dir=str(tmp_path), pillar=pillar)


@pytest.fixture
def node(host: Host) -> ModuleType:
    return load("_modules/corosync.py", host=host)


def test_a_made_key_is_long_and_for_root_only(node: ModuleType) -> None:
    fingerprint = node.authkey_generate()
    file = Path(corosync_authkey.PATH)
    assert len(file.read_bytes()) == 256
    assert stat.S_IMODE(file.stat().st_mode) == 0o400
    assert node.authkey_fingerprint() == fingerprint == hashlib.sha256(file.read_bytes()).hexdigest()
    assert [path.name for path in file.parent.iterdir()] == ["authkey"], "a temporary file was left behind"


def test_a_second_key_is_not_made(node: ModuleType) -> None:
    node.authkey_generate()
    with pytest.raises(Refused):
        node.authkey_generate()


def test_no_key_has_no_fingerprint_and_cannot_be_exported(node: ModuleType) -> None:
    assert node.authkey_fingerprint() is None
    with pytest.raises(Refused):
        node.authkey_export(node.minion_public_key())


def test_an_exported_key_is_imported(node: ModuleType) -> None:
    fingerprint = node.authkey_generate()
    sealed = node.authkey_export(node.minion_public_key())
    Path(corosync_authkey.PATH).unlink()
    assert node.authkey_import(sealed) == fingerprint
    assert node.authkey_import(sealed) == fingerprint


def test_an_import_never_replaces_another_key(node: ModuleType, tmp_path: Path) -> None:
    fingerprint = node.authkey_generate()
    with refused(
        Refused,
        "this node has another key (sha256 {key}). What to do: if the other node's is right, stop pacemaker and corosync here and move {tmp}/corosync/authkey away",
        tmp=tmp_path,
        key=fingerprint[:12],
    ):
        node.authkey_import(sealing.seal(SECRET, node.minion_public_key()))


def test_a_new_key_replaces_the_old_one_only_with_leave(node: ModuleType) -> None:
    old = node.authkey_generate()
    sealed = node.authkey_new({"db1": node.minion_public_key()})["db1"]
    with pytest.raises(Refused):
        node.authkey_import(sealed)
    assert node.authkey_fingerprint() == old
    assert node.authkey_import(sealed, replace=True) == node.authkey_fingerprint() != old


def test_the_pillars_key_is_written_and_its_base64_may_have_line_breaks(host: Host) -> None:
    assert (
        corosync_key.authkey_from_pillar(host, "hadb:corosync:authkey") == hashlib.sha256(SECRET).hexdigest()
    )
    assert Path(corosync_authkey.PATH).read_bytes() == SECRET


@pytest.mark.parametrize("key", ["hadb:corosync:broken", "hadb:corosync:nothing"])
def test_a_pillar_without_a_usable_key_is_refused(host: Host, key: str) -> None:
    with pytest.raises(Refused) as refusal:
        corosync_key.authkey_from_pillar(host, key)
    assert "%%%" not in str(refusal.value)


def test_a_corosync_that_runs_with_another_key_keeps_it(
    node: ModuleType, host: Host, monkeypatch: pytest.MonkeyPatch
) -> None:
    before = node.authkey_generate()
    monkeypatch.setattr(corosync_program, "running", lambda _: True)
    with pytest.raises(Refused):
        corosync_key.authkey_from_pillar(host, "hadb:corosync:authkey")
    assert node.authkey_fingerprint() == before


def test_a_key_that_others_can_read_is_seen_and_secured(
    node: ModuleType, host: Host, monkeypatch: pytest.MonkeyPatch
) -> None:
    node.authkey_generate()
    file = Path(corosync_authkey.PATH)
    file.chmod(0o644)
    owners: list[tuple[int, int]] = []
    monkeypatch.setattr(os, "chown", lambda path, user, group: owners.append((user, group)))
    assert corosync_key.authkey()["mode"] == 0o644
    corosync_key.authkey_secure(host)
    assert (corosync_key.authkey()["mode"], owners) == (0o400, [(0, 0)])


def test_the_pillars_key_is_known_by_its_fingerprint_only(host: Host) -> None:
    assert (
        corosync_key.authkey_pillar_fingerprint(host, "hadb:corosync:authkey")
        == hashlib.sha256(SECRET).hexdigest()
    )
    assert corosync_key.authkey_pillar_fingerprint(host, "hadb:corosync:nothing") is None


ONE, OTHER = "1" * 64, "2" * 64
SHOWN, OTHER_SHOWN = "sha256 111111111111", "sha256 222222222222"


def refusal(call: Callable[[], Any]) -> str:
    with pytest.raises(Refused) as error:
        call()
    return str(error.value)


def test_a_fingerprint_is_shown_short_and_none_is_shown_as_none() -> None:
    assert (authkey.short(ONE), authkey.short(None), authkey.short("")) == (SHOWN, None, None)


@pytest.mark.parametrize("size", [127, 4097])
def test_a_key_of_a_size_that_corosync_refuses_is_refused(size: int) -> None:
    assert refusal(lambda: authkey.check_size(b"x" * size)) == (
        f"the Corosync key has {size} bytes. What to do: a key has 128 to 4096 bytes; make one with corosync-keygen"
    )


@pytest.mark.parametrize("size", [128, 4096])
def test_the_shortest_and_the_longest_key_are_taken(size: int) -> None:
    authkey.check_size(b"x" * size)


def test_no_key_anywhere_is_made_on_the_bootstrap_node_and_copied() -> None:
    made = "256 random bytes, the same on every node"
    assert authkey.plan_agreement({"db2": None, "db1": None, "db3": ""}, "db2") == Plan((
        Step("generate", "corosync key on db2", None, made, {"node": "db2"}),
        Step("copy", "corosync key on db1", None, made, {"source": "db2", "target": "db1"}),
        Step("copy", "corosync key on db3", None, made, {"source": "db2", "target": "db3"}),
    ))  # fmt: skip


def test_a_key_that_is_there_is_copied_from_the_first_node_that_has_it() -> None:
    assert authkey.plan_agreement({"db3": ONE, "db2": ONE, "db1": None}, "db1") == Plan((
        Step("copy", "corosync key on db1", None, SHOWN, {"source": "db2", "target": "db1"}),
    ))  # fmt: skip
    assert authkey.plan_agreement({"db2": ONE, "db1": ONE}, "db1") == Plan()


def test_different_keys_are_told_apart_by_node() -> None:
    assert refusal(lambda: authkey.plan_agreement({"db2": ONE, "db1": OTHER, "db3": None}, "db1")) == (
        snapshot(
            "the nodes have different Corosync keys (db1 sha256 222222222222, db2 sha256 111111111111). What to do: on the node with the wrong key, stop pacemaker and corosync, move /etc/corosync/authkey away, run hadb.orch again"
        )
    )


def key(fingerprint: str = ONE, mode: int = 0o400, root: bool = True) -> dict[str, Any]:
    return {"fingerprint": fingerprint, "mode": mode, "root": root}


@pytest.mark.parametrize(
    ("have", "want", "plan"),
    [
        (None, ONE, Plan((Step("authkey_from_pillar", authkey.PATH, None, SHOWN, {"pillar_key": "k"}),))),
        (key(), OTHER, Plan((Step("authkey_from_pillar", authkey.PATH, SHOWN, OTHER_SHOWN, {"pillar_key": "k"}),))),
        (None, None, snapshot(Plan(remarks=('There is no key yet; hadb.orch makes one and gives it to both nodes', )))),
        (key(mode=0o44), ONE, snapshot(Plan(steps=(Step(do='authkey_secure', path='/etc/corosync/authkey', old='mode 0044', new='mode 0400, owned by root'), )))),
        (key(root=False), None,
         snapshot(Plan(steps=(Step(do='authkey_secure', path='/etc/corosync/authkey', old='mode 0400, not owned by root', new='mode 0400, owned by root'), )))),
        (key(), ONE, Plan()),
        (key(), None, Plan()),
    ],
)  # fmt: skip
def test_what_a_node_does_about_its_key(have: Any, want: str | None, plan: Plan) -> None:
    assert authkey.plan_node(have, want, "k") == plan


def test_a_running_corosync_keeps_its_key() -> None:
    assert refusal(lambda: authkey.plan_node(key(), OTHER, "k", running=True)) == (
        snapshot(
            "Corosync runs with another key (sha256 111111111111) than the pillar has (sha256 222222222222). What to do: stop pacemaker and corosync on both nodes, apply again, start them; or take the pillar's key back"
        )
    )
    assert authkey.plan_node(None, OTHER, "k", running=True).steps and not authkey.plan_node(
        key(), ONE, "k", running=True
    )
