"""Redfish BMCs on the loopback network: sushy-tools' emulator, and one whose answers a test writes."""

from __future__ import annotations

import base64
import contextlib
import json
import socket
import ssl
import subprocess
import sys
import threading
import time
from collections.abc import Iterator
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from typing import Any

from hadblab import redfish_bmc

UUID = "4c4c4544-0042-3510-8052-b4c04f4e4d32"
OTHER = "00000000-0000-4000-8000-000000000001"
MACHINE = "/redfish/v1/Systems/1"


@contextlib.contextmanager
def emulator(address: str, scratch: Path, username: str, password: str) -> Iterator[str]:
    """Run one at an address and yield the path of its machine; it lists another one after that."""
    words = redfish_bmc.configure(scratch, address, username, password, (UUID, OTHER))
    with running(["-m", "sushy_tools.emulator.main", *words], address, scratch):
        yield f"/redfish/v1/Systems/{UUID}"


@contextlib.contextmanager
def running(words: list[str], address: str, scratch: Path) -> Iterator[None]:
    """Have a Python program run that is a BMC at an address."""
    log = scratch / "emulator.log"
    with (
        log.open("w") as out,
        subprocess.Popen([sys.executable, "-P", *words], cwd=scratch, stdout=out, stderr=out) as bmc,
    ):
        try:
            deadline = time.monotonic() + 60
            while socket.socket().connect_ex((address, redfish_bmc.PORT)):
                assert bmc.poll() is None and time.monotonic() < deadline, log.read_text()
                time.sleep(0.1)
            yield
        finally:
            bmc.terminate()
            bmc.wait(30)


class Scripted(ThreadingHTTPServer):
    """A BMC with one machine and one account.

    resources
        Path -> what a GET returns. Characters up to 0xff are sent as single bytes.
    errors
        ``"METHOD PATH"`` -> the status and body to answer with instead; for a redirect, the new path.
    """

    def __init__(self, address: str, login: str) -> None:
        super().__init__((address, redfish_bmc.PORT), _Handler)
        self.authorization = f"Basic {base64.b64encode(login.encode()).decode()}"
        self.tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        self.reset = {"target": f"{MACHINE}/Actions/ComputerSystem.Reset"}
        self.machine = {"PowerState": "On", "UUID": UUID, "Actions": {"#ComputerSystem.Reset": self.reset}}
        self.resources: dict[str, Any] = {MACHINE: self.machine}
        self.errors: dict[str, tuple[int, Any]] = {}
        self.requests: list[str] = []
        self.seconds_per_answer = 0

    def accept(self, username: str, password: str) -> None:
        """Let this login in, and no other."""
        self.authorization = f"Basic {base64.b64encode(f'{username}:{password}'.encode()).decode()}"

    def show(self, pem: Path) -> None:
        """Have the key and the certificate in a file from now on."""
        self.tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        self.tls.load_cert_chain(pem)

    def get_request(self) -> tuple[socket.socket, Any]:
        connection, client = super().get_request()
        return self.tls.wrap_socket(connection, server_side=True), client


class _Handler(BaseHTTPRequestHandler):
    server: Scripted

    def do_GET(self) -> None:
        bmc, request = self.server, f"{self.command} {self.path}"
        sent = self.rfile.read(int(self.headers.get("Content-Length", 0)))
        bmc.requests.append(request)
        time.sleep(bmc.seconds_per_answer)
        if self.headers["Authorization"] != bmc.authorization:
            self._answer(401, {})
        elif request in bmc.errors:
            self._answer(*bmc.errors[request])
        elif request == f"POST {bmc.reset['target']}":
            bmc.machine["PowerState"] = {"ForceOff": "Off", "On": "On"}[json.loads(sent)["ResetType"]]
            self._answer(200, {})
        elif self.command == "GET" and self.path in bmc.resources:
            self._answer(200, bmc.resources[self.path])
        else:
            self._answer(404, {})

    def do_POST(self) -> None:
        self.do_GET()

    def _answer(self, status: int, body: Any) -> None:
        text = json.dumps(body, ensure_ascii=False, indent=1).encode("latin-1")
        self.send_response(status)
        if 300 <= status < 400:
            self.send_header("Location", body)
        self.send_header("Content-Length", str(len(text)))
        self.end_headers()
        self.wfile.write(text)


@contextlib.contextmanager
def scripted(address: str, scratch: Path, username: str, password: str) -> Iterator[Scripted]:
    """Run a :class:`Scripted` BMC. Its key is RSA, which the old cipher suites need."""
    pem = scratch / "bmc.pem"
    make = ["openssl", "req", "-x509", "-newkey", "rsa:2048", "-nodes", "-subj", "/CN=bmc"]
    subprocess.run([*make, "-keyout", pem, "-out", pem], check=True, capture_output=True)
    with Scripted(address, f"{username}:{password}") as bmc:
        bmc.show(pem)
        threading.Thread(target=bmc.serve_forever, args=(0.05,), daemon=True).start()
        try:
            yield bmc
        finally:
            bmc.shutdown()
