"""Rewrites a result's core schema, so that its serializer hides what it should and loses nothing.

pydantic does the rest: declared, excluded and computed fields, and the author's serializers.
"""

from __future__ import annotations

import collections
import dataclasses
import datetime as dt
import enum
import functools
from collections.abc import Iterator, Mapping
from typing import TYPE_CHECKING, Any, Final

import msgspec
import ormsgpack

from snakepit._tools.hints import Misfit, engine, fields
from snakepit._tools.hints.coreschema import (
    WITH_FIELDS,
    WITH_ITEMS,
    Core,
    children,
    inside,
    is_encoding,
    with_children,
)
from snakepit._tools.hints.engine import ANY
from snakepit._tools.results import masks, standins
from snakepit._tools.results.forjson import as_for_json, is_authors, is_only_for_json
from snakepit._values import expired
from snakepit._values.contents import Unfaithful
from snakepit._values.convert import simpler
from snakepit._values.exact import SCALARS, Unencodable
from snakepit._values.libraries import is_of_pydantic, is_secret
from snakepit._values.snapshot import snapshot
from snakepit._values.write import RUNS_NO_PYTHON

if TYPE_CHECKING:
    from collections.abc import Callable


class Form(enum.Enum):
    """In which form a caller gets a result."""

    OWN = enum.auto()
    """Each value has its type."""
    DECLARED = enum.auto()
    """The same, after the serializers that are only for JSON."""
    JSON = enum.auto()
    """That as the text of JSON."""


class NeedsMsgpack(Exception):  # noqa: N818  it's no failure
    """A part of the result has a form in JSON that only the host writes."""


OWN_DUMP: Final[Core] = {"type": "own-dump"}
"""Stands for the serialization of a model whose author has overridden model_dump."""
CHECKED: Final[Core] = {"type": "checked"}
"""Stands for the serialization of a value that a function checks, and the encoder knows."""
CONFIG: Final = {"ser_json_inf_nan": "strings", "ser_json_timedelta": "float"}

_FUNCTIONS: Final = ("function-plain", "function-wrap")
_OPEN: Final = ("any", "function-plain", "is-instance", "is-subclass", "callable")
_WRAPPERS: Final = ("function-before", "function-after", "function-wrap", "custom-error")
_CLASSES: Final = ("model", "dataclass")
_MSGPACKS_KEYS: Final = ("str", "int", "bool")
_JSONS_KEYS: Final = (*_MSGPACKS_KEYS, "uuid", "date")
_NATIVE: Final = (*_JSONS_KEYS, "float", "decimal", "datetime", "time", "timedelta", "bytes")
_BIN8, _BIN16, _BIN32 = b"\xc4\xc5\xc6"  # as numbers, for which a search is five times as quick
_PLAIN_ONLY: Final = (
    ormsgpack.OPT_PASSTHROUGH_DATACLASS
    | ormsgpack.OPT_PASSTHROUGH_DATETIME
    | ormsgpack.OPT_PASSTHROUGH_SUBCLASS
)


def through(function: Callable[[Any], Any], then: Core) -> Core:
    """Makes a schema that applies a function, and serializes its result by another schema."""
    own = {"type": "function-plain", "function": function, "return_schema": then}
    return ANY | {"serialization": own}


@dataclasses.dataclass
class Traits:
    """What the rewriting has found in a schema."""

    needs_dump: bool = False
    """A validated value isn't yet what is to be sent."""
    has_json_code: bool = False
    """A serializer of the author does something else for JSON."""
    fits_json: bool = True
    """pydantic's JSON has the forms of proto/VALUES.md."""
    is_open: bool = False
    """The schema says nothing of the values in the result."""
    has_open_parts: bool = False
    """That holds for some part of the result."""
    has_plain_keys: bool = True
    """Each key of the dump is one of msgpack's own scalars."""
    needs_mending: bool = False
    """Beside an open option, a TypedDict that hides a key must get each of its values."""
    leaves: list[type] = dataclasses.field(default_factory=list)
    """The classes that had no subclass. The schema holds only while that is so."""


