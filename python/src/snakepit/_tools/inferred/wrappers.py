"""Chooses from the code of a tool's wrappers how they get its arguments."""

from __future__ import annotations

import itertools
import logging
from typing import TYPE_CHECKING, Any, Final

from snakepit._tools.inferred import guards, memoizers, wrappercode

if TYPE_CHECKING:
    from collections.abc import Mapping
    from inspect import Parameter

_logger: Final = logging.getLogger("snakepit")


class Wrappers:
    """The wrappers of one function."""

    def __init__(self, chain: list[Any], bound: int) -> None:
        """Takes the function's layers, and how many of its first parameters Python fills."""
        self._memoizer = memoizers.find(chain)
        self._reads_places = guards.reader_of_places(chain, bound)
        self.were_read = False
        """The code of a wrapper has decided which arguments it gets."""
        self.has_own_loop = False

    def keyword_use(self, wrapper: Any, inner: Mapping[str, Parameter]) -> wrappercode.KeywordUse:
        """Reads what a wrapper does with its ``**kwargs``."""
        self.were_read = True
        return wrappercode.KeywordUse(wrapper, inner)

    def runs_a_loop(self, wrapper: Any) -> bool:
        """Reports whether a wrapper runs an event loop itself."""
        runs = wrappercode.runs_a_loop(wrapper)
        self.has_own_loop |= runs
        return runs

    def by_place(
        self,
        tool: str,
        parameters: Mapping[str, Parameter],
        by_name: set[str],
        known: tuple[str, ...],
        *,
        extra: bool,
    ) -> tuple[str, ...]:
        """Gives the parameters that the wrappers get in ``*args``.

        Args:
            tool: its name, for the log.
            parameters: those of the outermost layer.
            by_name: the arguments that may be passed by name.
            known: the parameters that a wrapper's signature takes only by place.
            extra: the tool has ``**kwargs``.
        """
        passed = known or self._for_memoizer(tool, parameters, by_name, extra=extra)
        if self._reads_places and len(by_name) > len(passed):
            _logger.error(
                "tool %r: its decorator %s goes through *args, and gets arguments in **kwargs; let "
                "it read kwargs too, or end the tool's parameters with a /",
                tool,
                self._reads_places,
            )
        return passed

    def _for_memoizer(
        self, tool: str, parameters: Mapping[str, Parameter], by_name: set[str], *, extra: bool
    ) -> tuple[str, ...]:
        """Gives the parameters that a cache must find in ``*args``, or logs that it can't."""
        if self._memoizer is None or not (by_name or extra):
            return ()
        places = [n for n, p in parameters.items() if p.kind is p.POSITIONAL_OR_KEYWORD]
        # A Context or a resource is no part of a key.
        leading = tuple(itertools.takewhile(by_name.__contains__, places))
        passed = leading if self._memoizer.takes_places else ()
        if set(passed) != by_name or extra:
            _logger.error(
                "tool %r: its decorator %s keeps results under *args and gets arguments in "
                "**kwargs, so callers can get each other's results; put kwargs into the key, or "
                "use @tool(cache=…)",
                tool,
                self._memoizer.name,
            )
        return passed
