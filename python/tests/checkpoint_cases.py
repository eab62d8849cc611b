"""What checkpoints keep. test_checkpoint_cases.py runs each row of docs/reference/checkpoints.md.

Run this file as a script to write that page.
"""

from pathlib import Path
from typing import NamedTuple

PAGE = Path(__file__).parents[2] / "docs" / "reference" / "checkpoints.md"


class Kept(NamedTuple):
    value: str
    outcome: str
    before: str
    """Code that binds x."""
    after: str
    """An expression that is true in the next worker."""


class Refused(NamedTuple):
    value: str
    before: str


class Change(NamedTuple):
    change: str
    outcome: str
    old: str
    new: str
    after: str | None
    """An expression about the old object x; None if the checkpoint is refused."""


ADAPTER = """
import collections, dataclasses, enum, functools, mmap, random, socket, sqlite3, sys, tempfile
import threading, types, typing, weakref
import msgspec, numpy as np, pandas as pd, pydantic, sympy
from snakepit import Adapter, Context, tool

MISSING = object()
COUNTS = {"calls": 0}

@dataclasses.dataclass
class Point:
    n: int
class Failure(Exception):
    def __init__(self, code, text):
        super().__init__(text)
        self.code = code
class Doubling(dict):
    def __setitem__(self, key, value):
        super().__setitem__(key, 2 * value)
class Node:
    def __init__(self, name): self.name, self.neighbours = name, set()
    def __hash__(self): return hash(self.name)
def helper(): pass
def local_class():
    class Local: pass
    return Local
def closure(n):
    return lambda: (n, COUNTS["calls"])
def local_enum():
    class Lists(list, enum.Enum):
        A = [1]
    return Lists
def local_with_metaclass():
    class Meta(type):
        def __init__(cls, *args): pass
    class Local(metaclass=Meta): pass
    return Local
def local_with_hook():
    class Base:
        def __init_subclass__(cls): pass
    class Local(Base): pass
    return Local

class Cases(Adapter):
    @tool
    def put(self, ctx: Context, key: str, code: str):
        names = {"adapter": self}
        exec(code, globals(), names)
        try:
            ctx.session.memory[key] = names["x"]
        except TypeError as e:
            return str(e)

    @tool
    def run(self, ctx: Context, key: str, code: str):
        try:
            memory = ctx.session.memory
        except Exception as e:
            return f"refused: {e}"
        return bool(eval(code, globals(), {"x": memory[key], "adapter": self}))
"""

