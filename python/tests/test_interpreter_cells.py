"""What a cell of builtin:interpreter can do, and what its result says."""

import json
import os
import sys

import grpc
import pytest

from interpreter_host import SEGFAULT, notebook
from snakepit import _values


@pytest.fixture(scope="module")
def shared():
    with notebook(SNAKEPIT_WORKER_ARGS=json.dumps({"max_output": "4096"})) as made:
        yield made


@pytest.fixture
def nb(shared):
    shared.call("reset", files=True)
    shared.chunks_of_call.clear()
    return shared


def test_result_has_all_its_fields_and_variables_stay(nb):
    assert vars(
        nb.run("import sys\nx = 6\nprint('out'); print('err', file=sys.stderr)\nx * 7")
    ) == {
        "stdout": "out\n",
        "stderr": "err\n",
        "value": "42",
        "data": 42,
        "images": [],
        "files": [],
        "error": None,
        "cell": 1,
        "state": "kept",
        "not_kept": [],
        "lost_calls": 0,
        "previous_rolled_back": False,
        "truncated": False,
        "notes": [],
        "outputs": [
            {"type": "stdout", "bundle": {"text/plain": "out\n"}},
            {"type": "stderr", "bundle": {"text/plain": "err\n"}},
            {"type": "value", "bundle": {"text/plain": "42"}},
        ],
    }
    assert nb.value("x + _") == 48


@pytest.mark.parametrize(
    ("code", "value", "data"),
    [
        ("", None, None),
        ("x = 1", None, None),
        ("'é'; # quiet", None, None),
        ("'a;'", "'a;'", "a;"),
        ("{'a': (1, 2.5, None)}", "{'a': (1, 2.5, None)}", {"a": [1, 2.5, None]}),
        ("{1: 2}", "{1: 2}", None),
        ("[float('nan')]", "[nan]", [None]),
        ("2**64", str(2**64), None),
        ("'\\ud800'", "'\\ud800'", None),
        ("x = []; x.append(x); x", "[[...]]", None),
        ("if True:\r\n  1\r\n2", "2", 2),
        ("import asyncio\nawait asyncio.sleep(0, 5)", "5", 5),
        ("import asyncio\nasyncio.run(asyncio.sleep(0, 6))", "6", 6),
        ("%matplotlib inline\n7 \\\n% 4", "3", 3),
        ("'''\n!ls\n'''", "'\\n!ls\\n'", "\n!ls\n"),
        ("import sys; sys.exit(0)", None, None),
        ("__name__", "'__main__'", "__main__"),
    ],
)
def test_last_expression_is_the_value(shared, code, value, data):
    result = shared.run(code)
    assert (result.value, result.data, result.error) == (value, data, None)


@pytest.mark.parametrize(
    ("code", "kind", "words"),
    [
        ("x = (", "SyntaxError", "x = ("),
        ("x = [", "SyntaxError", "never closed"),
        ("return 1", "SyntaxError", "outside function"),
        ("input('name? ')", "EOFError", "nobody to ask"),
        ("import sys; sys.exit(3)", "SystemExit", "3"),
        ("raise KeyboardInterrupt", "KeyboardInterrupt", ""),
        ("%nothing 1", "UsageError", "`%nothing` not found"),
        ("import asyncio\nawait asyncio.sleep(0)\n1/0", "ZeroDivisionError", "1/0"),
        ("class E(Exception):\n  __str__ = None\nraise E", "E", ""),
        ("def f(): f()\nf()", "RecursionError", "f()"),
        ("host.search('tea')", "TypeError", "by name"),
        ("try: input()\nexcept EOFError as e: raise KeyError from e", "KeyError", "EOFError"),
    ],
)
def test_error_has_only_the_cells_own_frames(shared, code, kind, words):
    result = shared.run(code)
    assert (result.error["type"], result.state) == (kind, "kept")
    assert words in result.error["traceback"]
    for ours in ("snakepit/", "base_events", "ast.py"):
        assert ours not in result.error["traceback"]


