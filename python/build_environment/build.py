"""Builds an environment: chooses the installer, has the folder filled, and completes it."""

import json
import os
import re
import shutil
import sys
import tempfile
import time
from collections.abc import Callable
from dataclasses import asdict
from pathlib import Path

from . import deployed, freethreaded, handover, hidden, indexes, private, programs, prune, store
from .files import files_in, follow_umask, is_landmark, programs_in
from .fill import TOOLS, Filler, sdk_wheel
from .formats import digest, name_of, table_if_any, uv_options_near
from .ingredients import ingredients_of, reachable_from
from .installers import (
    Installer,
    fetched_uv,
    index_lines,
    indexes_of_script,
    options_in,
    overridden_index,
)
from .keep import keeping, named_in
from .local import Locals, Origin, archives_in, content_of, leftovers_in, origin_of
from .lock import Pins, moved
from .passwords import anonymous, hosts_only
from .request import SDK, CannotBuildError, InstallError, Request
from .uvlock import UvLock
from .variables import is_on
from .versions import fits, normal_pin
from .wanted import Needs

PIN_OF_SDK = (
    f"the SDK comes with the program: widen a pin that excludes that version of {SDK}, "
    "or a package that the SDK needs; pydantic 2 must be 2.11 or newer"
)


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
            provide_cache(scratch)
            steps = Build(r, needs, pins, folder, Path(scratch))
            steps.run(overruled, can_do_without=can_do_without)
            steps.complete(series)
    except BaseException:
        shutil.rmtree(folder)
        raise
    return folder


def provide_cache(scratch: str) -> None:
    """Gives installers a cache for this build if the user can have none, since uv needs one."""
    try:
        home = Path(os.environ.get("XDG_CACHE_HOME") or Path.home() / ".cache")
        home.mkdir(parents=True, exist_ok=True)
    except (OSError, RuntimeError):
        os.environ["XDG_CACHE_HOME"] = scratch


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
            # pydantic holds its core at one version, so the core moves only with it.
            is_held = name == "pydantic-core" and any(p["name"] == "pydantic" for p in d.locked)
            hint = f"run `uv lock{script} -P {'pydantic' if is_held else name}`"
            if not d.is_script and not d.workspace:
                failure = InstallError(msg)
                failure.hint = hint
                raise failure
            warnings[name] = f"{msg}, so another version is installed: {hint}"
    return warnings


def rebuilds_of(local: Locals, links: set[Path]) -> list[str]:
    """Gives Installer.rebuilds for local paths and folders of links.

    By itself, uv notices only changes to a project's metadata, and no replaced archive in a folder.
    """
    archives = (path.name for folder in local.searched | links for path in archives_in(folder))
    names = filter(
        None, (re.match(r"[a-zA-Z0-9]+([-_.][a-zA-Z0-9]+)*?(?=-\d)", a) for a in archives)
    )
    flags = {f"--refresh-package={name[0]}" for name in names}
    for folder in filter(Path.is_dir, local.copied | local.linked):
        table = table_if_any(folder / "pyproject.toml")
        if "name" in table.get("project", {}):
            flags.add(f"--reinstall-package={table['project']['name']}")
        elif "build-system" in table or (folder / "setup.py").exists():
            return ["--reinstall"]
    return sorted(flags)


def folder_of_options(needs: Needs) -> Path | None:
    """Gives Installer.project: a document's folder with options for uv that hide no others."""
    for d in needs.documents:
        if d.has_indexes() and not d.needs_uv_sync():
            return d.lock.parent
        if d.is_script and uv_options_near(d.path.parent) and not uv_options_near(Path.cwd()):
            return d.path.parent
    return None


