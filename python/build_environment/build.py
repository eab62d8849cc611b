"""Builds an environment: chooses the installer, has the folder filled, and completes it."""

import contextlib
import json
import os
import shutil
import stat
import sys
import tempfile
from collections.abc import Callable
from dataclasses import asdict
from pathlib import Path

from . import indexes, programs, prune, store
from .fill import TOOLS, Filler
from .formats import name_of, table_if_any
from .installers import Installer, fetched_uv, index_lines, machines_uv
from .keep import keeping
from .local import Locals
from .lock import Pins, moved
from .request import CannotBuildError, InstallError, Request
from .versions import fits
from .wanted import Needs


def build(r: Request, needs: Needs, pins: Pins, series: str, *, can_do_without: bool) -> Path:
    """Makes a complete environment, or nothing.

    If the pool can do without, CannotBuildError tells a broken machine from wrong requirements.
    """
    overruled = check_uv_locks(r, needs)
    cache = Path(r.cache)
    cache.mkdir(parents=True, exist_ok=True)
    prune.remove_abandoned(cache)
    folder = cache.resolve() / f"env-{os.urandom(4).hex()}"
    folder.mkdir()
    try:
        (folder / store.BUILDING).touch()
        with tempfile.TemporaryDirectory(prefix="snakepit-build-") as scratch:
            steps = Build(r, needs, pins, folder, Path(scratch))
            steps.run(overruled, can_do_without=can_do_without)
            steps.complete(series)
    except BaseException:
        shutil.rmtree(folder)
        raise
    return folder


def check_uv_locks(r: Request, needs: Needs) -> dict[str, str]:
    """Gives a warning for each package that uv has locked in a version that the SDK excludes.

    For a project's own uv.lock it raises InstallError instead. Earlier versions of Snakepit didn't
    read the lock of a workspace or a script, so such a pool has to start.
    """
    project = table_if_any(Path(r.source, "pyproject.toml")).get("project", {})
    warnings = {}
    for d in needs.documents:
        for requirement in project.get("dependencies", []):
            name = name_of(requirement)
            versions = [p["version"] for p in d.locked if p["name"] == name]
            if not versions or any(fits(version, requirement) for version in versions):
                continue
            msg = f"{d.lock} has {name} {versions[0]}, and the SDK needs {requirement}"
            script = f" --script {d.path.name}" if d.is_script else ""
            hint = f"run `uv lock{script} -P {name}`"
            if not d.is_script and not d.workspace:
                failure = InstallError(msg)
                failure.hint = hint
                raise failure
            warnings[name] = f"{msg}, so another version is installed: {hint}"
    return warnings


def rebuilds_of(local: Locals) -> list[str]:
    """Gives Installer.rebuilds. By itself, uv notices only changes to a project's metadata."""
    flags = set()
    for folder in filter(Path.is_dir, local.copied | local.linked):
        table = table_if_any(folder / "pyproject.toml")
        if "name" in table.get("project", {}):
            flags.add(f"--reinstall-package={table['project']['name']}")
        elif "build-system" in table or (folder / "setup.py").exists():
            return ["--reinstall"]
    return sorted(flags)


