"""The check of a job's arguments that a host makes at its submission."""

from __future__ import annotations

import json
from typing import TYPE_CHECKING

from snakepit import errors
from snakepit._tools.check import suggest

if TYPE_CHECKING:
    from collections.abc import Collection


def check_names(input_schema: str, given: Collection[str]) -> None:
    """Refuses arguments that have an unknown name, or lack a required one.

    A schema that doesn't speak of further properties only describes its tool, and binds nobody.
    """
    schema = json.loads(input_schema or "{}")
    if "additionalProperties" not in schema:
        return
    keys: dict[str, str] = schema.get("x-snakepit", {}).get("synonyms", {})
    keys |= {name: name for name in schema.get("properties", ())}
    for name in given:
        if schema["additionalProperties"] is False and name not in keys:
            text = f'the tool has no argument "{name}"'
            hint = suggest(name, keys.values())
            raise errors.InvalidArgumentsError(text, path=f"$.{name}", hint=hint)
    present = {keys.get(name, name) for name in given}
    for key in schema.get("required", ()):
        if key not in present:
            text = f'the job lacks the argument "{key}"'
            raise errors.InvalidArgumentsError(text, path=f"$.{key}")
