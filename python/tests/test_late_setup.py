"""A session's files are in place when setup runs, and setup can't destroy them."""

# ruff: noqa: S608  the statements are the tests' own

import itertools
import os
import tempfile
import textwrap
from contextlib import ExitStack, suppress
from pathlib import Path

import pytest

from snakepit._sessions import lookups
from test_memory_worker import Host
from worker_host import WorkerProcess

ADAPTER = """
import contextvars, dbm.dumb, json, os, shelve, signal, sqlite3, sys, threading
from collections.abc import Iterator
from pathlib import Path
import snakepit
from snakepit import Adapter, Context, resource, tool

EVENTS = []
VARIABLE = contextvars.ContextVar("variable")
{top}

def append():
    with open("log", "a") as log:
        log.write("row\\n")
    return len(Path("log").read_text().split()) - 1

def insert(db):
    db.execute("insert into t values (1)")
    return db.execute("select count(*) from t").fetchone()[0]

def connect(*statements):
    db = sqlite3.connect("db", isolation_level=None)
    for statement in statements:
        db.execute(statement)
    return db

class Shop(Adapter):
{methods}

    @tool
    def run(self, ctx: Context, code: str):
        return eval(code, globals() | dict(self=self, m=ctx.session.memory))

    @tool
    def plain(self, code: str):
        return eval(code, globals() | dict(self=self))

    @tool
    async def on_loop(self, code: str):
        return eval(code, globals() | dict(self=self))
"""


class Session:
    """A session that gets a new worker and a new folder at each wake."""

    def __init__(self, top, exits):
        self._top, self._exits, self._numbers = top, exits, itertools.count()
        self.host = None

    def start(self, setup="pass", *, methods="", top="", **env):
        place = self._top / str(next(self._numbers))
        self.folder = place / "files"
        self.folder.mkdir(parents=True)
        methods = f"def setup(self): {setup}\n{textwrap.dedent(methods)}"
        source = ADAPTER.format(top=textwrap.dedent(top), methods=textwrap.indent(methods, "    "))
        env |= {
            "SNAKEPIT_WORKER_FOLDER": str(self.folder),
            "SNAKEPIT_WORKER_PER_SESSION": "1",
        }
        by = f'sh -c \'cd "$0" && exec "$@"\' {self.folder}'
        worker = self._exits.enter_context(WorkerProcess(place, source, by=by, **env))
        worker.describe()
        earlier, self.host = (
            self.host,
            Host(worker, self._exits.enter_context(worker.lane()), place),
        )
        self._exits.enter_context(self.host.listener)
        if earlier is not None:
            earlier.save()
            earlier.worker.process.kill()
            self.host.chunks, self.host.checkpoint = earlier.chunks, earlier.checkpoint
        return self.host

    def load(self):
        return self.host.end(self.host.start("snakepit.memory.load")).error

    def wake(self, *arguments, **options):
        self.start(*arguments, **options)
        assert not self.load().message
        return self.host


@pytest.fixture
def session():
    with tempfile.TemporaryDirectory() as top, ExitStack() as exits:  # a socket's path is short
        yield Session(Path(top), exits)


