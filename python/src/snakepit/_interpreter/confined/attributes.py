"""Keeps the attributes that cells set on frames of pandas, as by ``frame.name = "sales"``.

pandas leaves them out of a pickle. One that can't be pickled mustn't cost its frame.
"""

from __future__ import annotations

import sys
from dataclasses import dataclass, field
from typing import TYPE_CHECKING, Any, Final

if TYPE_CHECKING:
    from collections.abc import Callable


@dataclass(slots=True)
class _Trial:
    """The dicts keep each frame alive, and so its id."""

    seen: dict[int, object] = field(default_factory=dict)
    """The frames with added attributes in the variable that is being tried."""
    is_bare: bool = False
    """This try leaves out all added attributes."""
    bare: dict[int, object] = field(default_factory=dict)
    """The frames that all further pickles have without them."""


_trial: Final = _Trial()


def added_to(frame: Any) -> dict[str, Any]:
    """Gives the attributes that a frame's pickle is to have beside those of pandas."""
    kind = type(frame)
    # A subclass with a way of its own may leave them out on purpose.
    has_own_way = kind.__getstate__ is not sys.modules["pandas.core.generic"].NDFrame.__getstate__
    if has_own_way or id(frame) in _trial.bare:
        return {}
    own = {"_attrs", *getattr(kind, "_internal_names_set", ())}
    base = next(base for base in kind.__mro__ if base.__module__.partition(".")[0] == "pandas")
    added = {k: v for k, v in vars(frame).items() if k not in own and not hasattr(base, k)}
    if added:
        _trial.seen[id(frame)] = frame
    return {} if _trial.is_bare else added


def are_left_out_of(dump: Callable[[], object]) -> bool:
    """Runs a pickle, and again without the added attributes if it fails with them.

    If only that succeeds, all later pickles leave out the attributes of these frames.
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
