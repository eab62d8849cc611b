"""The adapter module:NAME, whose tools are the functions and classes of any module.

Each tool's schema comes from the function's signature, or from a ``.pyi`` stub, and isn't checked.
For a parameter ``*args``, pass a list. Without ``allow``, callers may use every name that doesn't
begin with ``_``, so a host with ``http_listen`` needs it.

Numbers, text, lists, maps, arrays and data frames come back as values, unless the call has the
argument ``_keep=true``. Any other object comes back as a reference,
``{"$ref": ID, "type": …, "text": …}``, which the session's later calls can pass anywhere in their
arguments. Without a session the caller gets only ``type`` and ``text``.

- ``ref.call(ref, method, args, kwargs)`` calls a method of the object.
- ``ref.get(ref, name, limit)`` gives an attribute. Without ``name`` it gives the object's data, or
  an iterator's next items: up to ``limit``, and at most 1,048,576. After a refusal for too many,
  the next ``ref.get`` begins with the same items.
- ``ref.free(ref)`` frees the object before its session ends.

A session holds at most 10,000 references, and a call that would exceed them fails with
``session_quota``. An invalid reference fails with ``invalid_arguments``.
"""

from __future__ import annotations

import contextlib
import inspect
import itertools
import re
import warnings
from collections.abc import Iterator
from dataclasses import replace
from fnmatch import fnmatchcase
from typing import TYPE_CHECKING, Any, Final

from snakepit import errors
from snakepit._api.tool import NAME, DefinitionError, tool
from snakepit._tools import collection, parameters
from snakepit._tools.references import References
from snakepit._tools.toolbox import Tool, Toolbox, unchecked_tool, with_session_end
from snakepit._values.codes import MAX_LISTED

if TYPE_CHECKING:
    from collections.abc import Callable, Mapping
    from types import ModuleType

_KEEP: Final = {"type": "boolean", "description": "Give a reference, also to data."}


def toolbox_of(module: ModuleType, arguments: Mapping[str, object]) -> Toolbox:
    """Makes tools of the public names that the argument allow has patterns for.

    Raises:
        DefinitionError: there are none, or there's another argument.
    """
    name = module.__name__
    unknown = arguments.keys() - {"allow"}
    if unknown:
        msg = f"module:{name} takes only the argument allow, not {min(unknown)!r}"
        raise DefinitionError(msg)
    library = _Library(re.findall(r"[\w.*?]+", str(arguments.get("allow", "*"))))
    tools = {n: library.tool_of(f, n, module) for n, f in _public(module) if library.allows(n)}
    if not tools:
        msg = f"{name} has no public function or class that fits {' '.join(library.patterns)!r}"
        raise DefinitionError(msg)
    own = collection.toolbox_of(library, {})
    toolbox = replace(own, name=name, tools=dict(sorted((tools | own.tools).items())))
    return with_session_end(toolbox, library.references.end_session)


def _public(module: ModuleType) -> Iterator[tuple[str, Callable[..., Any]]]:
    """Gives the callables in __all__, or without __all__ those of the module's own package."""
    listed = getattr(module, "__all__", None)
    package = module.__name__.partition(".")[0]
    for name in filter(NAME.fullmatch, dir(module) if listed is None else listed):
        value = None
        with warnings.catch_warnings(action="ignore"), contextlib.suppress(Exception):
            value = getattr(module, name)  # a lazy import may fail
        origin = str(getattr(value, "__module__", package)).partition(".")[0]
        if callable(value) and (listed is not None or origin.strip("_") == package.strip("_")):
            yield name, value


def _check_count(items: list[Any]) -> None:
    if len(items) > MAX_LISTED:
        text = f"the iterator has more than {MAX_LISTED} items"
        raise errors.InvalidResultError(text, hint="read it in parts, with the argument limit")


class _Library:
    def __init__(self, patterns: list[str]) -> None:
        self.patterns = patterns
        self.references = References()

    def allows(self, name: str) -> bool:
        """Tells whether callers may use a function, or an attribute if name begins with a dot."""
        private = name.lstrip(".").startswith("_")
        return not private and any(fnmatchcase(name, pattern) for pattern in self.patterns)

    def tool_of(self, function: Callable[..., Any], name: str, module: ModuleType) -> Tool:
        signature = parameters.signature_of(function, name, module)
        schema = parameters.schema_of(signature)
        schema["properties"]["_keep"] = _KEEP

        def call(*, _keep: bool = False, **given: Any) -> Any:
            positional, named = parameters.bind(signature, self.references.resolved(given))
            return self._result(function(*positional, **named), keep=_keep)

        about = (inspect.getdoc(function) or "").partition("\n\n")[0]
        return unchecked_tool(name, about, call, schema)

    def _result(self, value: object, *, keep: bool) -> Any:
        return self.references.keep(value) if keep else self.references.exported(value)

    def _attribute(self, ref: Any, name: str) -> Any:
        if not self.allows(f".{name}"):
            text, hint = f"{name[:64]!r} isn't allowed", "add it to allow, with a dot in front"
            raise errors.make("permission_denied", text, hint=hint)
        return getattr(self.references.find(ref), name)

    @tool(name="ref.call")
    def call(
        self,
        ref: Any,
        method: str,
        args: tuple[Any, ...] = (),
        kwargs: dict[str, Any] | None = None,
        _keep: bool = False,
    ) -> Any:
        """Calls a method of a reference."""
        positional, named = self.references.resolved([args, kwargs or {}])
        return self._result(self._attribute(ref, method)(*positional, **named), keep=_keep)

    @tool(name="ref.get")
    def get(self, ref: Any, name: str = "", _keep: bool = False, limit: int | None = None) -> Any:
        """Gives an attribute of a reference; without a name its data, or an iterator's items."""
        value = self._attribute(ref, name) if name else self.references.find(ref)
        if not name and isinstance(value, Iterator):
            return self._next_items(ref, limit, keep=_keep)
        if limit is not None:
            raise errors.InvalidArgumentsError("limit is only for the items of an iterator")
        return self._result(value, keep=_keep)

    def _next_items(self, ref: Any, limit: int | None, *, keep: bool) -> Any:
        """Gives an iterator's next items, or all. After a refusal the reference still has them."""
        if limit is not None and not 1 <= limit <= MAX_LISTED:
            text = f"limit must be from 1 to {MAX_LISTED}"
            raise errors.InvalidArgumentsError(text, path="$.limit")
        items = list(itertools.islice(self.references.rewound(ref), limit or MAX_LISTED + 1))
        try:
            _check_count(items)
            return self._result(items, keep=keep)
        except errors.Error:
            self.references.put_back(ref, items)
            raise

    @tool(name="ref.free")
    def free(self, ref: Any) -> None:
        """Frees a reference before its session ends."""
        self.references.free(ref)