HEADER = "Path('log').write_text('header\\n')"
TABLE = "'create table if not exists t(x)'"
COUNT = "self.n = self.db.execute('select count(*) from t').fetchone()[0]"
NEXT = "setattr(self, 'n', self.n + 1)"
INSERT = f"[insert(self.db), {NEXT}, self.n][-1]"
IN_FOLDER = "[Path('d', str(len(os.listdir('d')))).touch(), len(os.listdir('d'))][-1]"
# A setup, and an expression that gives 1, 2, 3 and so on.
PROGRAMS = {
    "header": (HEADER, "append()"),
    "header if missing": (f"Path('log').exists() or {HEADER}", "append()"),
    "header after listdir": (f"'log' in os.listdir() or {HEADER}", "append()"),
    "json": (
        "self.n = json.loads(Path('n').read_text()) if Path('n').exists() else 0",
        f"[{NEXT}, Path('n').write_text(str(self.n)), self.n][-1]",
    ),
    "glob": (
        "self.n = len(list(Path().glob('*.txt')))",
        f"[{NEXT}, Path(f'{{self.n}}.txt').touch(exist_ok=False), self.n][-1]",
    ),
    "rows": (f"self.db = connect({TABLE}); {COUNT}", INSERT),
    "bare mkdir": ("os.mkdir('d')", IN_FOLDER),
    "bare table": ("self.db = connect('create table t(x)')", "insert(self.db)"),
    "mkdir": ("Path('d').mkdir(exist_ok=True)", IN_FOLDER),
    "table": (f"self.db = connect({TABLE})", "insert(self.db)"),
    "wal": (f"self.db = connect('pragma journal_mode=wal', {TABLE}); {COUNT}", INSERT),
    "exclusive": (f"self.db = connect('pragma locking_mode=exclusive', {TABLE}); {COUNT}", INSERT),
    "dropped table": (
        f"self.db = connect('drop table if exists t', {TABLE})",
        "insert(self.db)",
    ),
    "seeded table": (
        f"self.db = connect('drop table if exists t', {TABLE}, 'insert into t values (0)')",
        "insert(self.db) - 1",
    ),
    "log and a file of its own": (
        "self.f = open('log', 'ab', 0); self.f.write(b'header\\n'); Path(str(os.getpid())).touch()",
        "append()",
    ),
    "shelf": (  # shelve.open may take ndbm, whose sync writes nothing
        "self.s = shelve.Shelf(dbm.dumb.open('s')); self.n = self.s.get('n', 0)",
        f"[{NEXT}, self.s.update(n=self.n), self.s.sync(), self.n][-1]",
    ),
    "open for appending": (
        "self.f = open('log', 'a'); self.f.tell() or self.f.write('header\\n')",
        "[self.f.flush(), append()][-1]",
    ),
    "removed folder": ("__import__('shutil').rmtree('d', True); os.mkdir('d')", IN_FOLDER),
}


@pytest.mark.parametrize("name", PROGRAMS)
def test_session_goes_on_where_it_was(session, name):
    setup, count = PROGRAMS[name]
    assert [session.start(setup).run(count), session.host.run(count)] == [1, 2]
    assert [session.wake(setup).run(count), session.host.run(count)] == [3, 4]
    assert session.wake(setup).run(count) == 5


def test_setup_that_changes_nothing_reads_the_checkpoint_once_and_is_quiet(session):
    setup, count = PROGRAMS["header if missing"]
    session.start(setup).run(count)
    host = session.wake(setup)
    assert (host.asked, host.worker.stderr()) == (["open", "hold"], "")


def test_file_that_was_put_back_is_named(session):
    session.start(HEADER).run("append()")
    assert (
        "put back, since setup has changed or removed 'log'" in session.wake(HEADER).worker.stderr()
    )


@pytest.mark.parametrize(
    ("bare", "name"),
    [("os.mkdir('d'); os.chdir('d'); Path('e').mkdir()", "json"), ("connect(BARE)", "rows")],
)
def test_bare_creation_hides_nothing_from_setup(session, bare, name):
    load, count = PROGRAMS[name]
    setup, top = f"{bare}; {load}", "BARE = 'create table t(x)'"
    assert session.start(setup, top=top).run(count) == 1
    assert session.wake(setup, top=top).run(count) == 2
    assert session.host.run("[type(os.mkdir), type(sqlite3.connect)] == 2 * [type(len)]")


