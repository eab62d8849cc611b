"""Types that pydantic checks. Adapters that use them have imported it; this module doesn't."""

from __future__ import annotations

import contextlib
import datetime as dt
import functools
import operator
import sys
from typing import TYPE_CHECKING, Any, Final, get_args, get_origin

from typing_extensions import override

from snakepit._tools.hints.clashes import Clashes
from snakepit._tools.hints.copies import copier_of, is_hashed_by_identity
from snakepit._tools.hints.coreschema import (
    Core,
    has_own_core_schema,
    has_own_dump,
    inside,
    is_root_model,
)
from snakepit._tools.hints.decoders import Decoders
from snakepit._tools.hints.dumpschema import dump_schema
from snakepit._tools.hints.inapplicable import validator_of
from snakepit._tools.hints.instancefields import InstanceFields, has_made, replaces_check
from snakepit._tools.hints.instanceschema import argument_schema, described
from snakepit._tools.hints.intarrays import IntLists
from snakepit._tools.hints.jsontags import tag_advice
from snakepit._tools.hints.node import (
    Convert,
    Definitions,
    HintError,
    Misfit,
    Node,
    Schema,
    Tried,
    reachable,
    type_name,
)
from snakepit._tools.hints.preparation import Preparation
from snakepit._tools.hints.scalars import KINDS, Anything, Scalar
from snakepit._tools.hints.strictfields import has_strict_part, strictness, with_numbers_as_sent
from snakepit._tools.hints.tensors import with_dtype
from snakepit._tools.hints.unknownkeys import KeysInModel, closed_classes
from snakepit._tools.hints.unquoting import copied
from snakepit._values.annotations import read_signature

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable, Iterator, Mapping


def is_model(kind: Any) -> bool:
    """Reports whether pydantic knows how to check a class."""
    if "pydantic" not in sys.modules:
        return False
    return has_own_core_schema(kind) or "__pydantic_validator__" in vars(kind)


def takes_raw(constraint: Any) -> bool:
    """Reports whether a part of Annotated reads values that don't have the type yet."""
    name = getattr(constraint, "__name__", type(constraint).__name__)
    return name in _RAW or getattr(constraint, "discriminator", None) is not None


_RAW: Final = (
    "BeforeValidator",
    "WrapValidator",
    "PlainValidator",
    "Json",
    "EncodedBytes",
    "Discriminator",
    "UrlConstraints",  # pydantic tests only a URL that it has read itself
)