class Rewriter:
    """Rewrites one schema for one form."""

    def __init__(
        self,
        form: Form,
        whole: Core,
        dump_model: Callable[..., Any],
        dump_by_names: Callable[[Any], Any],
    ) -> None:
        """Makes it.

        Args:
            form: the form.
            whole: the schema, with its definitions.
            dump_model: serializes a model for which nothing is declared.
            dump_by_names: does the same without aliases.
        """
        self._dump_by_names = dump_by_names
        self.traits = Traits()
        self._form = form
        self._dump_model = dump_model
        self._definitions = {part["ref"]: part for part in whole["definitions"]}
        self._whole = whole
        self._rivals: list[type] = []
        """The classes in the unions between the present part and its own class."""
        self._has_open_rival = any(map(self._is_union_with_open_option, inside(whole)))
        self._has_instances = any(part["type"] in _CLASSES for part in inside(whole))

    def rewritten(self) -> Core:
        """Gives the schema for the serializer."""
        root = self._unwrapped(self._whole["schema"])
        self.traits.is_open = self._is_open(root)
        definitions = [self.part(part) | {"ref": ref} for ref, part in self._definitions.items()]
        return self._whole | {"schema": self.part(root), "definitions": definitions}

    def part(self, schema: Core) -> Core:
        """Rewrites a part of the schema."""
        schema = self._unwrapped(schema)
        kind = self._class_of(schema) if self._rivals else None
        if kind is not None:
            return self._among_rivals(kind, schema)
        if "serialization" in schema:
            return self._with_serializer(schema)
        if self._is_open(schema):
            return self._open(schema)
        return self._body(schema)

    def field(self, name: str, schema: Core) -> Core:  # noqa: ARG002
        """Rewrites the schema of a value that nothing may have validated."""
        return self.part(schema)

    def through(self, function: Callable[[Any], Any], then: Core) -> Core:
        """Makes a schema that applies a function, and serializes its result by another schema."""
        return through(function, then)

    def _unwrapped(self, schema: Core) -> Core:
        """Takes away what only validates."""
        kind, own = schema["type"], schema.get("serialization")
        bare = {key: item for key, item in schema.items() if key not in ("ref", "serialization")}
        if own is not None and own["type"] in (
            *_FUNCTIONS,
            "to-string",
            "format",
            "own-dump",
            "checked",
        ):
            return bare | {"serialization": own}
        if own is not None and not own["type"].startswith("include-exclude"):
            return self._unwrapped(own)
        if kind in _WRAPPERS and "function" in schema and is_authors(schema["function"]):
            self.traits.has_plain_keys = False  # the validator may give anything
        if kind in _WRAPPERS or kind in ("default", "json"):
            return self._unwrapped(schema.get("schema", ANY))
        inner = {"lax-or-strict": "strict_schema", "json-or-python": "python_schema"}.get(kind)
        if inner is not None:
            return self._unwrapped(schema[inner])
        return self._unwrapped(schema["steps"][-1]) if kind == "chain" else bare

    def _is_open(self, schema: Core) -> bool:
        """Reports whether a schema says nothing of the values that it holds."""
        schema = self._unwrapped(schema)
        kind = schema["type"]
        if "serialization" in schema:
            return False
        if kind == "model":
            is_polymorphic = schema.get("config", {}).get("polymorphic_serialization")
            return bool(is_polymorphic) or not schema["cls"].__mro__[2:]  # BaseModel itself
        if kind == "dict" and self._unwrapped(schema.get("keys_schema", ANY))["type"] in (
            "any",
            "str",
        ):
            return self._is_open(schema.get("values_schema", ANY))
        return self._is_open(schema.get("items_schema", ANY)) if kind == "list" else kind in _OPEN

    def _is_union_with_open_option(self, schema: Core) -> bool:
        choices = schema["choices"] if schema["type"] == "union" else ()
        return any(self._is_open(c[0] if isinstance(c, tuple) else c) for c in choices)

    def _open(self, schema: Core) -> Core:
        self.traits.has_plain_keys, self.traits.has_open_parts = False, True
        then = {"type": schema["type"]} if schema["type"] in ("list", "dict") else ANY
        prepare = _as_json if self._form is Form.JSON else self._opened
        made = self.through(prepare, then)
        if schema["type"] not in ("model", "is-instance"):
            return made
        self.traits.fits_json = False
        return self.through(functools.partial(_instance_of, schema["cls"]), made)

    def _opened(self, value: Any) -> Any:
        """Serializes the classes in a value without a hint. pydantic would do that otherwise."""
        plain = _plain(value)
        return self._with_dumps(value) if plain is None else plain[0]

    def _with_dumps(self, value: Any) -> Any:
        kind: Any = type(value)
        if kind in SCALARS:
            return value
        if kind is dict:
            return {key: self._with_dumps(item) for key, item in value.copy().items()}
        if kind is list or kind is tuple:
            return kind(map(self._with_dumps, value))
        if is_of_pydantic(kind):
            return self._dump_model(value)
        if fields.is_record(kind) or isinstance(value, Mapping | list | tuple | collections.deque):
            return self._with_dumps(simpler(value))
        return value

    def _with_serializer(self, schema: Core) -> Core:
        own = schema["serialization"]
        bare = {key: item for key, item in schema.items() if key != "serialization"}
        function = own.get("function")
        name = getattr(function, "__name__", "")
        if own["type"] == "checked":
            self.traits.fits_json = False
            return self.through(function, self._open(ANY))
        self.traits.needs_dump = True
        if own["type"] == "own-dump":
            self.traits.fits_json = self.traits.has_plain_keys = False
            dump = functools.partial(self._dump_model, declared=own["cls"])
            return self.through(
                functools.partial(_instance_of, own["cls"]), self.through(dump, self._open(ANY))
            )
        if name in ("_serialize_secret", "_serialize_secret_field"):
            return self.through(_masked, {"type": "str"})
        if name == "serialize_sequence_via_list":  # it would skip a container that it doesn't know
            return self._listed(own.get("schema", ANY))
        if is_encoding(own) and self._form is not Form.OWN:  # its bytes are base64 already
            return self.through(lambda value: function(value).decode(), {"type": "str"})
        if function is None and bare["type"] in _NATIVE and own["type"] == "to-string":
            return self.part(bare)
        return self._with_function(bare, own)

    def _with_function(self, bare: Core, own: Core) -> Core:
        by_author = is_authors(own)
        if by_author and (is_only_for_json(own) or own.get("info_arg")):
            self.traits.has_json_code = True
            if self._form is Form.OWN and is_only_for_json(own):
                return self.part(bare)
            if self._form is Form.DECLARED:
                own = as_for_json(own)
        if own["type"] == "function-wrap":
            own = own | {"schema": self.part(own.get("schema", bare))}
        if own["type"] in _FUNCTIONS and (by_author or "return_schema" in own):
            own = own | {"return_schema": self.field("", own.get("return_schema", ANY))}
        if bare["type"] == "is-instance" and not by_author:
            self.traits.fits_json &= getattr(own.get("function"), "__name__", "") != "_dumped"
        made = ANY | {"serialization": own}
        return self._guarded(bare["cls"], made) if bare["type"] in _CLASSES else made

    def _body(self, schema: Core) -> Core:
        kind = schema["type"]
        if kind in ("bytes", "complex"):
            self.traits.fits_json = False
        if kind in ("datetime", "time") and self._form is Form.JSON:
            return self.through(_with_offset_in_minutes, schema)
        if kind in WITH_FIELDS:
            return self._fields(schema)
        if kind in _CLASSES:
            self.traits.needs_dump = True
            made = _with_config(schema) | {"schema": self._inside_class(schema)}
            return self._guarded(schema["cls"], made)
        if kind == "generator" or (kind in ("set", "frozenset") and _has_classes(schema)):
            return self._listed(schema.get("items_schema", ANY))
        if kind == "call":  # a named tuple in older versions, whose serializer knows no fields
            parts = [one["schema"] for one in schema["arguments_schema"]["arguments_schema"]]
            return {"type": "tuple", "items_schema": [*map(self.part, parts)]}
        if kind == "union":
            return self._union(schema)
        if "values_schema" in schema or kind == "dict":
            return self._map(schema)
        if kind in ("list", "set", "frozenset", "deque"):
            schema = {"items_schema": ANY} | schema
        made = with_children(schema, self._child)
        may_drain = self._form is Form.JSON and self._has_instances and kind in WITH_ITEMS
        return self.through(_undrained, made) if may_drain else made

    def _child(self, schema: Core) -> Core:
        is_field = schema["type"].endswith("-field")  # of a named tuple
        return with_children(schema, self.part) if is_field else self.part(schema)

    def _inside_class(self, schema: Core) -> Core:
        inner = self._unwrapped(schema["schema"])
        if schema.get("root_model"):
            return self.field("", inner)
        if schema.get("config", {}).get("extra_fields_behavior") == "allow":
            inner = inner | {"extra_behavior": "allow"}
        return self.part(inner)

    def _fields(self, schema: Core) -> Core:
        listed = schema["fields"]

        def rewritten(name: str, field: Core, key: str = "schema") -> Core:
            self.traits.needs_dump |= any(part.startswith("serialization_") for part in field)
            return field | {key: self.field(name, field[key])}

        made = _with_config(schema)
        if isinstance(listed, dict):
            made["fields"] = {name: rewritten(name, field) for name, field in listed.items()}
        else:
            made["fields"] = [rewritten(field["name"], field) for field in listed]
        computed = schema.get("computed_fields", ())
        made["computed_fields"] = [
            rewritten(c["property_name"], c, "return_schema") for c in computed
        ]
        if "allow" in (schema.get("extra_behavior"), made["config"].get("extra_fields_behavior")):
            made["extras_schema"] = self.part(schema.get("extras_schema", ANY))
        return made

    def _map(self, schema: Core) -> Core:
        keys = self._unwrapped(schema.get("keys_schema", ANY))
        kind = "" if "serialization" in keys else keys["type"]
        self.traits.has_plain_keys &= kind in _MSGPACKS_KEYS
        self.traits.fits_json &= kind in _JSONS_KEYS
        values = self.part(schema.get("values_schema", ANY))
        return schema | {
            "keys_schema": ANY if kind in _OPEN else self.part(keys),
            "values_schema": values,
        }

    def _listed(self, items: Core) -> Core:
        self.traits.needs_dump = True
        return self.through(_as_list, {"type": "list", "items_schema": self.part(items)})

    def _union(self, schema: Core) -> Core:
        choices = [c[0] if isinstance(c, tuple) else c for c in schema["choices"]]
        if any(map(self._is_open, choices)) and any(map(self._hides_keys, choices)):
            self.traits.needs_mending = True
        before = self._rivals
        self._rivals = [*before, *(kind for choice in choices for kind in self._classes_in(choice))]
        made = schema | {"choices": [*map(self.part, choices)]}
        self._rivals = before
        return made

    def _hides_keys(self, option: Core) -> bool:
        parts = list(inside(option))
        parts += (
            self._definitions[part["schema_ref"]] for part in parts[:] if "schema_ref" in part
        )
        listed = (part["fields"].values() for part in parts if part["type"] == "typed-dict")
        return any(
            field.get("serialization_exclude") or "serialization" in field["schema"]
            for fields in listed
            for field in fields
        )

    def _classes_in(self, schema: Core) -> Iterator[type]:
        """Gives the classes of a union's option, also those inside its lists and maps."""
        schema = self._unwrapped(schema)
        kind = self._class_of(schema)
        if kind is not None:
            yield kind
        elif schema["type"] in ("list", "tuple", "dict", "nullable", "union"):
            yield from (found for child in children(schema) for found in self._classes_in(child))

    def _class_of(self, schema: Core) -> type | None:
        if schema["type"] == "definition-ref":
            return self._class_of(self._unwrapped(self._definitions[schema["schema_ref"]]))
        return schema["cls"] if schema["type"] in _CLASSES else None

    def _among_rivals(self, kind: type, schema: Core) -> Core:
        """Leaves an instance to the option of its nearest class. A base would lose its fields."""
        rivals, self._rivals = self._rivals, []
        made = self.part(schema)
        self._rivals = rivals
        narrower = tuple(other for other in rivals if other is not kind and issubclass(other, kind))
        return self.through(functools.partial(_unless_of, narrower), made) if narrower else made

    def _guarded(self, kind: type, schema: Core) -> Core:
        """Puts a function before a class's serializer, if an instance may need one."""
        if not type.__subclasses__(kind) and not expired.may_expire(kind):
            self.traits.leaves.append(kind)
            return schema
        may_expire, as_declared = expired.may_expire(kind), self._has_open_rival
        dump = self._dump_by_names

        def guard(value: Any) -> Any:
            """Loads an expired row again, and heeds what a subclass hides."""
            if may_expire:
                _reload(value)
            if type(value) is kind or not isinstance(value, kind):
                return value
            shown = masks.shown_instance(kind, value, dump)
            return _as_declared(shown, kind) if as_declared else shown

        return self.through(guard, schema)


