"""The small state that the host keeps for a session.

Reads and writes are calls of two host tools, with the tool's call as their parent. The host takes
the session and its epoch from the parent, so a worker can't name another session.
"""

from __future__ import annotations

import contextlib
import copy
from collections.abc import Iterable, Iterator, Mapping, MutableMapping
from typing import TYPE_CHECKING, Any, Final, Protocol, TypeVar

import msgspec
from typing_extensions import override

from snakepit import _values, errors
from snakepit._sessions.livevalues import LiveValue, LiveValues
from snakepit._sessions.statevalues import SCALARS, encode

if TYPE_CHECKING:
    from collections.abc import Awaitable, Callable

T = TypeVar("T")

GET: Final = "snakepit.state.get"
SET: Final = "snakepit.state.set"

MAX_KEY: Final = 256
MAX_KEYS: Final = 64
MAX_STATE: Final = 64 << 10

_CONFLICT_HINT: Final = "repeat the call, or change the key with state.modify, which tries again"

Change = dict[str, Any]
"""One entry of ``changes``, as the host takes it."""


class _Entry(msgspec.Struct, frozen=True):
    data: bytes
    version: int | None  # None: the host has sent only the value


class HostTools(Protocol):
    """The host's tools, as a call reaches them."""

    def ask(self, tool: str, arguments: Mapping[str, object]) -> Any:
        """Calls a host tool and blocks this thread until it has answered."""
        ...

    def ask_async(self, tool: str, arguments: Mapping[str, object]) -> Awaitable[Any]:
        """Calls a host tool, on an event loop."""
        ...

    def in_loop(self) -> bool:
        """Tells whether this thread runs an event loop, which ask would block."""
        ...


class StatePort(HostTools, Protocol):
    """What a State asks of its call."""

    live_state: State | None
    """The State sets this once the tool holds a value that it can change in place."""

    @property
    def ended(self) -> bool:
        """Whether the call's tool has ended."""
        ...


