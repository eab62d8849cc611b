"""A restore changes files that the adapter's setup has made."""

import bz2
import contextlib
import dbm.dumb
import io
import logging.handlers
import mmap
import os
import pickle
import shutil
import sqlite3
import sys
import types
from pathlib import Path

import pytest

from snakepit import errors
from snakepit._sessions import lookups
from snakepit._sessions.memory.setupfiles import SetupFiles


def restore(folder, contents, files=None):
    files = files or SetupFiles()
    files.note(folder)
    for name, content in contents.items():
        (folder / name).write_bytes(content)
    files.check()


def database(folder, pragma):
    folder.mkdir()
    db = sqlite3.connect(folder / "db", isolation_level=None)
    db.execute(f"pragma {pragma}")
    db.execute("create table t(x)")
    return contextlib.closing(db)


def saved_database(folder, pragma):
    with database(folder, pragma) as db:
        db.execute("insert into t values (1)")
        return {path.name: path.read_bytes() for path in folder.iterdir()}


@pytest.mark.parametrize("mode", ["delete", "persist", "wal"])
def test_sqlite_goes_on_with_the_restored_rows(tmp_path, caplog, mode):
    saved = saved_database(tmp_path / "old", f"journal_mode={mode}")
    with database(tmp_path / "new", f"journal_mode={mode}") as db:
        restore(tmp_path / "new", saved)
        assert (db.execute("select x from t").fetchall(), caplog.text) == ([(1,)], "")


@pytest.mark.skipif(sys.platform != "linux", reason="only Linux tells a process of its own locks")
def test_sqlite_that_keeps_its_lock_is_refused(tmp_path):
    saved = saved_database(tmp_path / "old", "locking_mode=exclusive")
    with (
        database(tmp_path / "new", "locking_mode=exclusive"),
        pytest.raises(errors.InternalError, match="'db'"),
    ):
        restore(tmp_path / "new", saved)


@pytest.mark.skipif(sys.platform != "linux", reason="only Linux tells a process of its own locks")
def test_sqlite_that_keeps_a_lock_for_reading_is_refused(tmp_path):
    saved = saved_database(tmp_path / "old", "locking_mode=normal")
    with database(tmp_path / "new", "locking_mode=normal") as db:
        db.execute("pragma locking_mode=exclusive")
        db.execute("select x from t").fetchall()
        with pytest.raises(errors.InternalError, match="'db'"):
            restore(tmp_path / "new", saved)


def test_sqlite_whose_counters_stay_the_same_is_refused(tmp_path):
    saved = saved_database(tmp_path / "old", "locking_mode=exclusive")  # it counts only one change
    with (
        database(tmp_path / "new", "locking_mode=normal"),
        pytest.raises(errors.InternalError, match="'db'"),
    ):
        restore(tmp_path / "new", saved)


def test_sqlite_whose_log_is_not_in_the_checkpoint_is_refused(tmp_path):
    saved_database(tmp_path / "old", "journal_mode=wal")
    files = SetupFiles()
    with database(tmp_path / "new", "journal_mode=wal"):
        files.note(tmp_path / "new")
        for log in (tmp_path / "new").glob("db-*"):
            log.unlink()
        with pytest.raises(errors.InternalError, match="'db'"):
            restore(tmp_path / "new", {"db": (tmp_path / "old/db").read_bytes()}, files)


def test_file_that_is_open_for_updates_is_refused_each_time(tmp_path):
    files = SetupFiles()
    with (tmp_path / "f").open("w+b"):
        for _ in range(2):
            with pytest.raises(errors.InternalError, match="'f'"):
                restore(tmp_path, {"f": b"saved"}, files)


def test_file_that_stays_as_it_is_is_no_trouble(tmp_path, caplog):
    with (tmp_path / "lock").open("w+b"):
        restore(tmp_path, {"lock": b"", "other": b"saved"})
    assert caplog.text == ""


def test_files_of_a_session_that_began_here_are_not_looked_at(tmp_path, caplog):
    files = SetupFiles()
    files.forget()
    with (tmp_path / "f").open("w+b"):
        restore(tmp_path, {"f": b"saved"}, files)
    assert caplog.text == ""


@pytest.mark.parametrize(("mode", "warns"), [("a", False), ("a+", False), ("w", True)])
def test_later_lines_follow_the_restored_ones(tmp_path, caplog, mode, warns):
    with (tmp_path / "log").open(mode) as log:
        log.write("start\n")
        log.flush()
        restore(tmp_path, {"log": b"start\n1\n"})
        log.write("2\n")
    assert ((tmp_path / "log").read_text(), "'log'" in caplog.text) == ("start\n1\n2\n", warns)


@pytest.mark.skipif(sys.platform != "linux", reason="only Linux lists mappings")
def test_mapping_shows_the_restored_bytes(tmp_path, caplog):
    (tmp_path / "f").write_bytes(b"old")
    with (tmp_path / "f").open("r+b") as file, mmap.mmap(file.fileno(), 0) as mapped:
        restore(tmp_path, {"f": b"new"})
        assert (mapped[:], caplog.text) == (b"new", "")


