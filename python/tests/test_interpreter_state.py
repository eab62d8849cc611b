"""A result of builtin:interpreter tells the truth about what has happened between cells."""

import os
import select
import signal
import subprocess
import sys
from types import SimpleNamespace

import pytest

import linux
from interpreter_host import SEGFAULT, notebook
from snakepit import errors
from snakepit._interpreter import delivery, messages, notes
from worker_host import PATIENCE

pytestmark = pytest.mark.skipif(sys.platform != "linux", reason="only Linux has standbys")

# work runs when the test opens the pipe "go", and then opens the pipe "done".
WORK = """
import os, signal, threading
def work(*_):
    open('go').close(); x.append(2); open('done', 'w').close()
"""
IN_BACKGROUND = {
    "thread": "threading.Thread(target=work).start()",
    "handler": "signal.signal(signal.SIGUSR1, work)",
    "thread of C": "import ctypes as c; run = c.CFUNCTYPE(None, c.c_void_p)(work)\n"
    "c.CDLL(None).pthread_create(c.byref(c.c_ulong()), None, run, None)",
}
ENDED = "The threads and programs that earlier cells had started have been ended."


@pytest.fixture(scope="module")
def shared():
    with notebook() as made:
        yield made


@pytest.fixture
def nb(shared):
    shared.call("reset", files=True)
    shared.run("x = [1]")
    shared.chunks_of_call.clear()
    return shared


def work_between_cells(nb, how):
    """Gives the kernel's pid."""
    for name in ("go", "done"):
        os.mkfifo(nb.files / name)
    pid = nb.value(f"{WORK}{IN_BACKGROUND[how]}\nos.getpid()")
    nb.call("variables")  # the standby is forked by now
    if how == "handler":
        os.kill(pid, signal.SIGUSR1)
    (nb.files / "go").write_text("")
    (nb.files / "done").read_text()
    return pid


def kill(pid):
    pidfd = linux.pidfd_open(pid)
    os.kill(pid, signal.SIGKILL)
    assert select.select([pidfd], [], [], PATIENCE)[0]
    os.close(pidfd)


@pytest.mark.parametrize("how", IN_BACKGROUND)
def test_rollback_keeps_what_was_done_between_cells(nb, how):
    work_between_cells(nb, how)
    result = nb.run("print(x); x.clear()\n" + SEGFAULT)
    assert (result.stdout, result.state) == ("[1, 2]\n", "rolled_back")
    assert nb.value("x") == [1, 2]


def test_session_without_background_work_forks_no_standby_before_a_cell(nb):
    nb.run("import os; forks = []; os.register_at_fork(before=lambda: forks.append(1))")
    assert [nb.value("len(forks)") for _ in range(3)] == [1, 2, 3]


def test_standby_that_was_forked_before_a_cell_does_not_run_that_cell(nb):
    nb.run("import os, select, signal; signal.signal(signal.SIGUSR1, print)")
    ended = bytes(messages.frame(messages.Ended()))
    nb.run(  # it dies with the worker's Proceed unread
        "open('runs', 'a').write('x'); link = host._link._channel._socket\n"
        f"link.sendall({ended!r}); select.select([link], [], []); os._exit(1)"
    )
    result = nb.run("open('runs').read()")
    assert (result.data, result.state, result.lost_calls) == ("x", "lost", 1)


@pytest.mark.parametrize("how", ["thread", "handler"])
def test_death_between_cells_loses_the_work_in_the_background_and_says_so(nb, how):
    kill(work_between_cells(nb, how))
    result = nb.run("x")
    assert (result.data, result.state) == ([1], "lost")
    assert "between two cells: it was killed by SIGKILL" in result.notes[0]
    assert nb.run("x").notes == []


def test_files_of_a_death_between_cells_are_named_once_and_only_if_they_still_exist(nb):
    pid = nb.value("import os; os.getpid()")
    nb.call("variables")
    for name in ("stays", "goes"):
        (nb.files / name).write_text("new")
    kill(pid)
    assert nb.run("os.remove('goes')").files == [{"name": "stays", "size": 3}]
    assert nb.run(f"open('undone', 'w').close(); {SEGFAULT}").files == [
        {"name": "undone", "size": 0}
    ]
    assert nb.run(SEGFAULT).files == []


def test_file_from_between_two_cells_is_named_after_a_reset(nb):
    nb.call("variables")
    (nb.files / "late").write_text("new")
    nb.call("reset")
    result = nb.run("1")
    assert (result.files, result.truncated) == ([{"name": "late", "size": 3}], False)


def test_undone_cell_says_that_it_has_more_files_than_names(nb):
    result = nb.run(f"for n in range(1001): open(f'many-{{n}}', 'w').close()\n{SEGFAULT}")
    assert (len(result.files), result.truncated) == (1000, True)
    assert notes.UNNAMED_FILES in result.notes
    assert not nb.run("1").truncated


