"""What the runners share: checked arguments, and results that end ``salt-run`` with the right code."""

import contextlib
import functools
import inspect
import os
import pwd
import sys
from collections.abc import Callable, Collection, Mapping, MutableMapping
from pathlib import Path
from typing import Any

import hadb_interrupts
import hadb_turn
from hadb_core import arguments
from hadb_core.errors import HadbError, Refused

Verb = Callable[..., dict[str, Any]]


def failed(context: MutableMapping[str, Any], result: dict[str, Any], code: int = 1) -> dict[str, Any]:
    """Return a runner's result so that the job counts as failed, and ``salt-run``, which looks into the result, ends with ``code``.

    context
        The runner's ``__context__``.
    """
    context["retcode"] = code
    return {**result, "retcode": code}


def shown(
    opts: Mapping[str, Any], verb: str, result: dict[str, Any], draw: Callable[[], str]
) -> dict[str, Any]:
    """Return a runner's result; with a table to print if ``verb`` was typed on a terminal or with ``--out=hadb``."""
    return {**result, "outputter": "hadb", "table": draw()} if _is_for_a_person(opts, verb) else result


def with_findings(
    opts: Mapping[str, Any], verb: str, result: dict[str, Any], entries: list[dict[str, str]]
) -> dict[str, Any]:
    """Return a runner's result with its findings as data; on a terminal they would repeat its sentences."""
    return result if _is_for_a_person(opts, verb) else {**result, "findings": entries}


def _is_for_a_person(opts: Mapping[str, Any], verb: str) -> bool:
    on_terminal = not opts.get("output") and not opts.get("output_file") and sys.stdout.isatty()
    return opts.get("fun") == verb and (on_terminal or opts.get("output") == "hadb")


def runner_command(
    context: Callable[[], MutableMapping[str, Any]], unchecked: Collection[str] = ()
) -> Callable[[Verb], Verb]:
    """Return what makes a runner check its arguments, answer with hadb's own errors, also to Ctrl-C, and hold no turn after its end.

    context
        Returns the runner's ``__context__``, which Salt sets after the file was read.
    unchecked
        Arguments whose value the runner checks itself.
    """

    def decorate(verb: Verb) -> Verb:
        checked = arguments.checked(verb, unchecked)

        @functools.wraps(verb)
        def answer(*args: Any, **kwargs: Any) -> dict[str, Any]:
            # A reactor's runs share one context.
            context().pop("retcode", None)
            try:
                with _interruptible(verb), hadb_turn.scope(f"hadb.{verb.__name__}"):
                    return checked(*args, **arguments.known(verb, args, kwargs))
            except hadb_interrupts.Interrupted as end:
                return failed(context(), end.result, end.code)
            except HadbError as error:
                return failed(context(), {"error": str(error)})

        _show_any_names(answer)
        return answer

    return decorate


def _interruptible(verb: Verb) -> contextlib.AbstractContextManager[None]:
    """Only the runner that was typed takes the signals. One that is called by another, or by a daemon, does not own its process."""
    name = f"hadb.{verb.__name__}"
    is_typed = verb.__globals__.get("__opts__", {}).get("fun") == name
    return hadb_interrupts.noted(name) if is_typed else contextlib.nullcontext()


def _show_any_names(wrapper: Verb) -> None:
    """Make Salt hand over every named argument. Of those that a signature lacks, salt-api would silently drop each."""
    signature = inspect.signature(wrapper)
    others = inspect.Parameter("refused", inspect.Parameter.VAR_KEYWORD)
    # Salt reads the signature at the end of the chain of `__wrapped__`.
    del vars(wrapper)["__wrapped__"]
    vars(wrapper)["__signature__"] = signature.replace(parameters=[*signature.parameters.values(), others])


def refuse_unwritable(path: str | Path, instead: str) -> None:
    """Raise Refused where the user that the master runs as cannot make a file; ``instead`` is the argument that would do."""
    # Not Path.exists, which raises below a directory that this user may not enter, such as /root.
    folder = next(one for one in Path(path).absolute().parents if os.access(one, os.F_OK))
    if not os.access(folder, os.W_OK | os.X_OK):
        user = pwd.getpwuid(os.getuid()).pw_name
        raise Refused(
            f"the Salt master runs as user {user}, who cannot write to {folder}",
            f"name a place that it can write to, such as `{instead}`",
        )
