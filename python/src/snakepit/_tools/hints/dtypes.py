"""Casts the arrays in what pydantic has validated. pydantic checks only an array's class."""

from __future__ import annotations

import sys
from typing import Any

from snakepit._tools.hints.node import Misfit, Node, reachable


def names_dtype(node: Node) -> bool:
    """Reports whether a hint or a part of it is an array with a dtype."""
    return any(part.casts for part in reachable(node))


def with_dtypes(node: Node | None, value: Any) -> Any:
    """Gives each array in a value the dtype of its hint. A model is changed in place.

    Raises:
        Misfit: a dtype doesn't hold its array's values.
    """
    if node is None:
        return value
    is_model = hasattr(type(value), "__pydantic_fields__")
    if is_model and node.holds(value):
        return _in_model(node, value)
    options = [option for option in node.alternatives() if option.name != "null"]
    if len(options) == 1:
        return with_dtypes(options[0], value)
    if isinstance(value, sys.modules["numpy"].ndarray):
        casts = node.casts or any(option.casts for option in options)
        return node.convert(value, {}) if casts else value
    if is_model:
        return with_dtypes(next((o for o in options if o.holds(value)), None), value)
    if options or type(value) not in (dict, list, tuple) or not names_dtype(node):
        return value
    if type(value) is dict:
        return {key: _in_part(node, key, item) for key, item in value.items()}
    return type(value)(_in_part(node, i, item) for i, item in enumerate(value))


def _in_model(node: Node, model: Any) -> Any:
    fields = type(model).__pydantic_fields__
    sent = getattr(model, "__pydantic_fields_set__", fields)
    for name in fields:
        if name in sent and hasattr(model, name):
            # The model may be frozen, or validate each assignment.
            object.__setattr__(model, name, _in_part(node, name, getattr(model, name)))
    return model


def _in_part(node: Node, key: Any, value: Any) -> Any:
    try:
        return with_dtypes(node.part_at(key), value)
    except Misfit as e:
        raise (e.in_item(key) if type(key) is int else e.in_field(str(key))) from None
