"""PEM files as people save them."""

from __future__ import annotations

import subprocess
import textwrap
import time

import pytest
from certificates import issue
from cryptography import x509

from hadb_core import files
from hadb_core.database import db_tls
from hadb_core.effects import expiry
from hadb_core.process import directly

ROOT = issue("root", days=3000)
ISSUING = issue("issuing", ROOT, days=50)
SERVER = issue("db", ISSUING, ("db.example.org",), days=90)
CHAIN = SERVER.certificate + ISSUING.certificate
CLEAN = db_tls.Material(CHAIN, SERVER.key, ROOT.certificate)


def faults(**parts):
    return db_tls.faults(CLEAN._replace(**parts), ["db.example.org"])


def test_one_file_for_all_three_puts_no_key_where_others_can_read_it():
    everything = SERVER.key + CHAIN + ROOT.certificate
    material = db_tls.Material(everything, everything, everything)
    assert db_tls.faults(material, ["db.example.org"]) == []
    assert (
        "PRIVATE" not in material.files[db_tls.CA] and material.files[db_tls.IDENTITY].count("PRIVATE") == 2
    )


@pytest.mark.parametrize(
    "saved",
    [
        CHAIN.replace("\n", "\r\n"),
        "\ufeffBag Attributes: é\n" + CHAIN,
        CHAIN.replace("-\n-", "--"),
        textwrap.indent(CHAIN, "  "),
    ],
    ids=["crlf", "text before", "joined", "indented"],
)
def test_an_ordinary_spelling_gives_the_same_files(saved):
    assert CLEAN._replace(certificate=saved).files == CLEAN.files


def test_a_missing_root_is_named():
    assert faults(ca=ISSUING.certificate) == [
        "hadb:database:tls:ca: has an intermediate authority, and clients need its root too; add that of CN=root"
    ]


@pytest.mark.parametrize(
    ("part", "command", "form"),
    [
        ("certificate", "x509 -outform DER -in {}", "is DER; `openssl x509 -inform DER"),
        ("key", "pkey -outform DER -in {}", "is DER; `openssl pkey -inform DER"),
        ("ca", "crl2pkcs7 -nocrl -certfile {}", "is PKCS#7; `openssl pkcs7 -print_certs"),
        ("ca", "crl2pkcs7 -nocrl -outform DER -certfile {}", "is PKCS#7; `openssl pkcs7 -inform DER"),
        ("key", "pkcs12 -export -passout pass: -in {}", "is PKCS#12; `openssl pkcs12 -nocerts"),
    ],
)
def test_another_form_is_named_with_its_command(part, command, form, tmp_path):
    (tmp_path / "all").write_text(SERVER.key + CHAIN)
    subprocess.run(
        ["openssl", *command.format(tmp_path / "all").split(), "-out", tmp_path / "other"], check=True
    )
    (fault,) = faults(**{part: files.text(tmp_path / "other")})
    assert fault.startswith(f"hadb:database:tls:{part}: {form}")


@pytest.mark.parametrize(
    ("presented", "trusted", "setting", "days"),
    [
        (CHAIN, issue("unused", days=4).certificate + ROOT.certificate, "ssl_cert", 50),
        (SERVER.certificate, ISSUING.certificate + ROOT.certificate, "ssl_ca", 50),
        (CHAIN, issue("root", days=9).certificate, "ssl_ca", 9),
        (CHAIN, issue("root", days=9).certificate + ROOT.certificate, "ssl_cert", 50),
        (SERVER.key + SERVER.certificate, "", "ssl_cert", 90),
    ],
)
def test_the_expiry_is_that_of_the_chain_that_clients_verify(presented, trusted, setting, days, tmp_path):
    for name, text in (("cert", presented), ("ca", trusted)):
        (tmp_path / name).write_text(text)
    name, first = expiry.first_end(
        directly, expiry.read({"datadir": str(tmp_path), "ssl_cert": "cert", "ssl_ca": "ca"})
    )
    assert (name, round((first.end - time.time()) / 86400)) == (setting, days)


@pytest.mark.parametrize(
    ("extension", "words"),
    [
        (x509.KeyUsage, "key usage"),
        (x509.SubjectKeyIdentifier, "Subject Key Identifier"),
        (x509.AuthorityKeyIdentifier, "Authority Key Identifier"),
    ],
)
def test_what_only_a_strict_client_refuses_is_a_warning_that_names_the_extension(extension, words):
    names, root = ("db.example.org",), issue("root", without=extension)
    server = issue("db", root, names, without=extension)
    lax = db_tls.Material(server.certificate, server.key, root.certificate)
    assert db_tls.faults(lax, names) == db_tls.warnings(CLEAN, names) == []
    assert words in db_tls.warnings(lax, names)[0]