def test_cell_that_raises_keeps_its_work_and_shows_earlier_cells_lines(nb):
    nb.run("def half(n):\n    return n / 0")
    text = nb.run("done = True\nhalf(4)").error["traceback"]
    assert '"<cell 2>", line 2, in <module>\n    half(4)' in text
    assert '"<cell 1>", line 2, in half\n    return n / 0' in text
    assert nb.value("done") is True


def test_output_of_c_code_programs_and_logging_is_caught(nb):
    result = nb.run(
        "import ctypes, logging, os\nos.write(1, b'\\xff')\n!echo shell\n!pip install nothing\n"
        "logging.warning('w')\nctypes.CDLL(None).puts(b'c');"
    )
    assert result.stdout == "\ufffdshell\nc\n"
    assert "can't be installed" in result.stderr
    assert result.stderr.endswith("\nWARNING:root:w\n")
    nb.run("import sys; sys.stdout.close()")
    assert nb.run("print(1)").stdout == "1\n"


def test_long_output_and_value_keep_their_ends(nb):
    result = nb.run("print('a' + 'b' * 3_000_000 + 'c'); 'x' * 9000")
    assert result.stdout == f"a{'b' * 2047}\n[… 2995907 bytes left out …]\n{'b' * 2046}c\n"
    assert (len(result.value) < 4200, result.data, result.truncated) == (True, None, True)
    assert len(result.notes) == 3


def test_caller_that_streams_gets_output_while_the_cell_runs(nb):
    os.mkfifo(nb.files / "gate")
    code = "print('first é'); open('gate').read(); print('second'); 1"
    number = nb.start("run", {"stream": True}, code=code)
    nb.await_output("first é\n")
    (nb.files / "gate").write_text("")
    result = nb.result(number)
    assert "".join(chunk["stdout"] for chunk in nb.chunks_of_call) == "first é\nsecond\n"
    assert (result["stdout"], result["data"]) == ("first é\nsecond\n", 1)


def test_cell_calls_host_tools_also_from_threads(nb):
    nb.tools["search"] = nb.tools["a.b"] = lambda q: [q, q]
    assert nb.value("host.search(q='tea') + host['a.b'](q=1)") == ["tea", "tea", 1, 1]
    threads = "from concurrent.futures import ThreadPoolExecutor as P\nwith P(4) as p:\n"
    threads += "  r = list(p.map(lambda n: host.search(q=n)[0], range(20)))\nr"
    assert nb.value(threads) == list(range(20))
    assert nb.run("host.other()").error["type"] == "ToolNotFoundError"


def test_cell_cannot_call_the_hosts_own_tools(nb):
    nb.asked.clear()
    for name in ("snakepit.memory.open", "snakepit.tools", " snakepit.tools", ""):
        assert nb.run(f"host[{name!r}](stay=0)").error["type"] == "InvalidToolNameError"
    assert nb.asked == []


def test_figures_and_images_come_as_pictures(nb):
    def count(code):
        result = nb.run(code)
        assert (result.error, result.stderr) == (None, "")
        assert all(image["content"].startswith(b"\x89PNG") for image in result.images)
        return len(result.images)

    code = "import matplotlib; matplotlib.use('Agg')\nimport matplotlib.pyplot as plt\n"
    assert count(code + "plt.figure().text(0, 0, 'a'); plt.show(); plt.close()") == 1
    assert count("f = plt.figure(); f.text(0, 0, 'b'); plt.figure(); f") == 1
    assert count("plt.figure().text(0, 0, 'c')") == 1
    assert count("1") == 0
    assert (
        count("from PIL import Image\ni = Image.new('RGB', (2, 2)); i.show(); display(i); i") == 3
    )
    assert count("class P:\n  def _repr_png_(self): return 'iVBORw==', {}\nP()") == 1
    many = nb.run("display(*[i] * 30, 'text')\n" + SEGFAULT)
    assert (len(many.images), many.truncated, many.stdout) == (20, True, "'text'\n")


