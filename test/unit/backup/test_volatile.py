"""Which databases a statement gives other values in a replay, however it is written."""

import pytest

from hadb_core.backup.store import volatile


@pytest.mark.parametrize(
    ("statement", "databases"),
    [
        ("alter table t add column u char(36) default uuid ( )", {"here"}),
        ("/* why */ ALTER ONLINE TABLE IF EXISTS `a``.b` . t ADD u DOUBLE DEFAULT (1 + RAND())", {"a`.b"}),
        ("ALTER TABLE a.t DROP v, ADD (w DECIMAL(3, 1), u INT DEFAULT NEXT VALUE FOR b.s)", {"a"}),
        ("ALTER TABLE t ADD u INT /*!100200 DEFAULT NEXTVAL(b.s) */", {"here"}),
        ("SET STATEMENT lock_wait_timeout=5 FOR ALTER TABLE a.t ADD u TEXT DEFAULT USER()", {"a"}),
        ("INSERT IGNORE INTO a.t SELECT UUID() FROM b.t", {"a"}),
        ("UPDATE a.t, b.t SET b.t.u = UUID()", {"here", "a", "b", "t"}),
        ("ALTER TABLE t ADD uuid CHAR(36) DEFAULT 'UUID()' COMMENT 'it''s RAND()' -- SYSDATE()", set()),
        ("ALTER TABLE t ADD `current_user` INT DEFAULT 0, ALTER u SET DEFAULT (UUID())", set()),
        ("ALTER TABLE t ADD u CHAR(36) AS (UUID()) VIRTUAL", set()),
        ("CREATE TABLE t (u CHAR(36) DEFAULT (UUID()))", set()),
        ("CREATE DEFINER=CURRENT_USER TRIGGER x BEFORE INSERT ON t FOR EACH ROW SET NEW.u = UUID()", set()),
        ("ALTER USER CURRENT_USER() IDENTIFIED BY 'x'", set()),
        ("INSERT INTO user (uuid, version) VALUES ('a@@port', REPLACE('x', 'y', 'z'))", set()),
    ],
)
def test_only_values_that_are_written_count(statement, databases):
    assert volatile.databases(statement, "here") == databases
