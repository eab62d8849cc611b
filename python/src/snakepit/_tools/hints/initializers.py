"""How an instance of a class with fields is made of checked values."""

from __future__ import annotations

import base64
import dataclasses
import functools
import importlib
from typing import TYPE_CHECKING, Any

from snakepit._values.annotations import read_signature

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable


def builder_of(kind: Any, fields: list[str]) -> Callable[..., Any]:
    """Gives what makes an instance of its fields, which are named as by parameter_names."""
    is_of_attrs = hasattr(kind, "__attrs_attrs__")
    if not is_of_attrs and not dataclasses.is_dataclass(kind):
        return kind  # type: ignore[no-any-return]
    code = getattr(kind.__init__, "__code__", None)
    is_generated = code is not None and code.co_filename.startswith("<")
    if not _takes(kind, fields) or not (is_generated or _does_more(kind)):
        return functools.partial(_without_init, kind)
    return functools.partial(_with_converters, kind) if is_of_attrs and _does_more(kind) else kind


def _with_converters(kind: Any, /, **given: Any) -> Any:
    """Calls __init__, unless a converter of attrs can't take a value that has its type already."""
    if not any(map(_decodes, kind.__attrs_attrs__)):
        try:
            return kind(**given)
        except (TypeError, AttributeError):
            if _without_parsers(kind, given) is None:
                raise
    return _without_init(kind, **_without_parsers(kind, given) or given)


def _without_init(kind: Any, /, **given: Any) -> Any:
    """Sets the fields itself, and calls __post_init__ and the validators of attrs."""
    made = object.__new__(kind)
    for name, parameter, default, factory in _fields_of(kind):
        if parameter in given:
            object.__setattr__(made, name, given[parameter])
        elif factory is not None:
            object.__setattr__(made, name, factory(made))
        elif default is not dataclasses.MISSING:
            object.__setattr__(made, name, default)
    if hasattr(kind, "__attrs_attrs__"):
        importlib.import_module("attr").validate(made)
    for hook in ("__post_init__", "__attrs_post_init__"):
        getattr(made, hook, lambda: None)()
    return made


def _fields_of(kind: Any) -> Iterable[tuple[str, str, Any, Callable[[Any], Any] | None]]:
    """Lists each field's name, parameter and default, and what makes a default for an instance."""
    for f in dataclasses.fields(kind) if dataclasses.is_dataclass(kind) else ():
        make: Any = f.default_factory
        has_factory = make is not dataclasses.MISSING
        yield f.name, f.name, f.default, functools.partial(_ignoring, make) if has_factory else None
    for a in getattr(kind, "__attrs_attrs__", ()):
        default = dataclasses.MISSING if getattr(a.default, "name", "") == "NOTHING" else a.default
        make = getattr(default, "factory", None)
        if make is not None and not a.default.takes_self:
            make = functools.partial(_ignoring, make)
        yield a.name, parameter_names(kind)[a.name], default, make


def _ignoring(factory: Callable[[], Any], _instance: object) -> Any:
    return factory()


def _does_more(kind: Any) -> bool:
    """Reports whether __init__ sets a field by itself, takes an InitVar, or runs a converter."""
    if dataclasses.is_dataclass(kind):
        has_init_var = "InitVar" in str([f.type for f in kind.__dataclass_fields__.values()])
        return has_init_var or not all(f.init for f in dataclasses.fields(kind))
    return any(not a.init or a.converter for a in getattr(kind, "__attrs_attrs__", ()))


def without_init(kind: Any) -> list[str]:
    """Names the fields that a dataclass or an attrs class sets itself."""
    is_data = dataclasses.is_dataclass(kind)
    every = dataclasses.fields(kind) if is_data else getattr(kind, "__attrs_attrs__", ())
    return [f.name for f in every if not f.init]


def parameter_names(kind: Any) -> dict[str, str]:
    """Gives the parameter for each field of attrs, which drops a leading underscore."""
    attributes = getattr(kind, "__attrs_attrs__", ())
    return {a.name: getattr(a, "alias", a.name.lstrip("_")) for a in attributes}


def _takes(kind: Any, fields: Iterable[str]) -> bool:
    """Reports whether __init__ takes these fields. One that the author wrote may take others."""
    names = parameter_names(kind)
    try:
        read_signature(kind.__init__).bind(None, **{names.get(f, f): None for f in fields})
    except (TypeError, ValueError):
        return False
    return kind.__init__ is not object.__init__


def _without_parsers(kind: Any, values: dict[str, Any]) -> dict[str, Any] | None:
    """Runs the converters of attrs, but for those that take only another type than their field's.

    ``datetime.fromisoformat`` is such a parser: the value is a datetime already.

    Returns:
        The values of the fields; None if no converter is a parser, or one needs the instance.
    """
    converted, names = dict(values), parameter_names(kind)
    has_parser = False
    for a in getattr(kind, "__attrs_attrs__", ()):
        if a.converter is None:
            continue
        if hasattr(a.converter, "takes_self"):
            return None
        if names[a.name] not in values:
            converted |= _converted_default(a, names[a.name])
            continue
        if _decodes(a):
            has_parser = True
            continue
        try:
            converted[names[a.name]] = a.converter(values[names[a.name]])
        except (TypeError, AttributeError):
            has_parser = True
    return converted if has_parser else None


def _decodes(attribute: Any) -> bool:
    is_decoder = attribute.converter in (base64.b64decode, base64.standard_b64decode)
    return is_decoder and attribute.type in (bytes, "bytes")


def _converted_default(attribute: Any, parameter: str) -> dict[str, Any]:
    default = attribute.default
    if not attribute.init or getattr(default, "takes_self", False):
        return {}
    value = default.factory() if hasattr(default, "takes_self") else default
    return {parameter: attribute.converter(value)}
