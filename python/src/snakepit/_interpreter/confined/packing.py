"""Pickles all variables together, so that they go on sharing objects, and unpickles them.

A variable that fails either way is left out and named.

Such a variable stays usable until the session is restored. Unlike a key of ``session.memory``, it
fails no ``sync`` call.
"""

from __future__ import annotations

import contextlib
import gc
import importlib
import io
import pickle
import time
from dataclasses import dataclass, field
from functools import partial
from operator import itemgetter
from typing import TYPE_CHECKING, Any, Final

import msgspec
from typing_extensions import override

from snakepit._interpreter.confined import caveats, extras, homes, reducers, seeds, settings
from snakepit._interpreter.confined.blame import FATAL
from snakepit._interpreter.confined.workspace import Surroundings  # noqa: TC001  for msgspec
from snakepit._interpreter.messages import News
from snakepit._interpreter.plain import cut
from snakepit._sessions.memory import image, picklers
from snakepit._sessions.memory.layout import MAX_CHUNK, MIN_PART
from snakepit._sessions.memory.memory import Memory
from snakepit._sessions.memory.pieces import PieceReader
from snakepit._sessions.pickling import failures
from snakepit._sessions.pickling.salvage import Salvage

if TYPE_CHECKING:
    from collections.abc import Callable

    from snakepit._interpreter.confined.blame import Blame
    from snakepit._interpreter.confined.homes import Finder
    from snakepit._interpreter.confined.reimports import Reimports
    from snakepit._interpreter.confined.workspace import Workspace

# An import may take so many times as long as another step.
_IMPORT_STALLS: Final = 3
# The steps after the pickle. Those of the variables count from 1.
_SEARCH: Final = -1
_WEIGHING: Final = -2
# That of a setting: after those of any imports, and after these two.
_FIRST_SETTING: Final = -(1 << 20)
_FILES: Final = (
    io.TextIOWrapper,
    io.BufferedReader,
    io.BufferedWriter,
    io.BufferedRandom,
    io.FileIO,
)
_GIVEN_UP: Final = "too many variables crash or hang when they are loaded"


class _Header(msgspec.Struct):
    news: News
    names: list[str]
    surroundings: Surroundings
    settings: list[tuple[str, str, bytes]] | None = None
    """Each has a key's two parts and a pickle. Earlier releases write none, and skip them."""
    unseeded: list[str] = []
    """The random generators that another session, which is a copy, seeds anew."""
    session: str = ""


@dataclass(slots=True)
class Packed:
    """A workspace as bytes. The buffers are views of the variables' arrays."""

    header: Any = b""
    pieces: list[Any] = field(default_factory=list)
    """Together they are the pickle."""
    buffers: list[Any] = field(default_factory=list)
    is_partial: bool = False
    """It lacks a variable that is of use."""
    has_lost_packer: bool = False
    """An earlier attempt has died."""
    largest: tuple[str, int] = ("", 0)
    """The variable with the largest pickle, and its bytes, if that was asked for."""
    slowest: tuple[str, int] = ("", 0)
    """The one that takes longest to pickle, and its microseconds."""


def pack(workspace: Workspace, news: News, blame: Blame, *, weighs: bool = False) -> Packed:
    """Pickles a workspace, with the news for its next result. weighs asks for Packed.largest."""
    dump = picklers.dumper(Memory(), reducers.RULES, stand_in=reducers.stand_in)
    items = workspace.variables()
    packed = None
    reasons: dict[str, str] = {}
    with blame.attempt():
        if blame.is_first:
            with contextlib.suppress(BaseException):
                packed = _dumped(dump, items, blame)
        if packed is None:
            reasons = _unpicklable(dump, items, blame, news)
            items = {name: value for name, value in items.items() if name not in reasons}
            packed = _dumped(dump, items, blame)
        news.add(caveats.not_kept(reasons))
        packed.is_partial = not all(_is_closed(workspace.namespace.get(n)) for n in reasons)
        pickled = _pickled_settings(dump, workspace, blame, news)
        if blame.begin(_SEARCH):
            news.add(caveats.of_pickled(items))
        else:
            news.add(News(explanations=[caveats.NOT_SEARCHED]))
        if weighs and blame.begin(_WEIGHING):
            _weigh(packed, dump, items, blame)
    packed.has_lost_packer = blame.has_met_death()
    if "duckdb" in workspace.imports:
        news.add(News(explanations=[caveats.DEFAULT_CONNECTION]))
    names = [cut(name, 256) for name in items]
    header = _Header(
        news, names, workspace.surroundings(), pickled, workspace.unseeded, workspace.session
    )
    packed.header = msgspec.msgpack.encode(header)
    return packed


