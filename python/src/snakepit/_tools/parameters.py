"""The parameters of functions that weren't written as tools.

Their hints are read as text: those of libraries are often wrong, or exist only for type checkers.
"""

from __future__ import annotations

import ast
import contextlib
import functools
import inspect
import math
import re
import sys
from inspect import Parameter, Signature
from pathlib import Path
from typing import TYPE_CHECKING, Any, Final

from snakepit import errors
from snakepit._values.annotations import read_signature

if TYPE_CHECKING:
    from collections.abc import Callable
    from types import ModuleType

_TYPES: Final[dict[str, dict[str, str]]] = {
    "bool": {"type": "boolean"},
    "int": {"type": "integer"},
    "float": {"type": "number"},
    "str": {"type": "string"},
    "bytes": {"type": "string", "contentEncoding": "base64"},
    "list": {"type": "array"},
    "dict": {"type": "object"},
    "none": {"type": "null"},
    "nonetype": {"type": "null"},
}
_ANYTHING: Final = read_signature(lambda *args, **_named: args)


def signature_of(function: Callable[..., Any], name: str, module: ModuleType) -> Signature:
    """Gives a function's signature, completed by the stub beside its module."""
    own = sys.modules.get(getattr(function, "__module__", None) or "", module)
    stub = _stubs(own).get(name) or _stubs(module).get(name) or _ANYTHING
    try:
        found = read_signature(function)
    except (ValueError, TypeError):
        return stub
    return found.replace(parameters=[_annotated(p, stub) for p in found.parameters.values()])


def _annotated(p: Parameter, stub: Signature) -> Parameter:
    """Gives a parameter the stub's hint, unless it has a hint of its own."""
    if p.annotation is not p.empty or p.name not in stub.parameters:
        return p
    return p.replace(annotation=stub.parameters[p.name].annotation)


@functools.cache
def _stubs(module: ModuleType) -> dict[str, Signature]:
    """Reads the functions of a stub, except those with overloads."""
    with contextlib.suppress(OSError, SyntaxError, ValueError):
        path = Path(getattr(module, "__file__", None) or "")
        tree = ast.parse(path.with_name(f"{path.name.partition('.')[0]}.pyi").read_bytes())
        plain = [f for f in tree.body if isinstance(f, ast.FunctionDef) and not f.decorator_list]
        return {f.name: _of_stub(f.args) for f in plain}
    return {}


def _of_stub(a: ast.arguments) -> Signature:
    positional = a.posonlyargs + a.args
    optional = positional[len(positional) - len(a.defaults) :]  # defaults belong to the last ones
    optional += [p for p, default in zip(a.kwonlyargs, a.kw_defaults, strict=True) if default]
    kinds: list[tuple[Any, list[Any]]] = [
        (Parameter.POSITIONAL_ONLY, a.posonlyargs),
        (Parameter.POSITIONAL_OR_KEYWORD, a.args),
        (Parameter.VAR_POSITIONAL, [a.vararg]),
        (Parameter.KEYWORD_ONLY, a.kwonlyargs),
        (Parameter.VAR_KEYWORD, [a.kwarg]),
    ]
    return Signature(
        [
            Parameter(
                p.arg,
                kind,
                default=... if p in optional else Parameter.empty,
                annotation=ast.unparse(p.annotation) if p.annotation else Parameter.empty,
            )
            for kind, group in kinds
            for p in filter(None, group)
        ]
    )


def schema_of(signature: Signature) -> dict[str, Any]:
    """Describes the arguments. ``*args`` is a list."""
    named = [p for p in signature.parameters.values() if p.kind is not p.VAR_KEYWORD]
    required = [p.name for p in named if p.default is p.empty and p.kind is not p.VAR_POSITIONAL]
    properties = {p.name: _property(p) for p in named}
    return {"type": "object", "properties": properties, "required": required}


def _property(p: Parameter) -> dict[str, Any]:
    if p.kind is p.VAR_POSITIONAL:
        return {"type": "array"}
    schema: dict[str, Any] = {}
    if p.annotation is not p.empty:
        text = inspect.formatannotation(p.annotation).strip("'")
        union = re.sub(r"^(?:typing\.)?Annotated\[(\w+),.*\]$", r"\1", text)
        union = re.sub(r"^Optional\[(.*)\]$", r"\1 | None", union)
        union = re.sub(r"^Union\[([\w, ]+)\]$", lambda m: m[1].replace(", ", " | "), union)
        options = [_TYPES.get(part.partition("[")[0].lower()) for part in union.split(" | ")]
        schema = {"description": text[:200]}
        if all(options):
            schema = {"anyOf": options} if len(options) > 1 else dict(options[0] or {})
    kind = type(p.default)
    if kind in (bool, int, str) or (kind is float and math.isfinite(p.default)):
        schema["default"] = p.default
    return schema


def bind(signature: Signature, given: dict[str, Any]) -> tuple[list[Any], dict[str, Any]]:
    """Turns named arguments into those that the function takes.

    Raises:
        InvalidArgumentsError: one is missing or unknown.
    """
    positional: list[Any] = []
    named = dict(given)
    spreads = any(p.kind is p.VAR_POSITIONAL for p in signature.parameters.values())
    last = Parameter.VAR_POSITIONAL if spreads else Parameter.POSITIONAL_ONLY
    try:
        for name, p in signature.parameters.items():
            if p.kind > last or name not in named:
                break
            value = named.pop(name)
            positional += value if p.kind is p.VAR_POSITIONAL else [value]
        signature.bind(*positional, **named)
    except TypeError as e:
        hint = f"it takes {', '.join(signature.parameters) or 'nothing'}"
        raise errors.InvalidArgumentsError(str(e), hint=hint) from None
    return positional, named
