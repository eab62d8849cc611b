"""The socket on which a worker accepts its local lane."""

from __future__ import annotations

import asyncio
import contextlib
import mmap
import os
import secrets
import socket
import struct
import sys
from pathlib import Path
from typing import TYPE_CHECKING, Final

from google.protobuf.message import DecodeError

from snakepit._lane import compact, spool
from snakepit._lane.attachment import STALE
from snakepit._lane.carrier import LocalCarrier, LocalReader
from snakepit._lane.limits import LaneError, limits_of, report_lane_error
from snakepit._lane.locallane import LocalLane
from snakepit._lane.sharing import MAX_DESCRIPTORS, sharing_of
from snakepit.v1 import lane_pb2

if TYPE_CHECKING:
    from snakepit._calls.dispatch import Dispatcher
    from snakepit._lane.attachment import Attachment
    from snakepit._lane.mainthread import MainRunner

# How long a host may take to send its hello, in seconds.
_HELLO_TIMEOUT: Final = 5.0
_MAX_HELLO: Final = 64 << 10
# The feature compact, and those that build on it.
_FEATURES: Final = (
    compact.FEATURE,
    compact.DECLARED,
    compact.IDENTITY,
    compact.STATE,
    compact.FORM,
    compact.CHUNKS,
    spool.FEATURE,
)


def bind_beside(address: str) -> socket.socket | None:
    """Listens in the folder of this address; None where Unix sockets can't be used."""
    if not address.startswith("/") or not hasattr(socket, "AF_UNIX"):
        return None
    path = Path(address).parent / f"lane{secrets.token_hex(4)}"
    listener = socket.socket(socket.AF_UNIX, socket.SOCK_STREAM)
    try:
        listener.bind(str(path))
        path.chmod(0o600)  # tools may run already, so the umask stays theirs
        listener.listen(8)
    except OSError as e:
        listener.close()
        sys.stderr.write(f"snakepit: can't listen for the local lane at {path}: {e}\n")
        return None
    listener.setblocking(False)
    return listener


class LaneListener:
    """Accepts local lanes on a Unix socket beside the gRPC one, on the plugin's loop."""

    def __init__(self, host: Attachment, dispatcher: Dispatcher, runner: MainRunner) -> None:
        """Doesn't listen yet.

        Args:
            host: has the token that a lane needs.
            dispatcher: runs the calls.
            runner: reads the lane.
        """
        self.address = ""
        self._host = host
        self._dispatcher = dispatcher
        self._runner = runner
        self._listener: socket.socket | None = None
        self._carrier: LocalCarrier | None = None

    def listen_on(self, listener: socket.socket) -> None:
        """Takes the socket that bind_beside has given."""
        self._listener, self.address = listener, listener.getsockname()

    async def accept(self) -> None:
        """Accepts connections until the loop ends."""
        loop = asyncio.get_running_loop()
        assert self._listener is not None  # noqa: S101  listening came first
        handshakes: set[asyncio.Task[None]] = set()
        while True:
            try:
                sock, _ = await loop.sock_accept(self._listener)
            except OSError as e:
                report_lane_error(e)
                await asyncio.sleep(1)  # out of descriptors, maybe
                continue
            task = loop.create_task(self._handshake(loop, sock))
            handshakes.add(task)
            task.add_done_callback(handshakes.discard)

    async def _handshake(self, loop: asyncio.AbstractEventLoop, sock: socket.socket) -> None:
        sock.setblocking(False)
        fds: list[int] = []
        try:
            async with asyncio.timeout(_HELLO_TIMEOUT):
                await self._open(loop, sock, fds)
        except (LaneError, DecodeError, OSError, EOFError) as e:  # TimeoutError is an OSError
            report_lane_error(e)
            sock.close()
        finally:
            _close_all(fds)

    async def _open(
        self, loop: asyncio.AbstractEventLoop, sock: socket.socket, fds: list[int]
    ) -> None:
        uid = _peer(sock)
        if uid not in (None, 0, os.getuid()):
            msg = f"the other side runs as a different user (uid {uid})"
            raise LaneError(msg)
        frame = await _receive_frame(loop, sock, fds)
        if not frame.HasField("hello"):
            raise LaneError("the other side didn't begin with the protocol's handshake")
        if not self._host.admits(frame.hello):
            raise LaneError(STALE)
        theirs, ours = limits_of(frame.hello), self._host.limits
        sharing = sharing_of(frame.hello, fds, self._dispatcher.toolbox.capacity)
        _close_all(fds)  # before a tool can run, whose children would inherit them
        hello = ours.hello()
        hello.features.extend(sharing.features())
        if compact.FEATURE in frame.hello.features:
            hello.features.extend(name for name in _FEATURES if name in frame.hello.features)
        answer = lane_pb2.Frame(hello=hello).SerializeToString()
        await loop.sock_sendall(sock, len(answer).to_bytes(4) + answer)
        carrier = LocalCarrier(sock, ours.max_frame)
        memory = await _receive_spool(loop, sock, fds) if spool.FEATURE in hello.features else None
        if memory is not None:
            carrier.use_spool(memory)
            sharing = sharing.with_spool(memory)
        carrier.on_broken = report_lane_error
        assert self._runner.fast_path is not None  # noqa: S101  opened before the socket
        carrier.lane = LocalLane(
            carrier,
            self._dispatcher,
            ours,
            theirs,
            sharing=sharing,
            fast_path=self._runner.fast_path,
            compact_chunks=compact.CHUNKS in hello.features,
        )
        if not self._host.replace_lane(carrier.lane, frame.hello):
            raise LaneError(STALE)  # another host has attached during the handshake
        self._carrier = carrier
        self._runner.attach(LocalReader(carrier))

    def remove(self) -> None:
        """Removes the socket's name."""
        with contextlib.suppress(OSError):
            Path(self.address).unlink()

    def release_in_child(self) -> None:
        """Closes the descriptors in a forked child, also on systems without /proc."""
        if self._carrier is not None:
            self._carrier.release_in_child()
        if self._listener is not None:
            self._listener.close()


