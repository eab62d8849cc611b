"""``python -m snakepit TARGET``: serves an adapter as a plugin."""

from __future__ import annotations

import os
import sys

from snakepit.plugin import claim_stdout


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

        from snakepit import _target  # noqa: PLC0415
        from snakepit._process import activation  # noqa: PLC0415

        activation.activate()
        _target.set_argv(arguments[0])
        if listed := os.environ.get("SNAKEPIT_WORKER_IMPORTS"):
            from snakepit._process import imports  # noqa: PLC0415

            imports.report_to(listed)
        if os.environ.get("SNAKEPIT_WORKER_FORKSERVER"):
            from snakepit._fork import forkserver  # noqa: PLC0415

            forkserver.serve(arguments[0])

        from snakepit import _worker  # noqa: PLC0415

        _worker.serve(arguments[0])

    from snakepit._process import cli  # noqa: PLC0415

    raise SystemExit(cli.run(arguments))


if __name__ == "__main__":
    main()
