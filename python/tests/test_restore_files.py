"""A restore into a folder that the adapter's setup has used already."""

import errno
import io
import os
import stat

import msgspec
import pytest

from snakepit import errors
from snakepit._sessions import trees
from snakepit._sessions.memory import restorefiles
from snakepit._sessions.memory.files import Entry


def restore(folder):
    """Restores the file data/db, which holds "new"."""
    index = msgspec.msgpack.encode(
        [
            Entry(path=b"data", mode=stat.S_IFDIR | 0o700, modified=0, size=0),
            Entry(path=b"data/db", mode=stat.S_IFREG | 0o600, modified=0, size=3),
        ]
    )
    restorefiles.restore(folder, len(index), io.BytesIO(index + b"new").readinto)


@pytest.fixture
def opened(tmp_path):
    (tmp_path / "data").mkdir()
    for name in ("db", "one", "two"):
        (tmp_path / "data" / name).write_text("old")
    with (tmp_path / "data/db").open() as file:
        yield file


def test_open_file_is_overwritten_in_place_while_others_vanish(tmp_path, opened, monkeypatch):
    def remove_beside_a_thread(path, remove=trees.remove):
        for name in ("one", "two"):
            (tmp_path / "data" / name).unlink(missing_ok=True)
        remove(path)

    monkeypatch.setattr(trees, "remove", remove_beside_a_thread)
    restore(tmp_path)
    assert (opened.read(), list(tmp_path.glob("data/*"))) == ("new", [tmp_path / "data/db"])


def test_error_of_the_disk_is_told_and_replaces_no_open_file(tmp_path, opened, monkeypatch):
    def remove_all_but_one(path, remove=trees.remove):
        if path.name == "one":
            raise OSError(errno.EIO, os.strerror(errno.EIO))
        remove(path)

    monkeypatch.setattr(trees, "remove", remove_all_but_one)
    with pytest.raises(errors.InternalError, match="Input/output error"):
        restore(tmp_path)
    assert os.fstat(opened.fileno()).st_nlink == 1
