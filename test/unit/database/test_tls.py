"""What a client would say of the pillar's certificate, before it counts."""

import sys

import pytest
from certificates import issue
from cryptography import x509

from hadb_core.database import db_password
from hadb_core.database.db_tls import Material, faults

ROOT = issue("root")
MIDDLE = issue("middle", ROOT)
NAMES = ("db.example.org", "10.20.0.50", "2001:db8::50")
SERVER, OLD = issue("db", MIDDLE, NAMES), issue("db", ROOT, NAMES, days=-1)
GOOD = Material(SERVER.certificate + MIDDLE.certificate, SERVER.key, ROOT.certificate)


@pytest.mark.parametrize(
    "material",
    [
        GOOD,
        Material(*(text.replace("\n", "\r\n") for text in GOOD)),
        GOOD._replace(ca=f"# Autorité\n{issue('other').certificate}{ROOT.certificate}"),
    ],
)
def test_a_chain_to_the_ca_with_all_names_is_accepted(material):
    assert faults(material, NAMES) == []


@pytest.mark.parametrize(
    ("wrong", "told"),
    [
        ({"certificate": SERVER.certificate}, "certificate: is not trusted by hadb:database:tls:ca"),
        ({"ca": issue("root").certificate}, "certificate: is not trusted"),
        ({"certificate": OLD.certificate, "key": OLD.key}, "certificate has expired"),
        ({"key": OLD.key}, "key: is not the key of the certificate"),
        (
            {"certificate": MIDDLE.certificate + SERVER.certificate},
            "the server's own certificate comes first",
        ),
        ({"key": SERVER.certificate}, "key: holds no private key"),
        ({"key": SERVER.key.replace("PRIVATE", "ENCRYPTED PRIVATE")}, "key: has a passphrase"),
        ({"ca": "-----BEGIN NOTHING"}, "ca: holds no certificate"),
        ({"certificate": "nothing"}, "certificate: holds no certificate"),
    ],
)
def test_each_fault_is_named_once_and_without_the_key(wrong, told):
    (found,) = faults(GOOD._replace(**wrong), NAMES)
    assert told in found and SERVER.key.splitlines()[1] not in found


def test_the_key_is_judged_by_a_python_without_files_that_have_no_name(monkeypatch):
    """As that of Salt's onedir packages."""
    monkeypatch.delattr("os.memfd_create", raising=False)
    monkeypatch.setattr("tempfile._O_TMPFILE_WORKS", False)
    assert faults(GOOD, NAMES) == []


@pytest.mark.parametrize("names", [NAMES, ["other.example.org"]])
@pytest.mark.parametrize(
    "wrong", [{"certificate": SERVER.certificate}, {"ca": issue("root").certificate}, {}]
)
def test_a_refusal_needs_only_the_standard_library(monkeypatch, wrong, names):
    told = faults(GOOD._replace(**wrong), names)
    monkeypatch.setitem(sys.modules, "cryptography", None)
    assert faults(GOOD._replace(**wrong), names) == told


def test_a_missing_issuer_is_named():
    (found,) = faults(GOOD._replace(certificate=SERVER.certificate), NAMES)
    assert "its issuer CN=middle is missing" in found


def test_a_server_with_the_subject_of_its_ca_is_told_so():
    twin = issue("root", ROOT, NAMES, without=x509.AuthorityKeyIdentifier)
    (found,) = faults(Material(twin.certificate, twin.key, ROOT.certificate), NAMES)
    assert "the same subject as its CA, CN=root" in found and "intermediate" not in found


def test_where_the_names_show_no_cause_only_openssl_speaks():
    (found,) = faults(GOOD._replace(ca=issue("root").certificate), NAMES)
    assert found.endswith(")") and "; " not in found


def test_a_missing_name_is_told_with_those_that_it_has():
    (found,) = faults(GOOD, ["10.20.0.50", "10.20.0.51"])
    assert (
        "not valid for 10.20.0.51" in found and "`names: [db.example.org, 10.20.0.50, 2001:db8::50]`" in found
    )


def test_ed25519_is_stored_as_in_mariadbs_manual():
    assert db_password.ed25519("secret") == "ZIgUREUg5PVgQ6LskhXmO+eZLS0nC8be6HPjYWR4YJY"
