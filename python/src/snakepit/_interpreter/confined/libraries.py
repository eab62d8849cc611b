"""What well-known libraries need in order to work well in a kernel."""

from __future__ import annotations

import contextlib
import importlib
import os
import sys
from pathlib import Path
from typing import Any, Final

from snakepit._interpreter.confined import homes, moduleobjects, seeds, settings

_VARIABLES: Final = {
    # Arrow's own allocator reserves 1 GiB of limit_memory, and takes huge pages for small tables.
    "ARROW_DEFAULT_MEMORY_POOL": "system",
    "PYTHONUNBUFFERED": "1",  # for the programs that cells start
    "MPLBACKEND": "module://matplotlib_inline.backend_inline",
    "PLOTLY_RENDERER": "plotly_mimetype",
}


def set_variables() -> None:
    """Sets the environment variables that the pool doesn't set, before the libraries' imports."""
    for name, value in _VARIABLES.items():
        os.environ.setdefault(name, value)


def warm_up() -> None:
    """Does in a forkserver the imports and set-ups that a first use would do in each session."""
    moduleobjects.watch_imports(_set_up)
    with contextlib.suppress(ImportError):
        importlib.import_module("threadpoolctl")
    pandas = sys.modules.get("pandas")
    if pandas is None:
        return
    with contextlib.suppress(Exception):  # a cell that does the same gets the error
        frame = pandas.DataFrame({"key": ["a", "b"], "number": [1, 2]})
        repr([frame, frame.describe(), frame.groupby("key")["number"].sum()])


def prepare_kernel() -> None:
    """Sets the libraries up in a kernel that has no variables yet."""
    set_variables()
    moduleobjects.watch_imports(_set_up)
    homes.watch_imports()
    settings.note_defaults("os")
    settings.note_defaults("warnings")
    _move_cache_of_tex()
    if "numpy.random" in sys.modules:  # each kernel of a session would draw the same numbers
        sys.modules["numpy.random"].seed()
    seeds.watch_all()
    try:
        os.close(os.open("/proc/self/maps", os.O_RDONLY))
    except OSError:  # Landlock shows only the supervisor's own folder
        # scikit-learn then asks the dynamic linker for its libraries, as on a system without /proc.
        with contextlib.suppress(ImportError):
            vars(importlib.import_module("threadpoolctl"))["_HAS_PROCFS"] = False


def _set_up(name: str) -> None:
    module = sys.modules.get(name)
    with contextlib.suppress(Exception):  # it may be a session's own file of that name
        if name == "pandas":  # as in a notebook; for a terminal it hides columns beyond the width
            vars(module)["set_option"]("display.max_columns", 20)
        elif name == "tqdm.std":  # each rollback would copy the variables for its idle thread
            vars(module)["tqdm"].monitor_interval = 0
        elif name == "multiprocessing" and sys.platform == "linux":
            # Only a fork has the cells' functions, and the newer default needs a socket.
            context = vars(module)["context"]
            vars(vars(context)["_default_context"])["_default_context"] = context.ForkContext()
        elif name == "altair":
            _add_vega_to_html(vars(module)["renderers"])
    settings.note_defaults(name)
    seeds.watch(name)


def _add_vega_to_html(renderers: Any) -> None:
    """Gives a chart a form that needs no scripts from the web."""
    as_html = renderers.get()
    renderers.enable("mimetype")
    as_vega = renderers.get()

    def render(spec: object, **options: object) -> Any:
        forms = as_vega(spec, **options)[0].items()
        return {kind: form for kind, form in forms if "vega" in kind} | as_html(spec, **options)

    renderers.register("notebook_and_vega", render)
    renderers.enable("notebook_and_vega")


def _move_cache_of_tex() -> None:
    """Replaces the folder that matplotlib has chosen at its import, outside the session."""
    manager = getattr(sys.modules.get("matplotlib.texmanager"), "TexManager", None)
    folder = Path(os.environ.get("TMPDIR", "/tmp"), "tex.cache")  # noqa: S108  the host sets it
    for name in ("_cache_dir", "_texcache"):  # the name depends on the version
        if hasattr(manager, name):
            setattr(manager, name, type(getattr(manager, name))(folder))
