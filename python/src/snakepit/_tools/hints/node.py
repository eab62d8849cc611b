"""The tree that a type hint is read into. It describes the hint, and a compiler reads it."""

from __future__ import annotations

import json
import re
from abc import ABC, abstractmethod
from typing import TYPE_CHECKING, Any, Final, TypeAlias

import msgspec

from snakepit._tools.hints.jsontags import tag_advice
from snakepit._values.codec import JSON

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable, Iterator

NOTHING: Final = object()
"""Stands where there is no value, since None may be one."""

Schema: TypeAlias = dict[str, Any]
Spent: TypeAlias = dict[object, int]
"""How much of each Allowance one argument has used."""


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
        self.steps: list[tuple[Node | None, Any, Any]] = []
        """The hint, the container and the key of each step on the path, as inside has them."""
        self.culprit: tuple[str, Any] | None = None
        """The name and the value of a field whose path isn't known yet."""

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

    def inside(self, steps: list[tuple[Node | None, Any, Any]]) -> Misfit:
        """Puts steps before the path. Each is a container's hint, the container, and a key."""
        for holder, _, key in reversed(steps):
            if holder is not None and holder.is_map:
                self.in_map(key)
            elif type(key) is int:
                self.in_item(key)
            else:
                self.in_field(str(key))
        self.steps[:0] = steps
        return self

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
        return made

    def text(self) -> str:
        """Gives the message without the path."""
        keys = f" under the key {' and '.join(self.keys)}" if self.keys else ""
        return self.what + keys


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


class Node(ABC):
    """One type hint, or a part of one."""

    hint: Any
    name: str
    """As msgspec's messages name the type."""
    is_map: bool = False
    """The keys of a value are the caller's data, so no path has them."""
    fixed: bool = False
    """A tuple with a hint for each item."""
    described: bool = False
    """The hint has a description that the tool's author wrote into it."""
    user_code: bool = False
    """The check may run the author's code, such as a validator. Parts have their own flag."""
    reads_text: bool = False
    """The hint's code reads the value as it was sent, so a quoted number stays text."""
    drops_keys: bool = False
    """The hint is a class that takes only those keys of a map for which it has a field."""
    is_closed: bool = False
    """The SDK refuses the other keys, which pydantic would drop."""
    decides_on_keys: bool = False
    """The hint's config or validator says what happens to keys, also in plain classes inside it."""
    may_rename: bool = False
    """The hint is a class with a validator that sees the whole map, and so may read any key."""
    sample: Any = NOTHING
    """Some value of the type, against which bounds are tried."""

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
        """Gives the keys that fill the fields of a class."""
        return ()

    def reads_text_at(self, key: object) -> bool:  # noqa: ARG002
        """Reports whether this hint's own code reads the field under a key as it was sent."""
        return False

    def reads_raw_at(self, key: object) -> bool:
        """Is like reads_text_at, and also true if the author has replaced the field's check."""
        return self.reads_text_at(key)

    def alternatives(self) -> Iterable[Node]:
        """Gives the hints that check the whole value in this one's place, as a union's do."""
        return ()

    def holds(self, value: object) -> bool:  # noqa: ARG002
        """Reports whether a value is of this very type."""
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


class Leaf(Node):
    """A hint without parts. It converts the values that the core hands back."""

    casts: bool = False
    """The hint is an array's and names a dtype, to which convert casts."""

    @abstractmethod
    def convert(self, value: Any, spent: Spent) -> Any:
        """Makes what the tool gets of a value.

        Raises:
            Misfit: it doesn't fit.
        """

    def loses(self, value: Any, made: Any) -> bool:  # noqa: ARG002
        """Reports whether convert has cast a value with a loss, which another dtype may avoid."""
        return False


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


def has_fields(node: Node) -> bool:
    """Reports whether a hint has a class with fields at any depth."""
    return any(n.drops_keys or n.may_rename for n in reachable(node, through_validators=True))


def options_of(node: Node, stops: Callable[[Node], bool] = lambda _: False) -> list[Node]:
    """Opens unions, aliases and constraints, up to the hints of which stops is true."""
    found: dict[int, Node] = {}
    seen, left = set(), [node]
    while left:
        node = left.pop()
        if id(node) not in seen:
            seen.add(id(node))
            inner = [] if stops(node) else list(node.alternatives())
            left += reversed(inner)
            found |= {} if inner else {id(node): node}
    return list(found.values())


def json_form(value: object) -> Any:
    """Gives a value as JSON has it.

    Raises:
        InvalidResultError: it has no such form.
    """
    return msgspec.json.decode(JSON.encode(value, strict=True))
