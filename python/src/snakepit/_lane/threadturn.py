"""The fast path's turn on a thread that runs ``def`` tools: the main thread, or one of a pool."""

from __future__ import annotations

import threading
from time import monotonic
from typing import TYPE_CHECKING, Final

from snakepit._calls.call import Encoded
from snakepit._calls.interrupt import thread_token
from snakepit._lane import plainrun
from snakepit._lane.plaintool import Place

if TYPE_CHECKING:
    from snakepit._calls.interrupt import Token
    from snakepit._lane.fastpath import FastPath
    from snakepit._lane.poller import LaneReading

# For so many milliseconds a pool's thread waits for further calls.
_LINGER: Final = 20


def run_waiting(path: FastPath, token: Token) -> bool:
    """Runs the waiting calls, until they are done or this thread has lost the turn.

    Returns:
        Whether the token can be used again; a promoted call keeps it.
    """
    lock, waiting, dispatcher = path.lock, path.waiting, path.dispatcher
    new_variables, thread = dispatcher.new_variables, threading.get_ident()
    lock.acquire()
    while waiting and path.thread == thread:
        plain = path.begin(token)
        if plain is None:
            break
        lock.release()
        variables = new_variables()
        run = plainrun.run_traced if plain.asked.metadata else plainrun.run_tool
        result, failure = variables.run(run, plain)
        if plain.tool.must_be_quick:
            dispatcher.quick.note(plain.asked.tool, monotonic() - plain.started, plain.host_time)
        lock.acquire()
        if failure is not None or not path.end(plain, result):
            call = plain.promoted()
            lock.release()  # the end may wait for the tool's threads
            variables.run(dispatcher.finish, call, Encoded(result), failure)
            return False
    lock.release()
    return True


def take_pool_turn(path: FastPath, main: LaneReading) -> None:
    """Runs calls and reads the lane on a pool's thread, for as long as calls keep coming."""
    if not path.take_turn(Place.POOL):
        return
    token, thread = thread_token(), threading.get_ident()
    while run_waiting(path, token) and path.thread == thread:
        if not main.read_in_turn(_LINGER):
            path.leave_turn()
