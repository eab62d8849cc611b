"""The classes without declared fields of which this worker has restored objects.

Nothing can check that such an object has the attributes which new code expects.
"""

from __future__ import annotations

import weakref
from typing import Final

_by_id: Final[weakref.WeakValueDictionary[int, type]] = weakref.WeakValueDictionary()


def note(kind: type) -> None:
    """Takes a class that a checkpoint has objects of."""
    _by_id[id(kind)] = kind


def hint_for(raised: BaseException) -> str:
    """Explains an attribute that such an object lacks; empty for any other exception."""
    if type(raised) is not AttributeError or id(type(raised.obj)) not in _by_id:
        return ""
    kind = type(raised.obj).__qualname__
    return (
        f"if this {kind} comes from a checkpoint of older code, it lacks what __init__ has gained "
        f"since; give the class a default, as in `{raised.name} = None`, or make it a dataclass, "
        "so that on_memory_migrate gets its old objects"
    )
