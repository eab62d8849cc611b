"""The end of a worker in order: close, then what the adapter has registered with atexit."""

from __future__ import annotations

import gzip
import json
import os
import select
import signal
import subprocess
import sys
import textwrap
from datetime import timedelta
from typing import TYPE_CHECKING

import linux
from worker_host import PATIENCE, WorkerProcess

if TYPE_CHECKING:
    from pathlib import Path

SOURCE = """
import atexit, multiprocessing, threading, time
from snakepit import Adapter, tool

atexit.register(print, "first registered")

@atexit.register
def fail() -> None:
    raise LookupError("no such thing")

atexit.register(print, "last registered")

class Tools(Adapter):
    def close(self) -> None:
        print("closed")

    @tool
    def leave_behind(self) -> int:
        threading.Thread(target=threading.Event().wait).start()
        child = multiprocessing.get_context("fork").Process(target=time.sleep, args=(600,))
        child.start()
        return child.pid
"""


def end(worker: WorkerProcess) -> list[str]:
    worker.process.send_signal(signal.SIGTERM)
    assert worker.process.wait(PATIENCE) == 0
    return worker.stderr().splitlines()


def test_atexit_functions_run_after_close_and_one_that_fails_is_logged(tmp_path: Path) -> None:
    with WorkerProcess(tmp_path, SOURCE) as worker:
        worker.describe()
        lines = end(worker)
    (failure,) = [json.loads(line) for line in lines if line.startswith("{")]
    assert failure["@level"] == "error"
    assert "fail, which was registered with atexit" in failure["@message"]
    assert "LookupError: no such thing" in failure["@message"]
    printed = [line for line in lines if not line.startswith("{")]
    assert printed == ["closed", "last registered", "first registered"]


def test_neither_threads_nor_children_keep_atexit_functions_from_running(tmp_path: Path) -> None:
    with WorkerProcess(tmp_path, SOURCE) as worker:
        child = worker.call("leave_behind")
        assert "first registered" in end(worker)
    state = subprocess.run(  # noqa: S603
        ["ps", "-o", "stat=", "-p", str(child)],  # noqa: S607
        capture_output=True,
        text=True,
        check=False,
    ).stdout
    assert not state or state.startswith("Z")


def test_atexit_function_that_hangs_is_abandoned(tmp_path: Path) -> None:
    source = """
    import atexit, threading
    from snakepit import tool
    atexit.register(threading.Event().wait)
    @tool
    def a(): ...
    """
    with WorkerProcess(tmp_path, source) as worker:
        worker.describe()
        assert "the worker ends before its" in "\n".join(end(worker))


def test_forked_worker_keeps_what_all_workers_share(tmp_path: Path) -> None:
    source = f"""
    import atexit, os, shutil, tempfile
    from pathlib import Path
    from snakepit._process import exitfunctions

    functions = exitfunctions.ImportedFunctions()
    os.chdir({str(tmp_path)!r})
    for name in ("shared", "registered"):
        Path(name).mkdir()
    atexit.register(shutil.rmtree, "registered")
    shared = tempfile.TemporaryDirectory(dir="shared")
    atexit.register(tempfile.TemporaryDirectory(dir="shared").cleanup)
    atexit.register(tempfile.NamedTemporaryFile(dir="shared").close)
    if not (child := os.fork()):
        functions.forget()
        own = tempfile.TemporaryDirectory(dir=".")
        atexit.register(Path("own").touch)
        exitfunctions.run()
        os._exit(os.path.exists(own.name))
    assert os.waitpid(child, 0)[1] == 0
    assert len(os.listdir("shared")) == 3
    assert os.path.exists("registered")
    assert os.path.exists("own")
    """
    subprocess.run([sys.executable, "-c", textwrap.dedent(source)], check=True)  # noqa: S603


def test_close_has_the_time_that_the_host_gives(tmp_path: Path) -> None:
    source = """
    import time
    from snakepit import Adapter, tool
    class Tools(Adapter):
        @tool
        def a(self): ...
        def close(self):
            time.sleep(1.5)
            print("closed")
    """
    with WorkerProcess(tmp_path, source) as worker:
        worker.describe()
        worker.attach(stop_timeout=timedelta(seconds=PATIENCE))
        assert "closed" in end(worker)


def test_close_ends_with_the_parent_of_its_worker(tmp_path: Path) -> None:
    source = """
    import os, threading
    from snakepit import Adapter, tool
    class Tools(Adapter):
        @tool
        def a(self): ...
        def close(self):
            print("closing", os.getppid(), flush=True)
            threading.Event().wait()
    """
    by = f"{sys.executable} -c 'import subprocess, sys; subprocess.run(sys.argv[1:])'"
    with WorkerProcess(tmp_path, source, by=by) as worker:
        pid = worker.describe().pid
        worker.attach(stop_timeout=timedelta(hours=1))
        os.kill(pid, signal.SIGTERM)
        watched = linux.pidfd_open(pid)
        while "closing" not in worker.stderr():
            assert not select.select([watched], [], [], 0.01)[0]
        worker.process.kill()
        assert select.select([watched], [], [], PATIENCE)[0]
        os.close(watched)


def test_files_that_are_left_open_are_written_out(tmp_path: Path) -> None:
    source = f"""{SOURCE}
import gzip
files = open({str(tmp_path / "plain")!r}, "a"), gzip.open({str(tmp_path / "packed")!r}, "at")
for file in files:
    file.write("row")
"""
    with WorkerProcess(tmp_path, source) as worker:
        worker.describe()
        end(worker)
    assert (tmp_path / "plain").read_bytes() == b"row"
    assert gzip.decompress((tmp_path / "packed").read_bytes()) == b"row"
