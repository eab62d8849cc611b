"""What users of notebooks and models write, in builtin:interpreter."""

import os
import subprocess
import sys
import time

import pytest

from interpreter_host import notebook
from worker_host import PATIENCE

pytestmark = pytest.mark.skipif(sys.platform != "linux", reason="only Linux has standbys")


WITHOUT_IPYTHON = """
import importlib.util
def hide(name, *more, find=importlib.util.find_spec):
    return None if name == "IPython" else find(name, *more)
importlib.util.find_spec = hide
"""


@pytest.fixture(scope="module")
def nb():
    with notebook() as made:
        made.value(WITHOUT_IPYTHON)
        made.tools["echo"] = lambda q: q
        yield made


@pytest.mark.parametrize(
    ("code", "output", "data"),
    [
        ("x = 2\n!echo {x + 1} $x '$x' {{x}} ${x}.", "3 2 $x {x} .\n", None),
        ("i = 7\n!echo a b | awk '{print $2}'; for i in 1 2; do echo $i; done", "b\n1\n2\n", None),
        ("!exit 3", "status 3", None),
        ("x=!echo a; echo b\nx", "", ["a", "b"]),
        ("%time x = 7\nx", "Wall time", 7),
        ("y = %time 1 + 1\n%time y", "Wall time", 2),
        ("\n%%time\nx = 8\nx", "Wall time", 8),
        ("n = []\n%timeit -n 2 -r3 n.append(1)\nlen(n)", "3 runs, 2 loops", 6),
        ("r = %timeit -o -n 2 -r3 1\n[r.loops, len(r.timings)]", "per loop", [2, 3]),
        ("import asyncio\nt = asyncio.create_task(asyncio.sleep(0, 5))\nawait t", "", 5),
        (
            "import asyncio\nawait asyncio.sleep(0)\nasyncio.get_running_loop().is_running()",
            "",
            True,
        ),
        ("%%timeit -n1 k = 1\nk + 1", "per loop", None),
        ("%%writefile a.txt\nit's", "Writing a.txt\n", None),
        ("%%sh\nx=1\necho $x", "1\n", None),
        ("%%bash -s 5 'a b'\necho $2 $1", "a b 5\n", None),
        ("%%bash --no-raise-error\necho 1; exit 3", "1\n", None),
        ("%%sh -es -- 1\ncat\necho $1", "1\n", None),
        ("!echo a \\\n  b\\\nc\n1", "a b c\n", 1),
        ("x = !echo a \\\n  b\nx", "", ["a b"]),
        ("!!echo a", "", ["a"]),
        ("%%bash -Es a#b ' #c'\necho $1$2", "a#b #c\n", None),
        ("%%bash -s -eo pipefail --no-raise-error x\necho $1; false | true; echo y", "x\n", None),
        ("!echo f{1..2} &> out; cat out", "f1 f2\n", None),
        (
            (
                "import contextlib as c, io\nwith c.redirect_stdout(io.StringIO()) as b:\n"
                "  !echo in\nb.getvalue()"
            ),
            "",
            "in\n",
        ),
        ("display({'text/plain': 'a' + 'b'}, raw=True)", "ab\n", None),
        ("f = 'a  b'\n!echo {f!r} {f!s}", "a  b a b\n", None),
        ("%time 1;", "Wall time", None),
        ("import os\nwas = os.getcwd()\n%cd -q ..\n%cd -q -\nos.getcwd() == was", "", True),
        ("%cd /\n%cd -q -", "/\n", None),
        ("display(1, display_id=True).update(2)", "1\n2\n", None),
        ("import json\njson.dumps?", "Signature:", None),
        ("import json\n??json.dumps", "def dumps(", None),
        ("  x = 1\n  if x:\n    x = 3\n  x", "", 3),
        ("pip install tea", "Skipped", None),
        ("import IPython.display\nIPython.display.display(1)", "1\n", None),
    ],
)
def test_lines_of_ipython_work(nb, code, output, data):
    result = nb.run(code)
    assert (result.error, result.data) == (None, data)
    assert output in result.stdout + result.stderr


