"""Types that pydantic checks. Adapters that use them have imported it; this module doesn't."""

from __future__ import annotations

import contextlib
import functools
import sys
from typing import TYPE_CHECKING, Any, Final, get_args, get_origin

import typing_extensions
from typing_extensions import override

from snakepit._tools.hints.classes import Made
from snakepit._tools.hints.copies import copier_of, is_hashed_by_identity
from snakepit._tools.hints.coreschema import (
    Core,
    has_own_core_schema,
    has_own_dump,
    is_root_model,
    with_children,
)
from snakepit._tools.hints.dumpschema import dump_schema
from snakepit._tools.hints.inapplicable import guarded
from snakepit._tools.hints.instanceschema import (
    argument_schema,
    closed_classes,
    described,
    has_made,
    replaces_check,
)
from snakepit._tools.hints.node import Definitions, HintError, Node, Schema, reachable, type_name
from snakepit._tools.hints.tensors import with_dtype

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable, Mapping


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

    def __init__(self, hint: Any, base: Node | None = None) -> None:
        """Makes it.

        Args:
            hint: the hint.
            base: the type without its constraints.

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
        self._base = base
        metadata = get_args(hint)[1:] if base is not None else ()
        self._raw = any(map(takes_raw, metadata))
        self._strict = is_strict_in(metadata)
        self.is_marked = any(map(decides_type, metadata))
        """A marker gets the value as it was sent, if the type itself can't convert it."""
        # A marker class for a foreign type mostly parses the text itself.
        has_class = any(isinstance(m, type) and decides_type(m) for m in metadata)
        self.parses_itself = has_class and isinstance(base, Made)
        self.reads_text = _reads_text(metadata)
        self._adapter = _adapter(hint)
        self._fields: dict[str, Node] = {}
        self._infos: Mapping[str, Any] = {}  # pydantic's FieldInfo, by the field's name
        has_fields = hasattr(self.kind, "__pydantic_fields__") and not is_root_model(self.kind)
        self.may_rename = has_fields and _validates_before(self.kind, "")
        self.drops_keys = has_fields and not self.may_rename
        config = config_of(self.kind)
        self.decides_on_keys = self.may_rename or bool(config.keys() & {"extra", "alias_generator"})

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
        return {*self._keys, *(path[0] for f in self._infos.values() for path in paths_of(f))}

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

    @override
    def alternatives(self) -> Iterable[Node]:
        if self._base is not None:
            return (self._base,)
        return self._fields.values() if is_root_model(self.kind) else ()

    def converting_base(self) -> Node | None:
        """Gives the type of an Annotated hint, if the SDK converts a value before pydantic sees it.

        It doesn't if pydantic reads the value as it was sent, or would run a validator again.
        """
        if self._base is None or self._raw or self._strict or has_validators(self._base):
            return None
        return self._base

    def core_schema(self) -> Core:
        """Gives the schema by which pydantic validates and serializes the hint."""
        schema = core_schema_of(self.hint)
        return schema if self._base is None else guarded(schema, self._base, raw=self._raw)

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


def has_validators(node: Node) -> bool:
    """Reports whether pydantic's check of a value that node has made would repeat a validator."""
    left, seen = [node], set()
    while left:
        node = left.pop()
        is_typed_dict = typing_extensions.is_typeddict(getattr(node, "kind", None))
        if isinstance(node, Validated) and (node.is_annotated or is_typed_dict):
            return True
        # pydantic takes an instance without a look at its fields.
        is_instance = (node.drops_keys or node.may_rename) and node.name != "array"
        if id(node) not in seen and (is_typed_dict or not is_instance):
            seen.add(id(node))
            left += node.parts()
    return False


def is_strict_in(metadata: Iterable[Any]) -> bool:
    """Reports whether the parts of an Annotated hint or a Field ask for the strict mode."""
    parts = (part for item in metadata for part in (item, *getattr(item, "metadata", ())))
    said = [part.strict for part in parts if type(getattr(part, "strict", None)) is bool]
    return bool(said and said[-1])


def decides_type(item: object) -> bool:
    """Reports whether a part of Annotated may take values that the hint's type refuses."""
    kind = item if isinstance(item, type) else type(item)
    if kind.__module__.partition(".")[0] in ("pydantic", "snakepit"):
        return kind.__name__ in ("SkipValidation", "GetPydanticSchema", "ValidateAs")
    return hasattr(kind, "__get_pydantic_core_schema__")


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
    adapter = _adapter(hint)
    schema = dict(adapter.core_schema)
    return _with_pythons_patterns(schema) if adapter._config is _CONFIGS[-1] else schema  # noqa: SLF001


def _with_pythons_patterns(schema: Core) -> Core:
    """Writes the adapter's regex_engine into its schema, which is compiled without that adapter."""
    if schema["type"] == "model":
        return schema
    made = with_children(schema, _with_pythons_patterns)
    return made | {"regex_engine": "python-re"} if "pattern" in schema else made


class CheckedAgain(Node):
    """A hint whose validators validate_call runs too, so the function gets their input."""

    def __init__(self, node: Node) -> None:
        self.hint, self.name, self.described = node.hint, node.name, node.described
        self.inner = node

    @override
    def alternatives(self) -> Iterable[Node]:
        return (self.inner,)

    @override
    def parts(self) -> Iterable[Node]:
        return (self.inner,)

    @override
    def schema(self, defs: Definitions) -> Schema:
        return self.inner.schema(defs)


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