class State(MutableMapping[str, Any]):
    """A session's state: a small mapping that the host keeps, and replicates in a cluster.

    It outlives the worker and, in a cluster, the node. Read it like a dict. The first read of a
    call fetches the whole state; from then on the call sees that copy and its own writes. A write
    goes to the host at once, and returns when the host has stored it. A value that the call has
    changed in place is stored when the tool returns, and isn't stored if the tool raises.

    If a call writes a key that it has read, and another call has written that key meanwhile, the
    write raises ConflictError. ``modify`` tries again instead.

    At most 64 keys of 1 to 256 bytes, values of at most 4 KiB when encoded, and 64 KiB in all.
    Values are those that arguments and results may have, if they come back equal. So a plain
    enum, a Counter, a dataclass or a pydantic model raises InvalidArgumentsError.

    The state can be used only during a call or a hook of its session. In an ``async def`` tool use
    the methods that begin with ``a``; after ``await state.aload()`` reading like a dict works there
    as well.
    """

    # Both are made at their first use, since most calls don't use the state.
    _live: LiveValues | None = None
    _read_versions: dict[str, int] | None = None

    def __init__(self, port: StatePort) -> None:
        """Made by the SDK."""
        self._port = port
        self._cache: dict[str, _Entry] | None = None
        # Each write replaces this object when it begins and when it ends. A read is repeated if
        # the object has changed while it waited for the host.
        self._write_mark: object = None

    def seed(self, values: Mapping[str, bytes]) -> None:
        """Fills the cache with values that the host has sent; for the SDK."""
        self._cache = {k: _Entry(v, None) for k, v in values.items()}

    # Reading.

    @override
    def __getitem__(self, key: str) -> Any:
        entry = self._entry(key)
        if entry is None:
            raise KeyError(key)
        live = None if self._live is None else self._live.find(key, entry.data)
        if live is None:
            value = _values.decode(entry.data)
            if type(value) in SCALARS:
                return value
            live = self._live_values().add_read(key, entry.data, LiveValue(value, entry.version))
        live.version = entry.version
        return live.value

    @override
    def __contains__(self, key: object) -> bool:
        return isinstance(key, str) and self._entry(key) is not None

    @override
    def __iter__(self) -> Iterator[str]:
        return iter(sorted(self._read()))

    @override
    def __len__(self) -> int:
        return len(self._read())

    @override
    def __repr__(self) -> str:
        known = "not read yet" if self._cache is None else f"keys {sorted(self._cache)}"
        return f"<State, {known}>"

    def version(self, key: str) -> int:
        """Gives a key's version, which grows with each change; 0 when the key doesn't exist."""
        entry = self._entry(key)
        if entry is not None and entry.version is None:  # on_session_restore got values alone
            self._cache = None
            entry = self._entry(key)
        return _version(entry)

    async def aload(self) -> None:
        """Fetches the state unless this call has it already. Then it can be read like a dict."""
        while self._cache is None:
            seen = self._write_mark
            self._store(seen, await self._port.ask_async(GET, {}))

    async def aget(self, key: str, default: Any = None) -> Any:
        """Gives a key's value, or the default when the key doesn't exist."""
        await self.aload()
        return self.get(key, default)

    async def aversion(self, key: str) -> int:
        """Gives a key's version; 0 when the key doesn't exist."""
        await self.aload()
        entry = self._read().get(key)
        if entry is not None and entry.version is None:
            self._cache = None
            await self.aload()
        return self.version(key)

    def _entry(self, key: str) -> _Entry | None:
        """Reads a key, and notes the version on which a later write of that key relies."""
        entry = self._read().get(key)
        if entry is None or entry.version is not None:
            if self._read_versions is None:
                self._read_versions = {}
            self._read_versions[key] = _version(entry)
        return entry

    def _live_values(self) -> LiveValues:
        # setdefault is atomic, and several threads may be the first.
        live: LiveValues = vars(self).setdefault("_live", LiveValues())
        self._port.live_state = self
        return live

    def _read(self) -> dict[str, _Entry]:
        if self._port.ended:
            text = "the call has ended, and its copy of the session's state may be out of date"
            hint = "read the state during a call of its session; start a thread with ctx.thread"
            raise errors.CallCancelledError(text, hint=hint)
        cache = self._cache
        while cache is None:
            self._refuse_in_loop("await state.aget(…), or await state.aload() first")
            seen = self._write_mark
            self._store(seen, self._port.ask(GET, {}))
            cache = self._cache
        return cache

    def _store(self, seen: object, got: dict[str, list[Any]]) -> None:
        if seen is self._write_mark:
            self._cache = {k: _Entry(data, version) for k, (data, version) in got.items()}

    def _refuse_in_loop(self, instead: str) -> None:
        if self._port.in_loop():
            msg = f"the state would block the event loop: use {instead}"
            raise RuntimeError(msg)

    # Writing.

    @override
    def __setitem__(self, key: str, value: Any) -> None:
        self.write({key: value})

    @override
    def __delitem__(self, key: str) -> None:
        if key not in self:
            raise KeyError(key)
        self.write(delete=[key])

    @override
    def setdefault(self, key: str, default: Any = None) -> Any:
        """Gives a key's value, after setting the key to the default if it doesn't exist."""
        while key not in self:
            with contextlib.suppress(errors.ConflictError):  # another call has set it first
                self[key] = default
        return self[key]

    @override
    def update(self, other: Any = (), /, **more: Any) -> None:
        """Sets several keys in one write, which succeeds or fails as a whole."""
        self.write(dict(other, **more))

    @override
    def clear(self) -> None:
        """Deletes all keys that this call knows, in one write."""
        self.write(delete=list(self))

    def set(self, key: str, value: Any, *, expected: int | None = None) -> int:
        """Sets a key, if it has the expected version.

        Args:
            key: its name.
            value: its new value.
            expected: the version that the key must have, 0 if it mustn't exist. With None it's
                the version that this call has read, or any if the call hasn't read the key.

        Returns:
            The key's new version.

        Raises:
            ConflictError: the key has another version, which is the error's ``version``. The call's
                copy of the state is up to date then.
        """
        return self.write({key: value}, expected=_expected(key, expected))

    def modify(self, key: str, change: Callable[[Any], T], default: Any = None) -> T:
        """Sets a key to what change makes of its value, or of the default, and returns that.

        change runs again when another call has written the key meanwhile.
        """
        store_changed(self, key)
        while True:
            version = self.version(key)
            value = change(self._copy_of(key, default))
            with contextlib.suppress(errors.ConflictError):
                self.set(key, value, expected=version)
                return value

    async def amodify(self, key: str, change: Callable[[Any], T], default: Any = None) -> T:
        """Does what modify does, on an event loop."""
        await store_changed_async(self, key)
        while True:
            version = await self.aversion(key)
            value = change(self._copy_of(key, default))
            with contextlib.suppress(errors.ConflictError):
                await self.aset(key, value, expected=version)
                return value

    def _copy_of(self, key: str, default: Any) -> Any:
        entry = self._read().get(key)
        return copy.deepcopy(default) if entry is None else _values.decode(entry.data)

    def delete(self, key: str, *, expected: int | None = None) -> None:
        """Deletes a key, if it exists and has the expected version.

        Args:
            key: its name.
            expected: the version that the key must have, as for ``set``.

        Raises:
            ConflictError: the key has another version.
        """
        self.write(delete=[key], expected=_expected(key, expected))

    def write(
        self,
        values: Mapping[str, Any] | None = None,
        *,
        delete: Iterable[str] = (),
        expected: Mapping[str, int] | None = None,
    ) -> int:
        """Changes several keys in one write, which succeeds or fails as a whole.

        If the call is cancelled meanwhile, the write goes on, and the session's next read waits for
        it for up to a second.

        Args:
            values: what to set.
            delete: the keys to delete.
            expected: the version that each of these keys must have; 0 if it mustn't exist.

        Returns:
            The new version of the written keys; 0 when there was nothing to write.

        Raises:
            ConflictError: a key has another version. The error has its ``key`` and ``version``.
            PayloadTooLargeError: a value has more than 4 KiB, or the state more than 64.
            FencedError: the session has a newer owner, so this call can't write any more.
        """
        changes = self._changes(values or {}, delete, expected or {})
        if not changes:
            return 0
        self._refuse_in_loop("await state.aset(…), asetdefault, aupdate, adelete or awrite")
        mine = self._begin_write()
        try:
            version: int = self._port.ask(SET, {"changes": changes})
        except errors.ConflictError as e:
            seen = self._invalidate()
            with contextlib.suppress(errors.Error):  # then the conflict lacks its version
                self._add_version(e, changes, seen, self._port.ask(GET, {}))
            raise
        except BaseException:
            self._invalidate()  # the host may have kept the write
            raise
        self._finish_write(mine, changes, version)
        self._note_written(values or {}, changes, version)
        return version

    async def aset(self, key: str, value: Any, *, expected: int | None = None) -> int:
        """Does what set does, on an event loop."""
        return await self.awrite({key: value}, expected=_expected(key, expected))

    async def adelete(self, key: str, *, expected: int | None = None) -> None:
        """Does what delete does, on an event loop."""
        await self.awrite(delete=[key], expected=_expected(key, expected))

    async def asetdefault(self, key: str, default: Any = None) -> Any:
        """Does what setdefault does, on an event loop."""
        await self.aload()
        while key not in self:
            with contextlib.suppress(errors.ConflictError):
                await self.aset(key, default)
            await self.aload()
        return self[key]

    async def aupdate(self, other: Any = (), /, **more: Any) -> None:
        """Does what update does, on an event loop."""
        await self.awrite(dict(other, **more))

    async def awrite(
        self,
        values: Mapping[str, Any] | None = None,
        *,
        delete: Iterable[str] = (),
        expected: Mapping[str, int] | None = None,
    ) -> int:
        """Does what write does, on an event loop."""
        changes = self._changes(values or {}, delete, expected or {})
        if not changes:
            return 0
        mine = self._begin_write()
        try:
            version: int = await self._port.ask_async(SET, {"changes": changes})
        except errors.ConflictError as e:
            seen = self._invalidate()
            with contextlib.suppress(errors.Error):  # as in write
                self._add_version(e, changes, seen, await self._port.ask_async(GET, {}))
            raise
        except BaseException:
            self._invalidate()  # the host may have kept the write
            raise
        self._finish_write(mine, changes, version)
        self._note_written(values or {}, changes, version)
        return version

    def _changes(
        self, values: Mapping[str, Any], delete: Iterable[str], expected: Mapping[str, int]
    ) -> list[Change]:
        if self._live is not None:
            self._live.forget_objects(values)
        changes = _changes(values, delete, expected)
        read = self._read_versions or {}
        for change in changes:
            if "expected" not in change and (version := read.get(change["key"])) is not None:
                change["read"] = version
        return changes

    def _note_written(self, values: Mapping[str, Any], changes: list[Change], version: int) -> None:
        """Follows the written objects, which the tool may go on changing."""
        if self._live is not None:
            self._live.forget({change["key"] for change in changes})
        read = self._read_versions or {}
        for change in changes:
            key: str = change["key"]
            if key in read:
                read[key] = version if "value" in change else 0
            if "value" in change and type(values[key]) not in SCALARS:
                written = LiveValue(values[key], version)
                self._live_values().add_assigned(key, change["value"], written)

    def _begin_write(self) -> object:
        mine = self._write_mark = object()
        return mine

    def _invalidate(self) -> object:
        mark = self._write_mark = object()
        self._cache = None
        return mark

    def _finish_write(self, mine: object, changes: list[Change], version: int) -> None:
        alone = self._write_mark is mine
        self._write_mark = object()
        if not alone:  # another thread or task has written meanwhile, and the order isn't known
            self._cache = None
        elif self._cache is not None:
            self._apply(self._cache, changes, version)

    def _apply(self, cache: dict[str, _Entry], changes: list[Change], version: int) -> None:
        for change in changes:
            key: str = change["key"]
            if _version(cache.get(key)) > version:
                continue  # a later read has a newer write of another caller
            if "value" in change:
                cache[key] = _Entry(change["value"], version)
            else:
                cache.pop(key, None)

    def _add_version(
        self,
        e: errors.ConflictError,
        changes: list[Change],
        seen: object,
        got: dict[str, list[Any]],
    ) -> None:
        """Keeps the state that was read after a conflict, and adds the key and its version."""
        self._store(seen, got)
        for change in changes:
            key: str = change["key"]
            now: int = got[key][1] if key in got else 0
            if now == change.get("expected", change.get("read", now)):
                continue
            e.key, e.version = key, now
            if "read" in change:
                e.message = f"another call has written {key!r} since this call read it"
                e.hint = _CONFLICT_HINT
            (self._read_versions or {}).pop(key, None)  # the tool knows now, and may overwrite
            return


