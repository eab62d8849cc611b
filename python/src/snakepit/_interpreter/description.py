"""Tells a model what its cells can use, so that it needn't guess."""

from __future__ import annotations

import importlib.metadata
import platform
from typing import TYPE_CHECKING, Final

from snakepit._interpreter.plain import cut
from snakepit._sandbox import policy as policies

if TYPE_CHECKING:
    from collections.abc import Iterator

# These come first, with their versions, since the list of the others may be cut.
_USUAL: Final = (
    "numpy", "pandas", "polars", "pyarrow", "duckdb", "scipy", "scikit-learn", "statsmodels",
    "sympy", "torch", "matplotlib", "seaborn", "plotly", "altair", "pillow", "openpyxl",
)  # fmt: skip
_MAX_LIST: Final = 1500


def of_pool() -> str:
    """Gives a few sentences. It imports no library."""
    return " ".join([*_of_packages(), *_of_sandbox()])


def _of_packages() -> Iterator[str]:
    found = {name.lower(): version for name, version in _installed()}
    usual = [f"{name} {found.pop(name)}" for name in _USUAL if name in found]
    libraries = f", with {', '.join(usual)}" if usual else ""
    yield f"This is Python {platform.python_version()}{libraries}."
    yield f"The other packages are {cut(', '.join(sorted(found)), _MAX_LIST)}."


def _installed() -> Iterator[tuple[str, str]]:
    for package in importlib.metadata.distributions():
        about = package.metadata
        if "Name" in about and "Version" in about:
            yield about["Name"], about["Version"]


def _of_sandbox() -> Iterator[str]:
    policy = policies.from_environment()
    if policy is None:
        return
    if policy.read:
        yield f"Beside their own folder, cells can read {cut(', '.join(policy.read), _MAX_LIST)}."
    sizes = {"memory for each process": policy.memory, "files in all": policy.folder_size}
    limits = [f"{size / 2**20:.0f} MiB of {what}" for what, size in sizes.items() if size]
    if limits:
        yield f"A session may have {' and '.join(limits)}."
