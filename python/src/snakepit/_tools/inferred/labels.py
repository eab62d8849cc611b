"""The texts and booleans that a serializer gives for whole classes of values, as "on" and "off".

A second run makes one label of another, and a third changes nothing. That looks like a mask.
"""

from __future__ import annotations

import contextlib
import copy
import functools
import inspect
import itertools
import sys
from decimal import Decimal
from typing import Any, Final, Literal, get_args, get_origin

from snakepit._tools.inferred import fieldcode
from snakepit._tools.results import sources
from snakepit._tools.results.traits import MAX_CLASSES, fields_of, parts_of, serializers_of

_MAX_KEYS: Final = 1024
_EMPTY: Final = (None, False, True, 0, 0.0, Decimal(0), "", b"", ())


def is_label(item: Any, made: Any, name: str) -> bool:
    """Reports whether an instance's serializer is known to give this value for another one."""
    kind: Any = type(made)
    if type(item) not in (str, bool) or item not in _labels_of(kind, name):
        return False
    other = copy.copy(made)  # its other fields may turn a mask on
    object.__setattr__(other, name, _labels_of(kind, name)[item])
    return fieldcode.outputs_of(other, [name]) == {name: item}


@functools.lru_cache(maxsize=MAX_CLASSES)
def _labels_of(kind: Any, name: str) -> dict[str | bool, Any]:
    """Gives a value for each label. It tries empty values, and the keys of the code's dicts."""
    keys = (key for function in serializers_of(kind, name) for key in _keys_in(function))
    labels = {}
    for value in (*_samples_of(kind, name), *itertools.islice(keys, _MAX_KEYS)):
        with contextlib.suppress(Exception):  # the author's code raises anything for these
            label = fieldcode.outputs_of(sources.constructed({name: value}, kind), [name])[name]
            if type(label) in (str, bool) and label != value:
                labels[label] = value
    return labels


def _samples_of(kind: Any, name: str) -> list[Any]:
    """Gives the empty values that a field's hint allows, and the values of a Literal."""
    parts = list(parts_of(kind, name))
    classes = [get_origin(part) or part for part in parts]
    every: tuple[Any, ...] = (*_EMPTY, [], {}, set(), sys.modules["pydantic"].SecretStr(""))
    empty = [value for value in every if type(value) in classes or Any in classes]
    field = fields_of(kind)[name]
    empty += [None] if field.default is None else []
    return empty + [v for part in parts if get_origin(part) is Literal for v in get_args(part)]


def _keys_in(function: Any) -> list[Any]:
    if not inspect.isfunction(function):
        return []
    named = inspect.getclosurevars(function)
    values = (*named.globals.values(), *named.nonlocals.values())
    return [key for value in values if type(value) is dict for key in value]
