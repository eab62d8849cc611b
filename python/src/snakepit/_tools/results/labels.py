"""The texts and booleans that a serializer gives for whole classes of values, as "on" and "off".

A second run makes one label of another, and a third changes nothing. That looks like a mask.
"""

from __future__ import annotations

import contextlib
import functools
import inspect
import itertools
from typing import Any, Final

from snakepit._tools.results import fieldcode, sources
from snakepit._tools.results.traits import MAX_CLASSES, serializers_of

_MAX_KEYS: Final = 1024


def is_label(item: Any, kind: Any, name: str) -> bool:
    """Reports whether a field's serializer is known to give this value for another one."""
    return type(item) in (str, bool) and item in _labels_of(kind, name)


@functools.lru_cache(maxsize=MAX_CLASSES)
def _labels_of(kind: Any, name: str) -> frozenset[str | bool]:
    """Tries the serializer on None, on the booleans, and on the keys of the dicts that it names."""
    keys = (key for function in serializers_of(kind, name) for key in _keys_in(function))
    labels = set()
    for value in (None, False, True, *itertools.islice(keys, _MAX_KEYS)):
        with contextlib.suppress(Exception):  # the author's code raises anything for these
            label = fieldcode.outputs_of(sources.constructed({name: value}, kind), [name])[name]
            if type(label) in (str, bool) and label != value:
                labels.add(label)
    return frozenset(labels)


def _keys_in(function: Any) -> list[Any]:
    if not inspect.isfunction(function):
        return []
    named = inspect.getclosurevars(function)
    values = (*named.globals.values(), *named.nonlocals.values())
    return [key for value in values if type(value) is dict for key in value]
