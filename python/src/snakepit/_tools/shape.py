"""What a function takes and gives, seen through its decorators."""

from __future__ import annotations

import functools
import inspect
import itertools
import typing
from dataclasses import dataclass, field, replace
from inspect import Parameter
from types import FunctionType, MethodType
from typing import TYPE_CHECKING, Any, Final, get_args, get_origin

import typing_extensions

from snakepit._api import layers
from snakepit._api.origin import local_names
from snakepit._api.tool import DefinitionError
from snakepit._tools.hints import MISSING, declared, fields, names
from snakepit._tools.signature import LEFT_OUT
from snakepit._values.annotations import read_annotations, read_signature

if TYPE_CHECKING:
    from collections.abc import Container, Mapping

_BY_PLACE: Final = (Parameter.POSITIONAL_ONLY, Parameter.POSITIONAL_OR_KEYWORD)
_VARIADIC: Final = (Parameter.VAR_POSITIONAL, Parameter.VAR_KEYWORD)


class UnsafeToolError(DefinitionError):
    """A tool would run without a check of its author. That keeps the adapter from starting."""


@dataclass(frozen=True, slots=True)
class Shape:
    """The parameters and hints of a function, and how it must be called."""

    parameters: dict[str, Parameter]
    """Without those that are bound already, such as self."""
    hints: dict[str, Any]
    """By parameter, and under "return"."""
    doc: str | None
    module: str
    is_async: bool | None
    """None if no layer decides it, which leaves it to the hint of the result."""
    yields: bool
    unresolved: list[tuple[str, str]] = field(default_factory=list[tuple[str, str]])
    """The hints of which a part has become Any, each with the reason."""
    is_wrapped: bool = False
    by_place: tuple[str, ...] = ()
    """The parameters that a wrapper takes only by their place."""
    left_out: frozenset[str] = frozenset()
    """The parameters that a wrapper gets only if the caller has given them: it may fill them."""
    validates: bool = False
    """pydantic's validate_call checks the arguments again."""
    names: dict[str, Any] = field(default_factory=dict[str, Any])
    """The classes of the functions around it."""
    places: tuple[str, ...] = ()
    """The parameters that all wrappers can take by their place, in order."""
    functions: tuple[Any, ...] = ()
    """The function and its wrappers."""
    hints_of_bases: dict[str, Any] = field(default_factory=dict[str, Any])
    """Those of all overridden methods, since a subclass may take up a parameter again."""
    chain: tuple[Any, ...] = ()
    """The layers that a call's arguments pass, the outermost first."""
    bound: int = 0
    """How many leading arguments of the outermost layer Python fills, such as self."""
    copies_defaults: bool = True
    """It runs for many callers, so each call gets its own copy of a default that can be changed."""

    def reshaped(self, hints: Mapping[str, Any], without: Container[str]) -> Shape:
        """Gives a shape with other hints and fewer parameters."""
        kept = {name: p for name, p in self.parameters.items() if name not in without}
        return replace(self, parameters=kept, hints=dict(hints))

    def unpacked(self) -> Shape:
        """Makes a parameter of each key of ``**options: Unpack[Options]``."""
        rest = next((n for n, p in self.parameters.items() if p.kind is p.VAR_KEYWORD), "")
        if get_origin(self.hints.get(rest)) not in (typing.Unpack, typing_extensions.Unpack):
            return self
        (record,) = get_args(self.hints[rest])
        try:
            hints = fields.field_hints(record, self.names, lambda _: None)
            keys = {
                name: _keyword(name, fields.unwrapped(hints[name]), required=needed)
                for name, _, _, needed in fields.listed(get_origin(record) or record, hints)
            }
        except (*names.ERRORS, ValueError):  # the hint is then reported as one that is ignored
            return self
        return replace(
            self,
            parameters={n: p for n, p in self.parameters.items() if n != rest} | keys,
            hints={name: fields.unwrapped(hints[name]) for name in keys} | self.hints,
            is_wrapped=True,
        )

    def overriding(self, base: Shape) -> Shape:
        """Completes the shape of a method by that of the method which it overrides."""
        passes_on = _named(self.parameters) != self.parameters
        own = self._passing_on(base) if passes_on else self
        of_bases = base.hints_of_bases | base.hints
        inherited = {name: hint for name, hint in of_bases.items() if name in own.parameters}
        renamed = base.hints.keys() - own.parameters.keys()
        for name, former in zip(own.parameters, base.parameters, strict=False):
            if former in renamed and name not in (*base.parameters, *own.hints):
                why = f"the base's hint is for {former!r}; give this parameter its own"
                own = replace(own, unresolved=[*own.unresolved, (name, why)])
        if "return" in base.hints:
            inherited["return"] = base.hints["return"]
        if not passes_on and own.yields and own.is_async is None:
            own = replace(own, is_async=False)  # the base's hint may be an AsyncIterator
        if base.yields and not own.yields:
            own = replace(own, is_wrapped=True)  # what it returns must be chunks
        written = {n: hint for n, hint in own.hints.items() if n in (*own.parameters, "return")}
        if passes_on and written.get("return") in (Any, object):
            del written["return"]  # it would turn off the base's filter
        return replace(
            own, hints=inherited | written, doc=own.doc or base.doc, hints_of_bases=of_bases
        )

    def _passing_on(self, base: Shape) -> Shape:
        """Takes ``*args`` and ``**kwargs`` to stand for the parameters of the base's method."""
        has_keywords = any(p.kind is p.VAR_KEYWORD for p in self.parameters.values())
        parameters = base.parameters | _named(self.parameters)
        places = _places(parameters)
        return replace(
            self,
            parameters=parameters,
            is_async=base.is_async if self.is_async is None and not self.yields else self.is_async,
            yields=self.yields or base.yields,
            is_wrapped=True,
            by_place=self.by_place if has_keywords else places,
            chain=self.chain + base.chain if len(base.functions) > 1 else self.chain,
        )


