"""A memory holds linked objects that are deeper than a pickler's recursion."""

import collections
import dataclasses
import random
import threading

import numpy as np
import pytest

from snakepit._sessions.memory import snapshot
from snakepit._sessions.memory.stay import Stay
from snakepit._sessions.pickling import deep
from test_memory_patches import Session, go_on


@dataclasses.dataclass(frozen=True, slots=True)
class Draft:
    number: int
    before: "Draft | None"


class Crossing:
    def __init__(self, place):
        self.place, self.neighbours = place, set()

    def __hash__(self):
        return hash(self.place)


class Indexed:
    """Reads its nodes when it's restored, and leaves a lock out."""

    def __init__(self, first):
        self.first, self.lock = first, threading.Lock()

    def __getstate__(self):
        return {"first": self.first}

    def __setstate__(self, state):
        self.__init__(state["first"])
        self.count, link = 0, self.first
        while link:
            self.count, link = self.count + 1, link.get("next")


def town(side):
    crossings = {(x, y): Crossing((x, y)) for x in range(side) for y in range(side)}
    for (x, y), crossing in crossings.items():
        for other in filter(None, map(crossings.get, [(x - 1, y), (x, y - 1)])):
            crossing.neighbours.add(other)
            other.neighbours.add(crossing)
    return crossings


def linked_dicts(count):
    links = [{"number": n} for n in range(count)]
    for one, following in zip(links, links[1:], strict=False):  # noqa: RUF007
        one["next"], following["previous"] = following, one
    return links[0]


@pytest.mark.parametrize("count", [2000, pytest.param(100_000, marks=pytest.mark.slow)])
def test_chain_comes_back(count):
    draft = None
    for number in range(count):
        draft = Draft(number, draft)
    draft, numbers = Session(draft=draft).load()["draft"], []
    while draft is not None:
        numbers.append(draft.number)
        draft = draft.before
    assert numbers == list(reversed(range(count)))


@pytest.mark.parametrize("side", [30, pytest.param(300, marks=pytest.mark.slow)])
def test_grid_comes_back_with_its_sets(side):
    loaded = Session(town=town(side)).load()["town"]
    assert sum(len(crossing.neighbours) for crossing in loaded.values()) == 4 * side * (side - 1)
    assert all(one in other.neighbours for one in loaded.values() for other in one.neighbours)
    assert loaded[0, 1] in loaded[0, 0].neighbours


def test_hook_outside_the_cycles_gets_complete_objects():
    loaded = Session(index=Indexed(linked_dicts(3000))).load()["index"]
    assert loaded.count == 3000
    assert loaded.first["next"]["previous"] is loaded.first


def test_other_rules_hold_in_a_deep_memory():
    array = np.zeros(100_000)
    s = Session(links=linked_dicts(3000), array=array, view=array[1:], twice=lambda n: 2 * n)
    s.memory["whole"] = [s.memory]
    s.memory["locks"] = []
    s.memory["locks"].append(threading.Lock())
    s.save()
    loaded = s.load()
    loaded["view"][0] = 1
    assert loaded["array"][1] == 1
    assert loaded["twice"](2) == 4
    assert loaded["whole"][0] is loaded
    assert "locks" not in loaded


@pytest.mark.parametrize("seed", range(5))
def test_any_graph_of_containers_keeps_its_links(seed):
    dice = random.Random(seed)  # noqa: S311
    nodes = [
        dice.choice([list, dict, collections.deque, collections.OrderedDict])() for _ in range(3000)
    ]
    links = [[(n + 1) % 3000, dice.randrange(3000)] for n in range(3000)]
    for node, targets in zip(nodes, links, strict=True):
        held = [(nodes[target],) for target in targets]
        node.update(enumerate(held)) if isinstance(node, dict) else node.extend(held)
    loaded = Session(nodes=nodes).load()["nodes"]
    places = {id(node): n for n, node in enumerate(loaded)}
    assert [*map(type, loaded)] == [*map(type, nodes)]
    assert [[places[id(node[i][0])] for i in range(len(node))] for node in loaded] == links


class Endless:
    def __reduce__(self):
        return list, ([Endless()],)


def test_endless_pickle_is_left_out(monkeypatch):
    monkeypatch.setattr(deep, "_MAX_DEPTH", 10_000)
    stay = Stay()
    dict.update(stay.memory, endless=Endless(), count=1)
    (left,) = snapshot.take(stay, go_on).left_out
    assert (left.key, left.kind) == ("endless", RecursionError)
