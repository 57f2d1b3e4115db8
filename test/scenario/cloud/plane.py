"""Keystone, Placement, Glance, RabbitMQ and Nova with its fake hypervisor, as processes inside the lab's network."""

from __future__ import annotations

import contextlib
import os
import shlex
import shutil
import signal
import subprocess
import urllib.parse
from collections.abc import Callable, Iterator
from pathlib import Path

import chroots

from scenario.client import network
from scenario.client.api_users import NOVA
from scenario.cloud import api, page, settings
from scenario.formula import pillars
from scenario.lab import Lab
from scenario.stage import wait_whole
from scenario.wait import until

_SECONDS = 600
_APIS = {
    "identity": "api('keystone.wsgi.api')",
    "placement": "api('placement.wsgi.api')",
    "image": "api('glance.wsgi.api')",
    "compute": "api('nova.wsgi.osapi_compute')",
    "network": "neutron",
}
_MANAGED = {
    "keystone": "keystone.conf",
    "placement": "placement.conf",
    "glance": "glance-api.conf",
    "nova": "nova.conf",
}
_WORKERS = ("nova-conductor", "nova-scheduler")
_DATABASES = ("keystone", "placement", "glance", "nova_api", "nova", "nova_cell0")
# From a chroot, because Debian's package would start a service on this machine.
_RABBITMQ = """mount --bind /dev "$0/dev" && mount -t proc proc "$0/proc" && mount -t tmpfs state "$0/tmp" &&
echo 127.0.0.1 localhost >"$0/etc/hosts" &&
exec chroot "$0" env -i PATH=/usr/bin HOME=/tmp LANG=C.UTF-8 RABBITMQ_NODENAME=rabbit@localhost \
RABBITMQ_MNESIA_BASE=/tmp/data RABBITMQ_LOGS=- RABBITMQ_LOG_BASE=/tmp RABBITMQ_ENABLED_PLUGINS_FILE=/tmp/none \
RABBITMQ_SERVER_ADDITIONAL_ERL_ARGS='+S 1:1 +sbwt none' /usr/lib/rabbitmq/bin/rabbitmq-server"""