class Validated(Node):
    """A model, or a type with constraints that only pydantic knows."""

    user_code = True
    _passes_config = False

    def __init__(self, hint: Any, base: Node | None = None, *, raw: bool = False) -> None:
        """Makes it.

        Args:
            hint: the hint.
            base: the type without its constraints; it converts the value before pydantic gets it.
            raw: pydantic gets the value as it was sent.

        Raises:
            HintError: pydantic doesn't know the hint.
        """
        self.hint = hint
        self.kind: Any = get_origin(hint) or hint
        is_class = isinstance(self.kind, type)
        self.name = base.name if base else type_name(self.kind) if is_class else "any"
        self.described = any(getattr(m, "description", None) for m in get_args(hint)[1:])
        self.is_annotated = base is not None
        self.serializes = base is None or any(map(is_serializer, get_args(hint)[1:]))
        """pydantic makes the results, since the class is its own or the hint has a serializer."""
        self.rechecked = base is not None
        self.makes_instance = base is None
        self._base = base
        self._raw = raw
        self._strict = base is not None and bool(strictness(get_args(hint)[1:]))
        self.reads_text = base is not None and _reads_text(get_args(hint)[1:])
        self._adapter = _adapter(hint)
        self._validator = self._adapter
        if base is not None:
            self._validator = validator_of(self._adapter, base, raw=raw)
        accepted = read_signature(self._adapter.validate_python).parameters
        # Results have the names of fields, also of those with an alias.
        self._options = dict.fromkeys({"by_name", "by_alias"} & accepted.keys(), True)
        self._fields: dict[str, Node] = {}
        self._infos: Mapping[str, Any] = {}  # pydantic's FieldInfo, by the field's name
        has_fields = hasattr(self.kind, "__pydantic_fields__") and not is_root_model(self.kind)
        self.may_rename = has_fields and _validates_before(self.kind, "")
        self.drops_keys = has_fields and not self.may_rename
        config = config_of(self.kind)
        self.decides_on_keys = self.may_rename or bool(config.keys() & {"extra", "alias_generator"})
        if config.get("strict") and not hasattr(self.kind, "model_fields"):
            # pydantic would take only an instance of a dataclass. The SDK checks the fields.
            self._options["strict"] = False

    def read_fields(self, read: Callable[[Any], Node]) -> None:
        """Reads the hints of a model's fields."""
        self._infos = self._declared_fields()
        for name, field in self._infos.items():
            with contextlib.suppress(HintError):  # pydantic may know what others don't
                self._fields[name] = with_dtype(read(self._hint_of(field)), field.metadata)
        if is_root_model(self.kind):
            self.reads_text = self.reads_text_at("root")

    def declarations(self) -> list[tuple[str, Any, Node | None]]:
        """Lists each field's name, its FieldInfo, and its hint if that could be read."""
        return [(name, info, self._fields.get(name)) for name, info in self._infos.items()]

    def _hint_of(self, field: Any) -> Any:
        return field.annotation

    def _declared_fields(self) -> Mapping[str, Any]:
        return getattr(self.kind, "__pydantic_fields__", {})

    @override
    def parts(self) -> Iterable[Node]:
        return self._fields.values()

    @override
    def part_at(self, key: object) -> Node | None:
        return self._fields.get(self._field_at(key))

    @override
    def field_keys(self) -> Iterable[object]:
        return self._keys

    @override
    def reads_key(self, key: object) -> bool:
        return key in self._keys or key in self._path_starts

    @override
    def missing_in(self, value: dict[Any, Any]) -> int:
        required = ((name, f) for name, f in self._infos.items() if f.is_required())
        keys = ([name, *(path[0] for path in paths_of(f))] for name, f in required)
        return sum(map(value.keys().isdisjoint, keys))

    @override
    def reads_text_at(self, key: object) -> bool:
        name = self._field_at(key)
        if not name:
            return False
        metadata = self._infos[name].metadata
        return _reads_text(metadata) or _validates_before(self.kind, name)

    @override
    def reads_raw_at(self, key: object) -> bool:
        name = self._field_at(key)
        return self.reads_text_at(key) or (
            bool(name) and replaces_check(self._infos[name].metadata)
        )

    def _field_at(self, key: object) -> str:
        """Gives the name of the field that a caller's key fills; empty if there is none."""
        return self._keys.get(key, "")

    @functools.cached_property
    def _keys(self) -> dict[object, str]:
        """The names of the fields, by the keys that fill them. An alias wins over a name."""
        keys: dict[object, str] = {name: name for name in self._infos}
        for name, field in self._infos.items():
            keys |= {path[0]: name for path in paths_of(field) if len(path) == 1}
        return keys

    @functools.cached_property
    def _path_starts(self) -> set[object]:
        return {path[0] for field in self._infos.values() for path in paths_of(field)}

    @override
    def alternatives(self) -> Iterable[Node]:
        if self._base is not None:
            return (self._base,)
        return self._fields.values() if is_root_model(self.kind) else ()

    @override
    def convert(self, value: Any, tried: Tried) -> Any:
        if self.holds(value):
            return value
        try:
            if self._keys_inside.is_needed:
                self._keys_inside.refuse_unknown(value)
            prepared = self._int_lists.exact(self._for_pydantic(value, tried))
            value = self._instance_fields.made(prepared, tried)
        except Misfit as e:
            raise e.then(self._misfits_beside, e.path, value) from None
        failure = sys.modules["pydantic"].ValidationError
        untouched = _with_own_containers(value) if self._may_spoil_retry else value
        options: Mapping[str, Any] = self._options
        if self._clashes is not None:
            options = self._options | self._clashes.options_for(self, value)
        try:
            return self._validator.validate_python(value, **options)
        except failure as e:
            zoned = _with_zones(untouched, e)
            if zoned is None:
                raise misfit_of(e, value) from None
        try:
            return self._validator.validate_python(zoned, **options)
        except failure as e:
            raise misfit_of(e, value) from None

    def _misfits_beside(self, path: str, value: Any) -> Iterator[Misfit]:
        """Checks a model's other fields, after one has failed before pydantic saw the model."""
        if self._base is not None or type(value) is not dict or not self.drops_keys:
            return
        prepared: dict[Any, Any] = {}
        wrong = set()
        for key, item in value.items():
            if f"{path}.".startswith((f".{key}.", f".{key}[")):
                wrong.add(key)
                continue
            try:
                exact = self._int_lists.exact(self._with_bytes({key: item}, {}))
                prepared |= self._instance_fields.made(exact, {})
            except Misfit as e:
                wrong.add(key)
                yield e
        yield from self._misfits_without({self._field_at(key) for key in wrong}, prepared)

    def _misfits_without(self, fields: set[str], value: dict[Any, Any]) -> Iterator[Misfit]:
        try:
            self._validator.validate_python(value, **self._options)
        except sys.modules["pydantic"].ValidationError as e:
            for error in e.errors(include_url=False, include_context=False, include_input=False):
                if error["loc"] and self._field_at(error["loc"][0]) not in fields:
                    yield _one_misfit(error, value)

    @functools.cached_property
    def _instance_fields(self) -> InstanceFields:
        return InstanceFields(self)

    @functools.cached_property
    def _keys_inside(self) -> KeysInModel:
        return KeysInModel(self if self._base is None or self._raw else Anything())

    @functools.cached_property
    def _int_lists(self) -> IntLists:
        return IntLists(self)

    @functools.cached_property
    def _clashes(self) -> Clashes | None:
        try:
            found = Clashes(core_schema_of(self.hint))
        except sys.modules["pydantic"].PydanticUserError:  # the check itself reports it
            return None
        return found if found.exist and "by_name" in self._options else None

    @functools.cached_property
    def _may_spoil_retry(self) -> bool:
        """The hint has a time, and a validator that can change the value in place."""
        try:
            types = {part["type"] for part in inside(core_schema_of(self.hint))}
        except sys.modules["pydantic"].PydanticUserError:  # the check itself reports it
            return False
        return "datetime" in types and any(kind.startswith("function-") for kind in types)

    def _for_pydantic(self, value: Any, tried: Tried) -> Any:
        """Converts a class's fields, or a value by its type, as far as its constraints allow."""
        return self.unvalidated(value, tried, lambda base, *given: base.convert(*given))

    @override
    def unvalidated(self, value: Any, tried: Tried, convert: Convert) -> Any:
        if self._base is None and is_root_model(self.kind) and "root" in self._strict_fields:
            return self._with_bytes({"root": value}, tried, in_root=True)["root"]
        if self._base is None:
            return self._with_bytes(value, tried) if type(value) is dict else value
        if self._raw and (self.reads_text or not self._has_strict_part):
            return value
        made = convert(self._base, value, tried)
        return with_numbers_as_sent(value, made) if self._strict else made

    def _with_bytes(
        self, value: dict[Any, Any], tried: Tried, *, in_root: bool = False
    ) -> dict[Any, Any]:
        """Converts the fields whose JSON form pydantic reads as something else, or refuses."""
        given = dict(value)
        for key, preparation in self._misread.items():
            if key not in given or self._decoders[self._keys[key]].read(given[key]):
                continue
            try:
                given[key] = preparation.convert(given[key], tried)
            except Misfit as e:
                raise (e if in_root else e.in_field(str(key))) from None
            if self._keys[key] in self._strict_fields:
                given[key] = with_numbers_as_sent(value[key], given[key])
        return given

    @functools.cached_property
    def _has_strict_part(self) -> bool:
        try:
            return has_strict_part(core_schema_of(self.hint))
        except sys.modules["pydantic"].PydanticUserError:  # the check itself reports it
            return False

    @functools.cached_property
    def _strict_fields(self) -> set[str]:
        """The fields that are strict, or have a strict part, and that no validator reads first."""
        found = set()
        for name, node in self._fields.items() if self._has_strict_part else ():
            said = strictness(self._infos[name].metadata)
            is_strict = config_of(self.kind).get("strict") if said is None else said
            parts = (
                n for n in reachable(node, through_validators=True) if isinstance(n, Validated)
            )
            if is_strict or any(part._has_strict_part for part in parts):  # noqa: SLF001  of this class
                found.add(name)
        return {name for name in found if not self.reads_raw_at(name)}

    @functools.cached_property
    def _misread(self) -> dict[object, Preparation]:
        misread = {
            name: Preparation(self._fields[name], passes_config=self._passes_config)
            for name in filter(self._is_misread, self._fields)
        }
        return {key: misread[name] for key, name in self._keys.items() if name in misread}

    @functools.cached_property
    def _decoders(self) -> dict[str, Decoders]:
        takes_hex = config_of(self.kind).get("val_json_bytes") == "hex"
        return {
            name: Decoders(self.kind, name, field.metadata, takes_hex=takes_hex)
            for name, field in self._infos.items()
        }

    def _is_misread(self, name: str) -> bool:
        """Reports whether a field holds a type whose JSON form pydantic doesn't decode."""
        parts = reachable(self._fields[name], through_validators=True)
        is_binary = any(part.hint in (bytes, bytearray, complex) for part in parts)
        return (is_binary or name in self._strict_fields) and not self._is_encoded(name)

    def _is_encoded(self, name: str) -> bool:
        field = self._infos[name]
        return any(map(_decodes, (field.annotation, *field.metadata)))

    @override
    def impossible(self, seen: set[int]) -> Node | None:
        """Finds nothing: pydantic has ways of its own to make a field's value."""
        return None

    @override
    def holds(self, value: object) -> bool:
        return isinstance(self.kind, type) and isinstance(value, self.kind)

    @override
    def schema(self, defs: Definitions) -> Schema:
        if not defs.output:
            found = _with_definitions(self._argument_schema, defs)
            return {"description": self.name} if found is None else found
        if self._base is not None and not self.serializes:
            return self._base.schema(defs)
        if has_own_dump(self.kind):
            return {}
        write = functools.partial(self._result_schema, aliases=defs.aliases)
        return _with_definitions(write, defs) or {}

    def _argument_schema(self, ref_template: str) -> Schema:
        if has_made(self) or closed_classes(self):
            return argument_schema(core_schema_of(self.hint), self, ref_template)
        return dict(self._adapter.json_schema(ref_template=ref_template))

    def _result_schema(self, ref_template: str, *, aliases: bool) -> Schema:
        core = core_schema_of(self.hint)
        if has_made(self):
            core = described(core, self, output=True)
        return dump_schema(core, ref_template, aliases=aliases)


