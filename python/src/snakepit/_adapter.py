"""The steps of an adapter's life in a worker: preload, read_ahead, collect, setup and close.

When a start takes too long, a host reads the worker's stack and looks for ``collect`` and ``setup``
in a file of this name. Released hosts do so too, so the file and these functions keep their names.
"""

from __future__ import annotations

import contextvars
import gc
import inspect
import logging
import os
from dataclasses import replace
from pathlib import Path
from types import ModuleType
from typing import TYPE_CHECKING, NoReturn

from snakepit import errors
from snakepit._api.adapter import Adapter
from snakepit._api.tool import DefinitionError
from snakepit._sessions import ownmodules
from snakepit._tools import adapterargs, collection, hooks, marked, variables
from snakepit._tools.resources import Resources

if TYPE_CHECKING:
    from collections.abc import Callable, Mapping

    from snakepit._tools.toolbox import Toolbox
    from snakepit._tools.toolloop import ToolLoop


def read_ahead(found: object) -> None:
    """Reads and caches the signatures of an adapter without making an instance of it.

    A forkserver does this once for all its workers.
    """
    if isinstance(found, ModuleType):
        collection.read_ahead(marked.in_module(found), None)
    elif (function := marked.function(found)) is not None:
        collection.read_ahead([function], None)
    kinds = collection.own_adapters(found) if isinstance(found, ModuleType) else [found]
    for kind in kinds:
        if isinstance(kind, type):
            hooks.read_ahead(kind, Adapter)
            collection.read_ahead(marked.in_class(kind), kind)


def collect(source: object, arguments: Mapping[str, object] | None = None) -> Toolbox:
    """Collects the tools of an adapter: a class, an instance, a module, or one function.

    Args:
        source: the adapter.
        arguments: those of its class; texts are converted by the type hints of its constructor.

    Raises:
        DefinitionError: it has no tools, two tools of one name, or a function that can't be a tool;
            or the arguments don't fit.
    """
    elixir_class = collection.elixir_adapter(source)
    if elixir_class is None:
        toolbox = collection.toolbox_of(source, _for_class(source, arguments) if arguments else {})
        toolbox.resources.take(arguments or {})
        return toolbox
    adapterargs.refuse(arguments or {}, elixir_class.__qualname__)
    from snakepit._tools.elixir import serving  # noqa: PLC0415  other workers start without it

    return serving.toolbox_of(elixir_class)


def _for_class(source: object, arguments: Mapping[str, object]) -> dict[str, object]:
    """Leaves out the arguments that only @preload functions take."""
    taken = Resources(source).parameters()
    found = collection.own_adapters(source) if isinstance(source, ModuleType) else [source]
    kinds = [k for k in found if isinstance(k, type) and adapterargs.has_constructor(k)]
    if taken and not kinds and (unknown := arguments.keys() - taken):
        msg = f"adapter_args has {min(unknown)!r}, but @preload takes {', '.join(sorted(taken))}"
        raise DefinitionError(msg)
    taken -= {name for name in taken for kind in kinds if adapterargs.takes(kind, name)}
    return {name: value for name, value in arguments.items() if name not in taken}


def preload(found: object, arguments: Mapping[str, object]) -> None:
    """Runs the @preload functions in a forkserver."""
    resources = Resources(found)
    resources.take(arguments)
    resources.preload()


def setup(toolbox: Toolbox, loop: ToolLoop) -> None:
    """Opens the resources, and runs the adapter's setup."""
    if toolbox.adapter is not None:
        ownmodules.adapters.append(toolbox.adapter)
    try:
        toolbox.resources.open(loop.run)
        before = dict(getattr(toolbox.adapter, "__dict__", {}))
        _call_if_defined(toolbox.adapter, "setup", loop)
        collection.follow_setup(toolbox, before)
        if toolbox.slots > 1:
            from snakepit._tools import threadsettings  # noqa: PLC0415  others start without it

            threadsettings.report_lost()
    except BaseException:
        toolbox.resources.close()
        raise