def test_folder_that_cannot_be_listed_is_told(nb):
    result = nb.run(
        "import os; top = os.getcwd()\n"
        "for _ in range(45): os.mkdir('x' * 100); os.chdir('x' * 100)\n"
        "open('f', 'w').close(); os.chdir(top)"
    )
    assert (result.truncated, result.notes) == (True, [notes.UNNAMED_FILES])
    assert "too long" in nb.refusal("list_files").message
    nb.call("reset", files=True)
    assert nb.call("list_files") == []


def test_death_between_cells_is_told_also_if_it_has_cost_nothing(nb):
    pid = nb.value("import os; os.getpid()")
    nb.call("variables")
    kill(pid)
    nb.call("list_files")
    result = nb.run("x")
    assert (result.data, result.state, len(result.notes)) == ([1], "kept", 1)


def test_cell_without_a_standby_says_so(nb):
    nb.run("import os; fork = os.fork\ndef fail(): raise BlockingIOError\nos.fork = fail")
    assert nb.run("os.fork = fork").notes == [notes.NO_STANDBY]
    assert nb.run("x").notes == []


def test_cell_that_takes_all_descriptors_keeps_its_standby(nb):
    result = nb.run(
        "import os, resource as r\n"
        "r.setrlimit(r.RLIMIT_NOFILE, (56, 64))\nwhile True: x.append(os.dup(0))"
    )
    assert "Too many open files" in result.error["message"]
    assert nb.run("x.clear(); os._exit(1)").state == "rolled_back"
    assert nb.value("len(x)") > 30


def test_cancel_at_the_last_moment_undoes_the_cell_and_keeps_the_news(nb):
    nb.run("g = (n for n in x)")
    nb.save()
    nb.lost_calls = 1
    nb.load()
    numbers = []
    # The worker records what it tells after the cell has ended, and before it keeps the cell.
    nb.tools["snakepit.state.set"] = lambda **_: nb.lane.cancel(numbers[0])
    numbers.append(nb.start("run", code="x.clear()"))
    assert nb.end(numbers[0]).error.reason == "cancelled"
    nb.tools["snakepit.state.set"] = nb.set_state
    result = nb.run("x")
    assert (result.data, result.previous_rolled_back) == ([1], True)
    assert (result.state, result.lost_calls, result.not_kept) == ("lost", 1, ["g"])


def test_result_is_not_sent_after_its_deadline():
    stops = []

    def raise_if_stopped():
        if stops:
            raise errors.Cancelled(stops[0])

    call = SimpleNamespace(deadline=0.0, stop=stops.append, raise_if_stopped=raise_if_stopped)
    with pytest.raises(errors.Cancelled):
        delivery.check_caller(call)


def test_result_is_shrunk_to_max_payload():
    with notebook(max_payload=32 << 10) as nb:
        nb.run("g = (n for n in [])")
        nb.sleep()
        result = nb.run("x = 'a' * 30_000 + 'z'; print(x); x")
        assert (result.state, result.not_kept, result.truncated) == ("restored", ["g"], True)
        assert (result.stdout[0], result.stdout[-2:], result.data) == ("a", "z\n", None)
        assert "max_payload" in result.notes[-1]
        assert nb.value("len(x)") == 30_001


def test_lost_calls_are_told_once(nb):
    nb.state.clear()
    nb.sleep()
    nb.save()
    told = []
    for since_checkpoint in (1, 3, 5):
        nb.lost_calls = since_checkpoint
        nb.load()
        told.append(nb.run("x").lost_calls)
    nb.save()
    nb.lost_calls = 1
    nb.load()
    assert [*told, nb.run("x").lost_calls] == [1, 2, 2, 1]


@pytest.mark.parametrize("loss", [{"calls": 1}, {"calls": 0, "is_exact": False}])
def test_stopped_cell_is_not_told_again_after_a_loss(nb, loss):
    number = nb.start("run", {"stream": True}, code="print('in'); sum(range(10**15))")
    nb.await_output("in\n")
    nb.lane.cancel(number)
    nb.end(number)
    nb.save()
    assert nb.run("x").previous_rolled_back
    nb.state.clear()
    nb.loss = loss
    nb.load()
    result = nb.run("x")
    assert (result.state, result.previous_rolled_back) == ("lost", False)


def lose_a_call(nb):
    nb.state.clear()
    nb.call("put_file", name="f", text="old")
    nb.save()
    nb.call("put_file", name="f", text="new")
    nb.lost_calls = 1
    nb.load()


@pytest.mark.parametrize("files", [False, True])
def test_reset_forgets_a_loss_only_with_the_files(nb, files):
    lose_a_call(nb)
    nb.call("reset", files=files)
    result = nb.run("1")
    assert (result.state, result.lost_calls) == (("kept", 0) if files else ("lost", 1))


