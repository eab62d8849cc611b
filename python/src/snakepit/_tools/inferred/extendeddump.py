"""Tells a dump with a further key, as in ``{**order.model_dump(), "debug": 1}``, from a row.

Most dicts with a further key are rows, whose values the author's code must mask. So such a dict
counts as a dump only if the tool dumps a model, and a value looks like that code's output.
"""

from __future__ import annotations

import datetime as dt
import re
from decimal import Decimal
from typing import TYPE_CHECKING, Any, Final

if TYPE_CHECKING:
    from collections.abc import Mapping

    from snakepit._tools.results.traits import Traits

_DIGEST: Final = re.compile(r"[0-9a-f]{6,}")


def has_its_keys(value: Mapping[Any, Any], traits: Traits) -> bool:
    """Reports whether a dict has each computed field, or else its fields in the class's order."""
    if traits.computed:
        return traits.computed.keys() <= value.keys()
    names = [traits.sent[key] for key in value if key in traits.sent]
    has_excluded = any(name in value and name not in traits.aliases for name in traits.fields)
    return not has_excluded and names == [name for name in traits.aliases if name in value]


def is_alike(given: Any, output: Any, traits: Traits, *, dumps: bool) -> bool:
    """Reports whether the code that has made output of a value may have made that value too."""
    if traits.computed and type(given) in (int, float):
        return True
    if type(given) is not type(output) or not dumps:
        return False
    if type(given) is list and len(given) == len(output):
        changed = (pair for pair in zip(given, output, strict=True) if pair[0] is not pair[1])
        return all(is_alike(*pair, traits, dumps=dumps) for pair in changed)
    if type(given) is str:
        return _repeats(given, output)
    return isinstance(given, int | float | Decimal | dt.date | dt.timedelta)


def _repeats(given: str, output: str) -> bool:
    """Reports whether output only adds a prefix, a suffix or an escape that a text has already."""
    before, found, after = output.partition(given or " ")
    if found:
        return given.startswith(before) and given.endswith(after)
    return len(output) > len(given) and set(output) == set(given) and not given.isalnum()


def is_digest(given: Any, output: Any) -> bool:
    """Reports whether a text has the form of the digest that was made of it."""
    are_digests = all(type(text) is str and _DIGEST.fullmatch(text) for text in (given, output))
    return are_digests and len(given) == len(output)
