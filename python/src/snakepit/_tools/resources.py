"""Objects that tools get by their types, and the lives of those that outlast a call."""

from __future__ import annotations

import contextlib
import contextvars
import functools
import inspect
import logging
import sys
import threading
from collections.abc import (
    AsyncGenerator,
    Generator,
)
from dataclasses import dataclass, field
from typing import TYPE_CHECKING, Any, Final

from snakepit import errors
from snakepit._api.context import current, running
from snakepit._api.resource import MARK
from snakepit._api.resource import preload as preload  # noqa: PLC0414  stored pickles name it here
from snakepit._api.resource import resource as resource  # noqa: PLC0414  as above
from snakepit._api.tool import DefinitionError
from snakepit._tools import adapterargs, callresources, resourcereader, variables
from snakepit._tools.hints import unaliased
from snakepit._tools.lastingsession import LastingSession
from snakepit._tools.provider import Provider, named_by
from snakepit._tools.strayresources import StrayResources
from snakepit._tools.tothread import to_thread

if TYPE_CHECKING:
    from collections.abc import Awaitable, Callable, Mapping

    from snakepit._sessions.session import Session


@dataclass
class _Scope:
    objects: dict[Callable[..., Any], Any] = field(default_factory=dict)
    assigned: dict[Callable[..., Any], variables.Values] = field(default_factory=dict)
    """The context variables that each resource of a session has set, itself or by its needs."""
    exits: contextlib.ExitStack = field(default_factory=contextlib.ExitStack)
    has_exits: bool = False
    lock: threading.RLock = field(default_factory=threading.RLock)


_preloaded: Final[dict[str, _Scope]] = {}  # by adapter_args, of which a test may try several


