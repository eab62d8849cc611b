"""The removal of what users' code has left in a folder."""

import os

import pytest

from snakepit._sessions import trees


def nest(top, name, depth):
    fd = os.open(top, os.O_RDONLY)
    for _ in range(depth):
        os.mkdir(name, dir_fd=fd)
        parent, fd = fd, os.open(name, os.O_RDONLY, dir_fd=fd)
        os.fchmod(parent, 0o500)
        os.close(parent)
    os.close(fd)


@pytest.mark.slow
def test_folder_of_any_depth_is_emptied(tmp_path):
    nest(tmp_path, "d" * 20, 1500)
    trees.empty(tmp_path)
    assert list(tmp_path.iterdir()) == []


def test_no_link_is_followed_and_no_pipe_is_opened(tmp_path):
    other, own = tmp_path / "other", tmp_path / "own"
    (own / "below").mkdir(parents=True)
    other.mkdir()
    (other / "kept").touch()
    other.chmod(0o500)
    for folder in (own, own / "below"):
        (folder / "link").symlink_to(other)
        os.mkfifo(folder / "pipe")
    trees.empty(own)
    assert list(own.iterdir()) == []
    assert ((other / "kept").exists(), other.stat().st_mode & 0o777) == (True, 0o500)


def test_what_is_gone_already_is_no_error(tmp_path):
    trees.remove(tmp_path / "gone")
    assert tmp_path.is_dir()


def test_what_stays_is_an_error(tmp_path, monkeypatch):
    rmdir = os.rmdir

    def refill_first(path, **more):
        (tmp_path / "busy/new").touch()
        rmdir(path, **more)

    (tmp_path / "busy").mkdir()
    with monkeypatch.context() as patch:
        patch.setattr(os, "rmdir", refill_first)
        with pytest.raises(OSError, match=r"not empty.*busy"):
            trees.empty(tmp_path)
