"""A checkpoint as a change of the last one: what a patch has, and that it gives the same bytes."""

import hashlib
import io
import os
import random
import struct
import threading
from decimal import Decimal

import numpy as np
import pandas as pd
import pytest

from snakepit import errors
from snakepit._sessions.memory import snapshot
from snakepit._sessions.memory.image import Image
from snakepit._sessions.memory.mappings import address_of
from snakepit._sessions.memory.save import Terms, save
from snakepit._sessions.memory.stay import Stay
from snakepit._sessions.memory.store import Connection
from snakepit._sessions.memory.watch import Watch

MAX_PATCH = 32 << 10


def go_on():
    pass


def applied(base, patch):
    at = 4 + int.from_bytes(patch[:4])
    parts, end = [], 0
    while at < len(patch):
        if patch[at : at + 1] == b"C":
            offset, size = struct.unpack_from(">QQ", patch, at + 1)
            assert end <= offset < offset + size <= len(base)
            parts.append(base[offset : offset + size])
            at, end = at + 17, offset + size
        else:
            size = int.from_bytes(patch[at + 1 : at + 5])
            parts.append(patch[at + 5 : at + 5 + size])
            at += 5 + size
    return b"".join(parts)


class Store(Connection):
    """Keeps chunks as a host does, without a socket."""

    def __init__(self):
        super().__init__(go_on)
        self.chunks, self.names, self.sent, self.before_chunks = {}, [], 0, go_on

    def _send(self, data):
        if not self.sent:
            start = 9 + int.from_bytes(data[1:5])
            listed = data[start : start + int.from_bytes(data[start - 4 : start])]
            self.names = [name for name, _ in struct.iter_unpack(">32sI", listed)]
        else:
            self.chunks[hashlib.sha256(data).digest()] = data
        self.sent += len(data)

    def _take(self, _size):
        self.before_chunks()
        return bytearray(name not in self.chunks for name in self.names)


class Session:
    """A dict, and the bytes that its host has."""

    def __init__(self, **items):
        self.stay = Stay(is_sync=True, max_patch=MAX_PATCH)
        self.store, self.stored, self.serial = Store(), b"", 0
        self.memory = self.stay.memory
        self.memory.update(items)
        self.save()

    def save(self):
        """Gives the bytes that were sent, and checks what the host then has."""
        self.store.sent = 0
        self.taken = save(self.stay, self.store, go_on, Terms(self.serial))
        pickled = snapshot.take(self.stay, go_on)
        self.layout, self.addresses = pickled.layout, set(map(address_of, pickled.parts[1:]))
        if not self.taken.is_patch:
            self.stored = b"".join(self.store.chunks[name] for name in self.store.names)
        elif self.taken.patch:
            assert self.taken.base in (0, self.serial)
            self.stored = applied(self.stored if self.taken.base else b"", self.taken.patch)
        self.serial = self.taken.serial
        assert self.stored == b"".join(pickled.parts)
        return len(self.taken.patch) if self.taken.is_patch else self.store.sent

    def load(self):
        return Image(self.layout, io.BytesIO(self.stored).readinto).unpickle()


def messages(count):
    return [{"role": "user", "text": f"message {n} " * 20} for n in range(count)]


@pytest.mark.parametrize("count", [4, 150, 4000, 40_000])
def test_appended_message_takes_a_few_kib_and_a_read_nothing(count):
    s = Session(note="", count=250, history=messages(count), array=np.arange(1 << 19))
    sizes = []
    for n in range(10):
        s.memory["count"] += 1  # it gets a second byte, which moves all that follows
        s.memory["history"].append({"role": "user", "text": f"one more {n}"})
        sizes.append(s.save())
        assert s.save() == 0
    assert max(sizes) < 12 << 10


def test_values_that_grow_at_several_places_are_one_patch():
    s = Session(last="", first=list(range(5000)), text="é" * 3000, second=list(range(5000, 9000)))
    s.memory["last"] = "a longer text"
    s.memory["first"].insert(2500, -1)
    s.memory["second"].append(7)
    assert s.save() < 12 << 10
    assert s.taken.is_patch