def test_options_of_a_cell_magic_are_obeyed_or_refused(nb):
    stopped = nb.run("%%bash -e\nfalse\necho on")
    assert (stopped.stdout, stopped.error["type"]) == ("", "CalledProcessError")
    assert nb.run("%%sh --out o --err e\necho 1; echo 2 >&2").stdout == ""
    nb.value("%%writefile 'two words'\na")
    nb.value("%%writefile --append 'two words'\nb")
    assert nb.value("o, e, open('two words').read()") == ["1\n", "2\n", "a\nb\n"]
    assert nb.run("%%bash -s -e\nfalse\ntrue").error["type"] == "CalledProcessError"
    for line in ("%%time x = 1", "%%writefile -x f", "%%writefile"):
        assert nb.run(f"{line}\npass").error["type"] == "UsageError"


def test_pandas_shows_the_columns_that_it_shows_in_a_notebook(nb):
    shown = nb.run("import pandas\npandas.DataFrame({f'column_{i}': [i] for i in range(20)})").value
    assert all(f"column_{i}" in shown for i in range(20))


@pytest.mark.slow
def test_displayed_figure_stays_open_and_is_shown_again_as_in_a_notebook(nb):
    start = "import matplotlib.pyplot as plt; plt.plot([1, 2]); display(plt.gcf())\n"
    changed = nb.run(start + "plt.title('t'); len(plt.gca().lines)")
    assert (changed.data, len(changed.images)) == (1, 2)
    assert [len(nb.run(start + end).images) for end in ("", "plt.show()", "plt.gcf()")] == [2, 2, 3]


def test_picture_of_a_mime_bundle_is_shown(nb):
    result = nb.run("""class Chart:
    def _repr_mimebundle_(self, include=None, exclude=None): return {'image/png': b'\\x89PNG'}, {}
class Widget:
    def _repr_mimebundle_(self, **options): raise ImportError
display(Chart(), Widget())""")
    assert (len(result.images), result.error, "Widget" in result.stdout) == (1, None, True)


def test_each_listed_name_gives_its_file_and_no_folder_becomes_a_file(nb):
    (listed,) = nb.run("open(b'caf\\xe9', 'w').write('latin');").files
    assert nb.call("get_file", name=listed["name"])["content"] == b"latin"
    for name in ("folder/", "folder/."):
        assert nb.refusal("put_file", name=name, text="").reason == "invalid_arguments"


def test_console_that_streams_is_told_what_its_chunks_lack(nb):
    def notes(size):
        number = nb.start("run", {"stream": True}, code=f"print('x' * {size})", console=True)
        return nb.result(number)["notes"]

    assert notes(100_000) == []
    (note,) = notes(9 << 20)
    assert "aren't streamed" in note


def test_settings_in_context_variables_outlast_a_cell_that_awaits(nb):
    nb.value("import asyncio, contextvars; setting = contextvars.ContextVar('s', default=0)")
    assert nb.value("token = setting.set(1); await asyncio.sleep(0); setting.get()") == 1
    assert nb.value("was = setting.get(); setting.reset(token); was, setting.get()") == [1, 0]


def test_signals_cost_no_output(nb):
    result = nb.run("""import signal
signal.signal(signal.SIGALRM, lambda *_: None); signal.setitimer(signal.ITIMER_REAL, 1e-4, 1e-4)
print('x' * 9_999_999)
signal.setitimer(signal.ITIMER_REAL, 0); signal.signal(signal.SIGALRM, signal.SIG_DFL);""")
    assert f"{10_000_000 - 65536} bytes of stdout are left out." in result.notes


def test_error_that_is_cut_is_marked(nb):
    assert nb.run("raise ValueError('x' * 200_000)").truncated


def test_program_that_writes_much_goes_on_between_cells(nb):
    nb.value("import subprocess; p = subprocess.Popen('sleep .1; seq 99999; >done', shell=True)")
    end = time.monotonic() + PATIENCE
    while not (nb.files / "done").exists():
        assert time.monotonic() < end
        time.sleep(0.01)
    assert nb.run("p.wait()").stdout.endswith("\n99999\n")


def test_image_of_ipython_is_a_picture(nb):
    result = nb.run(
        "from IPython.display import Image, display\nopen('p.png', 'wb').write(b'\\x89PNG')\n"
        "display(Image('p.png'), Image(filename='p.png')); Image(b'\\x89PNG')"
    )
    assert (result.error, len(result.images)) == (None, 3)


@pytest.mark.parametrize("how", ["close", "detach"])
def test_later_cells_have_their_streams(nb, how):
    nb.value(f"import sys; sys.stdout.{how}();")
    result = nb.run("print('a'); sys.stdout = sys.__stdout__; help(len)")
    assert result.error is None
    assert result.stdout.startswith("a\nHelp on built-in function len")