def shared_defaults(root: Node) -> list[str]:
    """Names the fields whose default is data with a hash, which pydantic takes for a constant."""
    nodes = (n for n in reachable(root, through_validators=True) if isinstance(n, Validated))
    return [
        f"{node.kind.__name__}.{name}"
        for node in nodes
        for name, field, _ in node.declarations()
        if is_hashed_by_identity(field.default) and copier_of(field.default) is not None
    ]


def config_of(kind: Any) -> Mapping[str, Any]:
    """Gives pydantic's config of a model, a dataclass or a TypedDict."""
    config = getattr(kind, "model_config", None) or getattr(kind, "__pydantic_config__", None)
    return config if isinstance(config, dict) else {}


def paths_of(field: Any) -> list[list[Any]]:
    """Lists the aliases under which pydantic looks for a field's value, each as a path of keys."""
    alias = field.validation_alias or field.alias
    choices = getattr(alias, "choices", [alias] if alias else [])
    return [getattr(choice, "path", [choice]) for choice in choices]


def _decodes(hint: Any) -> bool:
    """Reports whether a hint has a part such as Base64Bytes, which must be decoded only once."""
    return type(hint).__name__ == "EncodedBytes" or any(map(_decodes, get_args(hint)))


def is_left_to_right(metadata: Iterable[Any]) -> bool:
    """Reports whether a part of Annotated says that a union's first fitting option counts."""
    parts = (part for item in metadata for part in (item, *getattr(item, "metadata", ())))
    return any(getattr(part, "union_mode", None) == "left_to_right" for part in parts)


