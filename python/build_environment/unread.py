"""Warns of what a project tells other tools, and neither pip nor uv reads."""

import os
import platform
import re
from collections.abc import Iterator

from .documents import Document
from .formats import name_of, text_of
from .versions import python_meets

LOCKS = ("poetry.lock", "pdm.lock", "Pipfile.lock")
PYTHON = re.compile(r"(?m)^\s*(?:[cp]?python|pypy)?[-@]?(\d+(?:\.\d+)*)")
EXPORT = "export the packages to a file for the knob requirements"


def warnings_of_packages(d: Document) -> Iterator[str]:
    """Names the packages, indexes and versions that don't count, and says what follows."""
    tool = d.table.get("tool", {})
    poetry, pdm = dict(tool.get("poetry", {})), tool.get("pdm", {})
    # A project with dynamic dependencies has its build backend read Poetry's.
    entries = {} if d.is_dynamic else poetry.get("dependencies", {})
    listed = set(map(name_of, d.listed()))
    if set(map(name_of, entries)) <= {"python", *listed}:
        poetry.pop("dependencies", None)
    refined = [name for name in entries if name_of(name) in listed and entries[name] != "*"]

    def present(*keys: str) -> list[str]:
        tables = {"poetry": poetry, "pdm": pdm}
        return [f"tool.{name}.{key}" for name in tables for key in keys if tables[name].get(key)]

    lists = present("dependencies", "dev-dependencies", "group")
    if not d.is_script and not d.table.get("project"):
        setups = map(d.path.with_name, ("setup.py", "setup.cfg"))
        lists += [f.name for f in setups if f.exists() and "install_requires" in text_of(f)]
    versions = [name for name in LOCKS if not d.is_script and d.path.with_name(name).exists()]
    if pdm.get("resolution", {}).get("overrides"):
        versions.append("tool.pdm.resolution.overrides")
    for parts, result in (
        (lists, f"those packages are left out. List them under [project], or {EXPORT}"),
        (
            [f"tool.poetry.dependencies.{name}" for name in refined],
            (
                "only what [project] says of those packages counts, and an index can give others "
                f"of the same names. Write the version or the URL under [project], or {EXPORT}"
            ),
        ),
        (
            present("source"),
            (
                "the packages come from the installer's own indexes, which can have others "
                f"of the same names. Name the index in [[tool.uv.index]], or {EXPORT}"
            ),
        ),
        (versions, f"other versions can be installed. To keep them, {EXPORT}"),
    ):
        if parts:
            yield f"neither pip nor uv reads {', '.join(parts)} of {d.path}, so {result}"


def warnings_of_python(d: Document) -> Iterator[str]:
    """Warns if the .python-version of a project or its workspace names only other versions."""
    files = (f.with_name(".python-version") for f in (d.path, d.lock))
    file = next((f for f in files if os.access(f, os.R_OK) and f.is_file()), None)
    named = PYTHON.findall(text_of(file)) if file and not d.is_script else []
    if named and not any(python_meets("==", tuple(map(int, v.split(".")))) for v in named):
        yield (
            f"{file} names Python {named[0]}, and the environment has "
            f"{platform.python_version()}: only the knob python chooses the interpreter"
        )
