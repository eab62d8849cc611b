"""The plugin: it starts, serves and stops."""

from __future__ import annotations

import asyncio
import contextlib
import inspect
import os
import sys
import threading
from concurrent.futures import Future, ThreadPoolExecutor
from typing import TYPE_CHECKING, Any, TypeAlias

import grpc
import grpc.aio
from typing_extensions import override

from snakepit.goplugin import controller_pb2, controller_pb2_grpc
from snakepit.plugin import _stdout, _tls
from snakepit.plugin._broker import UNLIMITED, Broker, BrokerServicer
from snakepit.plugin._descriptors import release_connections
from snakepit.plugin._errors import PluginError
from snakepit.plugin._generated import add_broker, add_controller, add_stdio
from snakepit.plugin._handshake import Handshake, choose_version, handshake_line
from snakepit.plugin._health import add_health
from snakepit.plugin._hostwatch import HostWatch
from snakepit.plugin._listen import Address, Sockets
from snakepit.plugin._reflection import NamingServer, Reflection
from snakepit.plugin._shutdown import Reason, Shutdown
from snakepit.plugin._stdio import Stdio, StdioServicer

if TYPE_CHECKING:
    from collections.abc import Callable, Mapping, Sequence

    Context = grpc.aio.ServicerContext[controller_pb2.Empty, controller_pb2.Empty]

__all__ = ["Plugin", "Register", "RunningPlugin", "serve"]

Register: TypeAlias = "Callable[[grpc.aio.Server], object]"
"""Adds services to a server that hasn't started; may be ``async def``."""

# Variables that the host has set for this process alone. A child that is itself a go-plugin host
# would pass them on, and a go-plugin host panics when it gets a certificate that it hasn't asked
# for.
_HOST_VARIABLES = (
    "PLUGIN_CLIENT_CERT",
    "PLUGIN_MAX_PORT",
    "PLUGIN_MIN_PORT",
    "PLUGIN_MULTIPLEX_GRPC",
    "PLUGIN_PROTOCOL_VERSIONS",
    "PLUGIN_UNIX_SOCKET_DIR",
    "PLUGIN_UNIX_SOCKET_GROUP",
)

# Set by a launcher that is the parent process, outlives the host, and ends this process with its
# own end.
_GUARDED = "SNAKEPIT_WORKER_GUARDED"

# How long the reply to Shutdown may take to get out, in seconds.
_REPLY = 0.2


class Plugin:
    """A gRPC plugin for a go-plugin host, before it starts.

    ``broker`` and ``stdio`` exist from the beginning, so services can get them. They work when the
    plugin runs.
    """

    def __init__(
        self,
        handshake: Handshake,
        versions: Mapping[int, Register],
        *,
        tls: bool | None = None,
        tcp: bool = False,
        threads: int = 16,
        grace: float | None = None,
        options: Sequence[tuple[str, object]] = (),
        not_by_hand: str | None = None,
    ) -> None:
        """Describes the plugin; starts nothing.

        Args:
            handshake: the cookie that the host sets.
            versions: for each protocol version that is served, what adds its services. It's
                called on the plugin's event loop.
            tls: True insists on TLS, False refuses it; None uses it when the host asks for it by
                PLUGIN_CLIENT_CERT. Needs the package cryptography.
            tcp: listen on 127.0.0.1 instead of on a Unix socket. Any user of the machine can
                connect to that: use TLS with it.
            threads: how many calls to services with plain ``def`` methods run at once. Methods
                that are ``async def`` run on the event loop and must not block it.
            grace: how many seconds to wait for another connection once the host is gone; None
                for the environment's SNAKEPIT_WORKER_GRACE, or 0.
            options: further gRPC server options. Message sizes aren't limited.
            not_by_hand: the message for a start without the cookie.

        Raises:
            ValueError: no version is given.
        """
        if not versions:
            raise ValueError("a plugin needs at least one protocol version")
        self.handshake = handshake
        self.versions = dict(versions)
        self.tls = tls
        self.threads = threads
        self.grace = grace
        self.options = tuple(options)
        self.not_by_hand = not_by_hand
        self.sockets = Sockets(tcp=tcp)
        self.broker = Broker(self.sockets)
        """Opens further connections between host and plugin."""
        self.stdio = Stdio()
        """Output that goes to the host over gRPC."""
        self.callbacks: list[Callable[[], object]] = []

    def on_shutdown(self, callback: Callable[[], object]) -> None:
        """Adds a callback that runs when the plugin ends; see RunningPlugin.on_shutdown."""
        self.callbacks.append(callback)

    def start(self) -> RunningPlugin:
        """Serves on its own thread, and returns after it has written the handshake line.

        Standard output is claimed (see claim_stdout), SIGINT ignored, and SIGTERM ends the plugin
        in order; the signals only when called on the main thread. The host's PLUGIN_ variables
        leave the environment. Start a plugin once.

        Raises:
            SystemExit: the cookie is missing; standard error has the reason.
            PluginError: it can't be served; the message says why.
        """
        self.handshake.check(self.not_by_hand)
        _stdout.claim_stdout()
        version = choose_version(os.environ.get("PLUGIN_PROTOCOL_VERSIONS", ""), self.versions)
        running = RunningPlugin(self, version)
        try:
            running.begin()
        except BaseException:
            self.sockets.remove()
            raise
        return running