def _keyword(name: str, hint: Any, *, required: bool) -> Parameter:
    has_default = not declared(hint, MISSING).required  # from a Field in the hint
    default = Parameter.empty if required or has_default else LEFT_OUT
    return Parameter(name, Parameter.KEYWORD_ONLY, default=default)


def shape_of(
    name: str, function: Any, owner: type | None, origin: object = None, *, bound: int = 0
) -> Shape:
    """Reads a function.

    Args:
        name: the tool's name, for errors.
        function: the outermost callable, or the descriptor in its class.
        owner: the class that it belongs to.
        origin: the function that was decorated, if it's known.
        bound: how many of its first parameters Python fills.

    Raises:
        DefinitionError: a type hint can't be resolved.
    """
    chain = layers.layers_of(function, origin)
    walk = _Walk()
    parameters = walk.parameters(chain, bound)
    described = _described(chain)
    unresolved: list[tuple[str, str]] = []
    own = read_annotations(described)
    written = walk.hints | {n: hint for n, hint in own.items() if n not in walk.dropped}
    functions = [f for f in map(layers.own_function, chain) if f is not None]
    validates = any("raw_function" in getattr(layer, "__dict__", ()) for layer in chain)
    return Shape(
        parameters=parameters,
        hints=_with_variables_filled(
            _resolved(name, written, chain[-1], owner, unresolved), owner, chain[-1]
        ),
        doc=described.__doc__,
        module=getattr(described, "__module__", None) or __name__,
        is_async=_is_async(functions),
        yields=any(map(_yields, functions)),
        unresolved=unresolved,
        is_wrapped=walk.is_wrapped,
        by_place=walk.by_place,
        left_out=frozenset(walk.left_out(parameters)),
        validates=validates,
        names=local_names(chain[-1]),
        places=walk.places,
        functions=tuple(functions),
        chain=tuple(chain),
        bound=bound,
    )