def close(toolbox: Toolbox, loop: ToolLoop) -> None:
    """Runs the adapter's close, and closes the resources."""
    try:
        _call_if_defined(toolbox.adapter, "close", loop)
    finally:
        toolbox.resources.close()


def has_setup(toolbox: Toolbox) -> bool:
    """Tells whether collect or setup may run code of the adapter."""
    kind = type(toolbox.adapter)
    has_method = getattr(kind, "setup", Adapter.setup) is not Adapter.setup
    is_made = toolbox.adapter is not None and adapterargs.has_constructor(kind)
    return has_method or is_made or bool(toolbox.resources)


class Deferred:
    """An adapter whose setup waits for a session. Only the main thread may use it."""

    def __init__(self, collect_anew: Callable[[], Toolbox], loop: ToolLoop) -> None:
        """Makes an instance after the import, and sets nothing up yet."""
        self._collect_anew, self._loop = collect_anew, loop
        self._of_import, self._directory = contextvars.copy_context(), Path.cwd()
        self._variables = self._of_import.copy()
        self._serve: Callable[[Toolbox], None] = lambda _toolbox: None
        self._has_instance = True
        self.toolbox = replace(self._variables.run(collect_anew), awaits_setup=True)

    @property
    def is_set_up(self) -> bool:
        """Setup has run, and close hasn't."""
        return not self.toolbox.awaits_setup

    def serve_by(self, serve: Callable[[Toolbox], None]) -> None:
        """Calls serve with this toolbox and each later one, under its context variables."""
        self._serve = serve
        self._use(self.toolbox)

    def set_up(self) -> None:
        """Does what setup does. After close it makes a new instance for that."""
        toolbox = replace(self.toolbox, awaits_setup=False)
        if not self._has_instance:
            os.chdir(self._directory)
            toolbox = self._variables.run(self._collect_anew)
        try:
            self._variables.run(setup, toolbox, self._loop)
        except BaseException:
            ownmodules.forget_adapter(toolbox.adapter)
            raise
        ownmodules.record_names()
        self._use(toolbox)

    def close(self) -> None:
        """Does what close does, and frees the instance, whose constructor may have read files."""
        try:
            self.close_for_good()
        except (Exception, SystemExit):
            logging.getLogger("snakepit").exception("the adapter's close has failed")
        ownmodules.forget_adapter(self.toolbox.adapter)
        self._variables, self._loop.setup_variables = self._of_import.copy(), None
        self._has_instance = False
        self._use(_without_adapter(self.toolbox))
        gc.collect()  # a later finalizer would write its buffer over the session's file

    def close_for_good(self) -> None:
        """Does what close does, at the worker's end."""
        if self.is_set_up:
            self._variables.run(close, self.toolbox, self._loop)
        else:
            self._variables.run(self.toolbox.resources.close)

    def _use(self, toolbox: Toolbox) -> None:
        self.toolbox = toolbox
        self._variables.run(self._serve, toolbox)


def _without_adapter(toolbox: Toolbox) -> Toolbox:
    """Gives a toolbox that is described alike, and refers to no instance or resource."""
    tools = {
        name: replace(tool, function=_refuse, resources=None)
        for name, tool in toolbox.tools.items()
    }
    own_hooks = {name: replace(hook, function=_refuse) for name, hook in toolbox.hooks.items()}
    fallback = toolbox.fallback and replace(toolbox.fallback, function=_refuse)
    closed = replace(toolbox, tools=tools, hooks=own_hooks, fallback=fallback)
    return replace(closed, adapter=None, resources=Resources(), awaits_setup=True)


def _refuse(*_positional: object, **_named: object) -> NoReturn:
    raise errors.InternalError("the adapter is closed", hint="call again")


def _call_if_defined(adapter: object | None, name: str, loop: ToolLoop) -> None:
    method = getattr(adapter, name, None)
    if callable(method):
        result = method()
        if inspect.isawaitable(result):
            if loop.setup_variables is None:
                loop.setup_variables = contextvars.copy_context()
            own = loop.setup_variables
            loop.run(result, own)
            variables.assign(variables.changed_in(own))  # as if it had run in this thread
