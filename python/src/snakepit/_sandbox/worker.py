"""Confines the worker of an ordinary adapter, in two steps that both precede the adapter's import.

The first step comes before gRPC starts its threads, which Landlock would miss. It leaves the worker
the right to listen in its socket folder. The second step takes that right away from all threads.
"""

from __future__ import annotations

import contextlib
import os
import socket
import threading
from pathlib import Path
from typing import TYPE_CHECKING, Final

from snakepit._lane.listener import bind_beside
from snakepit._sandbox import layers, readable
from snakepit._sandbox.policy import SandboxError
from snakepit._sessions.memory import clone, files, store, watch

if TYPE_CHECKING:
    from snakepit._sandbox.policy import Policy

# The host connects to this socket, beside the worker's others. Its end is in plugin/storelink.go.
_STORE_SOCKET: Final = "store"
_HOST_TIMEOUT: Final = 10.0
# They name paths in the host's folders, which are out of reach. ctx.tempdir then uses TMPDIR.
_USELESS_VARIABLES: Final = "SNAKEPIT_WORKER_SCRATCH", "SNAKEPIT_WORKER_STACKS"


def confine(policy: Policy, adapter_file: Path | None) -> None:
    """Does the first step. adapter_file is None for an adapter that is a module.

    Raises:
        SandboxError: a layer is missing, or can't be applied.
    """
    for name in _USELESS_VARIABLES:
        os.environ.pop(name, None)
    code = () if adapter_file is None else readable.folders_of_adapter(policy, adapter_file)
    needs = layers.Needs(code, os.environ["PLUGIN_UNIX_SOCKET_DIR"])
    layers.apply(policy, needs)
    files.folder_limit = policy.folder_size
    watch.is_allowed = False
    clone.can_kill_children = layers.scopes_signals(policy)


def seal(policy: Policy, address: str) -> socket.socket:
    """Does the second step, once gRPC listens at address; gives the listener for the lane.

    Raises:
        SandboxError: the filter can't be added.
    """
    lane = bind_beside(address)
    if lane is None:
        raise SandboxError("the worker can't listen for its lane")
    store.Connection.through_host = _StoreLink(Path(address).with_name(_STORE_SOCKET)).connect
    layers.seal(policy)
    return lane


class _StoreLink:
    """Gets connections to the store of checkpoints from the host, since connect is forbidden."""

    def __init__(self, path: Path) -> None:
        self._listener = socket.socket(socket.AF_UNIX)
        self._listener.bind(str(path))
        self._listener.listen(socket.SOMAXCONN)  # each new host waits there until it's needed
        self._listener.setblocking(False)
        self._lock = threading.Lock()
        self._host: socket.socket | None = None  # guarded by the lock

    def connect(self, ticket: bytes) -> socket.socket:
        """Gives a connection on which the host has shown the ticket.

        Raises:
            OSError: the host is gone, or can't reach its store.
        """
        with self._lock:
            host = self._newest_host()
            host.sendall(ticket, socket.MSG_NOSIGNAL)
            # The answer repeats the ticket. Another one is late for a request that has timed out.
            while True:
                answered, fds, _, _ = socket.recv_fds(host, len(ticket), 1)
                connections = [socket.socket(fileno=fd) for fd in fds]
                if answered == ticket and connections:
                    connections[0].set_inheritable(False)
                    return connections[0]
                for late in connections:
                    late.close()
                if answered in {ticket, b""}:
                    raise ConnectionError("the host has given no connection")

    def _newest_host(self) -> socket.socket:
        with contextlib.suppress(BlockingIOError):
            while True:
                newer, _ = self._listener.accept()
                newer.settimeout(_HOST_TIMEOUT)
                if self._host is not None:
                    self._host.close()
                self._host = newer
        if self._host is None:
            raise ConnectionError("no host has connected")
        return self._host
