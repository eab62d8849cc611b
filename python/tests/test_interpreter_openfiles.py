"""After a rollback the variables are old and the files new. What holds a file is right, or told."""

import os
import select
import signal
import sqlite3
import sys
from contextlib import closing

import pytest

import linux
from interpreter_host import notebook

pytestmark = pytest.mark.skipif(sys.platform != "linux", reason="only Linux has standbys")

CRASH = "\nos._exit(1)"
DATABASE = """
memory = sqlite3.connect(':memory:'); memory.execute('create table m as select 7')
db = sqlite3.connect('d.db'); db.executescript('pragma cache_size=5; {}; create table t(a, b)')
db.executemany('insert into t values(0, ?)', [('x' * 100,)] * 2000); db.commit()
"""
RECONNECT = "db = sqlite3.connect('d.db'); "
UPDATE = "db.execute('update t set a = 1')"
COUNTS = "db.execute('select a, count(*) from t group by a').fetchall()"


@pytest.fixture(scope="module")
def shared():
    with notebook() as made:
        yield made


@pytest.fixture
def nb(shared):
    shared.call("reset", files=True)
    shared.run("import os, sqlite3")
    return shared


def tells(result, *words):
    return any(all(word in note for word in words) for note in result.notes)


@pytest.mark.parametrize("commit", ["", "db.commit(); "])
@pytest.mark.parametrize(
    "mode", ["delete", "truncate", "wal", "wal; pragma locking_mode=exclusive"]
)
@pytest.mark.slow
def test_rollback_leaves_no_half_statement_in_a_database(nb, mode, commit):
    nb.value(DATABASE.format("pragma journal_mode=" + mode))
    nb.value("rows = db.execute('select * from t'); db.execute('insert into t values(0, 0)');")
    result = nb.run(commit + UPDATE + CRASH)
    assert tells(result, "closed", "'d.db'")
    assert nb.run("db.commit()").error["type"] == "ProgrammingError"
    assert nb.value(RECONNECT + COUNTS) == [[0, 2001 if commit else 2000]]
    nb.value("db.execute('delete from t'); db.commit()")
    assert nb.value("memory.execute('select * from m').fetchall()") == [[7]]


def test_commit_in_wal_mode_after_a_rollback_reaches_other_processes(nb):
    def count():
        with closing(sqlite3.connect(nb.files / "d.db")) as other:
            return other.execute("select count(*) from t").fetchone()[0]

    nb.value(DATABASE.format("pragma journal_mode=wal"))
    assert tells(nb.run(CRASH), "closed", "'d.db'")
    nb.value(RECONNECT + COUNTS)
    assert count() == 2000
    nb.value("db.execute('insert into t values(1, 1)'); db.commit()")
    assert count() == 2001


def test_connection_without_a_lock_outlives_a_rollback(nb):
    nb.value(DATABASE.format("pragma foreign_keys=on"))
    nb.run(UPDATE + CRASH)
    assert nb.value(COUNTS) == [[0, 2000]]


def test_database_in_memory_only_loses_its_attached_file(nb):
    nb.value(DATABASE.format("pragma journal_mode=wal") + "db.close()")
    nb.value("memory.executescript(\"attach 'd.db' as d; select * from t\");")
    assert tells(nb.run(CRASH), "detached", "'d.db'")
    assert nb.value("memory.execute('select * from m').fetchall()") == [[7]]
    assert "no such table" in nb.run("memory.execute('select * from t')").error["message"]


@pytest.mark.parametrize(
    ("head", "words", "not_kept"), [("DUCK", "closed", ["f"]), ("text", "released", [])]
)
def test_rollback_tells_of_a_locked_file(nb, head, words, not_kept):
    nb.value(f"import fcntl; f = open('l', 'w+'); f.write('12345678{head}'); fcntl.lockf(f, 2)")
    result = nb.run(CRASH)
    assert tells(result, words, "'l'")
    assert result.not_kept == not_kept


@pytest.mark.parametrize("mode", ["r", "r+"])
def test_reader_goes_on_where_it_was_before_the_cell(nb, mode):
    nb.call("put_file", name="n", text="".join(f"{n}\n" for n in range(20_000)))
    nb.value(f"f = open('n', '{mode}'); next(f)")
    for _ in range(2):
        assert not tells(nb.run("f.read()" + CRASH), "'n'")
    assert nb.value("list(map(int, f)) == list(range(1, 20_000))") is True


def test_rollback_names_the_open_files_that_have_changed(nb):
    nb.value("w = open('w', 'w'); w.write('a'); r = open('w'); same = open('same', 'w')")
    result = nb.run("w.write('b'); w.flush()" + CRASH)
    assert tells(result, "'w' is open for writing")
    assert tells(result, "'w' is open for reading")
    assert not tells(result, "'same'")
    assert nb.value("w.write('c'); w.close(); r.read()") == "abc"


def test_files_has_the_size_of_a_file_that_is_left_open(nb):
    assert nb.run("f = open('o', 'w'); f.write('abc')").files == [{"name": "o", "size": 3}]
    assert nb.run("1").files == []


def test_handler_that_raises_between_cells_asks_for_no_cell_again(nb):
    pid = nb.value("import signal; signal.signal(signal.SIGALRM, lambda *_: 1 / 0); os.getpid()")
    nb.call("variables")  # the standby is forked by now
    pidfd = linux.pidfd_open(pid)
    while not select.select([pidfd], [], [], 0.05)[0]:  # one inside a request only fails that
        linux.pidfd_send_signal(pidfd, signal.SIGALRM)
    os.close(pidfd)
    result = nb.run("pid = os.getpid()")
    assert result.lost_calls == 0
    assert tells(result, "No cell is missing")
    assert not tells(result, "run them again")


@pytest.mark.parametrize("policy", [None, {"namespaces": "off", "open_files": 1024}])
@pytest.mark.slow
def test_reader_with_a_high_descriptor_goes_on_where_it_was(policy):
    with notebook(policy) as nb:
        nb.value("import os; open('f', 'w').write('line\\n' * 9999)")
        nb.value("reader = [open('f') for _ in range(200)][-1]; reader.readline()")
        assert nb.run("reader.read()" + CRASH).state == "rolled_back"
        assert nb.value("len(reader.readlines())") == 9998


def test_new_file_object_of_an_old_descriptor_writes_once(nb):
    nb.value("fd = os.open('f', os.O_WRONLY | os.O_CREAT)")
    nb.value("f = os.fdopen(fd, 'w'); f.write('once')")
    nb.run("f.flush()" + CRASH)
    assert nb.value("f.close(); open('f').read()") == "once"


def test_pipe_whose_writer_has_ended_keeps_its_content(nb):
    nb.value("reader, writer = os.pipe(); os.write(writer, b'kept'); os.close(writer)")
    nb.run(CRASH)
    assert nb.value("os.read(reader, 9).decode()") == "kept"


def test_listing_of_a_folder_goes_on_where_it_was(nb):
    nb.value("for name in 'abc': open(name, 'w').close()\nentries = os.scandir()")
    nb.run("list(entries)" + CRASH)
    assert nb.value("sorted(entry.name for entry in entries)") == ["a", "b", "c"]


@pytest.mark.parametrize("reads", [False, True])
def test_read_from_a_pipe_that_cannot_be_undone_is_told(nb, reads):
    nb.value("reader, writer = os.pipe(); os.write(writer, b'ab')")
    result = nb.run(f"os.read(reader, {int(reads)})" + CRASH)
    assert any("read from a pipe" in note for note in result.notes) == reads
