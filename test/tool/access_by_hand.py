"""What an administrator or an imported dump does to accounts. Each change differs from every pillar of the model.

In the statements, {who} is an account that can log in, {name} and {host} are its parts, {new} is a host that the name
does not have, {password} is a new password and {present} the pillar's.
"""

from __future__ import annotations

from access_logins import MARK, ROLE

_ROW = "User = {name} AND Host = {host}"
_DB_ROW = "INSERT INTO mysql.db (Host, Db, User, Update_priv) VALUES (%s, 'vault', {name}, 'Y')"
_FLUSH = "FLUSH PRIVILEGES"

_LOGINS = {
    "another password": ["ALTER USER {who} IDENTIFIED BY {password}"],
    "no password": ["ALTER USER {who} IDENTIFIED BY ''"],
    "another host": [
        "CREATE USER {name}@{new} IDENTIFIED BY {password}",
        "GRANT ALL ON vault.* TO {name}@{new}",
    ],
    "locked": ["ALTER USER {who} ACCOUNT LOCK"],
    "expired": ["ALTER USER {who} PASSWORD EXPIRE"],
    "client certificate": ["ALTER USER {who} REQUIRE X509"],
    "dropped": ["DROP USER {who}"],
    "renamed": ["RENAME USER {who} TO {name}@{new}"],
}
_GRANTS = {
    "global": ["GRANT UPDATE, CREATE USER ON *.* TO {who}"],
    "database": ["GRANT ALL ON vault.* TO {who}"],
    "pattern": ["GRANT UPDATE ON `%a%`.* TO {who}"],
    "unescaped": ["GRANT ALL ON nova_api.* TO {who}"],
    "table": ["GRANT UPDATE ON vault.t TO {who} WITH GRANT OPTION"],
    "column": ["GRANT UPDATE (id) ON vault.t TO {who}"],
    "routine": ["GRANT EXECUTE ON PROCEDURE vault.p TO {who}"],
    "grant option": ["GRANT USAGE ON *.* TO {who} WITH GRANT OPTION"],
    "grant option on a database": ["GRANT USAGE ON shop.* TO {who} WITH GRANT OPTION"],
    "role": [f"GRANT {ROLE} TO {{who}}"],
    "proxy": ["GRANT PROXY ON root@localhost TO {who}"],
    "row of a grant": [_DB_ROW % "{host}", _FLUSH],
    "row of a grant, unflushed": [_DB_ROW % "{host}"],
    "row of a grant without an account": [_DB_ROW % "{new}", _FLUSH],
    "row of a grant deleted, unflushed": [
        "GRANT UPDATE ON vault.* TO {who}",
        f"DELETE FROM mysql.db WHERE {_ROW} AND Db = 'vault'",
    ],
}
_SET = f"UPDATE mysql.global_priv SET Priv = JSON_SET(Priv, %s) WHERE {_ROW}"
_BESIDES = "ALTER USER {who} IDENTIFIED VIA mysql_native_password USING PASSWORD({present}) OR"
_OF_FLAVOUR = {
    "mariadb": {
        "second password": [f"{_BESIDES} ed25519 USING PASSWORD({{password}})"],
        "another login method": [f"{_BESIDES} unix_socket"],
        "default role": [f"GRANT {ROLE} TO {{who}}", f"SET DEFAULT ROLE {ROLE} FOR {{who}}"],
        "server's settings": ["GRANT CONNECTION ADMIN, SUPER ON *.* TO {who}"],
        "row of the account": [_SET % "'$.access', JSON_VALUE(Priv, '$.access') | 4", _FLUSH],
        "row of the account, unflushed": [
            _SET % "'$.plugin', 'mysql_native_password', '$.authentication_string', PASSWORD({password})"
        ],
        "row of the account deleted, unflushed": [f"DELETE FROM mysql.global_priv WHERE {_ROW}"],
    },
    "mysql": {
        "second password": ["ALTER USER {who} IDENTIFIED BY {password} RETAIN CURRENT PASSWORD"],
        "another login method": ["ALTER USER {who} IDENTIFIED WITH auth_socket AS 'root'"],
        "default role": [f"GRANT {ROLE} TO {{who}}", f"SET DEFAULT ROLE {ROLE} TO {{who}}"],
        "server's settings": ["GRANT SYSTEM_VARIABLES_ADMIN ON *.* TO {who}"],
        "row of the account": [f"UPDATE mysql.user SET Update_priv = 'Y' WHERE {_ROW}", _FLUSH],
        "row of the account, unflushed": [f"UPDATE mysql.user SET authentication_string = '' WHERE {_ROW}"],
        "row of the account deleted, unflushed": [f"DELETE FROM mysql.user WHERE {_ROW}"],
    },
}
OF_AN_ADMIN = {**_LOGINS, "revoked": ["REVOKE UPDATE ON *.* FROM {who}"]}
# Here {who} is locked.
OF_ONE_THAT_LEFT = {"unlocked": ["ALTER USER {who} ACCOUNT UNLOCK"], "another host": _LOGINS["another host"]}
OF_THE_MARK = f"GRANT UPDATE ON vault.* TO {MARK}"


def of_a_service(flavour: str) -> dict[str, list[str]]:
    return {**_LOGINS, **_GRANTS, **_OF_FLAVOUR[flavour]}


def for_the_operator(flavour: str) -> list[tuple[str, str, str]]:
    """Return what no run mends: a word that hadb.verify has to say, the change, and what takes it back."""
    root = "WHERE User = 'root' AND Host = 'localhost'"
    found = [("guest", "CREATE USER guest@'10.%'", "DROP USER guest@'10.%'")]
    if flavour == "mysql":
        plugin = f"UPDATE mysql.user SET plugin = '%s' {root}"
        return [*found, ("root", plugin % "caching_sha2_password", plugin % "auth_socket")]
    locked = f"UPDATE mysql.global_priv SET Priv = JSON_SET(Priv, '$.account_locked', %s) {root}"
    public = ("PUBLIC", "GRANT UPDATE ON vault.* TO PUBLIC", "REVOKE UPDATE ON vault.* FROM PUBLIC")
    return [*found, ("root", locked % "true", locked % "false"), public]