MEMORY_KEEPS = [
    Kept(
        "plain values, arrays and data frames",
        "They are equal to what was stored.",
        "x = [{'a': (1, b'b')}, np.arange(3), pd.DataFrame({'a': [1]})]",
        "x[0] == {'a': (1, b'b')} and x[1].sum() == 3 and x[2].a[0] == 1",
    ),
    Kept(
        "an object that several values share",
        "It stays shared.",
        "one = []; x = [one, one]",
        "x[0] is x[1]",
    ),
    Kept(
        "an object that hashes by value and is a key in a cycle, such as a node of a graph",
        "It's restored if its class has no pickling hooks, and its hash uses only small "
        "attributes outside the cycle.",
        "x, b = Node('a'), Node('b'); x.neighbours.add(b); b.neighbours.add(x)",
        "x in x.neighbours.pop().neighbours",
    ),
    Kept(
        "a class or a function from the top level of a module",
        "It comes back as itself, so `isinstance` and `==` work.",
        "x = [Point(1), helper]",
        "x[0] == Point(1) and x[1] is helper",
    ),
    Kept(
        "a local class",
        "It's a new class, which no other session shares.",
        "x = local_class()()",
        "type(x).__name__ == 'Local' and type(x) is not local_class()",
    ),
    Kept(
        "a lambda or a closure",
        "It has its old code, and its own copies of the globals that it uses.",
        "COUNTS['calls'] = 5; x = closure(1)",
        "x() == (1, 5) and COUNTS['calls'] == 0",
    ),
    Kept(
        "a dict in which `exec` has defined functions",
        "The functions still have that dict as their globals.",
        "x = {}; exec('n = 1\\ndef f(): return n', x)",
        "x.update(n=2) or x['f']() == 2",
    ),
    Kept(
        "a function under `functools.cache`",
        "Its cache is empty.",
        "x = functools.cache(closure(1)); x()",
        "x.cache_info().currsize == 0",
    ),
    Kept("a module", "It's imported again by its name.", "x = random", "x is random"),
    Kept(
        "an object that a module holds, or a method of one",
        "It's a copy. So `random.seed` no longer seeds a stored `random.random`.",
        "x = [COUNTS, random.random]",
        "x[0] is not COUNTS and x[1].__self__ is not random.random.__self__",
    ),
    Kept(
        "the adapter, or a module's marker such as `MISSING = object()`",
        "It's that of the next worker, so new code must keep the marker's name.",
        "x = [adapter, MISSING]",
        "x[0] is adapter and x[1] is MISSING",
    ),
    Kept(
        "an exception",
        "It has its arguments and attributes, but no traceback and no cause.",
        "try: raise Failure(7, 'no') from KeyError()\nexcept Failure as e: x = e",
        "(x.code, x.args, x.__traceback__, x.__cause__) == (7, ('no',), None, None)",
    ),
    Kept(
        "a subclass of `dict`",
        "It gets its items back without its own `__setitem__`.",
        "x = Doubling(); x['a'] = 1",
        "type(x) is Doubling and x == {'a': 2}",
    ),
    Kept(
        "a view such as `d.keys()`",
        "It goes on showing its dict.",
        "d = {}; x = [d, d.keys()]",
        "x[0].update(a=1) or list(x[1]) == ['a']",
    ),
    Kept(
        "arrays of numpy that share bytes, such as an array and its slice",
        "They go on sharing them, and what lies between their items is stored too.",
        "a = np.zeros((4, 4)); big = np.zeros(1 << 20)\n"
        "x = [a, a[::-1, 1], np.broadcast_to(a[0], (2, 4)), big[:3], big[1:4]]",
        "x[0].fill(1) or x[3].fill(2) or [x[1].sum(), x[2].sum(), x[4].sum()] == [4, 8, 4]"
        " and not x[2].flags.writeable and x[3].base.nbytes == 32",
    ),
    Kept(
        "an array over a `bytearray`",
        "It goes on sharing those bytes, and all of them are stored. So `copy()` a small part.",
        "b = bytearray(4); x = [b, np.frombuffer(b, 'u1')]",
        "x[1].fill(1) or all(x[0])",
    ),
    Kept(
        "a read-only view of a frame or a tensor, or an object's `vars()`",
        "It's a copy.",
        "s = pd.Series([0.0]); v = s.to_numpy().view(); v.flags.writeable = False; p = Point(1)\n"
        "x = [s, v, p, vars(p)]",
        "not np.shares_memory(x[0].to_numpy(), x[1]) and vars(x[2]) is not x[3]",
    ),
    Kept(
        "an `np.memmap` whose writes reach no named file, as with the modes `r` and `c`",
        "It's a copy.",
        "x = np.memmap(tempfile.TemporaryFile(), shape=1)",
        "x.filename is None",
    ),
    Kept(
        "a long chain or a large graph of objects",
        "It's restored. From a few hundred links on, each checkpoint takes several times as long.",
        "x = None\nfor _ in range(5000): x = [x]",
        "functools.reduce(lambda link, _: link[0], range(5000), x) is None",
    ),
    Kept(
        "a large array",
        "It doesn't own its buffer, so `resize` in place raises. A read-only one stays so.",
        "x = [np.zeros(1 << 17), np.zeros(1 << 17)]; x[1].flags.writeable = False",
        "not x[0].flags.owndata and x[0].flags.writeable and not x[1].flags.writeable",
    ),
    Kept(
        "an expression of sympy",
        "It's as it was written.",
        "x = sympy.Mul(2, sympy.Symbol('n') + 1, evaluate=False)",
        "str(x) == '2*(n + 1)'",
    ),
]