@pytest.mark.parametrize(
    "newer",
    [
        "self.n = json.loads(Path('n').read_text())['n'] if Path('n').exists() else 0",
        "assert not os.listdir(), 'it already exists'",
        "open('n', 'x')",
    ],
)
def test_setup_that_fails_on_the_files_lets_no_tool_overwrite_them(session, newer):
    setup, count = PROGRAMS["json"]
    session.start(setup).run(count)
    host = session.start(newer)
    for _ in range(2):
        assert "the adapter's setup has failed" in session.load().message
    assert "closed" in host.end(host.start("plain", code=count)).error.message
    assert "hold" not in host.asked
    assert (session.folder / "n").read_text() == "1"


def test_new_log_of_a_database_is_refused_since_it_would_outlast_the_old_files(session):
    wal = "'pragma journal_mode=wal'"
    session.start().run(f"connect({wal}, {TABLE}, 'insert into t values (1)').close()")
    assert session.wake(f"self.db = connect({wal}, {TABLE}); {COUNT}").run("self.n") == 1
    session.host.run("self.db.close()")
    session.start(f"self.db = connect({TABLE}, 'delete from t')")
    assert "has written 'db-wal'" in session.load().message


def test_setup_that_moves_the_data_is_refused_since_the_old_file_would_come_back(session):
    session.start().run("Path('old').write_text('1')")
    session.start("Path('old').exists() and os.rename('old', 'new')")
    assert "removed the session's 'old', and has written 'new'" in session.load().message


def test_setup_that_moves_the_data_into_another_file_is_refused(session):
    session.start().run("[Path('old').write_text('1'), Path('db').touch()]")
    session.start("Path('db').write_text(Path('old').read_text()); os.remove('old')")
    assert "has written 'db'" in session.load().message


THREAD = "threading.Thread(target=threading.Event().wait, name='saver', daemon=True).start()"


def test_no_second_instance_runs_beside_a_thread_of_the_first(session):
    session.start().run("os.mkdir('d')")
    session.start(methods=f"def __init__(self): {THREAD}")
    assert "constructor has started the thread 'saver'" in session.load().message


def test_no_setup_is_repeated_beside_a_thread_of_an_earlier_one(session):
    session.start().run("os.mkdir('d')")
    host = session.start(f"{THREAD}; os.mkdir('d')")
    assert "FileExistsError" in session.load().message
    with suppress(EOFError, ConnectionError, AssertionError):  # the lane ends
        session.load()
    assert host.worker.process.wait() == 1
    assert "'saver' of an earlier setup" in host.worker.stderr()


def test_log_of_duckdb_is_not_put_back_under_its_connection(session):
    session.start().run("[Path('d').write_text('12345678DUCK'), Path('d.wal').write_text('1')]")
    session.start("self.log = open('d.wal', 'a', buffering=1); self.log.write('2\\n')")
    assert "'d.wal'" in session.load().message


def test_setup_runs_once_so_no_thread_or_cache_knows_an_empty_folder(session):
    session.start().run("Path('f').touch()")
    assert session.wake("EVENTS.append(os.listdir())").run("EVENTS") == [["f"]]


@pytest.mark.parametrize("slots", ["1", "4"])
@pytest.mark.parametrize("first", ["plain", "on_loop"])
def test_first_calls_of_a_new_session_wait_for_one_setup(session, slots, first):
    host = session.start("EVENTS.append(VARIABLE.set(1) and 1)", SNAKEPIT_WORKER_SLOTS=slots)
    calls = [
        host.start(name, code="[EVENTS, VARIABLE.get()]") for name in (first, "on_loop", "run")
    ]
    assert list(map(host.result, calls)) == 3 * [[[1], 1]]


def test_setup_that_raises_fails_the_call_and_runs_again_for_the_next(session):
    host = session.start("EVENTS.append(1); assert len(EVENTS) > 1, 'the service is down'")
    error = host.end(host.start("plain", code="1")).error
    assert ("the service is down" in error.message, error.may_have_run) == (True, False)
    assert host.plain("EVENTS") == [1, 1]


def test_what_a_new_version_of_setup_adds_stays(session):
    session.start(HEADER).run("append()")
    host = session.wake(f"{HEADER}; Path('out').mkdir(exist_ok=True)")
    assert host.run("[append(), Path('out').is_dir()]") == [2, True]


