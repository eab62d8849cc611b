"""Holds the result of an overridden ``model_dump`` to the declared class.

The override runs pydantic's Python mode on the value's own class. That skips the serializers for
JSON, and has the fields of subclasses. So each part that the override has left as it was is
replaced by the declared form of that part.
"""

from __future__ import annotations

from typing import Any

from snakepit._tools.results.dicts import differ


def merged(own: Any, plain: Any, declared: Any) -> Any:
    """Gives the author's dump in the declared form.

    Args:
        own: what the override gives.
        plain: what pydantic's own model_dump gives.
        declared: the declared result without the override.
    """
    if type(own) is type(plain) is type(declared) is dict and declared.keys() <= plain.keys():
        return _merged_fields(own, plain, declared)
    if _are_lists(own, plain, declared):
        return list(map(merged, own, plain, declared))
    return declared if _is_part_of(own, plain) else own


def _merged_fields(own: dict[Any, Any], plain: dict[Any, Any], declared: dict[Any, Any]) -> Any:
    return {
        key: merged(item, plain[key], declared[key]) if key in plain else item
        for key, item in own.items()
        if key in declared or key not in plain
    }


def _are_lists(*values: Any) -> bool:
    return all(type(v) in (list, tuple) for v in values) and len(set(map(len, values))) == 1


def _is_part_of(own: Any, plain: Any) -> bool:
    """Reports whether an override has changed nothing, but for leaving out what is None."""
    if type(own) is type(plain) is dict:
        return all(_is_part_of(own.get(key), plain.get(key)) for key in own | plain)
    if _are_lists(own, plain):
        return all(map(_is_part_of, own, plain))
    return type(own) is type(plain) and not hasattr(own, "shape") and not differ(own, plain)
