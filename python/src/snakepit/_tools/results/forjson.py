"""Runs the serializers that are only for JSON, while all other values keep their types."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any, Final

from snakepit._tools.hints.node import json_form

if TYPE_CHECKING:
    from snakepit._tools.hints.coreschema import Core

_ALWAYS: Final = {"json": "always", "json-unless-none": "unless-none"}
_LIBRARIES: Final = ("pydantic", "pydantic_core", "snakepit")


def is_authors(serializer: Core) -> bool:
    """Reports whether a serializer is neither pydantic's nor the SDK's."""
    function = serializer.get("function")
    function = getattr(function, "func", function)  # of a partial
    return str(getattr(function, "__module__", "")).partition(".")[0] not in _LIBRARIES


def _when_used(serializer: Core) -> str:
    usual = "always" if "function" in serializer else "json-unless-none"
    return str(serializer.get("when_used", usual))


def is_only_for_json(serializer: Core) -> bool:
    """Reports whether pydantic skips a serializer in its mode for Python."""
    return _when_used(serializer) in _ALWAYS


def as_for_json(serializer: Core) -> Core:
    """Has a serializer run in pydantic's mode for Python as it would for JSON."""
    when = _when_used(serializer)
    made = serializer | {"when_used": _ALWAYS.get(when, when)}
    has_info = bool(serializer.get("info_arg"))
    has_handler = serializer["type"] == "function-wrap"
    if not has_info and not has_handler:
        return made

    def for_json(*given: Any) -> Any:
        arguments = list(given)
        if has_info:
            arguments[-1] = _JsonInfo(given[-1])
        if has_handler:
            handler = given[-1 - has_info]
            arguments[-1 - has_info] = lambda *parts: json_form(handler(*parts))
        return serializer["function"](*arguments)

    return made | {"function": for_json}


class _JsonInfo:
    """pydantic's SerializationInfo, in the mode for JSON."""

    mode = "json"

    def __init__(self, info: Any) -> None:
        self._info = info

    def mode_is_json(self) -> bool:
        return True

    def __getattr__(self, name: str) -> Any:
        return getattr(self._info, name)
