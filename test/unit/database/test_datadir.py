"""When an instance is made, and when never."""

from __future__ import annotations

from typing import Any

import pytest
from inline_snapshot import snapshot

from hadb_core.database import db_datadir
from hadb_core.database.db_datadir import Place
from hadb_core.errors import Refused
from hadb_core.plan import Plan, Step
from refusal import refused

MARIADB = Place(True, ["ibdata1", "mysql", ".hadb-instance"], ["mysql/global_priv.frm"], 3306)


def _plan(place: Place, **changed: Any) -> Any:
    wanted = {
        "datadir": "/dbmnt/mysql",
        "mount_point": "/dbmnt",
        "flavour": "mariadb",
        "uid": 3306,
        "test": False,
        "args": {},
        **changed,
    }
    return db_datadir.plan(place, **wanted)


@pytest.mark.parametrize("entries", [None, []])
def test_a_missing_or_empty_directory_gets_an_instance(entries: list[str] | None) -> None:
    assert [step.do for step in _plan(Place(True, entries)).steps] == ["initialise"]


def test_a_whole_instance_is_left_as_it_is() -> None:
    plan = _plan(MARIADB)
    assert not plan and not plan.remarks


def test_an_instance_that_somebody_else_made_is_used_and_reported() -> None:
    plan = _plan(Place(True, ["ibdata1", "mysql"], ["mysql/global_priv.frm"], 3306))
    assert not plan
    assert "not made by hadb" in plan.remarks[0]


@pytest.mark.parametrize(
    "entries", [["lost+found"], ["mysql"], ["ibdata1"], ["mysql", "aria_log_control"], ["x"]]
)
def test_refuses_a_directory_that_is_neither_empty_nor_an_instance(entries: list[str]) -> None:
    with pytest.raises(Refused, match="not empty and holds no instance"):
        _plan(Place(True, entries))


def test_an_interrupted_initialisation_is_made_again() -> None:
    assert [step.do for step in _plan(Place(True, None, partial=True)).steps] == [
        "discard_partial",
        "initialise",
    ]


def test_a_leftover_beside_a_whole_instance_is_not_touched() -> None:
    assert not _plan(Place(True, MARIADB.entries, MARIADB.signs, 3306, partial=True))


def test_refuses_when_the_volume_is_not_mounted() -> None:
    with refused(
        Refused,
        "/dbmnt is not mounted on this node. What to do: run this on the node that has the volume; the data would land on the local disk",
    ):
        _plan(Place(False, None))


def test_a_test_run_predicts_for_a_volume_that_is_not_mounted_yet() -> None:
    plan = _plan(Place(False, None), test=True, uid=None)
    assert [step.do for step in plan.steps] == ["initialise"]
    assert "not mounted" in plan.remarks[0]


def test_files_on_the_local_disk_do_not_count_as_an_instance() -> None:
    with refused(
        Refused,
        "/dbmnt is not mounted on this node. What to do: run this on the node that has the volume; the data would land on the local disk",
    ):
        _plan(Place(False, MARIADB.entries, MARIADB.signs, 3306))


def test_refuses_an_instance_of_the_other_server() -> None:
    with refused(
        Refused,
        "/dbmnt/mysql holds a mysql instance, the pillar wants mariadb. What to do: set hadb:database:flavour, or move the data by dump and load",
    ):
        _plan(Place(True, ["ibdata1", "mysql.ibd"], ["mysql.ibd"], 3306))


def test_refuses_an_instance_of_another_owner() -> None:
    with refused(
        Refused,
        "/dbmnt/mysql belongs to uid 3306, the database account has uid 107. What to do: set hadb:database:user:uid to the owner's id, or chown it while no server runs",
    ):
        _plan(MARIADB, uid=107)


@pytest.mark.parametrize("datadir", ["/dbmnt/../var/lib/mysql", "/dbmntx/mysql", "mysql", "/"])
def test_refuses_a_data_directory_that_is_not_below_the_mount_point(datadir: str) -> None:
    assert db_datadir.faults(datadir, "/dbmnt")
    with pytest.raises(Refused, match="or a directory below it"):
        _plan(Place(True, None), datadir=datadir)


def test_the_draft_is_beside_the_data_directory_and_not_hidden() -> None:
    assert db_datadir.partial_of("/dbmnt/mysql/") == "/dbmnt/mysql.hadb-partial"


MARIADB_TOLD = Place(True, ["ibdata1", "mysql"], ["mysql/global_priv.frm"], 3306)
INITIALISE = Step("initialise", "instance /dbmnt/mysql", None, "mariadb", {"user": "mysql"})


def plan(place: Place, **changed: Any) -> Plan:
    wanted = {
        "datadir": "/dbmnt/mysql",
        "mount_point": "/dbmnt",
        "flavour": "mariadb",
        "uid": 3306,
        "test": False,
        "args": {"user": "mysql"},
    }
    return db_datadir.plan(place, **(wanted | changed))


