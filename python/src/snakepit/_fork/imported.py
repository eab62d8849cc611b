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
from snakepit._fork.patches import Patches
from snakepit._fork.seeds import GivenSeedsHold, Seeds
from snakepit._process import activation, openfiles
from snakepit._process.exitfunctions import ImportedFunctions

if TYPE_CHECKING:
    from collections.abc import Callable, Mapping

    from snakepit._fork.generators import Rule


class Import:
    """Is made before the import, finished after it, and entered by each worker."""

    def __init__(self, package: str, arguments: Mapping[str, str]) -> None:
        """Takes the adapter's package and its adapter_args."""
        self._package = package
        self._arguments = list(arguments.values())
        self._patches = Patches()
        self._libraries = Libraries(self._patches)
        self._seeds = Seeds(self._patches)
        self._generators = Generators(self._patches, self._seeds)
        self._files = Files(self._patches)
        self._functions = ImportedFunctions()
        self._environment = dict(os.environb)
        self._folder = Path().stat()
        self._changes: Changes = {}
        self._steps: list[Callable[[], object]] = []

    def finish(self, *, has_failed: bool, infers: bool) -> str:
        """Prepares the process for forking. It says why it can't be forked, if so.

        Args:
            has_failed: whether the import has raised.
            infers: whether the adapter has edition 1.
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
        self._steps = verdict.steps + self._generators.steps(self._seed_rule(infers=infers))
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

    def _seed_rule(self, *, infers: bool) -> Rule:
        if not infers:
            return GivenSeedsHold(self._seeds)
        from snakepit._tools.inferred import seeds  # noqa: PLC0415  only for edition 1

        return seeds.ConstantSeedsHold(self._seeds, self._package, self._arguments)