def _weigh(packed: Packed, dump: Callable[..., None], items: dict[str, Any], blame: Blame) -> None:
    for name, value in items.items():
        with contextlib.suppress(BaseException):  # a variable's own code may raise anything
            began = time.thread_time_ns()
            alone = _dumped(dump, {name: value}, blame)
            microseconds = (time.thread_time_ns() - began) // 1000
            size = sum(memoryview(part).nbytes for part in (*alone.pieces, *alone.buffers))
            packed.largest = max(packed.largest, (name, size), key=itemgetter(1))
            packed.slowest = max(packed.slowest, (name, microseconds), key=itemgetter(1))


def _is_closed(value: Any) -> bool:
    """Tells what ``with open(…) as f`` has left, which nobody misses."""
    try:
        return type(value) in _FILES and bool(value.closed)
    except ValueError:  # its buffer is detached
        return True


def _pickled_settings(
    dump: Callable[..., None], workspace: Workspace, blame: Blame, news: News
) -> list[tuple[str, str, bytes]]:
    """Gives each a pickle of its own, so that one that fails costs no other, and no variable."""
    pickled, lost = [], set(workspace.settings)
    for step, (key, value) in enumerate(workspace.settings.items()):
        if blame.begin(_FIRST_SETTING - step):
            with contextlib.suppress(BaseException):
                sink = _Sink(blame, takes_buffers=False)
                dump({"": value}, sink)
                pickled.append((*key, b"".join(sink.packed.pieces)))
                lost.remove(key)
    news.add(caveats.of_lost_settings(lost))
    return pickled


def _unpicklable(
    dump: Callable[..., None], items: dict[str, Any], blame: Blame, news: News
) -> dict[str, str]:
    """Gives the variables that fail on their own, with the reasons. Tells of lost extras."""
    reasons, bare = {}, []
    for step, (name, value) in enumerate(items.items(), 1):
        if not blame.begin(step):
            reasons[name] = FATAL
            continue
        try:
            if extras.are_left_out_of(partial(_dumped, dump, {name: value}, blame)):
                bare.append(name)
        except BaseException as e:  # noqa: BLE001  a variable's own code may raise anything
            reasons[name] = failures.reason_of(e)
    blame.end_step()
    news.add(caveats.of_extras(bare))
    return reasons


def _dumped(dump: Callable[..., None], items: dict[str, Any], blame: Blame) -> Packed:
    sink = _Sink(blame)
    dump(dict(sorted(items.items(), key=lambda item: _rank(item[1]))), sink)
    return sink.packed


def _rank(value: Any) -> tuple[int, ...]:
    """Puts the cells' classes first, so that ``__subclasses__`` keeps its order."""
    if not issubclass(type(value), type) or value.__module__ != "__main__":
        return (1,)
    siblings = type.__subclasses__(value.__bases__[0])
    return 0, len(value.__mro__), [id(found) for found in siblings].index(id(value))


class _Sink:
    """Keeps each large text and array as a part of its own, so that its chunks never shift."""

    def __init__(self, blame: Blame, *, takes_buffers: bool = True) -> None:
        self.packed = Packed(pieces=[bytearray()])
        self._takes_buffers = takes_buffers
        self._blame = blame

    def write(self, data: Any, /) -> None:
        self._blame.progress()
        if len(data) < MAX_CHUNK:
            self.packed.pieces[-1] += data
        else:
            self.packed.pieces += data, bytearray()

    def take_buffer(self, buffer: pickle.PickleBuffer, /) -> bool:
        self._blame.progress()
        view = buffer.raw()
        is_inline = len(view) < MIN_PART or not self._takes_buffers
        if not is_inline:
            self.packed.buffers.append(view)
        return is_inline


