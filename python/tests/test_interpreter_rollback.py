"""A cell of builtin:interpreter can't destroy its session."""

import os
import select
import signal
import sys
from pathlib import Path

import pytest

import linux
from interpreter_host import SEGFAULT, notebook
from worker_host import PATIENCE

pytestmark = pytest.mark.skipif(sys.platform != "linux", reason="only Linux has standbys")

KILL_STANDBY = """
import os
for pid in open(f'/proc/self/task/{os.getpid()}/children').read().split():
    os.kill(int(pid), 9); os.waitpid(int(pid), 0)
"""


@pytest.fixture(scope="module")
def shared():
    with notebook() as made:
        yield made


@pytest.fixture
def nb(shared):
    shared.call("reset", files=True)
    shared.chunks_of_call.clear()
    shared.run("x = [1]; g = (n for n in range(9))")
    return shared


def await_end(pidfd):
    assert select.select([pidfd], [], [], PATIENCE)[0]
    os.close(pidfd)


@pytest.mark.parametrize(
    ("fault", "kind", "words"),
    [
        (SEGFAULT, "Crash", "SIGSEGV"),
        ("import os; os._exit(3)", "Crash", "status 3"),
        ("import os; os.killpg(0, 9)", "Crash", "SIGKILL"),
        ("import os; os.closerange(3, 999)", "Crash", "lost its connection"),
        ("import os, time; os.closerange(3, 999); time.sleep(600)", "Crash", "lost its connection"),
        ("import os; os.execvp('sleep', ['sleep', '600'])", "Crash", "lost its connection"),
        ("import os, time\nif os.fork(): os._exit(4)\ntime.sleep(600)", "Crash", "status 4"),
        ("bytearray(1 << 60)", "MemoryError", ""),
    ],
)
def test_fault_leaves_the_variables_as_before_the_cell(nb, fault, kind, words):
    result = nb.run(f"x.append(2); y = next(g); open('f', 'w').close(); print('said')\n{fault}")
    assert (result.state, result.error["type"], result.stdout) == ("rolled_back", kind, "said\n")
    assert words in result.error["message"]
    assert result.files == [{"name": "f", "size": 0}]
    after = nb.run("x, next(g), 'y' in globals()")
    assert (after.data, after.state, after.notes) == ([[1], 0, False], "kept", [])


@pytest.mark.parametrize(
    "hang",
    [
        "sum(range(10**15))",
        "while True: print('x' * 999)",
        "import os; os.kill(os.getpid(), 19)",
        "host.silent()",
    ],
)
def test_timeout_stops_the_cell(nb, hang):
    nb.tools["silent"] = lambda: None
    result = nb.run(f"x.clear()\n{hang}", timeout=0.1)
    assert (result.state, result.error["type"]) == ("rolled_back", "Timeout")
    after = nb.run("x")
    assert (after.data, after.stdout) == ([1], "")


def test_cell_is_stopped_before_the_calls_deadline(nb):
    code = "x.clear(); print('said'); import time; time.sleep(600)"
    result = nb.result(nb.start("run", {"timeout_us": 2_000_000}, code=code))
    assert (result["state"], result["stdout"]) == ("rolled_back", "said\n")
    assert "deadline" in result["error"]["message"]
    assert nb.value("x") == [1]


@pytest.mark.parametrize("sleeps", [False, True])
def test_next_result_tells_of_a_cancelled_cell(nb, sleeps):
    number = nb.start("run", {"stream": True}, code="x.clear(); print('in'); sum(range(10**15))")
    nb.await_output("in\n")
    nb.lane.cancel(number)
    assert nb.end(number).error.reason == "cancelled"
    if sleeps:
        nb.sleep()
    result = nb.run("x")
    assert (result.data, result.previous_rolled_back, result.stdout) == ([1], True, "")
    assert not nb.run("x").previous_rolled_back


def test_next_result_names_the_files_of_a_cancelled_cell(nb):
    number = nb.start("run", {"stream": True}, code="open('f', 'w'); print('a')\nwhile 1: pass")
    nb.await_output("a")
    nb.lane.cancel(number)
    nb.end(number)
    assert [nb.run("1").files for _ in range(2)] == [[{"name": "f", "size": 0}], []]


def test_cell_that_fills_its_memory_with_small_objects_is_told_so(nb):
    limit = "import resource as r; size = int(open('/proc/self/statm').read().split()[5]) * 4096\n"
    nb.value(limit + "r.setrlimit(r.RLIMIT_DATA, (size + (24 << 20),) * 2)")
    result = nb.run("while True: x = [x]")
    assert (result.state, result.error["type"]) == ("rolled_back", "MemoryError")
    assert nb.value("x") == [1]


def test_value_stays_beside_a_later_memory_error(nb):
    result = nb.run(
        "class L(list):\n  def __repr__(self): return '[1]'\n"
        "  def __iter__(self): raise MemoryError\nL([1])"
    )
    assert (result.state, result.error["type"]) == ("rolled_back", "MemoryError")
    assert result.value == "[1]"


