"""With sync, what happens to builtin:interpreter after a cell's end and before its result."""

import select
import sys

import pytest

from interpreter_host import SEGFAULT, notebook
from snakepit._interpreter import notes
from worker_host import PATIENCE

pytestmark = pytest.mark.skipif(sys.platform != "linux", reason="only Linux has standbys")

# The first fork that finds the file "slow" writes to the pipe "in", and waits for the pipe "go".
SLOW_FORK = """
import os
x = 1
os.mkfifo('in'); os.mkfifo('go')
def wait():
    if os.path.exists('slow'):
        os.remove('slow'); open('in', 'wb', 0).write(b'.'); open('go', 'rb', 0).read(1)
os.register_at_fork(before=wait)
"""
DIES_LATE = "x = 2; open('slow', 'w').close(); os.register_at_fork(before=lambda: os._exit(3))"
NO_THREADS = """
import threading
start = threading.Thread.start
def refuse(thread):
    if thread.name.startswith('interpreter-'):
        raise RuntimeError("can't start new thread")
    start(thread)
threading.Thread.start = refuse
"""


def make_sync(nb):
    opened = nb.open
    nb.open = lambda stay: opened(stay) | {"is_sync": True}


def await_slow_fork(nb):
    assert select.select([nb.pipes["in"]], [], [], PATIENCE)[0]


def assert_undone_and_told_once(nb):
    nb.pipes["go"].write(b".")
    first, second = nb.run("x"), nb.run("x")
    assert (first.data, first.state, first.cell) == (1, "kept", 2)
    assert (first.previous_rolled_back, second.previous_rolled_back) == (True, False)


@pytest.fixture
def nb():
    with notebook() as made:
        make_sync(made)
        made.value(SLOW_FORK)
        with (made.files / "in").open("r+b", 0) as into, (made.files / "go").open("r+b", 0) as go:
            made.pipes = {"in": into, "go": go}
            yield made


def test_cancel_does_not_wait_for_the_rollback(nb):
    number = nb.start("run", code=DIES_LATE)
    await_slow_fork(nb)
    nb.lane.cancel(number)
    assert nb.end(number).error.reason == "cancelled"
    assert_undone_and_told_once(nb)


@pytest.mark.slow
def test_deadline_does_not_wait_for_the_rollback(nb):
    number = nb.start("run", {"timeout_us": 3_000_000}, code=DIES_LATE)
    assert nb.end(number).error.reason in ("internal", "deadline")
    await_slow_fork(nb)
    assert_undone_and_told_once(nb)


def cancel_a_cell(nb):
    nb.chunks_of_call.clear()
    number = nb.start("run", {"stream": True}, code="x = 3; print('in'); sum(range(10**15))")
    nb.await_output("in\n")
    nb.lane.cancel(number)
    nb.end(number)


def test_kept_cell_without_a_result_does_not_pass_for_the_undone_one_before_it(nb):
    cancel_a_cell(nb)
    number = nb.start("run", code="x = 2; open('slow', 'w').close()")
    await_slow_fork(nb)
    nb.lane.cancel(number)
    assert nb.end(number).error.reason == "cancelled"
    nb.pipes["go"].write(b".")
    result = nb.run("x")
    assert (result.data, result.previous_rolled_back) == (2, False)
    assert result.notes == [notes.EARLIER_ROLLED_BACK]


def test_two_undone_cells_are_told_as_two(nb):
    cancel_a_cell(nb)
    cancel_a_cell(nb)
    result = nb.run("x")
    assert (result.previous_rolled_back, notes.EARLIER_ROLLED_BACK in result.notes) == (True, True)


def test_result_of_a_late_death_tells_of_the_cell_before_it(nb):
    cancel_a_cell(nb)
    nb.pipes["go"].write(b".")
    first, second = nb.run(DIES_LATE), nb.run("x")
    assert (first.state, first.previous_rolled_back) == ("rolled_back", True)
    assert (second.data, second.previous_rolled_back, second.notes) == (1, False, [])


def test_worker_without_threads_rolls_back(tmp_path):
    (tmp_path / "sitecustomize.py").write_text(NO_THREADS)
    with notebook(PYTHONPATH=str(tmp_path)) as nb:
        make_sync(nb)
        assert nb.value("import os, threading; x = 1; threading.Thread.start.__name__") == "refuse"
        for code in (f"x = 2; {SEGFAULT}", DIES_LATE):
            assert nb.run(code).state == "rolled_back"
            result = nb.run("x")
            assert (result.data, result.state, result.previous_rolled_back) == (1, "kept", False)
