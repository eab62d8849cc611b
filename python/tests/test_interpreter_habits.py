"""What users of notebooks and models write, in builtin:interpreter."""

import os
import subprocess
import sys

import pytest

from interpreter_host import notebook

pytestmark = pytest.mark.skipif(sys.platform != "linux", reason="only Linux has standbys")


@pytest.fixture(scope="module")
def nb():
    with notebook() as made:
        made.tools["echo"] = lambda q: q
        yield made


@pytest.mark.parametrize(
    ("code", "output", "data"),
    [
        ("x = 2\n!echo {x + 1} $x '$x' {{x}} {nope} ${x}.", "3 2 $x {x} {nope} .\n", None),
        ("def f(y):\n    !echo $y | awk '{print $1}'\nf(5)", "5\n", None),
        ("!exit 3", "status 3", None),
        ("x=!echo a; echo b\nx", "", ["a", "b"]),
        ("%time x = 7\nx", "Wall time", 7),
        ("y = %time 1 + 1\n%time y", "Wall time", 2),
        ("\n%%time\nx = 8\nx", "Wall time", 8),
        ("n = []\n%timeit -n 2 -r3 n.append(1)\nlen(n)", "3 runs, 2 loops", 6),
        ("%%timeit -n1 k = 1\nk + 1", "per loop", None),
        ("%%writefile a.txt\nit's", "", None),
        ("%%sh\nx=1\necho $x", "1\n", None),
        ("import json\njson.dumps?", "Signature: dumps(obj", None),
        ("import json\n??json.dumps", "def dumps(", None),
        ("  x = 1\n  if x:\n    x = 3\n  x", "", 3),
        ("pip install tea", "Skipped", None),
        (
            "from IPython.display import *\ndisplay(Markdown('# a'), HTML('<b>'))",
            "# a\n<b>\n",
            None,
        ),
        ("import IPython.display\nIPython.display.display(1)", "1\n", None),
        ("from IPython import display as d, get_ipython\nd.display(get_ipython())", "None", None),
    ],
)
def test_lines_of_ipython_work(nb, code, output, data):
    result = nb.run(code)
    assert (result.error, result.data) == (None, data)
    assert output in result.stdout + result.stderr


def test_image_of_ipython_is_a_picture(nb):
    result = nb.run(
        "from IPython.display import Image, display\nopen('p', 'wb').write(b'GIF89a')\n"
        "display(Image('p'), Image(filename='p')); Image(b'GIF89a')"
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
