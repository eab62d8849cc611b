"""Runs the lines of a cell that are for bash. IPython's own way needs a terminal."""

from __future__ import annotations

import contextlib
import io
import re
import shutil
import subprocess
import sys
import tempfile
from typing import Final

INSTALLS: Final = re.compile(
    r"[%!]?\s*(\S*python\S* -m |\{sys.executable\} -m |uv )?"
    r"(pip3?|conda|mamba|apt|apt-get) .*install"
)


def skip_install(line: str) -> None:
    """Stands for a line like ``!pip install``."""
    text = "packages can't be installed from a cell; import those that the pool has"
    sys.stderr.write(f"Skipped `{line}`: {text}.\n")


def show(command: str) -> int:
    """Runs a command with the cell's output as its own, and gives its exit status."""
    fd = _descriptor_of(sys.stdout)
    if fd is not None:
        return _run(command, fd).returncode
    # Unlike a pipe, a file needs no wait for the programs in the background.
    with tempfile.TemporaryFile("w+", encoding="utf-8", errors="replace", newline="") as file:
        status = _run(command, file.fileno()).returncode
        file.seek(0)
        shutil.copyfileobj(file, sys.stdout)
    return status


def output_of(command: str) -> str:
    """Gives both streams of a command. It waits for programs that keep them open."""
    return _run(command, subprocess.PIPE).stdout.decode(errors="replace")


def _descriptor_of(stream: object) -> int | None:
    """Gives None if the text must go through the stream, as under redirect_stdout or a tee."""
    if type(stream) is io.TextIOWrapper:
        with contextlib.suppress(OSError, ValueError):
            stream.flush()
            return stream.fileno()
    return None


def _run(command: str, output: int) -> subprocess.CompletedProcess[bytes]:
    errors = subprocess.STDOUT if output == subprocess.PIPE else None
    shell = shutil.which("bash") or "/bin/sh"  # notebooks are written for bash
    done = subprocess.run([shell, "-c", command], check=False, stdout=output, stderr=errors)  # noqa: S603
    if done.returncode > 0:
        sys.stderr.write(f"The command has exited with status {done.returncode}.\n")
    elif done.returncode < 0:
        sys.stderr.write(f"The command was ended by signal {-done.returncode}.\n")
    return done
