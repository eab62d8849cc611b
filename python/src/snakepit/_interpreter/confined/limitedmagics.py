"""Makes the magics of IPython say so when they can't do their work in a cell."""

from __future__ import annotations

import functools
import sys
from typing import TYPE_CHECKING, Final

from snakepit._interpreter.confined import commands

if TYPE_CHECKING:
    from collections.abc import Callable

    from IPython.core.interactiveshell import InteractiveShell

NO_PROMPT: Final = (
    "%load and %recall put code into the next prompt, and cells have none, so nothing is loaded. "
    "Use %run FILE to run a file, or %pycat FILE to read it."
)
NO_TRACEBACK: Final = "%tb has nothing to show: only the result of a failed cell has its traceback."
NO_DEBUGGER: Final = "%debug and %pdb can't work, because cells have no terminal."

_INSTALLERS: Final = ("pip", "uv", "conda", "mamba")
_WITHOUT_EFFECT: Final = {
    "pdb": NO_DEBUGGER,
    "xmode": "%xmode has no effect: a cell's error always has Python's own traceback.",
    "gui": "%gui has no effect, because cells have no windows.",
}


def tell(text: str) -> None:
    """Writes a line to the cell's stderr."""
    sys.stderr.write(f"{text}\n")


def wrap_all(shell: InteractiveShell) -> None:
    """Replaces those of the magics that this version of IPython has."""
    for name in (*_INSTALLERS, *_WITHOUT_EFFECT):
        original = shell.find_line_magic(name)
        if original is not None:
            shell.magics_manager.register_function(_wrapped(name, original), magic_name=name)


def _wrapped(name: str, original: Callable[[str], object]) -> Callable[[str], object]:
    @functools.wraps(original)
    def magic(line: str) -> object:
        if commands.INSTALLS.match(f"{name} {line}"):  # IPython would go on to advise a restart
            commands.skip_install(f"%{name} {line}")
            return None
        if name in _WITHOUT_EFFECT:
            tell(_WITHOUT_EFFECT[name])
        return original(line)

    return magic
