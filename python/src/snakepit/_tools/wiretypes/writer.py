"""Walks the hints of a tool, and writes their types."""

from __future__ import annotations

import json
import logging
from typing import TYPE_CHECKING, Any, Final, get_args

from snakepit._tools.hints import MISSING, Definitions, classes, containers, descriptions, models
from snakepit._tools.hints.configured import Configured
from snakepit._tools.hints.constraints import Constrained
from snakepit._tools.hints.coreschema import has_own_dump, is_root_model
from snakepit._tools.hints.reader import Alias
from snakepit._tools.hints.records import Record, own_docstring
from snakepit._tools.hints.unions import OneOf
from snakepit._tools.results.declared import ResultReader
from snakepit._tools.wiretypes import members
from snakepit._tools.wiretypes.inherited import InheritedAliases
from snakepit._tools.wiretypes.leaves import ANY, Type, leaf, row_of, travels_as_text

if TYPE_CHECKING:
    from collections.abc import Iterable

    from snakepit._tools.hints import Node
    from snakepit._tools.signature import Signature

_MAX_TEXT: Final = 256 << 10
_CONTAINERS: Final = (
    (containers.FixedTuple, "tuple"),
    (containers.Map, "map"),
    (OneOf, "union"),
)
_CORE_SCALARS: Final = ("str", "int", "float", "bool", "bytes", "date", "datetime", "uuid")
_log: Final = logging.getLogger("snakepit")


_ahead: Final[dict[int, tuple[Signature, str]]] = {}  # by id, which the kept signature reserves


def write_ahead(signature: Signature) -> None:
    """Keeps a tool's types for types_of, so that forked workers needn't write them."""
    _ahead[id(signature)] = signature, types_of(signature, aliases=False)


def types_of(signature: Signature, *, aliases: bool) -> str:
    """Writes a tool's types as JSON. It gives nothing if the JSON Schemas must stand in."""
    if not aliases and id(signature) in _ahead:
        return _ahead[id(signature)][1]
    schema = json.loads(signature.input_schema)
    properties = schema.get("properties", {})
    if properties.keys() - signature.checkers.keys():
        return ""  # the schema wasn't made of hints
    structs: list[Type] = []
    sent = _Writer(structs, output=False, aliases=aliases)
    try:
        found = {
            "args": sent.arguments(signature, properties),
            "input": sent.chunk(signature.item.node) if signature.input else None,
            "result": _Writer(structs, output=True, aliases=aliases).result(signature),
            "structs": structs,
        }
        text = json.dumps(found, separators=(",", ":"))
    except Exception:  # noqa: BLE001  the libraries that hints come from have many
        _log.warning("the types of %s can't be described for Go", signature.name, exc_info=True)
        return ""
    return text if len(text) <= _MAX_TEXT else ""