class RunningPlugin:
    """A plugin that serves.

    It ends, and the process with it, when the host calls Shutdown, by SIGTERM, when the host is
    gone, or by stop. In each case the callbacks of on_shutdown run, then the process exits with
    status 0 by ``os._exit``, at most 0.4 seconds after their time is up, even if other threads are
    busy. Functions registered with atexit don't run.

    With SNAKEPIT_WORKER_GUARDED=1 in the environment the plugin waits for further hosts as long as
    its parent lives. It ends at once, without callbacks, when the parent dies.
    """

    def __init__(self, plugin: Plugin, version: int) -> None:
        """Made by Plugin.start."""
        self.version = version
        """The protocol version that host and plugin agreed on."""
        self.broker = plugin.broker
        """Opens further connections between host and plugin."""
        self.stdio = plugin.stdio
        """Output that goes to the host over gRPC."""
        self.loop = asyncio.new_event_loop()
        """The event loop that serves."""
        self._plugin = plugin
        self._identity = _tls.identity(plugin.tls)
        guarded = os.environ.get(_GUARDED) == "1"
        self._watch = HostWatch(_grace(plugin.grace), guarded=guarded)
        self._shutdown = Shutdown(
            self._watch, plugin.callbacks, self._stop_server, plugin.sockets.remove, self.loop
        )
        # Set by begin.
        self._address: Address | None = None
        self._server: grpc.aio.Server | None = None

    @property
    def address(self) -> str:
        """Where the plugin listens: a socket's path, or host:port."""
        return self._address.address if self._address else ""

    @property
    def callbacks_timeout(self) -> float:
        """How many seconds the callbacks of on_shutdown share; 1.1 unless it's set.

        A go-plugin host kills a plugin 2 seconds after it has asked it to end. Set more for a host
        that waits longer. When the host is gone, callbacks have 1.1 seconds at most.
        """
        return self._shutdown.callbacks_timeout

    @callbacks_timeout.setter
    def callbacks_timeout(self, seconds: float) -> None:
        self._shutdown.callbacks_timeout = seconds

    def on_shutdown(self, callback: Callable[[], object]) -> None:
        """Adds a callback that runs once when the plugin ends, on its own thread.

        An ``async def`` callback runs on the plugin's event loop. Callbacks run in the order they
        were added and share callbacks_timeout.
        """
        self._plugin.callbacks.append(callback)

    def wait(self) -> None:
        """Blocks until the process ends; it never returns."""
        while True:
            threading.Event().wait()

    def stop(self, grace: float = 0.0) -> None:
        """Ends the plugin and the process, as Shutdown does; returns at once.

        Args:
            grace: how many seconds running calls may go on.
        """
        self._shutdown.request(Reason.STOPPED, grace)

    def begin(self) -> None:
        """Does the work of Plugin.start."""
        address: Future[Address] = Future()
        threading.Thread(target=self._run, args=(address,), name="plugin-grpc", daemon=True).start()
        self._address = address.result()
        self._watch.listen_on(self._address)
        self._shutdown.start()
        if hasattr(os, "register_at_fork"):
            os.register_at_fork(after_in_child=self._release_in_child)
        field = self._identity.field() if self._identity else ""
        line = handshake_line(self.version, self._address.network, self._address.address, field)
        for name in (*_HOST_VARIABLES, _GUARDED):  # now, since a call may follow the line at once
            os.environ.pop(name, None)
        try:
            _stdout.announce(line)
        except OSError as error:
            msg = f"can't write the handshake line: {error}"
            raise PluginError(msg) from error

    def _run(self, address: Future[Address]) -> None:
        asyncio.set_event_loop(self.loop)
        try:
            address.set_result(self.loop.run_until_complete(self._listen()))
        except BaseException as error:  # noqa: BLE001  start raises it
            self.loop.close()  # Python 3.15 prints a traceback for a loop that is left to its exit
            address.set_exception(error)
            return
        self.loop.run_forever()

    async def _listen(self) -> Address:
        plugin = self._plugin
        pool = ThreadPoolExecutor(plugin.threads, thread_name_prefix="plugin-call")
        server = NamingServer(
            grpc.aio.server(migration_thread_pool=pool, options=[*UNLIMITED, *plugin.options])
        )
        self._add_own_services(server)
        registered = plugin.versions[self.version](server)
        if inspect.isawaitable(registered):
            await registered
        credentials = self._identity.server_credentials() if self._identity else None
        address = plugin.sockets.bind(server, credentials)
        await server.start()
        plugin.sockets.grant_to_group(address)
        self._server = server
        return address

    def _add_own_services(self, server: NamingServer) -> None:
        self.broker.bind(self.loop, self._identity)
        self.stdio.bind(self.loop)
        add_health(server)
        add_broker(BrokerServicer(self.broker, self._stream_changed), server)
        add_stdio(StdioServicer(self.stdio), server)
        add_controller(_Controller(self.stdio, self._on_shutdown_call), server)
        server.add_generic_rpc_handlers([Reflection(server.names)])

    def _stream_changed(self, by: int) -> None:
        self._watch.streams += by
        self._shutdown.wake()

    def _on_shutdown_call(self) -> None:
        self._shutdown.request(Reason.SHUTDOWN)

    def _stop_server(self, grace: float) -> None:
        asyncio.run_coroutine_threadsafe(self._stop(grace), self.loop).result()

    async def _stop(self, grace: float) -> None:
        # The host keeps these two streams open, so they would use up the grace.
        self.stdio.close()
        await self.broker.close()
        if self._server is not None:
            await self._server.stop(grace or None)

    def _release_in_child(self) -> None:
        with contextlib.suppress(OSError):
            release_connections(self._plugin.sockets.addresses)


