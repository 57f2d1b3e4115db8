"""What holds for every pillar: its spelling does not matter, and whatever is written is answered with faults that help."""

from __future__ import annotations

import re

import yaml
from hypothesis import given, settings
from hypothesis import strategies as st
from pillars import EXAMPLES, SMALL, document, faults, mended, with_

from hadb_core.pillar.schema import SCHEMA
from hadb_core.pillar.spellings import kind_of

EXAMPLE_PILLARS = [yaml.safe_load(path.read_text())["hadb"] for path in EXAMPLES]
REMEDY = re.compile(
    "[;.:] (write|remove|rename|move|give|put|choose|check) |leave it out|correct them first|at most|must be|is not more than",
    re.IGNORECASE,
)
# Hypothesis needs seconds to learn all of Unicode.
CHARACTERS = st.sampled_from("abnoy019 \t\n\r\0:-[]{}&*!|>'\"%@`#?,.~_<=/\\äß٣\ufeff\u00a0\u2028\U0001f600")
quick = settings(max_examples=40)


def spellings(value, schema):
    """Return other ways to write a single value of a valid pillar."""
    kind = kind_of(schema)
    if kind == "flag":
        return [str(value).lower(), "yes" if value else "no", "ON" if value else "OFF", int(value)]
    if kind in ("number", "time", "bytes", "prefix") and isinstance(value, int):
        units = {
            "time": [f"{value}{schema.get('unit')}", f"{value} {schema.get('unit')}"],
            "prefix": [f"/{value}"],
        }
        return [str(value), f" {value} ", *units.get(kind, [])]
    if not isinstance(value, str):
        return []
    others = {
        "secret": [f"{value}\n", f"{value}\r\n"],
        "choice": [value.upper(), value.title()] + ([False] if value == "off" else []),
        "address": [f"[{value}]"],
        "path": [f"{value}/", value.replace("/", "//")],
        "wwid": [
            value.upper(),
            f"0x{value[1:]}",
            f"wwn-0x{value[1:]}",
            f"scsi-{value}",
            ":".join(re.findall("..", value[1:])),
        ],
        "privileges": [value.lower(), [one.strip() for one in value.split(",")]],
        "options": [value.split(","), value.replace(",", " , ")],
        "interface": [f"{value}@eth9"],
    }
    return [*others.get(kind, []), *([f" {value} "] if kind != "secret" else [])]


def respelled(draw, value, schema):
    """Return a valid part of a pillar, each value in one of its spellings."""
    if isinstance(value, dict):
        if schema.get("reads") in ("settings", "properties"):
            return value
        known, others = schema.get("properties", {}), schema.get("additionalProperties")
        result = {key: respelled(draw, item, known.get(key, others)) for key, item in value.items()}
        left_out = sorted(key for key, part in known.items() if key not in value and not part.get("secret"))
        return result | dict.fromkeys(
            draw(st.lists(st.sampled_from(left_out), max_size=2)) if left_out else []
        )
    if isinstance(value, list):
        items = [respelled(draw, one, schema["items"]) for one in value]
        return items[0] if len(items) == 1 and draw(st.booleans()) else items
    return draw(st.sampled_from([value, *spellings(value, schema)]))


@st.composite
def pillars_and_spellings(draw):
    pillar = draw(st.sampled_from(EXAMPLE_PILLARS))
    return pillar, respelled(draw, pillar, SCHEMA)


@quick
@given(pillars_and_spellings())
def test_any_accepted_spelling_gives_the_same_document(case):
    pillar, other = case
    assert faults(pillar) == faults(other) == []
    assert document(other) == document(pillar)


@quick
@given(st.text(CHARACTERS, max_size=100))
def test_any_text_at_all_gives_faults(text):
    try:
        pillar = yaml.safe_load(text)
    except (yaml.YAMLError, ValueError, TypeError):
        return  # Salt says so before hadb is asked
    assert all(REMEDY.search(fault) for fault in faults(pillar)) and faults(pillar)


SCALARS = st.one_of(
    st.none(), st.booleans(), st.integers(), st.floats(), st.text(CHARACTERS, max_size=20), st.binary(max_size=5), st.dates(),
    st.sampled_from(["0x10", "1:30", "10.20.0.50/24", "%", "off", "1e400", "-1", "fe80::1%eth0", "a:b", "sdb://x"]),
    st.builds(int, st.just("f" * 5000), st.just(16)),
)  # fmt: skip
# A fault names its place with colons, so a key with one could not be found again.
KEYS = st.one_of(
    st.text(CHARACTERS.filter(lambda one: one != ":"), max_size=8),
    st.booleans(),
    st.integers(),
    st.none(),
    st.floats(),
    st.sampled_from(["address", "password", "nova"]),
)
ANYTHING = st.recursive(
    SCALARS,
    lambda below: st.lists(below, max_size=3) | st.dictionaries(KEYS, below, max_size=3),
    max_leaves=6,
)


def places(schema, path=""):
    """Yield each path of the schema, with `nova` and `db1` for the names that operators choose."""
    if path:
        yield path
    for key, part in schema.get("properties", {}).items():
        yield from places(part, f"{path}:{key}".strip(":"))
    others = schema.get("additionalProperties")
    if others:
        yield from places(others, f"{path}:{'db1' if path == 'nodes' else 'nova'}")


PLACES = sorted(set(places(SCHEMA)))


@settings(quick, max_examples=120)
@given(st.sampled_from(PLACES), ANYTHING)
def test_anything_anywhere_is_taken_or_answered_with_a_remedy_that_works(path, value):
    pillar = with_(path, value, SMALL)
    found = faults(pillar)
    if not found:
        document(pillar)
    for fault in found:
        assert REMEDY.search(fault), fault
        after = mended(pillar, fault)
        assert after is None or fault not in faults(after), fault
