"""A tool's signature, and how it binds the arguments of a call."""

from __future__ import annotations

import itertools
from dataclasses import dataclass
from typing import TYPE_CHECKING, Any, Final

import msgspec

from snakepit import errors
from snakepit._tools import faults, uritemplate
from snakepit._tools.check import Checker, suggest
from snakepit._values.collector import uncollected
from snakepit._values.quoted import quoted_in

if TYPE_CHECKING:
    from collections.abc import Callable, Container, Iterable, Iterator, Mapping

    from snakepit._tools.results.result import Result
    from snakepit._values.codec import Codec

LEFT_OUT: Final = object()
"""Stands for an argument that the function isn't given, so that its wrappers see it missing."""

_asdict: Final = msgspec.structs.asdict
_convert: Final = msgspec.convert
_MANY_OBJECTS: Final = 4096
"""A shorter payload doesn't have enough objects to start a garbage collection."""
# `snakepit doctor` looks for this at the start of the $comment of an input schema.
_UNCALLABLE: Final = "can't be called: "


class Unfillable(msgspec.Struct, frozen=True):
    """A parameter that every call must give, and for which no caller can send a value."""

    parameter: str
    why: str

    def text(self) -> str:
        """Says what is wrong with the tool, as the end of a sentence that names the tool."""
        return f"{_UNCALLABLE}its parameter {self.parameter!r} has no default, and {self.why}"


