"""Reads tool.uv.cache-keys, in which a local package says what its build depends on."""

import contextlib
import glob
import os
import re
from collections.abc import Iterator
from pathlib import Path

from .formats import Table, table_if_any, uv_table


def keys_of(project: Path) -> list[Table]:
    """Gives a project's keys, each as a table. A text stands for a pattern of files."""
    told = uv_table(table_if_any(project / "pyproject.toml")).get("cache-keys")
    keys = told if isinstance(told, list) else []
    return [key if isinstance(key, dict) else {"file": key} for key in keys]


def files_of(project: Path) -> list[Path]:
    """Lists the files that a project's keys name."""
    patterns = (p for key in keys_of(project) for p in without_braces(str(key.get("file", ""))))
    # Path.glob takes no absolute pattern, and would search hidden folders such as .venv.
    found = (glob.glob(p, root_dir=project, recursive=True) for p in patterns)  # noqa: PTH207
    files = {project / name for names in found for name in names if "__pycache__" not in name}
    return sorted(filter(os.path.isfile, files))


def without_braces(pattern: str) -> Iterator[str]:
    """Makes `*.c` and `*.h` of `*.{c,h}`."""
    braces = re.search(r"\{([^{}]*)}", pattern)
    if braces is None:
        yield pattern
        return
    for option in braces[1].split(","):
        yield from without_braces(pattern[: braces.start()] + option + pattern[braces.end() :])


def variables_of(project: Path) -> list[str]:
    """Gives NAME=VALUE for each variable that a project's keys name, if it's set."""
    names = (str(key.get("env", "")) for key in keys_of(project))
    return [f"{name}={os.environ[name]}" for name in names if name in os.environ]


def times_of(files: list[Path]) -> Iterator[int]:
    """Gives the times of the files' last changes, in the whole seconds that an image keeps."""
    for file in files:
        with contextlib.suppress(OSError):
            yield int(file.stat().st_mtime)
