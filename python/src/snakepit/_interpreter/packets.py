"""Small messages with descriptors, on a Unix socket.

macOS has no SOCK_SEQPACKET, and the sandbox allows no datagrams, so each packet is a byte with its
length and then its content, written to a stream at once.
"""

from __future__ import annotations

import os
import socket
from typing import Final

MAX_SIZE: Final = 255
_MAX_FDS: Final = 2


def send(link: socket.socket, packet: bytes, *fds: int) -> None:
    """Sends a packet of 1 to MAX_SIZE bytes."""
    data = bytes([len(packet)]) + packet
    if fds:
        socket.send_fds(link, [data], fds)
    else:
        link.sendall(data)


def receive(link: socket.socket) -> tuple[bytes, list[int]]:
    """Gives a packet and its descriptors; the packet is empty at the socket's end."""
    try:
        size, fds, _, _ = socket.recv_fds(link, 1, _MAX_FDS)
    except ConnectionError:
        return b"", []
    for fd in fds:
        os.set_inheritable(fd, False)
    return _content(link, size), fds


def receive_plain(link: socket.socket) -> bytes:
    """Gives a packet. The system closes any descriptors that come with it."""
    return _content(link, link.recv(1))


def peek(link: socket.socket) -> bytes:
    """Waits for a packet, and leaves it and its descriptors in the socket."""
    data = link.recv(1 + MAX_SIZE, socket.MSG_PEEK)
    return data[1 : 1 + data[0]] if data else b""


def _content(link: socket.socket, size: bytes) -> bytes:
    try:
        return link.recv(size[0]) if any(size) else b""
    except (BlockingIOError, ConnectionError):
        return b""
