"""The node as an operation sees it. It is all that the operations of :mod:`hadb_core.ops` get of Salt."""

from __future__ import annotations

from collections.abc import Callable, Collection, Mapping, MutableMapping, Sequence
from dataclasses import dataclass, field
from typing import TYPE_CHECKING, Any, Concatenate, NoReturn, ParamSpec, Protocol, TypedDict, TypeVar, cast

from hadb_core import process
from hadb_core.errors import CommandFailed, Refused

if TYPE_CHECKING:
    from hadb_core.settings import Document

_Arguments = ParamSpec("_Arguments")
_Result = TypeVar("_Result", covariant=True)

# The exit code of a shell that does not find a program.
NOT_INSTALLED = 127


class _Job(TypedDict):
    fun: str
    jid: str
    pid: int


class Job(_Job, total=False):
    """A job that the minion runs. ``metadata`` is whatever its sender has added."""

    metadata: object


def _without_salt() -> NoReturn:
    raise Refused("this needs the pillar, which only a Salt minion has")


@dataclass(frozen=True)
class Host:
    """What operations may use. ``hadb_minion.host`` makes it from a minion; a test or a service makes its own.

    run_all
        Runs a program, see :func:`hadb_core.process.run`.
    find
        Returns the path of a program, None where it is not installed.
    pki_dir
        Where the minion has its own key.
    document
        Returns the merged pillar without its secrets.
    faults
        Returns what is wrong with the pillar, as sentences.
    pillar
        The minion's whole pillar, for its secrets. They never go into an argument or a result.
    progress
        Sends a line to the runner that waits on the master.
    jobs
        Returns the minion's other jobs.
    top_environments
        Returns the environments from which a highstate syncs hadb's modules; none if they are the Python package's.
    code_version
        Returns what ``hadb.version`` does.
    expect
        Takes the checksums that the formula's parameters have on the master, which may spare their download.
    """

    run_all: process.RunAll = process.bounded
    find: Callable[[str], str | None] = process.find
    minion_id: str = ""
    pki_dir: str = ""
    master_address: str = ""
    salt_version: str = ""
    grains: Mapping[str, Any] = field(default_factory=dict)
    document: Callable[[], Document] = _without_salt
    faults: Callable[[], list[str]] = _without_salt
    pillar: MutableMapping[str, Any] = field(default_factory=dict, repr=False)
    progress: Callable[[str], object] = lambda _line: None
    jobs: Callable[[], Sequence[Job]] = tuple
    top_environments: Callable[[], list[str]] = list
    code_version: Callable[[], Mapping[str, object]] = dict
    expect: Callable[[Mapping[str, str] | None], None] = lambda _parameters: None

    def run(
        self,
        *argv: str,
        stdin: str | None = None,
        answers: Collection[int] = (0,),
        env: Mapping[str, str] | None = None,
        timeout: float | None = 120,
        hide: Collection[str] = (),
    ) -> process.Result:
        """Run a command that is given word by word; see :func:`hadb_core.process.run`."""
        return process.run(
            self.run_all, argv, stdin=stdin, answers=answers, env=env, timeout=timeout, hide=hide
        )

    def require(self, *argv: str) -> None:
        """Raise CommandFailed with the code ``NOT_INSTALLED`` unless the program of this command is there."""
        if not self.find(argv[0]):
            raise CommandFailed(argv, NOT_INSTALLED, err=f"{argv[0]} is not installed")


class RemoteOperation(Protocol[_Arguments, _Result]):
    """An operation that the master can have a node carry out, by the Salt function ``salt_name``."""

    salt_name: str

    def __call__(self, host: Host, /, *args: _Arguments.args, **kwargs: _Arguments.kwargs) -> _Result: ...


def remote(
    salt_name: str,
) -> Callable[[Callable[Concatenate[Host, _Arguments], _Result]], RemoteOperation[_Arguments, _Result]]:
    """Mark an operation that the master calls. Its arguments and result travel as JSON, and stay in the job cache.

    salt_name
        The execution function that wraps it, with the same parameters.
    """

    def mark(
        operation: Callable[Concatenate[Host, _Arguments], _Result],
    ) -> RemoteOperation[_Arguments, _Result]:
        vars(operation)["salt_name"] = salt_name
        return cast("RemoteOperation[_Arguments, _Result]", operation)

    return mark