def test_random_goes_on_as_before_the_cell(nb):
    nb.run("import random; random.seed(1)")
    nb.run("random.random()\n" + SEGFAULT)
    assert nb.value("random.random() == random.Random(1).random()") is True


def test_rollback_ends_the_programs_of_cells(nb):
    start = "from subprocess import Popen\n[Popen(['sleep', '600'], start_new_session=own).pid "
    pids = nb.value(start + "for own in (False, True)]")
    nb.run(SEGFAULT)
    assert [pid for pid in pids if Path(f"/proc/{pid}").exists()] == []


def test_kernel_or_standby_that_dies_between_cells_costs_nothing(nb):
    for victim in (1, 2):
        nb.call("variables")  # the standby is forked by now
        pid = nb.descendants()[victim]
        pidfd = linux.pidfd_open(pid)
        os.kill(pid, signal.SIGKILL)
        await_end(pidfd)
        assert nb.run("x.clear()\n" + SEGFAULT).state == "rolled_back"
        assert nb.value("x") == [1]


def test_cell_whose_standby_was_never_forked_counts_as_lost(nb):
    nb.run("import os; os.register_at_fork(before=lambda: os._exit(1)); x.append(2)")
    result = nb.run("x")
    assert (result.data, result.state, result.lost_calls) == ([1], "lost", 1)


def test_without_kernel_and_standby_the_checkpoint_goes_on(nb):
    nb.save()
    nb.run("x.append(2); open('newer', 'w').close()")
    nb.lost_calls = 1
    result = nb.run(KILL_STANDBY + SEGFAULT)
    assert (result.state, result.lost_calls, result.not_kept) == ("lost", 1, ["g"])
    assert (result.error["type"], result.truncated) == ("Crash", True)  # files may lack names
    assert nb.value("import os; x, os.listdir()") == [[1], ["newer"]]


def test_variables_move_to_a_new_kernel_if_threads_are_gone(nb):
    nb.run(
        "from concurrent.futures import ThreadPoolExecutor as P\np = P(); p.submit(int).result()"
    )
    result = nb.run("x.clear()\n" + SEGFAULT)
    assert (result.state, result.not_kept) == ("rolled_back", ["g", "p"])
    assert nb.value("P().submit(len, x).result()") == 1


@pytest.mark.slow
def test_polars_works_after_a_rollback_and_a_sleep(nb):
    make = """
import datetime as d, decimal, polars as pl
def make():
    return pl.DataFrame({
        'n': [1, None], 'f': [float('nan'), None], 's': ['a', 'b'], 'b': [b'x', None],
        'c': pl.Series(['u', 'v'], dtype=pl.Categorical), 'l': [[1], []], 'r': [{'a': 1}, None],
        'e': pl.Series(['u', None], dtype=pl.Enum(['v', 'u'])), 'd': [d.date(2020, 1, 2), None],
        'ns': pl.Series([1, 2]).cast(pl.Datetime('ns', 'Asia/Tokyo')),
        't': pl.Series([1, None]).cast(pl.Time), 'm': [decimal.Decimal('1.10'), None],
        'ln': pl.Series([[1], None]).cast(pl.List(pl.Duration('ns'))),
        'a': pl.Series([[1, 2], [3, 4]], dtype=pl.Array(pl.Int8, 2)),
    })
df = make(); empty = df.clear(); lazy = df.lazy(); df.group_by('s').len();
"""
    check = "df.equals(make()), df.schema == empty.schema == make().schema, "
    check += "df.group_by('s').len().height"
    nb.value(make)
    assert nb.run(SEGFAULT).not_kept == ["g", "lazy"]
    assert nb.value(check) == [True, True, 2]
    nb.sleep()
    assert nb.value(check) == [True, True, 2]


@pytest.mark.parametrize("how", [signal.SIGKILL, signal.SIGTERM])
def test_all_processes_end_with_the_worker(how):
    with notebook() as made:
        code = "import subprocess as s; s.Popen(['sleep', '600'], start_new_session=True)\n"
        made.start("run", {"stream": True}, code=code + "print('in'); sum(range(10**15))")
        made.await_output("in\n")
        pidfds = [linux.pidfd_open(pid) for pid in made.descendants()]
        assert len(pidfds) == 4
        made.worker.process.send_signal(how)
        for pidfd in pidfds:
            await_end(pidfd)


def test_rollbacks_and_checkpoints_leave_no_descriptor(nb):
    def counts():
        nb.call("variables")
        pids = [nb.worker.process.pid, *nb.descendants()[:2]]
        return [len(list(Path(f"/proc/{pid}/fd").iterdir())) for pid in pids]

    def work():
        nb.sleep()
        nb.run(SEGFAULT)
        nb.run("1")

    work()
    before = counts()
    for _ in range(3):
        work()
    # The supervisor may not have closed its copy of the last standby's socket yet.
    assert all(now <= then + 1 for now, then in zip(counts(), before, strict=True))
