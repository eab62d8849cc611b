"""Decides which paths confined code may read."""

from __future__ import annotations

import importlib.machinery
import importlib.util
import os
import sys
from dataclasses import dataclass
from pathlib import Path
from typing import TYPE_CHECKING, Final

from snakepit._sandbox.policy import SandboxError

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator

    from snakepit._sandbox.policy import Policy

# Only these parts of a prefix hold programs. /usr/src and /usr/local/etc often hold applications.
_OF_PREFIX: Final = "bin", "sbin", "lib", "lib64", "libexec", "share", "include", "pyvenv.cfg"
_SYSTEM: Final = (
    "/bin", "/sbin", "/lib", "/lib64", "/etc/alternatives", "/etc/ld.so.cache", "/etc/localtime",
    "/etc/timezone", "/etc/fonts", "/etc/mime.types", "/etc/os-release", "/etc/matplotlibrc",
    "/var/cache/fontconfig", "/sys/devices/system/cpu", "/sys/devices/system/node",
    "/sys/kernel/mm/transparent_hugepage", "/dev/urandom", "/dev/random",
    "/dev/zero",  # if it were writable, a mapping of it would be shared memory of any size
)  # fmt: skip
_PACKAGE_FOLDERS: Final = "site-packages", "dist-packages"
_BELONGS_TO_MODULES: Final = ".py", ".so", ".dist-info", ".egg-info", ".libs"
# Kubernetes keeps the files of a ConfigMap in a folder like ..2026_01_01, and links to them.
_VOLUME_VERSION: Final = ".."
# The host names the private folders of workers so, in internal/workerdir.
_PRIVATE_PREFIX: Final = "snakepit-scratch-"


@dataclass(frozen=True)
class Readable:
    """What confined code may read."""

    paths: list[str]
    """Files, and folders with all that is below them."""
    listed: list[str]
    """Folders on sys.path of which only the modules are among the paths."""
    unlisted: list[str]
    """Further such folders, whose listing would show the names in a folder of the host."""


def find(policy: Policy, code: Iterable[str] = ()) -> Readable:
    """Lists the system's programs, the interpreter, its packages and the operator's paths.

    A folder on sys.path that isn't the interpreter's is the application's. It may hold secrets
    and data, so only its modules and packages are readable.

    Args:
        policy: has the operator's paths.
        code: further folders from which modules are imported.

    Raises:
        SandboxError: a path of the operator is missing, or a folder contains what is closed.
    """
    for path in policy.read:
        if not Path(path).exists():
            msg = f"sandbox.read names {path}, which doesn't exist"
            raise SandboxError(msg)
    prefixes = dict.fromkeys(["/usr", "/usr/local", sys.base_prefix, sys.prefix])
    paths = [*_SYSTEM, *(f"{p}/{part}" for p in prefixes for part in _OF_PREFIX), *policy.read]
    whole = tuple(f"{path}/" for path in paths)
    module_folders = []
    sdk = str(Path(__file__).parents[2])
    for entry in dict.fromkeys([*sys.path, sdk, *code]):
        if not entry.startswith("/") or f"{entry}/".startswith(whole):
            continue
        if entry.endswith(_PACKAGE_FOLDERS) or not Path(entry).is_dir():
            paths.append(entry)
        elif entry != str(policy.files):
            module_folders.append(entry)
    modules = [module for folder in module_folders for module in _modules_in(folder)]
    paths += _without_stray_links(modules, module_folders, paths)
    existing = [path for path in (*paths, sys.executable) if os.access(path, os.F_OK)]
    closed = [os.path.realpath(path) for path in (*policy.closed, str(policy.private.parent))]
    _refuse_closed(existing, closed)
    closed_folders = [path for path in closed if Path(path).is_dir()]
    unlisted = [folder for folder in module_folders if _inside(folder, closed_folders)]
    return Readable(existing, [f for f in module_folders if f not in unlisted], unlisted)


def folders_of_adapter(policy: Policy, file: Path) -> tuple[str, ...]:
    """Gives the folder of an adapter's file, and that of its target if the file is a link.

    Raises:
        SandboxError: the link leads into a folder of the host, or of another worker.
    """
    folder, target = file.absolute().parent, file.resolve()
    real_folder = folder.resolve()
    others = [path for path in target.parents if path.name.startswith(_PRIVATE_PREFIX)]
    for closed in *(Path(path).resolve() for path in policy.closed), *others:
        is_deployed = real_folder.is_relative_to(closed) and target.is_relative_to(real_folder)
        if target.is_relative_to(closed) and not is_deployed:
            msg = f"the adapter {file} leads into the host's {closed}; move it out of there"
            raise SandboxError(msg)
    return str(folder), str(target.parent)


def _modules_in(folder: str) -> Iterator[str]:
    if not os.access(folder, os.R_OK):
        return
    for entry in Path(folder).iterdir():
        if _is_module(entry):
            yield str(entry)


def _is_module(path: Path) -> bool:
    return path.name.endswith(_BELONGS_TO_MODULES) or os.access(path / "__init__.py", os.F_OK)


def _without_stray_links(modules: list[str], folders: list[str], paths: list[str]) -> list[str]:
    """Leaves out the links that would open something further, since mounts and rules follow them.

    A link stays if it leads to a module at the top of one of the folders, or into a module or path
    that is readable anyway.
    """
    links = {module for module in modules if Path(module).is_symlink()}
    if not links:
        return modules
    tops = {os.path.realpath(folder) for folder in folders}
    opened = [os.path.realpath(path) for path in (*paths, *modules) if path not in links]

    def is_harmless(target: Path) -> bool:
        folder = target.parent
        if folder.name.startswith(_VOLUME_VERSION):
            folder = folder.parent
        is_at_a_top = _is_module(target) and not tops.isdisjoint([str(folder), str(target.parent)])
        return is_at_a_top or any(target.is_relative_to(path) for path in opened)

    stray = {link for link in links if not is_harmless(Path(os.path.realpath(link)))}
    return [module for module in modules if module not in stray]


def _refuse_closed(paths: list[str], closed: list[str]) -> None:
    for path in paths:
        exposed = _inside(path, closed)
        if exposed:
            msg = (
                f"code in the sandbox would read {path}, and with it the host's {exposed[0]}; "
                "move one of the two"
            )
            raise SandboxError(msg)


def _inside(folder: str, real_paths: list[str]) -> list[str]:
    prefix = os.path.realpath(folder).rstrip("/") + "/"
    return [path for path in real_paths if f"{path}/".startswith(prefix)]


class UnlistedFolder:
    """Finds the modules of a folder on sys.path that may not be listed.

    Landlock can't allow the listing of a folder without that of all folders below it.
    """

    def __init__(self, folder: str) -> None:
        self._folder = Path(folder)

    def find_spec(self, name: str, _target: object = None) -> importlib.machinery.ModuleSpec | None:
        """Looks for a package and then for a module, as Python's own finder does."""
        last = name.rpartition(".")[2]
        suffixes = *importlib.machinery.EXTENSION_SUFFIXES, ".py"
        for file in f"{last}/__init__.py", *(last + suffix for suffix in suffixes):
            if os.access(self._folder / file, os.F_OK):
                return importlib.util.spec_from_file_location(name, self._folder / file)
        return None
