"""ocf:hadb:filesystem on an ext4 image of its own."""

from __future__ import annotations

import signal
import subprocess
import threading
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import measured
import pytest
from agent_chroot import (
    AGENTS,
    ARGS,
    GENERIC,
    NOT_RUNNING,
    SUCCESS,
    Agents,
    ProcessSpace,
    environment,
    loop_device,
    wait_until,
)

from documents import ROOT

pytestmark = pytest.mark.timed


class Mounted(Agents):
    """An ext4 image on a loop device, with a mount namespace in which the agent mounts it."""

    def __init__(self, directory: Path) -> None:
        self.device = loop_device(directory / "image", 2**24)
        subprocess.run(["mkfs.ext4", "-q", self.device], check=True)
        super().__init__("trixie", directory, ProcessSpace())
        self.environment["HADB_LIB"] = str(AGENTS)
        self.environment["HADB_CODE"] = str(ROOT / "_utils")
        measured.count_agents(self.bin, ROOT)
        self.mount_point = directory / "dbmnt"
        self.parameters = {"device": self.device, "directory": str(self.mount_point), "fstype": "ext4"}

    # The agent runs on this machine: a chroot would hide what the agent mounts from the next action.
    def run(self, argv: Any, env: Any = None) -> subprocess.CompletedProcess[str]:
        assert self.space
        return subprocess.run(
            [*self.space.enter, *argv],
            env={**self.environment, **(env or {})},
            stdin=subprocess.DEVNULL,
            capture_output=True,
            text=True,
            timeout=120,
        )

    def act(self, agent: str, action: str, parameters: Any, **meta: Any) -> subprocess.CompletedProcess[str]:
        return self.run([str(AGENTS / agent), action], environment(agent, parameters, **meta))

    def does(self, action: str, **meta: int) -> int:
        return self.act("filesystem", action, self.parameters, **meta).returncode

    def inside(self, *argv: str) -> subprocess.Popen[bytes]:
        """Begin a command in the namespace."""
        assert self.space
        return subprocess.Popen([*self.space.enter, *argv], stdin=subprocess.DEVNULL)

    def sleeper(self, script: str) -> subprocess.Popen[bytes]:
        """Begin a shell script, and return once it runs `$SLEEP`. `$M` is the mount point, `$D` its parent."""
        ready = self.directory / "ready"
        ready.unlink(missing_ok=True)
        sleep = self.directory / "sleep"
        sleep.write_text(f"#!/bin/sh\n: >{ready}\nexec sleep 1000\n")
        sleep.chmod(0o755)
        variables = [f"M={self.mount_point}", f"D={self.directory}", f"SLEEP={sleep}"]
        process = self.inside("env", *variables, "sh", "-ec", script)
        wait_until(lambda: ready.exists() or process.poll() is not None, 30)
        assert ready.exists()
        return process

    def is_free(self) -> bool:
        """Return whether the kernel has closed the filesystem."""
        return not Path("/sys/fs/ext4", Path(self.device).name).exists()


@pytest.fixture
def mounted(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Mounted]:
    made = Mounted(tmp_path_factory.mktemp("mounted"))
    yield made
    assert made.space
    made.space.close()
    subprocess.run(["losetup", "--detach", made.device], check=True)


@pytest.fixture(params=("bookworm", "trixie"))
def agents(request: pytest.FixtureRequest, tmp_path: Path) -> Agents:
    return Agents(request.param, tmp_path)


def test_a_filesystem_is_mounted_watched_and_unmounted(mounted: Mounted) -> None:
    assert mounted.does("monitor", interval=0) == NOT_RUNNING
    assert mounted.does("stop") == SUCCESS
    assert mounted.does("start") == mounted.does("start") == SUCCESS
    assert mounted.does("monitor") == mounted.does("monitor", depth=20) == SUCCESS
    assert mounted.said() == ""
    assert mounted.does("stop") == mounted.does("stop") == SUCCESS
    assert mounted.does("monitor") == NOT_RUNNING


def test_ocf_tester_passes_filesystem(mounted: Mounted, agents: Agents) -> None:
    tested = agents.tested("filesystem", mounted.parameters)
    assert tested.returncode == 0, tested.stdout


