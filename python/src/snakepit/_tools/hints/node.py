"""What every kind of type hint does: convert values, and describe itself as JSON Schema."""

from __future__ import annotations

import functools
import json
import re
from abc import ABC, abstractmethod
from typing import TYPE_CHECKING, Any, Final, TypeAlias

import msgspec

from snakepit._tools.hints.jsontags import tag_advice
from snakepit._values.codec import JSON

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable, Iterator

NOT_NATIVE: Final = object()
"""Stands for a hint that msgspec can't check, or checks only in part."""

Schema: TypeAlias = dict[str, Any]
Tried: TypeAlias = "dict[tuple[int, int], tuple[object, Misfit]]"
"""What unions have tried without success, by union and value.

It keeps the time for nested unions from doubling with each level.
"""


class HintError(Exception):
    """A hint can't be used in a tool; the message says why and what to do."""


class Misfit(Exception):  # noqa: N818  the caller sees an InvalidArgumentsError
    """A value doesn't fit its hint. Each container on the way out adds its part of the path."""

    def __init__(self, what: str, path: str = "") -> None:
        super().__init__(what)
        self.what = what
        self.path = path
        self.depth = 0
        self.keys: list[str] = []
        self.advice = ""
        """Follows the path in the message, if the value is an argument."""
        self.of_type = False
        """pydantic has refused the value for its type alone, not for a bound or in a validator."""
        self.count = ""
        """Follows what in the message, and says how many more faults pydantic has found."""
        self._later: tuple[tuple[int, int, Callable[[], Iterable[Misfit]]], ...] = ()
        """How each container goes on, with the lengths that path and keys had at that container."""

    def then(self, find: Callable[..., Iterable[Misfit]], *arguments: Any) -> Misfit:
        """Notes how to find the other misfits of the container at which the path now begins.

        The search runs only in with_others, since a union may yet find an option that fits.
        """
        self._later += ((len(self.path), len(self.keys), functools.partial(find, *arguments)),)
        return self

    def with_others(self) -> Iterator[Misfit]:
        """Gives this misfit, and then checks the rest of the value for more."""
        path, keys = self.path, self.keys
        yield self.copy()
        for path_length, key_count, find in self._later:
            for first in find():
                for other in first.with_others():
                    other.path = path[: len(path) - path_length] + other.path
                    other.keys[:0] = keys[: len(keys) - key_count]
                    yield other

    def in_item(self, index: int) -> Misfit:
        """Says that the value is an item of a list."""
        return self._inside(f"[{index}]")

    def in_field(self, name: str) -> Misfit:
        """Says that the value is a field of an object."""
        return self._inside(f".{name[:64]}" if name else "['']")

    def in_map(self, key: object) -> Misfit:
        """Says that the value is in a map; the message names the key, and the path doesn't."""
        if len(self.keys) < 8:
            self.keys.insert(0, short(key))
        return self._inside("[...]")

    def _inside(self, part: str) -> Misfit:
        self.path = part + self.path
        self.depth += 1
        return self

    def copy(self) -> Misfit:
        """Gives a copy with the same path, for a value that's tried again elsewhere."""
        made = Misfit(self.what, self.path)
        made.depth = self.depth
        made.keys = list(self.keys)
        made.advice = self.advice
        made.of_type = self.of_type
        made.count = self.count
        made._later = self._later
        return made

    def text(self, *, counted: bool = True) -> str:
        """Gives the message without the path."""
        keys = f" under the key {' and '.join(self.keys)}" if self.keys else ""
        return self.what + (self.count if counted else "") + keys


def short(value: object) -> str:
    """Gives a value's repr for a message, cut before it's made."""
    if isinstance(value, str | bytes):
        return repr(value[:64])
    if isinstance(value, int) and value.bit_length() > 200:
        return "a large int"
    if isinstance(value, int | float | None):
        return repr(value)
    return f"a {type(value).__name__}"


def got(expected: str, value: object) -> Misfit:
    """Makes the Misfit for a value of a wrong type, in msgspec's words."""
    kind = _MESSAGE_NAMES.get(type(value)) or type_name(type(value))
    misfit = Misfit(f"Expected `{expected}`, got `{kind}`")
    if "object" in expected.split(" | "):
        misfit.advice = tag_advice(value)
    return misfit


_MESSAGE_NAMES: Final[dict[type, str]] = {
    dict: "object",
    list: "array",
    tuple: "array",
    set: "array",
    frozenset: "array",
    type(None): "null",
}


