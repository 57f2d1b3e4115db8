"""This node's users and groups."""

from __future__ import annotations

import grp
import pwd
from collections.abc import Callable, Mapping
from typing import Any

from hadb_core.database.db_node import Identities


def identities(wanted: Mapping[str, Any] | None, *, everyone: bool = False) -> Identities:
    """Return ``{"users": {name: (uid, gid)}, "groups": {name: gid}}`` of those with an account's names or ids.

    everyone
        Also all others that the node lists.
    """
    users, groups = (pwd.getpwall(), grp.getgrall()) if everyone else ([], [])
    if wanted:
        users += [*_found(pwd.getpwnam, wanted["name"]), *_found(pwd.getpwuid, wanted["uid"])]
        groups += [*_found(grp.getgrnam, wanted["group"]), *_found(grp.getgrgid, wanted["gid"])]
    return {
        "users": {user.pw_name: (user.pw_uid, user.pw_gid) for user in users},
        "groups": {group.gr_name: group.gr_gid for group in groups},
    }


def _found(look_up: Callable[[Any], Any], key: str | int) -> list[Any]:
    try:
        return [look_up(key)]
    except KeyError:
        return []