def test_a_filesystem_without_its_device_is_no_error_of_a_probe(mounted: Mounted) -> None:
    mounted.parameters["device"] = "/dev/vg-db/data"
    assert mounted.does("monitor", interval=0) == NOT_RUNNING
    assert mounted.does("stop") == SUCCESS
    assert mounted.does("start", timeout=1000) == GENERIC


def test_a_read_only_filesystem_fails_at_every_depth(mounted: Mounted) -> None:
    assert mounted.does("start") == SUCCESS
    mounted.run(["mount", "-o", "remount,ro", str(mounted.mount_point)])
    assert mounted.does("monitor") == GENERIC
    mounted.parameters["options"] = "noatime,ro"
    assert mounted.does("monitor") == mounted.does("monitor", depth=20) == SUCCESS
    assert mounted.does("stop") == SUCCESS


def test_an_ext4_that_finds_itself_damaged_is_written_no_more(mounted: Mounted) -> None:
    """Its superblock, made by mkfs.ext4 as it is, says `continue`."""
    assert mounted.does("start") == SUCCESS
    trigger = f"echo damaged >/sys/fs/ext4/{Path(mounted.device).name}/trigger_fs_error"
    assert mounted.run(["sh", "-c", trigger]).returncode == 0
    assert mounted.does("monitor") == GENERIC
    assert mounted.does("stop") == SUCCESS


@pytest.mark.parametrize("depth", [0, 20])
def test_a_failed_filesystem_that_is_listed_as_rw_fails(mounted: Mounted, depth: int) -> None:
    """As Linux 6.1 and 6.12 show it."""
    assert mounted.does("start") == mounted.does("monitor", depth=depth) == SUCCESS
    Path("/sys/fs/ext4", Path(mounted.device).name, "trigger_fs_error").write_text("damaged")
    (mounted.directory / "mounts").write_text(f"{mounted.device} {mounted.mount_point} ext4 rw,relatime 0 0\n")
    mounted.environment["HADB_MOUNTS"] = str(mounted.directory / "mounts")
    assert mounted.does("monitor", depth=depth) == mounted.does("start") == GENERIC
    assert (mounted.directory / "state/volume-failed").exists()
    assert mounted.does("stop") == SUCCESS
    assert not (mounted.directory / "state/volume-failed").exists()


def test_depth_0_asks_the_journal(mounted: Mounted) -> None:
    """A failed ext4 of Linux 6.1 lets a block be overwritten in the cache. It refuses to cut a file."""
    assert mounted.does("start") == SUCCESS
    file = str(mounted.mount_point / ".hadb-monitor")
    mounted.run(["truncate", "--size=1M", file])
    assert mounted.does("monitor") == SUCCESS
    assert int(mounted.run(["stat", "--format=%s", file]).stdout) < 1 << 20


def test_at_depth_0_a_pause_is_no_failure_and_holds_one_write(mounted: Mounted) -> None:
    assert mounted.does("start") == SUCCESS
    mounted.run(["fsfreeze", "--freeze", str(mounted.mount_point)])
    try:
        assert [mounted.does("monitor") for _ in range(3)] == [SUCCESS] * 3
        assert mounted.run(["sh", "-c", "cat /proc/[0-9]*/comm"]).stdout.split().count("dd") == 1
    finally:
        mounted.run(["fsfreeze", "--unfreeze", str(mounted.mount_point)])
    assert mounted.does("monitor") == mounted.does("stop") == SUCCESS


@pytest.mark.parametrize(
    ("pause", "timeout", "is_given_up", "reason"),
    [(4, 60_000, False, ""), (600, 6000, False, "takes longer than 3 s"), (600, 600_000, True, "failed")],
)
def test_a_deep_monitor_waits_for_a_pause_until_its_time_is_up_or_the_luns_are_given_up(
    mounted: Mounted, pause: int, timeout: int, is_given_up: bool, reason: str
) -> None:
    assert mounted.does("start") == SUCCESS
    if is_given_up:
        (mounted.directory / "state/storage-given-up").touch()
    unfreeze = ["fsfreeze", "--unfreeze", str(mounted.mount_point)]
    mounted.run(["fsfreeze", "--freeze", str(mounted.mount_point)])
    end_of_pause = threading.Timer(pause, mounted.run, [unfreeze])
    end_of_pause.start()
    try:
        done = mounted.act("filesystem", "monitor", mounted.parameters, depth=20, timeout=timeout)
    finally:
        end_of_pause.cancel()
        mounted.run(unfreeze)
    said = f"ocf-exit-reason:writing to {mounted.mount_point} {reason}\n"
    assert (done.returncode, done.stderr) == ((GENERIC, said) if reason else (SUCCESS, ""))


