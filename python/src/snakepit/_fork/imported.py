"""What the import of an adapter does to its process, and how each forked worker gets its own."""

from __future__ import annotations

import gc
import logging
import os
from pathlib import Path
from typing import TYPE_CHECKING

from snakepit._fork import forkcheck
from snakepit._fork.environment import (
    Changes,
    changes_since,
    inherited_token,
    repeat_changes,
    replace_environment,
)
from snakepit._fork.files import Files
from snakepit._fork.generators import Generators
from snakepit._fork.libraries import Libraries
from snakepit._process import activation, openfiles
from snakepit._process.exitfunctions import ImportedFunctions
from snakepit._process.patches.temporary import Patches

if TYPE_CHECKING:
    from collections.abc import Callable


class Import:
    """Is made before the import, finished after it, and entered by each worker."""

    def __init__(self) -> None:
        self._patches = Patches()
        self._libraries = Libraries(self._patches)
        self._generators = Generators(self._patches)
        self._files = Files(self._patches)
        self._functions = ImportedFunctions()
        self._environment = dict(os.environb)
        self._folder = Path().stat()
        self._changes: Changes = {}
        self._steps: list[Callable[[], object]] = []

    def finish(self, *, has_failed: bool) -> str:
        """Prepares the process for forking. It says why it can't be forked, if so.

        Args:
            has_failed: whether the import has raised.
        """
        self._patches.undo()
        gc.unfreeze()  # the collector doesn't list objects that the adapter has frozen
        self._changes = changes_since(self._environment)
        self._libraries.settle()
        verdict = self._files.judge()
        reason = forkcheck.unfit(verdict.obstacles)
        if has_failed and self._libraries.postponed and not reason:
            reason = "the import of the adapter has failed; if it uses polars, do that in setup"
        if reason:
            self._files.remove_empty()
            return reason
        shared = [*verdict.shared, *self._libraries.shared, *forkcheck.shared_children()]
        for text in dict.fromkeys(shared):
            logging.getLogger("snakepit").error(
                "the import of the adapter %s, and all forked workers share that; otherwise %s",
                text,
                forkcheck.IN_EACH_WORKER,
            )
        self._steps = verdict.steps + self._generators.steps()
        openfiles.flush_before_fork()
        inherited_token()
        return ""

    def enter(self, folder: bytes, environment: list[bytes]) -> None:
        """Makes a forked process what it would be if it had done the import itself."""
        if os.path.samestat(self._folder, Path().stat()):  # else the import has chosen a folder
            os.chdir(folder)
        replace_environment(environment)
        activation.activate()
        repeat_changes(self._changes)
        self._functions.forget()
        for step in self._steps:
            step()
        self._libraries.resume()
