"""The passive node compares the files that the server reads with the active node's."""

from __future__ import annotations

from hadb_core.monitor import key_files


def test_another_key_is_found_and_one_that_the_active_node_has_lost_is_not(
    node, cluster, monkeypatch, tmp_path
):
    monkeypatch.setattr(key_files, "directly", cluster)
    keys, config = tmp_path / "keys", tmp_path / "my.cnf"
    config.write_text(f"[mysqld]\nfile_key_management_filename = {keys}\n")
    node.database["config_file"], node.mount_point = str(config), "/dbmnt"

    def looked(text):
        keys.write_text(text)
        files = key_files.KeyFiles(node)
        files.look()
        return files

    cluster.attributes[key_files.ATTRIBUTE, "db2"] = looked("1;aa").own
    assert looked("1;aa").findings == []
    assert [(one.code, one.severity) for one in looked("1;bb").findings] == [("key-differs", "error")]
    cluster.attributes[key_files.ATTRIBUTE, "db2"] = "file_key_management_filename=absent"
    assert looked("1;bb").findings == []