def test_open_file_that_the_checkpoint_lacks_gets_a_warning(tmp_path, caplog):
    files = SetupFiles()
    (tmp_path / "closed").touch()
    with (tmp_path / "log").open("a"):
        files.note(tmp_path)
        for path in tmp_path.iterdir():
            path.unlink()
        files.check()
    assert ("'log'" in caplog.text, "'closed'" in caplog.text) == (True, False)


def test_file_that_setup_has_only_written_gets_one_warning(tmp_path, caplog):
    files = SetupFiles()
    (tmp_path / "index").write_text("empty")
    restore(tmp_path, {"index": b"full"}, files)
    restore(tmp_path, {"index": b"fuller"}, files)
    assert caplog.text.count("'index'") == 1


@pytest.fixture
def asked_by(tmp_path, monkeypatch):
    """Gives the files that some code asks for, as an adapter's import would."""
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr(lookups, "asked", set())

    def run(code):
        with lookups.Lookups().watch(tmp_path), contextlib.suppress(FileNotFoundError):
            code()
        return set(map(str, lookups.asked))

    return run


def write_and_read():
    Path("f.dir").write_text("{}")
    Path("f.dir").read_text()


READERS = {
    "shelf": lambda: dbm.dumb.open("f").close(),
    "write and read": write_and_read,
    "missing": lambda: Path("f.dir").read_text(),
    "by name": lambda: open(file=b"sub/../f.dir", mode="rb"),  # noqa: PTH123, SIM115
    "bz2": lambda: bz2.open("f.dir"),  # noqa: SIM115
    "journal": lambda: Path("f.dir").open("a+").close(),
    "os.open": lambda: os.close(os.open("f.dir", os.O_RDWR | os.O_CREAT)),
    "first run": lambda: Path("f.dir").open("x").close(),
    "first touch": lambda: Path("f.dir").touch(exist_ok=False),
    "exists": lambda: Path("f.dir").exists(),
    "load or make": lambda: Path("f.dir").exists() or Path("f.dir").touch(),
    "absolute": lambda: Path("f.dir").absolute().is_file(),
    "os.path": lambda: os.path.isfile("f.dir"),  # noqa: PTH113
    "readlink": lambda: Path("f.dir").readlink(),
    "lexists": lambda: os.path.lexists("f.dir"),
    "access": lambda: os.access("f.dir", os.R_OK),
}


@pytest.mark.parametrize("name", READERS)
def test_file_that_an_import_asks_for_is_noted(asked_by, name):
    assert "f.dir" in asked_by(READERS[name])


@pytest.mark.parametrize(
    "setup",
    [
        lambda: Path("f").write_text("template"),
        lambda: Path("f").open("w+").close(),
        lambda: Path("f").resolve(),
        lambda: shutil.rmtree("f", ignore_errors=True),
        lambda: logging.handlers.TimedRotatingFileHandler("f", delay=True).close(),
        lambda: os.path.realpath("f"),
    ],
)
def test_file_that_an_import_only_makes_or_names_is_not_noted(asked_by, setup):
    assert "f" not in asked_by(setup)


def test_function_that_the_adapter_has_imported_before_the_watch_is_seen(asked_by, monkeypatch):
    adapter = types.ModuleType("early")
    adapter.__file__, adapter.look = "/srv/early.py", os.stat
    monkeypatch.setitem(sys.modules, "early", adapter)
    assert "f" in asked_by(lambda: adapter.look("f"))
    assert adapter.look is os.stat


@pytest.mark.parametrize("mode", ["a", "ab"])
def test_file_that_is_open_for_appending_tells_its_restored_end(tmp_path, mode):
    with (tmp_path / "f").open(mode) as log:
        restore(tmp_path, {"f": b"saved"})
        assert log.tell() == 5


def test_database_that_setup_has_made_and_closed_is_restored(tmp_path):
    saved_database(tmp_path / "old", "journal_mode=wal")
    with database(tmp_path / "new", "journal_mode=wal"):
        pass
    restore(tmp_path / "new", {"db": (tmp_path / "old/db").read_bytes()})
    with contextlib.closing(sqlite3.connect(tmp_path / "new/db")) as db:
        assert db.execute("select x from t").fetchall() == [(1,)]


@pytest.mark.usefixtures("asked_by")
def test_error_of_a_watched_function_has_no_frame_of_the_watch(tmp_path):
    with lookups.Lookups().watch(tmp_path), pytest.raises(FileNotFoundError) as raised:
        os.lstat(tmp_path / "f")
    assert len(raised.traceback) == 1


def test_functions_that_a_module_keeps_from_the_setup_are_like_the_real_ones(tmp_path):
    real = open, io.open, os.stat
    with lookups.Lookups().watch(tmp_path):

        class Kept:
            stat = os.stat

        assert {os.open, os.stat} <= os.supports_dir_fd
        assert (os.stat(0), os.stat.__name__) == (os.fstat(0), "stat")
        pickled = pickle.dumps((open, os.stat))
        with pytest.raises(TypeError, match="NoneType"):
            os.lstat(None)
    assert all(now is was for now, was in zip((open, io.open, os.stat), real, strict=True))
    assert Kept().stat(tmp_path / ".") == tmp_path.stat()
    assert pickle.loads(pickle.dumps(Kept.stat)) is os.stat  # noqa: S301
    assert pickle.loads(pickled) == (open, os.stat)  # noqa: S301