def test_files_go_in_and_out(nb):
    assert nb.call("put_file", name="in/a.txt", text="é") == {"name": "in/a.txt", "size": 2}
    nb.call("put_file", name="lib.py", content=b"n = 3")
    result = nb.run("import lib\nopen('b', 'w').write(open('in/a.txt').read() * lib.n)")
    assert result.files == [{"name": "b", "size": 6}]
    assert nb.run("1").files == []
    assert nb.call("get_file", name="b") == {"$file": "b", "content": "ééé".encode()}
    assert [file["name"] for file in nb.call("list_files")] == ["b", "in/a.txt", "lib.py"]
    nb.call("reset")
    assert nb.call("variables") == []
    assert len(nb.call("list_files")) == 3
    nb.call("reset", files=True)
    assert nb.call("list_files") == []


def test_names_of_files_stay_in_the_folder(nb, tmp_path):
    (tmp_path / "outside").write_text("secret")
    (nb.files / "link").symlink_to(tmp_path)
    os.mkfifo(nb.files / "pipe")
    for name in ("", ".", "../x", "a\0", "link/outside", str(tmp_path / "outside")):
        assert nb.refusal("get_file", name=name).reason == "invalid_arguments"
        assert nb.refusal("put_file", name=name, text="x").reason == "invalid_arguments"
    assert nb.refusal("get_file", name="pipe").reason == "invalid_arguments"
    assert nb.refusal("get_file", name="missing").reason == "not_found"
    assert nb.call("list_files") == []
    nb.call("reset", files=True)
    assert (tmp_path / "outside").read_text() == "secret"


def test_variables_are_described_without_their_own_code(nb):
    nb.run("import os as o\nclass A:\n  def __repr__(s): o._exit(1)\na, n, l = A(), 5, [A()]")
    assert [tuple(v.values()) for v in nb.call("variables")] == [
        ("o", "module", "os"),
        ("A", "type", ""),
        ("a", "A", ""),
        ("n", "int", "5"),
        ("l", "list", "length 1"),
    ]


def test_cell_that_forks_answers_once(nb):
    code = (
        "import os\npid = os.fork()\nif pid == 0: raise SystemExit(7)\nos.wait() == (pid, 7 << 8)"
    )
    assert nb.value(code) is True
    assert nb.value("os.fork() and os.wait()[1]") == 0
    pool = "import multiprocessing as m\ndef sq(n): return n * n\n"
    assert nb.value(pool + "with m.get_context('fork').Pool(1) as p: r = p.map(sq, [3])\nr") == [9]


def test_program_of_an_earlier_cell_sees_the_end_of_its_input(nb):
    nb.run("from subprocess import *\np = Popen('cat', stdin=PIPE, stdout=PIPE, text=True)")
    assert nb.value("p.communicate('hi')[0]") == "hi"


def test_cells_have_nothing_of_the_workers_environment(nb):
    code = "import os\n[k for k in os.environ if 'PLUGIN' in k or 'SNAKEPIT_WORKER' in k]"
    assert nb.value(code) == []


def test_worker_serves_one_caller(nb):
    for session in ("bob", ""):
        error = nb.end(nb.start("run", {"session": session}, code="1")).error
        assert "another caller" in error.message


def test_call_without_a_session_needs_no_checkpoint():
    with notebook() as made:
        assert _values.decode(made.end(made.lane.open("run", {"code": "1"})).payload)["data"] == 1
        assert made.asked == []
        assert "another caller" in made.lane.error("run", code="1").message


def test_host_that_shares_workers_is_refused():
    with pytest.raises(grpc.RpcError, match="a worker of its own"):
        notebook(SNAKEPIT_WORKER_PER_SESSION="").__enter__()


@pytest.mark.skipif(sys.platform != "linux", reason="only Linux has a sandbox")
def test_sandbox_that_cannot_be_entered_fails_the_start(tmp_path):
    with pytest.raises(grpc.RpcError, match=r"gone, which doesn.*t exist|Landlock"):
        notebook({"read": [str(tmp_path / "gone")]}).__enter__()
