"""A file as an argument or a result."""

from __future__ import annotations

import functools
import importlib
import io
from pathlib import Path
from typing import Any, Self

import msgspec

from snakepit._api.pickling import pickled_in


@pickled_in("snakepit._file")
class File(msgspec.Struct, frozen=True, rename={"name": "$file"}):
    """Bytes with a name. The command line saves them; HTTP and MCP deliver them as a file."""

    name: str
    content: bytes

    @classmethod
    def read(cls, path: str | Path) -> Self:
        """Reads a file from the disk."""
        return cls(Path(path).name, Path(path).read_bytes())

    @classmethod
    def image(cls, picture: Any, name: str = "image.png") -> Self:
        """Encodes an image of Pillow or a figure of matplotlib, as the name's suffix says."""
        content = io.BytesIO()
        content.name = name
        if hasattr(picture, "savefig"):
            picture.savefig(content, format=Path(name).suffix[1:])
        else:
            picture.save(content)
        return cls(name, content.getvalue())

    @classmethod
    def __get_pydantic_core_schema__(cls, _source: Any, _handler: Any) -> Any:
        """Lets a File be a field of a pydantic model. Its JSON there is the same as anywhere."""
        core = importlib.import_module("pydantic_core").core_schema
        instance = core.is_instance_schema(
            cls,
            serialization=core.plain_serializer_function_ser_schema(_dumped, info_arg=True),
            metadata={"pydantic_js_functions": [lambda *_: _json_schema(cls)]},
        )
        return core.no_info_before_validator_function(functools.partial(_from_map, cls), instance)


def _from_map(kind: type[File], value: Any) -> Any:
    """Makes a file of a map. Any other value is left to pydantic's check."""
    if not isinstance(value, dict):
        return value
    try:
        return msgspec.convert(value, kind)
    except msgspec.ValidationError as e:
        raise ValueError(str(e)) from None


def _dumped(value: Any, info: Any) -> Any:
    if not isinstance(value, File):  # a union then tries its next option
        unexpected = importlib.import_module("pydantic_core").PydanticSerializationUnexpectedValue
        msg = f"Expected `File`, got `{type(value).__name__}`"
        raise unexpected(msg)
    return msgspec.to_builtins(value) if info.mode_is_json() else value


def _json_schema(kind: type[File]) -> dict[str, Any]:
    """Writes a schema without a reference, since pydantic knows only its own definitions."""
    _, definitions = msgspec.json.schema_components([kind])
    schema: dict[str, Any] = definitions[kind.__name__]
    return schema if len(definitions) == 1 else {"type": "object"}
