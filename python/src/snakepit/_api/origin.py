"""Finds the ``def`` below ``@tool``, and the local names that its hints may use."""

from __future__ import annotations

import inspect
import re
import weakref
from typing import TYPE_CHECKING, Any, Final

from snakepit._api import layers
from snakepit._values.annotations import read_annotations

if TYPE_CHECKING:
    from types import FrameType, FunctionType

_local_names: Final[weakref.WeakKeyDictionary[Any, dict[str, Any]]] = weakref.WeakKeyDictionary()


def origin_of(decorated: object, frame: FrameType, *, needs_name: bool) -> Any:
    """Finds the function below the decorators. A callable that wraps none is its own origin.

    Args:
        decorated: what ``@tool`` has got.
        frame: where ``@tool`` stands.
        needs_name: the tool is named after the function.
    """
    chain = layers.layers_of(decorated)
    for function in filter(inspect.isfunction, chain):
        # Python 3.14 evaluates hints at their first reading, and their names may be rebound later.
        read_annotations(function)
    innermost = chain[-1]
    if hasattr(innermost, "__wrapped__") or inspect.isbuiltin(innermost):
        return innermost  # it wraps a class, or isn't written in Python
    parameters = layers.own_signature(innermost).parameters.values()
    passes_on = any(p.kind is p.VAR_POSITIONAL for p in parameters)
    if not passes_on and (hasattr(innermost, "__name__") or not needs_name):
        return innermost
    # A wrapper without functools.wraps holds the function, whose first line is its first decorator.
    held = [innermost, *(way[-1] for way in layers.held_by(innermost))]
    above = [f for f in held if inspect.isfunction(f) and _begins_before(f, frame)]
    return max(above, key=lambda f: f.__code__.co_firstlineno, default=innermost)


def _begins_before(function: FunctionType, frame: FrameType) -> bool:
    code = function.__code__
    return code.co_filename == frame.f_code.co_filename and code.co_firstlineno <= frame.f_lineno


def keep_local_names(function: Any, frame: FrameType | None) -> None:
    """Keeps the local names that a function's postponed hints may use, while they exist."""
    if not inspect.isfunction(function) or "<locals>" not in function.__qualname__:
        return
    hints = read_annotations(function).values()
    named = {name for hint in hints for name in _quoted_names(hint)}
    found: dict[str, Any] = {}
    while frame is not None:
        scope = f"{frame.f_code.co_qualname}.<locals>."
        if frame.f_globals is function.__globals__ and function.__qualname__.startswith(scope):
            # The fields of a local class may name the other local classes.
            names = frame.f_locals.items()
            found = {n: v for n, v in names if n in named or issubclass(type(v), type)} | found
        frame = frame.f_back
    if found:
        _local_names[function] = found


def _quoted_names(hint: object) -> list[str]:
    text = getattr(hint, "__forward_arg__", hint)
    if isinstance(text, str):
        return re.findall(r"\w+", text)
    parts = getattr(hint, "__args__", ())
    return [name for p in parts for name in _quoted_names(p)] if type(parts) is tuple else []


def local_names(function: Any) -> dict[str, Any]:
    """Gives what keep_local_names has kept."""
    return _local_names.get(function, {}) if inspect.isfunction(function) else {}
