"""What the Python of Salt's onedir packages lacks: the lab's Salt lacks it too, and hadb does without."""

from __future__ import annotations

import json
import re
import sys
from pathlib import Path

import pytest

from hadblab.image_root import IMAGE
from hadblab.run import run

CHECKOUT = Path(__file__).resolve().parents[3]


def like_onedir(code: str) -> str:
    return run([sys.executable, "-B", "-c", f"import like_onedir; {code}"], cwd=IMAGE).stdout


@pytest.mark.parametrize("name", ["os.memfd_create", "os.O_TMPFILE", "socket.TCP_USER_TIMEOUT"])
def test_what_came_after_glibc_2_17_is_gone(name: str):
    module, attribute = name.split(".")
    code = f"from {module} import *; import {module}; print(hasattr({module}, {attribute!r}))"
    assert like_onedir(code) == "False\n"


def test_the_product_uses_none_of_it():
    lacking = json.loads(like_onedir("import json; print(json.dumps(like_onedir.LACKING))"))
    uses = "|".join(
        rf"(?<![`\w]){module.lstrip('_')}(\.| import .*)({'|'.join(beginnings)})"
        for module, beginnings in lacking.items()
    )
    files = list(CHECKOUT.glob("_*/**/*.py"))
    assert files
    assert [file for file in files if re.search(uses, file.read_text(encoding="utf-8"))] == []
