"""Functions and classes that a checkpoint holds by value behave as their originals did."""

import pytest

from copied_code import BUILT, ENUMS, TRUE_OF_BUILT, TRUE_OF_ENUMS
from test_memory_restores import worker_after

SOURCE = """
import collections, dataclasses, enum, functools, importlib.util, pathlib, sys, types, typing
import msgspec
from snakepit import Context, tool

RATE, PLUGS = 1, {}
PLAYER = "class Player:\\n    def who(self): return {!r}"

def chat():
    said = []
    class Chat:
        def say(self, word):
            said.append(word)
            return said
    return Chat()

@functools.cache
def priced():
    class Priced:
        def price(self):
            return RATE
    return Priced

def row():
    @dataclasses.dataclass(slots=True)
    class Row:
        a: int
    class Pair(typing.NamedTuple):
        a: int
        b: int
    return Row(1), Pair(1, 2), enum.Flag("Mode", "R W")(3)

class Cart:
    def __init__(self):
        self.callback = self.__price
    def __price(self):
        return RATE

class Plug:
    def __init_subclass__(cls, key="default"):
        PLUGS[key] = cls

class Meta(type):
    def __init__(cls, *arguments):
        PLUGS["last"] = cls

def plug():
    class Local(Plug, key="x"):
        pass
    return Local()

def interned():
    table = {}
    class Symbol:
        def __hash__(self):
            return len(table) * 0
    table[Symbol()] = 1
    return Symbol

def plugin(user, name="plugin"):
    file = pathlib.Path(__file__).with_name(user) / "plugin.py"
    file.parent.mkdir(exist_ok=True)
    file.write_text(PLAYER.format(user))
    spec = importlib.util.spec_from_file_location(name, file)
    module = sys.modules[name] = importlib.util.module_from_spec(spec)
    spec.loader.exec_module(module)
    return module

def fileless(user, has_spec):
    spec = importlib.util.spec_from_loader("plugin", None)
    module = importlib.util.module_from_spec(spec) if has_spec else types.ModuleType("plugin")
    sys.modules["plugin"] = module
    exec(PLAYER.format(user), vars(module))
    return module

def struct():
    class Struct(msgspec.Struct):
        a: int
    return Struct(1)

@tool
def run(ctx: Context, code: str):
    return eval(code, globals(), {"m": ctx.session.memory})
"""

PLAIN_METACLASS = """
class Noting(type):
    def __init__(cls, *arguments):
        pass
class Noted(metaclass=Noting):
    pass
"""

NOTEBOOK = """
rate, count = 1, 0
def price(x):
    global count
    count += 1
    return later(x * rate)
class Line:
    def total(self):
        return rate
steps = [lambda: rate]

import dataclasses, xml.dom.minidom
@dataclasses.dataclass(frozen=True)
class Point:
    x: int
    def moved(self):
        return Point(self.x + rate)
Point.names = {Point(1): "one"}
seen = {Point(2)}
"""


def test_restore_leaves_the_classes_of_its_worker_alone(tmp_path):
    with worker_after(None, tmp_path, SOURCE) as host:
        host.run("m.update(chat=chat(), priced=priced()())")
        host.run("m['chat'].say('a1') and globals().update(live=m['chat'])")
        assert host.save().left_out == {}
        host.drop()
        host.stay = 0
        host.run("globals().update(RATE=2) or live.say('a2')")
        host.drop()
        host.stay = 0
        assert host.run("m['chat'].say('b')") == ["a1", "b"]
        assert host.run("live.say('a3')") == ["a1", "a2", "a3"]
        assert host.run("priced()().price()") == 2


@pytest.mark.parametrize("first_key", ["space", "price", "point"])
@pytest.mark.slow
def test_functions_stay_in_their_namespace(tmp_path, first_key):
    with worker_after(None, tmp_path, SOURCE) as first:
        first.run(f"m.update({first_key}=None) or exec({NOTEBOOK!r}, m.setdefault('made', {{}}))")
        first.run("m.update(space=(made := m.pop('made')), price=made['price'])")
        first.run("m.update(point=m['space']['Point'](3))")
        first.run("m.update(bare=eval('lambda: len', {'__builtins__': {'len': 7}}))")
        assert first.save().left_out == {}
    with worker_after(first, tmp_path, SOURCE) as second:
        second.run("exec('rate = 5; later = abs', m['space'])")
        assert second.run("m['price'](-10)") == 50
        assert second.run("eval('[count, Line().total(), steps[0]()]', m['space'])") == [1, 5, 5]
        assert second.run("m['bare']()") == 7
        found = "[Point.names.get(Point(1)), Point(2) in seen, xml.dom.minidom.Node.TEXT_NODE]"
        assert second.run(f"eval({found!r}, m['space'])") == ["one", True, 3]
        assert second.run("m['point'].moved() == m['space']['Point'](8)")