def type_name(kind: Any) -> str:
    """Names a class as its users import it: pathlib.Path, not pathlib._local.Path."""
    module = re.sub(r"\._\w+", "", kind.__module__)
    return f"{module}.{kind.__qualname__}".removeprefix("builtins.")


_MAX_TEXT: Final = 1000
"""Messages may hold the caller's text."""


def misfit_of(error: msgspec.ValidationError) -> Misfit:
    """Splits msgspec's message into the problem and the path.

    It ends with the path, as in ``Expected `int` - at `$.x` `` or ``- at `key` in `$.x` ``.
    """
    what, at, place = str(error).rpartition(" - at ")
    if not at or not place.endswith("`"):
        return Misfit(str(error)[:_MAX_TEXT])
    return Misfit(what[:_MAX_TEXT], place.split("`")[-2][1:])


_MAX_SCHEMA: Final = 256 << 10


class Definitions:
    """Collects the schemas of classes, which others refer to by name."""

    def __init__(self, *, output: bool, aliases: bool = False) -> None:
        self.output = output
        """The schema is for results, and says what comes. One for arguments says what to send."""
        self.aliases = aliases
        """The fields of results have their aliases."""
        self.schemas: dict[str, Schema] = {}
        self._names: dict[int, str] = {}

    def refer(self, node: Node, title: str, module: str, write: Callable[[], Schema]) -> Schema:
        """Gives a reference to a class's schema, which is written at the first one."""
        name = self._names.get(id(node))
        if name is None:
            name = re.sub(r"[^\w.]", "_", title)
            if name in self.schemas:
                name = re.sub(r"[^\w.]", "_", f"{module}.{title}")
            while name in self.schemas:
                name += "_"
            self._names[id(node)] = name
            self.schemas[name] = {}  # keeps its place while the class refers to itself
            self.schemas[name] = write()
        return {"$ref": f"#/$defs/{name}"}

    def written(self, schema: Schema) -> str:
        """Writes a schema with its definitions; gives nothing if hosts would refuse its length."""
        whole = schema | {"$defs": self.schemas} if self.schemas else schema
        try:
            text = json.dumps(whole, allow_nan=False)
        except (ValueError, TypeError):  # a default or an example is an infinity or a date, say
            text = JSON.encode(whole, strict=False).decode()
        return text if len(text) <= _MAX_SCHEMA else ""


Convert: TypeAlias = "Callable[[Node, Any, Tried], Any]"