def test_an_interrupted_initialisation_is_shown_as_one() -> None:
    leftover = Step(
        "discard_partial",
        "interrupted initialisation /dbmnt/mysql.hadb-partial",
        "present",
        None,
        {"datadir": "/dbmnt/mysql"},
    )
    assert plan(Place(True, [], partial=True)) == Plan((leftover, INITIALISE))
    assert plan(Place(True, [])) == Plan((INITIALISE,))


def test_a_volume_that_is_not_mounted_yet_is_predicted_with_a_remark_whatever_lies_below_it() -> None:
    remark = "/dbmnt is not mounted here: this is what an empty volume would get."
    for place in (
        Place(False, None),
        Place(False, ["x"], partial=True),
        Place(False, ["ibdata1"], ["mysql.ibd"], 0),
    ):
        assert plan(place, test=True) == Plan((INITIALISE,), (remark,))


def test_an_instance_without_hadbs_marker_is_adopted_with_a_remark() -> None:
    assert plan(MARIADB_TOLD) == snapshot(
        Plan(remarks=("The instance in /dbmnt/mysql was not made by hadb; it is used as it is.",))
    )
    assert plan(Place(True, ["ibdata1", ".hadb-instance"], MARIADB_TOLD.signs, 3306)) == Plan()


def test_an_instance_of_any_owner_is_taken_while_there_is_no_account_yet() -> None:
    assert not plan(MARIADB_TOLD, uid=None, test=True)
    assert not plan(Place(True, MARIADB_TOLD.entries, MARIADB_TOLD.signs, 0), uid=0)


@pytest.mark.parametrize(
    ("place", "changed", "words"),
    [
        (Place(False, None), {},
         snapshot("/dbmnt is not mounted on this node. What to do: run this on the node that has the volume; the data would land on the local disk")),
        (Place(True, list("gfedcba")), {},
         snapshot("/dbmnt/mysql is not empty and holds no instance: a, b, c, d, e. What to do: check what it is; hadb creates an instance only where "
         "/dbmnt/mysql is empty or missing")),
        (Place(True, ["ibdata1"], ["mysql.ibd"]), {},
         snapshot("/dbmnt/mysql holds a mysql instance, the pillar wants mariadb. What to do: set hadb:database:flavour, or move the data by dump and "
         "load")),
        (MARIADB_TOLD, {"uid": 107},
         snapshot("/dbmnt/mysql belongs to uid 3306, the database account has uid 107. What to do: set hadb:database:user:uid to the owner's id, or "
         "chown it while no server runs")),
        (MARIADB_TOLD, {"uid": 0},
         snapshot("/dbmnt/mysql belongs to uid 3306, the database account has uid 0. What to do: set hadb:database:user:uid to the owner's id, or "
         "chown it while no server runs")),
        (MARIADB_TOLD, {"datadir": "/dbmnt2"},
         snapshot('hadb:database:datadir (/dbmnt2) must be the mount point /dbmnt, or a directory below it')),
    ],
)  # fmt: skip
def test_why_no_instance_is_made_is_told(place: Place, changed: dict[str, Any], words: str) -> None:
    with pytest.raises(Refused) as error:
        plan(place, **changed)
    assert str(error.value) == words


@pytest.mark.parametrize(
    ("datadir", "mount_point", "fine"),
    [
        ("/dbmnt/mysql", "/dbmnt", True),
        ("/dbmnt/mysql/", "/dbmnt/", True),
        ("/dbmnt/a/b", "/dbmnt/./", True),
        ("/dbmnt/a/b", "/x/../dbmnt", True),
        ("/mysql", "/", True),
        ("/X/mysqlX", "/X", True),
        ("/mysql", "/X", False),
        ("/dbmnt//mysql", "/dbmnt", False),
        ("dbmnt/mysql", "dbmnt", False),
        ("/dbmntx/mysql", "/dbmnt", False),
    ],
)
def test_which_directories_can_hold_an_instance(datadir: str, mount_point: str, fine: bool) -> None:
    assert (db_datadir.faults(datadir, mount_point) == []) is fine


def test_the_draft_of_a_name_is_that_name_with_an_ending() -> None:
    assert db_datadir.partial_of("/dbmnt/X/") == db_datadir.partial_of("/dbmnt/X") == "/dbmnt/X.hadb-partial"


@pytest.mark.parametrize(
    ("entries", "signs", "flavour"),
    [
        (["ibdata1"], ["mysql.ibd"], "mysql"),
        (["ibdata1"], ["mysql/global_priv.frm"], "mariadb"),
        (["ibdata1"], ["mysql.ibd", "mysql/global_priv.frm"], "mariadb"),
        (["ibdata1"], [], ""),
        ([".hadb-instance"], ["mysql.ibd"], "mysql"),
        (["x"], ["mysql.ibd"], ""),
        (None, ["mysql.ibd"], ""),
    ],
)
def test_an_instance_is_known_by_its_sign_and_its_system_tablespace(
    entries: Any, signs: list[str], flavour: str
) -> None:
    assert db_datadir.flavour_in(Place(True, entries, signs)) == flavour
