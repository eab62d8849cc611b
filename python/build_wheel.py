"""Builds the SDK's wheel from its source, so that pip has no build tool to download.

Its arguments are the source's folder, the path of the wheel's folder, and a program that the
wheel is to install as `snakepit`, if any.
"""

import base64
import hashlib
import sys
import tomllib
import zipfile
from pathlib import Path
from typing import Any


def metadata(project: dict[str, Any], readme: str) -> str:
    """The wheel's METADATA, from the project's table in pyproject.toml."""
    extras = project.get("optional-dependencies", {})
    return "\n".join(
        [
            "Metadata-Version: 2.4",
            f"Name: {project['name']}",
            f"Version: {project['version']}",
            f"Summary: {project['description']}",
            f"License-Expression: {project['license']}",
            f"Requires-Python: {project['requires-python']}",
            *(f"Classifier: {name}" for name in project["classifiers"]),
            *(f"Requires-Dist: {name}" for name in project["dependencies"]),
            *(f"Provides-Extra: {extra}" for extra in extras),
            *(
                f"Requires-Dist: {it}; extra == '{extra}'"
                for extra in extras
                for it in extras[extra]
            ),
            "Description-Content-Type: text/markdown",
            "",
            readme,
        ]
    )


def build(source: Path, folder: Path, program: Path | None = None) -> None:
    """Writes the wheel."""
    project = tomllib.loads((source / "pyproject.toml").read_text("utf-8"))["project"]
    stem = f"{project['name'].replace('-', '_')}-{project['version']}"
    entry_points = "".join(
        f"[{group}]\n" + "".join(f"{name} = {target}\n" for name, target in points.items())
        for group, points in (
            {"console_scripts": project["scripts"]} | project["entry-points"]
        ).items()
    )
    package = source / "src"
    sources = sorted(path for path in package.rglob("*") if path.is_file())
    files = {path.relative_to(package).as_posix(): path.read_bytes() for path in sources}
    about = {
        "METADATA": metadata(project, (source / "README.md").read_text("utf-8")),
        "WHEEL": "Wheel-Version: 1.0\nGenerator: snakepit\n"
        "Root-Is-Purelib: true\nTag: py3-none-any\n",
        "entry_points.txt": entry_points,
    }
    files |= {f"{stem}.dist-info/{name}": text.encode() for name, text in about.items()}
    script = f"{stem}.data/scripts/snakepit"
    if program:
        files[script] = program.read_bytes()
    record = f"{stem}.dist-info/RECORD"
    lines = [f"{name},sha256={digest(content)},{len(content)}\n" for name, content in files.items()]
    files[record] = "".join([*lines, f"{record},,\n"]).encode()
    with zipfile.ZipFile(folder / f"{stem}-py3-none-any.whl", "w", zipfile.ZIP_DEFLATED) as wheel:
        for name, content in files.items():
            entry = zipfile.ZipInfo(name, (1980, 1, 1, 0, 0, 0))
            entry.external_attr = (0o100755 if name == script else 0o100644) << 16
            wheel.writestr(entry, content, zipfile.ZIP_DEFLATED, 1)


def digest(content: bytes) -> str:
    """A file's hash as RECORD has it."""
    return base64.urlsafe_b64encode(hashlib.sha256(content).digest()).rstrip(b"=").decode()


if __name__ == "__main__":
    build(*map(Path, sys.argv[1:]))