@pytest.mark.parametrize(
    "load",
    [
        "plugin({!r})",
        "plugin({!r}, 'json.plugin')",
        "plugin({!r}, __name__ + '.plugin')",
        "fileless({!r}, False)",
        "fileless({!r}, True)",
    ],
)
@pytest.mark.slow
def test_object_of_a_module_that_a_call_has_loaded_keeps_its_class(tmp_path, load):
    with worker_after(None, tmp_path, SOURCE) as host:
        host.run(f"m.update(player={load.format('ann')}.Player())")
        assert host.save().left_out == {}
        host.run(f"bool({load.format('bob')})")
        host.drop()
        host.stay = 0
        assert host.run("m['player'].who()") == "ann"


def test_class_of_a_module_that_setup_has_loaded_comes_back_as_itself(tmp_path):
    source = SOURCE.replace(
        "@tool\ndef run", "@resource\ndef loaded():\n    return plugin('ann')\n@tool\ndef run"
    )
    source = source.replace("Context, tool", "Context, resource, tool")
    with worker_after(None, tmp_path, source) as first:
        first.run("m.update(player=sys.modules['plugin'].Player())")
        assert first.save().left_out == {}
    with worker_after(first, tmp_path, source) as second:
        assert second.run("isinstance(m['player'], sys.modules['plugin'].Player)") is True


def test_views_private_methods_and_local_records_come_back(tmp_path):
    views = "[types.MappingProxyType(d := m['d']), d.keys(), d.values(), m['o'].items()]"
    with worker_after(None, tmp_path, SOURCE) as first:
        first.run("m.update(d={}, o=collections.OrderedDict(), cart=Cart(), row=row())")
        first.run(f"m.update(views={views})")
        assert first.save().left_out == {}
    with worker_after(first, tmp_path, SOURCE.replace("= 1, {}", "= 22, {}")) as second:
        second.run("m['d'].update(a=1) or m['o'].update(b=2)")
        assert second.run("[list(view) for view in m['views']]") == [["a"], ["a"], [1], [("b", 2)]]
        assert second.run("m['cart'].callback()") == 22
        assert second.run("dataclasses.fields(m['row'][0])[0].default is dataclasses.MISSING")
        assert second.run("repr(m['row'][0])") == "row.<locals>.Row(a=1)"
        assert not second.run("hasattr(m['row'][0], '__dict__')")
        assert second.run("[m['row'][1]._replace(a=5).a, m['row'][2].value]") == [5, 3]


@pytest.mark.parametrize(
    ("code", "claims"), [(ENUMS, TRUE_OF_ENUMS), (BUILT, TRUE_OF_BUILT)], ids=["enums", "built"]
)
@pytest.mark.slow
def test_namespace_comes_back_whole(tmp_path, code, claims):
    with worker_after(None, tmp_path, SOURCE) as first:
        first.run(f"exec({code!r}, m.setdefault('space', {{'__name__': 'made'}}))")
        assert first.save().left_out == {}
    with worker_after(first, tmp_path, SOURCE) as second:
        for claim in claims:
            assert second.run(f"eval({claim!r}, m['space'])") is True, claim


def test_what_a_copy_would_change_is_refused(tmp_path):
    causes = {
        "plug()": "Plug.__init_subclass__",
        "Meta('Made', (), {})": "Meta.__init__",
        f"exec({PLAIN_METACLASS!r}, space := {{}}) or space": "Noting.__init__",
        "enum.Enum('Rows', {'A': [1]}, type=list).A": "its members are of type list",
        "struct()": "StructMeta.__new__",
        "interned()": "a special method of",
        "plugin('ann')": "can't import the module plugin",
        "types.ModuleType('user')": "can't import the module user",
        "__import__('tempfile').TemporaryDirectory()": "without its files",
        "[memoryview(b'a')]": "memoryview",
    }
    with worker_after(None, tmp_path, SOURCE) as host:
        for value, cause in causes.items():
            host.run(f"m.update(box=[]) or m['box'].append({value})")
            assert cause in host.save().left_out["box"]
