"""Works out how a tool must be called for each of its wrappers to find the arguments."""

from __future__ import annotations

import contextlib
from typing import TYPE_CHECKING, Final, NoReturn

from snakepit._tools.hints.copies import copier_of, is_hashed_by_identity
from snakepit._tools.shape import UnsafeToolError
from snakepit._tools.wrapperuse import uses_of

if TYPE_CHECKING:
    from collections.abc import Iterable

    from snakepit._tools.shape import Shape
    from snakepit._tools.signature import Signature
    from snakepit._tools.wrapperuse import Use

_ADVICE: Final = (
    "write @tool(by_name=True) to pass every argument in kwargs, or by_name=False to pass the "
    "required ones in args and the others in kwargs"
)


def placed(
    shape: Shape, signature: Signature, usual: tuple[str, ...]
) -> tuple[tuple[str, ...], frozenset[str]]:
    """Gives the parameters to pass by place, and those whose defaults a wrapper must get.

    A statement such as ``log(args, kwargs.get("user"))`` may as well make a cache's key, so it gets
    what it reads if a call can give that. Otherwise it counts for neither args nor kwargs.

    Raises:
        UnsafeToolError: no call puts each argument where each wrapper looks for it.
    """
    with contextlib.suppress(UnsafeToolError):
        needs = _Needs(shape, signature, lenient=False)
        return needs.by_place(usual), needs.defaults
    needs = _Needs(shape, signature, lenient=True)
    return needs.by_place(usual), needs.defaults


class _Needs:
    """Where the wrappers of one tool look for its arguments."""

    def __init__(self, shape: Shape, signature: Signature, *, lenient: bool) -> None:
        """Reads the wrappers.

        Raises:
            UnsafeToolError: a wrapper passes an argument on where one below it doesn't look.
        """
        self.defaults: frozenset[str] = frozenset()
        """The parameters that a wrapper looks up as if they were always given."""
        self._shape, self._signature = shape, signature
        self._order = (*signature.positional, *shape.places)
        self._arguments = [signature.renamed.get(key, key) for key in signature.checkers]
        self._required = [signature.renamed.get(key, key) for key in signature.required]
        # Each of these has the first wrapper that looks for a parameter there.
        self._in: dict[str, dict[str, str]] = {"args": {}, "kwargs": {}}
        # Where the wrappers so far put the parameters that they name.
        self._passed_in: dict[str, str] = {}
        filled: set[str] = set()
        for use in uses_of(shape.chain, shape.bound, lenient=lenient):
            self._note(use, "args", self._sought_in_args(use))
            self._note(use, "kwargs", self._sought_in_kwargs(use))
            self._passed_in |= {n: "kwargs" if n in use.sets else "args" for n in use.named}
            self.defaults |= use.looks_up | use.probes
            filled |= use.may_lack | use.sets
        # validate_call would check a default.
        self.defaults = frozenset() if shape.validates else self.defaults - filled

    def by_place(self, usual: tuple[str, ...]) -> tuple[str, ...]:
        """Gives the parameters to pass by place: the usual ones if no wrapper needs others.

        Raises:
            UnsafeToolError: no call puts each argument where each wrapper looks for it.
        """
        in_args, in_kwargs = self._in["args"], self._in["kwargs"]
        for name in in_args:
            if name not in self._order:
                self._refuse(in_args[name], name, "args", "it can only be passed by name")
        fixed = len(self._signature.positional)
        count = max(
            [fixed + len(self._shape.by_place), *(self._order.index(n) + 1 for n in in_args)]
        )
        for place, name in enumerate(self._order[:count]):
            if name in in_kwargs:
                rival = next((in_args[n] for n in self._order[place:] if n in in_args), "")
                why = f"{rival} needs it in args" if rival else "it can only be passed by position"
                if rival == in_kwargs[name]:
                    why = "it also reads args, and its code doesn't show that either place will do"
                self._refuse(in_kwargs[name], name, "kwargs", why)
        needed = self._order[fixed:count]
        if len(needed) <= len(self._shape.by_place):
            needed = self._shape.by_place
        return max(needed, usual, key=len) if in_kwargs.keys().isdisjoint(usual) else needed

    def _sought_in_args(self, use: Use) -> list[str]:
        # As in `args[0] if args else kwargs["user"]`. A lookup can miss in silence, an index can't.
        either = use.places_in_branch & {i for i, n in enumerate(self._order) if n in use.looks_up}
        sought = [name for place, name in enumerate(self._order) if place in use.places - either]
        if use.unpacks:
            sought += [name for name in self._required if name in self._order]
        if use.reads_args and not use.reads_kwargs:
            if self._signature.extra is not None:
                self._refuse(use.name, "**", "args", "the tool takes further arguments by name")
            apart = (use.looks_up | use.sets).difference(self._required)
            sought += [name for name in self._arguments if name not in apart]
        return sought

    def _sought_in_kwargs(self, use: Use) -> list[str]:
        sought = [name for name in self._shape.parameters if name in use.looks_up | use.sets]
        if use.reads_kwargs and not (use.reads_args or use.places & set(range(len(self._order)))):
            sought += self._arguments
        return sought

    def _note(self, use: Use, where: str, names: Iterable[str]) -> None:
        for name in (name for name in names if name not in use.named):
            if name not in self._passed_in:
                self._in[where].setdefault(name, use.name)
            elif self._passed_in[name] != where:
                why = f"a wrapper above it passes it in {self._passed_in[name]}"
                self._refuse(use.name, name, where, why)

    def _refuse(self, wrapper: str, name: str, where: str, why: str) -> NoReturn:
        sought = "every argument" if name == "**" else repr(name)
        msg = (
            f"tool {self._signature.name!r}: its decorator {wrapper} looks for {sought} in {where} "
            f"and would miss it, since {why}; {_ADVICE}"
        )
        raise UnsafeToolError(msg)


def changeable_defaults(shape: Shape) -> frozenset[str]:
    """Names the parameters that must get a copy of their default although a wrapper is in between.

    The function's own default is one object for all calls. It stays where a wrapper fills the
    argument.
    """
    defaults = {n: p.default for n, p in shape.parameters.items() if n in shape.left_out}
    names = {name for name, default in defaults.items() if copier_of(default) is not None}
    if shape.validates:  # it would check a copy, and copies a default itself unless that has a hash
        names = {name for name in names if is_hashed_by_identity(defaults[name])}
    if not names:
        return frozenset()
    return frozenset(names.difference(*(use.sets for use in uses_of(shape.chain, shape.bound))))


def is_cached(shape: Shape) -> bool:
    """Reports whether a wrapper is a cache like those of functools."""
    return any(hasattr(layer, "cache_clear") for layer in shape.chain)


def may_hash_arguments(shape: Shape) -> bool:
    """Reports whether a wrapper uses its arguments as a whole, as a cache does for its key."""
    uses = uses_of(shape.chain, shape.bound)
    return is_cached(shape) or any(u.reads_args or u.reads_kwargs or u.reads_all for u in uses)
