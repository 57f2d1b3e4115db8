"""Only a real yes is consent: no runner changes anything for a cluster's name, an empty value or test=True."""

import inspect

import pytest
import salt.utils.args
from drilled_site import SURVEY
from facts import READY
from fake_master import GOOD, both, healthy
from test_preflight import blank

import hadb_clusters
import hadb_watch
from hadb_core import arguments
from hadb_core.errors import Refused
from support import ROOT, load

FILES = sorted(f"_runners/{path.name}" for path in ROOT.glob("_runners/*.py"))
RUNNERS = {
    name: path
    for path in FILES
    for name, function in vars(load(path)).items()
    if inspect.isfunction(function) and name[0] != "_" and function.__module__.endswith("_under_test")
}
# What makes each runner act. All others only read.
ACTS = {
    "accounts": ["apply=True"],
    "adopt": ["db1", "db2", "yes=True"],
    "backup": [],
    "copy": [],
    "deploy": [],
    "drill": ["yes=yes"],
    "maintain": [],
    "offsite": [],
    "pending": ["apply=1"],
    "restore": [],
    "rotate": ["key=True"],
    "switchover": [],
}
READS = {
    "corosync.pending": {"changes": {}, "version": "3.1.9"},
    "corosync.minion_public_key": "key",
    "corosync.authkey_fingerprint": "f00",
    "dbbackup.running": {},
    "dbcontent.rotations": {},
    "hadb.version": GOOD,
    "hadrill.inspect": {"survey": SURVEY, "weaknesses": [], "record": []},
    "hadrill.look": {"active": "db1", "idle_devices": [], "fencings": []},
    "pacemaker.takeover": READY,
    "saltutil.refresh_pillar": True,
    "pacemaker.adoption": {"goes": ["group g"], "under_way": False, "remarks": []},
    "hadb.adoption": {"refused": [], "changed": [], "kept": ["mount /dbmnt: xfs"], "mounted": ["/dbmnt"]},
}
ONLY_READS = ("hadb.", "dbinstance.activity", "dbinstance.pending", "dbbackup.catalog")


class Changed(BaseException):
    """A node was told to change something."""


class Read(BaseException):
    """A runner has come to the question whose answer is its result."""


@pytest.fixture
def changes(monkeypatch, tmp_path):
    """Return what tells whether a command line changes anything."""
    nodes = healthy(monkeypatch, **{name.replace(".", "_"): both(said) for name, said in READS.items()})
    nodes.settings["backup"] |= {"directory": "/backup", "offsite": {}}

    def ask(minions, function, **how):
        if function in READS or how["arg"] in (
            [["cluster", "takeover"]],
            [["cluster", "switchover"]],
            [["unfit"]],
        ):
            return nodes.cmd(minions, function, **how)
        said = how["kwarg"] or {}
        # The preview of an adoption goes on after these two.
        if how["arg"] == ["hadb.cluster.adoption_foreseen"] and said["test"]:
            return both({"ret": {"a": {"result": None}}, "retcode": 0})
        if how["arg"] == [["system", "luns", "sbd", "bmc", "cipher_zero"]]:
            stamp, facts = nodes._stamped({}), blank()
            for known in facts.values():
                known["system"]["digest"] = stamp["digest"]
            return {node: {"ret": known | stamp, "retcode": 0} for node, known in facts.items()}
        raise (
            Read
            if function.startswith(ONLY_READS) or said.get("test") or said.get("apply") is False
            else Changed
        )

    def orchestrate(*_, test=False, **__):
        raise Read if test else Changed

    class Master:
        def __init__(self, *_): ...
        def __enter__(self): ...
        def __exit__(self, *_): ...
        def asynchronous(self, _, low, local):
            orchestrate(**low["kwarg"])

    nodes.jobs._patiently = nodes.jobs._in_time = ask
    monkeypatch.setattr("salt.runner.RunnerClient", Master)
    monkeypatch.setattr("hadb_pair.Outage", Master)
    monkeypatch.setattr(hadb_watch, "events", Master)
    monkeypatch.setattr(hadb_watch, "follow", lambda *_: None)
    monkeypatch.setattr(hadb_clusters, "known", lambda _: {frozenset(("db1", "db2")): "nova-db"})

    def run(name, *words):
        runner = load(
            RUNNERS[name], opts={"cachedir": str(tmp_path)}, salt={"state.orchestrate": orchestrate}
        )
        args, kwargs = salt.utils.args.parse_input(words, condition=False)
        try:
            getattr(runner, name)(*args, **kwargs)
        except (Changed, Read) as end:
            return isinstance(end, Changed)
        return False

    return run


def parameters(name):
    return inspect.signature(getattr(load(RUNNERS[name]), name)).parameters


@pytest.mark.parametrize("name", ACTS)
def test_a_runner_acts_when_asked_and_never_in_a_dry_run(changes, name):
    assert changes(name, *ACTS[name])
    assert not changes(name, *ACTS[name], "test=True")
    assert not changes(name, *ACTS[name], "test=")


@pytest.mark.parametrize("name", RUNNERS)
def test_a_clusters_name_in_any_position_changes_only_what_the_bare_command_would(changes, name):
    known = parameters(name)
    before = [{"first": "db1", "second": "db2"}.get(key, one.default) for key, one in known.items()]
    for place, key in enumerate(known):
        # There it is the name of a cluster, or of a backup or database that the node will not find.
        asked_for = ACTS.get(name) == [] and (key in ("cluster", "name", "database") or name == "deploy")
        assert asked_for or not changes(name, *before[:place], "nova-db", *before[place + 1 :]), key


@pytest.mark.parametrize("value", ["", "'false'", "no", "0", "2", "None", "db1", "[]"])
@pytest.mark.parametrize("line", ["drill yes=", "pending apply=", "rotate key=", "adopt db1 db2 yes="])
def test_anything_but_a_yes_is_no_consent(changes, line, value):
    assert not changes(*f"{line}{value}".split())


@pytest.mark.parametrize(
    "line",
    [
        "restore database=",
        "restore database=null",
        "restore until=",
        "drill yes=1 cluster=",
        "maintain node=",
    ],
)
def test_an_empty_value_never_means_everything_or_the_default(changes, line):
    assert not changes(*line.split())


def test_all_faults_are_named_with_what_to_write():
    function = arguments.checked(lambda yes=False, days=7, cluster=None: (yes, days))
    assert function("Yes", "2") == (True, 2)
    with pytest.raises(Refused) as refusal:
        function("north", days="")
    assert str(refusal.value) == (
        "yes is 'north', neither yes nor no; days is '', not a number. What to do: write yes=True or yes=False; "
        "if north is a cluster, write cluster=north; write it like days=7"
    )


@pytest.mark.parametrize("path", sorted(ROOT.glob("_modules/*.py")), ids=lambda path: path.stem)
def test_no_function_takes_a_name_for_consent(path):
    module = load(f"_modules/{path.name}")
    for name, function in vars(module).items():
        if name[0] == "_" or not inspect.isfunction(function) or function.__module__ != module.__name__:
            continue
        known = inspect.signature(function).parameters
        needed = ["x" for one in known.values() if one.default is one.empty]
        for flag in known.keys() & {"replace", "force", "allow_restart", "test"}:
            with pytest.raises(Refused, match="neither yes nor no"):
                function(*needed, **{flag: "nova-db"})