class Plane:
    """Its folder has the configuration, the logs, and in `bin` the commands of an operator."""

    def __init__(self, lab: Lab, folder: Path, pools: str) -> None:
        self.lab, self.folder, self.pools = lab, folder, pools
        self._processes: dict[str, subprocess.Popen] = {}
        self._environment = {
            "PATH": f"{folder}/bin:{NOVA}:/usr/sbin:/usr/bin:/sbin:/bin",
            "HOME": str(folder),
            **{f"OS_{service.upper()}_CONFIG_DIR": str(folder) for service in _MANAGED},
        }

    def type(self, script: str) -> str:
        """Run commands as on a controller, and return their output."""
        argv = self.lab.inside(["sh", "-ec", script])
        done = subprocess.run(argv, env=self._environment, capture_output=True, text=True, timeout=_SECONDS)
        assert done.returncode == 0, (
            f"{script}: exit {done.returncode}: {done.stdout[-2000:]}{done.stderr[-2000:]}"
        )
        return done.stdout

    def ask(self, method: str, service: str, path: str, body: dict | bytes | None = None) -> dict:
        """Return the answer to a request of the administrator."""
        with network.threads(self.lab) as thread:
            token = (
                thread.submit(api.request, "POST", "identity", "/auth/tokens", "", api.LOGIN).result().token
            )
            answer = thread.submit(api.request, method, service, path, token, body).result()
        assert answer.is_good, f"{method} {path}: {answer}; see the logs in {self.folder}"
        return answer.body

    def install(self) -> None:
        """Write the files, and make the tables as the page says."""
        shutil.rmtree(self.folder, ignore_errors=True)
        for name in ("bin", *settings.COMPUTES):
            (self.folder / name).mkdir(parents=True)
        settings.write(self.folder, self.pools, self.lab.pillar["vips"])
        shutil.copy(NOVA.parent / "etc/nova/api-paste.ini", self.folder)
        for service, file in _MANAGED.items():
            self._command(
                f"{service}-manage", f"{NOVA}/{service}-manage", f"--config-file={self.folder / file}"
            )
        account = (f"OS_{key.upper()}={value}" for key, value in settings.ADMIN.items())
        self._command(
            "openstack", "env", "no_proxy=*", "OS_COMPUTE_API_VERSION=2.37", *account, f"{NOVA}/openstack"
        )
        self.type(page.block("The tables", "sh", self.lab.pillar["vips"]))
        url = settings.ENDPOINTS["identity"]
        self.type(
            "keystone-manage fernet_setup --keystone-user root --keystone-group root\n"
            f"keystone-manage bootstrap --bootstrap-password {settings.ADMIN['password']}"
            f" --bootstrap-internal-url {url} --bootstrap-public-url {url}"
        )

    def start(self) -> None:
        """Start all, and add what a first boot needs."""
        self._spawn(
            "rabbitmq", "sh", "-c", _RABBITMQ, str(chroots.with_packages("bookworm", ["rabbitmq-server"]))
        )
        self._start_apis()
        for kind in _APIS.keys() - {"identity"}:
            service = self.ask("POST", "identity", "/services", {"service": {"type": kind}})["service"]["id"]
            endpoint = {"service_id": service, "interface": "public", "url": settings.ENDPOINTS[kind]}
            self.ask("POST", "identity", "/endpoints", {"endpoint": endpoint})
        self._start_workers()
        for host in settings.COMPUTES:
            self._spawn(host, "nova-compute", "--config-file=nova.conf", f"--config-file={host}.conf")
        self._wait(
            lambda: len(self.ask("GET", "placement", "/resource_providers")["resource_providers"]) == 2,
            "the computes",
        )
        self.type("nova-manage cell_v2 discover_hosts")
        flavor = {"id": api.FLAVOR, "name": api.FLAVOR, "ram": 64, "vcpus": 1, "disk": 1}
        self.ask("POST", "compute", "/flavors", {"flavor": flavor})
        image = {"id": api.IMAGE, "name": "blank", "disk_format": "raw", "container_format": "bare"}
        self.ask("POST", "image", "/v2/images", image)
        self.ask("PUT", "image", f"/v2/images/{api.IMAGE}/file", bytes(1024))

    def use(self, pools: str) -> None:
        """Restart what has a database with other pools. The computes have none."""
        if pools != self.pools:
            self.pools = pools
            self.stop(*_APIS, *_WORKERS)
            settings.write(self.folder, pools, self.lab.pillar["vips"])
            self._start_apis()
            self._start_workers()

    def restart_nova(self) -> None:
        """Restart Nova's services one by one. As with two controllers, another one serves before each ends."""
        for name in _WORKERS:
            old = self._processes.pop(name)
            # So it ends with the others if its successor does not start.
            self._processes[f"old {name}"] = old
            starts = self._starts(name)
            self._spawn(name, name, "--config-file=nova.conf")
            self._wait(lambda name=name, starts=starts: self._starts(name) > starts, "Nova's services")
            os.kill(_children(old.pid)[0], signal.SIGTERM)
            old.wait(_SECONDS)
            del self._processes[f"old {name}"]
        # gunicorn keeps the port, and its old worker finishes the requests that it has.
        (gunicorn,) = _children(self._processes["compute"].pid)
        (worker,) = _children(gunicorn)
        os.kill(gunicorn, signal.SIGHUP)
        self._wait(lambda: worker not in _children(gunicorn), "the workers of Nova's API")

    def stop(self, *names: str) -> None:
        """End some processes, or all."""
        for process in map(self._processes.pop, names or list(self._processes)):
            with contextlib.suppress(ProcessLookupError):
                os.killpg(process.pid, signal.SIGKILL)
            process.wait()

    def _start_apis(self) -> None:
        how = (
            "--threads=16",
            "--timeout=300",
            "--graceful-timeout=300",
            "--keep-alive=0",
            "--no-control-socket",
        )
        for kind, application in _APIS.items():
            address = urllib.parse.urlsplit(settings.ENDPOINTS[kind]).netloc
            path = f"--pythonpath={Path(__file__).parents[2]}"
            self._spawn(
                kind, "gunicorn", *how, f"--bind={address}", path, f"scenario.cloud.wsgi:{application}"
            )
        with network.threads(self.lab) as thread:
            self._wait(
                lambda: all(thread.submit(api.request, "GET", kind, "/").result().status for kind in _APIS),
                "the APIs",
            )

    def _start_workers(self) -> None:
        for name in _WORKERS:
            self._spawn(name, name, "--config-file=nova.conf")

    def _starts(self, name: str) -> int:
        return (
            (self.folder / f"{name}.log")
            .read_text(errors="replace")
            .count(f"Starting {name.removeprefix('nova-')} node")
        )

    def _wait(self, is_ready: Callable[[], object], what: str) -> None:
        def ready() -> object:
            for name, process in self._processes.items():
                assert process.poll() is None, f"{name} has ended; see {self.folder}/{name}.log"
            return is_ready()

        until(ready, _SECONDS, f"{what} do not start; see the logs in {self.folder}", 1)

    def _spawn(self, name: str, *argv: str) -> None:
        # With process ids of its own, all that it starts ends with it; and it ends with this process.
        bound = ("setpriv", "--pdeathsig=KILL", "unshare", "--pid", "--kill-child", "--mount-proc")
        with (self.folder / f"{name}.log").open("ab") as log:
            self._processes[name] = subprocess.Popen(
                self.lab.inside([*bound, *argv]),
                env=self._environment,
                cwd=self.folder,
                stdin=subprocess.DEVNULL,
                stdout=log,
                stderr=log,
                start_new_session=True,
            )

    def _command(self, name: str, *argv: str) -> None:
        path = self.folder / "bin" / name
        path.write_text(f'#!/bin/sh\nexec {shlex.join(self.lab.inside(argv))} "$@"\n')
        path.chmod(0o755)


def _children(pid: int) -> list[int]:
    found = subprocess.run(["pgrep", f"--parent={pid}"], capture_output=True, text=True, check=False)
    return [int(child) for child in found.stdout.split()]


@contextlib.contextmanager
def running(
    lab: Lab, folder: Path, say: Callable[[str], object], pools: str = settings.DEFAULT
) -> Iterator[Plane]:
    """Give a new cloud, on databases that the page's presets have made. What they held is lost."""
    plane = Plane(lab, folder, pools)
    with pillars.saying(lab, page.pillar()):
        say("The presets make the databases")
        drops = "".join(f"DROP DATABASE IF EXISTS {name};" for name in _DATABASES)
        lab.ask(wait_whole(lab).home("db-server"), f"mysql -e '{drops}'", timeout=_SECONDS)
        deployed = lab.runner("deploy")
        assert deployed["result"] == "ok", deployed
        say("The services make their tables")
        plane.install()
        try:
            say("The services start")
            plane.start()
            yield plane
        finally:
            plane.stop()