def test_checkpoint_without_files_keeps_what_setup_makes(session):
    session.start().run("m.update(n=1)")
    host = session.wake("EVENTS.append('setup'); os.mkdir('out')")
    assert host.run("[m['n'], EVENTS, os.listdir()]") == [1, ["setup"], ["out"]]


ORDER = """
def __init__(self):
    EVENTS.append(['init', *os.listdir()])

def close(self):
    EVENTS.append(['close', *os.listdir()])
"""
RESOURCE = """
@resource
def opened() -> Iterator[None]:
    EVENTS.append(['open', *os.listdir()])
    yield
    EVENTS.append(['end', *os.listdir()])

@snakepit.preload
def model() -> None:
    EVENTS.append(['preload'])
"""


def test_only_the_constructor_and_preload_run_before_the_files_come(session):
    session.start().run("Path('f').touch()")
    events = session.wake(methods=ORDER, top=RESOURCE).plain("EVENTS")
    assert events == [["init"], ["preload"], ["init", "f"], ["open", "f"]]


@pytest.mark.parametrize("slots", ["1", "4"])
def test_each_kind_of_call_gets_the_new_instance_and_its_variables(session, slots):
    setup = "signal.signal(signal.SIGHUP, print); self.seen = os.listdir(); "
    setup += "self.token = VARIABLE.set([VARIABLE.get(None), *self.seen])"
    methods = "def close(self): VARIABLE.reset(self.token)"
    session.start().run("[Path('f').touch(), m.update(adapter=self)][0]")
    host = session.wake(setup, methods=methods, SNAKEPIT_WORKER_SLOTS=slots)
    code, wanted = "[self.seen, VARIABLE.get()]", [["f"], [None, "f"]]
    assert host.run(code) == host.result(host.start("on_loop", code=code)) == wanted
    assert host.plain(code) == wanted
    assert host.run("m['adapter'] is self")
    assert host.worker.stderr() == ""


ASYNC = """
async def setup(self):
    self.db = connect('create table if not exists t(x)')
    self.token = VARIABLE.set(os.listdir())

async def close(self):
    VARIABLE.reset(self.token)
    self.db.close()
"""


def test_async_setup_runs_on_the_loop_of_the_tools(session):
    session.start().run("insert(connect('create table t(x)'))")
    host = session.wake(methods=ASYNC)
    assert host.result(host.start("on_loop", code="[insert(self.db), VARIABLE.get()]")) == [
        2,
        ["db"],
    ]
    assert host.worker.stderr() == ""


def test_new_instance_is_closed_at_the_workers_end(session):
    session.start().run("Path('f').touch()")
    methods = "def close(self): print('closed with', self.seen, file=sys.stderr, flush=True)"
    worker = session.wake("self.seen = os.listdir()", methods=methods).worker
    worker.process.terminate()
    worker.process.wait()
    assert "closed with ['f']" in worker.stderr()


def test_setup_begins_in_the_sessions_folder_again(session):
    setup = "os.makedirs('work', exist_ok=True); os.chdir('work')"
    session.start(setup).run("Path('f').touch()")
    assert session.wake(setup).run("os.listdir()") == ["f"]


def test_file_that_the_import_has_opened_goes_on(session):
    top = "LOG = open('lines', 'a', buffering=1)"
    session.start("os.mkdir('d')", top=top).run("LOG.write('1\\n')")
    session.wake("os.mkdir('d')", top=top).run("LOG.write('2\\n')")
    assert (session.folder / "lines").read_text() == "1\n2\n"


@pytest.mark.parametrize("where", ["setup", "top"])
def test_file_that_is_emptied_and_kept_open_for_updates_is_refused_each_time(session, where):
    session.start().run("Path('f').write_text('saved')")
    host = session.start(**{where: "globals().update(F=open('f', 'w+b'))"})
    for _ in range(2):
        assert "'f'" in session.load().message
    assert "closed" in host.end(host.start("plain", code="1")).error.message


