"""Code in a checkpoint runs on the Python that compiled it, or is compiled again."""

import importlib.util
import io
import pickle
import shutil
import subprocess
import sys
from pathlib import Path

import cloudpickle
import pytest

from snakepit._sessions.memory import copies
from test_memory_restores import worker_after

ROOT = Path(__file__).parents[1]

CODE = """
import collections, dataclasses, functools, typing

def counter(step):
    total = 0
    def count(by: typing.Optional["int"] = None):
        nonlocal total
        total += sum([step for _ in range(by or 1)])
        return total
    return count

class Shop:
    __rate = 3

    @staticmethod
    def cart():
        class Base:
            def total(self):
                return 1
        class Cart(Base):
            def total(self):
                try:
                    return super().total() + {n: n for n in (5,)}[5]
                finally:
                    self.__asked = True
        return Cart()

    def pricer(self):
        return lambda n: n * Shop.__rate

def made():
    return {
        "counts": collections.defaultdict(lambda: 0, a=1),
        "twins": [lambda n: n + 1, lambda n: n * 10, lambda: lambda: "inner"],
        "constants": [lambda: 1, [lambda: 2 for _ in (lambda: 3,)][0], lambda: 4],
        "count": counter(2),
        "cart": Shop.cart(),
        "price": Shop().pricer(),
        "each": lambda text: (c.upper() for c in text),
    }

def used(m):
    m["counts"]["b"] += 1
    one, ten, outer = m["twins"]
    m.setdefault("inner", outer())
    return [dict(m["counts"]), one(2), ten(2), m["inner"](), m["count"](2), m["cart"].total(),
            m["price"](2), "".join(m["each"]("ab")), [f() for f in m["constants"]]]
"""
TOOLS = """
from snakepit import Context, tool

@tool
def run(ctx: Context, code: str):
    return eval(code, globals() | {"m": ctx.session.memory})
"""
# Only its number tells the SDK which Python it runs on.
ANOTHER_PYTHON = "import importlib.util; importlib.util.MAGIC_NUMBER = b'else'"


def expected(uses):
    return [{"a": 1, "b": uses}, 3, 20, "inner", 4 * uses, 6, 6, "AB", [1, 2, 4]]


def test_code_is_compiled_again_from_its_stored_source(tmp_path):
    with worker_after(None, tmp_path, CODE + TOOLS) as first:
        first.run("m.update(made())")
        first.save()
    edited = "\n\n" + CODE.replace("n * 10", "n * 11") + TOOLS
    last = first
    for uses, python in enumerate(["", ANOTHER_PYTHON, ""], 1):
        with worker_after(last, tmp_path, edited + python) as last:
            assert last.run("used(m)") == expected(uses)
            last.save()


def test_code_without_a_source_is_refused_with_the_cause(tmp_path):
    with worker_after(None, tmp_path, TOOLS) as first:
        first.run("m.update(f=eval('lambda: 7', {}))")
        first.save()
    with worker_after(first, tmp_path, TOOLS + ANOTHER_PYTHON) as other:
        error = other.end(other.start("run", code="m['f']()")).error
    assert "has compiled <lambda>" in error.message
    assert f"run the pool with Python 3.{sys.version_info.minor}" in error.message
    with worker_after(first, tmp_path, TOOLS) as again:
        assert again.run("m['f']()") == 7


def test_code_that_an_earlier_sdk_has_stored_gets_its_source(tmp_path):
    earlier = f"import {copies.__name__} as copies; copies.reducers().pop(type(run.__code__))"
    with worker_after(None, tmp_path, CODE + TOOLS + earlier) as last:
        last.run("m.update(made())")
        last.save()
    assert not any(importlib.util.MAGIC_NUMBER in chunk for chunk in last.chunks.values())
    for uses, python in enumerate(["", ANOTHER_PYTHON], 1):
        with worker_after(last, tmp_path, CODE + TOOLS + python) as last:
            assert last.run("used(m)") == expected(uses)
            last.save()


def test_earlier_sdk_reads_the_code():
    class Earlier(pickle.Unpickler):
        def find_class(self, module, name):
            if (module, name) == (copies.__name__, "make_class"):
                return lambda _namespaces, make, arguments: make(*arguments)
            assert not module.startswith("snakepit")
            return super().find_class(module, name)

    code, stored = expected.__code__, io.BytesIO()

    class Pickler(cloudpickle.Pickler):
        dispatch_table = copies.reducers()

    Pickler(stored).dump(code)
    assert importlib.util.MAGIC_NUMBER in stored.getvalue()
    assert Earlier(io.BytesIO(stored.getvalue())).load() == code


STEP = """
import sys, tools
from snakepit._sessions.memory import picklers, unpickler
from snakepit._sessions.memory.memory import Memory

class Sink:
    write = sys.stdout.buffer.write
    take_buffer = bool

m = unpickler.Unpickler(sys.stdin.buffer).load()[1] if sys.argv[1] == "load" else tools.made()
print(tools.used(m), file=sys.stderr)
picklers.dumper(Memory())(m, Sink)
"""


@pytest.mark.slow
def test_memory_goes_through_every_python_of_the_machine(tmp_path):
    """Needs the package index."""

    def ask(*question):
        command = [ROOT.parent / ".ci/python", *question]
        return subprocess.run(command, capture_output=True, text=True, check=True).stdout.split()  # noqa: S603

    versions = ask("list")
    if len(versions) < 2:
        pytest.skip("this machine has one version of Python")
    (tmp_path / "tools.py").write_text(CODE)
    (tmp_path / "step.py").write_text(STEP)
    # The picklers need nothing of the package's __init__.
    shutil.copytree(ROOT / "src/snakepit", tmp_path / "snakepit")
    (tmp_path / "snakepit/__init__.py").write_text("")
    for version in versions:
        place = ["--target", tmp_path / version, "--python-version", version]
        needs = ["cloudpickle", "msgspec", "ormsgpack", "typing-extensions"]
        ask("install", sys.prefix, *place, "--only-binary", ":all:", *needs)
    stored = b""
    for uses, version in enumerate(versions, 1):
        command = [*ask("find", version), tmp_path / "step.py", "load" if stored else "make"]
        env = {"PYTHONPATH": str(tmp_path / version)}
        done = subprocess.run(command, input=stored, env=env, capture_output=True, check=False)  # noqa: S603
        assert done.stderr.decode().strip() == str(expected(uses)), version
        stored = done.stdout
