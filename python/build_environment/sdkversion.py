"""Lets the program's SDK meet a pin of an earlier release's SDK, whichever package has that pin."""

import re
import shutil
import sys
from collections.abc import Callable
from pathlib import Path

from . import programs
from .keep import named_in
from .request import SDK, InstallError

RELEASED = ("1.0.0", "0.1.0")  # the SDK's versions in the releases, the newest first
VERSION = re.compile(r'(?m)^version = "(.+)"$')


class SdkWheel:
    """The wheel of the program's SDK. Its code is always the same, and its version can change."""

    def __init__(self, source: Path, scratch: Path) -> None:
        self.source, self.scratch = source, scratch
        self.own = wheel_of(source)
        self.path = self.own

    def fitting(self, install: Callable[[], None]) -> None:
        """Calls install, which reads path. After a conflict over the SDK it tries other versions.

        A version such as 0.1.0+1.1.0 meets a pin of 0.1.0. If none fits, the first error counts.
        """
        first = self.path
        failure = conflict_in(install)
        if failure is None:
            return
        for wheel in self.own, *map(self.in_version, RELEASED):
            self.path = wheel
            if wheel != first and conflict_in(install) is None:
                return
        self.path = first
        raise failure

    def in_version(self, released: str) -> Path:
        """Gives a wheel that installers take for the SDK of a release."""
        copy = self.scratch / f"sdk-{released}"
        if copy.exists():
            return next(copy.glob("*.whl"))
        shutil.copytree(self.source, copy, ignore=shutil.ignore_patterns("*.whl"))
        project = copy / "pyproject.toml"
        text = VERSION.sub(rf'version = "{released}+\1"', project.read_text("utf-8"), count=1)
        project.write_text(text, "utf-8")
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
