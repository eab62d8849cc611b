"""Where an adapter runs and what its file is called."""

from __future__ import annotations

import subprocess
from pathlib import Path

import pytest

from snakepit import errors, tool
from snakepit._calls import pathhint
from snakepit.testing import Harness
from worker_host import WorkerProcess

POOLS = """
import multiprocessing
from concurrent.futures import ProcessPoolExecutor

from snakepit import tool

class Number:
    def __init__(self, n):
        self.n = n

def square(x):
    return Number(x.n ** 2)

@tool
def squares(method: str) -> list[int]:
    context = multiprocessing.get_context(method)
    numbers = [Number(2), Number(3)]
    with context.Pool(1) as pool:
        found = pool.map(square, numbers)
    with ProcessPoolExecutor(1, mp_context=context) as executor:
        found += executor.map(square, numbers)
    return [x.n for x in found]
"""


@pytest.mark.parametrize("name", ["tools.v2.py", "k=3.v2.py", "plain.py"])
@pytest.mark.slow
def test_functions_of_any_file_run_in_other_processes(tmp_path: Path, name: str) -> None:
    file = tmp_path / name
    file.write_text(POOLS)
    with WorkerProcess(tmp_path, "", target=str(file)) as worker:
        for method in ("spawn", "fork", "forkserver"):
            assert worker.call("squares", method=method) == [4, 9, 4, 9]


@tool
def read(path: str) -> str:
    """Reads a file."""
    return Path(path).read_text()


@tool
def run(program: str) -> None:
    """Runs a program."""
    subprocess.run([program], check=True)  # noqa: S603  the test's own


def test_a_missing_file_says_where_its_path_started(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.chdir(tmp_path)
    (tmp_path / "file").touch()
    hint = f"the tool ran in {tmp_path}; relative paths start there (knob directory)"
    with Harness(read) as tools:
        for path, expected in {
            "data.txt": hint,
            "file/data.txt": hint,
            str(tmp_path / "data.txt"): "",
        }.items():
            with pytest.raises(errors.ToolFailedError) as failed:
                tools.call("read", path=path)
            assert failed.value.hint == expected
    with Harness(run) as tools, pytest.raises(errors.ToolFailedError) as failed:
        tools.call("run", program="no-such-program")
    assert failed.value.hint == ""


def test_numpys_missing_file_has_its_name_in_the_text_alone() -> None:
    assert "relative paths" in pathhint.for_missing_file(FileNotFoundError("a.csv not found."))
    assert pathhint.for_missing_file(FileNotFoundError("/a.csv not found.")) == ""
    assert pathhint.for_missing_file(FileNotFoundError("no model is called x")) == ""
    cause = FileNotFoundError("a.csv not found.")
    assert pathhint.for_missing_file(FileNotFoundError(cause)) == ""


def test_a_relative_import_in_a_file_names_its_module(tmp_path: Path) -> None:
    package = tmp_path / "app" / "tools"
    package.mkdir(parents=True)
    for folder in (package, package.parent):
        (folder / "__init__.py").touch()
    file = package / "words.py"
    e = ImportError("attempted relative import with no known parent package")
    hint = pathhint.for_relative_import(e, str(file))
    assert hint.endswith(f"in the folder {tmp_path}, use --adapter app.tools.words")
    assert pathhint.for_relative_import(ImportError("no"), str(file)) == ""
    assert pathhint.for_relative_import(e, "") == ""


@pytest.mark.parametrize("file", ["/tools.py", "/app/tools.py"])
def test_a_package_ends_at_the_root(file: str, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(Path, "is_file", lambda _: True)
    e = ImportError("attempted relative import with no known parent package")
    hint = pathhint.for_relative_import(e, file)
    module = "in the folder /, use --adapter app.tools"
    assert hint.endswith(module if "app" in file else "as --adapter package.module")
