"""Writes a wheel without code that has a project's name, version and extras.

A pin of the wheel keeps an installer from fetching a stranger's package of that name.
"""

import zipfile
from pathlib import Path

from .documents import Document
from .formats import name_of
from .versions import normal_pin, release_of
from .wanted import without_sdk

UNKNOWN = "9999"  # stands for a version that only the build backend knows, and meets lower bounds


def write(d: Document, folder: Path) -> str:
    """Writes the wheel into a folder, and gives the pin that no other package meets."""
    project = d.table["project"]
    version = ".".join(map(str, release_of(str(project.get("version", ""))))) or UNKNOWN
    version += "+snakepit"
    about = []
    for extra in map(name_of, project.get("optional-dependencies", {})):
        content = d.expanded([f"{d.name}[{extra}]"], (f"extra == '{extra}'",), frozenset())
        about.append(f"Provides-Extra: {extra}")
        about += [f"Requires-Dist: {line}" for line in without_sdk(list(content))]
    write_wheel(d.name, version, about, [], folder)
    return f"{d.name}=={version}"


def write_wheel(
    name: str, version: str, about: list[str], entry_points: list[str], folder: Path
) -> Path:
    """Writes a wheel without code. about and entry_points are lines of its metadata."""
    version = normal_pin(f"{name}=={version}").partition("==")[2]
    stem = f"{name_of(name).replace('-', '_')}-{version}"
    files = {
        "METADATA": ["Metadata-Version: 2.1", f"Name: {name}", f"Version: {version}", *about],
        "WHEEL": ["Wheel-Version: 1.0", "Root-Is-Purelib: true", "Tag: py3-none-any"],
    }
    if entry_points:
        files["entry_points.txt"] = entry_points
    files["RECORD"] = [f"{stem}.dist-info/{file},," for file in [*files, "RECORD"]]
    folder.mkdir(exist_ok=True)
    path = folder / f"{stem}-py3-none-any.whl"
    with zipfile.ZipFile(path, "w") as wheel:
        for file, lines in files.items():
            wheel.writestr(f"{stem}.dist-info/{file}", "".join(f"{line}\n" for line in lines))
    return path
