"""Runs at each start of a pack's Python: in a worker, and in each Python that a tool starts.

The host writes this module into the unpacked copy, with the .pth files that call it.
"""

import os
import sys


def order_path() -> None:
    """Moves the entries of the host's own PYTHONPATH behind the pack's packages.

    The variable stays as it is, since the machine's programs read it too.
    """
    last = os.environ.get("_SNAKEPIT_ADDED_LAST", "").split(os.pathsep)
    sys.path.sort(key=last.__contains__)


def start_openssl() -> None:
    """Starts OpenSSL without a configuration, unless the user has named one.

    OpenSSL reads its configuration once, by default from the folder where this Python was
    installed. OPENSSL_CONF prevents that, and then goes, so that no other program inherits it.
    """
    if "OPENSSL_CONF" in os.environ:
        return
    os.environ["OPENSSL_CONF"] = os.devnull
    import _hashlib  # noqa: PLC0415 - it must find the variable

    _hashlib.openssl_sha256()
    del os.environ["OPENSSL_CONF"]