def unpack(
    packed: Packed, workspace: Workspace, blame: Blame, reimports: Reimports, *, gives_up: bool
) -> News:
    """Fills an empty workspace, and gives the news of the checkpoint and of this step."""
    header = msgspec.msgpack.decode(packed.header, type=_Header)
    if not workspace.adopt(header.surroundings):
        header.news.add(News(explanations=[caveats.WORKING_FOLDER]))
    items: dict[str, Any] = {}
    reasons: dict[str, str] = {}
    if not gives_up:
        with blame.attempt(), workspace.finder(header.surroundings, reimports.expect) as finder:
            _restore_settings(header, workspace, blame, before_imports=True)
            _import(header.surroundings, finder, blame)
            items, reasons = _loaded(packed, blame)
            in_order = {name: items[name] for name in header.names if name in items}
            workspace.namespace.update(in_order | items)
            _restore_settings(header, workspace, blame, before_imports=False)
            seeds.forget(header.unseeded, renew=header.session != workspace.session)
    if gives_up or header.settings is None:
        header.news.add(News(explanations=[caveats.NO_SETTINGS]))
    loaded = {cut(name, 256) for name in items}
    missing = [name for name in header.names if name not in loaded]
    header.news.add(caveats.not_kept({name: reasons.get(name, _GIVEN_UP) for name in missing}))
    header.news.add(caveats.of_unpickled(items, header.surroundings))
    if header.surroundings.folder != str(workspace.folder):
        header.news.new_folder = cut(str(workspace.folder), 1024)
    return header.news


def _restore_settings(
    header: _Header, workspace: Workspace, blame: Blame, *, before_imports: bool
) -> None:
    """Imports read the environment, and may change any other setting."""
    lost = []
    for step, (row, entry, data) in enumerate(header.settings or ()):
        if before_imports and row != settings.ENVIRONMENT:
            continue
        lost.append((row, entry))
        if blame.begin(_FIRST_SETTING - step, _IMPORT_STALLS):
            with contextlib.suppress(BaseException):
                value = _Unpickler(io.BytesIO(data)).load()[1][""]
                workspace.context.run(settings.restore, (row, entry), value)
                lost.pop()
    blame.end_step()
    header.news.add(caveats.of_lost_settings(lost))


def _import(found: Surroundings, finder: Finder, blame: Blame) -> None:
    """Brings back submodules, which no variable names, and gives slow imports their time."""
    for step, name in enumerate(found.imports, 1):
        if blame.begin(-step, _IMPORT_STALLS):
            with contextlib.suppress(BaseException), finder.working_folder_of(name):
                importlib.import_module(name)
                if name in found.shadowed:
                    homes.unbind(name)
    blame.end_step()


def _loaded(packed: Packed, blame: Blame) -> tuple[dict[str, Any], dict[str, str]]:
    """Gives the variables, and the reasons of those that are missing."""
    pieces = [memoryview(piece) for piece in packed.pieces]
    for piece in pieces:
        image.uncount(piece)
    if blame.is_first:
        with contextlib.suppress(BaseException):
            source = PieceReader(pieces, blame.progress)
            return _Unpickler(source, buffers=packed.buffers).load()[1], {}
        gc.collect()  # the half-built variables would count against limit_memory
    source = PieceReader(pieces, gives_views=False)

    def veto(step: int, code: str) -> str | None:
        return None if blame.begin(step, code=code) else FATAL

    salvage = Salvage(source, packed.buffers, veto, BaseException)
    _, items = salvage.load()
    reasons = salvage.reasons_of(items)
    return {name: value for name, value in items.items() if name not in reasons}, reasons


class _Unpickler(pickle.Unpickler):
    @override
    def persistent_load(self, pid: Any, /) -> Any:
        """Takes what a stand-in has been unpickled as."""
        return pid
