"""Checks values against type hints."""

from __future__ import annotations

import difflib
import functools
import itertools
import operator
from typing import TYPE_CHECKING, Any, Final

import msgspec

from snakepit import errors
from snakepit._tools import faults
from snakepit._tools.hints import NOTHING, Impossible, Misfit, Node, engine, sending
from snakepit._tools.hints.arguments import ArgumentCompiler
from snakepit._tools.hints.constraints import Constrained
from snakepit._tools.hints.containers import Map, Sequence
from snakepit._tools.hints.misfits import misfits_of
from snakepit._tools.hints.node import Leaf
from snakepit._tools.hints.scalars import Anything, Scalar
from snakepit._tools.hints.unions import OneOf

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable, Iterator

_SIMPLE: Final = (type(None), bool, int, float, str, bytes)


class Checker:
    """Checks values against one hint, and makes of them what the hint asks for."""

    def __init__(self, node: Node) -> None:
        """Takes the hint, as a Reader has read it. It's compiled when the first value comes."""
        self.node = node
        self.simple = _simple_hint(node)
        """The hint for msgspec, if it has only msgpack's own types; else NOTHING."""
        self._of_parts: dict[int, Checker] = {}

    def check(self, value: object, path: str, payload: bytes | memoryview = b"") -> Any:
        """Gives what the tool gets for a value, which was decoded from payload.

        Raises:
            InvalidArgumentsError: the value doesn't fit; the error has the path.
        """
        made, misfits = self._tried(value, sending.Sending(payload))
        if misfits is not None:
            raise faults.refusal(misfits, path)
        return made

    def _tried(self, value: object, sent: sending.Sending) -> tuple[Any, Iterator[Misfit] | None]:
        before = sending.current.set(sent)
        try:
            return self._validate(value), None
        except Misfit as e:
            return None, iter([e])
        except RecursionError:
            return None, iter([Misfit("the value is nested too deep")])
        except ValueError as e:
            if not isinstance(e, engine.library().ValidationError):
                raise
            return None, self._with_later_items(misfits_of(e, self.node, value), sent)
        finally:
            sending.current.reset(before)

    @functools.cached_property
    def _validate(self) -> Callable[[Any], Any]:
        if isinstance(self.node, Leaf):
            return functools.partial(sending.convert, self.node)
        validator = engine.validator_of(ArgumentCompiler().whole(self.node))
        return validator.validate_python  # type: ignore[no-any-return]

    def _with_later_items(self, found: Iterator[Misfit], sent: sending.Sending) -> Iterator[Misfit]:
        """Goes on in each list and map, where the core has stopped at the first wrong item."""
        each, ahead = itertools.tee(found)
        for misfit, following in itertools.zip_longest(each, itertools.islice(ahead, 1, None)):
            steps = misfit.steps.copy()  # the caller puts its own steps before them
            yield misfit
            still_open = [id(step[1]) for step in following.steps] if following else []
            for depth, (holder, container, key) in reversed(list(enumerate(steps))):
                if isinstance(holder, Sequence | Map) and id(container) not in still_open:
                    for later in self._after(holder, container, key, sent):
                        yield later.inside(steps[:depth])

    def _after(
        self, holder: Sequence | Map, container: Any, wrong: Any, sent: sending.Sending
    ) -> Iterator[Misfit]:
        part = holder.value if isinstance(holder, Map) else holder.item
        checker = self._of_parts.setdefault(id(part), Checker(part))
        entries = container.items() if isinstance(holder, Map) else enumerate(container)
        later = itertools.dropwhile(lambda entry: entry[0] != wrong, entries)
        for key, item in itertools.islice(later, 1, None):
            _, misfits = checker._tried(item, sent)  # noqa: SLF001  of this class
            yield from (misfit.inside([(holder, container, key)]) for misfit in misfits or ())


def _simple_hint(node: Node) -> Any:
    """Gives a hint by which msgspec either decodes what the check would give, or refuses."""
    if isinstance(node, Anything):
        return Any
    if isinstance(node, Scalar):
        return node.hint if node.hint in _SIMPLE else NOTHING
    if not isinstance(node, Constrained | Sequence | Map | OneOf):
        return NOTHING
    parts = [_simple_hint(part) for part in node.parts()]
    if any(part is NOTHING for part in parts):
        return NOTHING
    if isinstance(node, Constrained):
        return NOTHING if node.rules else parts[0]
    if isinstance(node, OneOf):
        return _union_for_msgspec(parts)
    return node.make[tuple(parts)] if node.make in (list, dict) else NOTHING


def _union_for_msgspec(options: list[Any]) -> Any:
    """Gives NOTHING for a union that msgspec refuses, such as one of two kinds of lists."""
    union = functools.reduce(operator.or_, options)
    try:
        msgspec.msgpack.Decoder(union)
    except TypeError:
        return NOTHING
    return union


def why_unfillable(checker: Checker) -> str:
    """Says why no value that a caller sends can fit a hint; empty if some value can."""
    bad = checker.node.impossible(set())
    if not isinstance(bad, Impossible):
        return ""
    return f"callers can't send a value of type {bad.name}; {bad.advice()}"


def check(value: object, hint: Checker, path: str, payload: bytes) -> Any:
    """Checks one value, which was decoded from payload, against a hint.

    Raises:
        InvalidArgumentsError: the value doesn't fit; the error lists the faults.
    """
    try:
        return hint.check(value, path, payload)
    except errors.InvalidArgumentsError as e:
        faults.complete(e)
        raise


def suggest(name: str, among: Iterable[str]) -> str:
    """Makes a hint with the nearest name; empty when none is near."""
    near = difflib.get_close_matches(name[:64], list(among), n=1, cutoff=0.5)
    return f"did you mean {near[0]!r}?" if near else ""
