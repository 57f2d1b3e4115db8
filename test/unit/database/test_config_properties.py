"""What holds for the option file, whatever the pillar says and whatever was there before."""

from __future__ import annotations

from hypothesis import given
from hypothesis import strategies as st

from hadb_core.database import db_config, db_pending, db_settings, db_trial

WORDS = st.text("abXY09/.,:=#;[]é", min_size=1, max_size=12)
NAMES = st.sampled_from(["init_connect", "report_host", "sql_mode", "tmpdir"])
PREFIXES = st.sampled_from(["", "loose-", "skip-", "disable_", "enable-", "maximum-", "loose_skip_"])
VALUES = st.one_of(st.none(), st.booleans(), st.integers(0, 2), st.sampled_from(["on", "off", "O_DSYNC", ""]))


def rendered(settings):
    return db_config.render(db_config.Server("mariadb", "/d/m", "/s", "/p", "/l", "mysql", settings=settings))


@st.composite
def spelt(draw, words):
    """A value, and how a site may write it."""
    word = draw(words)
    return word, draw(st.sampled_from(["{}", " {} ", '"{}"', "'{}'", '"{}"  # why'])).format(word)


@given(st.dictionaries(NAMES, spelt(WORDS), min_size=1))
def test_settings_read_back_and_are_not_pending_in_a_server_that_has_them(settings):
    text = rendered({name: written for name, (_, written) in settings.items()})
    meant = {name: value for name, (value, _) in settings.items()}
    assert db_config.of_server(text).items() >= meant.items()
    assert db_pending.pending(text, meant) == {}


@given(spelt(WORDS.map("/dbmnt/{}".format)))
def test_a_trial_writes_to_no_place_of_the_real_server(path):
    assert "/dbmnt" not in db_trial.text(rendered({"slow_query_log_file": path[1]}), "/run/trial")


@given(PREFIXES, st.sampled_from(sorted(db_settings.DURABLE)), st.sampled_from("-_"), VALUES)
def test_no_spelling_of_a_setting_weakens_what_a_commit_depends_on(prefix, name, joint, value):
    text = rendered({prefix + name.replace("_", joint): value})
    assert db_config.of_server(text)[name] == db_settings.DURABLE[name][0]


@given(st.sampled_from(["maximum-", "Maximum_", "loose-maximum-"]), st.integers(1), st.integers(1))
def test_a_limit_stands_beside_the_value(prefix, value, limit):
    read = db_config.of_server(rendered({"sort_buffer_size": value, f"{prefix}sort_buffer_size": limit}))
    assert (read["sort_buffer_size"], read["maximum_sort_buffer_size"]) == (str(value), str(limit))


@given(st.sampled_from(["skip-log-bin", "disable_log_bin"]), st.sampled_from([False, 0, "off", "False"]))
def test_a_binary_log_that_is_not_to_be_skipped_is_not_spoken_of(name, value):
    assert rendered({name: value}) == rendered({})


@given(st.integers(0, 300), st.text())
def test_whatever_is_left_of_the_file_one_write_makes_it_right(cut, junk):
    wanted = rendered({})
    (step,) = db_config.plan("/my.cnf", wanted[:cut] + junk, wanted, "mysql", True).steps
    assert not db_config.plan("/my.cnf", step.args["text"], wanted, "mysql", True).steps
