"""Lists all faults of a call's arguments.

A check stops at the first fault, and notes on its error how to go on. Only a refusal that is final
goes on. So a good call pays nothing, and no validator of the tool's author runs a second time.
"""

from __future__ import annotations

import functools
import itertools
from typing import TYPE_CHECKING, Final

from snakepit import errors

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable, Iterator

    from snakepit._tools.hints import Misfit

MAX_FAULTS: Final = 50
# The attributes of an error whose list isn't made yet.
_OWN: Final = "_own_faults"
_LATER: Final = "_later_refusals"


def refusal(misfits: Iterator[Misfit], path: str) -> errors.InvalidArgumentsError:
    """Makes the error for the misfits in the value at a path. It reads only the first one."""
    misfit = next(misfits)
    place = path + misfit.path
    error = errors.InvalidArgumentsError(f"{misfit.text()} at {place}{misfit.advice}", path=place)
    vars(error)[_OWN] = functools.partial(_of_misfits, itertools.chain([misfit], misfits), path)
    return error


def go_on(error: errors.Error, later: Iterable[errors.Error]) -> None:
    """Notes the refusals of the values that aren't checked yet. The iterable must be lazy."""
    vars(error).setdefault(_LATER, []).append(later)


def complete(error: errors.Error) -> None:
    """Checks the remaining values, and gives the error its list of faults."""
    found: dict[errors.Fault, None] = {}
    try:
        for count, fault in enumerate(_all_of(error, with_hint=False)):
            if count == MAX_FAULTS:
                error.more_faults = True
                break
            found[fault] = None
    except Exception:  # noqa: BLE001  a validator has failed, and the call is refused in any case
        error.more_faults = True
    error.faults = tuple(found)


def _all_of(error: errors.Error, *, with_hint: bool) -> Iterator[errors.Fault]:
    own: Callable[[], Iterator[errors.Fault]] | None = vars(error).pop(_OWN, None)
    later = vars(error).pop(_LATER, ())
    if own is not None:
        yield from own()
    else:
        detail = error.message.removesuffix(f" at {error.path}")
        hint = f" ({error.hint})" if with_hint and error.hint else ""
        yield errors.Fault(error.path or "$", detail + hint)
    for refusals in later:
        for other in refusals:
            yield from _all_of(other, with_hint=True)


def _of_misfits(misfits: Iterable[Misfit], path: str) -> Iterator[errors.Fault]:
    return (errors.Fault(path + misfit.path, misfit.text()) for misfit in misfits)
