"""Reads annotations and signatures, the same way on every version of Python.

From Python 3.14 on, an annotation is evaluated when it's first read, and may name what doesn't
exist then. Here such an annotation is its text, as under ``from __future__ import annotations``.
"""

from __future__ import annotations

import contextlib
import inspect
import sys
import typing
from typing import TYPE_CHECKING, Any

import typing_extensions

if TYPE_CHECKING:
    from collections.abc import Callable
    from types import FunctionType


def make_readable(function: FunctionType) -> None:
    """Lets a library read a function's ``__annotations__``, although some can't be evaluated."""
    try:
        _ = function.__annotations__
    except Exception:  # noqa: BLE001  an annotation runs any code
        function.__annotations__ = read_annotations(function)


if sys.version_info < (3, 14):

    def read_annotations(owner: object) -> dict[str, Any]:
        """Gives the annotations of a function, or those of a class without its bases."""
        if isinstance(owner, type):
            own = vars(owner).get("__annotations__")
            return dict(own) if isinstance(own, dict) else {}
        return dict(getattr(owner, "__annotations__", {}))

    def read_signature(function: Callable[..., Any], *, follow: bool = True) -> inspect.Signature:
        """Does what ``inspect.signature`` does; follow is its ``follow_wrapped``."""
        return inspect.signature(function, follow_wrapped=follow)

else:
    from annotationlib import Format, ForwardRef, get_annotations

    def read_annotations(owner: object) -> dict[str, Any]:
        """Gives the annotations of a function, or those of a class without its bases."""
        try:
            found = get_annotations(owner) if callable(owner) else {}
        except Exception:  # noqa: BLE001  an annotation runs any code
            return _partly_as_text(owner)
        # functools.wraps copies only __annotate__, and an assignment of annotations removes that.
        inner = getattr(owner, "__wrapped__", None) if inspect.isfunction(owner) else None
        if not found and inspect.isfunction(inner) and inner.__annotate__ is None:
            return read_annotations(inner)
        return found

    def read_signature(function: Callable[..., Any], *, follow: bool = True) -> inspect.Signature:
        """Does what ``inspect.signature`` does; follow is its ``follow_wrapped``."""
        for form in Format.VALUE, Format.STRING:
            with contextlib.suppress(Exception):
                return inspect.signature(function, follow_wrapped=follow, annotation_format=form)
        form = Format.FORWARDREF
        return inspect.signature(function, follow_wrapped=follow, annotation_format=form)

    def _partly_as_text(owner: Any) -> dict[str, Any]:
        """Prefers the text, since a ForwardRef may hide where nothing resolves it: in Annotated."""
        found = get_annotations(owner, format=Format.FORWARDREF)
        texts = _texts(owner)
        found |= {name: text for name, text in texts.items() if not _is_defined(text, owner)}
        if typing_extensions.is_typeddict(owner):  # it has its bases' keys, from other modules
            for name, hint in found.items():
                if isinstance(hint, str):
                    found[name] = ForwardRef(hint, module=owner.__module__)
            for written in owner.__orig_bases__:
                base = typing.get_origin(written) or written
                if typing_extensions.is_typeddict(base):
                    same = dict(_texts(base).items() & texts.items())
                    found |= {n: hint for n, hint in read_annotations(base).items() if n in same}
        return found

    def _texts(owner: Any) -> dict[str, str]:
        try:
            return get_annotations(owner, format=Format.STRING)
        except Exception:  # noqa: BLE001  Python has no text for an f-string, for example
            return {}

    def _is_defined(text: str, owner: Any) -> bool:
        function = inspect.unwrap(owner)
        try:
            ForwardRef(text, owner=function).evaluate()
        except SyntaxError:  # the text of a lambda is its repr
            return True
        except NameError as e:  # only the ForwardRef knows the variables of a function around it
            code = getattr(getattr(function, "__annotate__", None), "__code__", None)
            return code is not None and e.name in code.co_freevars
        except Exception:  # noqa: BLE001  as above
            return False
        return True