@pytest.mark.parametrize("history", [4, 4000])
def test_key_that_grows_is_soon_pickled_last_and_keeps_its_place(history):
    arrays = [np.full(100, n) for n in range(500)]
    s = Session(history=messages(history), arrays=arrays, last=arrays[0])
    sizes = []
    for n in range(8):
        s.memory["history"].append({"role": "user", "text": f"one more {n}"})
        sizes.append(s.save())
        assert s.save() == 0
    assert sizes[0] > 100_000
    assert max(sizes[3:]) < 12 << 10
    loaded = s.load()
    assert list(loaded) == ["history", "arrays", "last"]
    assert b"Arranged" not in s.stored  # an earlier SDK loads it too
    assert loaded["last"] is loaded["arrays"][0]

    s.memory["history"].append(threading.Lock())
    s.save()
    assert list(s.load()) == ["arrays", "last"]


VIEWS = {
    "slice": lambda a: a[1:3],
    "column": lambda a: a[:, 2],
    "reversed": lambda a: a[::-1, ::-2],
    "transposed": lambda a: a.T,
    "other type": lambda a: a.view("datetime64[s]")[2:],
    "windows": lambda a: np.lib.stride_tricks.sliding_window_view(a, 2, axis=0),
    "by its buffer": lambda a: np.frombuffer(memoryview(a), np.uint8)[8:],
}


@pytest.mark.parametrize("beside", [None, Decimal(1)])
@pytest.mark.parametrize("rows", [4, 100_000])
@pytest.mark.parametrize("name", VIEWS)
def test_view_shows_its_array_after_each_restore(name, rows, beside):
    array = np.arange(rows * 4).reshape(rows, 4)
    s = Session(view=VIEWS[name](array), array=array, beside=beside)
    for _ in range(2):
        assert len(s.stored) < array.nbytes + 2000
        s = Session(**s.load())
        s.memory["array"][1, 2] += 5
        assert s.save() < 12 << 10
        expected = VIEWS[name](s.memory["array"])
        assert np.array_equal(s.memory["view"], expected)
        assert s.memory["view"].flags.writeable == expected.flags.writeable


def test_views_that_share_no_byte_leave_their_base_out():
    matrix = np.zeros((1000, 1000))
    assert len(Session(x=matrix[:, 0], y=matrix[:, 1], row=np.zeros(10**6)[:5]).stored) < 20_000


def test_views_of_few_columns_leave_their_matrix_out():
    matrix = np.zeros((1000, 1000))
    assert len(Session(columns=[matrix[:, i] for i in range(40)]).stored) < 400_000


def test_view_of_a_wider_type_stays_aligned():
    array = np.zeros(100, np.uint8)
    assert Session(rest=array[1:], wide=array[8:88].view("f8")).load()["wide"].flags.aligned


def test_frames_stay_apart_beside_arrays_that_share_their_bytes():
    array = np.zeros((4, 2))
    frame = pd.DataFrame(array, index=[5, 6, 7, 8], copy=True)
    loaded = Session(array=array, view=array[1:], frame=frame, head=frame[:2]).load()
    loaded["frame"].iloc[1, 0] = 1
    loaded["array"][1, 1] = 2
    assert loaded["head"].to_numpy().sum() == 0
    assert loaded["view"].sum() == 2


@pytest.mark.parametrize("kind", ["datetime64[us]", "timedelta64[ns]"])
def test_times_are_pickled_without_a_copy(kind):
    times = np.arange(100_000).astype(kind)
    s = Session(times=times, frame=pd.DataFrame({"at": times.copy()}))
    assert times.ctypes.data in s.addresses
    assert s.memory["frame"]["at"].to_numpy().ctypes.data in s.addresses
    loaded = s.load()
    assert np.array_equal(loaded["times"], times)
    assert loaded["times"].flags.writeable
    assert loaded["frame"].equals(s.memory["frame"])


@pytest.mark.arrow
@pytest.mark.parametrize("rows", [slice(None), slice(5, 20), slice(0)])
def test_text_column_of_pandas_is_pickled_without_a_copy_unless_it_is_a_slice(rows):
    half = pd.Series([f"text {n}" for n in range(20_000)] + [None], dtype="string[pyarrow]")
    frame = pd.DataFrame({"text": pd.concat([half, half], ignore_index=True)}).iloc[rows]
    s = Session(frame=frame)
    pd.testing.assert_frame_equal(s.load()["frame"], frame)
    if len(frame) < 100:
        assert len(s.stored) < 3000
    else:
        own = {buffer.address for buffer in half.array.__arrow_array__().chunk(0).buffers()}
        assert s.addresses
        assert s.addresses <= own