MEMORY_REFUSES = [
    Refused("a generator", "x = (n for n in [1])"),
    Refused("a lock", "x = threading.Lock()"),
    Refused("an open file", "x = open(sys.executable, 'rb')"),
    Refused("a temporary folder", "x = tempfile.TemporaryDirectory()"),
    Refused("a socket", "x = socket.socket(socket.AF_UNIX)"),
    Refused("a database connection", "x = sqlite3.connect(':memory:')"),
    Refused("a `memoryview`", "x = memoryview(b'a')"),
    Refused("a weak reference", "x = weakref.ref(Point)"),
    Refused("a module that a call has made", "x = types.ModuleType('made')"),
    Refused("a local enum that derives from `list`", "x = local_enum()"),
    Refused("a local class whose metaclass has your `__init__`", "x = local_with_metaclass()"),
    Refused("a local class for which your `__init_subclass__` runs", "x = local_with_hook()"),
]

FIELDS = "\n    owner: str\n    balance: int"
PLAIN = "@dataclasses.dataclass\nclass Account:" + FIELDS
TUPLE = "class Account(typing.NamedTuple):" + FIELDS
REFUSED = "The checkpoint is refused."
CHANGES = [
    Change(
        "has its fields in another order",
        "Each field keeps its value.",
        TUPLE,
        "class Account(typing.NamedTuple):\n    balance: int\n    owner: str",
        "x == (100, 'ann')",
    ),
    Change(
        "has gained a field with a default",
        "Old objects get the default. No validator or `__post_init__` runs.",
        PLAIN,
        PLAIN + "\n    tags: list = dataclasses.field(default_factory=list)"
        "\n    def __post_init__(self): self.balance = 0",
        "(x.tags, x.balance) == ([], 100)",
    ),
    Change("has gained a field without a default", REFUSED, PLAIN, PLAIN + "\n    fee: int", None),
    Change(
        "has gained an entry in `__slots__`",
        REFUSED,
        "class Account:\n    __slots__ = ('owner', 'balance')\n"
        "    def __init__(self, owner, balance): self.owner = owner",
        "class Account:\n    __slots__ = ('owner', 'balance', 'fee')",
        None,
    ),
    Change("has renamed a field", REFUSED, PLAIN, PLAIN.replace("balance", "cents"), None),
    Change(
        "has lost a field",
        "Old objects keep the field as an attribute.",
        PLAIN,
        PLAIN.removesuffix("\n    balance: int"),
        "x.balance == 100",
    ),
    Change(
        "is a named tuple that has lost a field",
        REFUSED,
        TUPLE,
        TUPLE.removesuffix("\n    balance: int"),
        None,
    ),
    Change(
        "has become another kind of class, such as a pydantic model",
        REFUSED,
        PLAIN,
        "class Account(pydantic.BaseModel):" + FIELDS,
        None,
    ),
    Change("has another name", REFUSED, PLAIN, PLAIN.replace("Account", "Ledger"), None),
]