@dataclass(frozen=True, slots=True)
class Signature:
    """A tool's arguments and result.

    A key is the name of an argument in the schema: the parameter's alias, or else its name.
    """

    struct: type[msgspec.Struct]
    """Checks the names of the arguments, and those values whose hints are simple."""
    checkers: dict[str, Checker]
    """Check each argument completely, by key."""
    unchecked: tuple[tuple[str, str], ...]
    """The key and the parameter of each argument that the struct takes unchecked."""
    required: tuple[str, ...]
    renamed: dict[str, str]
    """The parameter for each key that is an alias."""
    synonyms: dict[str, str]
    """The key for each further name that callers may use."""
    defaults: dict[str, Any]
    """The defaults that are None, a bool, a number or a text, by key."""
    factories: dict[str, Callable[[Mapping[str, Any]], Any]]
    """Make a parameter's default of those before it. The struct requires such a parameter."""
    leaves_out: bool
    """bind may give LEFT_OUT for a parameter."""
    positional: tuple[str, ...]
    """The positional-only parameters."""
    extra: Checker | None
    """Checks the arguments of ``**kwargs``; None without it."""
    context: str
    """The name of the Context parameter; empty without one."""
    input: str
    """The name of the Input parameter; empty without one."""
    item: Checker
    """Checks the Input's chunks."""
    is_async: bool
    stream: bool
    input_schema: str
    output_schema: str
    result: Result
    name: str
    """The tool's name, for errors."""
    unfillable: Unfillable | None
    """Why the tool can't be called; None if it can."""
    ignored: tuple[str, ...]
    """A sentence for each part of a hint that can't be checked."""
    user_code: bool
    """The check may run code of the tool's author."""
    numbers: frozenset[str] = frozenset()
    """The arguments of ``**kwargs`` that get a quoted number as the number, whatever the hint."""
    made_inside: tuple[str, ...] = ()
    """For a cached tool, the keys of the arguments in which a factory may fill a field."""
    extra_made_inside: bool = False
    """The same holds for the arguments of ``**kwargs``."""
    whole_batch: Any = None
    """For a batch tool, the hint of what has an item for each call."""
    in_path: tuple[str, ...] = ()
    """For an MCP resource, the keys of the arguments that stand in its URI's path."""

    def bind(
        self, given: object, payload: bytes | memoryview = b""
    ) -> tuple[list[Any], dict[str, Any]]:
        """Checks arguments, and splits them into positional and named ones.

        Args:
            given: the arguments.
            payload: what they were decoded from, which says which texts are quoted numbers.

        Raises:
            InvalidArgumentsError: they don't fit; the error lists the faults.
        """
        if self.synonyms:
            given = self._by_keys(given)
        if self.in_path and isinstance(given, dict):
            for key in self.in_path:
                uritemplate.refuse_escape(key, given.get(key))
        try:
            named = self._check_all(given, payload)
        except errors.InvalidArgumentsError as e:
            self._refuse_if_unfillable()
            faults.complete(e)
            raise
        # Only now is base64 decoded. A text or path may be the author's own.
        for key in self.in_path:
            value = named.get(self.renamed.get(key, key))
            if not self.user_code or isinstance(value, bytes | bytearray):
                uritemplate.refuse_escape(key, value)
        if not self.positional:
            return [], named
        return [named.pop(name) for name in self.positional], named

    def read(
        self, codec: Codec, payload: bytes | memoryview, views: Container[str] | None
    ) -> tuple[list[Any], dict[str, Any]]:
        """Decodes arguments, and binds them. views is as for the codec."""
        if len(payload) < _MANY_OBJECTS:
            return self.bind(codec.decode(payload, views) if payload else {}, payload)
        return uncollected(lambda: self.bind(codec.decode(payload, views), payload))

    def checker_of(self, name: str) -> Checker | None:
        """Gives the checker for an argument under any of its names."""
        return self.checkers.get(self.synonyms.get(name, name), self.extra)

    def _by_keys(self, given: object) -> object:
        if not isinstance(given, dict):
            return given
        found = {}
        for name, value in given.items():
            key = self.synonyms.get(name, name)
            if key in found:
                text = f"the argument {key!r} is given under two of its names at $.{key}"
                raise errors.InvalidArgumentsError(text, path=f"$.{key}")
            found[key] = value
        return found

    def _refuse_if_unfillable(self) -> None:
        if self.unfillable is not None:
            text, path = f"{self.name} {self.unfillable.text()}", f"$.{self.unfillable.parameter}"
            raise errors.InvalidArgumentsError(text, path=path) from None

    def _check(self, given: Any, payload: bytes | memoryview) -> dict[str, Any]:
        try:
            named = _asdict(_convert(given, self.struct))
        except (msgspec.ValidationError, UnicodeEncodeError):
            return self._check_each(given, payload)
        left = iter(self.unchecked)
        try:
            for key, name in left:
                if key in given:
                    named[name] = self.checkers[key].check(given[key], f"$.{key}", payload)
        except errors.InvalidArgumentsError as e:
            faults.go_on(e, self._wrong_values(_given_of(given, left), payload))
            raise
        return named

    def _check_each(self, given: object, payload: bytes | memoryview) -> dict[str, Any]:
        """Checks arguments that msgspec refuses: they may have a form of JSON, or be quoted."""
        if not isinstance(given, dict):
            text = f"Expected `object`, got `{errors.qualified_name(type(given))}` at $"
            raise errors.InvalidArgumentsError(text, path="$")
        wrong_names = self._wrong_names(given)
        for first in wrong_names:
            faults.go_on(first, wrong_names)
            faults.go_on(first, self._wrong_values(given.items(), payload))
            raise first
        made: dict[str, Any] = {}
        left = iter(given.items())
        try:
            for key, value in left:
                checked = self.checkers[key].check(value, f"$.{key}", payload)
                made[self.renamed.get(key) or key] = checked
        except errors.InvalidArgumentsError as e:
            faults.go_on(e, self._wrong_values(left, payload))
            raise
        return self._with_defaults(made)

    def _wrong_names(self, given: dict[Any, Any]) -> Iterator[errors.Error]:
        for name in given:
            if name not in self.checkers:
                yield self._unexpected(name)
        for name in self.required:
            if name not in given:
                text = f"missing argument {name!r} at $.{name}"
                yield errors.InvalidArgumentsError(text, path=f"$.{name}")

    def _wrong_values(
        self, arguments: Iterable[tuple[Any, Any]], payload: bytes | memoryview
    ) -> Iterator[errors.Error]:
        for key, value in arguments:
            try:
                if key in self.checkers:
                    self.checkers[key].check(value, f"$.{key}", payload)
                elif self.extra is not None:
                    self._check_one_extra(self.extra, key, value, payload)
            except errors.InvalidArgumentsError as e:
                yield e

    def _with_defaults(self, made: dict[str, Any]) -> dict[str, Any]:
        missing = [name for name in self.factories if name not in made]
        named = _asdict(self.struct(**made, **dict.fromkeys(missing)))
        for name in missing:
            before = itertools.islice(named.items(), list(named).index(name))
            named[name] = self.factories[name](dict(before))
        return named

    def _unexpected(self, name: object) -> errors.InvalidArgumentsError:
        if not isinstance(name, str):
            return errors.InvalidArgumentsError("argument names are strings", path="$")
        path = f"$.{name[:64]}" if name else "$['']"
        text = f"unexpected argument {name[:64]!r} at {path}"
        return errors.InvalidArgumentsError(text, path=path, hint=suggest(name, self.checkers))

    def _check_all(self, given: object, payload: bytes | memoryview) -> dict[str, Any]:
        extra = self.extra
        if extra is None or not isinstance(given, dict):
            return self._check(given, payload)
        known: dict[str, Any] = {}
        more: dict[str, Any] = {}
        for name, value in given.items():
            if name in self.checkers:
                known[name] = value
            else:
                more[name] = value
        left = iter(more.items())
        try:
            named = self._check(known, payload)
            for name, value in left:
                named[name] = self._check_one_extra(extra, name, value, payload)
        except errors.InvalidArgumentsError as e:
            faults.go_on(e, self._wrong_values(left, payload))
            raise
        return named

    def _check_one_extra(
        self, extra: Checker, name: object, value: Any, payload: bytes | memoryview
    ) -> Any:
        # The stream of an Input parameter would replace an argument of its name.
        if type(name) is not str or (self.input and name == self.input):
            raise self._unexpected(name)
        if name in self.numbers and type(value) is str:
            return quoted_in(payload).get(value, value)
        return extra.check(value, f"$.{name[:64]}", payload)


def _given_of(given: dict[str, Any], keys: Iterable[tuple[str, str]]) -> list[tuple[str, Any]]:
    return [(key, given[key]) for key, _ in keys if key in given]
