"""The command that takes a password out of a cell of Nova."""

import pytest

from hadb_core.database import db_cells


@pytest.mark.parametrize(
    "place", ["10.20.0.50/nova", "10.20.0.50:3307/nova", "[2001:db8::50]:3306/nova_cell0"]
)
def test_the_cell_keeps_its_address(place):
    row = {"database": "nova_api", "uuid": "1", "url": f"mysql+pymysql://nova:secret@{place}?charset=utf8"}
    (cell,) = db_cells.with_passwords([row])
    assert f"'{{scheme}}://{{username}}:{{password}}@{place}?{{query}}'" in cell.remedy
    assert "secret" not in cell.remedy
