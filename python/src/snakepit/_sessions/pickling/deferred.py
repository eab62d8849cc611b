"""A call that an unpickler makes."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

from typing_extensions import override

if TYPE_CHECKING:
    from collections.abc import Callable


class Call:
    """Is unpickled as the result of a function."""

    def __init__(
        self, function: Any, *arguments: object, reached: Callable[[], object] | None = None
    ) -> None:
        """The function and its arguments are pickled. The pickler calls reached just before."""
        self._reduced = function, arguments
        self._reached = reached

    @override
    def __reduce__(self) -> tuple[Any, ...]:
        if self._reached is not None:
            self._reached()
        return self._reduced
