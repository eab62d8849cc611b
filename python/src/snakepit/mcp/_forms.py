"""The forms of elicitation: flat schemas from type hints, and typed values from answers."""

from __future__ import annotations

import json
import math
from typing import TYPE_CHECKING, Any, Final, Literal

from snakepit._tools import reading

if TYPE_CHECKING:
    from snakepit._tools.signature import Signature

_TYPES: Final = ("string", "integer", "number", "boolean")
_FORMATS: Final = ("email", "uri", "date", "date-time")
_KEYWORDS: Final = (
    *("type", "title", "description", "default", "enum", "format", "items"),
    *("minimum", "maximum", "minLength", "maxLength", "minItems", "maxItems"),
)


class Form:
    """What a user is asked to fill in."""

    def __init__(self, kind: Any) -> None:
        """Takes a type hint, a list of choices, a schema, or None for a form without fields.

        Raises:
            TypeError: a field has a type that MCP's forms lack.
        """
        self.schema: dict[str, Any] = {"type": "object", "properties": {}}
        self._kind = kind
        self._signature: Signature | None = None
        self._has_fields = False
        self._choices: dict[str, dict[str, Any]] = {}  # by field, and then by their texts
        if isinstance(kind, dict):
            self.schema = kind
        elif isinstance(kind, list):
            self._read(Literal[tuple(kind)])
        elif kind is not None:
            self._read(kind)

    def value_of(self, content: dict[str, Any]) -> Any:
        """Gives an accepted answer as a value of the form's type.

        Raises:
            InvalidArgumentsError: the answer doesn't fit.
        """
        if self._signature is None:
            return None if self._kind is None else content
        content = {name: self._chosen(name, answer) for name, answer in content.items()}
        _, named = self._signature.bind({"value": content} if self._has_fields else content)
        return named["value"]

    def _read(self, hint: Any) -> None:
        def answer(value: Any) -> None:
            """Has the hint as that of its parameter, so the answer is checked like an argument."""

        answer.__annotations__["value"] = hint
        self._signature = reading.read("elicit", answer)
        whole = json.loads(self._signature.input_schema)
        definitions = whole.get("$defs", {})
        value = _plain(whole["properties"]["value"], definitions)
        self._has_fields = "properties" in value
        form = value if self._has_fields else whole
        self.schema["required"] = form.get("required", [])
        for name, field in form["properties"].items():
            self.schema["properties"][name] = self._with_texts(
                name, _field(name, field, definitions)
            )

    def _with_texts(self, name: str, field: dict[str, Any]) -> dict[str, Any]:
        """Writes a field's choices as texts, since MCP's forms have no other choices."""
        part = field.get("items", field)
        choices = part.get("enum")
        if not choices:
            return field
        write = str if len(set(map(str, choices))) == len(choices) else repr
        self._choices[name] = {write(choice): choice for choice in choices}
        part["enum"] = list(self._choices[name])
        if "default" in field:
            default = field["default"]
            field["default"] = write(default) if part is field else list(map(write, default))
        return field

    def _chosen(self, name: str, answer: Any) -> Any:
        if isinstance(answer, list):
            return [self._chosen(name, item) for item in answer]
        choices = self._choices.get(name, {})
        return choices.get(answer, answer) if isinstance(answer, str) else answer


def _plain(schema: dict[str, Any], definitions: dict[str, Any]) -> dict[str, Any]:
    """Follows a reference, and takes ``T | None`` for ``T``."""
    own = {key: value for key, value in schema.items() if key not in ("$ref", "anyOf")}
    options = [option for option in schema.get("anyOf", ()) if option.get("type") != "null"]
    if "$ref" in schema:
        options = [definitions[schema["$ref"].rpartition("/")[2]]]
    return _plain(options[0], definitions) | own if len(options) == 1 else own


def _field(name: str, schema: dict[str, Any], definitions: dict[str, Any]) -> dict[str, Any]:
    schema = _plain(schema, definitions)
    field = {key: schema[key] for key in _KEYWORDS if schema.get(key) is not None}
    if schema.get("type") == "integer" and "exclusiveMinimum" in schema:
        field["minimum"] = math.floor(schema["exclusiveMinimum"]) + 1
    if schema.get("type") == "integer" and "exclusiveMaximum" in schema:
        field["maximum"] = math.ceil(schema["exclusiveMaximum"]) - 1
    if "const" in schema:
        field["enum"] = [schema["const"]]
    if field.get("enum"):
        field["type"] = "string"
    if field.get("format") not in _FORMATS:
        field.pop("format", None)
    if field.get("type") in _TYPES:
        return field
    choices = _plain(field.get("items") or {}, definitions).get("enum")
    if choices:
        return field | {"items": {"type": "string", "enum": choices}}
    msg = f"elicit: the field {name!r} must be a text, number, bool, choice or list of choices"
    raise TypeError(msg)
