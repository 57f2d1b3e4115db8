"""A management controller that speaks Redfish: sushy-tools' emulator, for a machine of the lab or for one that exists only there.

A program of its own, ``redfish_bmc.py SETTINGS``, run by the tests' Python: it alone has the emulator.
"""

from __future__ import annotations

import datetime
import ipaddress
import json
import subprocess
import sys
from collections.abc import Sequence
from pathlib import Path
from typing import Any

import bcrypt
import flask
from cryptography import x509
from cryptography.hazmat.primitives import hashes, serialization
from cryptography.hazmat.primitives.asymmetric import ec
from sushy_tools import error
from sushy_tools.emulator import main as emulator
from sushy_tools.emulator.resources.systems import fakedriver

PORT = 443
VIEWER = "viewer"
"""A second account, with the same password, that may only read."""
_ACCOUNTS = "/redfish/v1/AccountService/Accounts"
# What the lab's power switch is told for each of Redfish's ResetTypes.
_SWITCHED = {
    "On": ("power", "1"), "ForceOn": ("power", "1"), "ForceOff": ("power", "0"), "GracefulShutdown": ("power", "0"),
    "ForceRestart": ("reset", "1"), "GracefulRestart": ("reset", "1"),
}  # fmt: skip


def configure(
    directory: Path, address: str, username: str, password: str, machines: Sequence[str]
) -> list[str]:
    """Write all that the emulator reads into a directory, and return its arguments.

    :param machines: their UUIDs, in the order in which it lists them.
    """
    # As a real one, it has the same key after a restart.
    if not (directory / "key.pem").exists():
        _certificate(address, directory)
    hashed = bcrypt.hashpw(password.encode(), bcrypt.gensalt(4)).decode()
    (directory / "htpasswd").write_text(f"{username}:{hashed}\n{VIEWER}:{hashed}\n")
    settings: dict[str, Any] = {
        "FAKE_DRIVER": True,
        "FAKE_SYSTEMS": [
            {"uuid": uuid, "name": uuid, "power_state": "On", "external_notifier": False, "nics": []} for uuid in machines
        ],
        "STATE_DIR": str(directory),
        "AUTH_FILE": str(directory / "htpasswd"),
        "SSL_CERT": str(directory / "cert.pem"),
        "SSL_KEY": str(directory / "key.pem"),
    }  # fmt: skip
    file = directory / "emulator.py"
    file.write_text("".join(f"SUSHY_EMULATOR_{name} = {value!r}\n" for name, value in settings.items()))
    return ["--config", str(file), "--interface", address, "--port", str(PORT)]


def _certificate(address: str, directory: Path) -> None:
    """Write what BMCs come with: a certificate that they signed themselves."""
    key, name = ec.generate_private_key(ec.SECP256R1()), x509.Name([])
    day = datetime.datetime(2020, 1, 1)
    made = (
        x509.CertificateBuilder().subject_name(name).issuer_name(name).public_key(key.public_key()).serial_number(1)
        .not_valid_before(day).not_valid_after(day + datetime.timedelta(days=36500))
        .add_extension(x509.SubjectAlternativeName([x509.IPAddress(ipaddress.ip_address(address))]), critical=True)
        .sign(key, hashes.SHA256())
    )  # fmt: skip
    (directory / "cert.pem").write_bytes(made.public_bytes(serialization.Encoding.PEM))
    plain = serialization.NoEncryption()
    (directory / "key.pem").write_bytes(
        key.private_bytes(serialization.Encoding.PEM, serialization.PrivateFormat.PKCS8, plain)
    )


def driver(switch: Sequence[str]) -> type:
    """Return the emulator's driver for machines that a program switches.

    :param switch: its command line, without what ipmi_sim adds to it (:mod:`hadblab.chassis`).
    """

    class Switched(fakedriver.FakeDriver):
        def get_power_state(self, identity: str) -> str:
            self._get(identity)
            return "Off" if _turn(switch, "get", "power") == "power:0" else "On"

        def set_power_state(self, identity: str, state: str) -> None:
            self._get(identity)
            if state not in _SWITCHED:
                raise error.NotSupportedError(f"ResetType {state} is not supported")
            _turn(switch, "set", *_SWITCHED[state])

    return Switched


def _turn(switch: Sequence[str], *words: str) -> str:
    done = subprocess.run([*switch, *words], capture_output=True, text=True, check=False)
    if done.returncode:
        raise error.FishyError(done.stderr)
    return done.stdout.strip()


def _accounts() -> Any:
    """Answer what the emulator lacks: each account reads its own entry (DSP0268, ManagerAccount), and one may do no more."""
    request = flask.request
    user = request.environ.get("HTTP_X_USER", "")  # what the emulator's login leaves of the header
    if user == VIEWER and request.method != "GET":
        return {"error": {"code": "Base.1.0.InsufficientPrivilege"}}, 403
    return {
        _ACCOUNTS: {"Members": [{"@odata.id": f"{_ACCOUNTS}/1"}]},
        f"{_ACCOUNTS}/1": {"UserName": user, "RoleId": "ReadOnly" if user == VIEWER else "Operator"},
    }.get(request.path)


def main(file: Path) -> None:
    """Run the controller that a settings file describes."""
    given = json.loads(file.read_text(encoding="utf-8"))
    fakedriver.FakeDriver = driver(given.pop("switch"))
    sys.argv[1:] = configure(file.parent, **given)
    emulator.app.before_request(_accounts)
    emulator.main()


if __name__ == "__main__":
    main(Path(sys.argv[1]))
