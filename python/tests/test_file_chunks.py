"""Which of a session's files a checkpoint reads, and that it misses no change."""

import mmap
import os
import subprocess
import sys
import tempfile
import time
from pathlib import Path

import pytest

from snakepit._sessions.memory import filechunks, filestamps, snapshot
from snakepit._sessions.memory.files import Files
from snakepit._sessions.memory.save import files_of
from snakepit._sessions.memory.stay import Stay

pytestmark = pytest.mark.skipif(sys.platform != "linux", reason="only Linux skips files")

MIB = 1 << 20
MAPS = """
import mmap, sys
with open(sys.argv[1], 'r+b') as file:
    mapping = mmap.mmap(file.fileno(), 0)
for n in range(1, 3):
    mapping[0] = n
    print(flush=True)
    input()
"""


def go_on():
    pass


def let_times_pass():
    time.sleep(2.5 * filestamps.TICK / 1e9)


class Folder:
    """Takes checkpoints of files, and notes which of them are read."""

    def __init__(self, path, monkeypatch):
        self.path, self.stay, self.read = path, Stay(folder=path), set()
        read = filechunks.Source.read

        def noting(source, offset, size):
            self.read.add(source.name.decode())
            return read(source, offset, size)

        monkeypatch.setattr(filechunks.Source, "read", noting)

    def checkpoint(self, *, reads_all=False, waits=True):
        """Gives it as a patch on the last one."""
        if waits:
            let_times_pass()
        self.read.clear()
        tracker, pickled = self.stay.tracker, snapshot.take(self.stay, go_on)
        pickled.add_files(files_of(self.stay, go_on, reads_all=reads_all))
        cut = tracker.cut(pickled, go_on)
        return tracker.patch(cut, tracker.baseline.serial, 1 << 30, go_on)


@pytest.fixture
def folder(tmp_path, monkeypatch):
    if filestamps._stamping_device(os.fsencode(tmp_path)) is None:
        pytest.skip("this file system isn't known to stamp writes through mappings")
    (tmp_path / "large").write_bytes(os.urandom(3 * MIB + 5))
    return Folder(tmp_path, monkeypatch)


@pytest.fixture(params=["with leases", "in a sandbox"])
def either(request, folder, monkeypatch):
    def refuse(_path):
        raise PermissionError

    if request.param == "in a sandbox":
        monkeypatch.setattr(filestamps, "_try_lease", refuse)
        monkeypatch.setattr(filestamps, "writers_of_worker", filestamps.own_writers)
    return folder


def test_unchanged_file_is_read_only_if_the_host_asks_for_all(either):
    assert not either.checkpoint().is_unread
    taken = either.checkpoint()
    assert (taken.patch, taken.is_unread, either.read) == (b"", True, set())
    taken = either.checkpoint(reads_all=True)
    assert (taken.patch, taken.is_unread, either.read) == (b"", False, {"large"})


def test_append_is_a_small_patch(folder):
    folder.checkpoint()
    with (folder.path / "large").open("ab") as file:
        file.write(b"one more line")
    patch = folder.checkpoint().patch
    assert b"one more line" in patch
    assert len(patch) < 4096


def test_change_of_a_small_file_reads_few_others(folder):
    for n in range(2000):
        (folder.path / f"{n}.txt").write_bytes(os.urandom(100))
    folder.checkpoint()
    (folder.path / "1000.txt").write_bytes(b"longer" * 100)
    assert len(folder.checkpoint().patch) < 16 << 10
    assert "1000.txt" in folder.read
    assert len(folder.read) < 400


def test_change_that_keeps_size_and_mtime_is_seen(either):
    path = either.path / "large"
    before = path.stat()
    either.checkpoint()
    with path.open("r+b") as file:
        file.write(b"changed")
    os.utime(path, ns=(before.st_atime_ns, before.st_mtime_ns))
    assert b"changed" in either.checkpoint().patch


def test_file_that_was_written_within_a_tick_is_read_again(folder):
    changed = (folder.path / "large").stat().st_ctime_ns
    files = Files(folder.path, go_on, {}, filestamps.Writers(changed + filestamps.TICK, set))
    assert len(list(files.chunks(go_on))) == 5
    assert files.digests == {}


def test_writes_through_a_mapping_are_seen_also_after_its_end(either):
    with (either.path / "large").open("r+b") as file:
        mapping = mmap.mmap(file.fileno(), 0)
    mapping[:5] = b"first"
    either.checkpoint()
    mapping[:6] = b"second"  # the page is dirty already, so no time changes
    mapping.close()
    assert b"second" in either.checkpoint().patch


def test_mapping_that_comes_and_goes_between_two_checkpoints_is_seen(either):
    either.checkpoint()
    with (either.path / "large").open("r+b") as file, mmap.mmap(file.fileno(), 0) as mapping:
        mapping[:7] = b"mapped" + mapping[:1]
    assert b"mapped" in either.checkpoint().patch


def test_mapping_of_another_process_is_seen(folder):
    command = [sys.executable, "-c", MAPS, str(folder.path / "large")]
    with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE) as child:  # noqa: S603
        assert filestamps.writers_of_worker() is None
        for _ in range(2):
            child.stdout.readline()
            assert folder.checkpoint().patch
            os.write(child.stdin.fileno(), b"\n")
    assert filestamps.writers_of_worker() is None  # it may have left a process behind


def test_files_in_memory_are_always_read(monkeypatch):
    with tempfile.TemporaryDirectory(dir="/dev/shm") as top:
        folder = Folder(Path(top), monkeypatch)
        (folder.path / "large").write_bytes(bytes(MIB))
        folder.checkpoint()
        with (folder.path / "large").open("r+b") as file, mmap.mmap(file.fileno(), 0) as mapping:
            mapping[:7] = b"mapped" + mapping[:1]  # after the read, tmpfs doesn't see the write
        assert b"mapped" in folder.checkpoint().patch
