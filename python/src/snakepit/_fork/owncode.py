"""Reads the compiled code of an adapter's own modules."""

from __future__ import annotations

import contextlib
import os
import sys
from pathlib import Path
from types import CodeType
from typing import TYPE_CHECKING, Any

if TYPE_CHECKING:
    from collections.abc import Iterator


def own_code(package: str) -> Iterator[CodeType]:
    """Gives each function and body of the modules that are in a package, or aren't installed."""
    foreign = (str(Path(os.__file__).parent), str(Path(__file__).parents[1]))
    left: list[Any] = []
    for name, module in list(sys.modules.items()):
        with contextlib.suppress(Exception):  # it has no source
            spec = object.__getattribute__(module, "__spec__")  # a lazy module stays unloaded
            is_installed = "-packages/" in spec.origin or spec.origin.startswith(foreign)
            if spec.has_location and (name.partition(".")[0] == package or not is_installed):
                left.append(spec.loader.get_code(spec.name))
    while left:
        code = left.pop()
        if isinstance(code, CodeType):
            yield code
            left += code.co_consts


def literals_of(code: CodeType) -> Iterator[object]:
    """Gives the numbers and texts that are written in a function, also as defaults."""
    for constant in code.co_consts:
        yield from constant if type(constant) is tuple else (constant,)
