"""The folder of multiprocessing's sockets, in a worker whose TMPDIR is too long for them."""

from __future__ import annotations

import os
from importlib import import_module
from pathlib import Path
from typing import Final

from snakepit._values import socketdir

# What managers, the start method forkserver and shared descriptors make below TMPDIR.
_BELOW_TEMP: Final = len("pymp-12345678/listener-12345678")


def keep_short() -> None:
    """Has multiprocessing use the worker's own folder, which is short and which the host removes.

    TMPDIR stays as it is, since the worker's folder may be in memory.
    """
    stacks = os.environ.get("SNAKEPIT_WORKER_STACKS")
    if not stacks or os.environ.get("SNAKEPIT_WORKER_SANDBOX"):  # a sandbox forbids connect
        return
    # gettempdir would fix its answer before the adapter can set TMPDIR.
    if socketdir.fits(os.environ.get("TMPDIR", ""), _BELOW_TEMP):
        return
    # multiprocessing.util.get_temp_dir reads it, and child processes inherit it.
    process = import_module("multiprocessing").current_process()
    process._config["tempdir"] = str(Path(stacks).parent)  # noqa: SLF001
