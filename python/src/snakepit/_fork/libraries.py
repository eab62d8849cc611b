"""Keeps well-known libraries from leaving threads and connections in the forkserver."""

from __future__ import annotations

import contextlib
import ctypes
import functools
import gc
import os
import signal
import sys
import threading
import warnings
from typing import TYPE_CHECKING, Any, Final

from snakepit._fork import threads

if TYPE_CHECKING:
    from collections.abc import Callable

    from snakepit._process.patches.temporary import Patches

_NO_BACKGROUND_THREAD: Final = "background_thread:false"
# Native code reads these. They bypass os.environ, so the adapter's own setdefault still counts.
_VARIABLES: Final = {
    "JE_ARROW_MALLOC_CONF": _NO_BACKGROUND_THREAD,
    "ORT_DISABLE_TELEMETRY": "1",
    "ORT_INTRA_OP_NUM_THREADS": "1",
    "TOKENIZERS_PARALLELISM": "false",
}
_OF_POLARS: Final = "_RJEM_MALLOC_CONF"
# The hub's client opens its connections again when it needs them.
_CLOSERS: Final = (
    ("huggingface_hub.utils._http", "close_session"),
    ("huggingface_hub.utils._http", "reset_sessions"),  # before version 1
)
_POLARS_START: Final = "__register_startup_deps"


class Libraries:
    """Is made before the import. Where a library has changed, forkcheck finds its threads."""

    def __init__(self, patches: Patches) -> None:
        self._patches = patches
        self.postponed: list[Callable[[], object]] = []
        """The calls of the import that each worker makes instead."""
        self.shared: set[str] = set()
        """As in Verdict."""
        for name in _VARIABLES.keys() - os.environ.keys():
            os.putenv(name, _VARIABLES[name])
        if os.environ.keys().isdisjoint({"OMP_NUM_THREADS", "ORT_INTRA_OP_NUM_THREADS"}):
            os.unsetenv("ORT_INTRA_OP_NUM_THREADS")  # blas_threads is unlimited
        os.environ.setdefault("HF_HUB_DISABLE_XET", "1")  # downloads then use plain HTTP
        options = os.environ.get(_OF_POLARS, "")  # a parent that has imported polars sets some
        if "background_thread" not in options:
            os.environ[_OF_POLARS] = f"{options},{_NO_BACKGROUND_THREAD}".lstrip(",")
        patches.after_import("polars._plr", self._postpone_polars)
        # Arrow would keep a pipe and a thread for Ctrl-C, which a worker ignores.
        patches.after_import("pyarrow", lambda arrow: arrow.enable_signal_handlers(enable=False))
        patches.after_import("pyarrow.compute", self._watch_arrow)

    def settle(self) -> None:
        """Ends the threads and connections that their libraries start again on demand."""
        for module, name in _CLOSERS:
            with contextlib.suppress(Exception):  # it isn't imported, or is another version
                getattr(sys.modules[module], name)()
        with contextlib.suppress(Exception):
            _settle_tqdm(sys.modules["tqdm.std"])
        if numba := sys.modules.get("numba.np.ufunc.parallel"):
            vars(numba)["_backend_init_process_lock"] = None  # each worker makes its own semaphore
        gc.collect()
        with contextlib.suppress(KeyError, OSError, AttributeError):
            _reset_sqlite(sys.modules["_sqlite3"])
        if threads.others() and any("openblas" in m.file for m in threads.mappings()):
            _run_fork_handlers()

    def resume(self) -> None:
        """Gives a forked worker what an executed one has."""
        for name in _VARIABLES.keys() - os.environ.keys():
            os.unsetenv(name)
        for call in self.postponed:
            call()

    def _watch_arrow(self, compute: Any) -> None:
        text = "started the generator of pyarrow.compute.random"  # nothing seeds it anew
        self._patches.observe(compute, "random", lambda *_: self.shared.add(text))

    def _postpone_polars(self, module: Any) -> None:
        """Postpones the start of the thread that deletes a query's files; no variable does."""
        start: Any = getattr(module, _POLARS_START, None)

        def postpone(*arguments: object) -> None:
            self.postponed.append(functools.partial(start, *arguments))

        if start is not None:
            self._patches.replace(module, _POLARS_START, postpone)


def _reset_sqlite(module: Any) -> None:
    """Makes SQLite seed its generator anew at the next use. Any write has seeded it."""
    ctypes.CDLL(getattr(module, "__file__", None)).sqlite3_randomness(0, None)


def _settle_tqdm(module: Any) -> None:
    for thread in threading.enumerate():
        if isinstance(thread, module.TMonitor):
            thread.exit()
    # All workers would share this semaphore, and a killed one could leave it taken.
    kind = module.TqdmDefaultWriteLock
    for lock in gc.get_referrers(kind):
        if type(lock) is kind:
            lock.locks = [kind.th_lock]
    del kind.mp_lock


def _run_fork_handlers() -> None:
    """Forks once, at which OpenBLAS ends its threads."""
    with contextlib.suppress(OSError), warnings.catch_warnings(action="ignore"):
        child = os.fork()
        if child == 0:
            os._exit(0)
        os.kill(child, signal.SIGKILL)  # a handler in it may wait for another thread's lock
        os.waitpid(child, 0)
