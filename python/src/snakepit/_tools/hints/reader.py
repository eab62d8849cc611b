"""Reads type hints into nodes."""

from __future__ import annotations

import array
import collections.abc
import enum
import numbers
import sys
import types
import typing
from typing import Annotated, Any, Final, Literal, NewType, TypeVar, get_args, get_origin

import msgspec
import typing_extensions
from typing_extensions import override

from snakepit import errors
from snakepit._tools.hints import (
    arrays,
    choices,
    classes,
    configured,
    constraints,
    containers,
    fields,
    frames,
    media,
    models,
    records,
    tensors,
)
from snakepit._tools.hints.coreschema import has_own_core_schema
from snakepit._tools.hints.declarations import MISSING
from snakepit._tools.hints.node import (
    Definitions,
    HintError,
    Node,
    Schema,
    reachable,
)
from snakepit._tools.hints.scalars import KINDS, Anything, Scalar
from snakepit._tools.hints.unions import OneOf

_UNIONS: Final[tuple[Any, ...]] = (typing.Union, type(int | str))
_ALIASES: Final = tuple(
    {
        getattr(typing, "TypeAliasType", typing_extensions.TypeAliasType),
        typing_extensions.TypeAliasType,
    }
)


class Alias(Node):
    """A type alias that refers to itself, as that of JSON does."""

    def __init__(self, hint: Any) -> None:
        self.hint = hint
        self.name = str(hint)
        self.target: Node = Anything()

    @override
    def parts(self) -> tuple[Node, ...]:
        return (self.target,)

    @override
    def alternatives(self) -> tuple[Node, ...]:
        return (self.target,)

    @override
    def schema(self, defs: Definitions) -> Schema:
        return defs.refer(self, self.name, "", lambda: self.target.schema(defs))


