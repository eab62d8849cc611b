"""Holds the result of an overridden ``model_dump`` to the declared class.

The override runs pydantic's Python mode on the value's own class. That skips the serializers for
JSON, and has the fields of subclasses. So each part that the override has left as it was is
replaced by the declared form of that part.
"""

from __future__ import annotations

import copy
import enum
from typing import TYPE_CHECKING, Any, Final

from snakepit._tools.hints import Misfit
from snakepit._tools.results.held import FORMS
from snakepit._tools.results.traits import fields_of

if TYPE_CHECKING:
    from collections.abc import Collection

_LISTS: Final = (list, tuple)
_UNPAIRED: Final = (
    "an overridden model_dump changes a map whose keys a serializer for JSON changes too, so "
    'the serializers for JSON can\'t run on that map; dump it with mode="json"'
)


def merged(own: Any, plain: Any, declared: Any) -> Any:
    """Gives the author's dump in the declared form.

    Args:
        own: what the override gives.
        plain: what pydantic's own model_dump gives.
        declared: the declared result without the override.

    Raises:
        Misfit: the parts of a map can't be paired.
    """
    if type(own) is type(plain) is type(declared) is dict:
        if declared.keys() <= plain.keys():
            return _merged_fields(own, plain, declared)
        texts = {key: _text_of(key) for key in plain}
        if declared.keys() == set(texts.values()):
            return _merged_fields(own, plain, {key: declared[text] for key, text in texts.items()})
    if all(type(v) in _LISTS for v in (own, plain, declared)) and len(plain) == len(declared):
        return _merged_items(own, plain, declared)
    is_comparable = type(own) is type(plain) and not hasattr(own, "shape")
    is_same = is_comparable and not _differ(_without_gaps(own), _without_gaps(plain))
    if not is_same and type(own) is type(plain) is type(declared) is dict and own.keys() - declared:
        raise Misfit(_UNPAIRED)
    return declared if is_same else own


def with_sent_fields(model: Any, own: Any) -> Any:
    """Copies a model without the fields that its override has left out."""
    fields = fields_of(type(model)).items()
    unsent = [name for name, f in fields if name not in own and f.serialization_alias not in own]
    return without(model, unsent)


def without(made: Any, names: Collection[str]) -> Any:
    """Copies an instance without some fields, so that code which reads one of them raises."""
    made = copy.copy(made)
    for name in names:
        getattr(made, "__dict__", {}).pop(name, None)
    return made


def _differ(one: Any, other: Any) -> bool:
    """Reports whether two values are known to be different."""
    try:
        return one is not other and bool(one != other) and repr(one) != repr(other)  # as of NaN
    except (ValueError, TypeError):  # arrays
        return False


def _text_of(key: Any) -> str:
    """Gives a map's key as JSON has it."""
    key = key.value if isinstance(key, enum.Enum) else key
    if type(key) is tuple:
        return ",".join(map(_text_of, key))
    return str(key).lower() if type(key) is bool else str(FORMS.get(type(key), str)(key))


def _merged_fields(own: dict[Any, Any], plain: dict[Any, Any], declared: dict[Any, Any]) -> Any:
    return {
        key: merged(item, plain[key], declared[key]) if key in plain else item
        for key, item in own.items()
        if key in declared or key not in plain
    }


def _merged_items(own: Any, plain: Any, declared: Any) -> list[Any]:
    """Pairs items by their content, since the override may sort or filter, and else by place."""
    if {*map(type, own), *map(type, plain)} <= {int, float, str} and own == plain:
        return list(declared)
    texts = [repr(_without_gaps(item)) for item in plain]
    places = {text: place for place, text in enumerate(texts)}
    items = []
    for place, item in enumerate(own):
        text = repr(_without_gaps(item))
        is_changed = len(own) == len(plain) and text not in places
        stays = is_changed or texts[place : place + 1] == [text]
        twin = place if stays else places.get(text)
        items.append(item if twin is None else merged(item, plain[twin], declared[twin]))
    return items


def _without_gaps(dump: Any) -> Any:
    """Leaves out what is None, as many overrides do."""
    if type(dump) is dict:
        return {key: _without_gaps(item) for key, item in dump.items() if item is not None}
    return list(map(_without_gaps, dump)) if type(dump) in _LISTS else dump
