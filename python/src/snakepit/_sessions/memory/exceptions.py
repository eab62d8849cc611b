"""Pickles exceptions so that they come back as they were.

pickle calls an exception's class with its ``args``. If the class has an ``__init__`` with other
parameters, that fails when the checkpoint is loaded, or gives another message.
"""

from __future__ import annotations

from types import FunctionType, MethodDescriptorType
from typing import Any, Final

_IS_HEAP_TYPE: Final = 1 << 9


def needs_reducer(kind: Any) -> bool:
    """Tells an exception's class that has an __init__ of its own, and no pickling of its own."""
    return (
        issubclass(kind, BaseException)
        and isinstance(kind.__init__, FunctionType)
        and isinstance(kind.__reduce__, MethodDescriptorType)
        and kind.__reduce_ex__ is object.__reduce_ex__
        and kind.__new__ is _built_in_base(kind).__new__
    )


def reduce(exception: Any) -> Any:
    """Reduces an exception for which needs_reducer holds."""
    kind, arguments, *state = exception.__reduce__()
    attributes = dict(state[0]) if state else {}
    with_slots = object.__getstate__(exception)
    if isinstance(with_slots, tuple):
        attributes.update(with_slots[1])
    return rebuild, (kind, arguments), attributes or None


def rebuild(kind: Any, arguments: tuple[Any, ...]) -> Any:
    """Makes an exception without the __init__ of its class. Stored checkpoints name this."""
    exception = kind.__new__(kind, *arguments)
    _built_in_base(kind).__init__(exception, *arguments)
    return exception


def _built_in_base(kind: Any) -> Any:
    while kind.__flags__ & _IS_HEAP_TYPE:
        kind = kind.__base__
    return kind
