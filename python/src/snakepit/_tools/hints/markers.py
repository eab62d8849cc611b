"""Hints such as ``Annotated[ObjectId, ObjectIdSchema]``, whose marker tells pydantic the type."""

from __future__ import annotations

import contextlib
from typing import TYPE_CHECKING, Any, get_args

from typing_extensions import override

from snakepit._tools.hints import classes
from snakepit._tools.hints.models import Validated
from snakepit._tools.hints.node import Misfit

if TYPE_CHECKING:
    from snakepit._tools.hints.node import Convert, Node, Tried


def decides_type(item: object) -> bool:
    """Reports whether a part of Annotated may take values that the hint's type refuses."""
    kind = item if isinstance(item, type) else type(item)
    if kind.__module__.partition(".")[0] in ("pydantic", "snakepit"):
        return kind.__name__ in ("SkipValidation", "GetPydanticSchema", "ValidateAs")
    return hasattr(kind, "__get_pydantic_core_schema__")


class Marked(Validated):
    """A hint whose marker gets a value as it was sent, if the type itself can't convert it."""

    def __init__(self, hint: Any, base: Node) -> None:
        super().__init__(hint, base)
        # A marker class for a foreign type mostly parses the text itself.
        has_class = any(isinstance(m, type) and decides_type(m) for m in get_args(hint)[1:])
        parses = has_class and isinstance(base, classes.Made)
        self._as_sent = Validated(hint, base, raw=True) if parses else None

    @override
    def convert(self, value: Any, tried: Tried) -> Any:
        if self._as_sent is not None:
            with contextlib.suppress(Misfit):  # the marker may take only instances
                return self._as_sent.convert(value, tried)
        return super().convert(value, tried)

    @override
    def unvalidated(self, value: Any, tried: Tried, convert: Convert) -> Any:
        try:
            return super().unvalidated(value, tried, convert)
        except Misfit:
            return value
