"""Type hints, as tools' signatures have them: the check of values, and JSON Schemas.

An argument that is already an instance of the hint's class is passed on as it is. Otherwise callers
send the following. proto/VALUES.md has the exact forms, also those in JSON.

- Numbers, ``str``, ``bool``, ``bytes``, ``None``, ``Decimal``, ``UUID``, dates and times: the value
  or its JSON form. An ``int`` takes 21.0, but refuses 21.5 and "21". ``io.BytesIO`` takes bytes.
- ``list``, ``tuple``, ``set``, ``dict``, and their relatives in ``collections``: a list or a map.
- Dataclasses, attrs classes, ``TypedDict``, ``msgspec.Struct`` and pydantic models: a map of the
  fields. A ``NamedTuple`` also takes a list. An unknown key or a field with ``init=False`` is
  refused, at any depth, unless pydantic's ``extra`` or a ``TypedDict``'s ``extra_items`` decides.
  An ``__init__`` that you wrote may not run, so use ``__post_init__``.
- Enums and ``Literal``: one of the values.
- ``Path``, ``re.Pattern``, ``ZoneInfo``, ``Fraction``, the classes of ``ipaddress``, and any class
  with ``__eq__`` whose constructor takes a single ``str``: text.
- ``np.ndarray``, ``NDArray[np.float64]``, ``ArrayLike``: nested lists or an array. Both get the
  hint's dtype. Floats round, but an overflow, or a fraction for an integer, is an error.
- ``torch.Tensor``: the same. The tool gets a writable tensor on the CPU. Without a dtype in the
  hint, lists become float32, int64 or bool, so write ``torch.FloatTensor`` for floats.
- ``PIL.Image.Image``: the content of an image file, or an array of pixels. The image is turned
  upright by its EXIF data, and a palette or CMYK becomes RGB or RGBA.
- scipy's sparse matrices: a map of ``shape``, ``coords`` and ``data``, or a dense array.
- Data frames of pandas and polars: columns as in ``{"a": [1, 2]}``, columns with row labels, rows
  as in ``[{"a": 1}]``, or a map of ``columns``, ``index`` and ``data``. In JSON, a column of dates
  stays text. A series takes a list or a map. Labels that are all texts of integers become integers.
- ``A | B``: a value that fits either. It keeps a type that it has, and otherwise gets the first
  that fits. Among classes with fields, the one whose fields it fills best wins, as in pydantic.
- A ``TypeVar``: a value of its bound. ``Any`` or a protocol: any value.
- ``**options: Unpack[Options]``: each key of the ``TypedDict`` as an argument of its own.

A tool can't be called if it requires a value that can't travel, such as a socket, or has FastAPI's
``Depends``. The other tools still work, and the log and ``snakepit doctor`` name that tool.

pydantic's ``Field`` works as a default and inside ``Annotated``, with its default, factory,
aliases, bounds and ``strict``. So do FastAPI's ``Query`` and ``Body``, while ``Header`` and
``Cookie`` keep the worker from starting. As in FastAPI, the default ``...`` makes a parameter
required. A parameter's description comes from the hint, or from a docstring in the style of Google,
numpy or Sphinx.

Each call gets its own copy of the data in a default: lists, dicts, sets and their like, records
with fields, arrays, frames, and objects of your own classes that hold only data. Make data that
calls are to share a ``@resource``. Other objects are shared, also inside such data:

- a library's object, such as a logger, a lock, a connection or a generator of random numbers;
- an object of yours that holds one of those other than a logger, has over 10,000 values, can be
  called, or defines ``__new__`` or ``__del__``;
- an object of your plain class that is a global or a global's attribute, as in ``db=DB`` or
  ``db=app.db``, or that has no attributes;
- a read-only or memory-mapped array.

In a pydantic model, write ``Field(default_factory=Cart)``. The default ``Cart()`` keeps the worker
from starting, since pydantic would share it.

``Annotated`` takes ``msgspec.Meta``, the classes of ``annotated_types``, and pydantic's constraints
and validators. Each parameter is checked by itself, so a validator's ``info`` has no ``data``. A
constraint on a union applies only to the types that it can test, and a bound on an array to each
item. A constraint that can't be applied keeps the worker from starting. pydantic doesn't know
``Meta`` or ``Timezone``, so they can only stand before an ``AfterValidator``, and test its input.
Beside other validators, write ``Field`` or ``AwareDatetime``.

A ``Field``'s default is checked only with ``validate_default``, and its factory may take the
earlier arguments as a dict. With ``strict``, also in a model, an ``int`` refuses 21.0 and a
``timedelta`` refuses a number, but JSON forms such as the text of a date still fit.

If pydantic's engine can't compile a pattern, as with a look-ahead, Python's ``re`` runs all
patterns of that hint. There ``$`` also matches before a final newline, and ``[[:alpha:]]`` is no
class.

A validator that runs before a field's type, such as a ``BeforeValidator``, gets the value as it was
sent. For bytes in JSON that is their base64. The SDK needs pydantic 2.11 or newer, if you use it.

Hints may be postponed or in quotes. An import under ``if TYPE_CHECKING:`` is run when the adapter
starts; if it fails, that part of the hint takes any value. A name that is defined nowhere keeps the
worker from starting, unless it's in the return hint. There either fails each call whose result has
fields.
"""

# A hint becomes a tree of nodes, which describes it. A compiler makes a schema of pydantic-core of
# that tree, and the core hands back to the leaves only what it doesn't know.

from snakepit._tools.hints.classes import Impossible
from snakepit._tools.hints.copies import copier_of
from snakepit._tools.hints.declarations import MISSING, Declaration, declared
from snakepit._tools.hints.docstrings import descriptions
from snakepit._tools.hints.factories import has_factory
from snakepit._tools.hints.models import checked_again
from snakepit._tools.hints.node import (
    NOTHING,
    Definitions,
    HintError,
    Misfit,
    Node,
    reaches_user_code,
)
from snakepit._tools.hints.parts import bare, has_items
from snakepit._tools.hints.reader import Reader, unaliased
from snakepit._tools.hints.records import describe

__all__ = [
    "MISSING",
    "NOTHING",
    "Declaration",
    "Definitions",
    "HintError",
    "Impossible",
    "Misfit",
    "Node",
    "Reader",
    "bare",
    "checked_again",
    "copier_of",
    "declared",
    "describe",
    "descriptions",
    "has_factory",
    "has_items",
    "reaches_user_code",
    "unaliased",
]