class Build:
    """The build of one environment."""

    def __init__(self, r: Request, needs: Needs, pins: Pins, folder: Path, scratch: Path) -> None:
        self.request, self.needs, self.pins, self.scratch = r, needs, pins, scratch
        self.locals = Locals(needs)
        lines = index_lines(needs.lines)
        self.installer = Installer(folder, machines_uv(), lines, rebuilds_of(self.locals))
        self.warnings: list[str] = []
        for d in needs.documents:
            if d.has_indexes() and not d.needs_uv_sync():
                self.installer.project = d.lock.parent

    def run(self, overruled: dict[str, str], *, can_do_without: bool) -> None:
        """Fills the folder. overruled is the result of `check_uv_locks`."""
        self.warnings += overruled.values()
        source, installer = Path(self.request.source), self.installer
        programs.run(sys.executable, source / "build_wheel.py", source, source)
        if not installer.uv and self.needs.beyond_pip():
            self.fetch_uv()
        name = "uv" if installer.uv else "pip"
        programs.say(f"building an environment with {name} and {sys.executable}")
        try:
            installer.create()
        except InstallError as e:
            if not can_do_without:
                raise
            msg = f"`python -m venv` has failed: {programs.reason_of(e)}"
            raise CannotBuildError(msg) from e
        wheel = next(source.glob("*.whl"))
        try:
            self.fill_skipping(Filler(installer, self.needs, wheel, self.scratch, set(overruled)))
        except InstallError:
            if can_do_without:
                installer.check_index()
            raise

    def fetch_uv(self) -> None:
        """Gets uv. Without it, pip builds what it can if no package would be another one."""
        cache = Path(self.request.cache).resolve()
        try:
            self.installer.uv = fetched_uv(cache, self.scratch, self.installer.lines)
        except InstallError as e:
            parts = "; ".join(self.needs.beyond_pip())
            msg = f"only uv can honour {parts}, and pip can't fetch uv: {programs.reason_of(e)}"
            if self.needs.pylock or any(
                d.only_uv_finds_its_packages() for d in self.needs.documents
            ):
                failure = CannotBuildError(msg)
                failure.hint = "install uv, or export the packages as requirements"
                raise failure from e
            self.warnings.append(f"{msg}. Install uv, and run `snakepit setup --upgrade`")

    def fill_skipping(self, filler: Filler) -> None:
        """Fills the folder. uv fails at a further index of pip that is down, and pip skips it."""
        while True:
            try:
                self.fill(filler)
            except InstallError as e:
                down = indexes.unreachable_in(str(e)) - self.installer.skipped
                if not down:
                    raise
                self.installer.skipped |= down
                self.warnings.append(
                    "an index in pip's configuration has failed, so all packages come from the "
                    f"others: {programs.reason_of(e)}. "
                    "When it's back, run `snakepit setup --upgrade`"
                )
                self.installer.create()
            else:
                return

    def fill(self, filler: Filler) -> None:
        """Lets uv read the documents if it's there and `Needs.suits_uv_sync`."""
        documents = self.needs.documents
        if not self.installer.uv or not self.needs.suits_uv_sync():
            self.with_pins(filler.by_lists)
            return
        try:
            self.with_pins(filler.by_uv_sync)
        except InstallError as e:
            # uv resolves all groups for all machines, so it refuses projects whose lists install.
            if any(d.needs_uv_sync() for d in documents):
                raise
            self.installer.create()
            self.with_pins(filler.by_lists)
            self.warnings.append(
                f"only the listed requirements of {documents[0].path} are installed, because "
                f"`uv sync` has failed: {programs.reason_of(e)}"
            )

    def with_pins(self, install: Callable[[list[str]], None]) -> None:
        """Installs with the lock's pins, of which only those move that may and must."""
        has_local = bool(self.locals.copied or self.locals.linked)
        has_url = any("://" in line for line in self.needs.plain().packages + self.needs.files)
        if self.pins.current and not has_local and not has_url:
            install(self.pins.lines)
            return
        # Locks of earlier versions pin packages from paths and URLs too, and such a pin gives way.
        keeping(self.pins.lines, install)
        changed = ", ".join(moved(self.pins.lines, self.versions(only_from_indexes=True)))
        if changed and self.pins.current and not (self.request.setup and has_local):
            msg = f"{changed} of {self.request.lock} can't be installed with the requirements"
            raise InstallError(msg)
        if changed:
            programs.say(f"  These pins no longer fit, and have moved: {changed}")

    def versions(self, *, only_from_indexes: bool) -> list[str]:
        """Lists the installed packages as name==version."""
        return [
            f"{name}=={d.version}"
            for name, d in sorted(self.installer.installed().items())
            if name not in TOOLS and not (only_from_indexes and d.read_text("direct_url.json"))
        ]

    def complete(self, series: str) -> None:
        """Writes the files by which the environment is found and checked."""
        folder, site, project = (
            self.installer.folder,
            self.installer.path("purelib"),
            self.request.project,
        )
        if project:
            (site / "project.pth").write_text(f"{project}\n{Path(project, 'src')}\n")
        follow_umask(folder)
        files = [file.relative_to(site) for file in files_in(site)]
        landmarks = [site / f for f in files if is_landmark(f)]
        landmarks += filter(Path.exists, (self.installer.python, folder / "pyvenv.cfg"))
        record = store.Record(
            packages=self.versions(only_from_indexes=False),
            pins=self.versions(only_from_indexes=True),
            landmarks=[str(path.relative_to(folder)) for path in landmarks],
            warnings=self.warnings,
            series=series,
        )
        below = site.relative_to(folder)
        (folder / store.FILES).write_bytes(os.fsencode("".join(f"{below / f}\n" for f in files)))
        (folder / store.RECORD).write_text(json.dumps(asdict(record)))
        (folder / store.PINS).write_text("".join(f"{pin}\n" for pin in record.pins))
        (folder / store.BUILDING).unlink()


def files_in(site: Path) -> list[Path]:
    """Lists the files of the installed packages, without those that an image often removes."""
    found = []
    for parent, folders, names in os.walk(site):
        folders[:] = [f for f in folders if f != "__pycache__" and f.partition("-")[0] != "pip"]
        found += [Path(parent, name) for name in names if name.isprintable()]
    return found


def is_landmark(file: Path) -> bool:
    """Tells whether a path in site-packages is a module at the top, or stands for a package."""
    return len(file.parts) == 1 or (
        len(file.parts) == 2 and file.name in ("__init__.py", "METADATA")
    )


def follow_umask(folder: Path) -> None:
    """Gives each file the mode of a new one. uv copies the modes that files have in its cache."""
    allowed = stat.S_IMODE(folder.stat().st_mode) & 0o777
    for parent, folders, names in os.walk(folder):
        for name in folders + names:
            path = Path(parent, name)
            mode = path.lstat().st_mode
            wanted = allowed if mode & stat.S_IXUSR else allowed & 0o666
            if not stat.S_ISLNK(mode) and mode & 0o777 != wanted:
                with contextlib.suppress(PermissionError):  # a file system can lack modes
                    path.chmod(wanted)
