"""A pause changes no setting, and a timeout shows its line."""

import sys

import pytest

from interpreter_host import LANDLOCK, notebook

pytestmark = pytest.mark.skipif(sys.platform != "linux", reason="only Linux has standbys")


@pytest.fixture
def nb():
    with notebook(LANDLOCK, GONE="1") as made:
        yield made


SETTINGS = """
import os, random, warnings
import matplotlib.pyplot as plt, numpy as np, pandas as pd
random.seed(7); np.random.seed(7)
np.set_printoptions(precision=2, formatter={"int": lambda n: f"#{n}"}); np.seterr(divide="raise")
pd.options.display.float_format = lambda x: f"{x:.{digits}f}"
plt.style.use("ggplot"); plt.rcParams["figure.figsize"][0] = 3
class Mine(Warning): pass
warnings.simplefilter("error", Mine)
os.environ["REGION"] = "north"; os.environ.pop("GONE", None)
digits = 1
"""
QUESTION = """
try:
    warnings.warn("", Mine)
except Mine:
    digits += 1
[
    random.random(), np.random.rand(), repr(np.array([1 / 3])), repr(np.array([1])), np.geterr(),
    repr(pd.Series([1 / 3])), plt.rcParams["axes.facecolor"], plt.rcParams["figure.figsize"],
    os.environ.get("REGION"), os.environ.get("GONE"), digits,
]
"""


@pytest.mark.slow
def test_settings_survive_each_sleep(nb):
    nb.value(SETTINGS)
    wanted = [nb.value(QUESTION) for _ in range(2)]
    nb.call("reset")
    nb.value(SETTINGS)
    for answer in wanted:
        nb.sleep()
        result = nb.run(QUESTION)
        assert (result.data, result.state) == (answer, "restored")
        assert not [note for note in result.notes if "set them again" in note]


def test_seed_survives_and_a_setting_that_cannot_be_saved_is_named(nb):
    nb.value("import random, threading, warnings; random.seed(7)")
    nb.value("warnings.filters.append(('ignore', None, Warning, None, threading.Lock()))")
    nb.value("import io; detached = io.TextIOWrapper(io.BytesIO()); detached.detach();")
    nb.sleep()
    result = nb.run("random.random() == random.Random(7).random()")
    assert result.data is True
    assert "These settings couldn't be kept, so set them again: warnings.filters." in result.notes


def test_timeout_shows_the_running_lines_and_a_finished_bar_costs_nothing(nb):
    nb.value("from tqdm import tqdm\nlist(tqdm([1]))\ng = (n for n in [5])")
    result = nb.run("\nimport time\ndef wait():\n    time.sleep(60)\nwait()", timeout=0.3)
    lines = result.error["traceback"].splitlines()
    assert (lines[2::2], result.stderr) == (["    wait()", "    time.sleep(60)"], "")
    assert nb.value("next(g)") == 5
    result = nb.run("import asyncio\nawait asyncio.sleep(60)", timeout=0.3)
    assert result.error["traceback"] == "The cell was waiting at an await.\n"


def test_description_names_the_libraries_and_the_readable_folders(tmp_path):
    with notebook(LANDLOCK | {"read": [str(tmp_path)], "memory": 2 << 30}) as nb:
        (text,) = (t.description for t in nb.worker.describe().tools if t.name == "run")
    assert all(part in text for part in ("pandas ", "tqdm", str(tmp_path), "2048 MiB of memory"))
