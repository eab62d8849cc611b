"""IPython's shell, with a result in the place of a terminal. A forkserver makes it for all."""

from __future__ import annotations

import atexit
import base64
import codeop
import contextlib
import functools
import json
import sys
import tempfile
import warnings
from typing import TYPE_CHECKING, Any, Final

import msgspec
from IPython.core.compilerop import CachingCompiler
from IPython.core.displayhook import DisplayHook
from IPython.core.displaypub import DisplayPublisher
from IPython.core.interactiveshell import InteractiveShell
from IPython.core.profiledir import ProfileDir
from traitlets.config import Config
from typing_extensions import override

from snakepit._interpreter import messages
from snakepit._interpreter.confined import commands, limitedmagics, moduleobjects

if TYPE_CHECKING:
    from collections.abc import Callable

# IPython replaces these for a terminal.
_OF_PYTHON: Final = ("exit", "quit", "open")


class _Publisher(DisplayPublisher):
    @override
    def publish(
        self,
        data: dict[str, Any],
        metadata: object = None,
        *_deprecated: object,
        transient: dict[str, Any] | None = None,
        update: bool = False,
        **_more: object,
    ) -> None:
        name = str((transient or {}).get("display_id", ""))[:256]
        instance().send(messages.Shown("update" if update else "display", _as_texts(data), name))

    @override
    def clear_output(self, wait: bool = False) -> None:
        instance().send(messages.Shown("clear_later" if wait else "clear"))


class _ValueHook(DisplayHook):
    @override
    def write_output_prompt(self) -> None:
        pass

    @override
    def write_format_data(self, format_dict: dict[str, Any], md_dict: object = None) -> None:
        instance().send(messages.Shown("value", _as_texts(format_dict)))

    @override
    def log_output(self, format_dict: object) -> None:
        """Keeps no copy of the bundle."""


class _Compiler(CachingCompiler):
    def __init__(self) -> None:
        super().__init__()
        # A cell is complete, so its error names the open bracket and is a plain SyntaxError.
        self.flags &= ~codeop.PyCF_ALLOW_INCOMPLETE_INPUT  # type: ignore[attr-defined]

    @override
    def get_code_name(self, raw_code: str, transformed_code: str, number: int) -> str:
        return instance().name_source(transformed_code)


class Shell(InteractiveShell):
    """Has no history on disk, no thread and no window. A kernel sets the first two attributes."""

    send: Callable[[messages.Shown], None] = staticmethod(lambda _shown: None)
    name_source: Callable[[str], str] = staticmethod(lambda _code: "<cell>")
    failures: list[BaseException]
    """What IPython would have printed a traceback of."""

    @override
    def init_sys_modules(self) -> None:
        """Leaves __main__ to the Workspace."""

    @override
    def init_virtualenv(self) -> None:
        """The pool has chosen the environment."""

    @override
    def init_user_ns(self) -> None:
        super().init_user_ns()
        for name in _OF_PYTHON:
            self.user_ns.pop(name, None)

    @override
    def enable_gui(self, gui: object = None) -> None:
        pass

    @override
    def enable_matplotlib(self, gui: object = None) -> Any:
        return super().enable_matplotlib("inline")

    @override
    def system(self, cmd: str) -> None:
        """Runs ``!command``."""
        line = self.var_expand(cmd, depth=1)
        if commands.INSTALLS.match(line):
            commands.skip_install(line)
        else:
            self.user_ns["_exit_code"] = self.user_ns_hidden["_exit_code"] = commands.show(line)

    @override
    def showtraceback(self, exc_tuple: Any = None, *_how: object, **_more: object) -> None:
        failure = exc_tuple[1] if isinstance(exc_tuple, tuple) else sys.exception()
        if failure is not None:
            self.failures.append(failure)
        else:
            limitedmagics.tell(limitedmagics.NO_TRACEBACK)

    showsyntaxerror = showindentationerror = showtraceback

    @override
    def set_next_input(self, s: str, replace: bool = False) -> None:
        limitedmagics.tell(limitedmagics.NO_PROMPT)

    @override
    def debugger(self, force: bool = False) -> None:
        if force:
            limitedmagics.tell(limitedmagics.NO_DEBUGGER)

    @override
    def _tee(self, channel: str) -> Any:
        """Keeps no copy of the output."""
        return contextlib.nullcontext()

    @override
    def _format_exception_for_storage(self, *_failure: object, **_how: object) -> dict[str, Any]:
        """Spares each error a traceback that nobody reads."""
        return {}


@functools.cache
def instance() -> Shell:
    """Gives this process's shell. A cell can't write to its profile, and has no need to."""
    config = Config()
    config.HistoryManager.enabled = False
    config.InteractiveShell.merge(
        Config(colors="nocolor", display_page=True, separate_out2="", history_load_length=0)
    )
    with tempfile.TemporaryDirectory() as folder:
        shell: Shell = Shell.instance(
            config=config,
            ipython_dir=folder,
            profile_dir=ProfileDir(location=folder),
            compiler_class=_Compiler,
            displayhook_class=_ValueHook,
            display_pub_class=_Publisher,
        )
    limitedmagics.wrap_all(shell)
    atexit.unregister(shell.atexit_operations)
    for name in _OF_PYTHON:
        shell.builtin_trap.auto_builtins.pop(name, None)
    warnings.filterwarnings("ignore", "To exit: use")
    shell.failures, shell.db = [], {}  # %cd keeps its history there
    globals()["made"] = shell  # a variable that holds it comes back as the next kernel's
    moduleobjects.note(__name__)
    return shell


def _as_texts(bundle: dict[str, Any]) -> dict[str, str]:
    forms = list(bundle.items())[: messages.MAX_FORMS]
    return {str(kind)[:256]: _as_text(kind, form) for kind, form in forms}


def _as_text(kind: str, form: object) -> str:
    if isinstance(form, bytes):
        return base64.b64encode(form).decode()
    if isinstance(form, str) and not str(kind).endswith("json"):
        return form.encode(errors="backslashreplace").decode()
    # json takes any key, and msgspec writes null for the NaN that JSON lacks.
    return msgspec.json.encode(json.loads(json.dumps(form, default=_plain))).decode()


def _plain(value: Any) -> object:
    """Takes arrays, times and whatever else a cell's data may have."""
    convert = getattr(value, "tolist", None) or getattr(value, "isoformat", None)
    return str(value) if convert is None else convert()
