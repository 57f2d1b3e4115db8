"""kolla-ansible's database tasks, read from its package and run inside the lab's network.

Each asks the container `kolla_toolbox` to run a module of Ansible. Here that module runs without the container; its
arguments, the conditions, the variables and the inventory are kolla-ansible's own.
"""

from __future__ import annotations

import json
import subprocess
from collections.abc import Mapping
from pathlib import Path

import yaml

from scenario.client.api_users import NOVA
from scenario.cloud import page
from scenario.lab import Lab

_VENV = NOVA.parent.with_name("venv-kolla")
_SHIPPED = _VENV / "share/kolla-ansible/ansible"
_SECONDS = 600
_FILES = (
    "keystone/tasks/bootstrap.yml",
    "glance/tasks/bootstrap.yml",
    "glance/tasks/bootstrap_service.yml",
    "nova/tasks/bootstrap.yml",
    "nova-cell/tasks/bootstrap.yml",
)


def run(lab: Lab, folder: Path, passwords: Mapping[str, str]) -> list[str]:
    """Run the tasks with the page's globals.yml. Return those that changed something.

    passwords
        What passwords.yml has.
    """
    without_sudo = {"ansible_become": False, "ansible_python_interpreter": f"{_VENV}/bin/python"}
    (folder / "plays.json").write_text(json.dumps([_play(file) for file in _FILES]))
    (folder / "globals.yml").write_text(page.block("kolla-ansible", "yaml"))
    (folder / "passwords.json").write_text(json.dumps({**passwords, **without_sudo}))
    argv = [
        f"{_VENV}/bin/ansible-playbook",
        f"--inventory={_SHIPPED}/inventory/all-in-one",
        "--extra-vars=@globals.yml",
        "--extra-vars=@passwords.json",
        "plays.json",
    ]
    if not (folder / "group_vars").exists():
        (folder / "group_vars").symlink_to(_SHIPPED / "group_vars")
    environment = {
        "PATH": "/usr/sbin:/usr/bin:/sbin:/bin",
        "HOME": str(folder),
        "LC_ALL": "C.UTF-8",
        "ANSIBLE_FILTER_PLUGINS": f"{_SHIPPED}/filter_plugins",
        "ANSIBLE_STDOUT_CALLBACK": "ansible.posix.json",
    }
    done = subprocess.run(
        lab.inside(argv),
        cwd=folder,
        env=environment,
        input="",
        capture_output=True,
        text=True,
        timeout=_SECONDS,
    )
    assert done.returncode == 0, f"{done.stdout[-4000:]}{done.stderr[-2000:]}"
    results = [
        (task["task"]["name"], task["hosts"]["localhost"])
        for play in json.loads(done.stdout)["plays"]
        for task in play["tasks"]
    ]
    assert [name for name, result in results if result.get("skipped")] == []
    return [name for name, result in results if result["changed"]]


def _play(file: str) -> dict:
    role, tasks = file.partition("/")[0], []
    for task in yaml.safe_load((_SHIPPED / "roles" / file).read_text(encoding="utf-8")):
        asked = task.pop("kolla_toolbox", {})
        if asked.get("module_name", "").startswith("mysql_"):
            tasks.append({**task, asked["module_name"]: asked["module_args"]})
    assert tasks, f"{file} has no database task"
    defaults = f"{_SHIPPED}/roles/{role}/defaults/main.yml"
    return {"hosts": "localhost", "gather_facts": False, "vars_files": [defaults], "tasks": tasks}
