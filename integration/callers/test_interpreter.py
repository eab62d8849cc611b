"""Interpreter and AsyncInterpreter, against builtin:interpreter."""

import asyncio
import re
from pathlib import Path

import pytest
from hosts import Host
from snakepit import AsyncClient, Client, errors
from snakepit.client import AsyncInterpreter, CellResult, Interpreter

BOTH = "import sys; print('out', end=''); print('err', end='', file=sys.stderr); 7"
ENDLESS = "x = 2; print('begun')\nimport time; time.sleep(600)"
# Stands for a later host's interpreter, and with get_file for another adapter.
LATER = """
from snakepit import tool

@tool
def run(code: str, timeout: float | None = None) -> dict:
    return dict(
        stdout="", stderr="", value=None, data=None, images=[], error=None, cell=1, state="kept",
        not_kept=[], lost_calls=0, previous_rolled_back=False, truncated=False, notes=[], later=1,
        files=[dict(name="a", size=1, later=1)],
        outputs=[dict(type="display", bundle={"text/html": code}, later=1)],
    )

@tool
def get_file(name: str) -> int:
    return 1
"""


@pytest.fixture(scope="module")
def host():
    with Host(adapter="builtin:interpreter", slots=1) as running:
        yield running


@pytest.fixture
def session(host):
    with Client(host.socket, timeout=60) as client, client.session() as made:
        yield made


@pytest.fixture
def python(session):
    return Interpreter(session)


def test_cells_share_variables_and_give_typed_results(python):
    python.run("x = 6")
    result = python.run("open('a', 'w').close(); x * 7")
    assert isinstance(result, CellResult)
    assert (result.data, result.cell, result.files[0].name) == (42, 2, "a")
    assert [(v.name, v.type, v.summary) for v in python.variables()] == [("x", "int", "6")]


def test_exception_and_timeout_of_a_cell_are_results(python):
    assert python.run("1 / 0").error.type == "ZeroDivisionError"
    stopped = python.run(ENDLESS, timeout=0.2)
    assert (stopped.error.type, stopped.state) == ("Timeout", "rolled_back")


def test_files_are_written_read_listed_and_removed(python):
    for name, content in ("a/text", "é"), ("binary", b"\xff\0"), ("empty", b""):
        assert python.put_file(name, content).name == name
    assert [python.get_file(f.name) for f in python.list_files()] == [b"\xc3\xa9", b"\xff\0", b""]
    python.run("x = 1")
    python.reset()
    assert (python.variables(), len(python.list_files())) == ([], 3)
    python.reset(files=True)
    with pytest.raises(errors.NotFoundError):
        python.get_file("binary")


def test_output_is_streamed_once(python):
    out, err = [], []
    result = python.run(BOTH, on_stdout=out.append, on_stderr=err.append)
    assert ("".join(out), "".join(err), result.stdout, result.data) == ("out", "err", "out", 7)
    python.run(BOTH, on_stderr=err.append)
    assert "".join(err) == "errerr"


def test_error_of_a_function_for_output_undoes_the_cell(python):
    python.run("x = 1")
    with pytest.raises(ValueError, match="begun"):
        python.run(ENDLESS, on_stdout=int)
    result = python.run("x")
    assert (result.data, result.previous_rolled_back) == (1, True)


def test_options_for_the_results_of_other_tools_are_ignored(session):
    assert Interpreter(session.using(returns=int, declared=True)).run("1").data == 1


def test_closed_session_is_not_opened_anew(host):
    with Client(host.socket) as client:
        with client.session() as session:
            python = Interpreter(session)
        with pytest.raises(errors.NotFoundError):
            python.run("1")


def test_wrong_kinds_of_arguments_are_refused(host, session, python):
    with pytest.raises(TypeError, match="read the file"):
        python.put_file("a", Path("a"))
    with pytest.raises(TypeError, match="needs Interpreter"):
        AsyncInterpreter(session)
    with pytest.raises(TypeError, match="needs AsyncInterpreter"):
        Interpreter(AsyncClient(host.socket))


def test_async_client_has_the_same_methods(host):
    out, err = [], []

    async def note(text):
        out.append(text)

    async def main():
        async with AsyncClient(host.socket, timeout=60) as client, client.session() as session:
            python = AsyncInterpreter(session)
            assert (await python.put_file("a", "text")).size == 4
            assert (await python.run(BOTH, on_stdout=note, on_stderr=err.append)).data == 7
            assert (await python.run(ENDLESS, timeout=0.2)).error.type == "Timeout"
            assert [v.name for v in await python.variables()] == ["sys"]
            assert await python.get_file("a") == b"text"
            await python.reset(files=True)
            assert await python.list_files() == []

    asyncio.run(main())
    assert ("".join(out), "".join(err)) == ("out", "err")


def test_the_manuals_examples_run(host, tmp_path, monkeypatch):
    pytest.importorskip("pandas")
    pytest.importorskip("matplotlib")
    page = (Path(__file__).parents[2] / "docs" / "python-client.md").read_text()
    section = page.partition("## The interpreter")[2]
    monkeypatch.setenv("SNAKEPIT_HOST", host.socket)
    monkeypatch.chdir(tmp_path)
    exec("".join(re.findall(r"^```python\n(.*?)^```$", section, re.DOTALL | re.MULTILINE)), {})
    assert Path("sales.png").read_bytes().startswith(b"\x89PNG")


def test_later_fields_are_ignored_and_other_results_refused(tmp_path):
    (tmp_path / "later.py").write_text(LATER)
    with Host(adapter=str(tmp_path / "later.py")) as later, Client(later.socket) as client:
        python = Interpreter(client)
        assert python.run("<b>").outputs[0].bundle == {"text/html": "<b>"}
        with pytest.raises(errors.InvalidResultError, match="isn't the interpreter's"):
            python.get_file("a")