def test_a_write_protected_device_is_mounted_only_where_that_is_meant(mounted: Mounted) -> None:
    subprocess.run(["blockdev", "--setro", mounted.device], check=True)
    try:
        assert (mounted.does("start"), mounted.does("monitor")) == (GENERIC, NOT_RUNNING)
        mounted.parameters["options"] = "ro"
        assert mounted.does("start") == mounted.does("stop") == SUCCESS
    finally:
        subprocess.run(["blockdev", "--setrw", mounted.device], check=True)


def test_a_stop_without_a_device_touches_no_other_filesystem(mounted: Mounted) -> None:
    """Neither the volume, once inactive, nor /dev/root, which many kernels call their root, exists by its name."""
    other = mounted.directory / "other"
    other.mkdir()
    mounted.run(["mount", "-t", "tmpfs", "tmpfs", str(other)])
    user = mounted.inside("sh", "-c", f"cd {other}; exec sleep 1000")
    (mounted.directory / "mounts").write_text(f"/dev/root / ext4 rw 0 0\n/dev/gone {other} ext4 rw 0 0\n")
    mounted.environment["HADB_MOUNTS"] = str(mounted.directory / "mounts")
    mounted.parameters["device"] = "/dev/db-vg/db-vol"
    assert mounted.does("stop") == SUCCESS
    assert mounted.does("monitor") == NOT_RUNNING
    assert str(other) in mounted.run(["cat", "/proc/mounts"]).stdout
    assert user.poll() is None


def test_on_its_own_directory_a_device_that_the_kernel_lost_is_the_volume(mounted: Mounted) -> None:
    (mounted.directory / "mounts").write_text(
        f"/dev/mapper/db--vg-db--vol {mounted.mount_point} ext4 rw 0 0\n"
    )
    mounted.environment["HADB_MOUNTS"] = str(mounted.directory / "mounts")
    mounted.parameters["device"] = "/dev/db-vg/db-vol"
    mounted.mount_point.mkdir(exist_ok=True)
    assert mounted.does("monitor") == SUCCESS


def test_a_full_filesystem_is_no_failure(mounted: Mounted) -> None:
    assert mounted.does("start") == SUCCESS
    full = mounted.run(["dd", "if=/dev/zero", f"of={mounted.mount_point}/filler", "bs=4096"])
    assert "No space left" in full.stderr
    assert mounted.does("monitor") == mounted.does("monitor", depth=20) == SUCCESS


def test_a_write_that_fails_or_never_ends_is_seen(mounted: Mounted) -> None:
    assert mounted.does("start") == SUCCESS
    mounted.fake("dd", "#!/bin/sh\necho 'dd: error: Input/output error' >&2\nexit 1\n")
    assert mounted.does("monitor", depth=20) == GENERIC
    mounted.fake("dd", f"#!/bin/sh\necho $$ >{mounted.directory}/dd\nexec sleep 1000\n")
    hung = mounted.act("filesystem", "monitor", mounted.parameters, depth=20, timeout=2000)
    assert hung.returncode == GENERIC and "takes longer than 1 s" in hung.stderr
    wait_until(lambda: mounted.run(["test", "-e", f"/proc/{int(mounted.said('dd'))}/exe"]).returncode)


@pytest.mark.parametrize("trap", ["", "trap '' TERM; "])
def test_processes_in_the_filesystem_do_not_hold_up_its_stop(mounted: Mounted, trap: str) -> None:
    assert mounted.does("start") == SUCCESS
    command = f"{trap}cd $M; exec $SLEEP"
    held_open = f"{trap}exec 7>$M/open; exec $SLEEP"
    users = [mounted.sleeper(script) for script in (command, held_open)]
    bystander = mounted.inside("sleep", "1000")
    assert mounted.does("stop") == SUCCESS
    assert [user.wait() for user in users] == [-(signal.SIGKILL if trap else signal.SIGTERM)] * 2
    assert bystander.poll() is None


