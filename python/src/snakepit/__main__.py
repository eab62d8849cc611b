"""``python -m snakepit TARGET``: serves an adapter as a plugin."""

from __future__ import annotations

import contextlib
import gc
import os
import sys
from typing import TYPE_CHECKING

from snakepit.plugin import claim_stdout

if TYPE_CHECKING:
    from collections.abc import Iterator


def main() -> None:
    """Runs the command line."""
    arguments = sys.argv[1:]
    # A host adds this flag so that an SDK without a sandbox ends before it imports the adapter.
    if arguments[1:] == ["--sandbox"] and os.environ.get("SNAKEPIT_WORKER_SANDBOX"):
        del arguments[1:]
    if len(arguments) == 1 and not arguments[0].startswith("-"):
        claim_stdout()  # before anything that might print is imported

        from snakepit._process import stackdump  # noqa: PLC0415

        stackdump.print_during_start()  # a slow machine may use up the time in the imports below

        with _without_collections():
            from snakepit import _target  # noqa: PLC0415
            from snakepit._process import activation, freshsource, keptsource  # noqa: PLC0415

        keptsource.install()
        freshsource.install()
        activation.activate()
        _target.set_argv(arguments[0])
        if listed := os.environ.get("SNAKEPIT_WORKER_IMPORTS"):
            from snakepit._process import imports  # noqa: PLC0415

            imports.report_to(listed)
        if os.environ.get("SNAKEPIT_WORKER_FORKSERVER"):
            from snakepit._fork import forkserver  # noqa: PLC0415

            forkserver.serve(arguments[0])

        with _without_collections():
            from snakepit import _worker  # noqa: PLC0415

        _worker.serve(arguments[0])

    from snakepit._process import cli, freshsource  # noqa: PLC0415

    freshsource.install()
    raise SystemExit(cli.run(arguments))


@contextlib.contextmanager
def _without_collections() -> Iterator[None]:
    """Spares the collector the objects of imports, which stay for the process's life."""
    collects = gc.isenabled()
    gc.disable()
    try:
        yield
    finally:
        gc.freeze()
        gc.unfreeze()  # they are in the oldest generation now
        if collects:
            gc.enable()


if __name__ == "__main__":
    main()
