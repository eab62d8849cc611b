"""The steps before the worker serves: imports in the forkserver, and the fork of the supervisor."""

from __future__ import annotations

import contextlib
import dataclasses
import importlib
import importlib.util
import logging
import os
import resource
import shlex
import socket
import sys
from pathlib import Path
from typing import TYPE_CHECKING, Final

from snakepit._api.tool import DefinitionError
from snakepit._interpreter.confined import entry, libraries, processes
from snakepit._interpreter.kernels import Kernels, SupervisorError
from snakepit._interpreter.output import Output
from snakepit._sandbox import policy as policies
from snakepit._sessions.folder import own_folder

if TYPE_CHECKING:
    from collections.abc import Mapping

PRELOAD: Final = "numpy,pandas,matplotlib.pyplot"
"""The modules that a forkserver imports if they are installed, unless adapter_args name others."""

_forked: list[Kernels | Exception] = []


def import_ahead(arguments: Mapping[str, str]) -> None:
    """Imports, in a forkserver, the modules whose memory and import all sessions share.

    Raises:
        ImportError: a module that the adapter's argument preload names is missing.
    """
    libraries.set_variables()
    _require_ipython()
    notebook = importlib.import_module("snakepit._interpreter.confined.notebook")
    for name in arguments.get("preload", PRELOAD).replace(",", " ").split():
        if "preload" in arguments:
            importlib.import_module(name)
        elif importlib.util.find_spec(name.partition(".")[0]) is not None:
            _try_import(name)
    importlib.import_module("snakepit._calls.memoryrequests")
    entry.import_ahead()
    libraries.warm_up()
    notebook.warm_up()


def _require_ipython() -> None:
    if importlib.util.find_spec("IPython") is not None:
        return
    python = shlex.quote(sys.executable)
    command = f"{python} -m pip install ipython"
    if importlib.util.find_spec("pip") is None:
        command = f"uv pip install --python {python} ipython"
    msg = (
        f"builtin:interpreter needs IPython, and this Python lacks it: run `{command}`, or let "
        "the host build an environment with --set packages=ipython"
    )
    raise DefinitionError(msg)


def _try_import(name: str) -> None:
    try:
        importlib.import_module(name)
    except Exception as e:  # noqa: BLE001  a cell that imports it gets the error
        logging.getLogger("snakepit").warning("%s can't be imported ahead: %r", name, e)


def fork_supervisor() -> None:
    """Forks the first confined process, on the main thread and before gRPC starts.

    A failure waits for take_kernels, whose caller can tell the host.
    """
    try:
        folder = own_folder()
        if folder is not None:
            _import_nothing_from(folder)
            _require_ipython()
            _forked.append(start(folder, _policy()))
            os.chdir("/")  # no relative path of the worker may lead to what cells have written
    except (OSError, policies.SandboxError, DefinitionError) as e:
        _forked.append(e)


def _import_nothing_from(folder: Path) -> None:
    """Takes off sys.path what cells can write, as after an entry "." in PYTHONPATH.

    That's the session's folder, and the others in the worker's private folder.
    """
    private = folder.resolve().parent
    for found in [path for path in sys.path if Path(path).resolve().is_relative_to(private)]:
        sys.path.remove(found)
        sys.path_importer_cache.pop(found, None)


def _policy() -> policies.Policy | None:
    """Gives the pool's policy without the host's working folder, which holds no adapter here."""
    policy = policies.from_environment()
    return None if policy is None else dataclasses.replace(policy, code=())


def take_kernels() -> Kernels:
    """Gives what fork_supervisor has made, once.

    Raises:
        Exception: why it has failed.
    """
    if not _forked:
        msg = "builtin:interpreter needs a host that gives each session a worker of its own"
        raise SupervisorError(msg)
    found = _forked.pop()
    if isinstance(found, Exception):
        raise found
    return found


def start(folder: Path, policy: policies.Policy | None) -> Kernels:
    """Forks a supervisor for a folder. It ends with the calling thread."""
    ours, theirs = socket.socketpair()
    (out, their_out), (err, their_err) = os.pipe(), os.pipe()
    for stream in (sys.stdout, sys.stderr):
        with contextlib.suppress(Exception):
            stream.flush()
    if policy is not None:
        # The worker and the supervisor send descriptors; see _sandbox.limits.limit_open_files.
        _, hard = resource.getrlimit(resource.RLIMIT_NOFILE)
        resource.setrlimit(resource.RLIMIT_NOFILE, (hard, hard))
        processes.adopt_orphans()  # in a pid namespace the supervisor is a child of the child
    pid = processes.fork()
    if pid == 0:
        entry.run(theirs, (their_out, their_err), folder, policy)
    theirs.close()
    os.close(their_out)
    os.close(their_err)
    outputs = Output("stdout", out), Output("stderr", err)
    if policy is not None and policy.output:
        for output in outputs:
            output.max_streamed = policy.output
    kernels = Kernels(ours, outputs)
    kernels.folder_limit = 0 if policy is None else policy.folder_size
    kernels.read_paths = () if policy is None else tuple(dict.fromkeys(policy.read))
    kernels.kill_note = None if policy is None else policy.private / "killed"
    return kernels