def _with_definitions(write: Callable[[str], Schema], defs: Definitions) -> Schema | None:
    """Has pydantic write a schema, and moves its definitions to defs; None if that fails."""
    for suffix in ("", "_2", "_3", "_4"):  # two modules may have models of one name
        try:
            schema = write("#/$defs/{model}" + suffix)
        except Exception:  # noqa: BLE001  a field has a type that JSON Schema hasn't
            break
        more = {name + suffix: s for name, s in schema.pop("$defs", {}).items()}
        if all(defs.schemas.get(name, s) == s for name, s in more.items()):
            defs.schemas.update(more)
            return schema
    return None


def core_schema_of(hint: Any) -> Core:
    """Gives pydantic's core schema, also for a model that it builds only at its first use."""
    if not getattr(hint, "__pydantic_complete__", True) and hasattr(hint, "model_rebuild"):
        hint.model_rebuild(raise_errors=False)
    return dict(_adapter(hint).core_schema)


class CheckedAgain(Node):
    """A hint whose validators validate_call runs too, so the function gets their input."""

    def __init__(self, node: Node) -> None:
        self.hint, self.name, self.described = node.hint, node.name, node.described
        self._node = node

    @override
    def alternatives(self) -> Iterable[Node]:
        return (self._node,)

    @override
    def parts(self) -> Iterable[Node]:
        return (self._node,)

    @override
    def convert(self, value: Any, tried: Tried) -> Any:
        node = self._node
        node.convert(copied(value), tried)
        if isinstance(node, Validated) and not any(map(_has_validator, get_args(node.hint)[:1])):
            return node._for_pydantic(value, tried)  # noqa: SLF001  of this module
        return value

    @override
    def schema(self, defs: Definitions) -> Schema:
        return self._node.schema(defs)


