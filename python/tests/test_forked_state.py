"""A forked worker has the generators, files and folder that an executed one would have."""

import ast
import os
import random

import numpy as np
import pytest

from test_forkserver import COOKIE, OTHER, Server, Worker, adapter, subreaper  # noqa: F401

PRINTING = """
from snakepit import tool

class Printing:
    def __init__(self):
        import os
        os.write(2, f"seen {{{expression}!r}}\\n".encode())

    @tool
    def hello(self) -> None: ...
"""


def seen_by_two(tmp_path, source, expression):
    """Gives the value of an expression in two forked workers, and the forkserver's log."""
    source += f"\nlook = lambda: {expression}" + PRINTING.format(expression="look()")
    server = Server(adapter(tmp_path, source))
    try:
        assert [server.line(), server.line()][1] == "snakepit-forkserver|1|ready"
        values = []
        for _ in range(2):
            worker = Worker(server, errors=True)
            worker.order(tmp_path, COOKIE, f"SNAKEPIT_WORKER_TOKEN={OTHER}")
            line = next(line for line in iter(worker.line, None) if line.startswith("seen "))
            values.append(ast.literal_eval(line.removeprefix("seen ")))
            worker.end()
        server.door.close()
        return *values, server.process.stderr.read()
    finally:
        server.end()


def reason_of(tmp_path, source):
    server = Server(adapter(tmp_path, source + PRINTING.format(expression="0")))
    said = [server.line(), server.line()][1]
    server.process.kill()
    server.end()
    return said.partition("|unfit|")[2]


IMPORTS = "import copy, gc, os, pickle, random, secrets, time\nimport numpy as np\n"
UNSEEDED = [
    "random",
    "random.Random()",
    "copy.deepcopy(random.Random())",
    "np.random",
    "np.random.RandomState()",
    "np.random.default_rng()",
    "np.random.default_rng().spawn(2)[1]",
    "np.random.Generator(np.random.PCG64().jumped())",
    "(lambda g: g.seed() or g)(np.random.RandomState(7))",
    "np.random.Generator(np.random.Philox())",
    "np.random.Generator(np.random.SFC64())",
]
SEEDED = [
    "random.Random(7)",
    "random.Random('text')",
    "pickle.loads(pickle.dumps(random.Random(7)))",
    "np.random.RandomState(7)",
    "(lambda g: g.rand(5000).size and g)(np.random.RandomState(7))",
    "random.Random({'seed': 7}.get('seed', time.time_ns()))",
    "pickle.loads(pickle.dumps(np.random.RandomState(7)))",
    "np.random.default_rng(12345)",
    "np.random.Generator(np.random.PCG64(7).jumped())",
    "np.random.Generator(np.random.Philox(key=7))",
]


def test_generators_differ_unless_they_were_given_seeds(tmp_path):
    source = f"{IMPORTS}made = {{text: eval(text) for text in {UNSEEDED + SEEDED}}}\ngc.freeze()"
    first, second, log = seen_by_two(tmp_path, source, "{t: g.random() for t, g in made.items()}")
    assert [text for text in first if first[text] == second[text]] == SEEDED
    assert (first["random.Random(7)"], log) == (random.Random(7).random(), "")  # noqa: S311


def test_global_seeds_hold(tmp_path):
    source = f"{IMPORTS}random.seed(42)\nnp.random.seed(seed=42)"
    first, second, _ = seen_by_two(tmp_path, source, "[random.random(), np.random.random()]")
    assert first == second == [random.Random(42).random(), np.random.RandomState(42).random()]  # noqa: S311


def test_a_seed_that_was_taken_back_does_not_hold(tmp_path):
    source = f"""{IMPORTS}
states = random.getstate(), np.random.get_state()
random.seed(1), np.random.seed(1)
random.setstate(states[0]), np.random.set_state(states[1])
parent, old = np.random.default_rng(), np.random.RandomState()
old.randn()"""
    draws = "[random.random(), np.random.random(), parent.spawn(1)[0].random(), old.randn()]"
    first, second, _ = seen_by_two(tmp_path, source, draws)
    assert len({*first, *second}) == 8


def test_each_worker_reads_on_from_where_the_import_stopped(tmp_path):
    (tmp_path / "data").mkdir()
    (tmp_path / "data/words").write_text("abc")
    source = f"""import os
os.chdir({str(tmp_path / "data")!r})
words, log = open("words", "rb", buffering=0), open("log", "ab", buffering=0)
words.read(1)
os.remove("words")"""
    first, second, log = seen_by_two(
        tmp_path, source, "[words.read(), log.write(b'x'), os.listdir()]"
    )
    assert first == second == [b"bc", 1, ["log"]]
    assert ((tmp_path / "data/log").read_text(), log) == ("xx", "")


