"""The JSON Schema of what pydantic serializes, with the JSON forms of proto/VALUES.md."""

from __future__ import annotations

import datetime as dt
import functools
import importlib
import math
from typing import TYPE_CHECKING, Any

from snakepit._tools.hints.coreschema import with_result_names
from snakepit._tools.hints.scalars import KINDS, NUMBER_OR_TEXT

if TYPE_CHECKING:
    from snakepit._tools.hints.coreschema import Core
    from snakepit._tools.hints.node import Schema


def dump_schema(core: Core, ref_template: str, *, aliases: bool) -> Schema:
    """Gives the serialization schema. It raises what pydantic raises."""
    generator = _generator()(by_alias=True, ref_template=ref_template)
    return dict(generator.generate(with_result_names(core, aliases=aliases), "serialization"))


@functools.cache
def _generator() -> Any:
    """Makes the class when it's needed, because only the adapter imports pydantic."""
    base: Any = importlib.import_module("pydantic.json_schema").GenerateJsonSchema

    class Generator(base):  # type: ignore[misc]
        def float_schema(self, schema: Core) -> Schema:
            number: Schema = super().float_schema(schema)
            is_finite = schema.get("allow_inf_nan") is False or _is_bounded(schema)
            return number if is_finite else {"anyOf": [number, *NUMBER_OR_TEXT["anyOf"][1:]]}

        def bytes_schema(self, _schema: Core) -> Schema:
            return dict(KINDS[bytes].schema)

        def timedelta_schema(self, _schema: Core) -> Schema:
            return dict(KINDS[dt.timedelta].output or {})

        def complex_schema(self, _schema: Core) -> Schema:
            return dict(KINDS[complex].output or {})

        def dict_schema(self, schema: Core) -> Schema:
            """Says nothing of the keys: they are text, also where pydantic lists numbers."""
            found: Schema = super().dict_schema(schema)
            return {key: part for key, part in found.items() if key != "propertyNames"}

        def ser_schema(self, schema: Core) -> Schema | None:
            """Allows anything where the author's serializer has no return hint.

            pydantic would describe the field's own type, which the serializer may not give.
            """
            found: Schema | None = super().ser_schema(schema)
            function = schema.get("function")
            library = str(getattr(function, "__module__", "")).partition(".")[0]
            is_authors = function is not None and library not in ("pydantic", "snakepit")
            is_unknown = found is None and is_authors
            return {} if is_unknown else found

        def handle_invalid_for_json_schema(self, _schema: Core, _why: str) -> Schema:
            return {}

        def emit_warning(self, _kind: str, _detail: str) -> None:
            """Says nothing of a default that JSON Schema can't show."""

    return Generator


def _is_bounded(schema: Core) -> bool:
    finite = {key for key in ("ge", "gt", "le", "lt") if math.isfinite(schema.get(key, math.inf))}
    return bool(finite & {"ge", "gt"} and finite & {"le", "lt"})
