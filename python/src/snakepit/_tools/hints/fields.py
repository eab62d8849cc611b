"""The fields of classes: dataclasses, msgspec's structs, attrs, TypedDict and NamedTuple."""

from __future__ import annotations

import dataclasses
import sys
import typing
from typing import TYPE_CHECKING, Any, Final, TypeVar, get_args, get_origin

import msgspec
import typing_extensions

from snakepit._tools.hints import initializers, names
from snakepit._tools.hints.copies import copier_of
from snakepit._tools.hints.declarations import MISSING, Declaration, declared, is_declaration
from snakepit._tools.hints.node import HintError, Node
from snakepit._values.annotations import read_annotations

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable, Iterator, Mapping


class Field(msgspec.Struct):
    """A field of a class."""

    name: str
    key: str
    """As it's named in a map."""
    node: Node
    default: Any = MISSING
    required: bool = True
    declaration: Declaration | None = None
    """What a pydantic Field says of its default or aliases, which the class itself doesn't know."""

    @property
    def aliases(self) -> tuple[str, ...]:
        """The names that callers may use besides key."""
        return () if self.declaration is None else self.declaration.aliases


def is_record(kind: Any) -> bool:
    """Reports whether a class is one whose fields are known."""
    return (
        issubclass(kind, msgspec.Struct)
        or dataclasses.is_dataclass(kind)
        or hasattr(kind, "__attrs_attrs__")
        or typing_extensions.is_typeddict(kind)
        or (issubclass(kind, tuple) and hasattr(kind, "_fields"))
    )


def extra_items_of(kind: Any) -> Any:
    """Gives the hint of a TypedDict's ``extra_items``; MISSING if it takes no other keys."""
    nothing = getattr(typing_extensions, "NoExtraItems", None), None, typing_extensions.Never
    hint = vars(kind).get("__extra_items__") if typing_extensions.is_typeddict(kind) else None
    if hint in nothing:
        bases = (get_origin(base) or base for base in vars(kind).get("__orig_bases__", ()))
        inherited = (extra_items_of(b) for b in bases if typing_extensions.is_typeddict(b))
        return next((found for found in inherited if found is not MISSING), MISSING)
    return hint


def read_fields(
    hint: Any,
    read: Callable[[Any], Node],
    local_names: Mapping[str, Any],
    ignore: Callable[[str], None],
    unchecked: Callable[[str], None],
) -> Iterator[Field]:
    """Gives the fields of a class.

    Args:
        hint: the class, or a generic one with its arguments.
        read: reads the hint of a field.
        local_names: further names that its hints may use.
        ignore: is called for each part of a field that is left out.
        unchecked: is called instead if that part is a constraint.

    Raises:
        HintError: a name in a hint is unknown.
    """
    kind: Any = get_origin(hint) or hint
    try:
        hints = field_hints(hint, local_names, ignore)
        hints |= inherited_keys(hint, lambda base: field_hints(base, local_names, lambda _: None))
    except names.ERRORS as e:
        msg = f"the hints of {kind.__name__} can't be resolved: {e}"
        raise HintError(msg) from None
    parameters = initializers.parameter_names(kind)
    init_vars = list(_init_vars(kind, hints))
    for name, key, default, required in (*listed(kind, hints), *init_vars):
        written = hints.get(name, Any)
        is_init_var = _is_init_var(written)
        if is_init_var:
            written = _inside_init_var(written, hint, local_names, ignore)
        shown = MISSING if required else default
        found = declared(unwrapped(written), shown)
        for why in filter(None, (*found.ignored, found.refusal)):
            ignore(f"the field {name}: {why}")
        for why in filter(None, (*found.unchecked, _unread_metadata(kind, name))):
            unchecked(f"the field {name}: {why}")
        if not required and parameters.get(name, name) != name:
            ignore(f"the alias {parameters[name]} of attrs; callers name that field {name}")
        try:
            node = read(found.hint)
        except HintError as e:
            if not is_init_var:
                raise
            ignore(f"the field {name}: {e}")
            continue
        has_default = not found.required and found.default is not None
        if has_default and not required and typing_extensions.is_typeddict(kind):
            ignore(f"the default of the optional key {name}; make the key required to get it")
        copier = copier_of(shown) if found.plain and _shares_default(kind, name) else None
        if copier is not None and not required:
            yield Field(name, key, node, shown, required, Declaration(Any, shown, copier))
        elif found.plain:
            yield Field(name, key, node, shown, required)
        elif not required and not is_declaration(default):  # the class's own default counts
            yield Field(name, key, node, shown, required, Declaration(Any, aliases=found.aliases))
        else:
            yield Field(name, key, node, found.default, found.required, found)