@pytest.mark.parametrize(
    ("source", "cause"),
    [
        ("import tempfile; f = tempfile.TemporaryFile()", "meant for one process"),
        ("import tempfile; d = tempfile.mkdtemp()", "made the temporary"),
        ("import sqlite3; c = sqlite3.connect(__file__ + '.db')", ".db for reading and writing"),
        ("import subprocess as s; p = s.Popen('cat', stdin=-1, stdout=-1)", "the program cat"),
        ("import threading as t; t.Thread(target=t.Event().wait, name='poll').start()", "(poll of"),
        ("import concurrent.futures as f; p = f.ProcessPoolExecutor()", "ProcessPoolExecutor"),
        ("import polars as pl; pl.select(pl.int_range(9).sum())", "after its first query"),
    ],
)
@pytest.mark.slow
def test_what_cannot_be_separated_is_named_with_its_cure(tmp_path, source, cause):
    reason = reason_of(tmp_path, source)
    assert cause in reason
    assert "@resource" in reason


def test_what_an_author_may_share_on_purpose_is_logged(tmp_path):
    source = "import multiprocessing\nlock = multiprocessing.Lock()"
    first, second, log = seen_by_two(tmp_path, source, "lock.acquire(False)")
    assert (first, second) == (True, False)
    assert "all forked workers share that" in log


def test_polars_is_forked_with_the_threads_of_its_import(tmp_path):
    source = "import polars as pl"
    query = "pl.select(pl.lit(2).map_elements(lambda n: n + 1, pl.Int64)).item()"
    assert seen_by_two(tmp_path, source, query) == (3, 3, "")


@pytest.mark.arrow
def test_arrow_is_forked_after_it_has_read_a_file(tmp_path):
    source = "import pandas as pd\nfile = __file__ + '.parquet'\n"
    source += "pd.DataFrame({'n': [1, 2]}).to_parquet(file)\npd.read_parquet(file)"
    assert seen_by_two(tmp_path, source, "pd.read_parquet(file).n.tolist()") == ([1, 2], [1, 2], "")


def test_the_variables_for_libraries_stay_in_the_forkserver(tmp_path):
    source = "import os\nos.environ.setdefault('TOKENIZERS_PARALLELISM', 'false')\n"
    source += "vars(os).pop('pidfd_open', None)  # as in conda's Python"
    echo = "os.popen('echo $ORT_INTRA_OP_NUM_THREADS$_RJEM_MALLOC_CONF$TOKENIZERS_PARALLELISM')"
    assert seen_by_two(tmp_path, source, f"{echo}.read()")[0] == "false\n"


def test_a_running_program_of_the_import_is_logged(tmp_path):
    source = "import subprocess as s\nchild = s.Popen('cat', stdin=s.PIPE)"
    pid, _, log = seen_by_two(tmp_path, source, "child.pid")
    os.waitpid(pid, 0)
    assert f"started the process {pid}" in log


def test_what_the_import_has_buffered_is_written_once(tmp_path):
    source = f"table = open({str(tmp_path / 'table')!r}, 'a')\ntable.write('head ')"
    seen_by_two(tmp_path, source, "print('row', end=' ', file=table, flush=True)")
    assert (tmp_path / "table").read_text() == "head row row "


@pytest.mark.slow
def test_a_given_seed_holds_wherever_it_comes_from(tmp_path):
    (tmp_path / "model.json").write_text('{"seed": 2718}')
    source = f"""{IMPORTS}import json, pathlib, scipy.stats
np.random.seed(int(random.random() * 1e9))
random.seed(json.loads(pathlib.Path(__file__).with_name("model.json").read_text())["seed"])
points = scipy.stats.qmc.Sobol(1)"""
    first, second, log = seen_by_two(tmp_path, source, "[np.random.random(), random.random()]")
    assert first == second
    assert "a Sobol without a seed" in log


def test_a_seed_that_is_computed_from_constants_holds(tmp_path):
    source = "import random\nSEED = 2024\nrandom.seed(SEED + 1)"
    first, second, log = seen_by_two(tmp_path, source, "random.random()")
    assert (first, log) == (second, "")


def test_sqlite_draws_other_numbers(tmp_path):
    source = """import sqlite3
draw = lambda: sqlite3.connect(":memory:").execute("select random()").fetchone()
first = draw()"""
    first, second, _ = seen_by_two(tmp_path, source, "draw()")
    assert first != second


@pytest.mark.arrow
def test_the_generator_of_arrow_is_logged(tmp_path):
    source = "import pyarrow.compute as pc\npc.random(1)"
    assert "pyarrow.compute.random" in seen_by_two(tmp_path, source, "0")[2]


def test_generators_that_were_equal_stay_equal_in_each_worker(tmp_path):
    source = f"""{IMPORTS}import copy
kinds = random.Random, np.random.default_rng, np.random.RandomState
pairs = [(made, copy.deepcopy(made)) for made in (kind() for kind in kinds)]"""
    first, second, log = seen_by_two(tmp_path, source, "[{g.random() for g in p} for p in pairs]")
    assert (list(map(len, first + second)), log) == ([1] * 6, "")
    assert len(set().union(*first, *second)) == 6


NUMBA = """
import multiprocessing, sys, types
parallel = sys.modules["numba.np.ufunc.parallel"] = types.ModuleType("parallel")
parallel._backend_init_process_lock = multiprocessing.get_context("fork").RLock()
"""


def test_workers_do_not_share_the_lock_of_numbas_threads(tmp_path):
    first, second, log = seen_by_two(tmp_path, NUMBA, "parallel._backend_init_process_lock")
    assert (first, second, b"share" in os.fsencode(log)) == (None, None, False)
