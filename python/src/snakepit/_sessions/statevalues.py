"""Encodes the values of a session's state, and refuses those that wouldn't come back equal."""

from __future__ import annotations

from typing import Any, Final

from snakepit import _values, errors

MAX_VALUE: Final = 4 << 10

SCALARS: Final = frozenset({type(None), bool, int, float, str, bytes})
"""Values of these types come back as they are, and can't be changed in place."""
_CONTAINERS: Final = (list, tuple, dict, set, frozenset)


def encode(key: object, value: Any) -> bytes:
    """Encodes a value of a state.

    Raises:
        InvalidArgumentsError: it can't be encoded, or wouldn't come back equal. It isn't
            InvalidResultError, since the tool's own result may be fine.
        PayloadTooLargeError: it's too large.
    """
    try:
        data = _values.encode(value, strict=True)
    except errors.InvalidResultError as e:
        text = f"the state can't keep what {key!r} is to be: {e.message}"
        raise errors.InvalidArgumentsError(text, path=e.path, hint=e.hint) from None
    if len(data) > MAX_VALUE:
        text = f"the value of {key!r} has {len(data)} bytes, but the limit is {MAX_VALUE}"
        hint = "keep it in ctx.session.memory, or keep it elsewhere and only its name here"
        raise errors.PayloadTooLargeError(text, hint=hint)
    if type(value) not in SCALARS:
        _refuse_unequal(key, value, _values.decode(data))
    return data


def _refuse_unequal(key: object, value: Any, back: Any) -> None:
    """Compares item by item, since ``==`` says that a list with a NaN or an array differs."""
    kind: type = type(back)
    if kind in (list, tuple, dict) and type(value) is kind and len(value) == len(back):
        for item, item_back in zip(_items(value), _items(back), strict=True):
            _refuse_unequal(key, item, item_back)
        return
    has_own_encoding = type(value) is kind and kind not in _CONTAINERS
    # A Counter equals its dict, whose update does something else.
    loses_methods = kind in _CONTAINERS and type(value) is not kind
    if has_own_encoding or (not loses_methods and _is_equal(value, back)):
        return
    text = (
        f"the state can't keep what {key!r} is to be: a value of type {type(value).__qualname__} "
        f"would come back as a {kind.__qualname__} that differs from it; nothing was written"
    )
    hint = (
        "store plain data, such as dict(counter), an enum's value or a model's model_dump(), "
        "or keep the object in session.memory"
    )
    raise errors.InvalidArgumentsError(text, hint=hint)


def _items(container: Any) -> list[Any]:
    return [*container, *container.values()] if isinstance(container, dict) else list(container)


def _is_equal(value: Any, back: Any) -> bool:
    try:
        answer = value == back
        return not getattr(answer, "shape", ()) and bool(answer)  # an array compares its elements
    except Exception:  # noqa: BLE001  the value's own method may raise anything
        return False
