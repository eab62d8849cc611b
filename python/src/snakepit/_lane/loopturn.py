"""The fast path's turn on the adapter's event loop, which then reads the lane itself."""

from __future__ import annotations

import asyncio
import os
import threading
from typing import TYPE_CHECKING, Final

from snakepit._calls.call import Encoded
from snakepit._calls.interrupt import NO_TOOL
from snakepit._lane import plainrun
from snakepit._lane.plaintool import Place
from snakepit._telemetry import tracing
from snakepit.plugin._descriptors import release_descriptors

if TYPE_CHECKING:
    from snakepit._lane.fastpath import FastPath
    from snakepit._lane.plaincall import PlainCall
    from snakepit._lane.poller import LaneReading, Reader
    from snakepit._tools.toolloop import ToolLoop
    from snakepit._values import Parts

# The most tasks that are made ahead for one round of the loop. The adapter's other tasks wait for
# the round's end.
_MAX_AHEAD: Final = 32


class LoopTurn:
    """Runs each plain call of an ``async def`` tool as a task of its own.

    A round of the loop costs more than a small call. So tasks are made ahead, and each begins the
    first waiting call if a slot is free by then. All methods but invite run on the loop.
    """

    def __init__(self, path: FastPath, main: LaneReading, loop: ToolLoop) -> None:
        """Starts nothing yet."""
        self._path = path
        self._main = main
        self._tool_loop = loop
        self._loop: asyncio.AbstractEventLoop
        self._thread = -1
        self._ahead = 1  # doubles with each round in which no task finds the slots taken
        self._is_round_due = False
        self._reader: Reader | None = None
        # A copy of the reader's descriptor. Another thread may close that one, and the loop would
        # go on watching its number.
        self._fd = -1

    def invite(self) -> None:
        """Asks the loop to take the turn; from any thread."""
        self._loop = self._tool_loop.start()
        self._loop.call_soon_threadsafe(self._take)

    def release_in_child(self) -> None:
        """Releases the copy of the lane's descriptor in a forked child."""
        if self._fd >= 0:
            release_descriptors((self._fd,))

    def _take(self) -> None:
        if not self._path.take_turn(Place.LOOP):
            return
        self._thread = threading.get_ident()
        if self._reader is not self._main.reader:
            self._unwatch()
            self._watch()
        self._spawn()

    def _watch(self) -> None:
        """Without a descriptor, the standby reader ends the turn."""
        self._reader, self._fd = self._main.copy_descriptor()
        if self._reader is not None:
            self._loop.add_reader(self._fd, self._read)

    def _unwatch(self) -> None:
        if self._reader is not None:
            fd, self._fd, self._reader = self._fd, -1, None
            self._loop.remove_reader(fd)
            os.close(fd)

    def _read(self) -> None:
        if self._path.thread != self._thread or self._reader is not self._main.reader:
            self._unwatch()
            return
        self._main.read_in_turn(None)
        self._spawn()

    def _spawn(self) -> None:
        path = self._path
        if self._is_round_due or path.thread != self._thread or not path.waiting:
            return
        free = path.slots - len(path.running)
        if not free:
            return  # the end of a call comes back here
        create_task, new_variables = self._loop.create_task, path.dispatcher.new_variables
        self._is_round_due = True
        for _ in range(min(len(path.waiting), max(free, self._ahead))):
            create_task(self._run_next(), context=new_variables())
        self._loop.call_soon(self._end_round)

    def _end_round(self) -> None:
        self._is_round_due = False
        self._ahead = 1 if self._path.running else min(2 * self._ahead, _MAX_AHEAD)
        self._spawn()

    async def _run_next(self) -> None:
        path = self._path
        with path.lock:
            if path.thread != self._thread or not path.waiting or len(path.running) >= path.slots:
                return
            plain = path.begin(NO_TOOL)
            if plain is None:
                return
            plain.task = asyncio.current_task(self._loop)
        if plain.asked.metadata:
            with tracing.of_call(plain.asked.metadata):
                self._end(plain, *await plainrun.run_async_tool(plain))
        else:
            self._end(plain, *await plainrun.run_async_tool(plain))

    def _end(self, plain: PlainCall, result: Parts, failure: BaseException | None) -> None:
        path = self._path
        with path.lock:
            is_sent = failure is None and path.end(plain, result)
        if not is_sent:
            path.dispatcher.loop_runner.finish(plain.promoted(), Encoded(result), failure)
        plain.task = None  # the task's variables lead back here, and a cycle waits for a collection
        if not self._is_round_due:
            self._spawn()
