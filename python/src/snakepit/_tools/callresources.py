"""The resources that a call makes or borrows before its tool, and ends before its answer."""

from __future__ import annotations

import contextvars
import functools
import inspect
from dataclasses import dataclass, replace
from types import AsyncGeneratorType, CoroutineType, GeneratorType
from typing import TYPE_CHECKING, Any, Final, NoReturn, Protocol

from snakepit._api.context import current
from snakepit._api.tool import DefinitionError
from snakepit._tools import variables
from snakepit._tools.signature import LEFT_OUT

if TYPE_CHECKING:
    from collections.abc import Awaitable, Iterable, Mapping
    from contextlib import AbstractContextManager

    from snakepit._tools.keyedobjects import Entry, KeyedObjects
    from snakepit._tools.provider import Provider
    from snakepit._tools.shape import Shape

_NOTHING: Final = object()


class Lasting(Protocol):
    """The resources of the worker and of its sessions."""

    def used_by(self, needs: Mapping[str, Provider]) -> list[Provider]:
        """Lists all resources that a tool with these parameters uses, each after its needs."""
        ...

    def objects_of(self, needs: Mapping[str, Provider]) -> dict[str, Any]:
        """Gives objects by parameter, and sets their context variables."""
        ...

    async def open_in_thread(self, needs: Mapping[str, Provider]) -> None:
        """Opens the objects that aren't open yet, without blocking the event loop."""
        ...

    def run(self, work: Awaitable[Any], own: contextvars.Context) -> Any:
        """Awaits something on the adapter's event loop, and waits for it in this thread."""
        ...


@dataclass(frozen=True)
class CallNeeds:
    """What each call of one tool makes or borrows."""

    lasting: Lasting
    parameters: dict[str, Provider]
    """The tool's parameters that get their objects."""
    defaults: dict[str, Any]
    """Of the arguments that resources take."""
    added: tuple[str, ...]
    """The arguments that only resources take."""
    is_on_loop: bool
    """The tool is ``async def``."""

    @functools.cached_property
    def may_refuse(self) -> bool:
        """Whether a resource may check the caller, and so runs also for a result from the cache."""
        return any(p.scope == "call" for p in self.providers)

    @functools.cached_property
    def providers(self) -> list[Provider]:
        """Each comes after those that it needs. A test may replace some before the first call."""
        return [p for p in self.lasting.used_by(self.parameters) if p.is_per_call()]


def in_order(wanted: Iterable[Provider]) -> list[Provider]:
    """Lists resources with all that they need, each after its needs."""
    found: dict[Provider, None] = {}
    for p in wanted:
        found |= dict.fromkeys(in_order(filter(None, p.needs.values())))
        found[p] = None
    return list(found)


def with_arguments_of(name: str, providers: Iterable[Provider], tool: Shape) -> Shape:
    """Gives a tool's shape with the further arguments that its resources take.

    Raises:
        DefinitionError: two resources declare one argument in different ways.
    """
    added: dict[str, tuple[inspect.Parameter, Any]] = {}
    for p in providers:
        for n in [n for n in p.sent if n not in tool.parameters]:
            (first, first_hint), (own, hint) = added.setdefault(n, p.sent[n]), p.sent[n]
            if first is not own and (first_hint, repr(first.default)) != (hint, repr(own.default)):
                msg = (
                    f"tool {name!r}: {p.function.__name__} and another of its resources take {n!r} "
                    "with different hints or defaults; make them alike, or rename one"
                )
                raise DefinitionError(msg)
    if not added:
        return tool
    parameters = {n: p.replace(kind=p.KEYWORD_ONLY) for n, (p, _) in added.items()}
    by_kind = sorted((tool.parameters | parameters).items(), key=lambda item: item[1].kind)
    hints = tool.hints | {n: hint for n, (_, hint) in added.items()}
    return replace(tool, parameters=dict(by_kind), hints=hints)


def defaults_of(
    tool: str, providers: Iterable[Provider], arguments: Mapping[str, inspect.Parameter]
) -> dict[str, Any]:
    """Gives the default of each argument that a resource takes; LEFT_OUT for none.

    Raises:
        DefinitionError: the tool lacks such a parameter.
    """
    defaults = {}
    for p in providers:
        for name in p.sent if p.keyed is None else p.keyed.arguments:
            found = arguments.get(name)
            if found is None or found.kind not in (found.POSITIONAL_OR_KEYWORD, found.KEYWORD_ONLY):
                msg = (
                    f"tool {tool!r}: the resource {p.function.__name__} takes {name!r}, so the "
                    "tool needs a named argument with that name"
                )
                raise DefinitionError(msg)
            defaults[name] = LEFT_OUT if found.default is inspect.Parameter.empty else found.default
    return defaults


