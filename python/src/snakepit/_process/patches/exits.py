"""Makes ``os._exit`` write the stacks, by which a host says where a worker has ended itself."""

from __future__ import annotations

import contextlib
import faulthandler
import os
from typing import NoReturn


def install(fd: int) -> None:
    """Has this process, and none of its children, write its stacks to a file at ``os._exit``."""
    pid, end = os.getpid(), os._exit

    def _exit(status: int) -> NoReturn:
        if os.getpid() == pid:
            with contextlib.suppress(OSError):
                os.write(fd, b"os._exit\n")
                faulthandler.dump_traceback(fd)
        end(status)

    _exit.__module__, _exit.__qualname__ = "os", "_exit"  # pickle finds it by these
    os._exit = _exit
