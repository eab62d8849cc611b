"""What confined code may do, as the host has said it. proto/SANDBOX.md has the format."""

from __future__ import annotations

import enum
import json
import os
from dataclasses import dataclass
from pathlib import Path
from typing import Final, Literal

VARIABLE: Final = "SNAKEPIT_WORKER_SANDBOX"
"""The environment variable with the policy, as a JSON object."""

_FOLDER: Final = "SNAKEPIT_WORKER_FOLDER"


class SandboxError(Exception):
    """The sandbox can't be set up. The process may be half confined, and must end.

    A worker ends with its traceback, whose last line the host puts into the error of the start.
    """


class Level(enum.StrEnum):
    """The layers that confine a process."""

    LANDLOCK = "landlock"
    """Landlock and seccomp."""
    NAMESPACES = "namespaces"
    """Landlock and seccomp, inside namespaces with a root of their own."""


@dataclass(frozen=True)
class Policy:
    """A pool's sandbox, for one worker. A limit of 0 means that there is none."""

    private: Path
    """The worker's private folder. The code writes only in the three folders inside it."""
    read: tuple[str, ...] = ()
    """The files and folders that the operator has opened for reading."""
    closed: tuple[str, ...] = ()
    """The host's own files and folders. No readable folder may contain one of them."""
    code: tuple[str, ...] = ()
    """The application's folders. They join sys.path only once the process is confined."""
    preload: tuple[str, ...] = ()
    """Trusted modules, which a forkserver imports unconfined."""
    namespaces: Literal["auto", "required", "off"] = "auto"
    memory: int = 0
    """Bytes of private memory, for each process."""
    processes: int = 0
    """Processes and threads."""
    open_files: int = 0
    """Descriptors, for each process."""
    cpu_seconds: float = 0
    """CPU time for one call or cell."""
    file_size: int = 0
    """Bytes in one file."""
    folder_size: int = 0
    """Bytes in the private folder."""
    output: int = 0
    """Bytes of output for one call."""
    supervised: bool = False
    """The worker is trusted, and confines a child of its own."""
    newest_abi: int = 0
    """Makes Landlock behave as on an older kernel; only tests set it."""

    @property
    def files(self) -> Path:
        """The folder in which the code runs."""
        return self.private / "files"

    @property
    def temp(self) -> Path:
        """The code's TMPDIR."""
        return self.private / "tmp"

    @property
    def home(self) -> Path:
        """The code's HOME, where libraries keep their caches."""
        return self.private / "home"


def from_environment() -> Policy | None:
    """Reads the policy that the host has set; None if the pool has no sandbox.

    Raises:
        SandboxError: the policy can't be read, or asks for something that this SDK doesn't know.
    """
    text = os.environ.get(VARIABLE)
    if not text:
        return None
    try:
        fields = json.loads(text)
        fields |= {name: tuple(value) for name, value in fields.items() if isinstance(value, list)}
        folder = os.environ.get(_FOLDER, os.devnull + "/files")  # a forkserver has none
        return Policy(Path(folder).parent, **fields)
    except (ValueError, TypeError, KeyError, AttributeError) as e:
        msg = f"this SDK can't read the sandbox's policy ({e!r}); install the host's own SDK"
        raise SandboxError(msg) from e