class Reader:
    """Reads the hints of one tool."""

    def __init__(
        self, local_names: dict[str, Any] | None = None, *, is_closed: bool = False
    ) -> None:
        """Makes it.

        Args:
            local_names: the classes of the functions around the tool, for postponed hints.
            is_closed: classes with fields refuse unknown keys, as those of arguments do.
        """
        self._local_names = local_names or {}
        self._is_closed = is_closed
        self._known: dict[Any, Node] = {}
        """Classes and aliases, which may refer to themselves."""
        self._ignored: list[str] = []
        self.unchecked: list[str] = []
        """The constraints and validators in the hints so far that can't be applied."""

    def take_ignored(self) -> list[str]:
        """Says which other parts of the hints that were read since the last time are left out."""
        ignored, self._ignored = self._ignored, []
        return ignored

    def read(self, hint: Any) -> Node:
        """Reads a hint.

        Raises:
            HintError: values can't be checked against it.
        """
        hint = fields.unwrapped(hint)
        if hint is None:
            hint = type(None)
        if hint in (Any, object):
            return Anything(hint)
        if isinstance(hint, type) and hint in KINDS:
            return Scalar(hint, KINDS[hint])
        origin = get_origin(hint)
        if origin is Annotated:
            return self._annotated(hint)
        if origin in _UNIONS:
            return self._union(hint)
        if origin is Literal:
            return _literal(hint)
        if isinstance(origin or hint, _ALIASES) and not arrays.is_array_like(hint):
            return self._alias(hint)
        if arrays.is_array_like(hint):
            return arrays.NumpyArray(hint, None)
        if isinstance(hint, type) or origin is not None:
            return self._class(hint, origin or hint)
        return self._special(hint)

    def _special(self, hint: Any) -> Node:
        """Reads what typing has besides classes."""
        if isinstance(hint, NewType):
            return self.read(hint.__supertype__)
        if isinstance(hint, TypeVar):
            if hint.__constraints__:
                return self.read(typing.Union[hint.__constraints__])  # noqa: UP007
            return Anything() if hint.__bound__ is None else self.read(hint.__bound__)
        if hint in (typing.LiteralString, typing_extensions.LiteralString):
            return Scalar(str, KINDS[str])
        return self._no_type(hint)

    def _no_type(self, hint: Any) -> Node:
        """Reads a hint that has a name and is no class, such as ``any`` or ``numpy.array``."""
        refusal = classes.refused(hint)
        if not hasattr(get_origin(hint) or hint, "__qualname__"):
            raise refusal
        self._ignored.append(str(refusal))
        return Anything()

    def _annotated(self, hint: Any) -> Node:
        inner, *metadata = get_args(hint)
        if get_origin(inner) in _UNIONS and _options_for_urls(inner, metadata):
            return self.read(_with_url_constraints_inside(inner, metadata))
        metadata = [m for m in metadata if not containers.is_omission(m)]
        base = tensors.with_dtype(self.read(inner), metadata)
        if isinstance(base, OneOf) and models.is_left_to_right(metadata):
            base = base.in_order()
        extra = constraints.read_extra(metadata, base, self.unchecked.append)
        if extra.pydantic:
            base = self._with_own_limits(inner, metadata, base)
            if any(map(models.takes_raw, metadata)):
                inside = [node.hint for node in reachable(base)]
                self._note_passed_over([inner, *inside], f"this `{base.name}`")
            try:
                return _validated(inner, metadata, base)
            except HintError as e:
                self.unchecked.append(str(e))
            if kept := list(filter(models.is_serializer, metadata)):  # they may mask a result
                return _validated(inner, kept, base)
        return constraints.Constrained(hint, base, extra) if extra != constraints.Extra() else base

    def _note_passed_over(self, hints: list[Any], where: str) -> None:
        """Notes the constraints in hints that pydantic checks alone."""
        if any(map(constraints.has_passed_over, hints)):
            self.unchecked.append(
                f"pydantic alone checks {where}, and doesn't know the msgspec.Meta or Timezone "
                "inside it; write pydantic's Field or AwareDatetime instead"
            )

    def _with_own_limits(self, inner: Any, metadata: list[Any], base: Node) -> Node:
        """Gives the type the constraints that pydantic passes over, to be checked before it."""
        limits = list(filter(constraints.has_passed_over, metadata))
        if not limits:
            return base
        last = max(i for i, part in enumerate(metadata) if part is limits[-1])
        is_first = not any(map(_is_validator, metadata[:last]))
        if not is_first or any(map(_checks_another_value, metadata)):
            self._note_passed_over(limits, f"this `{base.name}`")
            return base
        extra = constraints.read_extra(limits, base, lambda _: None)  # it's noted
        try:
            return constraints.Constrained(Annotated[(inner, *limits)], base, extra)
        except HintError as e:
            self.unchecked.append(str(e))
            return base

    def _union(self, hint: Any) -> Node:
        options = [a for a in get_args(hint) if a is not msgspec.UnsetType]
        nodes: list[Node] = []
        if arrays.is_array_like(hint):
            options = [a for a in options if a is type(None)]
            nodes.append(arrays.NumpyArray(hint, None))
        nodes += [self.read(a) for a in options]
        return nodes[0] if len(nodes) == 1 else OneOf(hint, nodes)

    def _alias(self, hint: Any) -> Node:
        if (known := self._known.get(_key(hint))) is not None:
            return known
        alias = self._known[_key(hint)] = Alias(hint)
        alias.target = self.read(_target_of(hint))
        return alias if alias in reachable(alias.target) else alias.target

    def _class(self, hint: Any, kind: Any) -> Node:
        if (known := self._known.get(_key(hint))) is not None:
            return known
        np = arrays.numpy()
        if np is not None and isinstance(kind, type) and issubclass(kind, (np.ndarray, np.generic)):
            if issubclass(kind, np.generic):
                return arrays.NumpyScalar(hint)
            return arrays.NumpyArray(hint, kind, arrays.scalar_of(hint))
        if not isinstance(kind, type):
            return self._no_type(hint)
        if frames.library(kind) is not None:
            return frames.Frame(hint)
        if models.is_model(kind):
            try:
                model = self._known[_key(hint)] = models.Validated(hint)
                for name, field in getattr(kind, "__pydantic_fields__", {}).items():
                    self._note_passed_over([field.annotation, *field.metadata], f"the field {name}")
            except HintError as e:  # a library that pydantic needs for it is missing, for example
                return classes.Impossible(hint, str(e))
            model.read_fields(self.read)
            return model
        if has_own_core_schema(kind) and "pydantic_core" in sys.modules:
            self.unchecked.append(f"the schema of {kind.__name__}; import pydantic in the adapter")
        elif hasattr(kind, "__get_validators__"):
            self.unchecked.append(f"the validators of {kind.__name__}, which are for pydantic 1")
        if fields.is_record(kind):
            return self._configured(hint, kind) or self._record(hint)
        return media.node_of(hint, kind) or self._container(hint, kind) or self._other(hint, kind)

    def _configured(self, hint: Any, kind: Any) -> Node | None:
        """Reads a dataclass or a TypedDict that has pydantic's config or decorators."""
        if not configured.is_configured(kind):
            return None
        try:
            node = configured.Configured(hint, self._local_names)
        except HintError as e:
            self.unchecked.append(f"the config and the decorators of {kind.__name__}, since {e}")
            return None
        node.is_closed = self._is_closed and not node.decides_on_keys
        self._remember(hint, node)
        node.read_fields(self.read)
        self._note_passed_over(node.left_to_pydantic(), f"the fields of {kind.__name__}")
        return node

    def _record(self, hint: Any) -> Node:
        others = fields.extra_items_of(get_origin(hint) or hint)
        record = records.Record(hint, is_closed=self._is_closed and others is MISSING)
        self._remember(hint, record)
        notes = self._ignored.append, self.unchecked.append
        record.fields.extend(fields.read_fields(hint, self.read, self._local_names, *notes))
        record.others = None if others is MISSING else self.read(others)
        return record

    def _remember(self, hint: Any, node: Node) -> None:
        """Notes the node of a class before its fields are read, since they may refer to it."""
        self._known[_key(hint)] = node

    def _container(self, hint: Any, kind: Any) -> Node | None:
        arguments = get_args(hint)
        if kind is tuple and (arguments or hint is not tuple) and arguments[1:] != (...,):
            return containers.FixedTuple(hint, [self.read(a) for a in arguments])
        if kind in containers.SEQUENCES or kind in containers.LOOSE:
            item = self.read(arguments[0]) if arguments else Anything()
            return containers.Sequence(hint, kind, item)
        if kind is collections.Counter:
            arguments = (*(arguments or (Any,)), int)
        if kind in containers.MAPS:
            key, value = arguments or (Any, Any)
            return containers.Map(hint, kind, self.read(key), self.read(value))
        return None

    def _typed_base(self, hint: Any, kind: Any) -> Any:
        """Gives the ``list[User]`` of ``class Users(list[User])``; None without such a base."""
        given = dict(zip(getattr(kind, "__parameters__", ()), get_args(hint), strict=False))
        for base in filter(get_args, getattr(kind, "__orig_bases__", ())):
            if get_origin(base) in containers.SEQUENCES or get_origin(base) in containers.MAPS:
                own = dict(zip(getattr(base, "__parameters__", ()), get_args(hint), strict=False))
                return _resolved(fields.substitute(base, given or own), kind.__module__)
        return None

    def _other(self, hint: Any, kind: Any) -> Node:
        if issubclass(kind, enum.Flag):
            return choices.Flags(hint)
        if issubclass(kind, enum.Enum):
            return _enum(kind)
        if kind is range:
            return containers.Range()
        if kind is array.array:
            return containers.PlainArray()
        if classes.arrives(kind):
            return classes.Instance(hint)
        if (found := classes.from_base(kind)) is not None:
            made = self._known[_key(hint)] = Alias(hint)  # its items may be of this class again
            plain = self.read(self._typed_base(hint, kind) or found[0])
            made.target = classes.Made(hint, plain, found[1])
            self._known[_key(hint)] = made.target
            return made.target
        if (make := classes.from_text(kind, hint)) is not None:
            is_number = issubclass(kind, numbers.Number)
            base = self.read(int | float | str) if is_number else Scalar(str, KINDS[str])
            return classes.Made(hint, base, make)
        return classes.Impossible(hint)


