"""What a checkpoint must know of a cell's syntax tree."""

from __future__ import annotations

import ast
from typing import TYPE_CHECKING, Final

if TYPE_CHECKING:
    from collections.abc import Iterable

_DEFINITIONS: Final = (ast.FunctionDef, ast.AsyncFunctionDef, ast.Lambda, ast.GeneratorExp)


def imports_in(nodes: Iterable[ast.AST]) -> list[str]:
    """Gives the names of modules, and of what may be their submodules."""
    names = []
    for node in nodes:
        if isinstance(node, ast.Import):
            names += [alias.name for alias in node.names]
        elif isinstance(node, ast.ImportFrom) and node.module:
            names += [node.module, *(f"{node.module}.{alias.name}" for alias in node.names)]
    return names


def has_definitions(nodes: Iterable[ast.AST]) -> bool:
    """Tells whether code of the cell may run in later cells."""
    return any(isinstance(node, _DEFINITIONS) for node in nodes)
