"""Copies of a session draw alike only from a generator that somebody has seeded."""

import sys
from contextlib import ExitStack

import pytest

from interpreter_host import LANDLOCK, SEGFAULT, notebook

pytestmark = pytest.mark.skipif(sys.platform != "linux", reason="only Linux has standbys")

IMPORTS = "import copy, pickle, random, numpy as np, numpy.random\n"
DRAW = "[random.random(), np.random.rand()]"
LIBRARY = """
from random import seed
from numpy.random import mtrand
def seed_everything():
    seed(7), mtrand._rand.seed(7)
"""


@pytest.fixture(scope="module")
def sessions():
    with ExitStack() as stack:
        made = [stack.enter_context(notebook(LANDLOCK)) for _ in range(3)]
        for one, name in zip(made, ("ann", "bob", "eve"), strict=True):
            one.session = name
        yield made


@pytest.fixture
def nb(sessions):
    sessions[0].call("reset")
    sessions[0].value(IMPORTS)
    return sessions[0]


def copies_draw_alike(original, sessions, draw=DRAW):
    """Copies a session into the other two, and compares what they draw from each generator."""
    original.save()
    drawn = []
    for copy in (one for one in sessions if one is not original):
        copy.chunks, copy.checkpoint = original.chunks, original.checkpoint
        copy.load()
        drawn.append(copy.value(draw))
    return [one == other for one, other in zip(*drawn, strict=True)]


@pytest.mark.parametrize(
    ("code", "alike"),
    [
        (DRAW, [False, False]),
        ("random.Random(7), np.random.RandomState(7), np.random.default_rng(7)", [False, False]),
        ("random.getstate(), np.random.get_state(), random.gauss()", [False, False]),
        ("random.seed(7), np.random.seed(7), random.seed(), np.random.seed()", [False, False]),
        ("random.seed(0)", [True, False]),
        ("np.random.seed(0)", [False, True]),
        ("random.setstate(random.getstate()), np.random.set_state(np.random.get_state())", [1, 1]),
        ("random._inst.seed('a')", [True, False]),
        ("np.random.get_bit_generator().state = np.random.MT19937(7).state", [False, True]),
        ("import library; library.seed_everything()", [True, True]),
    ],
)
def test_each_way_of_seeding_counts_and_nothing_else(nb, sessions, code, alike):
    (nb.files / "library.py").write_text(LIBRARY)
    nb.value(f"{code};")
    assert copies_draw_alike(nb, sessions) == alike


def test_rollback_and_sleep_neither_seed_nor_lose_a_state(nb, sessions):
    nb.value("np.random.seed(7); twin = copy.deepcopy(random._inst)")
    assert nb.run(SEGFAULT).state == "rolled_back"
    nb.sleep()
    assert nb.value("random.random() == twin.random()") is True
    assert copies_draw_alike(nb, sessions) == [False, True]
    assert copies_draw_alike(sessions[1], sessions) == [False, True]  # copies of a copy


def test_watched_generators_draw_and_are_pickled_as_plain_ones(nb):
    nb.value("random.seed(7), np.random.seed(7);")
    assert nb.value(f"{DRAW} == [random.Random(7).random(), np.random.RandomState(7).rand()]")
    assert nb.value("b'snakepit' not in pickle.dumps([random._inst, np.random.mtrand._rand])")


@pytest.mark.parametrize(
    ("code", "alike"),
    [
        ("torch.rand(1)", False),
        ("torch.manual_seed(7)", True),
        ("torch.set_rng_state(torch.Generator().manual_seed(7).get_state())", True),
    ],
)
def test_seed_of_torch_counts(nb, sessions, code, alike):
    pytest.importorskip("torch")
    nb.value(f"import torch; {code};")
    nb.sleep()
    assert copies_draw_alike(nb, sessions, "[torch.rand(1).item()]") == [alike]
