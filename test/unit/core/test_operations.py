"""Salt is at the edge: where a name stands in a string, it fits the operation that it means."""

from __future__ import annotations

import ast
import importlib
import inspect
import re

import pytest

from support import ROOT, load

SALT_FILES = sorted(path for path in ROOT.glob("_*/*.py"))
CORE_FILES = sorted(ROOT.glob("_utils/hadb_core/**/*.py"))
OPERATIONS = [
    function
    for path in sorted(ROOT.glob("_utils/hadb_core/ops/[a-z]*.py"))
    for name, function in vars(importlib.import_module(f"hadb_core.ops.{path.stem}")).items()
    if inspect.isfunction(function) and name[0] != "_" and function.__module__.endswith(f"ops.{path.stem}")
]
WRAPPERS = {
    f"{module.__virtualname__}.{name}": function
    for module in (load(f"_modules/{path.name}") for path in sorted(ROOT.glob("_modules/*.py")))
    for name, function in vars(module).items()
    if inspect.isfunction(function) and name[0] != "_" and function.__module__ == module.__name__
}
REMOTE = {function.salt_name: function for function in OPERATIONS if hasattr(function, "salt_name")}


def parameters(function):
    return [(name, one.default) for name, one in inspect.signature(function).parameters.items()]


@pytest.mark.parametrize("name", REMOTE)
def test_what_the_master_calls_by_an_operations_signature_is_what_the_minion_takes(name):
    assert parameters(REMOTE[name])[1:] == parameters(WRAPPERS[name])


@pytest.mark.parametrize("name", WRAPPERS)
def test_an_execution_function_is_its_docstring_and_one_statement(name):
    (function,) = ast.parse(inspect.getsource(WRAPPERS[name])).body
    assert len(function.body) == 2 and ast.get_docstring(function)


def test_an_internal_function_crosses_the_wire_or_serves_jinja():
    templates = " ".join(
        path.read_text() for path in ROOT.glob("hadb/**/*") if path.suffix in (".sls", ".jinja")
    )
    internal = {
        name for name, function in WRAPPERS.items() if function.__doc__.strip().startswith("Internal.")
    }
    # That one runs states, so it is no operation.
    assert {name for name in internal - REMOTE.keys() if f'"{name}"' not in templates} == {"hadb.look"}


def test_no_python_looks_an_own_execution_function_up():
    looked_up = {
        (path.name, name)
        for path in (*SALT_FILES, *CORE_FILES)
        for name in re.findall(r'\["(\w+\.\w+)"\]', path.read_text())
        if name in WRAPPERS
    }
    assert looked_up == set()


# Whose plans `carry_out` hands to which operations.
CARRIED_OUT = {
    "_states/dbnode.py": "server_node",
    "_states/dbtls.py": "server_tls",
    "_states/hadb.py": "apt",
    "corosync/corosync_authkey.py:plan_node": "corosync_key",
    "database/db_config.py": "server_node",
    "database/db_datadir.py": "server_instance",
    "database/db_node.py": "server_node",
    "fencing/ipmi_passwords.py": "bmc_passwords",
    "heartbeat/heartbeat_plan.py": "heartbeat",
    "ops/multipath.py": "multipath",
    "ops/initramfs.py": "multipath",
    "storage/storage_grow.py": "growth",
    "storage/storage_plan.py": "volume_write",
    "storage/storage_retire.py": "growth",
    "storage/storage_volume.py": "volume_write mount_point",
}


def steps(place):
    """Yield what each step in a file or function does, and the names of its arguments; None where they are computed."""
    file, _, function = place.partition(":")
    tree = ast.parse((ROOT / file if file.startswith("_") else ROOT / "_utils/hadb_core" / file).read_text())
    for call in ast.walk(next((one for one in tree.body if getattr(one, "name", None) == function), tree)):
        if isinstance(call, ast.Call) and getattr(call.func, "id", "") == "Step":
            given = [
                *call.args[4:5],
                *(one.value for one in call.keywords if one.arg == "args"),
                ast.Dict([], []),
            ][0]
            is_written_out = isinstance(given, ast.Dict) and None not in given.keys
            if isinstance(call.args[0], ast.Constant):
                yield call.args[0].value, [key.value for key in given.keys] if is_written_out else None


@pytest.mark.parametrize("place", CARRIED_OUT)
def test_each_step_of_a_plan_fits_its_operation(place):
    modules = [importlib.import_module(f"hadb_core.ops.{name}") for name in CARRIED_OUT[place].split()]
    found = list(steps(place))
    assert found
    for do, names in found:
        (signature,) = [inspect.signature(getattr(module, do)) for module in modules if hasattr(module, do)]
        assert next(iter(signature.parameters)) == "host"
        if names is not None:
            signature.bind("host", **dict.fromkeys(names))
