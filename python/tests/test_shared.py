"""A worker fetches a buffer of Put from the socket of the program that has put it."""

from __future__ import annotations

import base64
import contextlib
import hashlib
import os
import socket
import sys
import threading
from collections.abc import Callable, Iterator
from pathlib import Path

import pytest
from msgspec.msgpack import Ext

import linux
from snakepit import _values
from snakepit._values import shared

pytestmark = pytest.mark.skipif(sys.platform != "linux", reason="needs memfds")

Answer = Callable[[socket.socket], object]


@pytest.fixture
def name() -> Iterator[str]:
    """A buffer's name. The test must leave no descriptor open."""
    before = len(list(Path("/proc/self/fd").iterdir()))
    yield "snakepit-buffer-" + base64.b32encode(os.urandom(20)).decode()
    assert len(list(Path("/proc/self/fd").iterdir())) <= before


@contextlib.contextmanager
def program(name: str, *answers: Answer) -> Iterator[None]:
    """Listens as the program that has put the buffer, and gives each connection an answer."""

    def serve() -> None:
        for answer in answers:
            with listener.accept()[0] as conn:
                assert conn.recv(64) == hashlib.sha256(f"proof {name}".encode()).digest()
                answer(conn)

    address = hashlib.sha256(f"address {name}".encode()).hexdigest()[:32]
    with socket.socket(socket.AF_UNIX) as listener:
        listener.bind("\0snakepit-buffer-" + address)
        listener.listen()
        serving = threading.Thread(target=serve, daemon=True)
        serving.start()
        yield
        serving.join()


def memfd(name: str, *, sealed: bool = True, size: int = 4, count: int = 1) -> Answer:
    def answer(conn: socket.socket) -> None:
        fd = linux.memfd_for_sealing(name)
        os.write(fd, b"data")
        os.ftruncate(fd, size)
        if sealed:
            linux.seal(fd)
        socket.send_fds(conn, [b"\0"], [fd] * count)
        os.close(fd)

    return answer


def read(name: str) -> bytes:
    reference = _values.encode([0, 0, name, 16, "|u1", [4]])  # no process has the pid 0
    return bytes(_values.decode(_values.encode(Ext(22, reference))))


def test_buffer_that_is_not_in_proc_is_fetched(name: str) -> None:
    with program(name, memfd(name)):
        assert read(name) == b"data"


def test_worker_that_is_cut_off_asks_again(name: str) -> None:
    with program(name, lambda _conn: None, memfd(name)):
        assert read(name) == b"data"


def test_further_descriptors_are_not_taken(name: str) -> None:
    with program(name, memfd(name, count=8)):
        assert read(name) == b"data"


def test_buffer_without_a_socket_was_released(name: str) -> None:
    with pytest.raises(_values.DecodeError, match="was released"):
        read(name)


@pytest.mark.parametrize("wrong", ["no file", "another name", "unsealed", "holes", "a socket"])
def test_only_the_sealed_memfd_of_that_name_is_taken(name: str, wrong: str) -> None:
    answers: dict[str, Answer] = {
        "no file": lambda conn: conn.send(b"\0"),
        "another name": memfd(name + "A"),
        "unsealed": memfd(name, sealed=False),
        "holes": memfd(name, size=1 << 40),
        "a socket": lambda conn: socket.send_fds(conn, [b"\0"], [conn.fileno()]),
    }
    with program(name, answers[wrong]), pytest.raises(_values.DecodeError, match="was released"):
        read(name)


def test_worker_gives_up_on_a_silent_program(name: str, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(shared, "_ASK_WAIT", 0.01)
    with program(name), pytest.raises(_values.DecodeError, match="doesn't answer"):
        read(name)
