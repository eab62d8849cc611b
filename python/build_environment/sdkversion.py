"""Lets the program's SDK meet a pin of an earlier release's SDK, whichever package has that pin."""

import re
import shutil
import sys
from collections.abc import Callable
from itertools import chain
from pathlib import Path

from . import programs
from .keep import named_in
from .request import SDK, InstallError

RELEASED = ("1.1.0", "1.0.0", "0.1.0")  # the SDK's versions in the releases, the newest first
# An installer takes an older version of a package rather than report a conflict with its pin of
# the SDK. So this number decides what a build without a lock gets, and stays in later releases.
OFFERED_FIRST = "1.0.0"
VERSION = re.compile(r'(?m)^version = "(.+)"$')


class SdkWheel:
    """The wheel of the program's SDK. Its code is always the same, and its version can change."""

    def __init__(self, source: Path, scratch: Path) -> None:
        self.source, self.scratch = source, scratch
        self.built: dict[str | None, Path] = {}
        self.path = self.in_version(OFFERED_FIRST)

    def fitting(self, install: Callable[[], None]) -> None:
        """Calls install, which reads path. After a conflict over the SDK it tries other versions.

        A version such as 0.1.0+1.1.0 meets a pin of 0.1.0. If none fits, the error is the one
        with the SDK's real version.
        """
        first = self.path
        failures: dict[Path, InstallError] = {}
        for wheel in chain([first], map(self.in_version, (None, *RELEASED))):
            if wheel in failures:
                continue
            self.path = wheel
            failure = conflict_in(install)
            if failure is None:
                return
            failures[wheel] = failure
        self.path = first
        raise failures[self.in_version(None)]

    def in_version(self, released: str | None) -> Path:
        """Gives a wheel that installers take for the SDK of a release; for None the real one."""
        if released not in self.built:
            self.built[released] = self.build(released)
        return self.built[released]

    def build(self, released: str | None) -> Path:
        """Builds a wheel for `in_version`."""
        if released is None:
            return wheel_of(self.source)
        project = self.source / "pyproject.toml"
        text = project.read_text("utf-8") if project.exists() else ""
        own = VERSION.search(text)
        if own is None or own[1] == released:
            return self.in_version(None)
        copy = self.scratch / f"sdk-{released}"
        shutil.copytree(self.source, copy, ignore=shutil.ignore_patterns("*.whl"))
        text = text.replace(own[0], f'version = "{released}+{own[1]}"', 1)
        (copy / project.name).write_text(text, "utf-8")
        return wheel_of(copy)


def wheel_of(source: Path) -> Path:
    """Builds the wheel of the SDK's project, into that folder."""
    programs.run(sys.executable, source / "build_wheel.py", source, source)
    return next(source.glob("*.whl"))


def conflict_in(install: Callable[[], None]) -> InstallError | None:
    """Calls install, and gives its error if that is a conflict which names the SDK."""
    try:
        install()
    except InstallError as failure:
        if not named_in(str(failure), [SDK]):
            raise
        return failure
    return None
