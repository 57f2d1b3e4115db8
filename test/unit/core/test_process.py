"""How a command is run: what `run_all` is asked for, what is told, what is hidden, and who names a version."""

from __future__ import annotations

from typing import Any

import pytest

from hadb_core.errors import CommandFailed, Unreadable
from hadb_core.process import Result, asking_once, feeding, naming_version, run


class Fake:
    """A ``run_all`` that remembers what it was asked and answers the same each time."""

    def __init__(self, **answer: Any) -> None:
        self.answer, self.asked = {"retcode": 0} | answer, []

    def __call__(self, argv: list[str], **given: Any) -> dict[str, Any]:
        self.asked.append((argv, given))
        return self.answer


def test_a_command_runs_in_the_c_locale_for_two_minutes_at_most() -> None:
    fake = Fake(stdout="out", stderr="err")
    assert run(fake, ("crm_mon", "-1")) == Result(0, "out", "err")
    assert fake.asked == [
        (["crm_mon", "-1"], {"stdin": None, "env": {"LC_ALL": "C", "LANG": "C"}, "timeout": 120})
    ]


def test_what_the_caller_gives_goes_to_the_command() -> None:
    fake = Fake(retcode="1", stdout=5)
    assert run(fake, ["x"], stdin="s", answers=(1,), env={"A": "b", "LANG": "de"}, timeout=None) == Result(
        1, "5", ""
    )
    ((_, given),) = fake.asked
    assert (given["stdin"], given["timeout"], given["env"]) == (
        "s",
        None,
        {"LC_ALL": "C", "LANG": "de", "A": "b"},
    )
    assert run(Fake(), ["x"]) == Result(0, "", "")


def test_a_program_is_asked_only_once_for_the_same_thing_while_that_is_wanted() -> None:
    fake = Fake(stdout="first")
    with asking_once("lvm"):
        for _ in range(2):
            assert run(fake, ["lvm", "pvs"]).out == "first"
            run(fake, ["ip", "neighbour"])
        fake.answer = {"retcode": 5}
        assert run(fake, ["lvm", "pvs"]).out == "first"
        with pytest.raises(CommandFailed):
            run(fake, ["lvm", "vgs"])
    assert [argv for argv, _ in fake.asked] == [["lvm", "pvs"], *[["ip", "neighbour"]] * 2, ["lvm", "vgs"]]
    assert run(fake, ["lvm", "pvs"], answers=(5,)).code == 5


def test_an_inner_context_shares_the_answers_of_the_outer_one_and_none_outlives_that() -> None:
    fake = Fake()
    for _ in range(2):
        with asking_once("crm_mon"):
            run(fake, ["crm_mon"])
            with asking_once("lvm"):
                run(fake, ["crm_mon"])
                run(fake, ["lvm"])
            run(fake, ["lvm"])
    assert [argv for argv, _ in fake.asked] == [["crm_mon"], ["lvm"], ["lvm"]] * 2


def test_an_exit_code_that_is_no_answer_is_an_error_with_what_was_said() -> None:
    with pytest.raises(CommandFailed) as error:
        run(Fake(retcode=2, stdout="out", stderr="err"), ["x", "y"], answers=(0, 1))
    assert (error.value.argv, error.value.code, error.value.out, error.value.err) == (
        ("x", "y"),
        2,
        "out",
        "err",
    )


def test_secrets_are_hidden_in_both_outputs_the_longer_before_its_part() -> None:
    with pytest.raises(CommandFailed) as error:
        run(
            Fake(retcode=1, stdout="word password x", stderr="password word"),
            ["x"],
            hide=("word", "", "password"),
        )
    assert (error.value.out, error.value.err) == ("(hidden) (hidden) x", "(hidden) (hidden)")


@pytest.mark.parametrize(
    ("tool", "argv"),
    [
        ("lvm vgs", ["lvm", "version"]), ("ipmitool", ["ipmitool", "-V"]), ("dumpe2fs -h", ["dumpe2fs", "-V"]),
        *((name, [name, "--version"]) for name in ("wipefs", "partx", "blkid", "udevadm")),
    ],
)  # fmt: skip
def test_what_cannot_be_read_is_told_with_the_programs_version(tool: str, argv: list[str]) -> None:
    fake = Fake(stdout=" 1.2\nmore")
    with pytest.raises(Unreadable) as error, naming_version(fake):
        raise Unreadable(tool, "why", "line")
    assert str(error.value) == f"cannot read the output of {tool} (1.2): why (line: 'line')"
    assert [asked for asked, _ in fake.asked] == [argv]


def test_a_version_on_the_other_output_is_taken_too() -> None:
    with pytest.raises(Unreadable) as error, naming_version(Fake(stdout=" ", stderr="dumpe2fs 1.47\n")):
        raise Unreadable("dumpe2fs", "why")
    assert error.value.tool == "dumpe2fs (dumpe2fs 1.47)"


@pytest.mark.parametrize(
    ("tool", "fake"),
    [
        ("crm_mon", Fake(stdout="1")),
        ("lvm (2.03)", Fake(stdout="1")),
        ("lvm", Fake(retcode=1)),
        ("lvm", Fake()),
    ],
)
def test_where_no_version_can_be_told_the_error_stays_as_it_is(tool: str, fake: Fake) -> None:
    with pytest.raises(Unreadable) as error, naming_version(fake):
        raise Unreadable(tool, "why")
    assert error.value.tool == tool
    assert bool(fake.asked) is (tool == "lvm")


def test_nothing_is_asked_while_all_is_well() -> None:
    fake = Fake()
    with naming_version(fake):
        pass
    assert fake.asked == []


def test_a_program_that_did_not_end_is_not_waited_for_twice_while_asking_once() -> None:
    fake = Fake(retcode=124, timed_out=True)
    with asking_once("lvm"):
        for _ in range(2):
            with pytest.raises(CommandFailed):
                run(fake, ["lvm", "pvs"], answers=(124,))
    assert len(fake.asked) == 1


def test_what_is_no_refusal_to_start_passes() -> None:
    def broken(*_: object, **__: object) -> dict[str, Any]:
        raise KeyError("a fault in the caller")

    with pytest.raises(KeyError):
        run(broken, ["x"])


def test_a_command_reads_what_it_is_fed_and_its_failure_hides_the_broken_pipe() -> None:
    def feed(argv, text):
        with feeding(argv) as command:
            command.write(text)

    feed(["grep", "word"], b"word")
    with pytest.raises(CommandFailed, match="it is gone"):
        feed(["sh", "-c", "echo it is gone >&2; exit 3"], b"word" * 100_000)


def test_a_command_that_leaves_its_input_unread_has_failed():
    with pytest.raises(CommandFailed, match="not read all"), feeding(["true"]) as command:
        command.write(bytes(1 << 20))