def checked_again(node: Node) -> Node:
    """Gives the node for a parameter of validate_call, whose validators must count only once."""
    return CheckedAgain(node) if _has_validator(node.hint) else node


def _has_validator(hint: Any) -> bool:
    name = type(hint).__name__
    is_validator = name.endswith("Validator") or name in ("Json", "EncodedBytes", "EncodedStr")
    return is_validator or any(map(_has_validator, get_args(hint)))


def accepts(hint: Any) -> bool:
    """Reports whether pydantic can check a hint."""
    try:
        _adapter(hint)
    except HintError:
        return False
    return True


_CONFIGS: Final = (
    None,  # models take no other
    {"arbitrary_types_allowed": True},  # the type may be one that only the base knows
    {"arbitrary_types_allowed": True, "regex_engine": "python-re"},  # for a look-ahead, for example
)


def _adapter(hint: Any) -> Any:
    """Makes a TypeAdapter with the first config that works."""
    failures = []
    for config in _CONFIGS:
        try:
            return sys.modules["pydantic"].TypeAdapter(hint, config=config)
        except Exception as e:  # noqa: BLE001  pydantic has many, and hints run code
            failures.append(str(e))
    msg = f"pydantic can't check {hint!r}: {failures[0][:300]}"
    raise HintError(msg)