class Build:
    """The build of one environment."""

    def __init__(self, r: Request, needs: Needs, pins: Pins, folder: Path, scratch: Path) -> None:
        self.request, self.needs, self.pins, self.scratch = r, needs, pins, scratch
        self.locals = Locals(needs)
        lines = index_lines(needs.lines)
        self.locks = [UvLock(d, lines) for d in needs.documents]
        project = folder_of_options(needs)
        self.options_folder = project or Path.cwd()
        layers = indexes.with_pip_tables(indexes.uv_layers(self.options_folder))
        registries = [url for lock in self.locks for url in lock.registries]
        has_private = any(lock.private for lock in self.locks)
        has_hashes = any(files for lock in self.locks for files in lock.files.values())
        limits = dict.fromkeys(["UV_NO_VERIFY_HASHES"] if has_private else [])
        script_indexes = [index for d in needs.documents for index in indexes_of_script(d)]
        self.uv_has_default = any(map(indexes.has_default, layers))
        self.uv_options = [*layers, {"index": script_indexes}]
        self.own_index = overridden_index(lines, self.uv_options)
        self.installer = Installer(
            folder,
            programs.machines_uv(),
            lines,
            rebuilds=rebuilds_of(self.locals, indexes.link_folders(needs)),
            project=project,
            preferred=self.own_index + registries,
            limits=limits | handover.pips_limits_for_uv(layers, needs.files),
            script_indexes=script_indexes,
            may_skip_script=not r.setup,  # setup first tries to move the pins
            report=scratch / "report.json" if has_hashes or has_private else None,
        )
        self.warnings: list[str] = []
        self.passed_over: set[str] = set()
        self.outages: dict[str, str] = {}
        """Why each skipped index has failed, by its URL without credentials."""
        self.why_pip = ""
        """Why pip builds what only uv can honour."""
        self.has_synced = False
        self.bundle_before = deployed.stamps_in(r.bundle)

    def run(self, overruled: dict[str, str], *, can_do_without: bool) -> None:
        """Fills the folder. overruled is the result of `check_uv_locks`."""
        self.warnings += overruled.values()
        wheel, installer = sdk_wheel(Path(self.request.source)), self.installer
        start = time.time()
        can_use_pip = not installer.uv and not self.beyond_pip()
        if not installer.uv and (self.beyond_pip() or self.local_sources()):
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
        hint_of_python = freethreaded.check_grpcio(installer)
        filler = Filler(installer, self.needs, wheel, self.scratch, set(overruled), self.locks)
        try:
            if can_use_pip and installer.uv:
                self.fill_or_leave_to_pip(filler)
            else:
                self.fill_skipping(filler)
            self.refresh_origins(filler)
        except InstallError as e:
            if can_do_without:
                installer.check_index()
            if named_in(str(e), [SDK]):
                e.hint = PIN_OF_SDK
            private.explain(e, self.locks, self.outages)
            if hint_of_python and "grpc" in str(e):
                e.hint = hint_of_python
            raise
        pins = map(normal_pin, self.versions(only_from_indexes=True))
        installed = [pin for pin in pins if name_of(pin) not in overruled]
        for lock in self.locks:
            private.check_lock(lock, filler, installed, self.outages, has_synced=self.has_synced)
        if not installer.uv:
            private.check_sources(self.locals, installed, installer.lines, self.why_pip)
        self.check(start)

    def beyond_pip(self) -> list[str]:
        """Names each input that only uv can honour."""
        parts = self.needs.beyond_pip() + [lock.beyond_pip() for lock in self.locks]
        urls = indexes.only_uv_has(self.options_folder, self.installer.lines)
        parts += [f"the index {hosts_only(url + '/')} of uv's configuration" for url in urls]
        names = indexes.choices_of_uv(self.options_folder)
        names = [name for name in names if all(name not in d.uv for d in self.needs.documents)]
        parts += [f"the option {name} of uv's configuration" for name in names]
        return [part for part in parts if part]

    def local_sources(self) -> list[str]:
        """Names the sources of local packages, for which pip would ask an index."""
        own = {d.path for d in self.needs.documents}
        return [f"tool.uv.sources of {f}" for f in self.locals.with_sources() if f not in own]

    def check(self, start: float) -> None:
        """Checks what has been installed since start, and warns of what may be wrong."""
        installed = set(map(normal_pin, self.versions(only_from_indexes=True)))
        taken = {pin: files for pin, files in self.installer.taken.items() if pin in installed}
        for lock in self.locks:
            self.warnings += lock.check(taken)
        self.warnings += self.installer.warnings
        self.warn_of_indexes(sorted(map(name_of, installed)))
        ignored = ", ".join(handover.ignored_by_uv(has_synced=self.has_synced))
        if ignored and self.installer.uv:
            self.warnings.append(f"uv has ignored {ignored} of pip's configuration")
        for project in sorted(filter(Path.is_dir, self.locals.copied)):
            site = self.installer.path("purelib")
            if leftovers := leftovers_in(project, site, start, reachable_from(project)):
                self.warnings.append(
                    f"{leftovers[0]} has no source any more, and setuptools installs it all the "
                    f"same: delete {project / 'build'}, and run `snakepit setup --upgrade`"
                )

    def warn_of_indexes(self, installed: list[str]) -> None:
        """Warns of each extra index that the installer has passed over quietly."""
        of_pip = self.pips_extra_indexes()
        for url in of_pip:
            if private.refuses_credentials(url, installed) and not hidden.pages_of(url, installed):
                self.pass_over(url, "has refused its credentials or got none")
        layers = [options_in(self.installer.lines), *(self.uv_options if self.installer.uv else ())]
        every = [*layers, indexes.pip_options()]
        if any(is_on(table.get(name)) for table in every for name in ("no-index", "offline")):
            return
        # An index of the whole machine often has nothing for a project.
        urls = hidden.extra_indexes_in(layers) + list(filter(hidden.has_credentials, of_pip))
        for url in hidden.hiding(urls, installed):
            self.pass_over(url, "answers 404 for each package")

    def pass_over(self, url: str, reason: str) -> None:
        """Notes an index that has given no package, perhaps for wrong credentials."""
        self.passed_over.add(digest(anonymous(url)))
        self.warnings.append(
            f"the index {anonymous(url)} {reason}, so all packages come from the others. If it "
            "needs other credentials, give them, and run `snakepit setup --upgrade`"
        )

    def pips_extra_indexes(self) -> list[str]:
        """Gives the extra indexes of pip's configuration that the installer has asked."""
        options = indexes.pip_options()
        is_offline = "no-index" in options or is_on(os.environ.get("UV_OFFLINE"))
        if is_offline or (self.installer.uv and self.uv_has_default):
            return []
        return [url.rstrip("/") for url in options.get("extra-index-url", "").split()]

    def fetch_uv(self) -> None:
        """Gets uv. Without it, pip builds what it can if no package would be another one.

        A document's own sources or indexes, dynamic dependencies and a pylock.toml fail the build
        instead. pip resolves only what it installs, so without a uv.lock it can take a newer
        version than uv, which also respects the other groups and extras.
        """
        cache = Path(self.request.cache).resolve()
        try:
            self.installer.uv = fetched_uv(cache, self.scratch, self.installer.lines)
        except InstallError as e:
            parts = "; ".join(self.beyond_pip() + self.local_sources())
            msg = f"only uv can honour {parts}, and pip can't fetch uv: {programs.reason_of(e)}"
            if self.needs.pylock or any(
                d.only_uv_finds_its_packages() for d in self.needs.documents
            ):
                failure = CannotBuildError(msg)
                failure.hint = "install uv, or export the packages as requirements"
                raise failure from e
            self.why_pip = f"pip can't fetch uv: {programs.reason_of(e)}"
            self.warnings.append(f"{msg}. Install uv, and run `snakepit setup --upgrade`")

    def origins(self) -> dict[str, Origin]:
        """Gives the installed packages from local paths that only a build backend has named."""
        return {name: o for name, o in self.all_origins().items() if not self.locals.covers(o)}

    def all_origins(self) -> dict[str, Origin]:
        """Gives the installed packages from local paths."""
        found = {}
        for name, d in self.installer.installed().items():
            direct_url = None if name in TOOLS else d.read_text("direct_url.json")
            origin = origin_of(direct_url, self.scratch.resolve()) if direct_url else None
            if origin:
                found[name] = origin
        return found

    def refresh_origins(self, filler: Filler) -> None:
        """Fills the folder again if uv can have taken an old build of an origin from its cache."""
        copies = [name for name, o in self.origins().items() if o.path.is_dir() and not o.editable]
        if self.installer.uv and copies and "--reinstall" not in self.installer.rebuilds:
            self.installer.rebuilds += [f"--reinstall-package={name}" for name in copies]
            self.installer.create()
            self.fill_skipping(filler)

    def fill_or_leave_to_pip(self, filler: Filler) -> None:
        """Fills the folder by uv, or else by pip: `local_sources` can lead to missing folders."""
        try:
            self.fill_skipping(filler)
        except InstallError as e:
            self.warnings.append(
                f"pip has ignored {'; '.join(self.local_sources())}, so those packages come from "
                f"an index. uv has failed: {programs.reason_of(e)}"
            )
            self.installer.uv, self.why_pip = None, f"uv has failed: {programs.reason_of(e)}"
            self.installer.create()
            self.fill_skipping(filler)

    def fill_skipping(self, filler: Filler) -> None:
        """Fills the folder, if need be without an index that is down and that uv didn't ask for."""
        while True:
            try:
                self.fill(filler)
            except InstallError as e:
                if not self.installer.may_skip_script and self.installer.blames_script(e):
                    self.installer.may_skip_script = True
                    self.installer.create()
                    continue
                down = handover.unreachable_in(str(e), self.installer.preferred)
                down -= self.installer.skipped
                # Nothing tells the packages of a file's own index from strangers of the same names.
                if not down or down.intersection(self.own_index):
                    raise
                for url in down:
                    self.outages[anonymous(url).rstrip("/")] = programs.reason_of(e)
                self.installer.skipped |= down
                self.warnings.append(
                    "an index has failed, so all packages come from the others: "
                    f"{programs.reason_of(e)}. "
                    "When it's back, run `snakepit setup --upgrade`"
                )
                self.installer.create()
            else:
                return

    def fill(self, filler: Filler) -> None:
        """Lets uv read the documents, if it's there and a plain list would lose anything."""
        documents = self.needs.documents
        suits = self.needs.suits_uv_sync() or any(lock.beyond_pip() for lock in self.locks)
        if not self.installer.uv or not suits:
            self.with_pins(filler.by_lists)
            return
        try:
            self.with_pins(filler.by_uv_sync)
            self.has_synced = True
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
        # The lock's digest doesn't have the content of these.
        is_open = bool(self.locals.copied or self.locals.linked or indexes.remote_lists(self.needs))
        lines = self.needs.plain().packages + self.needs.files
        # With a marker, the same requirements ask for other versions under another Python.
        marked = {name_of(line) for line in lines if ";" in line and line[:1].isalnum()}
        marked |= self.names_against_limits()
        if self.pins.current and not (is_open or marked or any("://" in x for x in lines)):
            install(self.pins.lines)
            return
        # Locks of earlier versions pin packages from paths and URLs too, and such a pin gives way.
        keeping(self.pins.lines, install)
        pins = moved(self.pins.lines, self.versions(only_from_indexes=True))
        changed = ", ".join(pins)
        unpinned = self.installer.installed().keys() - {*map(name_of, self.pins.lines), *TOOLS}
        may_move = is_open or not marked.isdisjoint({*map(name_of, pins), *unpinned})
        if changed and self.pins.current and not (self.request.setup and may_move):
            msg = f"{changed} of {self.request.lock} can't be installed with the requirements"
            raise InstallError(msg)
        if changed:
            programs.say(f"  These pins no longer fit, and have moved: {changed}")

    def names_against_limits(self) -> set[str]:
        """Names the pins that the machine's constraints exclude. On a host, a current lock wins."""
        pins = indexes.excluded(self.pins.lines, self.needs)
        if pins and self.pins.current and not self.request.setup:
            self.installer.has_own_constraints = False
            self.warnings.append(
                f"a constraint of the installer may exclude {', '.join(pins)} of "
                f"{self.request.lock}: run `snakepit setup`"
            )
        return set(map(name_of, pins))

    def versions(self, *, only_from_indexes: bool) -> list[str]:
        """Lists the installed packages as name==version."""
        return [
            f"{name}=={d.version}"
            for name, d in sorted(self.installer.installed().items())
            if name not in TOOLS and not (only_from_indexes and d.read_text("direct_url.json"))
        ]

    def serves_other_bundles(self) -> bool:
        """Tells whether the environment needs no more of its bundle than the key has, and paths."""
        bundle, packages = self.request.bundle, self.installer.installed()
        own = {n: o for n, o in self.all_origins().items() if deployed.place_in(bundle, o.path)}
        if not all(map(self.locals.covers, own.values())):
            return False
        has_editable = any(origin.editable for origin in own.values())
        if has_editable and deployed.stamps_in(bundle) != self.bundle_before:
            return False  # another bundle would lack what the build has written into this one
        return all(deployed.is_plain(packages[name], origin) for name, origin in own.items())

    def complete(self, series: str) -> None:
        """Writes the files by which the environment is found and checked."""
        folder, site = self.installer.folder, self.installer.path("purelib")
        if code := self.needs.import_path():
            (site / "project.pth").write_text("".join(f"{path}\n" for path in code))
        packages = self.installer.installed()
        copies = {n: o.path for n, o in self.all_origins().items() if not o.editable}
        if self.request.bundle and self.serves_other_bundles():
            deployed.share(folder, site, self.request.bundle)
        follow_umask(folder)
        files = [file.relative_to(site) for file in files_in(site)]
        landmarks = [site / f for f in files if is_landmark(f)]
        landmarks += programs_in(self.installer.path("scripts"))
        landmarks += filter(Path.exists, (self.installer.python, folder / "pyvenv.cfg"))
        record = store.Record(
            packages=self.versions(only_from_indexes=False),
            pins=self.versions(only_from_indexes=True),
            landmarks=[str(path.relative_to(folder)) for path in landmarks],
            warnings=list(dict.fromkeys(self.warnings)),
            series=series,
            passed_over=sorted(self.passed_over),
            origins=[(str(o.path), o.editable, content_of(o)) for o in self.origins().values()],
            ingredients=[
                ingredient
                for name, path in copies.items()
                if path.is_dir()
                for ingredient in ingredients_of(packages[name], path)
            ],
        )
        below = site.relative_to(folder)
        (folder / store.FILES).write_bytes(os.fsencode("".join(f"{below / f}\n" for f in files)))
        (folder / store.SITE).write_bytes(os.fsencode(indexes.site_file()))
        (folder / store.RECORD).write_text(json.dumps(asdict(record)))
        (folder / store.PINS).write_text("".join(f"{pin}\n" for pin in record.pins))
        (folder / store.BUILDING).unlink()