def store_changed(state: State, key: str | None = None) -> None:
    """Writes what a call has changed in place, under all keys or under one."""
    values, expected = _changed(state, key)
    with _explained():
        state.write(values, expected=expected)


async def store_changed_async(state: State, key: str | None = None) -> None:
    """Does what store_changed does, on an event loop."""
    values, expected = _changed(state, key)
    with _explained():
        await state.awrite(values, expected=expected)


def _changed(state: State, key: str | None) -> tuple[dict[str, Any], dict[str, int]]:
    live = state._live  # noqa: SLF001  this module's own
    changed = {} if live is None else live.changed(key)
    versions = {k: one.version for k, one in changed.items() if one.version is not None}
    return {k: one.content() for k, one in changed.items()}, versions


@contextlib.contextmanager
def _explained() -> Iterator[None]:
    """Words the error of a write that no line of the tool has asked for."""
    try:
        yield
    except errors.Error as e:
        if isinstance(e, errors.ConflictError):
            e.message = f"another call has written {e.key or 'the key'!r} since this call read it"
            e.hint = _CONFLICT_HINT
        outcome = "may not be" if e.may_have_run else "isn't"
        e.message = f"what the tool has changed in place in the state {outcome} stored: {e.message}"
        raise


def _version(entry: _Entry | None) -> int:
    return 0 if entry is None or entry.version is None else entry.version


