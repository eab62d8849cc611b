"""Chunks, and functions in tables of tools."""

import functools
from collections.abc import Callable
from dataclasses import dataclass
from typing import Any


@dataclass
class StreamChunk:
    """A chunk. The caller gets its data."""

    data: Any
    is_final: bool = False


@dataclass
class Tool:
    """A function."""

    func: Callable[..., Any]

    @functools.cached_property
    def name(self) -> str:
        """The function's name."""
        return self.func.__name__

    def __call__(self, /, *positional: Any, **named: Any) -> Any:
        """Calls it."""
        return self.func(*positional, **named)