class Resources:
    """Opens and closes the resources of one adapter."""

    def __init__(self, source: object = None) -> None:
        """Finds the resources that the module of an adapter has defined or imported."""
        self._providers: list[Provider] = []
        self._worker = _Scope()
        self._arguments: dict[str, object] = {}
        self._preloaded = _preloaded.setdefault(repr(self._arguments), _Scope())
        self._sessions: dict[str, _Scope] = {}
        self._run: Callable[[Awaitable[Any], contextvars.Context], Any]
        module = sys.modules.get(getattr(source, "__module__", ""), source)
        names = getattr(source, "__globals__", None) or getattr(module, "__dict__", {})
        functions = resourcereader.functions_among(names)
        for p, shape in resourcereader.read_all(functions).items():
            self._providers.append(p)
            if p.scope == "key":
                from snakepit._tools.keyedobjects import KeyedObjects  # noqa: PLC0415  few need it

                name, declared = p.function.__name__, getattr(p.function, MARK)
                make = functools.partial(self._enter_keyed, p)
                p.keyed = KeyedObjects(name, declared, make, is_async=bool(shape.is_async))
        self.strays = StrayResources(functions, names)

    def parameters(self) -> set[str]:
        """Names the adapter_args that @preload functions take."""
        return {name for p in self._providers if p.arguments for name in p.arguments.checkers}

    def take(self, arguments: Mapping[str, object]) -> None:
        """Keeps those adapter_args."""
        names = self.parameters()
        self._arguments = {name: arguments[name] for name in sorted(names & arguments.keys())}
        self._preloaded = _preloaded.setdefault(repr(self._arguments), _Scope())

    def substitute(self, objects: Mapping[Any, object]) -> None:
        """Lets a test's objects stand for the resources that their types or functions name.

        Raises:
            DefinitionError: a key names no resource.
        """
        chosen = {self._named(key): value for key, value in objects.items()}
        changed = set(chosen)
        for p in self._providers:  # each comes after those that it needs
            if not changed.isdisjoint(p.needs.values()):
                changed.add(p)
        for p in changed:
            if p.scope == "preload":  # all harnesses of the process share that scope
                p.scope = "worker"
        for p in reversed(self._providers):
            for need in filter(None, p.needs.values() if p in chosen or p.is_lazy else ()):
                need.is_lazy = True
        for p, value in chosen.items():
            p.function = functools.partial(lambda given: given, value)
            p.needs, p.yields, p.arguments, p.keyed, p.sent = {}, False, None, None, {}

    def _named(self, key: Any) -> Provider:
        for p in self._providers:
            if key is p.function or p.kind in (key, unaliased(key)):
                return p
        names = ", ".join(p.function.__name__ for p in self._providers) or "none"
        msg = (
            f"{key!r} can't be replaced, since it's neither the type nor the function of a "
            f"resource. The adapter's module has these resources: {names}"
        )
        raise DefinitionError(msg)

    def __bool__(self) -> bool:
        return bool(self._providers)

    def needed(self, hints: Mapping[str, Any]) -> dict[str, Provider]:
        """Picks the parameters that get a resource."""
        if not self._providers:
            return {}
        found = {n: named_by(hint, self._providers) for n, hint in hints.items() if n != "return"}
        return {name: p for name, p in found.items() if p is not None}

    def used_by(self, needs: Mapping[str, Provider]) -> list[Provider]:
        """Lists all resources that a tool with these parameters uses, each after its needs."""
        return callresources.in_order([*(p for p in self._providers if p.autouse), *needs.values()])

    def has_sessions(self) -> bool:
        """Tells whether sessions have objects."""
        return any(p.scope == "session" for p in self._providers)

    def may_write_at_end(self) -> bool:
        """Tells whether a resource has its session, and code that runs at the session's end."""
        return any(p.yields and p.has_session() for p in self._providers)

    def preload(self) -> None:
        """Loads what forked workers share."""
        self._get_all({str(i): p for i, p in enumerate(self._providers) if p.scope == "preload"})

    def open(self, run: Callable[[Awaitable[Any], contextvars.Context], Any]) -> None:
        """Opens the worker's resources. run awaits something on the adapter's event loop."""
        self._run = run
        for p in self._providers:
            if p.scope in ("preload", "worker") and not p.is_lazy:
                self._get(p)

    def close(self) -> None:
        """Closes the objects of sessions, of keys and then of the worker, the newest first."""
        with self._worker.exits as exits:
            for keyed in filter(None, (p.keyed for p in self._providers)):
                exits.callback(keyed.close)
            for session in list(self._sessions):
                exits.callback(self.close_session, session)

    def awaits_end(self, session: str) -> bool:
        """Tells whether a resource of a session has yet to run its code after the yield."""
        scope = self._sessions.get(session)
        return scope is not None and scope.has_exits

    def close_session(self, session: str) -> None:
        """Closes a session's objects."""
        scope = self._sessions.pop(session, None)
        if scope is not None:
            scope.exits.close()

    def end_session(self, session: str) -> None:
        """Is close_session for a hook, whose error would otherwise pass for on_session_close's."""
        try:
            self.close_session(session)
        except Exception as e:
            where = getattr(e, "__notes__", ["a resource has failed"])[-1]
            if isinstance(e, errors.Error):
                e.message = f"{where}: {e.message}"
                if isinstance(e, errors.FencedError):  # an earlier host repeats the hook instead
                    logging.getLogger("snakepit").exception("session %r: %s", session, e.message)
                raise
            text = f"{where}: {errors.qualified_name(type(e))}: {e}"
            raise RuntimeError(text) from e

    def inject(
        self, function: Callable[..., Any], needs: Mapping[str, Provider], *, is_async: bool
    ) -> Callable[..., Any]:
        """Gives a function its resources at each call."""

        def call(*positional: Any, **named: Any) -> Any:
            return function(*positional, **named | self.objects_of(needs))

        async def call_async(*positional: Any, **named: Any) -> Any:
            await self.open_in_thread(needs)
            value = call(*positional, **named)
            return await value if inspect.isawaitable(value) else value

        return call_async if is_async else call

    def objects_of(self, needs: Mapping[str, Provider]) -> dict[str, Any]:
        """Gives objects by parameter, and sets their context variables."""
        given = self._get_all(needs)
        variables.assign(self._variables_of(needs))
        return given

    async def open_in_thread(self, needs: Mapping[str, Provider]) -> None:
        """Opens the objects that aren't open yet. Opening one may need the event loop."""
        if not all(p.function in self._scope_of(p).objects for p in needs.values()):
            await to_thread(lambda: self._get_all(needs))

    def run(self, work: Awaitable[Any], own: contextvars.Context) -> Any:
        """Awaits something on the adapter's event loop, and waits for it in this thread."""
        return self._run(work, own)

    def _get_all(self, needs: Mapping[str, Provider | None]) -> dict[str, Any]:
        return {n: self._get(p) if p else LastingSession.of(at_home()) for n, p in needs.items()}

    def _get(self, p: Provider) -> Any:
        scope = self._scope_of(p)
        if p.function not in scope.objects:
            with scope.lock:
                if p.function not in scope.objects:
                    scope.objects[p.function] = self._enter(p, scope)
        return scope.objects[p.function]

    def _variables_of(self, needs: Mapping[str, Provider | None]) -> variables.Values:
        """Gives what open resources of the session have set. Every call has that of the others."""
        values: variables.Values = {}
        for p in needs.values():
            if p is not None and p.scope == "session":
                values |= self._scope_of(p).assigned.get(p.function, {})
        return values

    def _scope_of(self, p: Provider) -> _Scope:
        if p.scope != "session":
            return self._preloaded if p.scope == "preload" else self._worker
        session = at_home().id
        return self._sessions.get(session) or self._sessions.setdefault(session, _Scope())

    def _enter(self, p: Provider, scope: _Scope) -> Any:
        # A resource keeps its context variables to its end, where it may reset one that it has set.
        given = self._get_all(p.needs)
        if p.arguments is not None:
            texts = {n: text for n, text in self._arguments.items() if n in p.arguments.checkers}
            given |= adapterargs.bound(p.function.__name__, p.arguments, texts)[1]
        new_variables = variables.snapshot()
        own = new_variables()
        own.run(variables.assign, self._variables_of(p.needs))
        value, steps = self._make(p, given, own)
        changed = variables.changed_in(own)
        if p.scope == "session":
            scope.assigned[p.function] = changed
        else:
            variables.assign(changed)
        if steps is not None:
            own.run(running.set, None)
            # The exits are callbacks, so that the failure of one isn't raised inside of the others.
            scope.exits.callback(self._exit, steps, own, changed)
            scope.has_exits = True
        return value

    def _enter_keyed(self, p: Provider, key: dict[str, Any], exits: contextlib.ExitStack) -> Any:
        """Makes an object that all callers of its key share, so it sees no call."""
        own = variables.snapshot()()
        own.run(running.set, None)
        value, steps = self._make(p, self._get_all(p.needs) | key, own)
        if steps is not None:
            exits.callback(self._step, steps, own, None)
        return value

    def _make(
        self, p: Provider, given: dict[str, Any], own: contextvars.Context
    ) -> tuple[Any, Any]:
        """Gives a new object, and its generator or None."""
        made = own.run(p.function, **given)
        steps = getattr(made, "gen", made) if p.yields else None  # contextmanager keeps it in gen
        if isinstance(steps, Generator | AsyncGenerator):
            return self._step(steps, own), steps
        return self._run(made, own) if inspect.iscoroutine(made) else made, None

    def _step(self, steps: Any, own: contextvars.Context, *default: None) -> Any:
        """Runs a resource's generator up to its yield, or to its end."""
        if inspect.isasyncgen(steps):
            return self._run(anext(steps, *default), own)
        return own.run(lambda: next(steps, *default))

    def _exit(self, steps: Any, own: contextvars.Context, changed: variables.Values) -> None:
        """Ends a resource as a part of the running call, if there is one."""
        here = contextvars.copy_context()
        own.run(variables.assign, {v: value for v, value in here.items() if v not in changed})
        try:
            self._step(steps, own, None)
        except Exception as e:
            e.add_note(f"the resource {steps.__name__} has failed after its yield")
            raise


def at_home() -> Session:
    """Gives the running call's session, and refuses a call that runs away from the session's home.

    Only the home is told when a session ends, so only the home can keep objects for it.
    """
    session = current().session
    if session is None:
        hint = "name one, as with --session"
        raise errors.InvalidArgumentsError("this tool needs a session", hint=hint)
    if not session.home:
        hint = "set the knob affinity to auto or home"
        raise errors.ConflictError("the session's objects are on another worker", hint=hint)
    return session
