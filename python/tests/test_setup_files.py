"""A restore changes files that the adapter's setup has made."""

import contextlib
import mmap
import sqlite3
import sys

import pytest

from snakepit import errors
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


def test_file_that_setup_may_have_read_gets_one_warning(tmp_path, caplog):
    files = SetupFiles()
    (tmp_path / "index").write_text("empty")
    restore(tmp_path, {"index": b"full"}, files)
    restore(tmp_path, {"index": b"fuller"}, files)
    assert caplog.text.count("'index'") == 1
