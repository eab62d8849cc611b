"""The URIs of MCP's resources, and the checks that their functions fit them."""

from __future__ import annotations

import json
import os
import re
from pathlib import PurePath
from typing import TYPE_CHECKING, Any, Final

from snakepit._api.tool import DefinitionError
from snakepit.errors import InvalidArgumentsError

if TYPE_CHECKING:
    from collections.abc import Mapping

_LITERAL: Final = r"[\w!#$&()*+,./:;=?@~-]|%[0-9A-Fa-f]{2}"
_TEMPLATE: Final = (
    r"[A-Za-z][A-Za-z0-9+.-]*:(?:" + _LITERAL + r"|\{\+?\w+\})+(?:\{\?\w+(?:,\w+)*\})?"
)
# The host's URL parser takes what follows :// for a host and a numeric port.
_BAD_AUTHORITY: Final = r"[^:]*://[^/?#]*(?:%|:\d*[^\d/?#])[^{]*"


def standard(uri: object) -> str:
    """Gives a URI or a template as RFC 6570 writes it, where ``{path*}`` is ``{+path}``.

    Raises:
        DefinitionError: it's malformed.
    """
    if not isinstance(uri, str):
        msg = 'a resource needs a URI, as in @mcp.resource("notes://{name}")'
        raise DefinitionError(msg)
    written = re.sub(r"\{(\w+)\*\}", r"{+\1}", uri)
    has_bad_authority = "{" not in uri and re.fullmatch(_BAD_AUTHORITY, uri)
    if has_bad_authority or not re.fullmatch(_TEMPLATE, written, re.ASCII):
        msg = (
            f"resource {uri[:200]!r}: write SCHEME://NAME/PATH in ASCII, with %20 for a space in "
            "the path, and with {name}, {path*} or a last {?a,b} for parameters"
        )
        raise DefinitionError(msg)
    return written


def names_in_path(uri: str) -> tuple[str, ...]:
    """Lists the variables of a template, apart from those of its query."""
    return tuple(re.findall(r"\{\+?(\w+)\}", uri.partition("{?")[0]))


def refuse_escape(name: str, value: object) -> None:
    """Refuses a value of a URI's path that could name a file outside of a folder.

    A host checks the URI, but a resource is also a tool, which callers reach without its URI.

    Raises:
        InvalidArgumentsError: the value is such a path, or a list with one.
    """
    if isinstance(value, list | tuple | set | frozenset):
        for item in value:
            refuse_escape(name, item)
    if isinstance(value, bytearray | memoryview):
        value = bytes(value)
    text = os.fsdecode(value).strip() if isinstance(value, str | bytes | PurePath) else ""
    if text.startswith("/") or ".." in text.split("/"):
        msg = f"the part {{{name}}} of the URI has the segment .. or is an absolute path"
        raise InvalidArgumentsError(msg, path=f"$.{name}")


def check_offers(schemas: Mapping[str, str]) -> None:
    """Checks an adapter's resources and completions, given the input schemas of its tools by name.

    Raises:
        DefinitionError: two resources have one URI, or a function has other parameters than needed.
    """
    marked = {name: json.loads(text) for name, text in schemas.items() if '"x-snakepit"' in text}
    by_uri: dict[str, str] = {}
    for name, schema in marked.items():
        hints = schema.get("x-snakepit", {})
        if hints.get("kind") == "completion":
            _check_parameters(name, schema, always={hints["argument"]}, optional=set())
            _check_target(name, marked.get(hints["completes"]), hints["argument"])
        if hints.get("kind") != "resource":
            continue
        query = hints["uri"].partition("{?")[2]
        always, optional = names_in_path(hints["uri"]), re.findall(r"\w+", query)
        _check_parameters(name, schema, always=set(always), optional=set(optional))
        first = by_uri.setdefault(hints["uri"], name)
        if first != name:
            msg = f"the resources {first!r} and {name!r} have the same URI, {hints['uri']}"
            raise DefinitionError(msg)


def _check_parameters(
    name: str, schema: dict[str, Any], *, always: set[str], optional: set[str]
) -> None:
    missing = (always | optional) - set(schema.get("properties", ()))
    if missing and schema.get("additionalProperties") is False:
        msg = f"{name!r}: its function needs a parameter {min(missing)!r}"
        raise DefinitionError(msg)
    unfilled = set(schema.get("required", ())) - always
    if unfilled:
        msg = f"{name!r}: the parameter {min(unfilled)!r} needs a default, since it may not be sent"
        raise DefinitionError(msg)


def _check_target(name: str, target: dict[str, Any] | None, argument: str) -> None:
    if target is not None and argument not in target.get("properties", ()):
        msg = f"completion {name!r}: its prompt or resource has no parameter {argument!r}"
        raise DefinitionError(msg)
