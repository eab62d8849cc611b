"""A call of a cached tool: the search for its result, and the keeping of a new one.

The arguments count as the caller sent them, so 1, 1.0 and True differ. A default from a factory
counts too. What the run has done decides where its result is used again:

- It looked at neither session nor metadata: for every caller.
- It took a ``Context``, or read the session: in that session, until the session ends or moves.
- It read keys of ``session.state``: while those keys are unchanged.
- It read ``ctx.caller`` or ``ctx.metadata``: while that is the same, apart from the trace context.
- It called a host tool, or forked: in that session, with the same metadata.
- It wrote the state, used the memory, submitted or cancelled a job, failed, or was asked to stop:
  never.

One tool's cache holds at most 64 MiB of encoded results, and drops the least recently used. A tool
that sends or receives chunks, or takes a session's resource, can't have a cache.
"""

from __future__ import annotations

import contextlib
import itertools
import os
from typing import TYPE_CHECKING, Final

from snakepit import errors
from snakepit._api import jobs
from snakepit._api.watchedcontext import WATCHED
from snakepit._sessions import memorytools, state
from snakepit._tools.cache import Result

if TYPE_CHECKING:
    from snakepit._api.watchedcontext import WatchedContext
    from snakepit._calls.cachekey import CacheKeys
    from snakepit._tools.cache import Cache
    from snakepit._values import Parts

_POSSIBLE_READS: Final = tuple(
    reads for count in range(len(WATCHED) + 1) for reads in itertools.combinations(WATCHED, count)
)


class _Forks:
    """Counts the forks of this process. What a forked child reads can't be seen."""

    def __init__(self) -> None:
        self.count = 0
        os.register_at_fork(before=self._add)

    def _add(self) -> None:
        self.count += 1


_forks: Final = _Forks()


class CachedRun:
    """Finds a result that a new run would give, or keeps the new run's."""

    def __init__(self, cache: Cache, keys: CacheKeys, context: WatchedContext) -> None:
        self._cache = cache
        self._keys = keys
        self._context = context
        self._forks = _forks.count
        self._found: list[Result] = []

    def search(self) -> None:
        """Collects the results for the call's arguments, session, metadata and caller."""
        found = (self._cache.find(self._keys.after(reads)) for reads in _POSSIBLE_READS)
        self._found = [result for result in found if result is not None]

    def result(self) -> Parts | None:
        """Gives a result that search has found and that is still valid; it may ask the host."""
        if self._needs_state():
            with contextlib.suppress(errors.Error):  # the tool runs, and meets the error itself
                self._context.watched_state.load()
        return self._valid()

    async def result_async(self) -> Parts | None:
        """Does what result does, on an event loop."""
        if self._needs_state():
            with contextlib.suppress(errors.Error):  # as above
                await self._context.watched_state.aload()
        return self._valid()

    def note_caller(self) -> None:
        """Ties the result to its caller, whom a batch has read from a context of its own."""
        self._context.watched_reads.add("caller")

    def _needs_state(self) -> bool:
        return any(result.state is not None for result in self._found)

    def _valid(self) -> Parts | None:
        for result in self._found:
            if result.state is None:
                return result.parts
            reads, digest = result.state
            if self._context.watched_state.digest(reads) == digest:
                return result.parts
        return None

    def keep(self, parts: Parts, session: str, host_tools: set[str]) -> None:
        """Keeps the run's result, unless the run has written the state, or used memory or jobs.

        A hit would skip the write or the job, and couldn't tell whether the memory has changed.

        Args:
            parts: the encoded result.
            session: the call's session.
            host_tools: the host tools that the run has called.
        """
        if host_tools & {state.SET, memorytools.OPEN, jobs.TOOL}:
            return
        reads, watched = self._context.watched_reads, self._context.watched_state
        if host_tools - {state.GET}:  # a host tool can see the call's session and metadata
            reads.update(("session", "metadata"))
        if _forks.count != self._forks:
            reads.update(WATCHED)
            watched.note_all()
        result = Result(parts, session if "session" in reads else "")
        state_reads = watched.reads()
        if state_reads is not None:
            digest = watched.digest(state_reads)
            if digest is None:  # the tool has caught the error of its read
                return
            result = result._replace(state=(state_reads, digest))
        self._cache.keep(self._keys.after(reads), result)