def _with_config(schema: Core) -> Core:
    config = {k: v for k, v in schema.get("config", {}).items() if not k.startswith("ser_json_")}
    return schema | {"config": config | CONFIG}


def _has_classes(schema: Core) -> bool:
    return any(part["type"] in (*_CLASSES, "definition-ref") for part in inside(schema))


def unexpected(value: object) -> Exception:
    """Makes the exception at which a union tries its next option."""
    make = engine.library().PydanticSerializationUnexpectedValue
    error: Exception = make(f"Unexpected `{type(value).__name__}`")
    return error


def _instance_of(kind: Any, value: Any) -> Any:
    if value is not None and not isinstance(value, kind):
        raise unexpected(value)
    return value


def _unless_of(kinds: tuple[type, ...], value: Any) -> Any:
    if isinstance(value, kinds):
        raise unexpected(value)
    return value


def _reload(value: Any) -> None:
    try:
        expired.reload(value)
    except Unfaithful as e:
        raise Misfit(str(e)) from e


def _as_declared(value: Any, declared: Any) -> Any:
    """Copies a subclass's instance, which an open option of a union would take whole."""
    if hasattr(declared, "model_construct"):
        own = {
            name: item for name, item in vars(value).items() if name in masks.fields_of(declared)
        }
        made = declared.model_construct()
        vars(made).clear()
        vars(made).update(own)
        return made
    made = object.__new__(declared)
    for name, item in masks.attributes(value, declared.__dataclass_fields__).items():
        object.__setattr__(made, name, item)
    return made


