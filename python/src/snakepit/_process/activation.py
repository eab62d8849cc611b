"""Activates the interpreter's environment where the host can't see it, as behind a wrapper."""

from __future__ import annotations

import os
import sys


def activate() -> None:
    """Sets the variables that SNAKEPIT_WORKER_ACTIVATE lists, as the host's `activate` would."""
    allowed = os.environ.pop("SNAKEPIT_WORKER_ACTIVATE", "").split(",")
    for name, value in _variables().items():
        if name in allowed and value:
            os.environ[name] = value
        elif name in allowed:
            os.environ.pop(name, None)


def _variables() -> dict[str, str]:
    """Gives the variables of the active environment. An empty one is to be removed."""
    if sys.prefix != sys.base_prefix:
        found = {"VIRTUAL_ENV": sys.prefix}
    elif os.path.isdir(f"{sys.prefix}/conda-meta"):  # noqa: PTH112 - pathlib is slow to import
        found = {"VIRTUAL_ENV": ""}
        if os.environ.get("CONDA_PREFIX") != sys.prefix:
            found |= {"CONDA_PREFIX": sys.prefix, "CONDA_DEFAULT_ENV": sys.prefix}
    else:
        return {}
    programs = os.path.dirname(sys.executable)  # noqa: PTH120 - pathlib is slow to import
    path = os.environ.get("PATH") or os.defpath
    if path.split(os.pathsep)[0] != programs:
        found["PATH"] = programs + os.pathsep + path
    return found
