"""Reads the hints of a batch tool, which describe a run, as the hints of one call."""

from __future__ import annotations

import functools
import logging
import operator
from collections import abc
from types import NoneType, UnionType
from typing import (
    TYPE_CHECKING,
    Annotated,
    Any,
    Final,
    Literal,
    TypeAlias,
    Union,
    get_args,
    get_origin,
)

from snakepit._api.context import Input
from snakepit._api.tool import Definition, DefinitionError
from snakepit._tools import reading
from snakepit._tools.hints import bare, has_items, unaliased
from snakepit._tools.hints.coreschema import is_root_model
from snakepit._tools.results import unfiltered
from snakepit._tools.shape import UnsafeToolError

if TYPE_CHECKING:
    from snakepit._tools.shape import Shape

TupleHolds: TypeAlias = Literal["results", "columns", "unknown"]

_SCALARS: Final = (bool, int, float, str)
_LISTS: Final = (list, abc.Sequence)
_LIKE_LISTS: Final = (
    *_LISTS,
    abc.MutableSequence,
    abc.Collection,
    abc.Iterable,
    Any,
    object,
    Input,
)
_LONG_WAIT: Final = 10.0  # seconds
_logger: Final = logging.getLogger("snakepit")


def of_one_call(
    tool: str, shape: Shape, resources: abc.Container[str]
) -> tuple[dict[str, Any], frozenset[str]]:
    """Gives the hints of one call, and the options: the parameters that a run's calls share.

    Raises:
        DefinitionError: a hint is neither that of a list nor that of an option.
    """
    if shape.yields and not _yields_steps(shape):  # it may yield each call's result in turn
        raise _not_steps(tool)
    hints = {name: hint for name, hint in shape.hints.items() if name not in resources}
    options = set()
    for name, hint in hints.items():
        if name == "return":
            hints[name] = _result(tool, shape)
        elif (get_origin(unaliased(hint)) or hint) in _LISTS:
            hints[name] = _without_exceptions(_item_of(unaliased(hint)))
        elif _is_like_list(hint):
            raise not_a_list(tool, name)
        elif not reading.is_context(hint):
            options.add(name)
    return hints, frozenset(options)


def not_a_list(tool: str, name: str) -> DefinitionError:
    """Makes the error for a parameter that needs the hint of a list."""
    return DefinitionError(
        f"tool {tool!r}: in a batch {name!r} is a list, with an item for each call; write its hint "
        "as list[…], with any Annotated or None inside the brackets"
    )


def _not_steps(tool: str) -> DefinitionError:
    return DefinitionError(
        f"tool {tool!r}: a batch yields lists of chunks, with an item for each call; write its "
        "hint as Iterator[list[…]]. For one result a call, return a list"
    )


def of_items(shape: Shape) -> Any:
    """Gives the hint of what has an item for each call: the result, or a step of a stream."""
    hint = shape.hints.get("return")
    if _yields_steps(shape):
        return next(iter(get_args(unaliased(hint))), Any)
    return hint


def warn(d: Definition, shape: Shape, item_hints: dict[str, Any]) -> None:
    """Refuses what would give wrong results, and reports a wait that was hardly meant."""
    _refuse_list_code(d.name, of_items(shape))
    _refuse_batch_defaults(d.name, shape, item_hints)
    if d.wait >= _LONG_WAIT and d.batch > 1:
        # The default log level hides warnings.
        _logger.error(
            "tool %r: wait is %g s, so a call waits that long unless its batch gets full; a number "
            "means seconds, and wait='5ms' is usual",
            d.name,
            d.wait,
        )


def _yields_steps(shape: Shape) -> bool:
    """An iterator that a function returns has the calls' results, so only a generator streams."""
    return shape.yields and reading.is_stream(shape.hints.get("return"), yields=True)


def _is_like_list(hint: Any) -> bool:
    """Recognizes a hint that may be meant for the items of all calls, and so is no option's."""
    hint = bare(hint)
    kind = get_origin(hint) or hint
    if kind in (Union, UnionType):
        return any(map(_is_like_list, get_args(hint)))
    return kind in _LIKE_LISTS or hasattr(kind, "__array__")


