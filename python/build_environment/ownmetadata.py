"""Makes the metadata by which a packed project finds its own version and entry points.

The project's code stays in its folder. What pyproject.toml states is taken from there. Only if it
leaves the version or the entry points to the build backend does that run, as in `uv sync`.
"""

import shutil
from pathlib import Path

from . import placeholder, programs
from .build import provide_cache
from .documents import Document, read_project
from .installers import Installer
from .layout import code_folders
from .passwords import masked
from .request import InstallError

NEEDED = {"version", "scripts", "gui-scripts", "entry-points"}


def own_metadata(project: Path, environment: Path, scratch: Path) -> dict[str, object]:
    """Installs the metadata below scratch, and lists its files, unless the environment has it."""
    d = read_project(project)
    present = Installer(environment, None, []).installed()
    is_stated = bool(d.name) and NEEDED.isdisjoint(d.table["project"].get("dynamic", ()))
    if d.name in present or not (d.name or "build-system" in d.table):
        return {}
    provide_cache(str(scratch))
    installer = Installer(scratch / "own-metadata", programs.machines_uv(), [])
    were_there = egg_infos(d)
    try:
        installer.create()
        before = installer.installed()
        source = [stated_wheel(d, scratch)] if is_stated else ["--editable", project]
        installer.install("--no-deps", *source, cwd=project)
    except InstallError as e:
        reason = masked(programs.reason_of(e))
        return {"warning": f"the pack lacks the version and entry points of {d.path}: {reason}"}
    finally:
        for folder in egg_infos(d) - were_there:
            shutil.rmtree(folder, ignore_errors=True)
    added = [it for name, it in installer.installed().items() if name not in before | present]
    # The project's commands stay out, since they would hide the machine's programs of those names.
    paths = [Path(file.locate()) for it in added for file in it.files or ()]
    kept = [path for path in paths if path.parent.suffix == ".dist-info"]
    files = [str(path.relative_to(installer.folder)) for path in kept]
    return {"dir": str(installer.folder), "files": files}


def egg_infos(d: Document) -> set[Path]:
    """Gives the folders that setuptools leaves beside a project's code."""
    return {path for folder in code_folders(d) for path in Path(folder).glob("*.egg-info")}


def stated_wheel(d: Document, folder: Path) -> Path:
    """Writes a wheel without code that has the project's name, version and entry points."""
    project = d.table["project"]
    groups = {
        "console_scripts": project.get("scripts", {}),
        "gui_scripts": project.get("gui-scripts", {}),
        **project.get("entry-points", {}),
    }
    lines = []
    for group, points in groups.items():
        if points:
            lines += [f"[{group}]", *(f"{name} = {target}" for name, target in points.items())]
    summary = " ".join(str(project.get("description", "")).split())
    about = [f"Summary: {summary}"] if summary else []
    version = str(project.get("version", "0"))
    return placeholder.write_wheel(project["name"], version, about, lines, folder)
