"""Reports settings of libraries that hold only for the thread that has run the adapter's setup."""

from __future__ import annotations

import contextlib
import contextvars
import logging
from concurrent.futures import ThreadPoolExecutor
from typing import Final

from snakepit._values.libraries import imported

_READERS: Final = (
    ("sklearn", "get_config"),
    ("torch", "is_grad_enabled"),
    ("numpy", "geterr"),
    ("django.utils.translation", "get_language"),
    ("django.utils.timezone", "get_current_timezone"),
)


def report_lost() -> None:
    """Logs each setting that has another value in a new thread, as a tool with slots gets one."""
    with ThreadPoolExecutor(1) as other:
        for module, name in _READERS:
            read = getattr(imported(module), name, None)
            with contextlib.suppress(Exception):  # a library may not be configured yet
                if read and read() != other.submit(contextvars.copy_context().run, read).result():
                    logging.getLogger("snakepit").error(
                        "with several slots, %s.%s() gives tools another value than the import or "
                        "setup has set, since each thread has its own; set it in the tool",
                        module,
                        name,
                    )
