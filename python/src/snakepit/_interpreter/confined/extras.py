"""Tries a variable without what cells have added to its objects, if that can't be pickled.

Such extras are attributes and callbacks that the object's own pickle would leave out.
"""

from __future__ import annotations

from dataclasses import dataclass, field
from typing import TYPE_CHECKING, Any, Final

if TYPE_CHECKING:
    from collections.abc import Callable


@dataclass(slots=True)
class _Trial:
    """The dicts keep each object alive, and so its id."""

    seen: dict[int, object] = field(default_factory=dict)
    """The objects with extras in the variable that is being tried."""
    is_bare: bool = False
    """This try leaves out all extras."""
    bare: dict[int, object] = field(default_factory=dict)
    """The objects that all further pickles have without them."""


_trial: Final = _Trial()


def to_pickle(value: object, added: dict[Any, Any]) -> dict[Any, Any]:
    """Gives those of an object's extras that the present pickle is to have."""
    if not added or id(value) in _trial.bare:
        return {}
    _trial.seen[id(value)] = value
    return {} if _trial.is_bare else added


def are_left_out_of(dump: Callable[[], object]) -> bool:
    """Runs a pickle, and again without the extras if it fails with them.

    If only that succeeds, all later pickles leave out the extras of these objects.
    """
    _trial.seen.clear()
    try:
        dump()
    except Exception:
        if not _trial.seen:
            raise
    else:
        return False
    _trial.is_bare = True
    try:
        dump()
    finally:
        _trial.is_bare = False
    _trial.bare.update(_trial.seen)
    return True
