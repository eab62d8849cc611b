"""Holds the result of an overridden ``model_dump`` to the declared class.

The override runs pydantic's Python mode on the value's own class. That skips the serializers for
JSON, and has the fields of subclasses. So each part that the override has left as it was is
replaced by the declared form of that part.
"""

from __future__ import annotations

from typing import Any, Final

from snakepit._tools.results.dicts import differ

_LISTS: Final = (list, tuple)


def merged(own: Any, plain: Any, declared: Any) -> Any:
    """Gives the author's dump in the declared form.

    Args:
        own: what the override gives.
        plain: what pydantic's own model_dump gives.
        declared: the declared result without the override.
    """
    if type(own) is type(plain) is type(declared) is dict:
        if declared.keys() <= plain.keys():
            return _merged_fields(own, plain, declared)
        if len(declared) == len(plain) and not all(type(key) is str for key in plain):
            by_own_keys = dict(zip(plain, declared.values(), strict=True))  # JSON's keys are texts
            return _merged_fields(own, plain, by_own_keys)
    if all(type(v) in _LISTS for v in (own, plain, declared)) and len(plain) == len(declared):
        return _merged_items(own, plain, declared)
    is_comparable = type(own) is type(plain) and not hasattr(own, "shape")
    is_same = is_comparable and not differ(_without_gaps(own), _without_gaps(plain))
    return declared if is_same else own


def _merged_fields(own: dict[Any, Any], plain: dict[Any, Any], declared: dict[Any, Any]) -> Any:
    return {
        key: merged(item, plain[key], declared[key]) if key in plain else item
        for key, item in own.items()
        if key in declared or key not in plain
    }


def _merged_items(own: Any, plain: Any, declared: Any) -> list[Any]:
    """Pairs items by their content, since the override may sort or filter, and else by place."""
    texts = [repr(_without_gaps(item)) for item in plain]
    places = {text: place for place, text in enumerate(texts)}
    items = []
    for place, item in enumerate(own):
        text = repr(_without_gaps(item))
        stays = len(own) == len(plain) and (text == texts[place] or text not in places)
        twin = place if stays else places.get(text)
        items.append(item if twin is None else merged(item, plain[twin], declared[twin]))
    return items


def _without_gaps(dump: Any) -> Any:
    """Leaves out what is None, as many overrides do."""
    if type(dump) is dict:
        return {key: _without_gaps(item) for key, item in dump.items() if item is not None}
    return list(map(_without_gaps, dump)) if type(dump) in _LISTS else dump
