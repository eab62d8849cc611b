"""Code that a checkpoint holds by value, and what is true of it before and after."""

ENUMS = """
import dataclasses, datetime, decimal, enum

class Plan(enum.Enum):
    PRO = "pro", 20
    BEST = "pro", 20
    def __init__(self, _name, price):
        self.price = price
    @property
    def yearly(self):
        return 12 * self.price
Plan.PRO.cheaper = Plan.PRO

class Labelled(bytes, enum.Enum):
    def __new__(cls, number, label):
        member = bytes.__new__(cls, [number])
        member._value_, member.label = number, label
        return member
class Axis(Labelled):
    X = 3, "across"

@dataclasses.dataclass
class Body:
    legs: int
class Animal(Body, enum.Enum):
    DOG = 4

class Mode(enum.IntFlag, boundary=enum.STRICT):
    W = 2
    R = 1
    NONE = 0
    RW = 3
    X = 4

class ByName(enum.Enum):
    @staticmethod
    def _generate_next_value_(name, *_):
        return name.lower()

class Day(datetime.date, enum.Enum):
    NEW = 2020, 1, 1
class Rate(decimal.Decimal, enum.Enum):
    LOW = "0.07"
class Part:
    __slots__ = ("half",)
    def __init__(self, half):
        self.half = half
class Share(Part, enum.Enum):
    HALF = 0.5
class Pair(tuple, enum.Enum):
    ONE = 1, 2
class Word(enum.StrEnum):
    HI = enum.auto()
    name = "n"

class Spelled(enum.Enum):
    def __new__(cls, *values):
        member = object.__new__(cls)
        member._value_ = values[0]
        cls._value2member_map_.update(dict.fromkeys(values[1:], member))
        return member
    A = "a", "alpha"

class Ranked(enum.Enum):
    LOW = 1, 10
    def __init__(self, _number, rank):
        self.rank = rank
    def __hash__(self):
        return self.rank
Ranked.NEXT = {Ranked.LOW: 2}

by_member = {Plan.PRO: Axis.X, Word.HI: Mode.R | Mode.X}
"""

TRUE_OF_ENUMS = [
    "Plan.BEST is Plan.PRO is Plan(('pro', 20)) is Plan.PRO.cheaper",
    "(Plan.PRO.yearly, list(Plan), list(Plan.__members__)) == (240, [Plan.PRO], ['PRO', 'BEST'])",
    "(bytes(Axis.X), Axis.X.value, Axis(3).label) == (bytes([3]), 3, 'across')",
    "Labelled('Later', {'Y': (1, 'up')}).Y.label == 'up'",
    "Animal.DOG.legs == Animal.DOG.value.legs == 4",
    "Mode.R | Mode.W is Mode.RW",
    "(list(Mode.RW), ~Mode.RW, Mode._boundary_) == ([Mode.W, Mode.R], Mode.X, enum.STRICT)",
    "ByName('Later', ['UP']).UP.value == 'up'",
    "(Day.NEW.year, str(Rate.LOW * 100), Share.HALF.half * 4, Pair.ONE[1]) == (2020, '7.00', 2, 2)",
    "(f'{Word.HI}', Word.HI.name, Word['name'].value) == ('hi', 'HI', 'n')",
    "Spelled('alpha') is Spelled('a') is Spelled.A",
    "Ranked.NEXT[Ranked.LOW] == 2",
    "by_member == {Plan.PRO: Axis.X, 'hi': Mode(5)}",
]

BUILT = """
import collections, functools, re, threading
from numpy import sqrt

SUFFIXES = {"ltd": ["limited"]}
def tidy(text):
    return Spelling(text).plain()
class Spelling:
    def __init__(self, text):
        self.text = re.sub(" +", " ", text)
    def plain(self):
        return self.text.lower().replace(SUFFIXES["ltd"][0], "ltd")
def ascii(_value):
    return 7

class Firm:
    SALT = 3
    def __init__(self, name):
        self.name = name
    @property
    def key(self):
        return tidy(self.name), ascii(self), self.SALT
    def __hash__(self):
        return hash(self.key)
    def __eq__(self, other):
        return self.key == other.key
class Branch(Firm):
    pass
Firm.KNOWN = {Firm("A Limited")}
firms = {Branch("B  Ltd")}

def logged(function):
    def wrapper(text):
        return function(text)
    return wrapper
@logged
def unspaced(text):
    return GAP.sub("", text)
@functools.cache
def lower(text):
    return text.lower() + TAIL
def last(text):
    return text[-WIDTH:]
GAP, TAIL, WIDTH, STEPS = re.compile(" "), "!", 3, {"cut": [last]}
class Tag:
    def __init__(self, text):
        self.text = text
    def __hash__(self):
        return hash(STEPS["cut"][0](lower(unspaced(self.text)))) + int(sqrt(4))
    def __eq__(self, other):
        return hash(self) == hash(other)
tags = {Tag("A B")}

class Guarded:
    def __getstate__(self):
        return {"n": 1}
    def __setstate__(self, state):
        self.lock = threading.Lock()
class Matcher:
    def __init__(self, text):
        self.text, self.pattern = text, re.compile(text)
    def __reduce__(self):
        return Matcher, (self.text,)
guarded, matcher = Guarded(), Matcher("a+")

class Spot(collections.namedtuple("Spot", "x y")):
    __slots__ = ()
class Late:
    @functools.cached_property
    def rows(self):
        return []
@functools.lru_cache(maxsize=50)
def fib(n):
    return n if n < 2 else fib(n - 1) + fib(n - 2)
fib.unit = "pairs"
@functools.singledispatch
def word(_value):
    return "any"
word.register(int, lambda _: "int")
spot, late, nameless = Spot(1, 2), Late(), functools.cache(functools.partial(max, 1))
"""

TRUE_OF_BUILT = [
    "Firm('a ltd') in Firm.KNOWN and Branch('b limited') in firms",
    "Tag('ab') in tags",
    "guarded.lock.acquire() and matcher.pattern.fullmatch('aa') is not None",
    "spot.y == 2 and not hasattr(spot, '__dict__') and late.rows is late.rows",
    "(fib(40), fib.cache_info().maxsize, fib.unit) == (102334155, 50, 'pairs')",
    "(word(1), word(''), word.__name__, nameless(2)) == ('int', 'any', 'word', 2)",
]
