"""Prints, as JSON, what the project in the first folder has lost of the project in the second."""

from __future__ import annotations

import json
import sys
import tomllib
from pathlib import Path
from typing import TYPE_CHECKING

import griffe

if TYPE_CHECKING:
    from collections.abc import Iterator


class Project:
    """The packages under src/ of a folder, and what its pyproject.toml offers."""

    def __init__(self, folder: str) -> None:
        source = Path(folder, "src")
        loader = griffe.GriffeLoader(search_paths=[source], allow_inspection=False)
        names = sorted(init.parent.name for init in source.glob("*/__init__.py"))
        self.packages = {name: loader.load(name, try_relative_path=False) for name in names}
        loader.resolve_aliases(external=False)
        self.offers = set(offers(Path(folder, "pyproject.toml")))


def offers(pyproject: Path) -> Iterator[str]:
    """Yields the scripts, extras and entry points of a distribution."""
    project = tomllib.loads(pyproject.read_text(encoding="utf-8"))["project"]
    yield from (f"script {name}" for name in project.get("scripts", {}))
    yield from (f"extra {name}" for name in project.get("optional-dependencies", {}))
    for group, points in project.get("entry-points", {}).items():
        yield from (f"entry point {group} {name}" for name in points)


def lost(earlier: Project, later: Project) -> Iterator[tuple[str, str]]:
    """Yields each name with what has become of it."""
    for offer in earlier.offers - later.offers:
        yield offer, "is gone"
    for name, package in earlier.packages.items():
        if name in later.packages:
            yield from changes(package, later.packages[name])
        else:
            yield name, "the package is gone"


def changes(old: griffe.Module, new: griffe.Module) -> Iterator[tuple[str, str]]:
    """Yields the breaking changes in a package and in its public modules."""
    for change in griffe.find_breaking_changes(old, new):
        title, _, text = change.explain(griffe.ExplanationStyle.MARKDOWN)[2:].partition(": ")
        home = change.obj.parent if change.obj.is_alias else change.obj
        name = f"{home.module.path}.{title.strip('`')}"
        if not change.obj.is_alias and change.obj.is_module:
            name = change.obj.path
        if not name.endswith("__version__"):
            yield name, text.replace("*", "").replace("`", "").lower()


if __name__ == "__main__":
    json.dump(sorted(set(lost(Project(sys.argv[2]), Project(sys.argv[1])))), sys.stdout)
