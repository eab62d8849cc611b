"""Gives the plain fields of a dump the JSON that the same fields of an instance would have.

A dump may be in either of pydantic's modes, and the tool may have put a database's values into it,
such as 1 for True or the text of a time.
"""

from __future__ import annotations

import contextlib
import datetime as dt
from collections.abc import Iterator
from typing import TYPE_CHECKING, Any

from snakepit._tools.inferred import fieldcode
from snakepit._tools.results import sources
from snakepit._tools.results.traits import has_part, traits_of, validator_of

if TYPE_CHECKING:
    from collections.abc import Callable, Mapping


def finished(
    valid: Mapping[str, Any], made: Any, dump_as: Callable[[Any, Any], Any]
) -> dict[str, Any]:
    """Gives what to send for the scalars and flat containers that validation has converted.

    Args:
        valid: the fields of the dump that are valid, and have no serializer of the author.
        made: the instance that was made of the dump.
        dump_as: serializes its second argument by the hint in its first.
    """
    found = {}
    for name, given in valid.items():
        with contextlib.suppress(Exception):  # the code of the field's type raises anything
            if not _is_converted(name, given, made):
                continue
            kind: Any = type(made)
            if _is_json_already(name, given, made):
                found[name] = given
            elif _is_stable(name, given, made):
                hint = traits_of(kind).fields[name].rebuild_annotation()
                found[name] = dump_as(hint, getattr(made, name))
    return found


def _is_converted(name: str, given: Any, made: Any) -> bool:
    item = getattr(made, name)
    if item is given or isinstance(item, Iterator):  # another step may have drained it
        return False
    if type(item) is type(given) is dict:
        item, given = list(item.values()), list(given.values())
    if type(given) not in (list, tuple):
        return sources.has_no_fields(given)
    is_copy = type(item) is type(given) and [*map(type, item)] == [*map(type, given)]
    return not (is_copy and item == given) and all(map(sources.has_no_fields, given))


def _is_json_already(name: str, given: Any, made: Any) -> bool:
    """Recognizes pydantic's own JSON, which callers of a released tool read, if the schema fits."""
    if has_part(type(made), name, dt.timedelta, complex):
        return False
    return repr(fieldcode.in_mode("json", made, {name})) == repr({name: given})


def _is_stable(name: str, given: Any, made: Any) -> bool:
    """Reports false where validation may have decoded or scaled a dump's value a second time."""
    kind: Any = type(made)
    item = getattr(made, name)
    if name in traits_of(kind).parsed:
        return not sources.has_no_fields(item)
    output = fieldcode.outputs_of(made, [name])[name]
    if output == given:
        return True
    if has_part(kind, name, bytes):  # a text may be their base64
        return False
    return bool(validator_of(kind, name).validate_python(output) == item)
