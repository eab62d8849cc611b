"""Makes the arrays, tensors and images in a model's fields. pydantic takes only their instances."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any, Final, get_args

from snakepit._tools.hints.arrays import NumpyArray
from snakepit._tools.hints.choices import Choice
from snakepit._tools.hints.containers import Map
from snakepit._tools.hints.images import Image
from snakepit._tools.hints.media import MemoryFile
from snakepit._tools.hints.node import Misfit, reachable, reaches_user_code
from snakepit._tools.hints.sparse import Sparse
from snakepit._tools.hints.tensors import Tensor

if TYPE_CHECKING:
    from collections.abc import Iterable

    from snakepit._tools.hints.node import Node, Tried

_MADE: Final = (NumpyArray, Tensor, Image, Sparse, MemoryFile)
_KEEP_THE_CHECK: Final = ("AfterValidator", "InstanceOf", "PlainSerializer", "WrapSerializer")


def replaces_check(metadata: Iterable[Any]) -> bool:
    """Reports whether a part of Annotated may take other values than the type's instances."""
    own = (item for item in metadata if hasattr(item, "__get_pydantic_core_schema__"))
    return any(type(item).__name__ not in (*_KEEP_THE_CHECK, "Discriminator") for item in own)


class InstanceFields:
    """Knows the parts of one hint that lead to such a class.

    A value that pydantic might accept stays as it is: one that a validator of the author reads
    first, or that fits another option of a union.
    """

    def __init__(self, root: Node) -> None:
        self._root = root
        nodes = reachable(root, through_validators=True) if has_made(root) else ()
        self._leading = {id(node) for node in nodes if has_made(node)}

    def made(self, value: Any, tried: Tried) -> Any:
        """Gives a copy of an argument with the instances in their places.

        Raises:
            Misfit: a value at such a place doesn't fit.
        """
        return self._made([self._root], value, tried) if self._leading else value

    def _made(self, nodes: list[Node], value: Any, tried: Tried) -> Any:
        if value is None or self._leading.isdisjoint(map(id, nodes)):
            return value
        options = [option for node in nodes for option in _options(node, set())]
        if any(_may_take(option, value) for option in options if self._is_other(option)):
            return value
        failure: Misfit | None = None
        for option in filter(is_made, options):
            if isinstance(option, NumpyArray) and type(value).__name__ == "ndarray":
                return value  # pydantic takes any dtype
            try:
                return option.convert(value, tried)
            except Misfit as e:
                failure = failure or e
        holders = [o for o in options if not is_made(o) and o.name != "null"]
        if failure is not None and not holders:
            raise failure
        return self._inside(holders, value, tried)

    def _is_other(self, option: Node) -> bool:
        return id(option) not in self._leading or _reads_itself(option)

    def _inside(self, holders: list[Node], value: Any, tried: Tried) -> Any:
        if type(value) is dict:
            holders = [h for h in holders if not _has_other_tag(h, value)] or holders
            return {key: self._part(holders, key, item, tried) for key, item in value.items()}
        if type(value) in (list, tuple):
            return type(value)(self._part(holders, i, item, tried) for i, item in enumerate(value))
        return value

    def _part(self, holders: list[Node], key: Any, item: Any, tried: Tried) -> Any:
        if any(holder.reads_raw_at(key) for holder in holders):
            return item
        parts = [holder.part_at(key) for holder in holders]
        try:
            return self._made([part for part in parts if part is not None], item, tried)
        except Misfit as e:
            if len(holders) > 1:  # pydantic may choose an option without this part
                return item
            if isinstance(holders[0], Map):
                raise e.in_map(key) from None
            raise (e.in_item(key) if type(key) is int else e.in_field(str(key))) from None


def is_made(node: Node) -> bool:
    """Reports whether the SDK makes a hint's instances for pydantic."""
    return isinstance(node, _MADE) and not hasattr(node.hint, "__get_pydantic_core_schema__")


def has_made(node: Node) -> bool:
    """Reports whether is_made is true of a hint or of a part of it."""
    return any(map(is_made, reachable(node, through_validators=True)))


def _reads_itself(node: Node) -> bool:
    return node.reads_text or (node.rechecked and replaces_check(get_args(node.hint)[1:]))


def options_in(node: Node) -> list[Node]:
    """Gives the hints of which a value must fit one."""
    return _options(node, set())


def _options(node: Node, seen: set[int]) -> list[Node]:
    """Opens unions, aliases and constraints, up to a hint whose own code reads the value."""
    if id(node) in seen:
        return []
    seen.add(id(node))
    inner = () if _reads_itself(node) else node.alternatives()
    return [option for part in inner for option in _options(part, seen)] or [node]


def _may_take(node: Node, value: Any) -> bool:
    """Reports whether a value may fit a hint as it is. It runs no code of the author."""
    if _reads_itself(node):
        return True
    if reaches_user_code(node):
        return False
    try:
        node.convert(value, {})
    except Misfit:
        return False
    return True


def _has_other_tag(holder: Node, value: dict[Any, Any]) -> bool:
    """Reports whether a Literal of a class rules the class out among the options of a union."""
    fields = ((holder.part_at(key), item) for key, item in value.items())
    return any(isinstance(part, Choice) and not _may_take(part, item) for part, item in fields)
