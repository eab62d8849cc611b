"""Writes a wheel without code that has a project's name, version and extras.

A pin of the wheel keeps an installer from fetching a stranger's package of that name.
"""

import zipfile
from pathlib import Path

from .documents import Document
from .formats import name_of
from .versions import release_of
from .wanted import without_sdk

UNKNOWN = "9999"  # stands for a version that only the build backend knows, and meets lower bounds


def write(d: Document, folder: Path) -> str:
    """Writes the wheel into a folder, and gives the pin that no other package meets."""
    project = d.table["project"]
    version = ".".join(map(str, release_of(str(project.get("version", ""))))) or UNKNOWN
    version += "+snakepit"
    metadata = ["Metadata-Version: 2.1", f"Name: {d.name}", f"Version: {version}"]
    for extra in map(name_of, project.get("optional-dependencies", {})):
        content = d.expanded([f"{d.name}[{extra}]"], (f"extra == '{extra}'",), frozenset())
        metadata.append(f"Provides-Extra: {extra}")
        metadata += [f"Requires-Dist: {line}" for line in without_sdk(list(content))]
    stem = f"{d.name.replace('-', '_')}-{version}"
    files = {
        "METADATA": metadata,
        "WHEEL": ["Wheel-Version: 1.0", "Root-Is-Purelib: true", "Tag: py3-none-any"],
        "RECORD": [f"{stem}.dist-info/{name},," for name in ("METADATA", "WHEEL", "RECORD")],
    }
    folder.mkdir(exist_ok=True)
    with zipfile.ZipFile(folder / f"{stem}-py3-none-any.whl", "w") as wheel:
        for name, lines in files.items():
            wheel.writestr(f"{stem}.dist-info/{name}", "".join(f"{line}\n" for line in lines))
    return f"{d.name}=={version}"
