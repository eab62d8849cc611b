"""What cells get as IPython if it isn't installed.

Only the cells' own import statements lead here. A module of that name would make libraries believe
that they run in IPython.
"""

from __future__ import annotations

import ast
import importlib.util
import sys
from typing import TYPE_CHECKING, Final

from snakepit._interpreter.confined import display

if TYPE_CHECKING:
    from collections.abc import Iterable

_STAND_INS: Final = {
    "IPython": __name__,
    "IPython.display": display.__name__,
    "IPython.core.display": display.__name__,
}


def get_ipython() -> None:
    """Says, as IPython's function does, that no shell of IPython is running."""


def redirect_imports(nodes: Iterable[ast.AST]) -> None:
    """Changes the statements that import IPython."""
    for node in nodes:
        if isinstance(node, ast.ImportFrom) and _is_missing(node.module) and not node.level:
            node.module = _STAND_INS[str(node.module)]
        elif isinstance(node, ast.Import):
            for alias in node.names:
                if _is_missing(alias.name):
                    alias.name = _STAND_INS[alias.name if alias.asname else "IPython"]
                    alias.asname = alias.asname or "IPython"


def _is_missing(module: str | None) -> bool:
    if module not in _STAND_INS or "IPython" in sys.modules:
        return False
    return importlib.util.find_spec("IPython") is None