class _Writer:
    """Writes the types of one direction: arguments, or results."""

    def __init__(self, structs: list[Type], *, output: bool, aliases: bool) -> None:
        self._structs = structs
        self._output = output
        self._aliases = aliases
        self._places: list[tuple[Any, int]] = []  # a list, since a hint may have no hash
        self._inside: list[Any] = []
        self._inherited = InheritedAliases(())

    def arguments(self, signature: Signature, properties: dict[str, Any]) -> Type:
        checkers = [*signature.checkers.values(), signature.extra]
        checkers.append(signature.item if signature.input else None)
        self._inherited = InheritedAliases(checker.node for checker in checkers if checker)
        found = []
        for key, checker in signature.checkers.items():
            said = properties.get(key, {})
            default = members.default_of(said.get("default", MISSING))
            if key in signature.required:
                default = ""
            name = signature.renamed.get(key, key)
            doc = said.get("description", "")
            others = tuple(other for other, own in signature.synonyms.items() if own == key)
            found.append(members.Member(name, key, checker.node, default, doc, synonyms=others))
        rest = self.type(signature.extra.node) if signature.extra else None
        return {"kind": "struct", "fields": self._fields(found, {}), "rest": rest}

    def chunk(self, node: Node) -> Type:
        """Gives the type of an input's chunks. They have no JSON Schema that says it's closed."""
        defs = Definitions(output=False)
        schema = node.schema(defs)
        own = defs.schemas.get(schema.get("$ref", "").rpartition("/")[2], schema)
        is_closed = own.get("additionalProperties") is False
        return self.type(node) | ({"closed": True} if is_closed else {})

    def result(self, signature: Signature) -> Type:
        found = self.type(signature.result.node)
        if found == ANY and signature.whole_batch is not None:
            return row_of(ResultReader().read(signature.whole_batch))
        return found

    def type(self, node: Node) -> Type:
        for container, kind in _CONTAINERS:
            if isinstance(node, container):
                return {"kind": kind, "of": [self.type(part) for part in node.parts()]}
        match node:
            case containers.Sequence():
                found = {"kind": "list", "of": [self.type(node.item)]}
            case Constrained() | Alias() | models.CheckedAgain():
                found = self._inner(node, node.parts())
            case Record():
                fields = members.of_record(node, self._inherited, output=self._output)
                found = self._struct(node, fields)
            case models.Validated():
                found = self._validated(node)
            case classes.Made():
                found = self._made(node)
            case _:
                found = leaf(node, output=self._output)
        return found

    def _inner(self, node: Node, inside: Iterable[Node]) -> Type:
        """Gives the type of the one hint that node stands for. Only a struct may contain itself."""
        inner = next(iter(inside), None)
        if inner is None or (type(node), node.hint) in self._inside:
            return ANY
        self._inside.append((type(node), node.hint))
        found = self.type(inner)
        self._inside.pop()
        return found

    def _made(self, node: classes.Made) -> Type:
        if travels_as_text(node):
            return {"kind": "str"}
        if self._output and classes.from_base(node.kind) is None:
            return ANY
        return self._inner(node, node.alternatives())

    def _validated(self, node: models.Validated) -> Type:
        if node.is_annotated:
            return self._annotated(node)
        if self._output and (has_own_dump(node.kind) or members.has_model_serializer(node.kind)):
            return ANY
        if not isinstance(node, Configured) and not hasattr(node.kind, "__pydantic_fields__"):
            return self._custom(node)
        if self._output:
            found = members.of_model_result(node, aliases=self._aliases)
        else:
            found = members.of_model_argument(node)
        if is_root_model(node.kind):
            return self._inner(node, (member.node for member in found))
        return self._struct(node, found) if node.kind.__name__ != "BaseModel" else ANY

    def _annotated(self, node: models.Validated) -> Type:
        metadata = get_args(node.hint)[1:]
        if self._output and any(map(members.changes_dump, metadata)):
            return ANY  # the serializer runs inside a model, and not outside
        if not self._output and members.is_json_text(metadata):
            return {"kind": "str"}
        return self._inner(node, node.alternatives())

    def _custom(self, node: models.Validated) -> Type:
        """Gives the type of a class that has a core schema of its own, such as AnyUrl."""
        if not node.kind.__module__.startswith("pydantic."):
            return ANY
        core = models.core_schema_of(node.hint)
        while core["type"].startswith("function-") and "schema" in core:
            core = core["schema"]
        if core.get("tz_constraint") == "naive":
            return {"kind": "naive_datetime"}
        is_secret = node.kind.__name__ == "SecretStr" and not self._output
        if is_secret or core["type"].endswith("url"):
            return {"kind": "str"}
        return {"kind": core["type"]} if core["type"] in _CORE_SCALARS else ANY

    def _struct(self, node: Record | models.Validated, found: Iterable[members.Member]) -> Type:
        for hint, place in self._places:
            if hint == node.hint:
                return {"kind": "ref", "ref": place}
        place = len(self._structs)
        self._places.append((node.hint, place))
        doc = own_docstring(node.kind)
        struct: Type = {"kind": "struct", "name": _name_of(node.hint), "doc": doc}
        self._structs.append(struct)
        around, self._inside = self._inside, []
        struct["fields"] = self._fields(found, descriptions(doc))
        self._inside = around
        if issubclass(node.kind, tuple):  # pydantic dumps a named tuple without its names
            struct["ordered"] = True
        if getattr(node, "is_open", False) or models.config_of(node.kind).get("extra") == "allow":
            struct["rest"] = ANY
        return {"kind": "ref", "ref": place}

    def _fields(self, found: Iterable[members.Member], said: dict[str, str]) -> list[Type]:
        fields = []
        for member in found:
            about = {
                "name": member.name if member.name != member.key else "",
                "alias": member.alias if member.alias != member.key else "",
                "synonyms": [key for key in dict.fromkeys(member.synonyms) if key != member.key],
                "default": member.default,
                "doc": member.doc or said.get(member.name),
            }
            field = {"key": member.key, "type": self.type(member.node)}
            fields.append(field | {key: text for key, text in about.items() if text})
        return fields


def _name_of(hint: Any) -> str:
    """Names a class together with its type arguments, without any module's name."""
    return " ".join([getattr(hint, "__name__", ""), *map(_name_of, get_args(hint))]).strip()