def test_load_that_the_store_has_cut_short_can_be_repeated(session):
    session.start(HEADER).run("append()")
    host = session.start(HEADER)
    ways = [host.send_checkpoint, lambda _connection: None, *[host.send_checkpoint] * 2]

    def serve(connection):
        ways.pop(0)(connection)

    host.serve = serve
    assert "closed the connection" in session.load().message
    assert not session.load().message
    assert host.run("append()") == 2


def test_setup_is_not_watched(session):
    setup = f"self.stat = type(os.stat).__name__; {PROGRAMS['header if missing'][0]}"
    session.start(setup).run("append()")
    got = session.wake(setup).run("[append(), self.stat]")
    assert got == [2, type(os.stat).__name__]


IMPORT_LOADS = "LOADED = Path('todo').read_text() if Path('todo').exists() else ''"
SHELL = "__import__('subprocess').getoutput"
KEPT = f"{SHELL}('cat todo')"


@pytest.fixture
def access_times(tmp_path):
    if os.statvfs(tmp_path).f_flag & getattr(os, "ST_NOATIME", -1):
        pytest.skip("the file system records no reads")


def wake_with_todo(session, top=IMPORT_LOADS, setup="pass", **options):
    session.start(top=top, **options).run("Path('todo').write_text('first')")
    return session.wake(setup, top=top, **options)


@pytest.mark.parametrize(
    "top",
    [
        IMPORT_LOADS,
        "try: open('todo')\nexcept OSError: pass",
        "os.path.isfile(os.path.abspath('todo')) or Path('todo').write_text('[]')",
        "@snakepit.preload\ndef todo() -> Path: return Path('todo').exists()",
    ],
)
@pytest.mark.usefixtures("access_times")
def test_file_that_the_import_has_looked_for_is_not_replaced_unread(session, top):
    host = wake_with_todo(session, top)
    host.save()  # a checkpoint's read isn't the adapter's
    host.plain("open('todo', 'a').write('+') and Path('new').write_text('')")
    for code in [
        "Path('todo').write_text('')",
        "open(os.path.abspath('todo'), 'w+b')",
        "os.open('todo', os.O_WRONLY)",
        "os.replace('new', './todo')",
        "os.truncate('todo', 0)",
        "__import__('shutil').copy('new', 'todo')",
    ]:
        error = host.end(host.start("run", code=code)).error
        assert "'todo'" in error.message, code
        assert "setup" in error.hint
    assert host.plain(KEPT) == "first+"
    host.run("Path('todo').write_text(Path('todo').read_text() + 'second')")
    assert host.plain(KEPT) == "first+second"


@pytest.mark.parametrize(
    ("top", "setup"),
    [
        (IMPORT_LOADS, "self.todo = Path('todo').read_text()"),
        (IMPORT_LOADS, KEPT),
        (IMPORT_LOADS, "Path('todo').write_text('')"),
        (IMPORT_LOADS, "os.remove('todo')"),
        (IMPORT_LOADS, f"{SHELL}('echo > todo')"),
        (IMPORT_LOADS, "Path('todo').write_text(Path('todo').read_text() + '!')"),
        ("Path('other').exists(), Path('todo').resolve(), open('todo', 'a').close()", "pass"),
        ("Path('todo').exists() or Path('todo').write_text('first')", "pass"),
    ],
)
def test_file_that_the_adapter_knows_or_never_asked_for_can_be_replaced(session, top, setup):
    host = wake_with_todo(session, top, setup)
    host.run("Path('todo').write_text('second')")
    assert host.plain(KEPT) == "second"


