"""A host in another process, as the pytest plugin starts and calls it."""

from __future__ import annotations

import contextlib
import json
import os
import subprocess
import sys
import tempfile
from dataclasses import dataclass, replace
from typing import TYPE_CHECKING, Any, Final, Self

from snakepit import errors

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence
    from pathlib import Path

    from snakepit.client import Client

# Has the host stop when the tests are killed: 1 is PR_SET_PDEATHSIG, and 15 SIGTERM.
_TIED: Final = (
    "import ctypes,os,sys;ctypes.CDLL(None).prctl(1,15);os.execv(sys.argv[1],sys.argv[1:])"
)


@dataclass(frozen=True)
class RealHost:
    """Calls the tools of a running host. Failures are those of snakepit.errors.

    A tool's traceback is attached to its exception as a note. Pass ``socket`` as ``--host`` to run
    commands of ``snakepit`` against this host.
    """

    _stub: Client
    socket: str
    """For ``snakepit --host``."""
    session: str = ""
    timeout: float = 0.0

    def using(self, *, session: str = "", timeout: float = 0.0) -> Self:
        """Gives the same host, with a session or a timeout in seconds for its calls."""
        return replace(self, session=session or self.session, timeout=timeout or self.timeout)

    @property
    def client(self) -> Client:
        """The host's client, which also has its stored jobs."""
        return self._stub.using(session=self.session or None, timeout=self.timeout or None)

    def call(self, tool: str, /, **arguments: object) -> Any:
        """Gives a tool's result, or the list of its chunks."""
        return self._configured().call(tool, **arguments)

    def stream(self, tool: str, /, **arguments: object) -> Iterator[Any]:
        """Gives a tool's chunks as they come. Closing the iterator cancels the call."""
        with self._configured().stream(tool, **arguments) as chunks:
            yield from chunks

    def close_session(self) -> None:
        """Ends the session."""
        self._stub.close_session(self.session)

    def _configured(self) -> Client:
        # Released tests rely on a File being a map, and on an Input that may be left out.
        client = self._stub.using(
            session=self.session or None, timeout=self.timeout or None, returns=Any
        )
        client._settings = replace(client._settings, requires_input=False)  # noqa: SLF001  the SDK's own
        return client


@contextlib.contextmanager
def serving(command: Sequence[str], folder: Path) -> Iterator[RealHost]:
    """Runs ``snakepit serve`` with a data directory of its own."""
    # pytest loads the plugin also for tests that don't use it, and they needn't import gRPC.
    from snakepit.client import Client  # noqa: PLC0415

    tie = [sys.executable, "-Ic", _TIED] if sys.platform == "linux" else []
    env = {name: v for name, v in os.environ.items() if not name.startswith("SNAKEPIT_")}
    with contextlib.ExitStack() as stack:
        data = stack.enter_context(tempfile.TemporaryDirectory(prefix="snakepit-"))
        words = [*tie, *command, "--data-dir", data, "-o", "json"]
        process = subprocess.Popen(words, cwd=folder, env=env, stdout=subprocess.PIPE)  # noqa: S603
        stack.enter_context(process)  # waits for the process, after terminate
        stack.callback(process.terminate)
        ready = process.stdout.readline() if process.stdout else b""
        if not ready:
            raise errors.StartFailedError("the host didn't start; the captured stderr says why")
        socket = json.loads(ready)["socket"]
        yield RealHost(stack.enter_context(Client(socket, reconnect_wait=0)), socket)