class Node(ABC):
    """One type hint, or a part of one."""

    hint: Any
    name: str
    """As msgspec's messages name the type."""
    exact: bool = False
    """msgspec gives the same result as convert, or refuses the value. Parts have their own flag."""
    fixed: bool = False
    """A tuple with a hint for each item."""
    bounded: bool = False
    """Values are limited by more than their type."""
    crashes: bool = False
    """The hint is both fixed and bounded, which may crash msgspec 0.23 and the process."""
    described: bool = False
    """The hint has a description that the tool's author wrote into it."""
    user_code: bool = False
    """convert may run code of the tool's author, such as a validator. Parts have their own flag."""
    reads_text: bool = False
    """The hint's code reads the value as it was sent, so a quoted number stays text."""
    casts: bool = False
    """The hint is an array's and names a dtype, to which convert casts."""
    drops_keys: bool = False
    """The hint is a class that takes only those keys of a map for which it has a field."""
    is_closed: bool = False
    """The SDK refuses the other keys, which msgspec or pydantic would drop."""
    decides_on_keys: bool = False
    """The hint's config or validator says what happens to keys, also in plain classes inside it."""
    may_rename: bool = False
    """The hint is a class with a validator that sees the whole map, and so may read any key."""
    rechecked: bool = False
    """In a field of pydantic, the author's validators would run again on what convert has made."""
    makes_instance: bool = False
    """convert makes an instance of a class, which pydantic takes without a look at its fields."""
    sample: Any = NOT_NATIVE
    """Some value of the type, against which bounds are tried."""

    @abstractmethod
    def convert(self, value: Any, tried: Tried) -> Any:
        """Makes what the tool gets of a value.

        Raises:
            Misfit: it doesn't fit.
        """

    def unvalidated(self, value: Any, tried: Tried, convert: Convert) -> Any:  # noqa: ARG002
        """Converts a value up to the validators of a rechecked hint, and its parts by convert."""
        return value

    @abstractmethod
    def schema(self, defs: Definitions) -> Schema:
        """Describes the type as JSON Schema."""

    def parts(self) -> Iterable[Node]:
        """Gives the hints inside this one."""
        return ()

    def part_at(self, key: object) -> Node | None:  # noqa: ARG002
        """Gives the hint of what a value has under a key or an index; None if it has none."""
        return None

    def field_keys(self) -> Iterable[object]:
        """Gives the keys that fill the fields of a class that pydantic checks."""
        return ()

    def reads_key(self, key: object) -> bool:
        """Reports whether a class declares a field for a map's key."""
        return self.part_at(key) is not None

    def missing_in(self, value: dict[Any, Any]) -> int:  # noqa: ARG002
        """Counts the required fields for which a map has no key, if the hint may_rename."""
        return 0

    def reads_text_at(self, key: object) -> bool:  # noqa: ARG002
        """Reports whether this hint's own code reads the field under a key as it was sent."""
        return False

    def reads_raw_at(self, key: object) -> bool:
        """Is like reads_text_at, and also true if the author has replaced the field's check."""
        return self.reads_text_at(key)

    def alternatives(self) -> Iterable[Node]:
        """Gives the hints that check the whole value in this one's place, as a union's do."""
        return ()

    def native(self) -> Any:
        """Gives a hint that msgspec checks as completely as this one, or NOT_NATIVE."""
        return self.hint if all(n.is_exact() for n in reachable(self)) else NOT_NATIVE

    def is_exact(self) -> bool:
        """Returns exact. A node overrides this if it knows only after its parts have been read."""
        return self.exact

    def holds(self, value: object) -> bool:  # noqa: ARG002
        """Reports whether a value is of this very type, so that a union needn't look further."""
        return False

    def coerces(self, value: object) -> bool:
        """Reports whether only pydantic's lax mode would take a value, such as "007" for an int.

        Its parts answer for themselves. A JSON form, such as the text of a date, is no coercion.
        """
        return self.drops_keys and not isinstance(value, dict) and not self.holds(value)

    def loses(self, value: Any, made: Any) -> bool:  # noqa: ARG002
        """Reports whether convert has cast a value with a loss, which another dtype may avoid."""
        return False

    def impossible(self, seen: set[int]) -> Node | None:
        """Finds a required part for which no caller can send a value."""
        if id(self) in seen:
            return None
        seen.add(id(self))
        for part in self.parts():
            bad = part.impossible(seen)
            if bad is not None:
                return bad
        return None


def misfit_in(node: Node, value: Any) -> Iterator[Misfit]:
    """Gives a value's first misfit, if it has one."""
    try:
        node.convert(value, {})
    except Misfit as e:
        yield e


def reachable(node: Node, *, through_validators: bool = False) -> Iterator[Node]:
    """Gives a node and all parts inside it, each once.

    With through_validators, that includes the type inside a hint that pydantic checks.
    """
    seen = {id(node)}
    left = [node]
    while left:
        node = left.pop()
        yield node
        for part in (*node.parts(), *(node.alternatives() if through_validators else ())):
            if id(part) not in seen:
                seen.add(id(part))
                left.append(part)


def reaches_user_code(node: Node) -> bool:
    """Reports whether the check of a value may run code of the tool's author."""
    return any(n.user_code for n in reachable(node))


def msgspec_takes(node: Node) -> bool:
    """Reports whether msgspec accepts a node's hint."""
    return not any(n.crashes for n in reachable(node)) and msgspec_knows(node.hint)


def as_it_is(hint: Any, value: Any) -> Any:  # noqa: ARG001  msgspec gives both
    """Is msgspec's decoding hook, and passes on the values of types that msgspec doesn't know.

    In a native hint only ``object`` is such a type. In other hints, nodes have made the values.
    """
    return value


def msgspec_knows(hint: Any) -> bool:
    """Reports whether msgspec accepts a hint of which no part makes it crash."""
    try:
        msgspec.convert(None, hint, dec_hook=as_it_is)
    except msgspec.ValidationError:
        return True
    except Exception:  # noqa: BLE001  hints may hold any object
        return False
    return True


def json_form(value: object) -> Any:
    """Gives a value as JSON has it.

    Raises:
        InvalidResultError: it has no such form.
    """
    return msgspec.json.decode(JSON.encode(value, strict=True))
