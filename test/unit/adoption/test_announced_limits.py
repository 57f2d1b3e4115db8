"""The preview names each variable that hadb's agent sets."""

from __future__ import annotations

import re
from pathlib import Path

from hadb_core.adoption import of_server

AGENT = Path(__file__).parents[3] / "hadb/files/agents/server"
CONFIG = "[mysqld]\ndatadir = /dbmnt/mysql\n"
LIMITS = re.findall(r"configured (\w+) \|\| limits=", AGENT.read_text())
VARIABLES = {"tmpdir": "/tmp", **dict.fromkeys(LIMITS, "1")}


def told(variables, config):
    return {
        name
        for name in variables
        if f"server {name}" in str(list(of_server.temporary_files(variables, config)))
    }


def test_each_limit_of_the_agent_is_announced():
    assert LIMITS and told(VARIABLES, CONFIG) == set(VARIABLES)


def test_what_the_pillar_sets_stays():
    assert told(VARIABLES, CONFIG + "tmpdir = /scratch\n") == {"innodb_temp_data_file_path"}
    assert "tmp_disk_table_size" not in told(VARIABLES, CONFIG + "tmp_disk_table_size = 1G\n")


def test_the_performance_schema_is_announced_unless_it_runs_or_the_pillar_decides():
    def is_announced(now, more=""):
        return bool(list(of_server.instruments({"performance_schema": now}, CONFIG + more)))

    assert is_announced("OFF")
    assert not is_announced("ON")
    assert not is_announced("OFF", "performance_schema = OFF\n")
    assert not is_announced("OFF", "skip_performance_schema\n")


def test_a_higher_limit_of_open_files_is_announced_also_where_the_server_has_enough():
    def told_of(now):
        living = {"variables": {"open_files_limit": now}, "options": {}, "given": []}
        return [
            (one.old, one.new)
            for one in of_server.settings(living, CONFIG + "open_files_limit = 32768\n", {})
        ]

    assert told_of("32183") == [("32183", "32768")]
    assert told_of("32768") == told_of("40000") == []
