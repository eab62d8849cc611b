"""What another call's thread, or having a thread at all, mustn't do to a call."""

import subprocess
import sys

import pytest

HALF_IMPORTED = """
import dataclasses, importlib.util, sys, threading
from snakepit import tool
from snakepit.testing import Harness

NAMES = "numpy", "pandas", "polars", "pyarrow"
begun = threading.Barrier(len(NAMES) + 1)

class Endless:
    def find_spec(self, name, *_):
        return importlib.util.spec_from_loader(name, self) if name in NAMES else None
    def create_module(self, spec): ...
    def exec_module(self, module):
        begun.wait()
        threading.Event().wait()

@dataclasses.dataclass
class Row:
    n: int

class Other: ...

@tool(batch=2)
def rows(n: list[int | Row]) -> list[Row]:
    return [{"n": i, "more": 0} for i in n]

@tool
def other():
    return Other()

with Harness(sys.modules[__name__], declared=True, strict=False) as tools:
    sys.meta_path.insert(0, Endless())
    for name in NAMES:
        threading.Thread(target=__import__, args=(name,), daemon=True).start()
    begun.wait(30)
    print(tools.call("rows", n=1), tools.call("other").why)
"""

THREADS_OWN = """
import sklearn, sys
from snakepit import Adapter, tool
from snakepit.testing import Harness

class Tools(Adapter):
    slots = 2
    def setup(self):
        sklearn.set_config(transform_output=output)
    @tool
    def f(self): ...

for output in "default", "pandas":
    Harness(Tools).close()
"""


def run(program):
    done = subprocess.run(  # noqa: S603
        [sys.executable, "-c", program], capture_output=True, text=True, check=False
    )
    assert done.returncode == 0, done.stderr
    return done


def test_a_library_that_another_thread_is_importing_fails_no_call() -> None:
    assert run(HALF_IMPORTED).stdout == "{'n': 1} no encoding\n"


@pytest.mark.slow
def test_a_setting_that_tools_do_not_get_is_reported() -> None:
    assert run(THREADS_OWN).stderr.count("sklearn.get_config() gives tools another value") == 1
