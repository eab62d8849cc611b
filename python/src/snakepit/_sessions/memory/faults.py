"""Finds the keys for which a checkpoint can't be unpickled, by loading it once more."""

from __future__ import annotations

import time
from typing import TYPE_CHECKING, Any, Final

from snakepit._sessions.memory import shapes
from snakepit._sessions.memory.pieces import PieceReader
from snakepit._sessions.pickling import failures, salvage

if TYPE_CHECKING:
    import pickle
    from collections.abc import Collection

    from snakepit._sessions.memory.unpickler import Unpickler

# For so many seconds of CPU time a failed call looks for the keys.
_BUDGET: Final = 2.0


class _OverBudget(BaseException):
    """Ends the search. The adapter's ``except Exception`` lets it pass."""


def keys_in(data: memoryview, buffers: list[pickle.PickleBuffer], names: Unpickler) -> list[str]:
    """Names the keys whose values don't load. Gives none if it can't tell them in time.

    The unpickler in names only finds the classes and functions.
    """
    end = time.thread_time() + _BUDGET

    def pace(*_step: object) -> None:
        if time.thread_time() > end:
            raise _OverBudget

    def find_class(module: str, name: str) -> Any:
        is_check = (module, name) == (shapes.__name__, "check")
        return salvage.arguments_of if is_check else names.find_class(module, name)

    source = PieceReader([data], pace, gives_views=False)
    loading = salvage.Salvage(source, buffers, pace, Exception, find_class)
    try:
        (_, items), known = loading.load()
        _check_shapes(loading, known if isinstance(known, list) else [], names.chosen())
        return [failures.name_of(key) for key in loading.reasons_of(items)]
    except (Exception, _OverBudget):  # noqa: BLE001  the caller has the error that counts
        return []


def _check_shapes(
    loading: salvage.Salvage, known: list[shapes.Shape], chosen: Collection[object]
) -> None:
    for shape in known:
        try:
            shapes.check(None, [shape], loading.objects, chosen)
        except Exception as e:  # noqa: BLE001  a field's default may raise anything
            loading.reject(shape[0], e)
