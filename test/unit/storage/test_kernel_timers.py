"""What hadb reads from sysfs about watchdogs and paths.

The lab has only softdog and iSCSI. The other files are laid out as the drivers of Linux 6.1 define them.
"""

import pytest

from hadb_core.effects import block, transport, watchdog

PLAIN = {"software": False, "nowayout": False, "no_reset": "", "holder": ""}
PLAIN |= dict.fromkeys(("pretimeout", "min_timeout", "max_timeout"), 0)
FIRST, IPMI = "sys/class/watchdog/watchdog0", "sys/module/ipmi_watchdog/parameters"
IPMI_DEFAULTS = {"action": "reset", "preaction": "pre_none", "pretimeout": 0, "nowayout": "N"}


def lay_out(folder, values):
    for name, value in values.items():
        (folder / name).parent.mkdir(parents=True, exist_ok=True)
        (folder / name).write_text(f"{value}\n")


def modprobe(options=""):
    return lambda *_, **__: {
        "retcode": 0,
        "stdout": f"insmod /lib/modules/softdog.ko {options}",
        "stderr": "",
    }


@pytest.fixture
def root(tmp_path, monkeypatch):
    monkeypatch.setattr(watchdog, "ROOT", tmp_path)
    lay_out(tmp_path, {"dev/watchdog": ""})
    return tmp_path


@pytest.mark.parametrize(
    ("folder", "values", "expected"),
    [
        (FIRST, {"identity": "iTCO_wdt", "nowayout": 0, "options": "0x8180"}, {}),
        (FIRST, {"identity": "Software Watchdog", "nowayout": 1}, {"software": True, "nowayout": True}),
        (FIRST, {"dev": "253:0"}, {"software": True}),
        (FIRST, {"device/uevent": ""}, {}),
        (FIRST, {"identity": "HPE iLO2+ HW Watchdog Timer", "pretimeout": 9}, {"pretimeout": 9}),
        (FIRST, {"identity": "iamt_wdt", "min_timeout": 120},
         {"no_reset": "(iamt_wdt) only raises an alarm", "min_timeout": 120}),
        (FIRST, {"identity": "mlx-wdt-aux", "options": "0x8580"}, {"no_reset": "(mlx-wdt-aux) only raises an alarm"}),
        (IPMI, IPMI_DEFAULTS, {}),
        (IPMI, IPMI_DEFAULTS | {"action": "none", "nowayout": "Y"},
         {"no_reset": "(ipmi_watchdog) has action=none", "nowayout": True}),
        (IPMI, IPMI_DEFAULTS | {"pretimeout": 8}, {}),
        (IPMI, IPMI_DEFAULTS | {"pretimeout": 8, "preaction": "pre_nmi"}, {"pretimeout": 8}),
        (FIRST, {}, {"no_reset": "has a driver that does not say what it does"}),
    ],
)  # fmt: skip
def test_a_watchdog_is_known_by_its_driver(root, folder, values, expected):
    lay_out(root / folder, values)
    assert watchdog.described(modprobe(), "/dev/watchdog") == PLAIN | expected
    assert watchdog.described(modprobe(), "/dev/watchdog1") is None


@pytest.mark.parametrize(
    ("values", "links", "expected"),
    [
        ({"identity": "iTCO_wdt"}, {"device/driver/module": "sys/module/iTCO_wdt"}, ["iTCO_wdt"]),
        ({"identity": "built in", "device/driver/bind": ""}, {}, []),
        ({"identity": "Software Watchdog"}, {}, ["softdog"]),
        ({"identity": "NCT6776 Watchdog"}, {}, ["iTCO_wdt", "w83627hf_wdt"]),
        ({}, {}, ["iTCO_wdt", "ipmi_watchdog", "w83627hf_wdt"]),
    ],
)
def test_the_modules_that_make_a_watchdog_are_found(root, values, links, expected):
    loaded = ("iTCO_wdt", "softdog", "w83627hf_wdt", "ipmi_watchdog", "ext4")
    lay_out(root / "sys/module", {f"{name}/initstate": "live" for name in loaded})
    lay_out(root / FIRST, values)
    for name, target in links.items():
        (root / FIRST / name).parent.mkdir(parents=True)
        (root / FIRST / name).symlink_to(root / target)
    assert watchdog.modules("/dev/watchdog") == expected
    assert watchdog.modules("/dev/watchdog1") == []


@pytest.mark.parametrize(
    ("options", "resets"), [("", True), ("soft_noboot=1", False), ("soft_noboot=0", True)]
)
def test_softdog_is_judged_before_it_is_loaded(root, options, resets):
    assert (watchdog.described(modprobe(options), "/dev/watchdog-softdog")["no_reset"] == "") == resets


@pytest.mark.parametrize(("program", "holder"), [("systemd", "systemd"), ("sbd", "")])
def test_who_has_a_watchdog_open_under_its_other_name_is_found(root, program, holder):
    lay_out(root, {"proc/1/comm": program, "proc/1/fd/0": ""})
    (root / "proc/1/fd/9").symlink_to("/dev/watchdog0")
    assert watchdog.described(modprobe(), "/dev/watchdog")["holder"] == holder


def iscsi(interval=5, timeout=5, recovery=5):
    session, connection = "iscsi_session/session1", "connection1:0/iscsi_connection/connection1:0"
    pings = {f"{connection}/recv_tmo": interval, f"{connection}/ping_tmo": timeout}
    return "session1", {**pings, f"{session}/recovery_tmo": recovery, f"{session}/abort_tmo": 15}


def fibre(fast_io_fail):
    port = "fc_remote_ports/rport-0:0-1"
    return "rport-0:0-1", {f"{port}/fast_io_fail_tmo": fast_io_fail, f"{port}/dev_loss_tmo": 60}


@pytest.mark.parametrize(
    ("paths", "has_map", "planned", "seconds"),
    [
        ([iscsi()], True, 2, 15),
        ([iscsi(2, 2, 2), iscsi()], True, None, 15),
        ([iscsi(0, 0)], True, None, 50),
        ([iscsi(recovery=120)], False, 5, 15),
        ([iscsi(recovery=120)], False, None, 0),
        ([fibre(5)], True, None, 5),
        ([fibre("off")], True, None, 60),
        ([("port-0:0", {})] * 2, True, None, 30),
        ([("virtio1", {})], True, None, 0),
    ],
)
def test_a_path_failover_is_read_from_its_transport(tmp_path, monkeypatch, paths, has_map, planned, seconds):
    names = ["sda", "sdb"][: len(paths)]
    for name, (parent, values) in zip(names, paths, strict=True):
        folder, disk = tmp_path / f"host-of-{name}" / parent, f"target0:0:0/0:0:0:0/block/{name}"
        lay_out(folder, {**values, f"{disk}/queue/io_timeout": 30000})
        (tmp_path / name).symlink_to(folder / disk)
    monkeypatch.setattr(block, "BLOCK", tmp_path)
    monkeypatch.setattr(block, "paths", lambda *_: {"3600": {"paths": names, "multipath": has_map}})
    assert transport.path_failover(None, ["3600"], planned) == seconds
