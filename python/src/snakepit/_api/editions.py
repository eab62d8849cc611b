"""The edition: the version of the SDK's rules by which an adapter is written."""

from __future__ import annotations

import os
from typing import Final

from snakepit._api.tool import DefinitionError

CURRENT: Final = 2

_VARIABLE: Final = "SNAKEPIT_WORKER_EDITION"
_STEP_FROM_FIRST: Final = (
    "this SDK has no edition 1: run `snakepit doctor` of version 1.1, change what it names, and "
    "remove the call of edition or the knob; `snakepit manual upgrading` has the differences"
)


def edition(number: int) -> None:
    """States by which edition's rules this adapter is written. An SDK without them refuses it.

    This SDK has edition 2, so an adapter needs no such line. The knob ``edition`` states the same
    for a pool.

    Raises:
        DefinitionError: this SDK lacks that edition.
    """
    if type(number) is int and number == CURRENT:
        return
    if type(number) is int and number == 1:
        raise DefinitionError(_STEP_FROM_FIRST)
    msg = f"this SDK has edition {CURRENT}, and not {number!r}"
    raise DefinitionError(msg)


def check_host() -> None:
    """Does what edition does, for the edition that the host expects."""
    if told := os.environ.get(_VARIABLE):
        edition(int(told))