async def _receive_spool(
    loop: asyncio.AbstractEventLoop, sock: socket.socket, fds: list[int]
) -> memoryview | None:
    """Receives the frame that follows the hellos, and maps its file; None if it has none."""
    await _receive_frame(loop, sock, fds)
    if not fds:
        return None
    if os.fstat(fds[0]).st_size != spool.SIZE:
        raise LaneError("the spool's shared memory file has the wrong size")
    memory = memoryview(mmap.mmap(fds[0], spool.SIZE))
    _close_all(fds)
    return memory


async def _receive_frame(
    loop: asyncio.AbstractEventLoop, sock: socket.socket, fds: list[int]
) -> lane_pb2.Frame:
    """Receives a frame of the handshake, and adds the descriptors that come with it to fds."""
    prefix = await _first_byte(loop, sock, fds)
    prefix += await _receive(loop, sock, 3)
    size = int.from_bytes(prefix)
    if size > _MAX_HELLO:
        msg = f"the handshake has {size} bytes, but the limit is {_MAX_HELLO}"
        raise LaneError(msg)
    return lane_pb2.Frame.FromString(await _receive(loop, sock, size))


async def _first_byte(
    loop: asyncio.AbstractEventLoop, sock: socket.socket, fds: list[int]
) -> bytes:
    """Receives one byte, and adds the descriptors that come with it to fds."""
    readable = asyncio.Event()
    loop.add_reader(sock, readable.set)
    try:
        await readable.wait()
    finally:
        loop.remove_reader(sock)
    data, received, _, _ = socket.recv_fds(sock, 1, MAX_DESCRIPTORS)
    fds += received
    return data


def _close_all(fds: list[int]) -> None:
    while fds:
        os.close(fds.pop())


async def _receive(loop: asyncio.AbstractEventLoop, sock: socket.socket, size: int) -> bytes:
    data = b""
    while len(data) < size:
        part = await loop.sock_recv(sock, size - len(data))
        if not part:
            raise EOFError("the other side closed the connection during the handshake")
        data += part
    return data


def _peer(sock: socket.socket) -> int | None:
    """Gives the user at the other end; None where the system can't tell."""
    credentials: int | None = getattr(socket, "SO_PEERCRED", None)
    if credentials is not None:
        _pid, uid, _gid = struct.unpack("3i", sock.getsockopt(socket.SOL_SOCKET, credentials, 12))
        return int(uid)
    if sys.platform == "darwin":
        _version, uid = struct.unpack_from("II", sock.getsockopt(0, 1, 76))  # LOCAL_PEERCRED
        return int(uid)
    return None
