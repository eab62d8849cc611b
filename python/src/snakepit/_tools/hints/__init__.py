"""Type hints, as tools' signatures have them: the check of values, and JSON Schemas.

A hint becomes a tree of nodes. msgspec checks the values as far as it knows the hints, since it's
the fastest. The nodes do the rest: constraints and classes that msgspec doesn't know, and the forms
that values have in JSON.
"""

from snakepit._tools.hints.classdefaults import ClassDefaults
from snakepit._tools.hints.classes import Impossible
from snakepit._tools.hints.declarations import MISSING, Declaration, declared
from snakepit._tools.hints.docstrings import descriptions
from snakepit._tools.hints.factories import has_factory
from snakepit._tools.hints.models import checked_again
from snakepit._tools.hints.node import (
    NOT_NATIVE,
    Definitions,
    HintError,
    Misfit,
    Node,
    as_it_is,
    msgspec_knows,
    reaches_user_code,
)
from snakepit._tools.hints.parts import bare, has_items
from snakepit._tools.hints.reader import Reader, unaliased
from snakepit._tools.hints.records import describe
from snakepit._tools.hints.unquoting import readings

__all__ = [
    "MISSING",
    "NOT_NATIVE",
    "ClassDefaults",
    "Declaration",
    "Definitions",
    "HintError",
    "Impossible",
    "Misfit",
    "Node",
    "Reader",
    "as_it_is",
    "bare",
    "checked_again",
    "declared",
    "describe",
    "descriptions",
    "has_factory",
    "has_items",
    "msgspec_knows",
    "reaches_user_code",
    "readings",
    "unaliased",
]
