"""Lets `uv sync` install a project or a script.

uv writes a lock beside what it syncs, and the SDK has to be among the requirements. So uv works in
a mirror: a tree of links to the user's files, with copies of the files that uv changes.
"""

import contextlib
import json
import os
import tempfile
from dataclasses import replace
from pathlib import Path
from urllib.parse import unquote, urlsplit

from . import indexes, programs, uvlock
from .documents import Document, members_of
from .formats import name_of, table_if_any, text_of, uv_table
from .installers import Installer, options_in
from .public import is_public
from .request import SDK, InstallError
from .variables import FOR_UV_SYNC, WITHOUT_GROUPS, Changes

GROUP = "snakepit-sdk"  # the dependency group that the mirror's project gets
SDK_MARKER = "python_version >= '3.11'"  # a project may support older ones, which the SDK doesn't


def sync(
    installer: Installer, d: Document, added: list[str], choices: list[str], scratch: Path
) -> None:
    """Installs a document's packages and those added, of which the first is the SDK.

    choices are flags of `uv sync`.
    """
    root = Path(tempfile.mkdtemp(dir=scratch)).resolve()
    siblings = siblings_with_sdk(d)
    copy = mirror(d, siblings, root)
    flags, env = configuration(installer, d)
    env |= FOR_UV_SYNC | (WITHOUT_GROUPS if d.is_script else {})
    env |= dict.fromkeys(("VIRTUAL_ENV", "UV_PROJECT_ENVIRONMENT"), str(installer.folder))
    common = ["--python", installer.python, "--directory", copy.parent, "--project", copy.parent]
    target = ["--script", copy] if d.is_script else ["--group", GROUP]
    # uv can't write the SDK's source into an inline table, so it does that only to replace one.
    raw = [] if SDK in d.all_sources() else ["--raw-sources"]
    add = "add", *common, *target, *raw, "--frozen", "--marker", SDK_MARKER, *added
    # uv would write the variables' indexes into the copy, and can't if that has an inline list.
    without_indexes: Changes = dict.fromkeys(("UV_INDEX", "UV_DEFAULT_INDEX"))
    programs.run(installer.uv, *add, env=env | WITHOUT_GROUPS | without_indexes)
    for sibling in siblings:  # uv allows one source of the SDK in a workspace
        place = "--project", twin_of(sibling.parent, root), "--group", GROUP
        add = "add", "--python", installer.python, *place, "--frozen", "--marker", SDK_MARKER
        with contextlib.suppress(InstallError):  # the sync tells whether its source is in the way
            programs.run(installer.uv, *add, added[0], env=env | WITHOUT_GROUPS | without_indexes)
    flags += installer.rebuilds
    own = "--active" if d.is_script else "--no-install-project"
    programs.run(
        installer.uv, "sync", *common, *target, own, "--inexact", *flags, *choices, env=env
    )
    twin = replace(d, lock=twin_of(d.lock, root))
    for p in twin.locked:
        pin = f"{p['name']}=={p['version']}"
        installer.taken.setdefault(pin, uvlock.files_of(p))
        installer.places.setdefault(pin, uvlock.index_of(p, twin).replace(root.as_uri(), "file://"))
    editables = [word for path in editables_in(installer, root) for word in ("-e", path)]
    if editables:
        installer.install("--no-deps", "--reinstall", *editables, cwd=d.path.parent)


def configuration(installer: Installer, d: Document) -> tuple[list[str], Changes]:
    """Gives the flags and variables that lead `uv sync` to the indexes of `uv pip install` too.

    Those are named by the pool's files of requirements and by uv's tables `pip`. `uv sync` reads
    neither, and would ask the public index.
    """
    layers = [*indexes.uv_layers(d.path.parent), uv_table(d.table), uv_table(d.workspace)]
    told = options_in(installer.lines)
    for table in indexes.pip_tables(layers):
        told |= table
    flags, env = installer.uv_configuration([*layers, told])
    if not any(map(indexes.has_default, layers)):
        if told.get("index-url"):
            env["UV_INDEX_URL"] = told["index-url"]
        if told.get(indexes.NO_INDEX) and not any(layer.get("index") for layer in layers):
            flags.append("--no-index")
    for name, (variable, separator) in indexes.LISTS.items():
        if told.get(name):
            others = env.get(variable) or os.environ.get(variable, "")
            urls = [*told[name], *others.split(separator)]
            env[variable] = separator.join(sorted(filter(None, urls), key=is_public))
    return flags, env


def siblings_with_sdk(d: Document) -> list[Path]:
    """Gives each other pyproject.toml of a workspace that has a source for the SDK."""
    if d.is_script:
        return []
    files = (folder / d.path.name for folder in (d.lock.parent, *members_of(d.lock.parent)))
    sources = {file: uv_table(table_if_any(file)).get("sources", {}) for file in files}
    return [f for f, names in sources.items() if f != d.path and SDK in map(name_of, names)]


def mirror(d: Document, siblings: list[Path], root: Path) -> Path:
    """Repeats the folders down to a document and its siblings below root, and gives its copy."""
    copied = {d.path, d.lock, *siblings}
    # uv can take any folder above for the root of a workspace, and would write through a link.
    for name in "pyproject.toml", "uv.lock":
        files = (folder / name for folder in d.path.parents)
        copied.update(file for file in files if os.access(file, os.R_OK) and file.is_file())
    folders = {folder for file in (d.path, *siblings) for folder in file.parents}
    for folder in sorted(folders):
        twin = twin_of(folder, root)
        twin.mkdir(exist_ok=True)
        with contextlib.suppress(PermissionError):  # a folder can be closed to listing
            for entry in folder.iterdir():
                if entry not in copied and entry not in folders and entry.name != ".venv":
                    (twin / entry.name).symlink_to(entry)
    for file in filter(Path.exists, copied):
        twin_of(file, root).write_text(text_of(file), "utf-8")
    return twin_of(d.path, root)


def twin_of(path: Path, root: Path) -> Path:
    """Gives a path's place in the mirror below root."""
    return root / path.relative_to(path.anchor)


def editables_in(installer: Installer, root: Path) -> list[Path]:
    """Gives the real folders of the packages that are installed as editable in the mirror."""
    found = []
    for package in installer.installed().values():
        origin = json.loads(package.read_text("direct_url.json") or "{}")
        if origin.get("dir_info", {}).get("editable"):
            path = unquote(urlsplit(origin["url"]).path)
            path = os.path.normpath(path.lstrip("/") if root.drive else path)
            if Path(path).is_relative_to(root):
                found.append(Path(root.anchor) / Path(path).relative_to(root))
    return found
