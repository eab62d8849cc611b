"""With sync, what a checkpoint of builtin:interpreter costs, and that it's right."""

import select
import struct
import sys
import time
from contextlib import contextmanager

import msgspec
import pytest

from interpreter_host import LANDLOCK, SEGFAULT, notebook
from snakepit._sessions.memory import filestamps
from test_interpreter_checkpoints import AWKWARD
from test_memory_patches import MAX_PATCH, applied
from test_memory_worker import Upload

pytestmark = pytest.mark.skipif(sys.platform != "linux", reason="only Linux has standbys")

SMALL = 12 << 10
LARGE = """
import numpy as np, os
x = 0; a = np.random.rand(1 << 20); open('log', 'wb').write(os.urandom(3 << 20))
"""
# Counts in shared memory, which the packer has too, the bytes that get a SHA-256.
COUNTS_SHA = """
import hashlib, mmap
hashlib.hashed = memoryview(mmap.mmap(-1, 8)).cast('q')
exec('''
def sha256(data, real=sha256):
    hashed[0] += len(data)
    return real(data)
''', vars(hashlib))
"""


class Durable:
    """Stores each call as a host with sync does."""

    def __init__(self, nb):
        self.nb, self.serial, self.layout, self.stored = nb, 0, b"", b""
        self.taken, self.sent, self.is_attached = {}, 0, False
        nb.is_sync = True

    def run(self, code):
        number = self.nb.start("run", code=code)
        end = self.nb.ends[number] = self.nb.end(number)
        result = self.nb.result(number)
        attached = msgspec.msgpack.decode(end.checkpoint) if end.checkpoint else None
        self.is_attached = attached is not None and attached.get("base", 0) in (0, self.serial)
        if self.is_attached:
            self.apply(attached)
        else:
            self.save()
        return result

    def save(self, **more):
        nb = self.nb
        terms = {"is_sync": True, "max_patch": MAX_PATCH, "attaches": True, "base": self.serial}
        number = nb.request("save", socket=nb.path, ticket=b"t" * 16, **terms | more)
        while number not in nb.ends:
            ready, _, _ = select.select([nb.listener, nb.lane.socket], [], [])
            if nb.listener in ready:
                return self.receive(number)
            nb.step()
        return self.apply(nb.result(number))

    def receive(self, number):
        nb = self.nb
        upload = Upload(nb, number)
        assert not upload.is_taken
        assert upload.finish() == ""
        self.taken, self.sent = msgspec.msgpack.decode(upload.answer), upload.sent
        self.serial, (self.layout, listed) = self.taken["serial"], nb.checkpoint
        self.stored = b"".join(nb.chunks[key] for key, _ in struct.iter_unpack(">32sI", listed))

    def apply(self, taken):
        patch, base = taken.get("patch", b""), taken.get("base", 0)
        assert taken["is_patch"]
        assert base in (0, self.serial)
        if patch:
            self.layout = patch[4 : 4 + int.from_bytes(patch[:4])]
            self.stored = applied(self.stored if base else b"", patch)
        self.taken, self.serial, self.sent = taken, taken["serial"], len(patch)

    def restore(self):
        """Goes on with what the host has."""
        nb = self.nb
        nb.chunks[b"n" * 32] = self.stored
        nb.checkpoint = self.layout, struct.pack(">32sI", b"n" * 32, len(self.stored))
        nb.load()
        self.serial = 0


@contextmanager
def durable(policy):
    with notebook(policy) as nb:
        yield Durable(nb)


@pytest.fixture(scope="module")
def shared():
    with durable(LANDLOCK) as made:
        yield made


@pytest.fixture
def s(shared):
    shared.nb.call("reset", files=True)
    return shared


def test_small_changes_of_variables_arrays_and_files_are_patches(s):
    s.run(LARGE)
    assert s.sent > 11 << 20
    for code in ("x += 1", "a[5] = 7", "open('log', 'ab').write(b'more')", "x = 'long' * 100", "x"):
        s.run(code)
        assert (s.taken.get("is_patch"), s.sent < SMALL) == (True, True), code
    s.restore()
    result = s.run("len(x), a[5], open('log', 'rb').read()[-4:] == b'more'")
    assert (result["data"], result["cell"]) == ([400, 7, True], 7)