def test_what_the_kernel_holds_is_never_unmounted_lazily(mounted: Mounted) -> None:
    assert mounted.does("start") == SUCCESS
    inner = mounted.mount_point / "inner"
    mounted.run(["truncate", "--size=1M", str(inner)])
    loop = mounted.run(["losetup", "--find", "--show", str(inner)]).stdout.strip()
    try:
        assert mounted.does("stop", timeout=4000) == GENERIC
        assert mounted.does("monitor") == SUCCESS
    finally:
        mounted.run(["losetup", "--detach", loop])
    wait_until(lambda: mounted.does("stop") == SUCCESS)


def test_a_device_mounted_elsewhere_is_refused_and_freed_by_a_stop(mounted: Mounted) -> None:
    elsewhere = mounted.directory / "elsewhere"
    elsewhere.mkdir()
    mounted.run(["mount", mounted.device, str(elsewhere)])
    assert mounted.does("start") == GENERIC
    assert mounted.does("stop") == SUCCESS
    assert mounted.device not in mounted.run(["cat", "/proc/mounts"]).stdout


def test_another_filesystem_on_the_mount_point_is_left_alone(mounted: Mounted) -> None:
    mounted.mount_point.mkdir()
    mounted.run(["mount", "-t", "tmpfs", "tmpfs", str(mounted.mount_point)])
    assert mounted.does("monitor", interval=0) == NOT_RUNNING
    assert mounted.does("start") == GENERIC
    assert mounted.does("stop") == SUCCESS
    assert f"tmpfs {mounted.mount_point} " in mounted.run(["cat", "/proc/mounts"]).stdout


def test_a_mount_point_that_is_a_symbolic_link_is_refused(mounted: Mounted) -> None:
    (mounted.directory / "real").mkdir()
    mounted.mount_point.symlink_to("real")
    # Not CONFIGURED: the other node may have a directory there, and has to be tried.
    assert mounted.does("start") == ARGS
    assert mounted.device not in mounted.run(["cat", "/proc/mounts"]).stdout


@pytest.mark.parametrize("plant", ["ln -s {outside}", "ln -s {outside}.new", "mkfifo", "mkdir"])
def test_a_plant_under_the_monitors_file_name_is_neither_written_to_nor_a_failure(mounted: Mounted, plant: str) -> None:
    outside = mounted.mount_point.with_name("of-root")
    outside.write_text("precious")
    assert mounted.does("start") == SUCCESS
    assert mounted.run([*plant.format(outside=outside).split(), f"{mounted.mount_point}/.hadb-monitor"]).returncode == 0
    assert mounted.does("monitor", depth=20) == SUCCESS
    assert [path.read_text() for path in outside.parent.glob("of-root*")] == ["precious"]
    assert mounted.does("stop") == SUCCESS


def python(code: str) -> str:
    """Return a script that runs this code, and then sleeps in the same process."""
    modules = "import ctypes, os, socket, threading, time; libc = ctypes.CDLL(None); M = os.environ['M']"
    sleep = "open(os.environ['D'] + '/ready', 'w').close(); time.sleep(1000)"
    return f'exec /usr/bin/python3 -c "{modules}\n{code}\n{sleep}"'


