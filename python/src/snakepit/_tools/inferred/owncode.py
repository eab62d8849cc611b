"""Reads the compiled code of an adapter's own modules."""

from __future__ import annotations

import contextlib
import dis
import functools
import gc
import inspect
import itertools
import os
import sys
from importlib.machinery import SourceFileLoader
from pathlib import Path
from types import CodeType
from typing import TYPE_CHECKING, Any

from snakepit._sessions.ownmodules import is_installed

if TYPE_CHECKING:
    from collections.abc import Iterator

Stack = tuple[tuple[str, CodeType, int], ...]
"""Each frame's module, code and offset, from the innermost frame."""


def own_code(package: str) -> Iterator[CodeType]:
    """Gives each function and body of the modules that are in a package, or aren't installed."""
    foreign = (str(Path(os.__file__).parent), str(Path(__file__).parents[2]))
    left: list[Any] = []
    for name, module in list(sys.modules.items()):
        with contextlib.suppress(Exception):  # it has no source
            spec = object.__getattribute__(module, "__spec__")  # a lazy module stays unloaded
            is_foreign = is_installed(spec.origin) or spec.origin.startswith(foreign)
            if spec.has_location and (name.partition(".")[0] == package or not is_foreign):
                left.append(_code_of(spec))
    while left:
        code = left.pop()
        if isinstance(code, CodeType):
            yield code
            left += code.co_consts


def _code_of(spec: Any) -> object:
    if hasattr(spec.loader, "get_code"):  # pytest's loader hasn't
        return spec.loader.get_code(spec.name)
    return SourceFileLoader(spec.name, spec.origin).get_code(spec.name)


def code_reached(package: str, functions: list[Any]) -> Iterator[CodeType]:
    """Gives the code of some functions, and of each function whose name is reached from them.

    It also gives the code that names one of the global lists or dicts that these read.
    """
    variables = {name: value for f in functions for name, value in f.__globals__.copy().items()}
    stores = {name for name, value in variables.items() if issubclass(type(value), dict | list)}
    by_name: dict[str, list[CodeType]] = {}
    users: dict[str, list[CodeType]] = {}
    for code in own_code(package):
        if not hasattr(dict, code.co_name):  # most calls of get or update are a dict's
            by_name.setdefault(code.co_name, []).append(code)
        for name in stores.intersection(code.co_names):
            users.setdefault(name, []).append(code)
    enclosed = gc.get_referents(*(cell for f in functions for cell in f.__closure__ or ()))
    left = [f.__code__ for f in (*functions, *filter(inspect.isfunction, enclosed))]
    while left:
        code = left.pop()
        yield code
        left += [inner for inner in code.co_consts if isinstance(inner, CodeType)]
        for name in code.co_names:
            left += by_name.pop(name, ())
            yield from users.pop(name, ())


@functools.lru_cache(maxsize=256)
def literals_of(code: CodeType) -> set[str]:
    """Gives the numbers and texts that are written in a function, also as defaults."""
    items = (item for c in code.co_consts for item in (c if type(c) is tuple else (c,)))
    return {str(item) for item in items if type(item) in (int, float, str, bytes)}


def names_in_call(stack: Stack) -> set[str]:
    """Gives the names in the innermost call outside the SDK and the module random."""
    for module, code, offset in stack:
        if not module.startswith(("snakepit.", "random")):
            return _names_at(code, offset)
    return set()


@functools.lru_cache(maxsize=64)
def _names_at(code: CodeType, offset: int) -> set[str]:
    """Gives none for a call with a branch or a default, in which a name may stay unused."""
    *before, call = (i for i in dis.get_instructions(code) if i.offset <= offset)
    names = set()
    for instruction in reversed(before):
        if _start_of(instruction) < _start_of(call):
            break
        if "JUMP" in instruction.opname or instruction.argval in ("get", "getenv", "getattr"):
            return set()
        if instruction.opcode in dis.hasname:
            names.add(instruction.argval)
    return names


def _start_of(instruction: dis.Instruction) -> tuple[int, int]:
    place = instruction.positions or dis.Positions()
    return place.lineno or 0, place.col_offset or 0


def names_of(code: CodeType) -> Iterator[str]:
    """Gives the names that code reads, and each attribute together with the name before it."""
    for before, read in itertools.pairwise(dis.get_instructions(code)):
        if read.opcode in dis.hasname and read.opname.startswith(("LOAD", "IMPORT_FROM")):
            yield read.argval
        if before.opcode in dis.hasname and read.opname in ("LOAD_ATTR", "LOAD_METHOD"):
            yield f"{before.argval}.{read.argval}"


def is_function(code: CodeType) -> bool:
    """Tells a function from the body of a module or a class."""
    return bool(code.co_flags & inspect.CO_OPTIMIZED)
