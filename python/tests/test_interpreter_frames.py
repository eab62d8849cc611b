"""The worker of builtin:interpreter survives whatever the confined side sends."""

import os
import random
import socket
import sys
from contextlib import suppress

import msgspec
import pytest

from interpreter_host import notebook
from snakepit import errors
from snakepit._interpreter import messages
from snakepit._interpreter.exchange import MAX_FRAME, Exchange, KernelGoneError
from snakepit._interpreter.output import Output
from snakepit._interpreter.results import CellError, FileEntry, Variable

ROUNDS = int(os.environ.get("SNAKEPIT_TEST_ROUNDS", "1"))
SEED = int(os.environ.get("SNAKEPIT_TEST_SEED", "1"))

VALID = [
    messages.Ready(),
    messages.Shown("display", {"image/png": "iVBORw=="}),
    messages.HostCall("search", b"\x80"),
    messages.Ended("v", b'{"a":[1]}', [FileEntry("f", 1)], CellError("E", "m", "t"), ["x"]),
    messages.Listing([FileEntry("f", 1)]),
    messages.Content(b"c"),
    messages.Variables([Variable("a", "int", "1")]),
    messages.Status(1, [], misses_threads=False, had_threads=False),
    messages.Unpacked(1, messages.News(not_kept=["a"])),
    messages.Done(),
    messages.Arrived(b"b"),
    messages.NeedsStore(),
    messages.Saved(b"b", b"p", largest=("file", "f", 1)),
    messages.Refusal("worker_crashed", "repeat the call"),
]
# The headers of the largest array, map, text, bytes and extension; nesting; and what isn't UTF-8.
NASTY = [bytes([code]) + b"\xff" * 4 for code in (0xDD, 0xDF, 0xDB, 0xC6, 0xC9)]
NASTY += [b"\x91" * 5000, b"\x81\xa1a" * 5000, b"\xa2\xff\xfe", b"\xcf" + b"\xff" * 8, b"\xc1"]

SOCKETS = """
import gc, os, socket
def of_kernel(name):
    return next(o for o in gc.get_objects() if type(o).__name__ == name)
def send(data):
    host._link._channel._socket.sendall(data)
"""

linux = pytest.mark.skipif(sys.platform != "linux", reason="only Linux has standbys")


def framed(body):
    return len(body).to_bytes(4) + body


def mutated(dice):
    body = bytearray(msgspec.msgpack.encode(dice.choice(VALID)))
    for _ in range(dice.randrange(3)):
        at = dice.randrange(len(body) + 1)
        body[at : at + dice.randrange(3)] = dice.choice(
            [dice.randbytes(1), b"", dice.choice(NASTY)]
        )
    data = framed(body)
    return dice.choices([data, data[:-1], dice.randbytes(4) + body], [8, 1, 1])[0]


def test_any_bytes_give_a_message_or_end_the_request():
    dice, kinds = random.Random(SEED), set()  # noqa: S311
    for _ in range(3000 * ROUNDS):
        ours, theirs = socket.socketpair()
        with Exchange(ours, None, ()) as exchange:
            with theirs:
                theirs.sendall(mutated(dice) + mutated(dice))
            with suppress(KernelGoneError):
                while True:
                    kinds.add(type(exchange.receive(lambda: None)))
    assert kinds == set(map(type, VALID))


def test_frame_beyond_the_limit_is_refused_before_it_is_read():
    ours, theirs = socket.socketpair()
    with theirs, Exchange(ours, None, ()) as exchange:
        theirs.sendall((MAX_FRAME + 1).to_bytes(4))
        with pytest.raises(KernelGoneError, match="too large"):
            exchange.receive(lambda: None)


def test_kernel_cannot_choose_a_reason_that_makes_the_host_repeat_a_call():
    ours, theirs = socket.socketpair()
    with theirs, Exchange(ours, None, ()) as exchange:
        theirs.sendall(messages.frame(VALID[-1]))
        with pytest.raises(errors.InternalError):
            exchange.expect(messages.Done, lambda: None, None)


def test_output_keeps_its_ends_and_its_characters_however_it_is_split():
    dice = random.Random(SEED)  # noqa: S311
    reader, writer = os.pipe()
    output = Output("stdout", reader)
    output.limit, output.max_streamed = 20, 60
    for _ in range(300 * ROUNDS):
        data = "".join(dice.choices("aé€😀", k=dice.randrange(40))).encode()
        rest, streamed = data, ""
        while rest:
            rest = rest[os.write(writer, rest[: dice.randint(1, 9)]) :]
            output.drain()
            streamed += output.next_chunk()
        gap = f"\n[… {len(data) - 20} bytes left out …]\n".encode()
        kept = data if len(data) <= 20 else data[:10] + gap + data[-10:]
        assert output.text() == kept.decode(errors="replace")
        assert streamed == data[:60].decode(errors="ignore")
        output.clear()
    os.close(reader)
    os.close(writer)


@pytest.fixture(scope="module")
def shared():
    with notebook() as made:
        yield made


@pytest.fixture
def nb(shared):
    shared.call("reset")
    shared.value(SOCKETS + "x = 1")
    return shared


@linux
def test_session_outlives_any_frames_of_its_cell(nb):
    dice, states = random.Random(SEED), set()  # noqa: S311
    for _ in range(60 * ROUNDS):
        data = mutated(dice) + mutated(dice)
        result = nb.run(f"x = 2; send({data!r}); os._exit(1)")
        states.add(result.state)
        assert nb.value("x") == 1
    assert "rolled_back" in states


@linux
@pytest.mark.parametrize(
    "data",
    [
        b"[" * 30000,
        b"[" * 40 + b"]" * 40,
        b"1e999",
        b"9" * 5000,
        b'"\\ud800"',
        b"\xff",
        b" " * 70_000 + b"1",
    ],
    ids=range(7),
)
def test_forged_result_is_bounded_and_plain(nb, data):
    forged = messages.Ended("v" * 70_000, data, error=CellError("E" * 999, "", "t" * 70_000))
    forged.must_roll_back = True
    result = nb.run(f"send({bytes(messages.frame(forged))!r}); os.read(os.pipe()[0], 1)")
    assert (result.state, result.data) == ("rolled_back", None)
    assert len(result.value + result.error["traceback"] + result.error["type"]) < 132_000


@linux
def test_supervisor_outlives_any_packets_and_signals_only_its_own(nb):
    dice = random.Random(SEED)  # noqa: S311
    for _ in range(12 * ROUNDS):
        named = dice.choice([0, 1, os.getpid(), nb.worker.process.pid]).to_bytes(3)
        packet = dice.choice([b"\4s" + named, b"\4w" + named, dice.randbytes(dice.randint(1, 300))])
        fd = dice.choice(["", "0", "os.pipe()[1]", "socket.socketpair()[0].detach()"])
        forge = f"socket.send_fds(of_kernel('Standby')._line, [{packet!r}], [{fd}])"
        nb.run(f"{SOCKETS}{forge}; os._exit(1)")
        assert nb.value("6 * 7") == 42