@pytest.mark.parametrize(
    ("tool", "arguments"), [("get_file", {"name": "f"}), ("list_files", {}), ("variables", {})]
)
def test_reader_is_told_of_each_loss_once(nb, tool, arguments):
    for _ in range(2):
        lose_a_call(nb)
        refusal = nb.refusal(tool, **arguments)
        assert (refusal.reason, "is missing" in refusal.message) == ("conflict", True)
        nb.sleep()
        assert nb.call("get_file", name="f")["content"] == b"old"
    assert nb.run("1").state == "lost"


def test_file_without_a_session_is_refused():
    with notebook() as nb:
        number = nb.start("put_file", {"session": ""}, name="f", text="")
        assert nb.end(number).error.hint == notes.NAME_A_SESSION


@pytest.mark.parametrize(
    ("tool", "arguments"),
    [("run", {"code": "x"}), ("get_file", {"name": "f"}), ("put_file", {"name": "f", "text": ""})],
)
def test_mcp_client_without_a_session_is_told_only_of_its_argument(tool, arguments):
    fields = {"session": "", "metadata": {"snakepit-mcp": "relay,secret,,"}}
    with notebook() as nb:
        number = nb.start(tool, fields, **arguments)
        advice = nb.result(number)["notes"][0] if tool == "run" else nb.end(number).error.hint
    assert advice.endswith(notes.NAME_AN_MCP_SESSION)


def test_cells_are_numbered_and_the_first_explains_a_missing_name(nb):
    assert [nb.run(code).cell for code in ("1", SEGFAULT, "1")] == [2, 3, 3]
    assert nb.run("y").notes == []
    nb.sleep()
    assert nb.run("1").cell == 5
    nb.call("reset")
    result = nb.run("x")
    assert (result.cell, result.state, result.notes) == (1, "kept", [notes.NEW_SESSION])


def test_call_without_a_session_is_told_how_to_name_one():
    with notebook() as nb:
        result = nb.result(nb.start("run", {"session": ""}, code="x"))
        assert (result["cell"], result["notes"]) == (1, [notes.NO_SESSION])


@pytest.mark.parametrize("own_session", [False, True])
def test_program_that_a_rollback_has_ended_does_not_seem_to_have_succeeded(nb, own_session):
    nb.run(
        "import subprocess as s\nclass Mine(s.Popen): pass\n"
        "done = s.Popen('exit 3', shell=True); done.wait()\n"
        f"ps = [k(['sleep', '600'], start_new_session={own_session}) for k in (s.Popen, Mine)]"
    )
    assert ENDED in nb.run(SEGFAULT).notes
    assert nb.value("[p.wait() for p in (done, *ps)]") == [3, -9, -9]


def test_buffered_write_of_an_earlier_cell_reaches_its_file_once(nb):
    for mode, text in (("w", "'a'"), ("ab", "b'b'"), ("a+", "'c'")):
        nb.run(f"f = open('log', {mode!r}); f.write({text})")
        nb.run(f"f.write({text})")
        nb.run("f.flush()\n" + SEGFAULT)
        nb.run("f.close()")
    assert (nb.files / "log").read_text() == "aabbcc"


@pytest.mark.parametrize(
    ("start", "is_told"),
    [
        ("import threading as t; t.Thread(target=t.Event().wait).start()", True),
        ("import os; os.spawnlp(os.P_NOWAIT, 'sleep', 'sleep', '600')", True),
        ("import os; os.system('sleep 600 &')", True),
        ("import os; os.system('true')", False),
    ],
)
@pytest.mark.slow
def test_restore_tells_of_ended_threads_and_programs(nb, start, is_told):
    nb.value(start)
    nb.save()
    assert nb.run("x").notes == []
    nb.sleep()
    assert (ENDED in nb.run("x").notes) is is_told
    nb.sleep()
    assert ENDED not in nb.run("x").notes


def test_worker_imports_nothing_from_the_folders_of_cells(tmp_path):
    for name in ("files", "tmp"):
        (tmp_path / name).mkdir()
    (tmp_path / "files/first.py").touch()
    (tmp_path / "tmp/second.py").touch()
    code = (
        "from importlib.util import find_spec; from snakepit._interpreter import launch\n"
        "def found(): print([bool(find_spec(name)) for name in ('first', 'second')])\n"
        "found(); launch.fork_supervisor(); found()"
    )
    env = {"PYTHONPATH": ".::../tmp", "SNAKEPIT_WORKER_FOLDER": str(tmp_path / "files")}
    env["SNAKEPIT_WORKER_PER_SESSION"] = "1"
    printed = subprocess.check_output(  # noqa: S603
        [sys.executable, "-c", code], cwd=tmp_path / "files", env=env, text=True, timeout=PATIENCE
    )
    assert printed == "[True, True]\n[False, False]\n"
