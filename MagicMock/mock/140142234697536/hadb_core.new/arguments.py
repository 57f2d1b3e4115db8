"""Arguments as Salt hands them over from a command line or an SLS file. Only a real yes is consent."""

from __future__ import annotations

import functools
import inspect
import re
from collections.abc import Callable
from typing import Any, ParamSpec, TypeVar

from hadb_core.errors import Refused

_Given = ParamSpec("_Given")
_Result = TypeVar("_Result")

_FLAGS = dict.fromkeys(("true", "yes", "1"), True) | dict.fromkeys(("false", "no", "0"), False)
_NUMBER = re.compile(r"-?\d+(\.\d*)?")


def flag(value: Any) -> bool | None:
    """Return the yes or no that a value says, ``None`` where it says neither."""
    return _FLAGS.get(str(value).lower())


def checked(function: Callable[_Given, _Result]) -> Callable[_Given, _Result]:
    """Make a function refuse arguments that are not of the kind of their default.

    A flag must be a yes or a no, and arrives as a boolean; a number must be one. An empty value, as an unset
    variable leaves it, never stands for the default.
    """
    signature = inspect.signature(function)

    @functools.wraps(function)
    def call(*args: _Given.args, **kwargs: _Given.kwargs) -> _Result:
        bound = signature.bind(*args, **kwargs)
        faults, remedies = [], []
        for name, value in bound.arguments.items():
            try:
                bound.arguments[name] = _read(name, value, signature.parameters[name].default)
            except Refused as fault:
                faults.append(fault.reason)
                remedies.append(fault.remedy)
                if value and "cluster" in signature.parameters:
                    remedies.append(f"if {value} is a cluster, write cluster={value}")
        if faults:
            raise Refused("; ".join(faults), "; ".join(remedies))
        return function(*bound.args, **bound.kwargs)

    return call


def _read(name: str, value: Any, default: Any) -> Any:
    if isinstance(default, bool):
        # Salt's own `test` is None where nobody has set it.
        said = default if value is None else flag(value)
        if said is None:
            raise Refused(f"{name} is {value!r}, neither yes nor no", f"write {name}=True or {name}=False")
        return said
    if isinstance(default, int | float):
        if not _NUMBER.fullmatch(str(value)):
            raise Refused(f"{name} is {value!r}, not a number", f"write it like {name}={default}")
        return int(float(value)) if float(value).is_integer() else float(value)
    if default not in (value, "") and (value is None or not str(value).strip()):
        raise Refused(f"{name} is empty", f"give {name} a value, or leave it out")
    return value