class _Walk:
    """Finds the parameters of the outermost layer, from the innermost one outwards."""

    def __init__(self) -> None:
        self.is_wrapped = False
        self.places: tuple[str, ...] = ()
        self.by_place: tuple[str, ...] = ()
        self.hints: dict[str, Any] = {}
        """Those of the parameters that wrappers add."""
        self.dropped: set[str] = set()
        """The parameters that a wrapper fills itself."""
        self._filled: set[str] = set()
        self._needed: set[str] = set()

    def left_out(self, parameters: dict[str, Parameter]) -> set[str]:
        named = {n for n, p in parameters.items() if p.kind is not p.POSITIONAL_ONLY}
        return (named & self._filled) - self._needed - set(self.by_place)

    def parameters(self, chain: list[Any], bound: int) -> dict[str, Parameter]:
        layer, *inside = chain
        kind = type(layer)
        if kind in (MethodType, staticmethod, classmethod):
            more = {MethodType: 1, staticmethod: -1}.get(kind, 0)
            return self.parameters(inside, max(bound + more, 0))
        if isinstance(layer, layers.PARTIALS):
            found = self.parameters(inside, bound + len(layer.args))
            given = layer.keywords
            self.places = tuple(itertools.takewhile(lambda name: name not in given, self.places))
            return {n: p.replace(default=given.get(n, p.default)) for n, p in found.items()}
        stated = getattr(layer, "__signature__", None)
        if isinstance(stated, inspect.Signature):
            return self._stated(chain, _unbound(stated, bound), bound)
        if not inside:
            found = _unbound(_innermost_signature(layer), bound)
            self.places = _places(found)
            return found
        own = _unbound(layers.own_signature(layer), bound)
        inner = self.parameters(inside, bound)
        self.places = _places_through(own, self.places)
        return self._wrapped(layer, own, inner)

    def _stated(
        self, chain: list[Any], stated: dict[str, Parameter], bound: int
    ) -> dict[str, Parameter]:
        """Believes a layer's ``__signature__``. A place counts if the layers inside agree on it."""
        layer, *inside = chain
        self.is_wrapped = self.is_wrapped or bool(inside)
        if inside:
            self._filled |= stated.keys()
            walk = _Walk()
            walk.parameters(inside, bound)
            real = _places_through(_unbound(_unstated_signature(layer), bound), walk.places)
            pairs = zip(_places(stated), real, strict=False)
            self.places = tuple(a for a, _ in itertools.takewhile(lambda p: p[0] == p[1], pairs))
        return stated

    def _wrapped(
        self, layer: Any, own: dict[str, Parameter], inner: dict[str, Parameter]
    ) -> dict[str, Parameter]:
        self.is_wrapped = True
        kinds = {p.kind for p in own.values()}
        places = _places(inner)
        named = _for_callers(own, inner)
        if Parameter.VAR_KEYWORD in kinds:
            self._filled |= inner.keys()
        elif Parameter.VAR_POSITIONAL in kinds:
            self.by_place = places
            return inner
        else:
            self.dropped |= inner.keys() - named.keys()
            self.by_place = ()
            inner = {n: p for n, p in inner.items() if n in named}
        if _dispatches(layer) and not any(p.kind is p.POSITIONAL_ONLY for p in inner.values()):
            self.by_place = places[:1]
        self._needed |= named.keys()
        found = dict(inner)
        for name, p in named.items():
            if name not in inner:
                found[name] = p
                if p.annotation is not p.empty:
                    self.hints[name] = p.annotation
                continue
            if p.default is not p.empty:
                found[name] = found[name].replace(default=p.default)
            if p.kind is p.POSITIONAL_ONLY:
                found[name] = found[name].replace(kind=p.kind)
        return found


def _unstated_signature(layer: Any) -> inspect.Signature:
    """Gives what a layer really takes, whatever its ``__signature__`` says."""
    if type(layer) is FunctionType:
        layer = FunctionType(layer.__code__, {}, closure=layer.__closure__)
    return layers.own_signature(layer)


def _places(parameters: dict[str, Parameter]) -> tuple[str, ...]:
    return tuple(n for n, p in parameters.items() if p.kind is p.POSITIONAL_OR_KEYWORD)


def _places_through(wrapper: dict[str, Parameter], inner: tuple[str, ...]) -> tuple[str, ...]:
    """Gives what a wrapper takes by place. Its ``*args`` stand for the inner layer's places."""
    own = _places(wrapper)
    takes_more = any(p.kind is p.VAR_POSITIONAL for p in wrapper.values())
    return inner if takes_more and inner[: len(own)] == own else own


def _innermost_signature(layer: Any) -> inspect.Signature:
    try:
        return read_signature(layer)
    except (TypeError, ValueError):  # a built-in may have none
        return layers.own_signature(layer)


def _for_callers(own: dict[str, Parameter], inner: dict[str, Parameter]) -> dict[str, Parameter]:
    """Picks the parameters of a wrapper that callers fill, under the names that they use.

    An optional one that only the wrapper has, such as a switch that skips a check, isn't theirs.
    """
    takes_any = any(p.kind is p.VAR_KEYWORD for p in inner.values())
    has_keywords = any(p.kind is p.VAR_KEYWORD for p in own.values())
    only_by_place = [n for n, p in inner.items() if p.kind is p.POSITIONAL_ONLY]
    found = {}
    for place, (name, p) in enumerate(_named(own).items()):
        if place < len(only_by_place) and p.kind in _BY_PLACE:
            found[only_by_place[place]] = p
        elif name in inner or p.default is p.empty or (takes_any and not has_keywords):
            found[name] = p
    return found


