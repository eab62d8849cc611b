"""Gives pydantic the JSON Schemas of the arrays, tensors and images in a model's fields.

An argument's schema also says which classes in there refuse unknown keys.
"""

from __future__ import annotations

import importlib
from typing import TYPE_CHECKING, Any, get_origin

from snakepit._tools.hints.coreschema import with_children
from snakepit._tools.hints.instancefields import is_made
from snakepit._tools.hints.node import Definitions, reachable
from snakepit._tools.hints.unknownkeys import closed_classes

if TYPE_CHECKING:
    from snakepit._tools.hints.coreschema import Core
    from snakepit._tools.hints.node import Node, Schema


def argument_schema(core: Core, root: Node, ref_template: str) -> Schema:
    """Gives the validation schema. It raises what pydantic raises."""
    generator = importlib.import_module("pydantic.json_schema").GenerateJsonSchema
    core = _closing(described(core, root, output=False), closed_classes(root))
    return dict(generator(ref_template=ref_template).generate(core))


def _closing(core: Core, closed: set[Any]) -> Core:
    """Copies a core schema, and says of the closed classes that they take no further keys."""
    core = with_children(core, lambda child: _closing(child, closed))
    if core["type"] not in ("dataclass", "typed-dict") or core.get("cls") not in closed:
        return core
    metadata = core.get("metadata", {})
    functions = [*metadata.get("pydantic_js_functions", ()), _without_further_keys]
    return core | {"metadata": metadata | {"pydantic_js_functions": functions}}


def _without_further_keys(core: Core, handler: Any) -> Any:
    schema = handler(core)
    handler.resolve_ref_schema(schema)["additionalProperties"] = False
    return schema


def described(core: Core, root: Node, *, output: bool) -> Core:
    """Copies the core schema of a hint, with a JSON Schema for each check of such an instance."""
    classes = {getattr(n, "kind", None): n for n in reachable(root, through_validators=True)}

    def changed(part: Core, around: Node) -> Core:
        """Takes the nearest field or class, since only its hint tells an array's dtype."""
        if part["type"] == "is-instance":
            return _with_schema(part, around, output=output)
        if "cls" in part:
            around = classes.get(part["cls"], around)
        fields = part.get("fields")
        if isinstance(fields, dict):
            made = {name: changed(f, around.part_at(name) or around) for name, f in fields.items()}
            return part | {"fields": made}
        if part["type"] == "dataclass-field":
            around = around.part_at(part["name"]) or around
        return with_children(part, lambda child: changed(child, around))

    return changed(core, root)


def _with_schema(check: Core, around: Node, *, output: bool) -> Core:
    made = filter(is_made, reachable(around, through_validators=True))
    nodes = [node for node in made if (get_origin(node.hint) or node.hint) is check["cls"]]
    if not nodes or (output and "serialization" in check):  # the author's serializer decides
        return check
    schemas = [_whole(node, output=output) for node in nodes]
    schema = schemas[0] if len(schemas) == 1 else {"anyOf": schemas}
    metadata = check.get("metadata", {})
    functions = [lambda *_: dict(schema), *metadata.get("pydantic_js_functions", ())]
    return check | {"metadata": metadata | {"pydantic_js_functions": functions}}


def _whole(node: Node, *, output: bool) -> Schema:
    """Writes a schema without a reference, since pydantic knows only its own definitions."""
    defs = Definitions(output=output)
    schema = node.schema(defs)
    return next(iter(defs.schemas.values())) if "$ref" in schema else schema