def _shares_default(kind: Any, name: str) -> bool:
    """Reports whether a class gives each instance the same object for a field without a value."""
    if issubclass(kind, msgspec.Struct):
        found = next(f for f in msgspec.structs.fields(kind) if f.name == name)
        return found.default is not msgspec.NODEFAULT
    if dataclasses.is_dataclass(kind):
        default = kind.__dataclass_fields__[name].default
        return default is not dataclasses.MISSING and not hasattr(type(default), "__set__")
    if hasattr(kind, "__attrs_attrs__"):
        return not hasattr(getattr(kind.__attrs_attrs__, name).default, "factory")
    return True


def _unread_metadata(kind: Any, name: str) -> str:
    """Names what pydantic would read of ``dataclasses.field(metadata=…)``; empty if nothing."""
    metadata = getattr(getattr(kind, "__dataclass_fields__", {}).get(name), "metadata", ())
    known = ("gt", "ge", "lt", "le", "multiple_of", "min_length", "max_length", "pattern", "alias")
    unread = ", ".join(key for key in (*known, "exclude") if key in metadata)
    return f"{unread} in its metadata; write pydantic's Field instead" if unread else ""


def _is_init_var(hint: Any) -> bool:
    return hint is dataclasses.InitVar or isinstance(hint, dataclasses.InitVar)


def _init_vars(kind: Any, hints: Mapping[str, Any]) -> Iterator[tuple[str, str, Any, bool]]:
    """Lists what only __init__ takes, as listed does the fields. No result has these."""
    for name, d in getattr(kind, "__dataclass_fields__", {}).items():
        if d.init and _is_init_var(hints.get(name)):
            yield name, name, d.default, d.default is dataclasses.MISSING


def _inside_init_var(
    init_var: Any, owner: Any, local_names: Mapping[str, Any], unknown: Callable[[str], None]
) -> Any:
    """Gives an InitVar's type, in which typing resolves neither names nor type variables."""
    kind: Any = get_origin(owner) or owner
    module = getattr(sys.modules.get(kind.__module__), "__dict__", {})
    scope = names.Names(module, {}, {kind.__name__: kind, **local_names})
    try:
        inside = scope.resolve(getattr(init_var, "type", Any), unknown, lenient=True)
    except names.ERRORS as e:
        unknown(str(e))
        return Any
    variables = getattr(kind, "__parameters__", ())
    return substitute(inside, dict(zip(variables, get_args(owner), strict=False)))


def listed(kind: Any, hints: Mapping[str, Any]) -> Iterable[tuple[str, str, Any, bool]]:
    """Lists name, key, default, and whether it's required, of each field that callers may give."""
    if issubclass(kind, msgspec.Struct):
        for s in msgspec.structs.fields(kind):
            yield s.name, s.encode_name, _shown(s.default, s.default_factory), s.required
    elif dataclasses.is_dataclass(kind):
        for d in dataclasses.fields(kind):
            if d.init:
                required = d.default is d.default_factory is dataclasses.MISSING
                yield d.name, d.name, _shown(d.default, d.default_factory), required
    elif hasattr(kind, "__attrs_attrs__"):
        for a in kind.__attrs_attrs__:
            if a.init:
                factory = getattr(a.default, "factory", None)
                required = getattr(a.default, "name", "") == "NOTHING"
                yield a.name, a.name, _shown(MISSING if factory else a.default, factory), required
    elif typing_extensions.is_typeddict(kind):
        for name in hints:
            is_listed = name in kind.__required_keys__
            yield name, name, MISSING, _is_required(hints[name], listed=is_listed)
    else:
        for name in kind._fields:
            default = kind._field_defaults.get(name, MISSING)
            yield name, name, default, default is MISSING


def _is_required(hint: Any, *, listed: bool) -> bool:
    """Reads a key's own qualifier, which __required_keys__ misses in a postponed annotation."""
    while (origin := get_origin(hint)) in (*_QUALIFIERS, typing.Annotated):
        if origin in (typing_extensions.Required, typing_extensions.NotRequired):
            return origin is typing_extensions.Required
        hint = get_args(hint)[0]
    return listed