# A mount namespace can only be pinned from an older one. Kernels number them by CPU, so both are made on one.
PINNED = """taskset -pc 0 $$ >/dev/null; exec unshare -m sh -ec '
touch $D/pin; unshare --mount=$D/pin true; {}; exec $SLEEP'"""
COPIES = {
    "private": "exec unshare -m $SLEEP",
    "container": """mkdir $M/sub $D/root; exec unshare -mpf sh -ec '
        mount --rbind / $D/root; mount -t tmpfs none $D/root/mnt; mkdir "$D/root/mnt/a b"
        mount --bind $M/sub "$D/root/mnt/a b"; cd $D/root; pivot_root . root; mount -t proc proc /proc
        umount -l /root; mount --bind /dev/null /usr/bin/umount; exec $SLEEP'""",
    "chrooted": "mkdir $D/root; exec unshare -m sh -ec 'mount --bind / $D/root; "
    "mount --bind $D $D/root$D; exec chroot $D/root $SLEEP'",
    "thread": python(
        "made = threading.Event()\n"
        "def own(): libc.unshare(0x20000); made.set(); time.sleep(1000)\n"
        "threading.Thread(target=own).start(); made.wait()"
    ),
    "pinned by a mount": PINNED.format(":"),
    "pinned by a descriptor": PINNED.format("exec 7<$D/pin; umount -l $D/pin"),
    "locked": "exec unshare -Urm $SLEEP",
    "covered": "exec unshare -m sh -ec 'mount -t tmpfs none $M; exec $SLEEP'",
    "covered often": "exec unshare -m sh -ec 'for n in 1 2 3 4 5 6; do mount -t tmpfs $n $M; done; exec $SLEEP'",
    # A FUSE mount whose server never answers stands for a dead NFS server.
    "dead submount": python(
        "os.mkdir(M + '/sub'); fuse = os.open('/dev/fuse', os.O_RDWR)\n"
        "options = b'fd=%d,rootmode=40000,user_id=0,group_id=0' % fuse\n"
        "assert not libc.mount(b'dead', M.encode() + b'/sub', b'fuse', 0, options); os.open(M + '/sub', os.O_PATH)"
    ),
    "submount": "mkdir $M/sub; mount -t tmpfs none $M/sub; cd $M/sub; exec $SLEEP",
}
USERS = {
    "of a copy": "mkdir $D/b; exec unshare -m sh -ec 'mount --bind $M $D/b; cd $D/b; exec $SLEEP'",
    "after a lazy unmount": "exec 7>$M/open; umount -l $M; exec $SLEEP",
    "of a mapping": python(
        "file = os.open(M + '/f', os.O_RDWR | os.O_CREAT); libc.mmap(None, 4096, 1, 1, file, 0); os.close(file)"
    ),
    "of a socket": python("bound = socket.socket(socket.AF_UNIX); bound.bind(M + '/socket')"),
    "of a locked bind": "mkdir $D/b; exec unshare -m sh -ec 'mount --bind $M $D/b; exec unshare -Urm $SLEEP'",
}


@pytest.mark.parametrize("copy", COPIES)
def test_a_copy_or_submount_is_removed_and_its_process_survives(mounted: Mounted, copy: str) -> None:
    mounted.mount_point.mkdir(mode=0o710)
    assert mounted.does("start") == SUCCESS
    process = mounted.sleeper(COPIES[copy])
    mounted.run(["umount", str(mounted.mount_point)])
    assert not mounted.is_free(), "an unmount alone is not enough"
    assert mounted.does("stop", timeout=20000) == SUCCESS
    assert mounted.is_free() and process.poll() is None
    assert mounted.mount_point.stat().st_mode & 0o777 == 0o710


@pytest.mark.parametrize("user", USERS)
def test_a_user_that_no_unmount_removes_is_ended(mounted: Mounted, user: str) -> None:
    assert mounted.does("start") == SUCCESS
    process, bystander = mounted.sleeper(USERS[user]), mounted.sleeper("exec unshare -m $SLEEP")
    assert mounted.does("stop", timeout=20000) == SUCCESS
    assert mounted.is_free() and process.wait(30) == -signal.SIGTERM and bystander.poll() is None


def test_a_locked_copy_outlives_a_user_that_has_to_be_killed(mounted: Mounted) -> None:
    assert mounted.does("start") == SUCCESS
    locked, user = mounted.sleeper(COPIES["locked"]), mounted.sleeper("trap '' TERM; cd $M; exec $SLEEP")
    assert mounted.does("stop") == SUCCESS
    assert (mounted.is_free(), user.wait(30), locked.poll()) == (True, -signal.SIGKILL, None)


def test_an_ordinary_stop_starts_no_interpreter(mounted: Mounted) -> None:
    mounted.fake("python3", f"#!/bin/sh\necho started >{mounted.directory}/python\nexit 1\n")
    assert mounted.does("start") == mounted.does("stop") == SUCCESS
    assert mounted.said("python") == ""
    assert mounted.does("start") == SUCCESS
    mounted.sleeper(COPIES["private"])
    assert (mounted.does("stop"), mounted.said("python")) == (GENERIC, "started\n")