def _named(parameters: dict[str, Parameter]) -> dict[str, Parameter]:
    return {name: p for name, p in parameters.items() if p.kind not in _VARIADIC}


def _unbound(signature: inspect.Signature, bound: int) -> dict[str, Parameter]:
    listed = enumerate(signature.parameters.values())
    return {p.name: p for i, p in listed if i >= bound or p.kind not in _BY_PLACE}


def _dispatches(layer: Any) -> bool:
    """Recognizes functools.singledispatch, which reads the first argument by its place."""
    is_method = isinstance(layer, functools.singledispatchmethod)
    return is_method or {"dispatch", "registry"} <= getattr(layer, "__dict__", {}).keys()


def _described(chain: list[Any]) -> Any:
    """Gives the layer that has the hints: the outermost one to which they were copied."""
    found = chain[-1]
    for layer in reversed(chain[:-1]):
        if not hasattr(layer, "__wrapped__"):
            break
        if inspect.isfunction(layer):
            found = layer
    return found if inspect.isfunction(found) else layers.own_function(found) or found


def _yields(function: Any) -> bool:
    return inspect.isgeneratorfunction(function) or inspect.isasyncgenfunction(function)


def _is_async(functions: list[Any]) -> bool | None:
    """Finds the outermost layer that decides. A plain ``def`` passes on what it has got."""
    for function in functions:
        if inspect.iscoroutinefunction(function) or inspect.isasyncgenfunction(function):
            return True
        if function is functions[-1]:
            break
        if _yields(function):
            return False
    return None


def _resolved(
    tool: str,
    written: dict[str, Any],
    innermost: Any,
    owner: type | None,
    unresolved: list[tuple[str, str]],
) -> dict[str, Any]:
    scope = _names_of(innermost, owner)
    hints = {}
    for name, hint in written.items():

        def unknown(why: str, name: str = name) -> None:
            unresolved.append((name, why))

        try:
            hints[name] = scope.resolve(hint, unknown, lenient=name == "return")
        except names.ERRORS as e:
            if name == "return":
                unknown(str(e))
                continue
            msg = (
                f"tool {tool!r}: a type hint can't be resolved: {e}; what it names must be "
                "defined in its module, or imported there"
            )
            raise DefinitionError(msg) from e
    return hints


def _with_variables_filled(
    hints: dict[str, Any], owner: type | None, innermost: Any
) -> dict[str, Any]:
    """Fills the type variables of a tool that ``Users(Crud[User])`` inherits."""
    defined_in = getattr(innermost, "__qualname__", "").rpartition(".")[0]
    values: dict[Any, dict[Any, Any]] = {}  # by generic base
    for kind in () if owner is None else owner.__mro__:
        own = values.get(kind, {})
        if own and kind.__qualname__ == defined_in:
            return {name: _filled(hint, own) for name, hint in hints.items()}
        for base in vars(kind).get("__orig_bases__", ()):
            variables = getattr(get_origin(base), "__parameters__", ())
            given = [fields.substitute(arg, own) for arg in get_args(base)]
            values.setdefault(get_origin(base), dict(zip(variables, given, strict=False)))
    return hints


def _filled(hint: Any, values: dict[Any, Any]) -> Any:
    """Does what fields.substitute does, also for a generic model of pydantic, which is a class."""
    open_in_model = getattr(hint, "__pydantic_generic_metadata__", {}).get("parameters")
    if open_in_model:
        return hint[tuple(values.get(variable, variable) for variable in open_in_model)]
    return fields.substitute(hint, values)


def _names_of(innermost: Any, owner: type | None) -> names.Names:
    function = innermost if inspect.isfunction(innermost) else layers.own_function(innermost)
    classes = () if owner is None else owner.__mro__[::-1]
    generics = (*classes, function)
    variables = {t.__name__: t for g in generics for t in _type_parameters(g)}
    # What a class has counts last, because a tool may have the name of a type.
    in_classes = {c.__name__: c for c in classes}
    in_classes |= {name: value for c in classes for name, value in vars(c).items()}
    module = getattr(function, "__globals__", {})
    return names.Names(module, local_names(function) | variables, in_classes)


def _type_parameters(generic: object) -> tuple[Any, ...]:
    found = getattr(generic, "__type_params__", ())
    return found if type(found) is tuple else ()
