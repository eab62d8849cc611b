"""Enums that a checkpoint holds by value, and what is true of them before and after it."""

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
    "by_member == {Plan.PRO: Axis.X, 'hi': Mode(5)}",
]
