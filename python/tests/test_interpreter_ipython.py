"""Cells run in IPython's shell, and a result has all their outputs in order."""

import json
import sys

import pytest

from interpreter_host import LANDLOCK, SEGFAULT, notebook

pytestmark = pytest.mark.skipif(sys.platform != "linux", reason="only Linux has standbys")


@pytest.fixture(scope="module")
def nb():
    with notebook(LANDLOCK) as made:
        made.value("import asyncio\nfrom IPython.display import *")
        yield made


def texts(result):
    return [(output["type"], output["bundle"].get("text/plain")) for output in result.outputs]


@pytest.mark.parametrize(
    ("code", "stdout", "value"),
    [
        ("{3, 1, 2}, int", "", "({1, 2, 3}, int)"),
        ("1;", "", None),
        ("%%capture kept\nprint(1)", "", None),
        ("%env LEVEL=2\n!echo $LEVEL", "env: LEVEL=2\n2\n", None),
        ("open('s.py', 'w').write('c = 3')\n%run s.py\nc", "", "3"),
        ("def f(y):\n    !echo {y}\nf(5)", "5\n", None),
        ("x = !echo a\nx.s", "", "'a'"),
        ("import asyncio\nawait asyncio.sleep(0, 4)", "", "4"),
        ("%%capture\nawait asyncio.sleep(0)", "", None),
        ("%%bash\necho 1", "1\n", None),
        ("%mkdir d\n%cd -q d\n%cd -q ..", "", None),
        (
            "%precision 2\nz = 1\n%xdel z\n%reset_selective -f nothing\n%precision\n1 / 4",
            "",
            "0.25",
        ),
        ("display({f'a/{i}': '' for i in range(65)}, raw=True)", "", None),
        ("exit()", "", None),
        ("import multiprocessing as m\nm.get_start_method()", "", "'fork'"),
        ("display([1])", "[1]\n", None),
        ("!pip install tea", "", None),
        ("import sys; sys.exit(0)", "", None),
    ],
)
def test_cell_does_what_it_does_in_jupyter(nb, code, stdout, value):
    result = nb.run(code)
    assert (result.error, result.stdout, result.value) == (None, stdout, value)


@pytest.mark.parametrize(
    ("code", "said"),
    [
        ("%pip install tea", "Skipped `%pip install tea`"),
        ("%uv pip install tea", "Skipped `%uv pip install tea`"),
        ("%conda install tea", "Skipped `%conda install tea`"),
        ("open('l.py', 'w').write('c = 3')\n%load l.py", "nothing is loaded"),
        ("%tb", "%tb has nothing to show"),
        ("%debug", "no terminal"),
        ("%pdb off", "no terminal"),
        ("%xmode Plain", "no effect"),
        ("%gui qt", "no effect"),
    ],
)
def test_magic_that_cannot_work_says_so(nb, code, said):
    result = nb.run(code)
    assert result.error is None
    assert said in result.stderr
    assert "restart" not in result.stdout + result.stderr


def test_history_has_the_numbers_of_the_cells_and_is_no_variable(nb):
    cell = nb.run("(n for n in 'ab')").cell
    assert nb.value(f"[next(_), next(Out[{cell}]), In[{cell}]]") == ["a", "b", "(n for n in 'ab')"]
    assert {"In", "Out", "_", f"_{cell}"}.isdisjoint(v["name"] for v in nb.call("variables"))


@pytest.mark.parametrize(
    ("code", "kind", "line"),
    [
        ("def f():\n    1 / 0\nf()", "ZeroDivisionError", "    1 / 0\n"),
        ("1 +", "SyntaxError", "    1 +\n"),
        ("%nothing", "UsageError", "`%nothing` not found"),
        ("await asyncio.sleep('a')", "TypeError", "    await asyncio.sleep('a')\n"),
    ],
)
def test_error_has_the_cells_lines_and_none_of_the_shell(nb, code, kind, line):
    result = nb.run(code)
    assert (result.error["type"], result.stdout, result.stderr) == (kind, "", "")
    assert line in result.error["traceback"]
    assert "IPython/core" not in result.error["traceback"]


def test_outputs_keep_their_order(nb):
    result = nb.run("for i in range(50):\n    print(i); display(HTML(f'<b>{i}'))\n7")
    pairs = [
        [("stdout", f"{i}\n"), ("display", "<IPython.core.display.HTML object>")] for i in range(50)
    ]
    assert texts(result) == [*(text for pair in pairs for text in pair), ("value", "7")]
    assert result.outputs[3]["bundle"]["text/html"] == "<b>1"


def test_outputs_follow_updates_and_clear_output(nb):
    code = "print(1); clear_output(wait=True); h = display(2, display_id=True); print(3)\n"
    result = nb.run(code + "h.update(4); clear_output(wait=True)")
    assert texts(result) == [("display", "4"), ("stdout", "3\n")]


