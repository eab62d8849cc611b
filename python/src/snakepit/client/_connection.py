"""One gRPC channel to one host."""

from __future__ import annotations

import contextlib
import threading
from typing import TYPE_CHECKING, Any, Final

import grpc

from snakepit.client import _failures
from snakepit.client._muxes import Muxes
from snakepit.v1 import host_pb2, host_pb2_grpc

if TYPE_CHECKING:
    from collections.abc import Iterator

    from snakepit.client._address import Address
    from snakepit.client._waiting import Waiter

_OPTIONS: Final = (
    ("grpc.max_receive_message_length", -1),  # the host's max_payload bounds it
    ("grpc.max_metadata_size", 4 << 20),
    ("grpc.use_local_subchannel_pool", 1),  # a new channel doesn't inherit an old one's backoff
    ("grpc.service_config_disable_resolution", 1),  # DNS can't make gRPC repeat calls
    ("grpc.keepalive_time_ms", 15_000),  # a host allows a ping every 10 s
    ("grpc.keepalive_timeout_ms", 20_000),
    ("grpc.http2.ping_timeout_ms", 20_000),
    ("grpc.http2.max_pings_without_data", 0),
)


class Connection:
    """A channel, and what its host has said about itself. A broken one is replaced, not revived."""

    def __init__(self, address: Address, timeout: float) -> None:
        """Begins to connect, which may take timeout seconds."""
        self.address = address
        self.status = host_pb2.StatusResponse()
        """Empty until greet has returned."""
        self.is_greeted = False
        self.is_retired = False
        self._is_closed = False
        self._users = 0
        self._lock = threading.RLock()  # guards _users and _ending; a finalizer may take it again
        options = {"timeout": timeout, "metadata": address.metadata()}
        self._ending = contextlib.ExitStack()
        self._channel = _channel(address, address.target(self._ending), timeout)
        self.stub: Any = host_pb2_grpc.HostStub(_Below(self._channel, address.path))  # type: ignore[no-untyped-call]
        self.muxes = Muxes(self._channel, address)
        self._greeting = self.stub.Status.future(host_pb2.StatusRequest(), **options)

    def hold(self) -> bool:
        """Keeps the channel open until release. It fails for a retired connection."""
        with self._lock:
            if not self.is_retired:
                self._users += 1
            return not self.is_retired

    def release(self) -> None:
        with self._lock:
            self._users -= 1
            is_unused = self.is_retired and self._users == 0
        if is_unused:
            self.close()

    def retire(self) -> None:
        """Takes no new users. The caller holds the connection, and the last release closes it."""
        with self._lock:
            self.is_retired = True

    def close(self) -> None:
        """Ends the channel with all its requests."""
        self.retire()
        self._is_closed = True
        self.muxes.close()
        self._channel.close()
        with self._lock:
            ending = self._ending.pop_all()
        ending.close()

    def is_connecting(self) -> bool:
        return not self._greeting.done()

    async def greet(self, waiter: Waiter) -> None:
        """Waits for the host's first answer."""
        with self.translating(runs=False):
            self.status = await waiter.result(self._greeting)
        self.is_greeted = True

    @contextlib.contextmanager
    def translating(self, *, runs: bool) -> Iterator[None]:
        """Raises gRPC's errors as those of snakepit.errors; runs says that they are a call's."""
        try:
            yield
        except (grpc.RpcError, ValueError) as e:  # a closed channel raises ValueError
            if self._is_closed:
                raise _failures.closed(sent=runs) from None
            if isinstance(e, ValueError):
                raise
            raise _failures.translate(e, self.address.name, runs=runs) from None


class _Below:
    """Stands for a channel in a stub, and puts a sub-path before the path of each method."""

    def __init__(self, channel: grpc.Channel, path: str) -> None:
        self._channel = channel
        self._path = path

    def __getattr__(self, kind: str) -> Any:
        make = getattr(self._channel, kind)
        return lambda method, **options: make(self._path + method, **options)


def _channel(address: Address, target: str, timeout: float) -> grpc.Channel:
    options: list[tuple[str, Any]] = list(_OPTIONS)
    if address.is_loopback():
        options.append(("grpc.enable_http_proxy", 0))
    if address.local is not None:
        options.append(("grpc.default_authority", "localhost"))
        # This is gRPC's limit for a handshake, for which an upgrade makes a socket's clients wait.
        options.append(("grpc.min_reconnect_backoff_ms", round(timeout * 1000)))
    credentials = address.credentials()
    if credentials is None:
        return grpc.insecure_channel(target, options)
    return grpc.secure_channel(target, credentials, options)