class _Lease:
    """An entry that a call has claimed."""

    __slots__ = ("entry", "is_loader", "keyed")

    def __init__(self, keyed: KeyedObjects, entry: Entry, *, is_loader: bool) -> None:
        self.keyed, self.entry, self.is_loader = keyed, entry, is_loader

    def release(self) -> list[Entry]:
        if self.is_loader:
            self.keyed.settle(self.entry)  # the load may have been interrupted
        return self.keyed.release(self.entry)


class CallScope:
    """The resources of one call. Call exit or exit_async also if the entry has failed."""

    __slots__ = ("_held", "_needs", "_objects", "_own", "has_steps")

    def __init__(self, needs: CallNeeds) -> None:
        self._needs = needs
        self._objects: dict[Provider, Any] = {}
        # Generators and leases. A generator is here before its first step, for an interrupt there.
        self._held: list[Any] = []
        self._own: contextvars.Context | None = None  # for the loop, if the tool has a thread
        self.has_steps = False
        """A resource has code that runs at the call's end."""

    # For a ``def`` tool.

    def enter(self, named: dict[str, Any], mask: AbstractContextManager[object]) -> None:
        """Adds the objects to the tool's arguments. mask keeps the tool's interrupt away."""
        objects = self._objects
        for p in self._needs.providers:
            if p.keyed is not None:
                objects[p] = self._borrow(p.keyed, named, mask)
                continue
            made = self._make(p, named)
            if p.yields and type(made) is GeneratorType:
                made = _first(p, next(made, _NOTHING))
            elif type(made) is CoroutineType or (p.yields and type(made) is AsyncGeneratorType):
                with mask:  # the task would go on unseen
                    made = self._on_loop(_first_async(p, made))
            objects[p] = made
        self._fill(named)

    def _borrow(
        self, keyed: KeyedObjects, named: dict[str, Any], mask: AbstractContextManager[object]
    ) -> Any:
        while True:
            with mask:
                lease = self._claim(keyed, named, in_thread=keyed.is_async)
            entry = lease.entry
            if lease.is_loader:
                with mask:
                    keyed.make_room()
                keyed.load(entry)
            elif not entry.is_ready:
                entry.wait()
            if entry.failure is not None:
                raise entry.failure
            if entry.is_ready:
                return entry.value

    def exit(self, failure: BaseException | None) -> None:
        """Ends the resources, the newest first. It raises what one of them adds to the failure."""
        raised = failure
        try:
            while self._held:
                held = self._held.pop()
                try:
                    if type(held) is _Lease:
                        if evicted := held.release():
                            held.keyed.end(evicted)
                    elif type(held) is GeneratorType:
                        _last(held, raised)
                    else:
                        self._on_loop(_last_async(held, raised))
                except BaseException as e:  # noqa: BLE001  the other resources must end too
                    raised = e
            if raised is not failure and raised is not None:
                raise raised
        finally:
            del raised, failure  # their tracebacks lead to this frame

    def _on_loop(self, work: Awaitable[Any]) -> Any:
        if self._own is None:
            self._own = contextvars.copy_context()
        self._own.run(variables.assign, dict(contextvars.copy_context()))
        value = self._needs.lasting.run(work, self._own)
        variables.assign(variables.changed_in(self._own))
        return value

    # For an ``async def`` tool.

    async def enter_async(self, named: dict[str, Any]) -> None:
        """Does what enter does, in the tool's task."""
        objects = self._objects
        for p in self._needs.providers:
            if p.keyed is not None:
                objects[p] = await self._borrow_async(p.keyed, named)
                continue
            if p.needs:
                await self._needs.lasting.open_in_thread(_lasting_needs(p))
            made = self._make(p, named)
            if p.yields and type(made) is GeneratorType:
                made = _first(p, next(made, _NOTHING))
            elif type(made) is CoroutineType or (p.yields and type(made) is AsyncGeneratorType):
                made = await _first_async(p, made)
            objects[p] = made
        self._fill(named)

    async def _borrow_async(self, keyed: KeyedObjects, named: dict[str, Any]) -> Any:
        while True:
            entry = self._claim(keyed, named, in_thread=True).entry
            if not entry.is_ready:
                import asyncio  # noqa: PLC0415  the import would delay every handshake

                await asyncio.wrap_future(entry.settled)
            if entry.failure is not None:
                raise entry.failure
            if entry.is_ready:
                return entry.value

    async def exit_async(self, failure: BaseException | None) -> None:
        """Does what exit does, in the tool's task."""
        raised = failure
        try:
            while self._held:
                held = self._held.pop()
                try:
                    if type(held) is GeneratorType:
                        _last(held, raised)
                    elif type(held) is not _Lease:
                        await _last_async(held, raised)
                    elif evicted := held.release():
                        held.keyed.end_in_thread(evicted)
                except BaseException as e:  # noqa: BLE001  as in exit
                    raised = e
            if raised is not failure and raised is not None:
                raise raised
        finally:
            del raised, failure  # as in exit

    # For both.

    def _fill(self, named: dict[str, Any]) -> None:
        for name in self._needs.added:
            del named[name]
        for name, p in self._needs.parameters.items():
            named[name] = self._objects[p]

    def _argument(self, named: dict[str, Any], name: str) -> Any:
        value = named.get(name, LEFT_OUT)
        return self._needs.defaults[name] if value is LEFT_OUT else value

    def _make(self, p: Provider, named: dict[str, Any]) -> Any:
        """Calls a resource's function, and holds its generator if it has one."""
        given = self._needs.lasting.objects_of(_lasting_needs(p)) if p.needs else {}
        for name, need in p.needs.items():
            if name not in given:
                given[name] = current() if need is None else self._objects[need]
        for name in p.sent:
            given[name] = self._argument(named, name)
        made = p.function(**given)
        if not p.yields:
            return made
        steps = getattr(made, "gen", made)  # contextmanager keeps it in gen
        if type(steps) not in (GeneratorType, AsyncGeneratorType):
            return made
        self._held.append(steps)
        self.has_steps = True
        return steps

    def _claim(self, keyed: KeyedObjects, named: dict[str, Any], *, in_thread: bool) -> _Lease:
        """Claims the entry for the call's key. With in_thread, another thread loads a new one."""
        entry, is_new = keyed.claim(tuple([self._argument(named, n) for n in keyed.arguments]))
        lease = _Lease(keyed, entry, is_loader=is_new and not in_thread)
        self._held.append(lease)
        if is_new and in_thread:
            keyed.load_in_thread(entry)
        return lease