def _reads_text(metadata: Iterable[Any]) -> bool:
    """Reports whether a hint reads its value as it was sent, and so may parse a text."""
    readers = ("Json", "BeforeValidator", "WrapValidator", "PlainValidator")
    return any(getattr(m, "__name__", type(m).__name__) in readers for m in metadata)


def _validates_before(model: Any, field: str) -> bool:
    """Reports whether a model's code reads a field as it was sent, in either API of pydantic."""
    decorators = getattr(model, "__pydantic_decorators__", None)
    if decorators is None:
        return False
    of_fields = [*decorators.field_validators.values(), *decorators.validators.values()]
    validators = [v for v in of_fields if {field, "*"} & set(v.info.fields)]
    validators += [*decorators.model_validators.values(), *decorators.root_validators.values()]
    has_init = getattr(model, "__pydantic_custom_init__", False)
    return has_init or any(v.info.mode != "after" for v in validators)


def is_serializer(item: object) -> bool:
    """Reports whether a part of Annotated may change how pydantic serializes the value."""
    kind = item if isinstance(item, type) else type(item)
    if kind.__module__.partition(".")[0] != "pydantic":
        return hasattr(kind, "__get_pydantic_core_schema__")
    return "Serialize" in kind.__name__ or kind.__name__.startswith(("Encoded", "GetPydantic"))


_OF_TYPE: Final = ("_type", "_parsing", "literal_error", "enum", "is_instance_of")
"""The ends of pydantic's names for the errors of a value that has another type."""


def misfit_of(e: Any, value: Any) -> Misfit:
    first, *more = e.errors(include_url=False, include_context=False, include_input=False)
    misfit = _one_misfit(first, value)
    misfit.count = f", and {len(more)} more" if more else ""
    misfit.of_type = all(error["type"].endswith(_OF_TYPE) for error in (first, *more))
    return misfit.then(lambda: (_one_misfit(error, value) for error in more))


def _one_misfit(error: Any, value: Any) -> Misfit:
    misfit = Misfit(error["msg"][:500])
    place = _place(error["loc"], value, missing=error["type"] == "missing")
    if error["type"] in ("dict_type", "model_type"):
        misfit.advice = tag_advice(functools.reduce(operator.getitem, place, value))
    for part in reversed(place):
        misfit = misfit.in_item(part) if isinstance(part, int) else misfit.in_field(str(part))
    return misfit


def _with_zones(value: Any, error: Any) -> Any:
    """Reads the times with a zone's name, which results have and pydantic refuses. None if none."""
    errors = error.errors(include_url=False, include_context=False)
    of_times = [found for found in errors if found["type"].startswith("datetime_")]
    root = [_with_own_containers(value) if of_times else value]
    is_changed = False
    for found in of_times:
        text = found["input"]
        if type(text) is not str or not text.endswith("]"):
            continue
        *outer, key = [0, *_place(found["loc"], value, missing=False)]
        holder = functools.reduce(operator.getitem, outer, root)
        with contextlib.suppress(Misfit, TypeError):  # it's no time, or a tuple holds it
            if holder[key] is text:
                holder[key] = Scalar(dt.datetime, KINDS[dt.datetime]).convert(text, {})
                is_changed = True
    return root[0] if is_changed else None


def _with_own_containers(value: Any) -> Any:
    if type(value) is dict:
        return {key: _with_own_containers(item) for key, item in value.items()}
    return list(map(_with_own_containers, value)) if type(value) is list else value


def _place(loc: tuple[Any, ...], value: Any, *, missing: bool) -> list[Any]:
    """Finds the path in the value; pydantic's has the names of a union's types among its parts."""
    path = []
    for i, part in enumerate(loc):
        if _holds(value, part):
            value = value[part]
        elif not missing or i < len(loc) - 1:
            continue
        path.append(part)
    return path


def _holds(value: Any, part: Any) -> bool:
    if isinstance(value, dict):
        return part in value
    return isinstance(value, list | tuple) and isinstance(part, int) and part < len(value)