def _shown(default: Any, factory: Any) -> Any:
    """Gives the default that the schema names."""
    return factory() if factory in (list, dict, set) else default


_QUALIFIERS: Final = (
    typing.Final,
    typing_extensions.Required,
    typing_extensions.NotRequired,
    typing_extensions.ReadOnly,
)


def unwrapped(hint: Any) -> Any:
    """Takes away what says something about a field, not about its values."""
    while get_origin(hint) in _QUALIFIERS:
        (hint,) = get_args(hint)
    if get_origin(hint) is typing.Annotated and get_origin(get_args(hint)[0]) in _QUALIFIERS:
        inner, *metadata = get_args(hint)
        return typing.Annotated[(unwrapped(inner), *metadata)]
    return hint


def field_hints(
    hint: Any,
    local_names: Mapping[str, Any],
    unknown: Callable[[str], None],
    *,
    lenient: bool = False,
) -> dict[str, Any]:
    """Gives the hints of a class's fields, with the arguments of a generic one put in.

    unknown and lenient are as for Names.resolve.
    """
    kind: Any = get_origin(hint) or hint
    try:
        resolved = typing_extensions.get_type_hints(kind, include_extras=True)
    except NameError:
        resolved = _hints_with_more_names(kind, local_names, unknown, lenient=lenient)
    found = dict(resolved)
    _put_in(kind, get_args(hint), resolved, found)
    return found


def inherited_keys(hint: Any, hints_of: Callable[[Any], dict[str, Any]]) -> dict[str, Any]:
    """Gives the hints that a TypedDict has from its bases, with the types that it gives those.

    field_hints leaves their variables open.
    """
    kind: Any = get_origin(hint) or hint
    values = dict(zip(getattr(kind, "__parameters__", ()), get_args(hint), strict=False))
    found: dict[str, Any] = {}
    for base in vars(kind).get("__orig_bases__", ()):
        origin = get_origin(base) or base
        if typing_extensions.is_typeddict(origin):
            given = substitute(base, values)
            hints = hints_of(given) | inherited_keys(given, hints_of)
            own = read_annotations(kind)
            same = (n for n, h in read_annotations(origin).items() if own[n] == h)
            found |= {name: hints[name] for name in same}
    return found


def _hints_with_more_names(
    kind: type, local_names: Mapping[str, Any], unknown: Callable[[str], None], *, lenient: bool
) -> dict[str, Any]:
    """Resolves hints that name local classes, or what only type checkers import."""
    resolved = {}
    for base in reversed(kind.__mro__):
        variables = {t.__name__: t for t in vars(base).get("__type_params__", ())}
        others = {base.__name__: base, **local_names, **vars(base)}
        scopes: dict[str, names.Names] = {}
        for name, written in read_annotations(base).items():
            # A TypedDict has the keys of its bases, which other modules may have written.
            home = getattr(written, "__forward_module__", None) or base.__module__
            module = getattr(sys.modules.get(home), "__dict__", {})
            fallback = getattr(sys.modules.get(base.__module__), "__dict__", {}) | others
            scope = scopes.setdefault(home, names.Names(module, variables, fallback))
            resolved[name] = scope.resolve(written, unknown, lenient=lenient)
    return resolved


def _put_in(
    kind: Any, arguments: tuple[Any, ...], resolved: dict[str, Any], found: dict[str, Any]
) -> None:
    parameters = getattr(kind, "__parameters__", ())
    values = dict(zip(parameters, arguments, strict=False))
    for base in vars(kind).get("__orig_bases__", kind.__bases__):
        origin = get_origin(base) or base
        if isinstance(origin, type) and origin not in (object, typing.Generic):
            _put_in(origin, tuple(substitute(a, values) for a in get_args(base)), resolved, found)
    for name in read_annotations(kind):
        if name in resolved:
            found[name] = substitute(resolved[name], values)


def substitute(hint: Any, values: dict[Any, Any]) -> Any:
    """Puts types in the place of type variables."""
    if isinstance(hint, TypeVar):
        return values.get(hint, hint)
    parameters = getattr(hint, "__parameters__", ())
    if isinstance(hint, type) or not parameters:
        return hint
    return hint[tuple(values.get(p, p) for p in parameters)]