def _lasting_needs(p: Provider) -> dict[str, Provider]:
    return {name: need for name, need in p.needs.items() if need and not need.is_per_call()}


def _first(p: Provider, yielded: object) -> object:
    if yielded is _NOTHING:
        msg = f"the resource {p.function.__name__} has returned before its yield"
        raise RuntimeError(msg)
    return yielded


async def _first_async(p: Provider, made: Any) -> object:
    return await made if type(made) is CoroutineType else _first(p, await anext(made, _NOTHING))


def _last(steps: GeneratorType[Any, None, Any], failure: BaseException | None) -> None:
    """Runs the code after a yield. A generator that catches the failure doesn't undo it."""
    try:
        steps.send(None) if failure is None else steps.throw(failure)
    except StopIteration:
        return
    except RuntimeError as e:
        if not _is_converted(failure, e):
            raise
        return
    finally:
        del failure  # as in CallScope.exit
    steps.close()
    _refuse_second_yield(steps.__name__)


async def _last_async(steps: AsyncGeneratorType[Any, None], failure: BaseException | None) -> None:
    try:
        await (steps.asend(None) if failure is None else steps.athrow(failure))
    except StopAsyncIteration:
        return
    except RuntimeError as e:
        if not _is_converted(failure, e):
            raise
        return
    finally:
        del failure  # as in CallScope.exit
    if steps.ag_frame is not None:  # athrow gives None for a generator that had ended
        await steps.aclose()
        _refuse_second_yield(steps.__name__)


def _is_converted(failure: BaseException | None, raised: RuntimeError) -> bool:
    """Recognizes what Python makes of a tool's StopIteration that passes through a generator."""
    return isinstance(failure, StopIteration | StopAsyncIteration) and raised.__cause__ is failure


def _refuse_second_yield(name: str) -> NoReturn:
    msg = f"the resource {name} has yielded a second time"
    raise RuntimeError(msg)