def test_the_original_of_a_shared_bind_below_the_volume_stays_mounted(mounted: Mounted) -> None:
    assert mounted.does("start") == SUCCESS
    mounted.sleeper("""mkdir $D/outer $M/bound; mount -t tmpfs --make-shared none $D/outer
        mkdir $D/outer/inner; mount -t tmpfs none $D/outer/inner; mount --rbind $D/outer $M/bound; exec $SLEEP""")
    assert mounted.does("stop") == SUCCESS
    assert mounted.is_free() and "/outer/inner " in mounted.run(["cat", "/proc/mounts"]).stdout


def test_another_namespaces_own_mount_on_the_directory_stays(mounted: Mounted) -> None:
    mounted.mount_point.mkdir()
    mounted.sleeper(
        "exec unshare -m sh -ec 'mount -t tmpfs theirs $M; echo $$ >$D/other; exec $SLEEP'",
    )
    assert mounted.does("start") == SUCCESS
    mounted.sleeper(COPIES["locked"])
    assert mounted.does("stop") == SUCCESS
    assert "theirs " in mounted.run(["cat", f"/proc/{int(mounted.said('other'))}/mounts"]).stdout


def test_a_daemon_of_the_cluster_is_named_and_not_ended(mounted: Mounted) -> None:
    assert mounted.does("start") == SUCCESS
    daemon = mounted.sleeper(python("libc.prctl(15, b'corosync'); os.chdir(M)"))
    stop = mounted.act("filesystem", "stop", mounted.parameters, timeout=6000)
    assert stop.returncode == GENERIC and "(corosync)" in stop.stderr and daemon.poll() is None


def test_a_stop_fails_while_the_kernel_holds_a_filesystem_without_a_mount(mounted: Mounted) -> None:
    assert mounted.does("start") == SUCCESS
    inner = mounted.mount_point / "inner"
    mounted.run(["truncate", "--size=1M", str(inner)])
    loop = mounted.run(["losetup", "--find", "--show", str(inner)]).stdout.strip()
    try:
        mounted.run(["umount", "--lazy", str(mounted.mount_point)])
        stop = mounted.act("filesystem", "stop", mounted.parameters, timeout=6000)
        assert stop.returncode == GENERIC and "held by the kernel" in stop.stderr
    finally:
        mounted.run(["losetup", "--detach", loop])


@pytest.mark.parametrize(("name", "is_ours"), [("db--vg-backup", True), ("db--vg--2-backup", False)])
@pytest.mark.parametrize("use", ["mount $V $M; cd $M", "exec 7<$V"], ids=["mounted", "read"])
def test_the_lvm_agent_frees_each_volume_of_its_group_and_no_other(
    mounted: Mounted, use: str, name: str, is_ours: bool
) -> None:
    """The loop device stands for a snapshot, which the stand-in for vgchange closes once its user has ended."""
    here = mounted.directory
    for folder in ("block/dm-3/dm", "mapper", "dbmnt"):
        (here / folder).mkdir(parents=True)
    (here / "block/dm-3/dm/name").write_text("db--vg-backup\n")
    (here / "block/dm-3/dm/uuid").write_text("LVM-0\n")
    (here / "mapper" / name).symlink_to(mounted.device)
    mounted.environment |= {"HADB_SYS_BLOCK": f"{here}/block", "HADB_DEV": str(here)}
    mounted.fake("vgchange", f"#!/bin/sh\n[ -e /proc/$(cat {here}/user)/exe ] || rm -r {here}/block/dm-3\n")
    user = mounted.sleeper(f"V={mounted.device}; {use}; echo $$ >$D/user; exec $SLEEP")
    stop = mounted.act("lvm", "stop", {"vgname": "db-vg", "lvname": "db-vol"}, timeout=8000)
    if is_ours:
        assert (stop.returncode, user.wait(30), mounted.is_free()) == (SUCCESS, -signal.SIGTERM, True)
    else:
        assert (stop.returncode, user.poll()) == (GENERIC, None)
