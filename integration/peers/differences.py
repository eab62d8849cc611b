"""How Snakepit differs from FastAPI and FastMCP.

test_peers.py fails for a difference that has no row, and for a row whose difference doesn't occur.
python/tests/test_differences_page.py writes the rows into docs/reference/differences.md.
"""

from typing import NamedTuple

SAME = "the same"


class Row(NamedTuple):
    """One difference. The cases name it by its subject."""

    subject: str
    snakepit: str
    fastapi: str
    fastmcp: str


ARGUMENTS = [
    Row(
        "text for a number or a boolean",
        'refuses `"1"` and `"true"`',
        "converts it",
        "converts it",
    ),
    Row(
        "a number for a boolean, or the reverse",
        "refuses it",
        "converts it",
        "converts it",
    ),
    Row(
        "a time in another form than ISO 8601",
        'refuses a Unix time for a `datetime`, a midnight for a `date`, and `"01:30:00"` for '
        "a `timedelta`",
        "converts them",
        "converts them",
    ),
    Row("NaN for a `Decimal`", "takes it", "refuses it", "refuses it"),
    Row("an unknown argument", "refuses it", "ignores it", SAME),
    Row("an unknown key of a dataclass or a `TypedDict`", "refuses it", "ignores it", "ignores it"),
    Row("the text of a date for a strict model", "takes it", "refuses it", "refuses it"),
    Row(
        "a field's own name beside its alias",
        "takes both, whatever the model's config. A key that is one field's alias and "
        "another's name is the alias, unless the value is written by names",
        "takes only the alias, unless the model sets `populate_by_name`",
        "as FastAPI",
    ),
    Row(
        "`bytes`",
        "base64, in arguments and results",
        "the text's UTF-8",
        "the text's UTF-8",
    ),
]

RESULTS = [
    Row(
        "aliases in a result",
        "the names in Python. With `result_aliases`, as FastAPI",
        "the aliases",
        SAME,
    ),
    Row(
        "a result that doesn't fit its hint",
        'converts it, as `"7"` for an `int`, or fails',
        SAME,
        "fails",
    ),
    Row(
        "a dict or an object in a model's place",
        "the declared fields, with their defaults",
        SAME,
        "a dict keeps its undeclared keys; some values fail",
    ),
    Row(
        "a field that was assigned without validation",
        "the declared fields, also in a tuple that stands for a list",
        "all fields of what the tuple holds",
        "as FastAPI",
    ),
    Row(
        "an iterator in a list's place",
        "a list",
        SAME,
        "an empty list",
    ),
    Row(
        "`timedelta` in a result",
        "seconds, such as `90.0`",
        '`"PT1M30S"`',
        '`"PT1M30S"`',
    ),
    Row(
        "NaN and infinities in a result",
        '`"NaN"`, `"Infinity"`, `"-Infinity"`',
        "`null`",
        "`null`",
    ),
    Row("`NamedTuple` in a result", "a map of its fields", "a list", "a list"),
    Row("the hint `BaseModel`", "the fields of the model's own class", "`{}`", "`{}`"),
    Row(
        "a model that overrides `model_dump`",
        "what that method gives",
        "doesn't call the method",
        "doesn't call the method",
    ),
    Row(
        "a serializer without a return hint",
        "its value; the schema allows anything there",
        SAME,
        "its client refuses a value of another type than the field's",
    ),
]