@pytest.mark.parametrize(("rest", "data"), [("caught, host.echo(q=2)", [1, 2]), ("caught", 1)])
def test_handler_can_interrupt_a_host_tool(nb, rest, data):
    def slow(pid):
        os.kill(pid, 14)
        (nb.files / "gate").write_text("")  # waits until the cell has caught the exception
        return "late"

    nb.tools["slow"] = slow
    result = nb.run(
        "import os, signal\ndef ring(*_): raise TimeoutError\nos.mkfifo('gate')\n"
        "signal.signal(signal.SIGALRM, ring)\ntry: host.slow(pid=os.getpid())\n"
        f"except TimeoutError: caught = 1; open('gate').read(); os.remove('gate')\n{rest}"
    )
    assert (result.error, result.state, result.data) == (None, "kept", data)


def test_bad_argument_of_a_host_tool_is_named_so(nb):
    error = nb.run("host.echo(q=object())").error
    assert error["type"] == "InvalidArgumentsError"
    assert "result" not in error["message"]


def test_put_file_decodes_only_what_is_called_base64(nb):
    for arguments in ({"content": "test"}, {"content": b"test"}, {"base64": "dGVz\ndA=="}):
        nb.call("put_file", name="t", **arguments)
        assert (nb.files / "t").read_bytes() == b"test"
    assert "as text" in str(nb.refusal("put_file", name="t", base64="a,b\n1,2"))
    assert nb.refusal("put_file", name="t", text="a", content="b").reason == "invalid_arguments"


@pytest.mark.slow
def test_matplotlib_without_a_home_leaves_nothing_and_says_nothing(tmp_path):
    code = """
import os
from snakepit._fork import plotcache
with plotcache.during_imports():
    import matplotlib.font_manager
assert os.listdir() == [] and "MPLCONFIGDIR" not in os.environ
os.environ["HOME"] = os.getcwd()
assert matplotlib.get_cachedir().startswith(os.getcwd())
"""
    env = {"HOME": os.devnull + "/none", "TMPDIR": str(tmp_path)}
    done = subprocess.run(  # noqa: S603
        [sys.executable, "-c", code], env=env, cwd=tmp_path, capture_output=True, check=False
    )
    assert (done.returncode, done.stderr) == (0, b"")


def test_put_file_needs_a_content_even_if_empty(nb):
    nb.call("put_file", name="e", text="kept")
    assert nb.refusal("put_file", name="e").reason == "invalid_arguments"
    assert nb.value("open('e').read()") == "kept"
    for empty in ({"text": ""}, {"base64": ""}, {"content": b""}):
        assert nb.call("put_file", name="e", **empty)["size"] == 0


def test_misplaced_or_empty_cell_magic_is_an_error(nb):
    assert "body is empty" in nb.run("%%writefile never.py").error["message"]
    assert not (nb.files / "never.py").exists()
    assert "not found" in nb.run("x = 1\n%%time\nx").error["message"]


def test_data_has_missing_values_and_dates_or_a_note(nb):
    nb.value("import pandas as pd; days = pd.to_datetime(['2020-01-02', None]).as_unit('s')")
    records = nb.value("pd.DataFrame({'n': [1, None], 'd': days}).to_dict('records')")
    assert records == [{"n": 1, "d": "2020-01-02T00:00:00"}, {"n": None, "d": None}]
    assert nb.value("days.values, days.values[1]") == [["2020-01-02T00:00:00", None], None]
    reasons = {"{1: 2}": "keys", "[1e999]": "infinite", "[{1}]": "builtins.set"}
    reasons |= {"import numpy; [numpy.longdouble(1)]": "numpy's float", "[" * 40 + "]" * 40: "deep"}
    for code, why in reasons.items():
        result = nb.run(code)
        assert (result.data, result.truncated) == (None, False)
        assert why in result.notes[0]


@pytest.mark.parametrize("console", [False, True])
@pytest.mark.slow
def test_figure_outlives_its_cell_only_in_a_console(nb, console):
    lines = "import matplotlib.pyplot as plt", "plt.figure()", "plt.plot([1])", "plt.savefig('o')"
    results = [nb.run(line, console=console) for line in lines]
    assert not any(result.error or result.notes for result in results[1:])
    assert ["empty figure" in r.stderr for r in results] == [False, False, False, not console]
    assert any(result.images for result in results) != console
    assert len(nb.run("plt.show()", console=console).images) == console
    assert nb.value("plt.get_fignums()") == []
