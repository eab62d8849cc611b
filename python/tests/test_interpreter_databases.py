"""A database's file in builtin:interpreter is never mixed up with another one's log."""

import contextlib
import sqlite3
import sys

import pytest

from interpreter_host import LANDLOCK, SEGFAULT, notebook

pytestmark = pytest.mark.skipif(sys.platform != "linux", reason="only Linux has a sandbox")

DELETE = "import sqlite3; c = sqlite3.connect('u.db'); c.execute('delete from t'); c.commit()"
ROWS = "sqlite3.connect('u.db').execute('select * from t').fetchall()"


def database(folder, number):
    path = folder / f"{number}.db"
    with contextlib.closing(sqlite3.connect(path)) as connection:
        connection.executescript(f"pragma journal_mode = wal; create table t as select {number}")
    return path.read_bytes()


@pytest.mark.parametrize("is_removed", [False, True])
@pytest.mark.slow
def test_upload_over_a_database_gets_none_of_its_changes(tmp_path, is_removed):
    with notebook(LANDLOCK) as nb:
        nb.call("put_file", name="u.db", content=database(tmp_path, 1))
        nb.value(DELETE)
        nb.sleep()
        assert any(
            note.startswith("These files were open for writing: 'u.db'")
            for note in nb.run("import os").notes
        )
        nb.value("os.remove('u.db')" if is_removed else "1")
        nb.call("put_file", name="u.db", content=database(tmp_path, 2))
        result = nb.run(ROWS)
        assert result.data == [[2]]
        assert "has removed 'u.db-wal'" in result.notes[-1]


def test_log_that_is_uploaded_before_its_database_stays(tmp_path):
    with notebook(LANDLOCK) as nb:
        nb.call("put_file", name="u.db-wal", text="a log")
        nb.call("put_file", name="u.db", content=database(tmp_path, 1))
        assert nb.value("open('u.db-wal').read()") == "a log"


@pytest.mark.parametrize("between", ["database", "crash", "sleep"])
@pytest.mark.slow
def test_log_that_is_not_uploaded_for_its_database_is_removed_with_a_note(tmp_path, between):
    with notebook(LANDLOCK) as nb:
        nb.call("put_file", name="u.db-wal", text="a log")
        if between == "database":
            nb.call("put_file", name="u.db", content=database(tmp_path, 1))
        elif between == "crash":
            nb.run("import os; print('more', file=open('u.db-wal', 'a'), flush=True); os._exit(1)")
        else:
            nb.sleep()
        nb.call("put_file", name="u.db", content=database(tmp_path, 2))
        nb.sleep()
        result = nb.run("import os; os.listdir()")
        assert result.data == ["u.db"]
        assert any("has removed 'u.db-wal'" in note for note in result.notes)


def test_upload_over_an_open_file_is_told_once():
    with notebook(LANDLOCK) as nb:
        nb.call("put_file", name="a", text="old")
        nb.value("file = open('a')")
        for name in ("a", "b", "b"):
            nb.call("put_file", name=name, text="new")
        (note,) = nb.run("1").notes
        assert "replaced 'a' while it was open" in note
        assert nb.run("1").notes == []


def test_database_with_changes_in_its_log_is_not_handed_out(tmp_path):
    with notebook(LANDLOCK) as nb:
        nb.call("put_file", name="u.db", content=database(tmp_path, 1))
        nb.value(DELETE)
        refusal = nb.refusal("get_file", name="u.db")
        assert (refusal.reason, "'u.db-wal'" in refusal.message) == ("conflict", True)
        nb.value("c.close()")
        assert nb.call("get_file", name="u.db")


def test_shared_database_that_needs_writing_is_explained(tmp_path):
    database(tmp_path, 1)
    with notebook(LANDLOCK | {"read": [str(tmp_path)]}) as nb:
        nb.value(f"import sqlite3; path = {str(tmp_path / '1.db')!r}")
        (note,) = nb.run("sqlite3.connect(path).execute('select * from t')").notes
        opened = "sqlite3.connect(f'file:{path}?immutable=1', uri=True)"
        assert opened in note
        assert nb.value(opened + ROWS.removeprefix("sqlite3.connect('u.db')")) == [[1]]


@pytest.mark.slow
def test_mapped_temporary_file_is_not_taken_for_that_of_a_database():
    with notebook(LANDLOCK) as nb:
        nb.value("""import sqlite3, tempfile, numpy as np
c = sqlite3.connect(':memory:'); file = tempfile.TemporaryFile()
m = np.memmap(file, 'u1', 'w+', shape=9999)""")
        assert nb.run(f"m[:] = 1; file.write(b'x'); file.flush(); {SEGFAULT}").not_kept == []
