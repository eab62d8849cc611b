"""The program. Its argument is JSON: a Request, {"prune": FOLDER} or {"own_metadata": FOLDERS}.

Standard output gets one object: the answer, or error and hint. Standard error gets progress.
"""

import json
import os
import signal
import sys
import threading
from pathlib import Path

from .answer import answer
from .passwords import masked
from .request import InstallError, Request


def end_with_parent() -> None:
    """Interrupts the installers when standard input ends, as it does when the host dies."""
    os.read(0, 1)
    os.killpg(0, signal.SIGINT)


def detach() -> None:
    """Starts a process group without a terminal, so that no installer can wait for an answer."""
    try:
        os.setsid()
    except PermissionError:  # a shell has made this process the leader of a group already
        os.setpgrp()
    signal.signal(signal.SIGINT, signal.default_int_handler)  # a shell's & ignores it
    threading.Thread(target=end_with_parent, daemon=True).start()


def serve(argument: str) -> dict[str, object]:
    """Answers the program's argument."""
    fields = json.loads(argument)
    if "own_metadata" in fields:
        from .ownmetadata import own_metadata  # noqa: PLC0415 - a host's start doesn't need it

        return own_metadata(*map(Path, fields["own_metadata"]))
    if "prune" not in fields:
        return answer(Request(**fields))
    from .prune import prune  # noqa: PLC0415 - a host's start doesn't need it

    prune(Path(fields["prune"]))
    return {}


if __name__ == "__main__":
    if sys.platform != "win32":
        detach()
    try:
        json.dump(serve(sys.argv[1]), sys.stdout)
    except (ValueError, OSError, KeyboardInterrupt) as failure:
        hint = failure.hint if isinstance(failure, InstallError) else ""
        json.dump({"error": masked(str(failure)) or "it was interrupted", "hint": hint}, sys.stdout)
