"""Repository URLs that restic reads otherwise than their writers mean. Pure.

The rules are those of ``ParseConfig`` in restic's ``internal/backend/*/config.go``.
"""

from __future__ import annotations

import re

KEY = "hadb:backup:offsite:repository"
# What is written, why it is wrong, and what is meant.
_MISSPELLINGS = (
    (r"sftp:([^/:]*\[[^]]+\](?::\d+)?):?(/.*)", "restic ends the host at the first colon", r"sftp://\1/\2"),
    (
        r"sftp:([^/:]+):(\d{2,5})(:?/+(.*))",
        r"restic takes \2 for a directory, not for a port (such a directory is sftp:\1:./\2\3)",
        r"sftp://\1:\2//\4",
    ),
    (r"sftp://([^/]+):/+(.*)", "with // a colon is followed by a port", r"sftp://\1//\2"),
    (r"sftp:([^/:]+)(/[^:]*)", "a colon is missing after the host", r"sftp:\1:\2"),
    (r"(sftp:[^/:]+:|sftp://[^/]+/)~/(.*)", "restic refuses ~, and a relative path starts at home", r"\1\2"),
    (r"swift:(?://)?([^/:]+)(?:(?:/|:(?!/))([^:]*))?", "the container needs :/ after it", r"swift:\1:/\2"),
    (r"s3://([^/:.]+)/?", "the server is missing before the bucket", r"s3:https://s3.example.org/\1"),
    (r"(s3:(?:https?://|//)?[^/]+)/?", "the bucket is missing", r"\1/nova-db"),
)


def fault(url: str) -> str:
    """Return what is wrong with a URL and how to write it, ``""`` where nothing is."""
    for pattern, why, meant in _MISSPELLINGS:
        if found := re.fullmatch(pattern, url):
            return f"{KEY}: is {url}, but {found.expand(why)}; write `repository: {found.expand(meant)}`"
    return ""