def _masked(value: Any) -> Any:
    if value is not None and not is_secret(value):
        raise unexpected(value)
    return None if value is None else mask_of(value)


def mask_of(secret: Any) -> str:
    """Gives what pydantic shows for a secret."""
    shown = secret._display()  # noqa: SLF001  subclasses are documented to override it
    return shown.decode() if isinstance(shown, bytes) else str(shown)


def _undrained(value: Any) -> Any:
    """Keeps the items of an iterator in a field. pydantic would drain it, and only then fail."""
    if type(value) is list or not isinstance(value, Iterator):
        return value
    return standins.listed_once(value)


def _as_list(value: Any) -> Any:
    if isinstance(value, Iterator):
        return standins.listed_once(value)
    if isinstance(
        value, tuple | set | frozenset | collections.deque | collections.UserList | range
    ):
        return list(value)
    return value


def _with_offset_in_minutes(value: Any) -> Any:
    """Leaves a time to the host if its offset has seconds, which pydantic would drop."""
    zone = getattr(value, "tzinfo", None)
    if zone is not None and zone is not dt.UTC:
        offset = value.utcoffset()
        if offset and (offset.seconds % 60 or offset.microseconds):
            raise NeedsMsgpack
    return value


def _only_times(value: Any) -> None:
    if type(value) not in (dt.datetime, dt.date, dt.time):
        raise NeedsMsgpack
    _with_offset_in_minutes(value)


def _plain(value: Any) -> tuple[Any, bytes] | None:
    """Has native code find out that a value has no class of its own inside; None if it has one.

    It gives the value with its msgpack, and a copy of it if other threads can run while it's read.
    """
    try:
        return value, ormsgpack.packb(value, None, RUNS_NO_PYTHON)
    except ormsgpack.MsgpackEncodeError:
        pass
    try:
        copied = snapshot(value)
        return copied, ormsgpack.packb(copied, _only_times, _PLAIN_ONLY)
    except (ormsgpack.MsgpackEncodeError, Unencodable):
        return None


def _as_json(value: Any) -> Any:
    plain = _plain(value)
    if plain is None:
        raise NeedsMsgpack
    value, packed = plain
    # pydantic would write the base64 of bytes in the alphabet for URLs.
    may_have_bytes = _BIN8 in packed or _BIN16 in packed or _BIN32 in packed
    return msgspec.to_builtins(value) if may_have_bytes else value