def unaliased(hint: Any) -> Any:
    """Gives what a ``type`` statement stands for, and any other hint as it is."""
    for _ in range(16):  # an alias may stand for itself
        alias = get_origin(hint) or hint
        if not isinstance(alias, _ALIASES):
            break
        try:
            hint = _target_of(hint)
        except HintError:
            break
    return hint


def _target_of(hint: Any) -> Any:
    plain = get_origin(hint) or hint
    try:
        value = _resolved(plain.__value__, plain.__module__)
    except NameError as e:  # a type statement is evaluated only now
        msg = f"{e} in {hint!r}; a type statement needs its names at run time"
        raise HintError(msg) from None
    parameters = getattr(plain, "__type_params__", ())
    return fields.substitute(value, dict(zip(parameters, get_args(hint), strict=False)))


def _is_validator(part: object) -> bool:
    return type(part).__name__.endswith("Validator")


def _checks_another_value(part: object) -> bool:
    """Reports whether a part of Annotated has pydantic check another value than the type makes."""
    strips = bool(getattr(part, "strip_whitespace", None))
    return strips or models.takes_raw(part) or models.decides_type(part)


def _is_for_urls(constraint: object) -> bool:
    return type(constraint).__name__ == "UrlConstraints"


def _options_for_urls(union: Any, metadata: list[Any]) -> list[Any]:
    """Gives the options of a union for which pydantic takes the UrlConstraints of its metadata."""
    for_urls = list(filter(_is_for_urls, metadata))
    present = [o for o in get_args(union) if o not in (type(None), msgspec.UnsetType)]
    return [o for o in present if for_urls and models.accepts(Annotated[(o, *for_urls)])]