def test_outputs_beyond_the_limits_are_left_out_and_told(nb):
    result = nb.run("for i in range(1010):\n    display(i)\nprint('x' * 99999)")
    assert (len(result.outputs), result.truncated) == (1001, True)
    assert "bytes left out" in result.outputs[-1]["bundle"]["text/plain"]
    result = nb.run("HTML('x' * (25 << 20))")
    assert (list(result.outputs[0]["bundle"]), result.truncated) == (["text/plain"], True)


@pytest.mark.parametrize(("letter", "kept"), [("x", 23), ("語", 7)])
def test_bound_of_all_outputs_counts_bytes(nb, letter, kept):
    result = nb.run(f"for _ in range(23):\n    display(HTML({letter!r} * (1 << 20)))")
    assert (len(result.outputs), result.truncated) == (kept, kept < 23)


@pytest.mark.parametrize(
    ("code", "kind", "part"),
    [
        ("import pandas as pd; pd.DataFrame({'tea': [1]}).style", "text/html", "tea"),
        ("import datetime; JSON({None: datetime.date.min})", "application/json", '"0001-01-01"'),
        ("Math('x^2')", "text/latex", "x^2"),
        ("SVG('<svg><g/></svg>')", "image/svg+xml", "<g/>"),
        (
            "import plotly.graph_objects as go; go.Figure(go.Bar(x=['tea'])).show()",
            "application/vnd.plotly.v1+json",
            '"tea"',
        ),
        (
            "import altair as alt; alt.Chart(alt.Data(values=[{'tea': 1}])).mark_bar()",
            "application/vnd.vegalite",
            '"tea"',
        ),
    ],
)
def test_rich_forms_arrive(nb, code, kind, part):
    (output,) = nb.run(code).outputs
    (form,) = (form for name, form in output["bundle"].items() if name.startswith(kind))
    assert part in form
    assert not kind.startswith("application") or json.loads(form)


def test_figure_is_a_picture_unless_it_is_empty(nb):
    result = nb.run("import matplotlib.pyplot as plt\nplt.plot([1]); plt.show(); print(1)")
    assert [list(o["bundle"]) for o in result.outputs] == [
        ["text/plain", "image/png"],
        ["text/plain"],
    ]
    assert (len(result.images), result.stdout) == (1, "1\n")
    frames = "for i in range(3):\n    clear_output(wait=True); plt.plot([i]); plt.show()"
    assert len(nb.run(frames).images) == 1
    assert nb.run("plt.figure();").images == []
    assert nb.run("plt.plot([1]);", console=True).images == []
    assert len(nb.run("plt.show()", console=True).images) == 1
    assert len(nb.run("plt.switch_backend('agg'); plt.plot([1]);").images) == 1


def test_rollback_after_bash_keeps_a_generator_and_the_outputs(nb):
    nb.run("%%bash\ntrue")
    nb.value("g = iter(n for n in (1, 2))")
    result = nb.run(f"next(g); display(5); {SEGFAULT}")
    assert (result.state, texts(result)) == ("rolled_back", [("display", "5")])
    assert nb.value("next(g)") == 1


def test_variables_and_functions_with_magics_survive_a_sleep():
    with notebook(LANDLOCK) as nb:
        nb.value(
            "def f():\n    x = !echo 1\n    return x[0] + 1\nip = get_ipython()\nopen('f', 'w')"
        )
        nb.value("from __future__ import annotations\nip.push({'np': 1}, interactive=False)")
        nb.value("ip.ast_node_interactivity = 'all'")
        nb.sleep()
        result = nb.run("assert ip is get_ipython(); f()")
        assert (result.state, result.not_kept, result.error["type"]) == (
            "restored",
            [],
            "TypeError",
        )
        assert "return x[0] + 1" in result.error["traceback"]
        assert nb.value("def g(x: Later): ...\nnp") == 1
        assert nb.run("1\n2").value == "1\n2"


STORED = """
import snakepit._interpreter.confined.ipython as IPython
from snakepit._interpreter.confined.display import HTML, JSON, display

def stored(y):
    from snakepit._interpreter.confined.ipython import get_ipython
    display(HTML("<b>"), JSON({}))
    __magics__.shell("echo $y | awk '{{print $1}}'")
    return [__magics__.shell_lines("echo {y}"), __magics__.time_once("y + 1")]
"""


def test_functions_run_as_version_1_1_has_compiled_them_without_ipython():
    with notebook(LANDLOCK) as nb:
        nb.value(STORED)
        nb.sleep()
        result = nb.run("IPython.display.display(1); stored(5)")
    assert (result.error, result.not_kept, result.data) == (None, [], [["5"], 6])
    assert result.stdout.startswith("1\n<b>\n{}\n5\n")
