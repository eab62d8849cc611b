"""The hosts that a client can call, and its connections to them."""

from __future__ import annotations

import dataclasses
import math
import os
import threading
import time
import weakref
from typing import TYPE_CHECKING, Final

from snakepit import errors
from snakepit.client import _failures
from snakepit.client._connection import Connection

if TYPE_CHECKING:
    from collections.abc import Callable

    from snakepit.client._address import Address
    from snakepit.client._waiting import Waiter

_MAX_NODES: Final = 64
_CONNECT_TIMEOUT: Final = 75.0  # an upgrade takes up to twice upgrade_wait, which is 30 s
_CONNECT_TIMEOUT_AMONG_SEVERAL: Final = 3.0
_CONNECT_POLL: Final = 0.005
_DOWN_TIME: Final = 10.0
_TAKES_NO_CALLS: Final = ("draining", "no_quorum", "fenced", "node_removed", "disk_full")


@dataclasses.dataclass
class _Node:
    address: Address
    is_learned: bool = False
    """Another node has named it. It gets calls only while the given nodes are down."""
    connection: Connection | None = None
    failed_at: float = -math.inf


class Nodes:
    """Chooses the node for each request. All threads and event loops of a process may share it.

    The given addresses take turns. A node that a cluster has named is used only while none of them
    is up.
    """

    def __init__(self, addresses: list[Address], reconnect_wait: float) -> None:
        self.reconnect_wait = reconnect_wait
        self.has_answered = False
        self.name = ",".join(address.name for address in addresses)
        self._pid = 0  # of the process that has connected
        self._lock = threading.Lock()  # guards all below
        self._nodes = {address.name: _Node(address) for address in addresses}
        self._open: weakref.WeakSet[Connection] = weakref.WeakSet()
        self._turn = 0
        self._is_closed = False
        finalizer = weakref.finalize(self, _close_forgotten, self._nodes, os.getpid())
        finalizer.atexit = False

    def count(self) -> int:
        return len(self._nodes)

    async def connect(self, waiter: Waiter, check: Callable[[], None]) -> Connection:
        """Gives a held connection to a node that has answered. check raises to end the wait."""
        connection = self._take()
        if connection.is_greeted:
            return connection
        try:
            while connection.is_connecting():
                check()
                await waiter.sleep(_CONNECT_POLL)
            await self._greet(connection, waiter)
        except BaseException:
            connection.release()
            raise
        return connection

    def note(self, connection: Connection, error: errors.Error) -> None:
        """Prefers other nodes for a while, if an error says that this one takes no calls."""
        is_gone = _failures.is_of_connection(error) or _failures.is_leaving(error)
        is_cut_off = error.reason == "host_unreachable" and not error.may_have_run
        is_gone |= is_cut_off and self.count() > 1  # another node may reach the session's owner
        if (is_gone or error.reason in _TAKES_NO_CALLS) and not error.ran:
            self._give_up(connection)

    def close(self) -> None:
        if self._is_inherited():
            return
        with self._lock:
            self._is_closed = True
            connections = list(self._open)
        for connection in connections:
            connection.close()

    def _is_inherited(self) -> bool:
        return self._pid not in (0, os.getpid())

    def _take(self) -> Connection:
        if self._is_inherited():
            raise _failures.forked()
        with self._lock:
            if self._is_closed:
                raise _failures.closed(sent=False)
            node = self._choose()
            while node.connection is None or not node.connection.hold():
                timeout = _CONNECT_TIMEOUT if self.count() == 1 else _CONNECT_TIMEOUT_AMONG_SEVERAL
                node.connection = Connection(node.address, timeout)
                self._open.add(node.connection)
                self._pid = os.getpid()
            return node.connection

    def _choose(self) -> _Node:
        if len(self._nodes) == 1:
            return next(iter(self._nodes.values()))
        now = time.monotonic()
        up = [node for node in self._nodes.values() if now - node.failed_at > _DOWN_TIME]
        if not up:
            return min(self._nodes.values(), key=lambda node: node.failed_at)
        chosen = [node for node in up if not node.is_learned] or up
        self._turn += 1
        return chosen[self._turn % len(chosen)]

    async def _greet(self, connection: Connection, waiter: Waiter) -> None:
        try:
            await connection.greet(waiter)
        except errors.Error:
            self._give_up(connection)
            raise
        self.has_answered = True
        address = connection.address
        is_cluster_port = address.local is None and not address.token
        with self._lock:
            for name in connection.status.other_nodes if is_cluster_port else ():
                if name not in self._nodes and self.count() < _MAX_NODES:
                    other = dataclasses.replace(address, name=name)
                    self._nodes[name] = _Node(other, is_learned=True)

    def _give_up(self, connection: Connection) -> None:
        connection.retire()
        with self._lock:
            self._nodes[connection.address.name].failed_at = time.monotonic()


def _close_forgotten(nodes: dict[str, _Node], pid: int) -> None:
    """Closes the channels of a client that was dropped without close, which gRPC doesn't do."""
    for node in nodes.values():
        if node.connection is not None and pid == os.getpid():
            node.connection.close()