def test_patch_comes_with_the_result(s):
    # The result waits for the standby's fork, and only a short while longer for the packer.
    s.run("import os, time; os.register_at_fork(after_in_parent=lambda: time.sleep(0.25))")
    for _ in range(20):
        s.run("x = 1")
        if s.is_attached:
            break
    assert s.is_attached
    s.restore()
    assert s.run("x")["data"] == 1


def test_tool_that_only_reads_stores_nothing(s):
    s.run(LARGE + "def f(): pass\nclass C: pass\nc = {C(), 'a', f}")
    s.nb.call("variables")
    s.nb.call("list_files")
    s.save()
    assert (s.taken["is_patch"], s.sent) == (True, 0)


def test_patch_after_a_rollback_builds_on_what_the_host_has(s):
    s.run(LARGE)
    s.run("x = 1")
    assert s.run("x = 2; a[0] = 2;" + SEGFAULT)["state"] == "rolled_back"
    assert s.sent < SMALL
    s.restore()
    assert s.run("x, bool(a[0] < 1)")["data"] == [1, True]


def test_checkpoint_that_the_host_has_missed_is_no_base(s):
    s.run(LARGE)
    s.nb.run("a[0] = 2")
    terms = {"is_sync": True, "max_patch": MAX_PATCH, "attaches": True, "base": s.serial}
    s.nb.end(s.nb.request("save", **terms))
    s.run("x = 3")
    assert "base" not in s.taken
    assert s.sent < 2 << 20
    s.restore()
    assert s.run("x, a[0]")["data"] == [3, 2]


def test_unchanged_bytes_get_no_sha_256_also_after_a_restore(s):
    s.run(LARGE)
    s.nb.load()
    s.serial = 0
    s.run(COUNTS_SHA + "b = np.random.rand(1 << 14)")
    assert 1 << 17 < s.nb.value("hashlib.hashed[0]") < 1 << 18


def test_variable_that_kills_the_packer_costs_only_itself(s):
    s.run(AWKWARD + "dies = Saves(os._exit, 1); hangs = Saves(time.sleep, 600); last = [first]")
    assert s.taken["is_partial"]
    s.run("del hangs; x = 1")
    s.restore()
    result = s.run("last[0] is first, x")
    assert (result["data"], result["not_kept"]) == ([True, 1], ["dies"])


def test_pickling_leaves_the_variables_and_the_standby_alone(s):
    s.run("seen = []\nclass C:\n  def __reduce__(self): seen.append(1); return int, ()\nc = C()")
    s.run(SEGFAULT)
    assert s.run("seen")["data"] == []


@pytest.mark.parametrize(
    "forgery",
    [
        "messages.Saved(b'nonsense', None)",
        "messages.Saved(b'', bytes(1 << 20))",
        "messages.Content(b'')",
    ],
)
def test_forged_answer_fails_only_its_checkpoint(s, forgery):
    s.nb.run(
        "from snakepit._interpreter import messages\n"
        "from snakepit._interpreter.confined.tostore import ToStore\n"
        f"real = ToStore.send; ToStore.send = lambda *_: {forgery}"
    )
    terms = {"is_sync": True, "max_patch": MAX_PATCH}
    assert s.nb.end(s.nb.request("save", **terms)).error.reason == "internal"
    s.run("ToStore.send = real; del real; x = 5")
    s.restore()
    assert s.run("x")["data"] == 5


