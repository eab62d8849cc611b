"""Runs venv, pip and uv, and reports their progress."""

import os
import re
import shutil
import subprocess
import sys
from collections import deque
from collections.abc import Mapping
from pathlib import Path

from .passwords import hosts_only, masked
from .request import FAILED, InstallError

PROGRESS = re.compile(r"(Collecting|Processing|Downloading|Building|Install\w+) (?!.*\.metadata)")


def say(line: str) -> None:
    """Reports progress."""
    sys.stderr.write(line + "\n")
    sys.stderr.flush()


def run(
    *command: object, env: Mapping[str, str | None] | None = None, cwd: Path | None = None
) -> None:
    """Runs a program with its variables changed by env, and passes on its lines of progress."""
    variables = {**os.environ, "GIT_TERMINAL_PROMPT": "0", "PYTHONUNBUFFERED": "1", **(env or {})}
    last = deque[str](maxlen=20)
    with subprocess.Popen(  # noqa: S603
        [str(word) for word in command],
        cwd=cwd,
        env={name: value for name, value in variables.items() if value is not None},
        stdin=subprocess.DEVNULL,
        stdout=subprocess.PIPE,
        stderr=subprocess.STDOUT,
        errors="replace",
    ) as process:
        for raw in process.stdout or ():
            line = masked(raw.strip())
            last.append(line[:500])
            if PROGRESS.match(line):
                say(f"  {line[:100]}")
    if process.returncode:
        raise InstallError(FAILED + "\n".join(last))


def machines_uv() -> str | None:
    """Finds uv on the PATH or beside the interpreter."""
    found = shutil.which("uv") or shutil.which("uv", path=Path(sys.executable).parent)
    return os.path.abspath(found) if found and os.sep in found else found  # noqa: PTH100


def reason_of(failure: Exception) -> str:
    """Gives a program's last lines as one, without the parts of URLs that may be secret."""
    text = hosts_only(str(failure).removeprefix(FAILED))
    lines = [line for line in text.splitlines() if line and not line.startswith("[notice]")]
    return " ".join(lines[-8:]).rstrip(".") or "it gave no reason"
