"""A finding whose code has no row would vanish on its way to the status."""

import ast

import pytest

from documents import ROOT
from hadb_core.checks import run, server, table
from hadb_core.findings import finding

SOURCES = sorted(path for folder in ROOT.glob("_[a-z]*") for path in folder.rglob("*.py"))
# These are the preflight's objections to a CIB, which go straight to the operator.
NOT_OF_A_NODE = {"cib_objections.py": ["configuration", "in-force"]}


def codes(source):
    """The words that a file gives `finding` as a code, itself or by one of its constants."""
    tree = ast.parse(source)
    assigned = (one for one in ast.walk(tree) if isinstance(one, ast.Assign))
    constants = {ast.unparse(one.targets[0]): one.value for one in assigned}

    def words(given):
        if isinstance(given, ast.IfExp):
            return words(given.body) | words(given.orelse)
        if isinstance(given, ast.Name) and given.id in constants:
            return words(constants[given.id])
        return {given.value} if isinstance(given, ast.Constant) else set()

    calls = (one for one in ast.walk(tree) if isinstance(one, ast.Call) and one.args)
    return {
        word
        for one in calls
        if ast.unparse(one.func).split(".")[-1] == "finding"
        for word in words(one.args[0])
    }


def test_each_code_in_the_source_has_a_row():
    without = {
        path.name: missing
        for path in SOURCES
        if (missing := sorted(code for code in codes(path.read_text()) if not table.row(code)))
    }
    assert without == NOT_OF_A_NODE


def test_the_search_finds_each_way_to_write_a_code():
    source = 'C = "c"\nfinding("a" if x else "b", "", "")\nfindings.finding(C, "", "")'
    assert codes(source) == {"a", "b", "c"}
    assert "port-taken" in {code for path in SOURCES for code in codes(path.read_text())}


@pytest.mark.parametrize("code", ["no-such-row", "path-lost"])
def test_a_code_that_no_row_expects_of_a_check_is_reported(code):
    rows = [row for row in table.CHECKS if row.function is server.port]
    assert code in run.attempt(lambda _node: [finding(code, "it is wrong", "")], rows, None).error