# All cells run in one session, so each has names of its own.
FIRST_CELL = """
import decimal, functools, logging, math, os, pathlib, random, socket, sqlite3, tempfile, threading
import numpy as np, pandas as pd, PIL.Image, polars as pl
"""
INTERPRETER_KEEPS = [
    Kept(
        "whatever can be pickled",
        "It comes back, and objects that variables share stay shared.",
        "frame = pd.DataFrame({'a': [1]}); frames = [frame]",
        "frames[0] is frame and frame.a.tolist() == [1]",
    ),
    Kept(
        "the functions, lambdas and classes of cells",
        "Their globals are the live variables.",
        "rate = 1\ndef scaled(): return rate",
        "(rate := 2) == scaled()",
    ),
    Kept(
        "an object of a cell's class",
        "Its `__new__` and `__init__` don't run again.",
        "class Counted:\n  made = 0\n  def __init__(self): Counted.made += 1\ncounted = Counted()",
        "type(counted) is Counted and Counted.made == 1",
    ),
    Kept(
        "files, the working folder, and additions to `sys.path`",
        "They are kept.",
        "import sys; os.mkdir('sub'); os.chdir('sub'); sys.path.append('lib')",
        "os.getcwd().endswith('sub') and any(entry.endswith('lib') for entry in sys.path)",
    ),
    Kept(
        "a module from the session's folder",
        "It's imported again, from its file as that is then.",
        "own = pathlib.Path('../mine.py'); own.write_text('n = 1')\n"
        "import mine; own.write_text('n = 22')",
        "mine.n == 22",
    ),
    Kept(
        "seeds, options, styles, filters of warnings and `os.environ`",
        "Those of [one table](python.md#settings-that-survive-a-sleep) are kept.",
        "pd.options.display.max_rows = 3; os.environ['MINE'] = '1'",
        "pd.options.display.max_rows == 3 and os.environ['MINE'] == '1'",
    ),
    Kept(
        "whatever else modules hold, such as log levels and the context of `decimal`",
        "It's as after a new import.",
        "logging.getLogger('a').setLevel(10); decimal.getcontext().prec = 3",
        "logging.getLogger('a').level == 0 and decimal.getcontext().prec == 28",
    ),
    Kept(
        "an object of a module, as after `from sys import argv`",
        "It's the module's object again, without the cells' changes.",
        "from sys import argv; argv.append('mine')",
        "argv is __import__('sys').argv and 'mine' not in argv",
    ),
    Kept(
        "a function under `functools.cache`",
        "Its cache is empty.",
        "cached = functools.cache(lambda: 1); cached()",
        "cached.cache_info().currsize == 0",
    ),
    Kept(
        "an absolute path in the session's folder, as a `Path` or a string",
        "It follows the folder. A path inside a longer text doesn't.",
        "paths = [pathlib.Path.cwd(), os.getcwd(), 'in ' + os.getcwd()]",
        "str(paths[0]) == paths[1] == os.getcwd() and os.getcwd() not in paths[2]",
    ),
    Kept(
        "an `np.memmap`",
        'It maps its file again. With `mode="c"` it\'s a copy.',
        "mapped = np.memmap('m', mode='w+', shape=1); private = np.memmap('m', mode='c')",
        "mapped.fill(7) or pathlib.Path('m').read_bytes() == bytes([7]) and int(private[0]) == 0",
    ),
    Kept(
        "a view of an array, such as a slice",
        "It's a view of the same base, which is stored whole. So `copy()` a small part.",
        "base = np.zeros(4); part = base[1:]",
        "np.shares_memory(base, part)",
    ),
    Kept(
        "a view of a masked array, or arrays over one `bytearray`",
        "They are copies.",
        "masked = np.ma.zeros(4); piece = masked[1:]\n"
        "raw = bytearray(8); over = np.frombuffer(raw)",
        "not np.shares_memory(masked, piece) and not np.shares_memory(over, np.frombuffer(raw))",
    ),
    Kept(
        "a frame of pandas over an array",
        "It no longer shares its values with that array.",
        "values = np.zeros((2, 2)); wrapped = pd.DataFrame(values, copy=False)",
        "not np.shares_memory(values, wrapped.to_numpy())",
    ),
    Kept(
        "a read-only array",
        "It stays read-only.",
        "fixed = np.zeros(2); fixed.flags.writeable = False",
        "not fixed.flags.writeable",
    ),
    Kept(
        "`np.nan` and `math.nan`",
        "They stay the same objects. Any other NaN becomes a new one in each place.",
        "other = float('nan'); nans = [np.nan, math.nan, other]",
        "nans[0] is np.nan and nans[1] is math.nan and nans[2] is not other",
    ),
    Kept(
        "an attribute that a cell has set on a library's object",
        "It's kept, although the library's own pickle leaves it out.",
        "photo = PIL.Image.new('L', (1, 1)); photo.title = 'p'",
        "photo.title == 'p'",
    ),
    Kept(
        "a file in the temporary folder",
        "It's gone.",
        "pathlib.Path(tempfile.gettempdir(), 'scratch').touch()",
        "not pathlib.Path(tempfile.gettempdir(), 'scratch').exists()",
    ),
]