@pytest.mark.parametrize("away", ["os.remove('todo')", "os.rename('todo', 'todo.bak')"])
def test_log_names_an_unread_file_that_is_removed_and_written_anew(session, away):
    top = f"""
        {IMPORT_LOADS}
        import logging.handlers
        logging.getLogger('snakepit').addHandler(LOG := logging.handlers.BufferingHandler(9))
    """
    logged = "[r.getMessage() for r in LOG.buffer if r.levelname == 'ERROR']"
    host = wake_with_todo(session, top)
    host.run(away)
    assert host.plain(logged) == []
    host.run("[Path('todo').write_text(text) for text in ('second', 'third')]")
    assert ["'todo'" in text and "setup" in text for text in host.plain(logged)] == [True]


def test_forkserver_doubts_only_the_names_that_its_own_folder_has(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr(lookups, "asked", set())
    monkeypatch.setattr(lookups, "maybe_templates", set())
    for name in ("tested", "read"):
        Path(name).touch()
    with lookups.Lookups().watch(None):
        Path("tested").exists()
        Path("read").read_text()
        if not Path("made").exists():
            Path("made").write_text("[]")
        Path("made").read_text()
    assert lookups.asked == {Path("tested"), Path("read"), Path("made")}
    assert lookups.maybe_templates == {Path("tested"), Path("read")}


def test_log_names_a_replaced_file_that_may_be_a_template(session):
    top = f"""
        {IMPORT_LOADS}
        import logging.handlers, snakepit._sessions.lookups
        logging.getLogger('snakepit').addHandler(LOG := logging.handlers.BufferingHandler(9))
        snakepit._sessions.lookups.maybe_templates.add(Path('todo'))
    """
    host = wake_with_todo(session, top)
    host.run("Path('todo').write_text('second')")
    assert host.plain(KEPT) == "second"
    assert host.plain("['todo' in r.getMessage() for r in LOG.buffer]") == [True]


def test_setup_may_still_write_over_a_file_that_the_import_has_looked_for(session):
    host = wake_with_todo(session, setup="Path('todo').write_text('')")
    assert host.plain(KEPT) == "first"


@pytest.mark.parametrize(
    "read", [f"{SHELL}('cksum todo')", "sqlite3.connect('todo').execute('select * from t')"]
)
def test_read_by_c_code_or_a_child_counts(session, read):
    top = "Path('todo').exists()"
    session.start(top=top).run("bool(sqlite3.connect('todo').execute('create table t(x)'))")
    host = session.wake(top=top)
    host.save()
    host.run(f"bool({read})")
    host.save()
    host.run("Path('todo').write_text('second')")
    assert host.plain(KEPT) == "second"


@pytest.mark.usefixtures("access_times")
def test_putting_files_back_after_setup_neither_counts_as_a_read_nor_hides_one(session):
    top = f"{IMPORT_LOADS}; Path('other').exists()"
    session.start(top=top).run("[Path(name).write_text('1') for name in ('todo', 'other', 'x')]")
    host = session.wake(f"{KEPT}; os.remove('x')", top=top)
    host.run("Path('todo').write_text('')")
    assert "'other'" in host.end(host.start("run", code="open('other', 'w')")).error.message


@pytest.mark.parametrize(
    "lack",
    [
        "os.pread = lambda fd, *a, pread=os.pread: b'?' if a == (1, 0) else pread(fd, *a)",
        "import snakepit._sessions.memory.accesstimes as times; times.UNRECORDED = 0",
    ],
    ids=["no read is recorded", "the reads of the SDK are recorded"],
)
def test_replacing_is_only_logged_where_times_of_access_tell_nothing(session, lack):
    logs = "import logging; logging.getLogger('snakepit').addFilter(EVENTS.append)"
    host = wake_with_todo(session, f"{IMPORT_LOADS}\n{lack}\n{logs}")
    host.save()
    host.run("Path('todo').write_text('second') + Path('todo').write_text('third')")
    assert host.plain(KEPT) == "third"
    logged = host.plain("[e.levelname for e in EVENTS if 'todo' in e.getMessage()]")
    assert logged == ["ERROR"]
