"""Names the other threads of this process, and the library of each."""

from __future__ import annotations

import contextlib
import os
import re
import threading
from dataclasses import dataclass
from pathlib import Path
from typing import Final

_STACK_BYTES: Final = 2048
_RUNTIME: Final = re.compile(r"/(libc|libm|libpthread|libstdc|libgcc_s|ld|(lib)?python3?)\b[^/]*$")
_PACKAGE: Final = re.compile(r"-packages/(\w+)")


@dataclass(frozen=True, slots=True)
class Thread:
    """A thread beside the first one."""

    name: str
    """Empty for a native thread without a name of its own."""
    file: str
    """The shared library in which a native thread waits, if that can be told."""
    module: str = ""
    """The module of the code that a thread of Python runs."""

    def label(self) -> str:
        """Names the thread and its library."""
        package = _PACKAGE.search(self.file)
        owner = self.module or (package[1].strip("_") if package else Path(self.file).name)
        name = self.name or "a native thread"
        return f"{name} of {owner}" if owner else name

    def is_restarted(self) -> bool:
        """Reports whether it's an idle thread of Arrow, which restarts its pools after os.fork."""
        return not self.name and Path(self.file).name.startswith("libarrow.so")


def others() -> list[Thread]:
    """Lists the threads beside the first one."""
    of_python = {str(thread.native_id): thread for thread in threading.enumerate()}
    own_name = Path("/proc/self/comm").read_bytes()
    found = []
    for task in Path("/proc/self/task").iterdir():
        if task.name == str(os.getpid()):
            continue
        if thread := of_python.get(task.name):
            code = getattr(thread, "_target", None) or thread
            found.append(Thread(thread.name, "", getattr(code, "__module__", None) or ""))
            continue
        with contextlib.suppress(OSError):  # it has ended
            name = (task / "comm").read_bytes().removeprefix(own_name)
            found.append(Thread(name.decode(errors="replace").strip(), _library_of(task)))
    return found


def _library_of(task: Path) -> str:
    """Finds the first return address on a waiting thread's stack that is in a library's code."""
    with contextlib.suppress(OSError, ValueError, IndexError, TypeError):  # it runs, or is hidden
        stack_pointer = int((task / "syscall").read_text().split()[-2], 16)
        with Path("/proc/self/mem").open("rb", buffering=0) as memory:
            words = memoryview(os.pread(memory.fileno(), _STACK_BYTES, stack_pointer)).cast("P")
        code = [m for m in mappings() if "x" in m.mode and m.file[:1] == "/"]
        code = [m for m in code if not _RUNTIME.search(m.file)]
        return next((m.file for word in words for m in code if word in m.addresses), "")
    return ""


@dataclass(frozen=True, slots=True)
class Mapping:
    """A line of /proc/self/maps."""

    addresses: range
    mode: str
    file: str


def mappings() -> list[Mapping]:
    """Lists the memory of this process."""
    found = []
    for line in Path("/proc/self/maps").read_text(errors="replace").splitlines():
        span, mode, *rest = line.split(maxsplit=5)
        start, end = (int(address, 16) for address in span.split("-"))
        found.append(Mapping(range(start, end), mode, "".join(rest[3:])))
    return found