INTERPRETER_REFUSES = [
    Refused("a generator", "x = (n for n in [1])"),
    Refused("an open file", "x = open('opened', 'w')"),
    Refused("a lock", "x = threading.Lock()"),
    Refused("a socket", "x = socket.socketpair()"),
    Refused("a database connection", "x = sqlite3.connect(':memory:')"),
    Refused("a thread", "x = threading.Thread(target=int); x.start(); x.join()"),
    Refused("a lazy frame of polars over data in memory", "x = pl.LazyFrame({'a': [1]})"),
    Refused(
        "an object of a cell's subclass of a numpy scalar",
        "class Metres(np.float64): pass\nx = Metres(1)",
    ),
    Refused(
        "an object whose pickling hook writes to the session's files",
        "class Flushes:\n  def __getstate__(self): open('flushed', 'w')\nx = Flushes()",
    ),
    Refused(
        "an object that raises when it's unpickled",
        "class Bad:\n  def __reduce__(self): return int, ('x',)\nx = Bad()",
    ),
    Refused("a variable that holds any of these", "x = {'inner': [threading.Lock()]}"),
]


def table(head, cases):
    rows = [head, ("---", "---"), *cases]
    return "\n".join(f"| {row[0]} | {row[1]} |" for row in rows)


def listed(cases):
    return "\n".join(f"- {case.value}" for case in cases)


def page():
    return f"""# What a checkpoint keeps

<!-- Generated from the cases of python/tests/checkpoint_cases.py. Don't edit. -->

A test runs each row: it stores the value, and looks at it in another worker.

## The memory of a session

These are values in [`ctx.session.memory`](../sessions.md#memory).

{table(("value", "after a restore"), MEMORY_KEEPS)}

Assigning one of these raises a `TypeError` that names the key:

{listed(MEMORY_REFUSES)}

The assignment also unpickles a copy, and raises that error if this fails. The copy
ends after about 64 KiB of objects or 16 MiB of large texts and bytes. It also ends at the first
array, data frame or tensor, at the adapter, and at an object with its own `__del__` or `__new__`.

Between two checkpoints, 16 assignments are tried, and after these only types
that are known to fail. A value that replaces one of the same type isn't tried, and neither is a
change in place.

Tensors keep their gradients, and go on sharing their storages.

Some objects can't go on sharing their bytes after a restore. If you can write to both of them, the
checkpoint fails, and its error names both keys. Store a `copy()` of one of them instead:

- an array, and a data frame or a tensor over the same bytes
- an array of objects and its slice, or the same for an array whose class has its own pickling hooks
- an array and the file that it writes to, as for an `np.memmap` with the mode `r+`

## Classes that new code has changed

[`on_memory_migrate`](../sessions.md#new-code-and-old-checkpoints) can load a refused checkpoint.
The rows about fields hold for classes that declare them: dataclasses, named tuples, classes with
`__slots__`, and the classes of pydantic, attrs and msgspec.

{table(("the class", "after a restore"), CHANGES)}

## The interpreter

These are variables and files of [`builtin:interpreter`](../interpreter.md).

{table(("value", "after a restore"), INTERPRETER_KEEPS)}

These stay usable until the session is restored. Then they are gone, and `not_kept` names them:

{listed(INTERPRETER_REFUSES)}
"""


if __name__ == "__main__":
    PAGE.write_text(page(), encoding="utf-8")