@pytest.mark.parametrize("seed", range(4))
def test_watched_buffer_has_its_true_digests_after_any_run_of_writes(seed):
    dice = random.Random(seed)  # noqa: S311  a test
    array, last = np.zeros(3 << 20, np.uint8), None
    for _ in range(12):
        stretch = dice.choice([slice(0), slice(None), slice(5000, 5001), slice(1 << 20, None)])
        period, skips = dice.choice([1, 3, 10]), dice.random() < 0.5
        for call in range(dice.choice([2, 35])):
            if call % 3 or not skips:
                array[stretch] = call // period
            watch = Watch(go_on, reads_all=False)
            assert watch.digests(array.data) == watch.read(array.data)
            last = watch  # it keeps the buffer watched
    assert last is not None


@pytest.mark.skipif(not hasattr(os, "O_DIRECT"), reason="only Linux lists written pages")
def test_nothing_is_taken_for_unwritten_while_a_file_is_open_for_direct_reads():
    array, watches = np.zeros(3 << 20, np.uint8), []
    ends = os.pipe2(os.O_DIRECT)  # not every file system has that flag
    try:
        for _ in range(5):
            watches.append(Watch(go_on, reads_all=False))
            watches[-1].digests(array.data)
    finally:
        for end in ends:
            os.close(end)
    assert not any(watch.has_skipped for watch in watches)


def test_unchanged_chunks_get_no_second_sha256(monkeypatch):
    s = Session(array=np.random.default_rng(1).integers(0, 255, 8 << 20, np.uint8))
    hashed, sha256 = [], hashlib.sha256
    monkeypatch.setattr("hashlib.sha256", lambda data: hashed.append(len(data)) or sha256(data))
    s.memory["array"][3 << 20 : 4 << 20] = 1
    assert s.save() < (1 << 20) + 1000
    assert hashed == [1 << 20] * 2  # by the worker, and by this store


def test_patch_builds_only_on_the_checkpoint_that_the_host_names():
    s = Session(history=messages(20))
    s.memory["history"].append("lost on its way")
    before = s.stored, s.serial
    s.save()
    s.stored, s.serial = before
    s.memory["history"].append("next")
    s.save()
    assert (s.taken.is_patch, s.taken.base) == (True, 0)


def test_memory_that_lacks_a_key_is_no_patch():
    s = Session(a=[])
    s.memory["a"].append(threading.Lock())
    s.save()
    assert not s.taken.is_patch


def test_chunk_that_a_thread_changes_before_it_is_sent_fails_the_upload():
    s = Session()
    array = s.memory["array"] = np.arange(1 << 18)
    s.store.before_chunks = lambda: array.fill(1)
    with pytest.raises(errors.Error, match="a thread has changed") as caught:
        s.save()
    assert caught.value.reason == "worker_busy"


@pytest.mark.parametrize("seed", range(8))
def test_any_changes_give_the_same_bytes(seed):
    dice = random.Random(seed)  # noqa: S311  a test
    s = Session()
    makers = [
        lambda: dice.randbytes(dice.choice([10, 3000, 70_000, 1_200_000])),
        lambda: "the same " * dice.randrange(20_000),
        lambda: messages(dice.randrange(600)),
        lambda: np.zeros(dice.choice([100, 70_000, 3 << 20]), np.uint8),
        lambda: bytearray(dice.randbytes(80_000)),
    ]
    patches = 0
    for _ in range(60):
        key = dice.randrange(5)
        value = s.memory.get(key)
        if dice.random() < 0.1:
            s.memory.pop(key, None)
        elif value is None or not len(value) or isinstance(value, str | bytes):
            s.memory[key] = dice.choice(makers)()
        elif isinstance(value, np.ndarray) or dice.random() < 0.3:
            value[dice.randrange(len(value))] = dice.randrange(256)
        elif dice.random() < 0.5:
            value.insert(dice.randrange(len(value)), dice.randrange(256))
        else:
            del value[dice.randrange(len(value))]
        s.save()
        patches += s.taken.is_patch and s.taken.base != 0
    assert patches > 10
