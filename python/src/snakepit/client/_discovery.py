"""Finds the running host that an environment means, by the rules of Go's package discover."""

from __future__ import annotations

import hashlib
import json
import os
import re
import shutil
import socket
import stat
import subprocess
import sys
from dataclasses import dataclass
from pathlib import Path
from typing import Final

from snakepit import errors
from snakepit._values import socketdir

_START_ONE: Final = (
    "start one with `snakepit serve FILE.py`, or say where it is: "
    "Client(ADDRESS), Client(data_dir=…), SNAKEPIT_HOST or SNAKEPIT_DATA_DIR"
)
_PROGRAM_TIMEOUT: Final = 30.0


@dataclass(frozen=True, slots=True)
class Found:
    """A host on this machine."""

    socket: str
    data_dir: Path | None = None
    """None for a private host."""

    def current_socket(self) -> str:
        """Gives the socket of the host that has the data directory now."""
        recorded = _recorded_socket(self.data_dir) if self.data_dir is not None else ""
        path = recorded or self.socket
        _refuse_taken_over(Path(path).parent.parent)
        return path


def find(data_dir: str, instance: str) -> Found:
    """Finds the host of a data directory. Empty arguments are taken from the environment."""
    data_dir = data_dir or os.getenv("SNAKEPIT_DATA_DIR", "")
    instance = instance or os.getenv("SNAKEPIT_INSTANCE", os.getenv("SNAKEPIT_INSTANCE_NAME", ""))
    if os.getenv("SNAKEPIT_CONFIG"):
        return _in(_configured_dir(data_dir, instance))
    folder = Path(data_dir).expanduser().absolute() if data_dir else _default_dir()
    if instance:
        if not re.fullmatch(r"[A-Za-z0-9][A-Za-z0-9_.-]{0,63}", instance):
            raise errors.make("invalid_config", f"an instance can't be named {instance[:80]!r}")
        return _in(folder / "instances" / instance)
    if data_dir or _answers(_recorded_socket(folder)):
        return _in(folder)
    return _only_host(folder)


def _default_dir() -> Path:
    state = Path(os.getenv("XDG_STATE_HOME", ""))
    return (state if state.is_absolute() else Path.home() / ".local" / "state") / "snakepit"


def _in(folder: Path) -> Found:
    path = _recorded_socket(folder)
    if not path:
        text = f"no host is running in {folder}: it has no host.json that this user can read"
        raise errors.UnavailableError(text, hint=_START_ONE)
    return Found(path, folder)


def _recorded_socket(folder: Path) -> str:
    try:
        return str(json.loads((folder / "host.json").read_bytes())["socket"])
    except (OSError, ValueError, KeyError, TypeError):
        return ""


def _refuse_taken_over(base: Path) -> None:
    """Refuses a short folder that another user has made again after its removal."""
    named = re.match(r"snakepit-(\d+)", base.name)
    if named is None or str(base.parent) not in socketdir.SHORT_PARENTS:
        return
    try:
        owner = base.lstat().st_uid
    except OSError:
        return
    if owner not in (int(named[1]), os.getuid()):
        text = f"{base}, the folder of the host's socket, is now another user's"
        raise errors.UnavailableError(text, hint=_START_ONE)


def _configured_dir(data_dir: str, instance: str) -> Path:
    """Asks the program, which is the only reader of configuration files."""
    folders = os.pathsep.join([str(Path(sys.executable).parent), *os.get_exec_path()])
    program = shutil.which("snakepit", path=folders)
    if program is None:
        text = "SNAKEPIT_CONFIG is set, and the program snakepit, which reads it, isn't on PATH"
        raise errors.make("invalid_config", text, hint="give the client the host's address")
    # As a flag, a file that can't be read is an error, and no other host is taken instead.
    flags = {"config": os.environ["SNAKEPIT_CONFIG"], "data-dir": data_dir, "instance": instance}
    command = [program, "status", "-o", "json", *(f"--{k}={v}" for k, v in flags.items() if v)]
    try:
        done = subprocess.run(command, capture_output=True, timeout=_PROGRAM_TIMEOUT, check=False)  # noqa: S603
    except (OSError, subprocess.TimeoutExpired) as e:
        raise errors.UnavailableError(str(e), hint=_START_ONE) from e
    try:
        return Path(json.loads(done.stdout)["data_dir"])
    except (ValueError, KeyError):
        said = done.stderr.decode(errors="replace").strip()
        text = f"`snakepit status` finds no host for SNAKEPIT_CONFIG: {said}"
        raise errors.UnavailableError(text, hint=_START_ONE) from None


def _only_host(default: Path) -> Found:
    """Takes the only host that runs, unless the default directory's own may be restarting."""
    others = [host for host in _running() if host.data_dir != default]
    if not others:
        return _in(default)
    if len(others) == 1 and not (default / "lock").exists():
        return others[0]
    names = ", ".join(str(host.data_dir or host.socket) for host in others[:8])
    text = f"no host is running in {default}; these run on this machine: {names}"
    raise errors.UnavailableError(text, hint="choose one, with Client(data_dir=…) or SNAKEPIT_HOST")


def _running() -> list[Found]:
    # TMPDIR may lead to a short parent.
    bases = {base.resolve(): base for base in _run_bases() if _is_private(base)}.values()
    sockets = sorted(path for base in bases for path in base.glob("*/api.sock"))
    return [Found(str(path), _owner(path.parent)) for path in sockets if _answers(str(path))]


def _run_bases() -> list[Path]:
    uid = os.getuid()
    session = Path(f"/run/user/{uid}")
    named = os.getenv("XDG_RUNTIME_DIR")
    if named and Path(named) != session:
        digest = hashlib.sha256(os.fsencode(os.path.normpath(named))).hexdigest()[:8]
        return [Path(named) / "snakepit", *_short_bases(f"snakepit-{uid}-{digest}")]
    temporary = Path(os.getenv("TMPDIR") or "/tmp")  # noqa: S108  as Go finds it
    bases = [session / "snakepit", temporary / f"snakepit-{uid}", *_short_bases(f"snakepit-{uid}")]
    bases += _bases_in_data_dirs()
    return [*bases, Path("/run/snakepit")] if uid == 0 else bases


def _bases_in_data_dirs() -> list[Path]:
    """A user without a runtime directory has the sockets there. Only Linux lists its sockets."""
    try:
        table = os.fsdecode(Path("/proc/net/unix").read_bytes())
    except OSError:
        return []
    return [Path(base) for base in re.findall(r"(?m) (/.*/run)/[0-9a-f]{8}/api\.sock$", table)]


def _short_bases(name: str) -> list[Path]:
    return [Path(parent, name) for parent in socketdir.SHORT_PARENTS]


def _is_private(folder: Path) -> bool:
    try:
        found = folder.lstat()
    except OSError:
        return False
    return stat.S_ISDIR(found.st_mode) and found.st_uid == os.getuid() and not found.st_mode & 0o077


def _owner(run: Path) -> Path | None:
    try:
        text = os.fsdecode((run / "data-dir").read_bytes()).strip()
    except OSError:
        return None
    return Path(text) if text else None


def _answers(path: str) -> bool:
    """Tells whether a process listens at a socket, even if it's too busy to accept."""
    if not path:
        return False
    with socket.socket(socket.AF_UNIX) as probe:
        probe.settimeout(1)
        try:
            probe.connect(path)
        except OSError as e:
            return isinstance(e, BlockingIOError | TimeoutError)
    return True
