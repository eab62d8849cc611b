"""Changes large buffers in each way that the kernel's list of written pages might miss."""

import contextlib
import ctypes
import hashlib
import mmap
import os
import random
import struct
import tempfile
import threading

import numpy as np
from nowatch import refuse_userfaultfd
from snakepit import Context, tool
from snakepit._sessions.memory import writtenpages

PAGE, SIZE = mmap.PAGESIZE, 3 << 20
MAP_FIXED, MREMAP_FIXED = 0x10, 3
libc = ctypes.CDLL(None, use_errno=True)
libc.mmap.restype = libc.mremap.restype = ctypes.c_void_p

# What can write a key's array behind this process's back, until that gets other pages.
outside_writers = {}


def longs(*numbers):
    return [ctypes.c_long(number) for number in numbers]


def new_array(dice):
    pages = mmap.mmap(-1, SIZE + PAGE, flags=mmap.MAP_PRIVATE)
    array = np.frombuffer(pages, np.uint8, SIZE - dice.randrange(99), dice.choice([0, 24]))
    if dice.random() < 0.8:  # else no page is there yet
        array[:] = np.random.default_rng(dice.randrange(99)).integers(0, 255, len(array), np.uint8)
    return array


def some_pages(array, dice):
    """Gives the address and the size of whole pages within an array."""
    first = -(-array.ctypes.data // PAGE) + dice.randrange(200)
    return first * PAGE, dice.choice([1, 3, 512]) * PAGE


def remap(array, dice, flags, descriptor=-1):
    address, size = some_pages(array, dice)
    both = mmap.PROT_READ | mmap.PROT_WRITE
    assert libc.mmap(*longs(address, size, both, flags | MAP_FIXED, descriptor, 0)) == address


def map_file(memory, key, dice, flags):
    file = tempfile.TemporaryFile()  # noqa: SIM115
    file.truncate(SIZE)
    remap(memory[key], dice, flags, file.fileno())
    outside_writers[key] = lambda data: os.pwrite(file.fileno(), data, 7)


def pin(memory, key, dice):
    """Registers pages with io_uring, which then writes them as a device does."""
    parameters = (ctypes.c_uint32 * 30)()
    ring = libc.syscall(*longs(425, 1), parameters)
    address, size = some_pages(memory[key], dice)
    if ring < 0 or libc.syscall(*longs(427, ring, 0), struct.pack("2Q", address, size), 1) < 0:
        return  # this kernel, or the container, has no io_uring
    queue, entries = mmap.mmap(ring, PAGE), mmap.mmap(ring, PAGE, offset=0x10000000)
    tail_at, read_fixed = parameters[11], 4

    def write(data):
        with tempfile.TemporaryFile(buffering=0) as file:
            file.write(data)
            entry = struct.pack("BBHiQQI", read_fixed, 0, 0, file.fileno(), 0, address, len(data))
            entries[:64] = entry.ljust(64, b"\0")
            (tail,) = struct.unpack_from("I", queue, tail_at)
            struct.pack_into("I", queue, tail_at, tail + 1)
            assert libc.syscall(*longs(426, ring, 1, 1, 1, 0, 0)) == 1
            queue[parameters[20] : parameters[20] + 4] = struct.pack("I", tail + 1)

    outside_writers[key] = write


def write_beside_fork(array, at):
    child = os.fork()
    if not child:
        os._exit(0)
    array[at] += 1
    os.waitpid(child, 0)


def write_by_thread(array, at):
    thread = threading.Thread(target=array[at:].put, args=(0, int(array[at]) ^ 1))
    thread.start()
    thread.join()


def write_by_kernel(array, at, path):
    with open(path, "r+b", buffering=0) as file:
        if path == "/dev/urandom":
            file.readinto(array[at : at + 9])
        else:
            os.pwrite(file.fileno(), b"through /proc", array.ctypes.data + at)


def move_pages(array, other, dice):
    """Moves a page that may be protected onto one of another array, and fills the hole."""
    (source, _), (target, _) = some_pages(other, dice), some_pages(array, dice)
    if array is not other and libc.mremap(*longs(source, PAGE, PAGE, MREMAP_FIXED, target)):
        both, private = mmap.PROT_READ | mmap.PROT_WRITE, mmap.MAP_PRIVATE | mmap.MAP_ANONYMOUS
        assert libc.mmap(*longs(source, PAGE, both, private | MAP_FIXED, -1, 0)) == source


def change(memory, way, dice):
    key = dice.choice("ab")
    array, anonymous = memory[key], mmap.MAP_PRIVATE | mmap.MAP_ANONYMOUS
    at = dice.choice([0, len(array) - 20, (1 << 20) - 1, dice.randrange(len(array) - 20)])
    ways = {
        "nothing": lambda: None,
        "element": lambda: array.put(at, int(array[at]) ^ 1),
        "last": lambda: array.put(-1, int(array[-1]) ^ 1),
        "all": lambda: array.fill(dice.randrange(256)),
        "view": lambda: memory.update(view=array[dice.randrange(9000) :]),
        "thread": lambda: write_by_thread(array, at),
        "read": lambda: write_by_kernel(array, at, "/dev/urandom"),
        "proc": lambda: write_by_kernel(array, at, "/proc/self/mem"),
        "fork": lambda: write_beside_fork(array, at),
        "zap": lambda: libc.madvise(*longs(*some_pages(array, dice), mmap.MADV_DONTNEED)),
        "remap": lambda: remap(array, dice, anonymous),
        "move": lambda: move_pages(array, memory[dice.choice("ab")], dice),
        "shared": lambda: map_file(memory, key, dice, mmap.MAP_SHARED),
        "file": lambda: map_file(memory, key, dice, mmap.MAP_PRIVATE),
        "pin": lambda: pin(memory, key, dice),
        "outside": lambda: [write(dice.randbytes(9)) for write in outside_writers.values()],
    }
    if way == "free":
        del array, ways, memory[key]
        outside_writers.pop(key, None)
        memory[key] = new_array(dice)  # mostly at the same address
    else:
        with np.errstate(over="ignore"):
            ways[way]()


@tool
def step(ctx: Context, way: str, seed: int, *, spoils: bool = False) -> dict:
    """Changes the memory, and describes it. With spoils, this call's checkpoint fails."""
    memory, dice = ctx.session.memory, random.Random(seed)
    if not memory:
        memory.update(a=new_array(dice), b=new_array(dice), spoiled=[])
    change(memory, way, dice)
    memory["spoiled"][:] = [threading.Lock()] if spoils else []
    digest = hashlib.sha256()
    for key in sorted(memory.keys() - {"spoiled"}):
        digest.update(memory[key])
    return {"pid": os.getpid(), "digest": digest.hexdigest()}


@tool
def prepare(*, refuses: bool) -> bool:
    """Tells whether the kernel lists this worker's written pages."""
    if refuses:
        refuse_userfaultfd()
    with contextlib.suppress(OSError):
        return bool(writtenpages.WrittenPages())
    return False
