"""The arguments of an adapter's constructor and its @preload functions: the knob adapter_args."""

from __future__ import annotations

import inspect
import json
import os
from types import MethodType
from typing import TYPE_CHECKING, Any, Final

from snakepit import errors
from snakepit._api.tool import DefinitionError
from snakepit._tools.reading import read
from snakepit._values.annotations import read_signature

if TYPE_CHECKING:
    from collections.abc import Iterator, Mapping

    from snakepit._tools.check import Checker
    from snakepit._tools.signature import Signature

VARIABLE: Final = "SNAKEPIT_WORKER_ARGS"
"""The environment variable in which a host passes them, as a JSON object of texts."""

_WORDS: Final = {"true": True, "yes": True, "on": True, "1": True}
_WORDS.update({"false": False, "no": False, "off": False, "0": False})


def take() -> dict[str, str]:
    """Takes the arguments out of the environment, so that child processes don't get them."""
    text = os.environ.pop(VARIABLE, "")
    given: dict[str, str] = json.loads(text) if text else {}
    return given


def make(kind: type, given: Mapping[str, object]) -> Any:
    """Makes an instance of an adapter's class.

    Args:
        kind: the class.
        given: its arguments; texts are converted by the type hints of its constructor.

    Raises:
        DefinitionError: an argument is missing, unknown, or doesn't fit; the message names it.
    """
    name = kind.__qualname__
    if not given:
        return _make_without(kind)
    constructor: Any = inspect.getattr_static(kind, "__init__")
    if not has_constructor(kind):
        refuse(given, name)
    positional, named = bound(name, read(name, MethodType(constructor, object()), kind), given)
    return kind(*positional, **named)


def bound(name: str, signature: Signature, given: Mapping[str, object]) -> tuple[Any, Any]:
    """Converts texts by a signature's hints, and gives the positional and the named arguments.

    Raises:
        DefinitionError: as for make.
    """
    chosen = {key: _chosen(value, signature.checker_of(key), key) for key, value in given.items()}
    try:
        return signature.bind(chosen)
    except errors.InvalidArgumentsError as e:
        hint = f"; {e.hint}" if e.hint else ""
        msg = f"adapter_args don't fit {name}: {e.message.replace(' at $.', ' at adapter_args.')}"
        raise DefinitionError(msg + hint) from None


def has_constructor(kind: type) -> bool:
    """Reports whether a class or one of its bases defines __init__."""
    return inspect.getattr_static(kind, "__init__") is not object.__init__


def takes(kind: type, name: str) -> bool:
    """Reports whether a class's constructor has a parameter of this name."""
    return name in read_signature(inspect.getattr_static(kind, "__init__")).parameters


def _make_without(kind: type) -> Any:
    """Makes an instance without arguments.

    Only the call can tell whether a class needs some: a decorator may give them to ``__init__``.
    """
    try:
        return kind()
    except TypeError as e:
        missing = _required(kind)
        has_begun = e.__traceback__ is not None and e.__traceback__.tb_next is not None
        if has_begun or not missing:
            raise
    names, example = ", ".join(map(repr, missing)), ",".join(f"{name}=…" for name in missing)
    msg = f"{kind.__qualname__} needs {names}: set adapter_args, as in adapter_args={example}"
    raise DefinitionError(msg)


def refuse(given: Mapping[str, object], name: str) -> None:
    """Refuses arguments for an adapter that takes none.

    Raises:
        DefinitionError: given isn't empty.
    """
    if given:
        names = ", ".join(map(repr, given))
        msg = f"adapter_args has {names}, but {name} takes none: a class has them in its __init__"
        raise DefinitionError(msg + ", and a @preload function as parameters")


def _required(kind: type) -> list[str]:
    """Gives the names of the arguments without which a class can't be called."""
    try:
        parameters = read_signature(kind).parameters.values()
    except (TypeError, ValueError):  # of a class that isn't written in Python
        return []
    variable = (inspect.Parameter.VAR_POSITIONAL, inspect.Parameter.VAR_KEYWORD)
    return [p.name for p in parameters if p.default is p.empty and p.kind not in variable]


def _chosen(value: object, checker: Checker | None, name: str) -> object:
    """Gives the first reading of a text that fits the hint; else the text itself."""
    if checker is None or checker.simple is Any or not isinstance(value, str):
        return value
    for reading in _readings(value):
        try:
            checker.check(reading, name)
        except errors.InvalidArgumentsError:
            continue
        return reading
    return value


def _readings(text: str) -> Iterator[object]:
    """Gives what a text may stand for, in the order in which `snakepit call` tries it."""
    try:
        value = json.loads(text)
    except (ValueError, RecursionError):
        value = text
    if not isinstance(value, str):
        yield value
    yield text
    yield text.encode()
    if text.lower() in _WORDS:
        yield _WORDS[text.lower()]