def _result(tool: str, shape: Shape) -> Any:
    hint, items = shape.hints["return"], of_items(shape)
    item = _without_exceptions(_item_of(items))
    has_iterators = reading.is_stream(item, yields=False)
    if not _yields_steps(shape) and not has_iterators:
        return item
    if has_iterators or bare(items) in (*_SCALARS, bytes):
        raise _not_steps(tool)
    if get_origin(item) in (Union, UnionType):  # None stands for no chunk
        item = functools.reduce(operator.or_, (t for t in get_args(item) if t is not NoneType))
    stream = get_origin(unaliased(hint))
    return hint if stream is None else stream[item]


def _without_exceptions(item: Any) -> Any:
    results = [t for t in get_args(item) if not (isinstance(t, type) and issubclass(t, Exception))]
    if len(results) == len(get_args(item)):
        return item
    return functools.reduce(operator.or_, results or [Any])


def tuple_holds(hint: Any) -> TupleHolds:
    """Reads a batch's return hint. ``tuple[int]`` is a common slip for ``tuple[int, ...]``."""
    hint = bare(hint)
    if get_origin(hint) is not tuple or not get_args(hint):
        return "unknown"
    return "results" if get_args(hint)[1:] in ((), (...,)) else "columns"


def _item_of(hint: Any) -> Any:
    """Gives the hint of the items of a list, or of what else a batch may return."""
    hint = bare(hint)
    if is_root_model(hint):
        return _item_of(hint.model_fields["root"].annotation)
    if isinstance(hint, type) and issubclass(hint, list):
        hint = next(filter(has_items, getattr(hint, "__orig_bases__", ())), hint)
    if get_origin(hint) in (Union, UnionType):
        options = [_item_of(option) for option in get_args(hint) if option is not type(None)]
        if Any in options:
            return _unknown_item_of(hint)
        return Union[tuple(options)]  # noqa: UP007
    if has_items(hint) and tuple_holds(hint) != "columns":
        return get_args(hint)[0]
    if unfiltered.is_record(hint):  # the hint of one call's result, unless it's a sequence
        is_sequence = hasattr(hint, "__len__") and not issubclass(
            get_origin(hint) or hint, tuple | dict
        )
        return Any if is_sequence else hint
    return _unknown_item_of(hint)


def _unknown_item_of(hint: Any) -> Any:
    return Annotated[Any, unfiltered.Unread(hint)] if unfiltered.names_record(hint) else Any


def _refuse_list_code(tool: str, hint: Any) -> None:
    """Refuses a serializer or a validator for a batch's whole list, which no caller gets."""
    hint = unaliased(hint)
    parts = get_args(hint)[1:] if get_origin(hint) is Annotated else ()
    if any(type(part).__name__.endswith("Serializer") for part in parts):
        msg = (
            f"tool {tool!r}: the serializer of a batch's list can't run; put it on the items' hint"
        )
        raise UnsafeToolError(msg)
    if unfiltered.validator_in(hint):
        msg = f"tool {tool!r}: the validator of a batch's results can't run; call it in the tool"
        raise UnsafeToolError(msg)


def _refuse_batch_defaults(tool: str, shape: Shape, item_hints: dict[str, Any]) -> None:
    """Refuses defaults that seem to be written for the whole batch: a list of False is true."""
    for name, p in shape.parameters.items():
        if name not in item_hints and type(p.default) in _SCALARS:
            msg = (
                f"tool {tool!r}: in a batch {name!r} is a list, with an item for each call; give "
                "it that hint, or the hint of one value to make it an option"
            )
            raise UnsafeToolError(msg)
        if type(p.default) is list and bare(item_hints.get(name)) in _SCALARS:
            msg = (
                f"tool {tool!r}: the default of {name!r} is each call's item; write a value, not "
                "a list"
            )
            raise UnsafeToolError(msg)
