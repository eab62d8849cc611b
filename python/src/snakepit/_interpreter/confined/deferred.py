"""A call that an unpickler makes."""

from __future__ import annotations

from typing import Any

from typing_extensions import override


class Call:
    """Is unpickled as the result of a function."""

    def __init__(self, function: Any, *arguments: object) -> None:
        """The function and its arguments are pickled."""
        self._reduced = function, arguments

    @override
    def __reduce__(self) -> tuple[Any, ...]:
        return self._reduced
