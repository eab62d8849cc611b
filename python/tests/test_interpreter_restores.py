"""Variables of builtin:interpreter behave in another worker as they did in the first."""

import sys

import pytest

from copied_code import BUILT, ENUMS, TRUE_OF_BUILT, TRUE_OF_ENUMS
from interpreter_host import LANDLOCK, notebook
from worker_host import PATIENCE

pytestmark = [
    pytest.mark.skipif(sys.platform != "linux", reason="only Linux has standbys"),
    pytest.mark.slow,
]

# A cell before the checkpoint, and an expression that is true after it.
CASES = {
    "mixed labels": (
        "import pandas as pd\nyears = pd.DataFrame({2020: [1], 'sum': [1]}); heads = years.columns",
        "heads is years.columns",
    ),
    "labels that lead to a frame with the same index": (
        (
            "import pandas as pd\nclass Label: pass\n"
            "tagged_frame = pd.DataFrame({'a': [1]}, index=[Label()])\n"
            "tagged_frame.index[0].table = pd.DataFrame({'b': [3]}, index=tagged_frame.index)"
        ),
        "tagged_frame.index[0].table.b.tolist() == [3]",
    ),
    "added attributes that a library mentions, or that need their owner's hash": (
        (
            "import pandas as pd, PIL.Image\nphoto = PIL.Image.new('L', (1, 1)); photo.name = 'p'\n"
            "grades = pd.CategoricalDtype(['a']); grades.labels = {grades: 'x'}"
        ),
        "photo.name == 'p' and grades.labels[grades] == 'x'",
    ),
    "a list whose append needs its state, as those of openpyxl": (
        (
            "class Unique(list):\n  seen = {1}\n"
            "  def append(self, item): item in self.seen or list.append(self, item)\n"
            "  def __getstate__(self): return {'seen': set(self)}\n"
            "unique = Unique([1])"
        ),
        "unique == [1]",
    ),
    "enums": (ENUMS, " and ".join(TRUE_OF_ENUMS)),
    "objects that need globals": (BUILT, " and ".join(TRUE_OF_BUILT)),
    "a class whose module isn't imported": (
        "import numpy\nrecords = numpy.recarray(1, dtype=[('a', 'i4')])",
        "type(records) is numpy.recarray",
    ),
    "slots": (
        "class Slim:\n    __slots__ = ('a',)\nslim = Slim(); slim.a = 1",
        "slim.a == 1 and not hasattr(slim, '__dict__')",
    ),
    "methods of a module's generator": (
        (
            "import random, numpy as np\nfrom random import randint, random as uniform\n"
            "from numpy.random import rand\nheld = [random.choice]"
        ),
        (
            "len({(random.seed(2), np.random.seed(2), randint(0, 10**6), uniform(), rand(),"
            " held[0](range(10**6))) for _ in range(2)}) == 1"
        ),
    ),
    "objects of modules": (
        "import os, sys\nfrom os import environ\nfrom sys import path, stdout\nboth = {1: [path]}",
        "environ is os.environ and path is both[1][0] is sys.path and stdout is sys.stdout",
    ),
    "objects of a late import": (
        (
            "open('mine.py', 'w').write('table = {}; slot = None; get = lambda: table')\n"
            "import mine; from mine import table, get; mine.slot = given = [1]"
        ),
        "table is mine.table is get() and given == [1]",
    ),
    "paths": (
        (
            "from pathlib import Path\nout = Path.cwd() / 'out'; out.mkdir()\n"
            "(out / 'a').touch()\n"
            "texts = {str(out / 'a'): os.getcwd()}; sibling = os.getcwd() + '2'"
        ),
        (
            "list(out.glob('*')) == [Path.cwd() / 'out/a']"
            " and texts == {str(out / 'a'): os.getcwd()}"
            " and not sibling.startswith(os.getcwd())"
        ),
    ),
    "mapped arrays": (
        (
            "m = np.memmap('m', 'u1', 'w+', offset=1, shape=(2, 2), order='F'); m[0, 0] = 1\n"
            "row, flat = m[1, ::-1], np.asarray(m)[0]; private = np.memmap('m', mode='c')\n"
            "private[0] = 9"
        ),
        (
            "(row.put(0, 4), flat.put(1, 3), row.flush(), m.flush())"
            " and open('m', 'rb').read() == bytes([0, 1, 0, 3, 4]) and private[0] == 9"
        ),
    ),
    "sympy": (
        """import sympy as sp
sx, sa = sp.Symbol('x'), sp.Symbol('a', positive=True)
def formulas():
    domains = sp.GF(2), sp.QQ, sp.RealField(99), sp.GF(5)[sa], sp.QQ.frac_field(sa), sp.EX
    written = sp.factor(2 * sx + 2), sp.sin(0, evaluate=False), sp.Eq(1, 1, evaluate=False)
    written += sp.Max(1, 2, evaluate=False), sp.sin(sx).series(sx, 0, 4)
    domains += sp.QQ.poly_ring(sa, order='grlex'), sp.QQ.old_poly_ring(sa)
    others = sp.Function('f')(sx) ** 2, sp.Piecewise((1, sx > 0), (2, True)), sp.Poly(0, sx)
    return [*(sp.Poly(sx**2 + 1, sx, domain=d) for d in domains), *written, *others]
kept_formulas = formulas()""",
        (
            "kept_formulas == formulas()"
            " and [p.domain for p in kept_formulas[:8]] == [p.domain for p in formulas()[:8]]"
            " and all(f.is_commutative for f in kept_formulas if isinstance(f, sp.Add))"
        ),
    ),
    "subclasses of dict": (
        """import collections
class Recent(collections.OrderedDict):
    def __init__(self, most=1): self.most = most
    def __setitem__(self, key, value):
        super().__setitem__(key, value)
        if len(self) > self.most: self.popitem(last=False)
class Summary(dict):
    def items(self): return [(key, '') for key in self]
class Mirror(dict):
    def __setitem__(self, key, value): vars(self)[key] = value
mirror = Mirror(); mirror[1] = 2
class Bunch(dict):
    def __init__(self): self.__dict__ = self
recent, summary, bunch = Recent(2), Summary(a=1), Bunch(); recent.update(a=1, b=2); bunch.a = 1""",
        (
            "list(recent) == ['a', 'b'] and summary['a'] == bunch.a == 1 and vars(bunch) is bunch"
            " and vars(mirror) == {1: 2}"
        ),
    ),
    "a singleton": (
        """class Only:
    one = None
    def __new__(cls):
        cls.one = cls.one or super().__new__(cls)
        return cls.one
only = Only(); only.a = 1""",
        "Only() is only and only.a == 1",
    ),
    "what __new__ makes and __getstate__ leaves out": (
        """class Fresh:
    def __new__(cls):
        made = super().__new__(cls); made.cache = {}
        return made
    def __getstate__(self): return None
fresh = Fresh()""",
        "fresh.cache == {}",
    ),
    "the namespace in a variable": ("spaces = [globals()]", "spaces[0] is globals()"),
    "the order of sys.path": (
        "sys.path.append('/last'); sys.path.insert(0, os.getcwd())",
        "(sys.path[0], sys.path[-2:]) == (os.getcwd(), [os.getcwd(), '/last'])",
    ),
    "absolute links": (
        "os.mkdir('d'); os.symlink(out / 'a', 'd/to-a'); os.symlink(os.getcwd(), 'to-top')",
        "Path('d/to-a').resolve() == out / 'a' and os.path.samefile('to-top', '.')",
    ),
    "functools": (
        """import functools
@functools.singledispatch
def kind(x): return 'any'
@kind.register
def _kind(x: int): return 'int'
class Lazy:
    @functools.cached_property
    def z(self): return []
    @functools.singledispatchmethod
    def of(self, x): return 'any'
    @of.register
    def _of(self, x: int): return 'int'
lazy = Lazy()""",
        (
            "lazy.z is lazy.z and [kind(1), kind(''), lazy.of(1), lazy.of(''), kind.__name__]"
            " == ['int', 'any', 'int', 'any', 'kind']"
        ),
    ),
    "hooks of classes": (
        """import abc
registry = {}
class Meta(abc.ABCMeta):
    made = []
    def __new__(meta, name, bases, names, **more):
        Meta.made.append(name)
        return super().__new__(meta, name, bases, names, **more)
    def __init__(kind, *_, **__): kind.count = len(Meta.made)
class Plugin(metaclass=Meta):
    children = []
    def __init_subclass__(kind, key):
        registry[key] = kind; Plugin.children.append(kind)
class Csv(Plugin, key='csv'): pass
registry = {'first': Csv} | registry; plugin = Csv()""",
        (
            "Meta('New', (Plugin,), {}, key='new').count == 3 and Csv.count == 2"
            " and Plugin.children == [type(plugin), registry['new']] and registry['csv'] is Csv"
        ),
    ),
    "exceptions": (
        """class Refused(Exception):
    def __init__(self, code, *, why): super().__init__(f'{code}: {why}'); self.code = code
refused, missing = Refused(4, why='no'), FileNotFoundError(2, 'gone', 'f')
group = ExceptionGroup('all', [refused])""",
        (
            "(str(refused), refused.code, missing.filename) == ('4: no', 4, 'f')"
            " and group.exceptions[0] is refused"
        ),
    ),
    "named NaNs": (
        "import math; nans, by_nan = [np.nan] * 3 + [math.nan], {np.nan: 1}",
        "nans[0] is nans[2] is np.nan and nans[3] is math.nan and by_nan.get(np.nan) == 1",
    ),
    "views": (
        """from numpy.lib.stride_tricks import sliding_window_view
bases = [np.zeros((4, 3), kind, order) for kind in ('i8', 'O', 'M8[s]') for order in 'CF']
bases.append(np.zeros((100_000, 3)))
def views_of(b):
    return [b[1:], b[::-1, ::2], b.T, b.ravel('K'), sliding_window_view(b, 2, 0),
            np.broadcast_to(b, (2, *b.shape))]
views = [views_of(b) for b in bases]""",
        """for b in bases: b[1, 2] = 9
all(
    v.flags.writeable == new.flags.writeable
    and np.shares_memory(v, b) and np.array_equal(v, new)
    for b, old in zip(bases, views) for v, new in zip(old, views_of(b), strict=True)
)""",
    ),
    "values whose constructors would change them again": (
        """import collections, datetime, decimal, fractions
class Cents(int):
    def __new__(c, euro): return super().__new__(c, round(euro * 100))
class Hashtag(str):
    def __new__(c, text): return super().__new__(c, '#' + text)
class Vec(tuple):
    def __new__(c, *parts): return super().__new__(c, parts)
class Doubled(set):
    def __init__(self, items): super().__init__(2 * n for n in items); self.size = len(self)
class Last(collections.deque):
    def __init__(self, size): super().__init__(range(9), size)
class Twice(list):
    def append(self, item): super().append(2 * item)
    def extend(self, items): super().extend(2 * n for n in items)
class Money(decimal.Decimal): unit = 'USD'
class Birthday(datetime.date): __slots__ = ('note',)
class Half(fractions.Fraction):
    def __new__(c, n): return super().__new__(c, n, 2)
money = Money('1.50'); money.unit = 'EUR'; day = Birthday(2020, 1, 2); day.note = [day]
own_values = [Cents(2.5), Hashtag('a'), Vec(1, 2), Doubled([1]), Last(2), Twice([1])]
own_values += [money, day, Half(3)]
own_reprs = repr(own_values)""",
        (
            "repr(own_values) == own_reprs and money.unit == 'EUR' and day.note[0] is day"
            " and own_values[3].size == 1 and type(own_values[0]) is Cents"
        ),
    ),
    "the only object of a module's class": (
        """open('sole.py', 'w').write('''class Only:
    one = None
    def __new__(c): c.one = c.one or super().__new__(c); return c.one
class Word(str):
    known = {}
    def __new__(c, text): return c.known.setdefault(text, super().__new__(c, text))
class Global:
    def __new__(c, *_):
        global it; it = globals().get('it') or super().__new__(c); return it
class Point:
    def __new__(c, x): return super().__new__(c)
class Loud(str):
    def __new__(c, text): return super().__new__(c, text + '!')''')
import sole; the_only, the_word, loud = sole.Only(), sole.Word('a'), sole.Loud('a')
the_global = sole.Global(); sole.Point.last = the_point = sole.Point(1)""",
        (
            "the_only is sole.Only() and the_word is sole.Word('a') and loud == 'a!'"
            " and the_global is sole.Global() and type(the_point) is sole.Point"
        ),
    ),
    "objects that are keys in each other": (
        """import dataclasses
@dataclasses.dataclass(unsafe_hash=True)
class Town:
    roads: dict = dataclasses.field(compare=False, repr=False)
    name: str = ''
towns = [Town({}, (name,) * 20) for name in 'abc']
for town in towns: town.roads.update({other: 1 for other in towns if other is not town})""",
        (
            "[sum(other in town.roads for other in towns) for town in towns] == [2, 2, 2]"
            " and list(vars(towns[0])) == ['roads', 'name']"
        ),
    ),
    "closures and objects of the session's own module": (
        """open('rates.py', 'w').write('''RATE = 1
def scaler(): return lambda n: n * RATE
class Named:
    known = {}
    def __new__(c, name=None): return c.known.setdefault(name, super().__new__(c))
    def __init__(self, name): self.name = name''')
import rates; scale = rates.scaler(); named = [rates.Named(name) for name in ('a', None, 'b')]""",
        (
            "rates.RATE = 5\nscale(1) == 5 and [each.name for each in named] == ['a', None, 'b']"
            " and named[1] is rates.Named(None)"
        ),
    ),
    "objects that answer to any name": (
        """class Fluent:
    def __getattr__(self, name): return lambda *_: self
class Forwarder:
    def __init__(self, to): self.to = to
    def __getattr__(self, name): return getattr(self.to, name)
class Lenient(dict):
    __getattr__ = dict.get
fluent, forwarder, lenient = Fluent(), Forwarder('a'), Lenient(k=1); fluent.n = lenient.n = 2""",
        "(vars(fluent), forwarder.upper(), lenient.k, lenient.n) == ({'n': 2}, 'A', 1, 2)",
    ),
    "aliases of types": (
        """import sys, typing
UserId = typing.NewType('UserId', int); Couple = list[UserId]
if sys.version_info >= (3, 12): exec('type Couple[T] = tuple[T, UserId]')
def first_of(pair: Couple) -> UserId: return UserId(pair[0])""",
        "first_of([1]) == 1 and first_of.__annotations__ == {'pair': Couple, 'return': UserId}",
    ),
    "what the pickles of libraries lose": (
        """import argparse, matplotlib.figure, PIL.Image
parser = argparse.ArgumentParser(); faint = PIL.Image.new('RGBA', (1, 1), (9, 8, 7, 99)).quantize(2)
heat = matplotlib.figure.Figure().gca().imshow([[1, 2]]); bar = heat.figure.colorbar(heat)""",
        (
            "heat.set_clim(0, 10)\nbar.ax.get_ylim() == (0, 10) and not vars(parser.parse_args([]))"
            " and faint.convert('RGBA').getpixel((0, 0))[3] == 99"
        ),
    ),
    "attributes of subclasses of libraries' classes": (
        """import numpy as np, pandas as pd, random
class Sales(pd.DataFrame): unit = 'USD'
class Masked(np.ma.MaskedArray): unit = 'USD'
class Dice(random.Random):
    def __init__(self, sides=6): super().__init__(1); self.sides = sides
sales, masked, dice = Sales({'a': [1]}), Masked([1, 2], [0, 1]), Dice(20); dice.random()
sales.unit = masked.unit = 'EUR'; state_of_dice = dice.getstate()""",
        (
            "(sales.unit, masked.unit, masked.sum(), dice.sides) == ('EUR', 'EUR', 1, 20)"
            " and dice.getstate() == state_of_dice"
        ),
    ),
    "slots behind a class's own code": (
        """class Price:
    __slots__ = ('cents', 'twice', '__dict__')
    def __setattr__(self, name, value): object.__setattr__(self, name, value * 100)
    def __getattr__(self, name): return self.cents * 2
class Raw:
    __slots__ = ('n',)
class Cooked(Raw):
    n = property(lambda self: Raw.n.__get__(self) + 1)
price, cooked = Price(), Cooked(); price.cents = price.tax = 2; Raw.n.__set__(cooked, 1)""",
        (
            "was = price.cents, price.tax, cooked.n; price.cents = 3\n"
            "(*was, price.twice) == (200, 200, 2, 600)"
        ),
    ),
    "the index of a frame": (
        (
            "import pandas as pd\n"
            "labelled = pd.DataFrame({'a': [1]}, ['x']); twin = labelled.copy()\n"
            "column = pd.Series([1], ['y']); axes = labelled.index, labelled.columns, column.index"
        ),
        (
            "for axis in axes: axis.name = 'n'\n"
            "[o.name for o in (*labelled.axes, column.index, twin.index)] == ['n', 'n', 'n', None]"
        ),
    ),
    "loggers and contexts": (
        "import decimal, logging\nlogger, precision = logging.getLogger('l'), decimal.getcontext()",
        "logger is logging.getLogger('l')",
    ),
    "the order of subclasses, a path's attribute and a callback": (
        """best = None
import matplotlib.figure, pathlib
class Root: pass
class Early(Root): pass
class Late(Root): pass
class Marked(pathlib.PosixPath): pass
best = Late(); marked = Marked('x'); marked.tag = 1
left = matplotlib.figure.Figure().gca(); right = left.twinx()
left.callbacks.connect('ylim_changed', lambda _: right.set_ylim(0, 99));""",
        (
            "left.set_ylim(0, 5); order = list(globals())\n"
            "(Root.__subclasses__(), marked.tag, right.get_ylim()) == ([Early, Late], 1, (0, 99))"
            " and order.index('best') < order.index('Root')"
        ),
    ),
    "futures": ("from __future__ import annotations", "True\nunknown: Nope = 1\nTrue"),
}
DAMAGED = """
class Bad:
    def __reduce__(self): return int, ('x',)
bad = [Bad()]; numbers = (n for n in [1])
"""


@pytest.fixture(scope="module", params=["", DAMAGED], ids=["whole", "salvaged"])
def woken(request):
    with notebook(LANDLOCK) as first, notebook(LANDLOCK) as second:
        for code in (*(before for before, _ in CASES.values()), request.param):
            first.value(code)
        first.save()
        second.chunks, second.checkpoint = first.chunks, first.checkpoint
        second.lane.socket.settimeout(5 * PATIENCE)  # this one call imports all the libraries
        second.news, second.is_damaged = second.run("1"), bool(request.param)
        yield second


@pytest.mark.parametrize("case", CASES)
def test_variables_behave_as_before(woken, case):
    assert woken.value(CASES[case][1]) is True


def test_notes_tell_what_has_changed_and_why(woken):
    notes = " ".join(woken.news.notes)
    assert woken.news.not_kept == (["numbers", "bad"] if woken.is_damaged else []), notes
    assert f"folder is now {woken.files.resolve()}." in notes
    assert "as a new import makes them: environ, path, stdout, table." in notes
    assert "Set these up again: logger, precision." in notes
    assert ("numbers (TypeError: cannot pickle 'generator'" in notes) == woken.is_damaged
    assert ("bad (ValueError: invalid literal" in notes) == woken.is_damaged
