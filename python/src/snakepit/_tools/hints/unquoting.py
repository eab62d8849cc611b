"""Puts numbers and bools in the place of their texts, where a hint doesn't take the text.

Validators and ``__post_init__`` may change their input and have effects, so the types in a hint
decide, and that code runs once, in the check. Where the types can't decide, a copy is tried: for a
union whose options disagree about a text, for a class that only pydantic can look into, and for a
validator that runs before the type check, which may parse the text or pass it on.
"""

from __future__ import annotations

import copy
from typing import TYPE_CHECKING, Any

from snakepit._tools.hints.classes import Impossible
from snakepit._tools.hints.node import Misfit, Node, reaches_user_code

if TYPE_CHECKING:
    from collections.abc import Iterator

    from snakepit._values import Quoted


def readings(node: Node, value: Any, quoted: Quoted) -> Iterator[Any]:
    """Gives one or two readings of a value. The second is checked if the first is refused.

    A hint with reads_text gets the text in the first reading, and the number in the second.
    """
    first = _Unquoting(text_for_readers=True)
    with_text = first.of(node, value, quoted)
    if not first.met_reader:
        yield with_text
        return
    yield copied(with_text)
    with_numbers = _Unquoting(text_for_readers=False).of(node, value, quoted)
    if not _same(with_text, with_numbers, quoted):
        yield with_numbers


class _Unquoting:
    """One pass over one value. It changes nothing in place."""

    def __init__(self, *, text_for_readers: bool) -> None:
        self.met_reader = False
        self._text_for_readers = text_for_readers
        # By node and place in the value. Without it the time for nested unions would double with
        # each level.
        self._done: dict[tuple[int, int], Any] = {}
        self._user_code: dict[Node, bool] = {}

    def of(self, node: Node, value: Any, quoted: Quoted) -> Any:
        """Gives the value that is to be checked against a node; value itself if nothing changes."""
        if node.reads_text and self._text_for_readers:
            self.met_reader = True
            return value
        if not isinstance(quoted, dict):
            return self._text(node, value, quoted)
        known = (id(node), id(quoted))
        if known not in self._done:
            self._done[known] = self._container(node, value, quoted)
        return self._done[known]

    def _text(self, node: Node, text: Any, number: Quoted) -> Any:
        options = tuple(node.alternatives())
        if options and self._has_user_code(node):
            return self._among(options, text, number)
        if isinstance(node, Impossible) or (not options and tuple(node.parts())):
            return text  # the hint is no number's, and a model's validator may read the text
        return text if self._fits(node, text) else number

    def _container(self, node: Node, value: Any, quoted: dict[Any, Quoted]) -> Any:
        if not self._has_user_code(node) and self._fits(node, value):
            return value
        options = tuple(node.alternatives())
        if options:
            return self._among(options, value, quoted)
        if not tuple(node.parts()):  # an array, for example
            fits = self._has_user_code(node) and self._fits(node, value)
            return value if fits else _all_numbers(value, quoted)
        parts = {}
        for key, inner in quoted.items():
            if self._text_for_readers and node.reads_text_at(key):
                self.met_reader = True
            elif (part := node.part_at(key)) is not None:
                parts[key] = self.of(part, value[key], inner)
        return _replaced(value, parts)

    def _among(self, options: tuple[Node, ...], value: Any, quoted: Quoted) -> Any:
        """Gives the value for the first option that fits; those that take the text come first."""
        candidates = [(option, self.of(option, value, quoted)) for option in options]
        possible = [(o, c) for o, c in candidates if self._has_user_code(o) or self._fits(o, c)]
        if not possible:
            return candidates[0][1]
        possible.sort(key=lambda pair: pair[1] is not value)
        for i, (option, candidate) in enumerate(possible[:-1]):
            rest_agree = all(_same(candidate, other, quoted) for _, other in possible[i + 1 :])
            if rest_agree or self._fits(option, candidate):
                return candidate
        return possible[-1][1]

    def _has_user_code(self, node: Node) -> bool:
        if node not in self._user_code:
            self._user_code[node] = reaches_user_code(node)
        return self._user_code[node]

    def _fits(self, node: Node, value: Any) -> bool:
        try:
            node.convert(copied(value) if self._has_user_code(node) else value, {})
        except (Misfit, UnicodeEncodeError):
            return False
        return True


def copied(value: Any) -> Any:
    """Copies a decoded value in depth. copy.deepcopy refuses a memoryview."""
    if type(value) is dict:
        return {key: copied(item) for key, item in value.items()}
    if type(value) in (list, tuple):
        return type(value)(map(copied, value))
    if isinstance(value, memoryview):
        return value if value.readonly else memoryview(bytearray(value))
    return copy.deepcopy(value)


def _same(one: Any, other: Any, quoted: Quoted) -> bool:
    """Reports whether two results for one value have numbers in the same places."""
    if not isinstance(quoted, dict):
        return one is other
    return all(_same(one[key], other[key], inner) for key, inner in quoted.items())


def _all_numbers(value: Any, quoted: Quoted) -> Any:
    if not isinstance(quoted, dict):
        return quoted
    return _replaced(value, {key: _all_numbers(value[key], q) for key, q in quoted.items()})


def _replaced(container: Any, parts: dict[Any, Any]) -> Any:
    if all(part is container[key] for key, part in parts.items()):
        return container
    if isinstance(container, dict):
        return container | parts
    return type(container)(parts.get(i, item) for i, item in enumerate(container))
