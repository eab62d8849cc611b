"""The syntax tree of a wrapper, in which memoizers and guards look for their forms."""

from __future__ import annotations

import ast
import functools
import inspect
import tokenize
from typing import TYPE_CHECKING, Final

if TYPE_CHECKING:
    from types import CodeType

_OF_WRAPT: Final = 4
_OUTPUT: Final = ("print", "log", "trace", "debug", "info", "warning", "error", "exception")


def arguments_of(code: CodeType) -> inspect.Arguments:
    """Gives a wrapper's parameters. wrapt passes ``wrapped, instance, args, kwargs`` plainly."""
    own = inspect.getargs(code)
    is_for_wrapt = own.args[-2:] == ["args", "kwargs"] and len(own.args) >= _OF_WRAPT
    return inspect.Arguments([], "args", "kwargs") if is_for_wrapt else own


def only_passes_on(code: CodeType) -> bool:
    """Reports whether a wrapper uses ``**kwargs`` only in ``f(*args, **kwargs)``, for one f."""
    own = arguments_of(code)
    is_method = code.co_name == "__call__" and len(own.args) == 1
    has_only_receiver = is_method or own.args in ([], ["self"], ["cls"])
    if not own.varargs or not own.varkw or not has_only_receiver:
        return False
    nodes = list(ast.walk(tree_of(code)))
    uses = [n for n in nodes if isinstance(n, ast.Name) and n.id == own.varkw]
    end = f"*{own.varargs}, **{own.varkw})"
    calls = [n for n in nodes if isinstance(n, ast.Call) and ast.unparse(n).endswith(end)]
    # f may be an argument too, as in retrying(f, *args, **kwargs).
    targets = [set(map(ast.unparse, [c.func, *c.args[:-1]])) - set(own.args) for c in calls]
    return len(calls) == len(uses) > 0 and bool(set.intersection(*targets))


@functools.lru_cache(maxsize=256)
def tree_of(code: CodeType) -> ast.AST:
    """Parses a function, without its logging; the tree is empty if its source is missing."""
    try:
        source = inspect.getsource(code)
        # A comment or a text at the left margin keeps textwrap.dedent from working.
        tree = ast.parse(f"if True:\n{source}" if source[:1].isspace() else source)
    except (OSError, SyntaxError, tokenize.TokenError):
        return ast.parse("")
    for node in ast.walk(tree):
        if isinstance(node, ast.Expr) and _only_logs(node.value):
            node.value = ast.Constant(None)
    return tree


def _only_logs(node: ast.expr) -> bool:
    """Recognizes a call that writes values out, unless it needs a key, as in ``kwargs["user"]``."""
    return is_output(node) and not any(isinstance(part, ast.Subscript) for part in ast.walk(node))


def is_output(node: ast.expr) -> bool:
    """Recognizes a call of print, or of a logger's method."""
    return isinstance(node, ast.Call) and ast.unparse(node.func).rpartition(".")[2] in _OUTPUT