@pytest.mark.parametrize("policy", [None, {}, LANDLOCK], ids=["off", "default", "landlock"])
def test_files_are_skipped_only_while_nothing_can_write_unseen(policy):
    def let_files_settle():
        for _ in range(2):
            time.sleep(2.5 * filestamps.TICK / 1e9)
            s.run("0")

    with durable(policy) as s:
        s.run("import mmap, subprocess, sys; open('f', 'wb').write(bytes(1 << 20))")
        let_files_settle()
        has_maps = s.nb.run("open('/proc/self/maps').close()").error is None
        can_skip = has_maps and filestamps._stamping_device(bytes(s.nb.files)) is not None
        s.save()
        assert s.taken.get("is_unread", False) == can_skip
        s.save(reads_all=True)
        assert "is_unread" not in s.taken
        s.run("f = open('f', 'r+b'); sys.m = mmap.mmap(f.fileno(), 0); f.close(); sys.m[0] = 1")
        let_files_settle()
        s.run("sys.m[1:6] = b'first'; sys.m.close()")
        assert b"\1first" in s.stored
        s.run(
            "sys.p = subprocess.Popen([sys.executable, '-c', '''import mmap; f = open('f', 'r+b')\n"
            "m = mmap.mmap(f.fileno(), 0); m[0] = 2; print(); input(); m[1:7] = b'second' '''],"
            " stdin=-1, stdout=-1); sys.p.stdout.readline()"
        )
        let_files_settle()
        s.run("sys.p.communicate(b'\\n')")
        assert b"\2second" in s.stored


JOB = """
import mmap, os, time
f = open('f', 'r+b'); m = mmap.mmap(f.fileno(), 0); m[0] = 3; os.mkdir('ready')
while not os.path.exists('go'): time.sleep(0.01)
m[1:6] = b'dr' + b'ift'; os.mkdir('done'); time.sleep(60)
"""


@pytest.mark.parametrize(
    "start",
    [
        "subprocess.run(['bash', '-c', 'set -m; \"$0\" job.py &', sys.executable])",
        (
            "threading.Thread(target=lambda: subprocess.run("
            "[sys.executable, 'job.py'], start_new_session=True)).start()"
        ),
    ],
)
def test_write_of_a_program_in_a_group_of_its_own_is_stored(start):
    wait = "\nwhile not os.path.exists({!r}): time.sleep(0.01)".format
    with durable({}) as s:
        s.run("import os, subprocess, sys, threading, time; open('f', 'wb').write(bytes(1 << 20))")
        s.run(f"open('job.py', 'w').write({JOB!r})")
        s.run(start + wait("ready"))
        for _ in range(2):
            time.sleep(2.5 * filestamps.TICK / 1e9)
            s.run("0")
        s.run("os.mkdir('go')" + wait("done"))
        assert b"\3drift" in s.stored


@pytest.mark.slow
@pytest.mark.parametrize(
    ("code", "named"),
    [
        ("globals()['big\\n'] = bytes(1 << 20)", "variable is 'big\\n', with 1.0 MiB"),
        ("open('big.bin', 'wb').write(bytes(2 << 20))", "file is 'big.bin', with 2.0 MiB"),
    ],
)
def test_log_names_the_largest_part_of_slow_checkpoints_once(code, named):
    with durable(LANDLOCK) as s:
        s.run(AWKWARD + "class Slow:\n  def __reduce__(_): time.sleep(0.3); return int, ()")
        s.run(f"slow = Slow(); {code}")
        for _ in range(60):
            s.run("0")
            if "most of the time" in s.nb.worker.stderr():
                break
        s.run("0")
        (line,) = [line for line in s.nb.worker.stderr().splitlines() if "most of the time" in line]
        assert named in msgspec.json.decode(line)["@message"]
        assert "session_durability: async" in line


@pytest.mark.slow
def test_numbers_and_times_of_polars_are_kept_as_they_lie_in_memory(s):
    s.run("""
import numpy, polars as pl
def make():
    n = pl.int_range(100_000, eager=True)
    kinds = pl.Int32, pl.UInt64, pl.Float32, pl.Date, pl.Datetime('us', 'Asia/Tokyo'), pl.Int128
    columns = {str(kind): n.cast(kind) for kind in (*kinds, pl.Duration('ms'))}
    half = pl.DataFrame(columns | {'gaps': n.clone().scatter(5, None)})
    return pl.concat([half, half[10:]], rechunk=False)
df = make(); df.group_by('Int32').len(); None
""")
    assert struct.pack("<3f", 70_000, 70_001, 70_002) in s.stored
    s.restore()
    check = "df.equals(make()), df.schema == make().schema, df['Int32'].scatter(0, 7)[0]"
    assert s.run(check)["data"] == [True, True, 7]
