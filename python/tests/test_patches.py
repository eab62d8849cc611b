"""No import of the SDK and no closed harness leaves a patch of the standard library behind."""

import subprocess
import sys
import textwrap

# It runs in a new process, since this one has imported the SDK and may have open harnesses.
WATCHING = """
import asyncio, atexit, builtins, concurrent.futures.thread, io, logging, multiprocessing.pool
import os, queue, random, subprocess, sys, tempfile, threading, time

def functions():
    owners = [
        asyncio, asyncio.events, atexit, builtins, concurrent.futures.thread, io, logging,
        multiprocessing.pool, os, queue, random, subprocess, sys, tempfile, threading, time,
    ]
    owners += [kind for owner in owners for kind in vars(owner).values() if isinstance(kind, type)]
    if sys.version_info < (3, 14):
        owners.append(asyncio.get_event_loop_policy())
    found = {(id(o), n): v for o in owners for n, v in vars(o).items() if callable(v)}
    return found | {(0, name): getattr(sys, name) for name in ("stdin", "stdout", "stderr")}

def patched():
    return sorted(key[1] for key, value in functions().items() if before.get(key) is not value)

before = functions()
"""


def printed(code):
    command = [sys.executable, "-c", WATCHING + textwrap.dedent(code)]
    done = subprocess.run(command, capture_output=True, text=True, check=False)  # noqa: S603
    assert done.returncode == 0, done.stderr
    return done.stdout.splitlines()


def test_no_import_patches_the_standard_library():
    code = """
        import snakepit, snakepit._worker, snakepit.client, snakepit.mcp, snakepit.plugin
        import snakepit.subprocess, snakepit.telemetry, snakepit.testing, snakepit_bridge
        import snakepit._process.patches.exits, snakepit._process.patches.logs
        print(patched())
    """
    assert printed(code) == ["[]"]


def test_the_last_harness_takes_its_patches_back():
    code = """
        import contextlib
        from snakepit import errors, tool
        from snakepit.testing import Harness

        begun = threading.Event()

        @tool
        def spins() -> None:
            begun.set()
            while True:
                pass

        first, second = Harness(spins), Harness(spins)
        call = second.start("spins")
        begun.wait()
        call.cancel()
        with contextlib.suppress(errors.CallCancelledError):
            call.result()
        first.close()
        print(patched())
        second.close()
        print(patched())
    """
    of_loops = ["get_event_loop"] if sys.version_info < (3, 14) else []
    assert printed(code) == [str([*of_loops, "unraisablehook"]), "[]"]
