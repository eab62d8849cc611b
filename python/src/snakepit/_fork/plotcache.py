"""Lets a forkserver import matplotlib without a home folder, and without a trace.

matplotlib would warn, and make a temporary folder that only a clean exit removes. Its list of fonts
stays in the memory that all workers share, so the folder isn't needed after the import.
"""

from __future__ import annotations

import contextlib
import os
import sys
import tempfile
from pathlib import Path
from typing import TYPE_CHECKING, Final

if TYPE_CHECKING:
    from collections.abc import Iterator

_VARIABLE: Final = "MPLCONFIGDIR"


@contextlib.contextmanager
def during_imports() -> Iterator[None]:
    """Lends matplotlib a folder if it has none, and then lets each worker find its own."""
    with contextlib.ExitStack() as stack:
        stack.callback(_forget_folders)
        if not os.environ.get(_VARIABLE) and not _has_home():
            with contextlib.suppress(OSError):  # an import of matplotlib then says what it lacks
                folder = tempfile.TemporaryDirectory(prefix="matplotlib-", dir=_own_folder())
                os.environ[_VARIABLE] = stack.enter_context(folder)
                stack.callback(os.environ.pop, _VARIABLE, None)
        yield


def _has_home() -> bool:
    try:
        return os.access(Path.home(), os.W_OK)
    except RuntimeError:
        return False


def _own_folder() -> Path | None:
    """Gives the folder that the host removes after this process, also if it's killed."""
    file = os.environ.get("SNAKEPIT_WORKER_STACKS")
    return Path(file).parent if file else None


def _forget_folders() -> None:
    tempfile.tempdir = None  # a worker has a TMPDIR of its own
    names = vars(sys.modules["matplotlib"]) if "matplotlib" in sys.modules else {}
    for name in names.keys() & {"get_configdir", "get_cachedir"}:
        names[name] = getattr(names[name], "__wrapped__", names[name])  # without its cache
