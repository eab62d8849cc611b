"""Tells whether processes that are forked from this one would work."""

from __future__ import annotations

import contextlib
import gc
import os
import signal
import sys
import time
from pathlib import Path
from typing import TYPE_CHECKING, Any, Final

from snakepit._fork import threads
from snakepit._fork.environment import TOKEN, shown_token

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence

# How often and at which interval to look for threads, in seconds. A library's pool needs a moment
# to end, and a native thread shows its library only once it waits.
_ATTEMPTS, _PAUSE = 20, 0.025
_MOST_NAMED: Final = 4

IN_EACH_WORKER: Final = "do that in setup or in a @resource, which run in each worker"
_OPENMP: Final = (
    "OpenMP can't be forked once it has run with several threads: set blas_threads to 1, "
    "and for numba's parallel=True also NUMBA_NUM_THREADS"
)
# By a part of a thread's name or of its library's path. The first that fits counts.
_CURES: Final = {
    "jemalloc": "add background_thread:false to JE_ARROW_MALLOC_CONF and _RJEM_MALLOC_CONF",
    "polars": "polars can't be forked after its first query: run that in a @resource",
    "onnxruntime": "a forked session of onnxruntime has one thread: set blas_threads and its "
    "intra_op_num_threads to 1, and leave ORT_DISABLE_TELEMETRY unset",
    "tokenizers": "leave TOKENIZERS_PARALLELISM unset",
    "libgomp": _OPENMP,
    "omp.so": _OPENMP,
    "hf_xet": "leave HF_HUB_DISABLE_XET unset, or reload now that the model is downloaded",
}


def unfit(obstacles: Sequence[str] = ()) -> str:
    """Says why a forked process might fail, and what to do; empty if none of it applies.

    Args:
        obstacles: those that `Files` has found.
    """
    for cause, cure in _causes(obstacles):
        return f"the import of the adapter {cause}; {cure}"
    return ""


def _causes(obstacles: Sequence[str]) -> Iterator[tuple[str, str]]:
    cuda: Any = getattr(sys.modules.get("torch"), "cuda", None)
    if cuda is not None and cuda.is_initialized():
        yield "initialised CUDA in torch", "move the model to its GPU in setup or in a @resource"
    if running := _lasting_threads():
        names = list(dict.fromkeys(thread.label() for thread in running))[:_MOST_NAMED]
        cures = dict.fromkeys(map(_cure_of, running))
        yield f"started threads ({', '.join(names)})", "; ".join(cures)
    if kind := _grpc_object():
        yield f"made a gRPC object ({kind})", IN_EACH_WORKER
    if any(_instances(("concurrent.futures.process", "_SafeQueue"))):
        yield "made a ProcessPoolExecutor", IN_EACH_WORKER
    if child := _piped_child():
        yield f"opened a pipe to the program {child}", IN_EACH_WORKER
    if obstacles:
        yield " and ".join(obstacles[:_MOST_NAMED]), IN_EACH_WORKER
    if signal.getitimer(signal.ITIMER_REAL)[0]:
        yield "set an alarm", IN_EACH_WORKER
    if shown_token()[1] != os.environb.get(TOKEN[:-1], b""):
        yield "wrote over the process's environment, as setproctitle does", "set SPT_NOENV=1"


def _cure_of(thread: threads.Thread) -> str:
    text = thread.name + thread.file.rpartition("-packages/")[2]
    return next((cure for part, cure in _CURES.items() if part in text), IN_EACH_WORKER)


def _lasting_threads() -> list[threads.Thread]:
    """Lists the threads that a forked process would miss, without those that are just ending."""
    for _ in range(_ATTEMPTS):
        found = [thread for thread in threads.others() if not thread.is_restarted()]
        if not found:
            break
        time.sleep(_PAUSE)
    return found


def shared_children() -> Iterator[str]:
    """Describes the programs that still run. Only their parent can wait for them."""
    for child in _instances(("subprocess", "Popen"), ("multiprocessing.popen_fork", "Popen")):
        if getattr(child, "pid", None) and child.poll() is None:
            yield f"started the process {child.pid}, whose exit status no worker can read"


def _piped_child() -> str:
    """Names a program whose answers all workers would read."""
    for child in _instances(("subprocess", "Popen")):
        if child.stdout is not None and not child.stdout.closed and child.poll() is None:
            with contextlib.suppress(OSError):
                return Path(f"/proc/{child.pid}/comm").read_text().strip()
    return ""


def _grpc_object() -> str:
    """Names the class of a channel or a server of gRPC that exists; empty if there is none."""
    for thing in _instances(
        ("grpc._channel", "Channel"),
        ("grpc._server", "_Server"),
        ("grpc.aio._channel", "Channel"),
        ("grpc.aio._server", "Server"),
    ):
        return f"{type(thing).__module__}.{type(thing).__qualname__}"
    return ""


def _instances(*classes: tuple[str, str]) -> Iterator[Any]:
    kinds = {id(getattr(sys.modules.get(module), name, None)) for module, name in classes}
    return (thing for thing in gc.get_objects() if id(type(thing)) in kinds)
