"""What the SDK adds to a hint that pydantic checks, and its part in that hint's JSON Schemas.

It makes the arrays, tensors and images in a model's fields, of which pydantic takes only instances.
And it has the plain classes in there refuse unknown keys.
"""

from __future__ import annotations

import dataclasses
import importlib
from typing import TYPE_CHECKING, Any, Final, get_origin

from snakepit._tools.hints.arrays import NumpyArray
from snakepit._tools.hints.coreschema import with_children
from snakepit._tools.hints.images import Image
from snakepit._tools.hints.media import MemoryFile
from snakepit._tools.hints.node import Definitions, options_of, reachable
from snakepit._tools.hints.sparse import Sparse
from snakepit._tools.hints.tensors import Tensor

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable

    from snakepit._tools.hints.coreschema import Core
    from snakepit._tools.hints.node import Node, Schema

_MADE: Final = (NumpyArray, Tensor, Image, Sparse, MemoryFile)
_KEEP_THE_CHECK: Final = ("AfterValidator", "InstanceOf", "PlainSerializer", "WrapSerializer")


@dataclasses.dataclass(frozen=True)
class Place:
    """The field or class that a part of a core schema lies in. Only its hint tells a dtype."""

    around: Node
    classes: dict[Any, Node]

    @classmethod
    def of(cls, root: Node) -> Place:
        """Gives the place of a hint's whole schema."""
        nodes = reachable(root, through_validators=True)
        return cls(root, {getattr(node, "kind", None): node for node in nodes})

    def with_children(self, part: Core, change: Callable[[Core, Place], Core]) -> Core:
        """Does what coreschema.with_children does, and gives each child's place too."""
        kind = part.get("cls") if part["type"] != "is-instance" else None
        around = self.classes.get(kind, self.around) if kind is not None else self.around
        listed = part.get("fields")
        names = {id(f): name for name, f in listed.items()} if isinstance(listed, dict) else {}

        def changed(child: Core) -> Core:
            name = names.get(id(child)) or child.get("name")
            inner = around.part_at(name) if name else None
            return change(child, Place(inner or around, self.classes))

        return with_children(part, changed)


def nodes_for(check: Core, place: Place) -> list[Node]:
    """Gives the hints that pydantic has reduced to a check of the instance."""
    nodes = reachable(place.around, through_validators=True)
    return [node for node in nodes if (get_origin(node.hint) or node.hint) is check["cls"]]


def is_made(node: Node) -> bool:
    """Reports whether the SDK makes a hint's instances for pydantic."""
    return isinstance(node, _MADE) and not hasattr(node.hint, "__get_pydantic_core_schema__")


def has_made(node: Node) -> bool:
    """Reports whether is_made is true of a hint or of a part of it."""
    return any(map(is_made, reachable(node, through_validators=True)))


def replaces_check(metadata: Iterable[Any]) -> bool:
    """Reports whether a part of Annotated may take other values than the type's instances."""
    own = (item for item in metadata if hasattr(item, "__get_pydantic_core_schema__"))
    return any(type(item).__name__ not in (*_KEEP_THE_CHECK, "Discriminator") for item in own)


def closed_classes(root: Node) -> set[Any]:
    """Gives the plain classes in a hint whose keys no code or config of the author decides on."""
    left, seen, found = [root], set(), set()
    while left:
        for node in options_of(left.pop(), _reads_itself):
            if id(node) in seen or _reads_itself(node) or node.decides_on_keys:
                continue
            seen.add(id(node))
            found |= {getattr(node, "kind", None)} if node.is_closed else set()
            raw = {id(node.part_at(key)) for key in node.field_keys() if node.reads_raw_at(key)}
            left += (part for part in node.parts() if id(part) not in raw)
    return found


def _reads_itself(node: Node) -> bool:
    return node.reads_text or replaces_check(getattr(node.hint, "__metadata__", ()))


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

    def changed(part: Core, place: Place) -> Core:
        if part["type"] == "is-instance":
            return _with_schema(part, place, output=output)
        return place.with_children(part, changed)

    return changed(core, Place.of(root))


def _with_schema(check: Core, place: Place, *, output: bool) -> Core:
    nodes = list(filter(is_made, nodes_for(check, place)))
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