class _Controller(controller_pb2_grpc.GRPCControllerServicer):
    """GRPCController: acknowledges Shutdown, then ends the plugin."""

    def __init__(self, stdio: Stdio, shutdown: Callable[[], None]) -> None:
        self._stdio = stdio
        self._shutdown = shutdown

    @override
    async def Shutdown(
        self, request: controller_pb2.Empty, context: Context
    ) -> controller_pb2.Empty:
        # The host reads no output after the reply.
        await self._stdio.drain(_REPLY)
        done: Any = self._done  # the stubs take no plain function
        context.add_done_callback(done)
        asyncio.get_running_loop().call_later(_REPLY, self._shutdown)
        return controller_pb2.Empty()

    def _done(self, _context: object) -> None:
        self._shutdown()


def serve(
    handshake: Handshake,
    versions: Mapping[int, Register],
    *,
    tls: bool | None = None,
    tcp: bool = False,
) -> None:
    """Serves until the process ends; for plugins that need no more than their services.

    Args:
        handshake: the cookie that the host sets.
        versions: for each protocol version that is served, what adds its services.
        tls: as in Plugin.
        tcp: as in Plugin.

    Raises:
        SystemExit: it can't be served; standard error has the reason.
    """
    try:
        running = Plugin(handshake, versions, tls=tls, tcp=tcp).start()
    except PluginError as error:
        sys.stderr.write(f"plugin: {error}\n")
        raise SystemExit(1) from error
    running.wait()


def _grace(given: float | None) -> float:
    if given is not None:
        return given
    text = os.environ.get("SNAKEPIT_WORKER_GRACE", "")
    if not text:
        return 0.0
    try:
        seconds = float(text)
    except ValueError:
        seconds = -1.0
    if seconds >= 0:
        return seconds
    sys.stderr.write(f"plugin: SNAKEPIT_WORKER_GRACE is no number of seconds: {text[:32]!r}\n")
    return 0.0