def _with_url_constraints_inside(union: Any, metadata: list[Any]) -> Any:
    """Moves UrlConstraints to the options of a union, since pydantic refuses them on the whole."""
    moved = list(filter(_is_for_urls, metadata))
    others = [item for item in metadata if not _is_for_urls(item)]
    urls = _options_for_urls(union, metadata)
    options = [Annotated[(o, *moved)] if o in urls else o for o in get_args(union)]
    inner: Any = typing.Union[tuple(options)]  # noqa: UP007
    return Annotated[(inner, *others)] if others else inner


def _validated(inner: Any, metadata: list[Any], base: Node) -> Node:
    """Makes the node of an Annotated hint that pydantic checks."""
    return models.Validated(Annotated[(inner, *metadata)], base)


def _resolved(hint: Any, module: str | None) -> Any:
    """Puts the types in the place of their names in quotes."""
    holder = types.SimpleNamespace(__annotations__={"value": hint})
    names = vars(sys.modules[module]) if module in sys.modules else {}
    try:
        return typing_extensions.get_type_hints(holder, names, include_extras=True)["value"]
    except NameError as e:
        msg = f"{e} in {hint!r}"
        raise HintError(msg) from None


def _key(hint: Any) -> Any:
    """Gives what a hint is known by; an Annotated one may hold what can't be hashed."""
    try:
        hash(hint)
    except TypeError:
        return id(hint)
    return hint


def _literal(hint: Any) -> Node:
    options = [(v, v) for v in get_args(hint)]
    try:
        return choices.Choice(hint, options)
    except errors.InvalidResultError as e:
        msg = f"a value of {hint!r} can't travel: {e.message}"
        raise HintError(msg) from None


def _enum(kind: Any) -> Node:
    options = [(member.value, member) for member in kind]
    try:
        return choices.Choice(kind, options)
    except errors.InvalidResultError:
        return classes.Impossible(kind)
