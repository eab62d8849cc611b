"""A generator that was given a seed keeps its state, and any other is seeded anew."""

import ast
import py_compile
import subprocess
import sys

import pytest

from test_forked_state import IMPORTS, seen_by_two
from test_forkserver import subreaper  # noqa: F401

SETTINGS = f"""{IMPORTS}import json, pathlib, zlib
STARTED, SEED = time.time(), 2024
settings = json.loads(pathlib.Path(__file__).with_name("model.json").read_text())
"""
CONSTANTS = [
    "SEED + 1",
    "SEED * 1000003",
    "settings['seed']",
    "settings['seed_value']",
    "zlib.crc32(b'model')",
    "int(os.environ.get('NO_SUCH_SEED', '20240101'))",
    "time.time_ns() * 0 + 7",
]
KINDS = ["random.Random", "np.random.RandomState", "np.random.default_rng"]
UNSEEDED = [
    "random",
    "random.Random()",
    "random.Random(None)",
    "copy.deepcopy(random.Random())",
    "(lambda g: g.seed() or g)(random.Random(7))",
    "np.random",
    "np.random.RandomState()",
    "(lambda g: g.rand(5000).size and g)(np.random.RandomState())",
    "(lambda g: g.seed() or g)(np.random.RandomState(7))",
    "np.random.default_rng()",
    "np.random.default_rng().spawn(2)[1]",
    "copy.deepcopy(np.random.default_rng())",
    "np.random.Generator(np.random.PCG64().jumped())",
    "np.random.Generator(np.random.Philox())",
    "np.random.Generator(np.random.SFC64())",
]
VARYING = ["int(time.time())", "42 + os.getpid()", "secrets.randbits(32)", "random.getrandbits(32)"]


def drawn_by_python(folder, expression):
    code = f"from seeding import *\nprint({expression})"
    done = subprocess.run([sys.executable, "-c", code], cwd=folder, capture_output=True, check=True)  # noqa: S603
    return ast.literal_eval(done.stdout.decode())


@pytest.mark.parametrize("has_source", [True, False])
@pytest.mark.parametrize("of_globals", ["SEED + 1", "settings['seed_value']"])
def test_workers_draw_what_plain_python_draws(tmp_path, of_globals, has_source):
    (tmp_path / "model.json").write_text('{"seed": 271828182, "seed_value": 314159265}')
    made = ", ".join(f"{kind}({seed})" for kind in KINDS for seed in CONSTANTS)
    module = tmp_path / "seeding.py"
    module.write_text(f"""{SETTINGS}
random.seed({of_globals})
np.random.seed({of_globals})
made = [random, np.random, {made}]
early = [g.random() for g in made for _ in range(700)]""")
    if not has_source:
        py_compile.compile(module, module.with_suffix(".pyc"), doraise=True)
        module.unlink()
    draws = "[g.random() for g in made]"
    first, second, log = seen_by_two(tmp_path, "from seeding import made\n", draws)
    assert first == second == drawn_by_python(tmp_path, draws)
    assert log == ""


def test_generators_without_a_seed_differ(tmp_path):
    source = f"{IMPORTS}made = {{text: eval(text) for text in {UNSEEDED}}}"
    first, second, log = seen_by_two(tmp_path, source, "{t: g.random() for t, g in made.items()}")
    assert ([text for text in first if first[text] == second[text]], log) == ([], "")


def test_a_missing_seed_is_known_after_any_number_of_other_draws(tmp_path):
    source = f"""{IMPORTS}
for _ in range(2**18 + 1): os.urandom(16)
made = np.random.default_rng()"""
    first, second, _ = seen_by_two(tmp_path, source, "made.random()")
    assert first != second


def test_a_seed_from_the_clock_or_the_pid_holds_too(tmp_path):
    made = ", ".join(f"{kind}({seed})" for kind in KINDS for seed in VARYING)
    source = f"{IMPORTS}random.seed(time.time())\nmade = [random, {made}]"
    first, second, log = seen_by_two(tmp_path, source, "[g.random() for g in made]")
    assert (first, log) == (second, "")