def _expected(key: str, version: int | None) -> dict[str, int] | None:
    return None if version is None else {key: version}


def _changes(
    values: Mapping[str, Any], delete: Iterable[str], expected: Mapping[str, int]
) -> list[Change]:
    changes = {k: _change(k, {"value": encode(k, v)}, expected) for k, v in values.items()}
    if isinstance(delete, str):
        raise TypeError("delete is a list of keys, not a key")
    for key in delete:
        if key in values:
            msg = f"{key!r} can't be set and deleted at once"
            raise ValueError(msg)
        changes[key] = _change(key, {}, expected)
    for key in expected:
        if key not in changes:
            msg = f"expected has {key!r}, which isn't written"
            raise ValueError(msg)
    return list(changes.values())


def _change(key: object, more: Change, expected: Mapping[str, int]) -> Change:
    if not isinstance(key, str):
        msg = f"a state's keys are strings, not {type(key).__name__}"
        raise TypeError(msg)
    size = len(key.encode("utf-8", "surrogatepass"))
    if not 1 <= size <= MAX_KEY:
        msg = f"a state's keys have 1 to {MAX_KEY} bytes, and {key[:32]!r} has {size}"
        raise ValueError(msg)
    change: Change = {"key": key, **more}
    if key in expected:
        change["expected"] = expected[key]
    return change
